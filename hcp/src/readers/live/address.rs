//! Tries the published address of a cluster's API: DNS, the connection, and TLS.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::select_ok;
use hcp_core::ServerVerifier;
use hcp_core::api::HostedCluster;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, Client};
use rustls::CertificateError;
use rustls::client::danger::ServerCertVerifier as _;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use super::handshake::{presented, provider};
use crate::causes::causes;
use crate::incidents::address::Answer;
use crate::incidents::certificates;
use crate::readers::Error;

/// An error means that nothing could be tried. `limit` is the time for each of the three steps.
pub(super) async fn read(
    kube: &Client,
    cluster: &HostedCluster,
    control_plane: &str,
    limit: Duration,
) -> Result<Answer, Error> {
    let endpoint =
        cluster.status.as_ref().and_then(|status| status.control_plane_endpoint.as_ref());
    let endpoint = endpoint.filter(|endpoint| !endpoint.host.is_empty());
    let endpoint = endpoint.ok_or("the cluster has published no address yet")?;
    let host = endpoint.host.trim_matches(['[', ']']);
    let name = ServerName::try_from(host.to_owned())?;
    let crypto = provider()?;
    let roots = roots(kube, control_plane).await?;
    let verifier = ServerVerifier::new(roots, crypto.clone())?;

    let found = match step(limit, lookup_host((host, endpoint.port.try_into()?))).await {
        Ok(found) => found.collect::<Vec<_>>(),
        Err(error) => return Ok(Answer::NoName(error)),
    };
    let stream = match step(limit, connect(&found)).await {
        Ok(stream) => stream,
        Err(error) => {
            let tried: Vec<_> = found.iter().map(ToString::to_string).collect();
            return Ok(Answer::NoConnection(format!("{error}; tried {}", tried.join(", "))));
        }
    };
    let (own, issuers) = match step(limit, presented(crypto.clone(), stream, name.clone())).await {
        Ok(chain) => chain,
        Err(error) => return Ok(Answer::NoHandshake(error)),
    };
    let verify = |verifier: ServerVerifier| {
        verifier.verify_server_cert(&own, &issuers, &name, &[], UnixTime::now()).map(drop)
    };
    // The dates are checked before the issuer is.
    let result = match verify(verifier) {
        Err(rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer
            | CertificateError::BadSignature
            | CertificateError::Other(_),
        )) => {
            // The issuer of a certificate of the user is not known here.
            if certificates::named(cluster).is_empty() {
                let text = "the CA of this cluster has not signed the certificate".to_owned();
                return Ok(Answer::WrongCertificate(text));
            }
            ServerVerifier::new(vec![own.clone()], crypto).and_then(verify)
        }
        other => other,
    };
    Ok(result.map_or_else(|error| Answer::WrongCertificate(error.to_string()), |()| Answer::Works))
}

async fn roots(kube: &Client, namespace: &str) -> Result<Vec<CertificateDer<'static>>, Error> {
    let ca = Api::<ConfigMap>::namespaced(kube.clone(), namespace).get("root-ca").await?;
    let pem = ca.data.unwrap_or_default().remove("ca.crt").unwrap_or_default();
    Ok(CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<_, _>>()?)
}

/// Returns the first connection. A client of the API would also try the other addresses.
async fn connect(addresses: &[SocketAddr]) -> Result<TcpStream, Error> {
    if addresses.is_empty() {
        return Err("the name has no address".into());
    }
    Ok(select_ok(addresses.iter().map(|address| Box::pin(TcpStream::connect(*address)))).await?.0)
}

async fn step<T, E: Into<Error>>(
    limit: Duration,
    attempt: impl Future<Output = Result<T, E>>,
) -> Result<T, String> {
    let ended = timeout(limit, attempt).await.map_err(|_| format!("no answer within {limit:?}"))?;
    ended.map_err(|error| causes(&*error.into()))
}
