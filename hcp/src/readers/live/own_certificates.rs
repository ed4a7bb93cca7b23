//! Reads the certificates that the user has given a cluster's API. Nobody renews these for them.

use std::time::Duration;

use hcp_core::api::HostedCluster;
use hcp_core::kube_error::is_forbidden;
use hcp_etcd::{Clock as _, SystemClock};
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};
use rustls::pki_types::ServerName;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::handshake::{presented, provider};
use crate::causes::causes;
use crate::incidents::ObjectName;
use crate::incidents::certificates::{self, Certificate};
use crate::readers::Error;
use crate::status::Seen;
use crate::status::cluster::Cluster;

/// The port of the Service `kube-apiserver`, and the time for its answer.
const PORT: u16 = 6443;
const TIMEOUT: Duration = Duration::from_secs(5);

/// Reads each from its Secret. Without that permission, it asks the Service of the API, which shows
/// the certificate to anybody who knows a name in it.
pub(crate) async fn read(client: &Client, object: &HostedCluster) -> Seen<Vec<Certificate>> {
    let cluster = Cluster::of(object);
    let secrets = Api::<Secret>::namespaced(client.clone(), &cluster.namespace);
    let service = format!("kube-apiserver.{}.svc:{PORT}", cluster.control_plane);
    let all = async {
        let mut found = Vec::new();
        for entry in certificates::named(object) {
            let name = entry["servingCertificate"]["name"].as_str().unwrap_or_default();
            let place = ObjectName::new("Secret", &cluster.namespace, name);
            found.push(match Box::pin(secrets.get(name)).await {
                Err(error) if is_forbidden(&error) => {
                    served(&service, &host_of(entry, object)?, &place).await?
                }
                secret => {
                    let pem =
                        secret?.data.unwrap_or_default().remove("tls.crt").unwrap_or_default();
                    Certificate::from_pem(&place, &pem.0, SystemClock.now())?
                }
            });
        }
        Ok(found)
    };
    Seen::of(all.await)
}

/// Returns a name for which the API server chooses this certificate.
fn host_of(entry: &Value, cluster: &HostedCluster) -> Result<String, Error> {
    let published = || Some(&*cluster.status.as_ref()?.control_plane_endpoint.as_ref()?.host);
    let name = entry["names"][0].as_str().or(cluster.spec.kube_api_server_dns_name.as_deref());
    Ok(name
        .or_else(published)
        .ok_or(
            "the host name to check is unknown: an entry of namedCertificates has no names, \
            and the cluster has published no address yet",
        )?
        .replacen('*', "api", 1))
}

async fn served(address: &str, host: &str, place: &ObjectName) -> Result<Certificate, Error> {
    let asking = async {
        let name = ServerName::try_from(host.to_owned())?;
        presented(provider()?, TcpStream::connect(address).await?, name).await
    };
    let answer = timeout(TIMEOUT, asking).await.unwrap_or_else(|_| Err("no answer".into()));
    let failed =
        |error: Error| format!("{place} may not be read, and {address}: {}", causes(&*error));
    Ok(Certificate::from_der(place, &answer.map_err(failed)?.0, SystemClock.now())?)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rustls::ServerConfig;
    use rustls::crypto::ring;
    use rustls::server::ResolvesServerCertUsingSni;
    use rustls::sign::CertifiedKey;
    use serde_json::json;
    use tokio::net::TcpListener;
    use tokio_rustls::TlsAcceptor;

    use super::*;
    use crate::incidents::tests::cluster;

    #[tokio::test]
    #[expect(clippy::disallowed_methods, reason = "the test is the host")]
    async fn without_its_secret_a_certificate_is_asked_for_by_its_name() {
        let _ = ring::default_provider().install_default();
        let crypto = provider().unwrap();
        let own = rcgen::generate_simple_self_signed(["*.example.com".to_owned()]).unwrap();
        let key = own.signing_key.serialize_der().try_into().unwrap();
        let key = CertifiedKey::from_der(vec![own.cert.der().clone()], key, &crypto).unwrap();
        let mut by_name = ResolvesServerCertUsingSni::new();
        by_name.add("api.example.com", key).unwrap();
        let config =
            ServerConfig::builder_with_provider(crypto).with_safe_default_protocol_versions();
        let config = config.unwrap().with_no_client_auth().with_cert_resolver(Arc::new(by_name));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let serving = async {
            let stream = listener.accept().await.unwrap().0;
            assert!(TlsAcceptor::from(Arc::new(config)).accept(stream).await.is_err());
        };

        let host = host_of(&json!({ "names": ["*.example.com"] }), &cluster(|_| ())).unwrap();
        let place = ObjectName::new("Secret", "clusters", "own");
        let ((), found) = tokio::join!(serving, served(&address, &host, &place));
        assert_eq!(found.unwrap().place, place);
    }
}
