//! Notices operators that do not run, or are paused. The conditions that they write keep their last values then.

use std::collections::BTreeSet;

use hcp_core::OPERATOR_NAMESPACE;
use hcp_core::kube::api::{Api, ListParams};
use hcp_core::kube::{Client, ResourceExt as _};
use k8s_openapi::api::apps::v1::{Deployment, DeploymentSpec};

use crate::runtime::status::fleet::Operators;
use crate::runtime::status::problem::Scope;

/// A label of the pods of the `HyperShift` operator, in whichever namespace it runs.
const COMPONENT: &str = "hypershift.openshift.io/operator-component";

pub(crate) fn scope() -> Scope {
    Scope::Task("operators".to_owned())
}

/// Finds the operators without a ready pod. That of a control plane computes `Available` and
/// `Degraded` of its cluster. It does not while it is paused, so then the API servers are read too.
pub(crate) async fn read(client: &Client, has_paused_cluster: bool) -> kube::Result<Operators> {
    let of_hypershift =
        |deployment: Deployment| is_hypershift(&deployment).then(|| is_down(&deployment));
    let hypershift = named(client, "operator", of_hypershift).await?;
    let unattended = down(client, "control-plane-operator").await?;
    let stopped_apis =
        if has_paused_cluster { down(client, "kube-apiserver").await? } else { BTreeSet::new() };
    Ok(Operators { hypershift_is_down: !hypershift.contains(&false), unattended, stopped_apis })
}

/// Returns the namespaces in which the Deployment of this name has no ready pod.
async fn down(client: &Client, name: &str) -> kube::Result<BTreeSet<String>> {
    let keep = |deployment: Deployment| deployment.namespace().filter(|_| is_down(&deployment));
    Ok(named(client, name, keep).await?.into_iter().collect())
}

async fn named<T>(
    client: &Client,
    name: &str,
    keep: impl FnMut(Deployment) -> Option<T>,
) -> kube::Result<Vec<T>> {
    let named = ListParams::default().fields(&format!("metadata.name={name}"));
    hcp_core::list_in_pages(&Api::all(client.clone()), &named, keep).await
}

fn is_hypershift(deployment: &Deployment) -> bool {
    // The field is an `Option` before `v1_37` of `k8s-openapi`.
    let spec: Option<&DeploymentSpec> = (&deployment.spec).into();
    let pod = spec.and_then(|spec| spec.template.metadata.as_ref());
    deployment.metadata.namespace.as_deref() == Some(OPERATOR_NAMESPACE)
        || pod.and_then(|pod| pod.labels.as_ref()?.get(COMPONENT)).is_some()
}

fn is_down(deployment: &Deployment) -> bool {
    deployment.status.as_ref().and_then(|status| status.ready_replicas).unwrap_or(0) == 0
}
