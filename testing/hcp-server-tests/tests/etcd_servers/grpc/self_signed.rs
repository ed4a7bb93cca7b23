//! A server whose own certificate is given as the CA.

use std::sync::Arc;

use hcp_core::ServerVerifier;
use hcp_etcd::recovery::Depth;
use hcp_etcd::{Client, Tls};
use hcp_testkit::{EtcdCluster, SelfSigned};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{CertificateError, ServerConfig};
use tokio::process::Command;
use tokio_rustls::{TlsAcceptor, TlsConnector};

use crate::grpc::support::options;

#[tokio::test]
async fn a_self_signed_member_is_accepted_exactly_if_etcdctl_accepts_it() {
    let cluster = EtcdCluster::builder().members(1).start().await.unwrap();
    let files = cluster.client_tls().unwrap();
    for case in SelfSigned::all(cluster.dir()).unwrap() {
        cluster.serve_with(0, &case.server).unwrap();
        let mut etcdctl = Command::new(&cluster.assets().etcdctl);
        etcdctl.args(["get", "key", "--endpoints", &cluster.declared(0).client_url.to_string()]);
        etcdctl
            .arg("--cacert")
            .arg(&case.ca)
            .arg("--cert")
            .arg(&files.cert)
            .arg("--key")
            .arg(&files.key);
        // etcdctl repeats a refused handshake until its time is over.
        let mut theirs = None;
        for limit in ["300ms", "3s", "30s"] {
            let output = etcdctl.env("ETCDCTL_COMMAND_TIMEOUT", limit).output().await.unwrap();
            if output.status.success() || String::from_utf8_lossy(&output.stderr).contains("x509:")
            {
                theirs = Some(output.status.success());
                break;
            }
        }
        assert_eq!(theirs, Some(case.is_good), "{}", case.name);

        let tls = Tls::from_files(&case.ca, &files.cert, &files.key).unwrap();
        let client = Client::new(cluster.topology().clone(), options(&cluster).with_tls(tls));
        let ours = client.unwrap().observe(Depth::Status).await.members.remove(0).read;
        assert_eq!(ours.is_ok(), case.is_good, "{}: {ours:?}", case.name);
    }
}

#[tokio::test]
async fn a_server_must_have_the_key_of_the_trusted_certificate() {
    let dir = tempfile::tempdir().unwrap();
    let cases = SelfSigned::all(dir.path()).unwrap();
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let chain = vec![CertificateDer::from_pem_file(&cases[0].ca).unwrap()];
    let verifier = ServerVerifier::new(chain.clone(), provider.clone()).unwrap();
    let client =
        TlsConnector::from(Arc::new(verifier.into_builder().unwrap().with_no_client_auth()));
    for version in rustls::ALL_VERSIONS {
        for (owner, expected) in [(0, None), (1, Some(CertificateError::BadSignature.into()))] {
            let key = PrivateKeyDer::from_pem_file(&cases[owner].server.key).unwrap();
            let key = provider.key_provider.load_private_key(key).unwrap();
            let identity = SingleCertAndKey::from(CertifiedKey::new(chain.clone(), key));
            let server = ServerConfig::builder_with_provider(provider.clone())
                .with_protocol_versions(&[version])
                .unwrap()
                .with_no_client_auth()
                .with_cert_resolver(Arc::new(identity));
            let (near, far) = tokio::io::duplex(1 << 16);
            let (connected, _) = tokio::join!(
                client.connect(cases[0].name.try_into().unwrap(), near),
                TlsAcceptor::from(Arc::new(server)).accept(far)
            );
            let error = connected.err().map(|error| error.downcast::<rustls::Error>().unwrap());
            assert_eq!(error, expected, "{version:?}");
        }
    }
}
