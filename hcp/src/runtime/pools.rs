//! The controller of a cluster's node pools.

use std::sync::Arc;
use std::time::Duration;

use hcp_core::api::HostedCluster;
use hcp_core::kube::api::Api;
use hcp_core::kube::{Client, ResourceExt as _};
use hcp_nodepool::kube::{ClusterApi, Controller};
use k8s_openapi::api::core::v1::Secret;
use tokio::time::sleep;

use super::board::Board;
use super::problem::Scope;
use super::task::Error;
use super::{Cluster, hosted_client};

/// The time after which the kubeconfig is read again.
const RENEWAL: Duration = Duration::from_secs(5 * 60);

/// Rolls out the node pools of a cluster. `HyperShift` renews the certificate in the kubeconfig before it expires.
/// The controller then begins again with the new one.
pub(super) async fn roll_out(
    client: Client,
    cluster: Cluster,
    board: Arc<Board>,
) -> Result<(), Error> {
    let (namespace, name) = (cluster.object.namespace(), cluster.object.name_any());
    let namespace = namespace.unwrap_or_default();
    let clusters = Api::<HostedCluster>::namespaced(client.clone(), &namespace);
    let secrets = Api::<Secret>::namespaced(client.clone(), &namespace);
    loop {
        // It may have been installed since it was found.
        let status = clusters.get(&name).await?.status;
        let secret = status.and_then(|status| status.kubeconfig?.name);
        let secret = secrets.get(&secret.ok_or("it has no kubeconfig yet")?).await?;
        let hosted = hosted_client(&secret).await?;
        let machines = ClusterApi::new(client.clone(), hosted.clone(), &*cluster.namespace);
        let controller = Controller::new(client.clone(), hosted, &*namespace, &*name, machines);
        let (listener, id) = (Arc::clone(&board), cluster.id.clone());
        let controller = controller.with_listener(move |pool, problem| {
            listener.report(&id, &Scope::NodePool(pool.to_owned()), problem);
        });
        board.report(&cluster.id, &Scope::PoolController, None);
        let (pools, changes) = board.watch_pools(&cluster.id);
        tokio::select! {
            () = controller.run_with(pools, changes) => return Ok(()),
            () = renewed(&secrets, &secret) => {}
        }
    }
}

/// Ends when the Secret has other data. Without an answer, the old kubeconfig stays in use.
async fn renewed(secrets: &Api<Secret>, old: &Secret) {
    loop {
        sleep(RENEWAL).await;
        if secrets.get(&old.name_any()).await.is_ok_and(|new| new.data != old.data) {
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use hcp_core::kube::client::Body;
    use http::{Request, Response};
    use serde_json::json;
    use tower::{BoxError, service_fn};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_renewed_certificate_is_noticed() {
        let looks = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&looks);
        let service = service_fn(move |_: Request<Body>| {
            let kubeconfig = ["b2xk", "b2xk", "bmV3"][counted.fetch_add(1, Ordering::SeqCst)];
            let secret =
                json!({ "metadata": { "name": "admin" }, "data": { "kubeconfig": kubeconfig } });
            ready(Ok::<_, BoxError>(Response::new(Body::from(secret.to_string().into_bytes()))))
        });
        let secrets = Api::<Secret>::namespaced(Client::new(service, "clusters"), "clusters");
        let old = secrets.get("admin").await.unwrap();
        renewed(&secrets, &old).await;
        assert_eq!(looks.load(Ordering::SeqCst), 3);
    }
}
