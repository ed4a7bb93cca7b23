//! Notices operators that do not run. The conditions that they write keep their last values then.

use std::sync::Arc;
use std::time::Duration;

use hcp_core::OPERATOR_NAMESPACE;
use hcp_core::kube::api::{Api, ListParams};
use hcp_core::kube::{Client, ResourceExt as _};
use k8s_openapi::api::apps::v1::Deployment;
use tokio::time::sleep;

use super::board::Board;
use super::task::Error;
use super::{HEARTBEAT, Runtime};

/// The pause between two lists of all control-plane operators.
const LIST_INTERVAL: Duration = Duration::from_secs(60);
/// A label of the pods of the `HyperShift` operator, in whichever namespace it runs.
const COMPONENT: &str = "hypershift.openshift.io/operator-component";

impl Runtime {
    /// Adds the tasks that look at the operators.
    pub(super) fn with_operators(self, board: Arc<Board>) -> Self {
        let (client, other) = (self.client.clone(), self.client.clone());
        self.with_task("HyperShift operator", move |stop| {
            let watching = expect_hypershift(client.clone());
            async move { stop.run_until_cancelled(watching).await.unwrap_or(Ok(())) }
        })
        .with_task("control-plane operators", move |stop| {
            let watching = watch_control_planes(other.clone(), Arc::clone(&board));
            async move { stop.run_until_cancelled(watching).await.unwrap_or(Ok(())) }
        })
    }
}

/// Fails when the operator has no ready pod, or is gone.
async fn expect_hypershift(client: Client) -> Result<(), Error> {
    let is_hypershift = |it: &&Deployment| {
        let pod = it.spec.as_ref().and_then(|spec| spec.template.metadata.as_ref());
        it.metadata.namespace.as_deref() == Some(OPERATOR_NAMESPACE)
            || pod.and_then(|pod| pod.labels.as_ref()?.get(COMPONENT)).is_some()
    };
    while !named(&client, "operator").await?.iter().filter(is_hypershift).all(is_down) {
        sleep(HEARTBEAT).await;
    }
    Err(format!(
        "has no ready pod, so the conditions of all clusters are out of date; repair Deployment {OPERATOR_NAMESPACE}/operator"
    )
    .into())
}

/// Notes the control planes whose operator has no ready pod. It computes `Available` and `Degraded` of its cluster.
async fn watch_control_planes(client: Client, board: Arc<Board>) -> Result<(), Error> {
    loop {
        let all = named(&client, "control-plane-operator").await?.into_iter();
        board.set_unattended(all.filter(is_down).filter_map(|it| it.namespace()).collect());
        sleep(LIST_INTERVAL).await;
    }
}

/// Returns the Deployments of this name in all namespaces.
async fn named(client: &Client, name: &str) -> Result<Vec<Deployment>, Error> {
    let named = ListParams::default().fields(&format!("metadata.name={name}")).match_any();
    Ok(Api::<Deployment>::all(client.clone()).list(&named).await?.items)
}

fn is_down(deployment: &Deployment) -> bool {
    deployment.status.as_ref().and_then(|it| it.ready_replicas).unwrap_or(0) == 0
}
