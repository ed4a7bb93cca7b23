//! Notices operators that do not run, or are paused. The conditions that they write keep their last values then.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::OPERATOR_NAMESPACE;
use k8s_openapi::api::apps::v1::Deployment;
use kube::api::ListParams;
use kube::core::Request;
use kube::{Client, Resource as _};
use serde::Deserialize;

use crate::runtime::status::fleet::Operators;
use crate::runtime::status::problem::Scope;

/// A label of the pods of the `HyperShift` operator, in whichever namespace it runs.
const COMPONENT: &str = "hypershift.openshift.io/operator-component";

/// The few fields of a list of Deployments that matter here. A whole one needs 100 KiB when parsed.
#[derive(Deserialize)]
struct List {
    items: Vec<Workload>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Workload {
    metadata: Metadata,
    spec: Spec,
    status: Status,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Metadata {
    namespace: String,
    labels: BTreeMap<String, String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Spec {
    template: Template,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Template {
    metadata: Metadata,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Status {
    ready_replicas: i32,
}

pub(crate) fn scope() -> Scope {
    Scope::Task("operators".to_owned())
}

/// Finds the operators without a ready pod. That of a control plane computes `Available` and
/// `Degraded` of its cluster. Those conditions can be stale, so the API servers are read too.
pub(crate) async fn read(client: &Client) -> kube::Result<Operators> {
    let operators = named(client, "operator").await?;
    let hypershift_is_down = operators.iter().filter(|found| is_hypershift(found)).all(is_down);
    let unattended = down(client, "control-plane-operator").await?;
    let stopped_apis = down(client, "kube-apiserver").await?;
    Ok(Operators { hypershift_is_down, unattended, stopped_apis })
}

/// Returns the namespaces in which the Deployment of this name has no ready pod.
async fn down(client: &Client, name: &str) -> kube::Result<BTreeSet<String>> {
    let all = named(client, name).await?.into_iter();
    Ok(all.filter(is_down).map(|found| found.metadata.namespace).collect())
}

/// Asks the cache of the API server. For pages, it would read all Deployments from its etcd.
async fn named(client: &Client, name: &str) -> kube::Result<Vec<Workload>> {
    let named = ListParams::default().fields(&format!("metadata.name={name}")).match_any();
    let request = Request::new(Deployment::url_path(&(), None)).list(&named);
    Ok(client.request::<List>(request.map_err(kube::Error::BuildRequest)?).await?.items)
}

fn is_hypershift(deployment: &Workload) -> bool {
    deployment.metadata.namespace == OPERATOR_NAMESPACE
        || deployment.spec.template.metadata.labels.contains_key(COMPONENT)
}

const fn is_down(deployment: &Workload) -> bool {
    deployment.status.ready_replicas == 0
}
