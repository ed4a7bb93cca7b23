//! [`connect_hosted`]: a client of a hosted cluster, for somebody who only has its management
//! cluster.

mod port_forward;

use std::fmt::{self, Write as _};
use std::time::Duration;

use futures_util::future::BoxFuture;
use hcp_core::ClusterName;
use hcp_core::api::HostedCluster;
use hcp_etcd::kube::Access;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};
use tokio::time::timeout;

use crate::causes::{causes, is_refusal};
use crate::kubeconfig::{Error, INTERNAL, client_of, config_of};

/// The name of the Service, the label `app` of its pods, and a name in their certificate.
const API_SERVER: &str = "kube-apiserver";
/// The time for one way, until the API server has answered.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);

/// No way leads to the API server of a hosted cluster. The message has the cause for each way.
#[derive(Debug, thiserror::Error)]
#[error("cannot connect to the API server of {cluster}{failures}")]
pub struct HostedApiError {
    cluster: ClusterName,
    failures: String,
    refusal: Option<String>,
    is_busy: bool,
}

impl HostedApiError {
    /// Returns `true` if a permission is missing for one of the ways.
    #[must_use]
    pub const fn is_forbidden(&self) -> bool {
        self.refusal.is_some()
    }
}

/// Returns the message of the management cluster about the first missing permission.
#[must_use]
pub fn refusal(error: &HostedApiError) -> Option<String> {
    error.refusal.clone()
}

/// Returns `true` if a server has answered with 429 or 503, as during its start or its stop.
#[must_use]
pub const fn is_busy(error: &HostedApiError) -> bool {
    error.is_busy
}

#[derive(Clone, Copy)]
enum Way {
    PortForward,
    PublishedAddress,
    Service,
}

/// Returns a client of a hosted cluster's administrator, from the kubeconfigs that HyperShift has
/// written. A kubeconfig that names programs or files is refused.
///
/// ```no_run
/// # use hcp_runbooks as hcp;
/// # async fn example(management: hcp::kube::Client) -> Result<(), Box<dyn std::error::Error>> {
/// use hcp::etcd::kube::Access;
///
/// let hosted = hcp::connect_hosted(&management, &"clusters/prod".parse()?, Access::Auto).await?;
/// println!("{}", hosted.apiserver_version().await?.git_version);
/// # Ok(()) }
/// ```
///
/// | `access` | ways, in this order |
/// | --- | --- |
/// | `PortForward` | a port-forward to a pod of the API server; it also reaches a private cluster |
/// | `Direct` | the Service, which answers only in the management cluster; the published address |
/// | `Auto` | all three |
///
/// A port-forward listens on a port of loopback, and stays with one pod. It ends when the last
/// clone of the client is dropped.
///
/// # Errors
/// [`HostedApiError`] if no way gives an answer within 15 seconds.
#[must_use]
pub fn connect_hosted<'a>(
    management: &'a Client,
    cluster: &'a ClusterName,
    access: Access,
) -> BoxFuture<'a, Result<Client, HostedApiError>> {
    Box::pin(async move { Ok(connect(management, cluster, access).await?.0) })
}

/// Also returns the Secret with the kubeconfig, whose certificate HyperShift renews.
#[must_use]
pub fn connect<'a>(
    management: &'a Client,
    cluster: &'a ClusterName,
    access: Access,
) -> BoxFuture<'a, Result<(Client, Secret), HostedApiError>> {
    let ways: &[Way] = match access {
        Access::PortForward => &[Way::PortForward],
        Access::Direct => &[Way::Service, Way::PublishedAddress],
        _ => &[Way::PortForward, Way::Service, Way::PublishedAddress],
    };
    Box::pin(async move {
        let mut failures = String::new();
        let (mut refusal, mut is_busy) = (None, false);
        for way in ways {
            let tried = timeout(CONNECT_TIMEOUT, way.connect(management, cluster)).await;
            match tried.unwrap_or_else(|_| Err("no answer".into())) {
                Ok(hosted) => return Ok(hosted),
                Err(error) => {
                    refusal = refusal.or_else(|| is_refusal(&*error).then(|| causes(&*error)));
                    if let Some(kube::Error::Api(status)) = error.downcast_ref() {
                        is_busy |= matches!(status.code, 429 | 503);
                    }
                    let _ = write!(failures, "; {way}: {}", causes(&*error));
                }
            }
        }
        Err(HostedApiError { cluster: cluster.clone(), failures, refusal, is_busy })
    })
}

impl Way {
    async fn connect(
        self,
        management: &Client,
        cluster: &ClusterName,
    ) -> Result<(Client, Secret), Error> {
        let namespace = cluster.control_plane_namespace();
        let secret = match self {
            Self::PublishedAddress => published_kubeconfig(management, cluster).await?,
            Self::PortForward | Self::Service => {
                Api::<Secret>::namespaced(management.clone(), &namespace).get(INTERNAL).await?
            }
        };
        let hosted = match self {
            Self::PortForward => {
                let config = config_of(&secret, |short| short).await?;
                port_forward::client(Api::namespaced(management.clone(), &namespace), config)
                    .await?
            }
            Self::PublishedAddress => client_of(config_of(&secret, |published| published).await?)?,
            Self::Service => {
                // The short name in the kubeconfig resolves only in its own namespace.
                let in_full = |short: http::Uri| {
                    let port = short.port_u16().unwrap_or(443);
                    format!("https://{API_SERVER}.{namespace}.svc:{port}").parse().unwrap_or(short)
                };
                client_of(config_of(&secret, in_full).await?)?
            }
        };
        hosted.apiserver_version().await?;
        Ok((hosted, secret))
    }
}

async fn published_kubeconfig(management: &Client, cluster: &ClusterName) -> Result<Secret, Error> {
    let clusters = Api::<HostedCluster>::namespaced(management.clone(), cluster.namespace());
    let status = clusters.get(cluster.name()).await?.status;
    let name = status.and_then(|status| status.kubeconfig?.name);
    let secrets = Api::<Secret>::namespaced(management.clone(), cluster.namespace());
    Ok(secrets.get(&name.ok_or("the cluster has no kubeconfig yet")?).await?)
}

impl fmt::Display for Way {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::PortForward => "by a port-forward",
            Self::PublishedAddress => "at its published address",
            Self::Service => "at its Service",
        })
    }
}
