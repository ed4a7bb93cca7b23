//! [`Access`]: the choice between the address of a pod and the port-forward of the API server.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Either, ready, select, try_join};
use k8s_openapi::api::core::v1::Pod;
use kube::{Api, ResourceExt as _};
use serde::{Deserialize, Serialize};
use tokio::time::{timeout, timeout_at};

use crate::grpc::{Dial, Route, Stream, Suspect, greet, tcp_to};
use crate::health::{ProbeError, ProbeErrorKind as Kind};

use super::pod::{etcd_status, is_ready};
use super::tunnel::Tunnel;

/// The time in which only the pod's address is tried.
const HEAD_START: Duration = Duration::from_millis(250);
/// The time that the address still gets after the tunnel has failed. A filtered address never answers.
const LAST_CHANCE: Duration = Duration::from_secs(2);

/// The way to the members of a hosted cluster's etcd. TLS checks the name of the member on each of them.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Access {
    /// The address of the pod if the member answers there, and otherwise the port-forward.
    ///
    /// Without TLS, only the port-forward: another network may have another etcd at that address.
    #[default]
    Auto,
    /// Only the address of the pod. No data of etcd pass through the API server.
    Direct,
    /// Only the port-forward of the API server. No packet is sent to the address of a pod.
    PortForward,
}

// The derived schema would be a `oneOf`, which a CRD does not allow in this form.
#[cfg(feature = "schemars")]
impl schemars::JsonSchema for Access {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Access".into()
    }

    fn inline_schema() -> bool {
        true
    }

    fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
        let ways = [Self::Auto, Self::Direct, Self::PortForward];
        schemars::json_schema!({
            "description": "How the members of etcd are reached.",
            "type": "string",
            "enum": ways,
        })
    }
}

/// The route to the pods of one namespace.
pub(super) struct PodRoute {
    pods: Api<Pod>,
    container: String,
    access: Access,
    /// `true` if the last connection that succeeded needed no tunnel.
    is_direct: AtomicBool,
}

impl PodRoute {
    pub(super) fn new(pods: Api<Pod>, container: String, access: Access) -> Self {
        Self { pods, container, access, is_direct: (access == Access::Direct).into() }
    }

    /// Returns the pod behind a host name such as `etcd-0.etcd-discovery.clusters-prod.svc`, and its address.
    async fn find(&self, dial: &Dial<'_>) -> Result<(Pod, IpAddr), ProbeError> {
        let name = dial.url.host().split('.').next().unwrap_or_default();
        let failed =
            |kind, why: &dyn fmt::Display| ProbeError::new(kind, format!("pod {name}: {why}"));
        let found =
            dial.witness.look_up(timeout_at(dial.deadline, self.pods.get_opt(name)).boxed()).await;
        let found = found.map_err(|_| failed(Kind::NotProbed, &"the API server did not answer"))?;
        let found = found.map_err(|error| match error {
            kube::Error::Api(status) => failed(Kind::NotProbed, &status.message),
            other => failed(Kind::NotProbed, &other),
        });
        let pod = found?.unwrap_or_default();
        let address = pod.status.as_ref().and_then(|status| status.pod_ip.as_ref()?.parse().ok());
        Ok((pod, address.ok_or_else(|| failed(Kind::UnknownHost, &"it has no address"))?))
    }

    async fn direct(&self, address: IpAddr, dial: &Dial<'_>) -> Result<Stream, ProbeError> {
        let tcp = tcp_to(SocketAddr::new(address, dial.url.port()), dial.deadline).await?;
        let verified = dial.verify(Box::new(tcp)).await?;
        self.is_direct.store(true, Ordering::Relaxed);
        dial.witness.note(Some(Suspect::Member));
        Ok(verified)
    }

    /// Connects through the API server. An error has the kind `Tunnel`, unless the pod's node or the member has given the reason.
    async fn forwarded(&self, pod: &Pod, dial: &Dial<'_>) -> Result<Stream, ProbeError> {
        let name = pod.name_any();
        let broken =
            |why: &dyn fmt::Display| ProbeError::new(Kind::Tunnel, format!("pod {name}: {why}"));
        let open = || Tunnel::open(&self.pods, &name, dial.url.port()).boxed();
        // Without a TLS handshake, a second tunnel shows whether the member answers.
        let second = async { if dial.url.is_tls() { Ok(None) } else { open().await.map(Some) } };
        let tunnels = timeout_at(dial.deadline, try_join(open(), second)).await;
        let (tunnel, second) =
            tunnels.map_err(|_| broken(&"no answer"))?.map_err(|error| match &error {
                kube::Error::Api(status) => broken(&status.message),
                kube::Error::Service(cause) => broken(cause),
                other => broken(other),
            })?;
        // The kubelet has just answered. If its own probe of the member fails too, the tunnel is not the reason for a silence.
        let is_confirmed = !is_ready(pod);
        dial.witness.note(is_confirmed.then_some(Suspect::Member));
        let verifying = async {
            if let Some(second) = second {
                greet(second, dial.deadline).await?;
            }
            dial.verify(Box::new(tunnel)).await
        };
        let verified = verifying.await.map_err(|error| match error.kind {
            Kind::Timeout if is_confirmed => error,
            Kind::Timeout | Kind::ConnectionLost => broken(&error.message),
            _ => error,
        })?;
        self.is_direct.store(false, Ordering::Relaxed);
        dial.witness.note(Some(Suspect::Tunnel));
        Ok(verified)
    }

