//! The controller of a cluster's node pools.

use std::sync::Arc;
use std::time::Duration;

use hcp_core::api::NodePool;
use hcp_core::jiff::Timestamp;
use hcp_core::kube::api::Api;
use hcp_core::kube::{Client, ResourceExt as _};
use hcp_etcd::kube::Access;
use hcp_nodepool::kube::{
    ClusterApi, Controller, ControllerError, Machine, MachineProvider, Machines,
};
use k8s_openapi::api::core::v1::Secret;
use tokio::time::{sleep, timeout};

use super::actions::Recorder;
use super::context::Context;
use super::drains;
use crate::hosted_api;
use crate::readers::Error;
use crate::runtime::limit::Job;
use crate::status::cluster::Cluster;
use crate::status::problem::Scope;

/// The time after which the kubeconfig is read again.
const RENEWAL: Duration = Duration::from_secs(5 * 60);

/// Records each change of a machine.
struct Recorded {
    machines: ClusterApi,
    cluster: Arc<Cluster>,
    recorder: Recorder,
}

/// Rolls out the node pools of a cluster. `HyperShift` renews the certificate in the kubeconfig before it expires.
/// The controller then begins again with the new one.
pub(crate) async fn roll_out(context: Arc<Context>, cluster: Arc<Cluster>) -> Result<(), Error> {
    let Context { pool_client: client, limit, board, recorder, cause_log, .. } = &*context;
    let name = cluster.id.parse()?;
    loop {
        limit.turn(Job::PoolStart).await;
        let (hosted, secret) = hosted_api::connect(client, &name, Access::Direct).await?;
        let secrets =
            Api::<Secret>::namespaced(client.clone(), &secret.namespace().unwrap_or_default());
        let machines = ClusterApi::new(client.clone(), hosted.clone(), &*cluster.control_plane);
        let machines =
            Recorded { machines, cluster: Arc::clone(&cluster), recorder: recorder.clone() };
        let controller = Controller::new(
            client.clone(),
            drains::recorded(hosted.clone(), Arc::clone(&cluster), recorder.clone()),
            &*cluster.namespace,
            &*cluster.name,
            machines,
        );
        let (listener, id) = (Arc::clone(board), cluster.id.clone());
        let controller = controller.with_listener(move |pool, problem| {
            listener.report(&id, &Scope::NodePool(pool.to_owned()), problem);
        });
        let controller =
            controller.with_log_filter(cause_log.filter(&cluster, "a node pool has failed"));
        board.report(&cluster.id, &Scope::PoolController, None);
        let (pools, changes) = board.watch_pools(&cluster.id);
        tokio::select! {
            () = controller.run_with(pools, changes) => return Ok(()),
            () = renewed(&secrets, &secret) => {}
            () = unreachable(&hosted) => {}
        }
    }
}

/// Ends when the hosted cluster does not answer. It may answer at its other address.
async fn unreachable(hosted: &Client) {
    sleep(RENEWAL).await;
    while let Ok(Ok(_)) = timeout(RENEWAL, hosted.apiserver_version()).await {
        sleep(RENEWAL).await;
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

impl MachineProvider for Recorded {
    async fn list(&self, pool: &NodePool) -> Result<Machines, ControllerError> {
        self.machines.list(pool).await
    }

    async fn create(
        &self,
        pool: &NodePool,
        revision: &str,
        count: u32,
    ) -> Result<(), ControllerError> {
        let before = self.machines.list(pool).await?;
        self.machines.create(pool, revision, count).await?;
        // The provider creates nothing if a MachineSet keeps the number of machines, or if the template has changed.
        if before.kept.is_some() || before.revision != revision {
            return Ok(());
        }
        let message = format!("node pool {}: {count} more with {revision}", pool.name_any());
        self.recorder.record(&self.cluster, "MachinesCreated", &message);
        Ok(())
    }

    async fn delete(&self, machine: &Machine) -> Result<(), ControllerError> {
        self.machines.delete(machine).await?;
        self.recorder.record(&self.cluster, "MachineDeleted", &machine.state.name);
        Ok(())
    }

    async fn update(
        &self,
        machine: &Machine,
        revision: &str,
        now: Timestamp,
    ) -> Result<(), ControllerError> {
        self.machines.update(machine, revision, now).await?;
        let message = format!("{} gets {revision}", machine.state.name);
        self.recorder.record(&self.cluster, "MachineUpdated", &message);
        Ok(())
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
