//! Stands in for the operators of `clusters/prod`, as far as they confirm a pause.

use std::time::Duration;

use kube::Client;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, Patch, PatchParams};
use serde_json::{Value, json};

use super::RealControlPlane;

const HYPERSHIFT: &str = "hypershift.openshift.io";
const CLUSTER_API: &str = "cluster.x-k8s.io";

/// Returns definitions that accept every field.
pub(super) fn definitions() -> Vec<Value> {
    let own = ["HostedCluster", "HostedControlPlane", "NodePool"].map(|kind| (HYPERSHIFT, kind));
    let others = ["Cluster", "MachineDeployment", "MachineSet", "Machine"];
    let definition = |(group, kind): (&str, &str)| {
        let plural = format!("{}s", kind.to_lowercase());
        let open = json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
        json!({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": { "name": format!("{plural}.{group}") },
            "spec": {
                "group": group, "scope": "Namespaced", "names": { "plural": plural, "kind": kind },
                "versions": [{
                    "name": "v1beta1", "served": true, "storage": true,
                    "schema": { "openAPIV3Schema": open }, "subresources": { "status": {} },
                }],
            },
        })
    };
    own.into_iter().chain(others.map(|kind| (CLUSTER_API, kind))).map(definition).collect()
}

pub(super) async fn confirm_pauses(client: Client) {
    let mut seen = None;
    loop {
        // A failed round is repeated.
        seen = round(&client, seen).await.unwrap_or(seen);
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
}

/// Passes `pausedUntil` on, unless this generation was `seen`. Returns the generation.
async fn round(client: &Client, seen: Option<i64>) -> kube::Result<Option<i64>> {
    let api = |namespace, group, kind| {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, "v1beta1", kind));
        Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &resource)
    };
    let clusters = api("clusters", HYPERSHIFT, "HostedCluster");
    let cluster = clusters.get("prod").await?;
    if cluster.metadata.generation == seen {
        return Ok(seen);
    }
    let (until, plain) = (&cluster.data["spec"]["pausedUntil"], PatchParams::default());
    let planes = api(RealControlPlane::NAMESPACE, HYPERSHIFT, "HostedControlPlane");
    let copy = Patch::Merge(json!({ "spec": { "pausedUntil": until } }));
    let plane = planes.patch("prod", &plain, &copy).await?;
    let paused = Patch::Merge(json!({ "spec": { "paused": until.is_string() } }));
    api(RealControlPlane::NAMESPACE, CLUSTER_API, "Cluster").patch("prod", &plain, &paused).await?;
    let (status, reason, message) = if until.is_string() {
        ("False", "ReconciliationPaused", "Reconciliation paused until field removed")
    } else {
        ("True", "ReconciliationActive", "Reconciliation active on resource")
    };
    for (objects, object) in [(planes, &plane), (clusters, &cluster)] {
        let active = json!({
            "type": "ReconciliationActive", "status": status, "reason": reason, "message": message,
            "observedGeneration": object.metadata.generation,
            "lastTransitionTime": "2026-01-01T00:00:00Z",
        });
        let report = Patch::Merge(json!({ "status": { "conditions": [active] } }));
        objects.patch_status("prod", &plain, &report).await?;
    }
    Ok(cluster.metadata.generation)
}
