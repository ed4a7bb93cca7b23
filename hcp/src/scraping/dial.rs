//! Connections to a port of a pod: to its address, or through the API server.

use std::io;
use std::time::Duration;

use hcp_etcd::kube::{Access, Tunnel};
use hcp_metrics::proxy::Dialer;
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_util::either::Either;

use crate::causes::causes;

/// The time for the address of a pod after the port-forward has failed. A filter never answers.
const DIRECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the way to one pod. `Auto` prefers the port-forward, because the address of a pod can
/// be that of a stranger in the network of a laptop.
pub(crate) fn dialer(pods: &Api<Pod>, pod: &str, access: Access) -> Dialer {
    if access == Access::Direct {
        return Dialer::default();
    }
    let pods = pods.clone();
    let pod = pod.to_owned();
    Dialer::new(move |host, port| connect(pods.clone(), pod.clone(), access, host, port))
}

async fn connect(
    pods: Api<Pod>,
    pod: String,
    access: Access,
    host: String,
    port: u16,
) -> io::Result<Either<Tunnel, TcpStream>> {
    let refusal = match Tunnel::open(&pods, &pod, port).await {
        Ok(tunnel) => return Ok(Either::Left(tunnel)),
        Err(error) => format!("by a port-forward: {}", causes(&error)),
    };
    if access == Access::PortForward {
        return Err(io::Error::other(refusal));
    }
    let direct = timeout(DIRECT_TIMEOUT, TcpStream::connect((host, port))).await;
    let direct = direct.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
    let both = |error| io::Error::other(format!("{refusal}; at the pod's address: {error}"));
    direct.map(Either::Right).map_err(both)
}