    /// Tries the address, and soon the tunnel as well. Returns the first connection.
    async fn either(
        &self,
        pod: &Pod,
        address: IpAddr,
        dial: &Dial<'_>,
    ) -> Result<Stream, ProbeError> {
        let mut direct = self.direct(address, dial).boxed();
        match timeout(HEAD_START, &mut direct).await {
            Ok(Ok(verified)) => return Ok(verified),
            // A refusal proves nothing. It may come from a firewall, or from a pod of another cluster with the same network.
            Ok(Err(error)) => direct = ready(Err(error)).boxed(),
            Err(_) => {}
        }
        let (direct, forwarded) = match select(direct, pin!(self.forwarded(pod, dial))).await {
            Either::Left((Ok(verified), _)) | Either::Right((Ok(verified), _)) => {
                return Ok(verified);
            }
            Either::Left((Err(error), forwarded)) => (Err(error), forwarded.await),
            Either::Right((Err(error), _)) if error.kind != Kind::Tunnel => return Err(error),
            Either::Right((Err(error), direct)) => {
                let silent =
                    |_| Err(ProbeError::new(Kind::Timeout, format!("{address} did not answer")));
                (timeout(LAST_CHANCE, direct).await.unwrap_or_else(silent), Err(error))
            }
        };
        match (direct, forwarded) {
            (Ok(verified), _) | (_, Ok(verified)) => Ok(verified),
            (Err(direct), Err(forwarded)) => Err(more_telling(direct, forwarded, self.is_direct())),
        }
    }
}

impl Route for PodRoute {
    fn open<'a>(&'a self, dial: &'a Dial<'a>) -> BoxFuture<'a, Result<Stream, ProbeError>> {
        Box::pin(async move {
            let (pod, address) = self.find(dial).await?;
            let opened = match self.access {
                Access::Auto if dial.url.is_tls() => self.either(&pod, address, dial).await,
                Access::Direct => self.direct(address, dial).await,
                Access::Auto | Access::PortForward => self.forwarded(&pod, dial).await,
            };
            // Only the kubelet writes this field. The conditions of a pod also change when its node is merely cut off.
            let is_failing = etcd_status(&pod, &self.container).is_some_and(|status| !status.ready);
            opened.map_err(|error| match error.kind {
                Kind::Tunnel if is_failing => {
                    dial.witness.note(Some(Suspect::Member));
                    ProbeError::new(Kind::Timeout, "the kubelet reports that etcd is not ready")
                }
                _ => error,
            })
        })
    }

    fn is_direct(&self) -> bool {
        self.is_direct.load(Ordering::Relaxed)
    }
}

/// Chooses between the errors of both ways. That of the address counts against a member only if `addresses_work`.
fn more_telling(direct: ProbeError, forwarded: ProbeError, addresses_work: bool) -> ProbeError {
    if forwarded.kind != Kind::Tunnel {
        forwarded
    } else if addresses_work || direct.kind.is_ours() {
        direct
    } else {
        ProbeError::new(
            Kind::Tunnel,
            format!("{}; its address fails too: {}", forwarded.message, direct.message),
        )
    }
}

impl fmt::Debug for PodRoute {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PodRoute").field("access", &self.access).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_way_that_is_known_to_work_speaks_against_a_member() {
        for (direct, forwarded, addresses_work, expected) in [
            (Kind::Timeout, Kind::Tunnel, false, Kind::Tunnel),
            (Kind::ConnectionRefused, Kind::Tunnel, false, Kind::Tunnel),
            (Kind::Timeout, Kind::Tunnel, true, Kind::Timeout),
            (Kind::UntrustedServer, Kind::ConnectionRefused, false, Kind::ConnectionRefused),
            (Kind::Timeout, Kind::ServerNameMismatch, false, Kind::ServerNameMismatch),
            (Kind::ServerCertificateExpired, Kind::Tunnel, false, Kind::ServerCertificateExpired),
        ] {
            let chosen = more_telling(
                ProbeError::new(direct, ""),
                ProbeError::new(forwarded, ""),
                addresses_work,
            );
            assert_eq!(chosen.kind, expected, "{direct:?} {forwarded:?} {addresses_work}");
        }
    }
}
