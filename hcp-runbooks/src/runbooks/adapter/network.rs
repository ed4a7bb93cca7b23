//! Reads and deletes the pods of OVN, through the API of the hosted cluster.

use hcp_core::{ClusterName, with_time_limit};
use k8s_openapi::api::apps::v1::DaemonSet;
use k8s_openapi::api::core::v1::Pod;
use kube::Client;
use kube::api::{Api, DeleteParams, ListParams};

use super::connection::Connection;
use crate::connect_hosted;
use crate::kubeconfig::Error;
use crate::runbooks::data::error::{Fault, RunbookError};
use crate::runbooks::data::timing::REQUEST_TIMEOUT;
use crate::runbooks::data::view::network::{Network, NetworkPod, OVN_NAMESPACE};

pub(super) async fn view(connection: Connection<'_>) -> Result<Network, Fault> {
    with_client(connection, |hosted| async move {
        let all = ListParams::default();
        let pods = Api::<Pod>::namespaced(hosted.clone(), OVN_NAMESPACE);
        let pods = hcp_core::list_in_pages(&pods, &all, |pod| Some(NetworkPod::read(&pod))).await?;
        let sets = Api::<DaemonSet>::namespaced(hosted, OVN_NAMESPACE);
        let sets = sets.list_metadata(&all.limit(1)).await?;
        Ok(Network { pods, has_daemon_set: !sets.items.is_empty() })
    })
    .await
}

pub(super) async fn delete(connection: Connection<'_>, names: &[String]) -> Result<(), Fault> {
    with_client(connection, |hosted| async move {
        let pods = Api::<Pod>::namespaced(hosted, OVN_NAMESPACE);
        for name in names {
            match pods.delete(name, &DeleteParams::default()).await {
                Err(kube::Error::Api(status)) if status.code == 404 => {}
                deleted => drop(deleted?),
            }
        }
        Ok(())
    })
    .await
}

pub(super) async fn with_client<T, F: Future<Output = kube::Result<T>>>(
    connection: Connection<'_>,
    work: impl FnOnce(Client) -> F,
) -> Result<T, Fault> {
    let connected = async {
        let cluster: ClusterName = connection.shared.location.target.to_string().parse()?;
        let hosted =
            connect_hosted(connection.client, &cluster, connection.shared.options.access).await?;
        Ok(work(with_time_limit(&hosted, REQUEST_TIMEOUT)).await?)
    };
    connected.await.map_err(|error: Error| RunbookError::Etcd(error).into())
}
