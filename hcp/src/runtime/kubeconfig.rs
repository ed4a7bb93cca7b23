//! Clients of hosted clusters, from the kubeconfigs that HyperShift writes.

use std::time::Duration;

use hcp_core::api::HostedCluster;
use http::Uri;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};
use tokio::time::timeout;

use super::cluster::Cluster;
use super::task::Error;
use crate::causes::causes;
use crate::kubeconfig::{INTERNAL, config_of};

/// The time in which the Service must answer.
const SERVICE_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the client of a hosted cluster's administrator, and its Secret. The Service comes first, because the published address of
/// a private cluster exists only in its owner's network. A process outside the management cluster needs the published address.
pub(super) async fn connect(client: &Client, cluster: &Cluster) -> Result<(Client, Secret), Error> {
    let inside = match through_service(client, &cluster.control_plane).await {
        Ok(connected) => return Ok(connected),
        Err(error) => causes(&*error),
    };
    let failed =
        |error: Error| format!("{}; its internal Service fails too: {inside}", causes(&*error));
    let connected = through_published_address(client, cluster).await.map_err(failed)?;
    tracing::info!(hosted_cluster = cluster.id, service = inside, "using the published address");
    Ok(connected)
}

async fn through_service(client: &Client, namespace: &str) -> Result<(Client, Secret), Error> {
    let secret = Api::<Secret>::namespaced(client.clone(), namespace).get(INTERNAL).await?;
    // The short name in the kubeconfig resolves only in its own namespace. The certificate has both names.
    let service = |short: Uri| {
        let port = short.port_u16().unwrap_or(443);
        format!("https://kube-apiserver.{namespace}.svc:{port}").parse().unwrap_or(short)
    };
    let config = config_of(&secret, service).await?;
    let hosted = Client::try_from(config)?;
    timeout(SERVICE_TIMEOUT, hosted.apiserver_version()).await.map_err(|_| "no answer")??;
    Ok((hosted, secret))
}

async fn through_published_address(
    client: &Client,
    cluster: &Cluster,
) -> Result<(Client, Secret), Error> {
    let clusters = Api::<HostedCluster>::namespaced(client.clone(), &cluster.namespace);
    let name = clusters.get(&cluster.name).await?.status.and_then(|status| status.kubeconfig?.name);
    let secrets = Api::<Secret>::namespaced(client.clone(), &cluster.namespace);
    let secret = secrets.get(&name.ok_or("it has no kubeconfig yet")?).await?;
    Ok((Client::try_from(config_of(&secret, |published| published).await?)?, secret))
}
