//! Notices operators that do not run. The conditions that they write keep their last values then.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use hcp_core::OPERATOR_NAMESPACE;
use hcp_core::kube::api::{Api, ListParams};
use hcp_core::kube::{Client, ResourceExt as _};
use k8s_openapi::api::apps::v1::Deployment;
use tokio::time::sleep;

use super::task::Error;
use super::{ANSWER, HEARTBEAT, Runtime};

impl Runtime {
    /// Adds tasks that fail while an operator has no ready pod.
    pub(super) fn with_operators(self) -> Self {
        let (client, other) = (self.client.clone(), self.client.clone());
        let was_seen = Arc::new(AtomicBool::new(false));
        self.with_task("HyperShift operator", move |stop| {
            let watching = expect_hypershift(client.clone(), Arc::clone(&was_seen));
            async move { stop.run_until_cancelled(watching).await.unwrap_or(Ok(())) }
        })
        .with_task("control-plane operator", move |stop| {
            let watching = expect_control_planes(other.clone());
            async move { stop.run_until_cancelled(watching).await.unwrap_or(Ok(())) }
        })
    }
}

/// Fails when the operator has no ready pod, or is gone. One that was never seen may have another name.
async fn expect_hypershift(client: Client, was_seen: Arc<AtomicBool>) -> Result<(), Error> {
    let deployments = Api::<Deployment>::namespaced(client, OPERATOR_NAMESPACE);
    loop {
        let found = deployments.get_opt("operator").await?;
        let is_expected = was_seen.fetch_or(found.is_some(), Ordering::Relaxed);
        if found.as_ref().map_or(is_expected, is_down) {
            return Err(format!(
                "has no ready pod, so the conditions of all clusters are out of date; repair Deployment {OPERATOR_NAMESPACE}/operator"
            )
            .into());
        }
        sleep(HEARTBEAT).await;
    }
}

/// Fails when the operator of a control plane has no ready pod. It computes `Available` and `Degraded` of its cluster.
async fn expect_control_planes(client: Client) -> Result<(), Error> {
    let named = ListParams::default().fields("metadata.name=control-plane-operator").match_any();
    loop {
        let all = Api::<Deployment>::all(client.clone()).list(&named).await?;
        let down: Vec<_> =
            all.into_iter().filter(is_down).filter_map(|it| it.namespace()).collect();
        if !down.is_empty() {
            return Err(format!(
                "has no ready pod in {}, so the API there may be down although the conditions are good; look at the pods there",
                down.join(", ")
            )
            .into());
        }
        sleep(ANSWER).await;
    }
}

fn is_down(deployment: &Deployment) -> bool {
    deployment.status.as_ref().and_then(|it| it.ready_replicas).unwrap_or(0) == 0
}
