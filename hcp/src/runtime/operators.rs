//! Notices operators that do not run, or are paused. The conditions that they write keep their last values then.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hcp_core::OPERATOR_NAMESPACE;
use hcp_core::kube::api::{Api, ListParams};
use hcp_core::kube::{Client, ResourceExt as _};
use k8s_openapi::api::apps::v1::{Deployment, DeploymentSpec};
use tokio::time::sleep;

use super::board::Board;
use super::problem::Scope;
use super::task::Error;

/// The pause between two lists of all operators.
const LIST_INTERVAL: Duration = Duration::from_secs(60);
/// A label of the pods of the `HyperShift` operator, in whichever namespace it runs.
const COMPONENT: &str = "hypershift.openshift.io/operator-component";

pub(super) fn scope() -> Scope {
    Scope::Task("operators".to_owned())
}

/// Ends only with an error.
pub(super) async fn follow(client: Client, board: Arc<Board>) -> Result<(), Error> {
    loop {
        look(&client, &board).await?;
        sleep(LIST_INTERVAL).await;
    }
}

/// Notes the operators without a ready pod. That of a control plane computes `Available` and `Degraded` of its cluster.
pub(super) async fn look(client: &Client, board: &Board) -> Result<(), Error> {
    let is_hypershift = |it: &&Deployment| {
        // The field is an `Option` before `v1_37` of `k8s-openapi`.
        let spec: Option<&DeploymentSpec> = (&it.spec).into();
        let pod = spec.and_then(|spec| spec.template.metadata.as_ref());
        it.metadata.namespace.as_deref() == Some(OPERATOR_NAMESPACE)
            || pod.and_then(|pod| pod.labels.as_ref()?.get(COMPONENT)).is_some()
    };
    let everywhere = Api::all(client.clone());
    let is_gone = named(&everywhere, "operator").await?.iter().filter(is_hypershift).all(is_down);
    let problem = is_gone.then(|| format!(
        "has no ready pod, so the conditions of all clusters are out of date; repair Deployment {OPERATOR_NAMESPACE}/operator"
    ));
    board.report("", &Scope::HyperShiftOperator, problem);
    let all = named(&everywhere, "control-plane-operator").await?.into_iter();
    board.set_unattended(all.filter(is_down).filter_map(|it| it.namespace()).collect());
    board.set_stopped_apis(stopped_apis(client, board.paused_control_planes()).await?);
    Ok(())
}

/// Returns the control planes whose API server has no ready pod.
async fn stopped_apis(client: &Client, namespaces: Vec<String>) -> Result<BTreeSet<String>, Error> {
    let mut stopped = BTreeSet::new();
    for namespace in namespaces {
        let servers = named(&Api::namespaced(client.clone(), &namespace), "kube-apiserver").await?;
        stopped.extend(servers.iter().any(is_down).then_some(namespace));
    }
    Ok(stopped)
}

/// Returns the Deployments of this name.
async fn named(deployments: &Api<Deployment>, name: &str) -> Result<Vec<Deployment>, Error> {
    let named = ListParams::default().fields(&format!("metadata.name={name}")).match_any();
    Ok(deployments.list(&named).await?.items)
}

fn is_down(deployment: &Deployment) -> bool {
    deployment.status.as_ref().and_then(|it| it.ready_replicas).unwrap_or(0) == 0
}
