//! Reads and writes the objects of a management cluster as JSON.

use kube::Client;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, Patch, PatchParams};
use serde_json::{Value, json};

/// The namespace of the control plane of `clusters/prod`.
pub const CONTROL_PLANE: &str = "clusters-prod";
pub(super) const HYPERSHIFT: &str = "hypershift.openshift.io/v1beta1";

/// Returns the objects of one kind in a namespace. An empty name stands for the whole cluster.
pub(super) fn api(
    client: &Client,
    namespace: &str,
    api_version: &str,
    kind: &str,
) -> Api<DynamicObject> {
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
    match namespace {
        "" => Api::all_with(client.clone(), &resource),
        _ => Api::namespaced_with(client.clone(), namespace, &resource),
    }
}

/// Returns the condition of this type, or `null`.
#[must_use]
pub fn condition<'a>(object: &'a DynamicObject, kind: &str) -> &'a Value {
    let mut conditions = object.data["status"]["conditions"].as_array().into_iter().flatten();
    conditions.find(|condition| condition["type"] == kind).unwrap_or(&Value::Null)
}

/// Creates or updates an object that names its own kind and place.
pub(super) async fn apply(client: &Client, object: &Value) -> kube::Result<()> {
    let text = |pointer| object.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
    let objects = api(client, text("/metadata/namespace"), text("/apiVersion"), text("/kind"));
    let ours = PatchParams::apply("stand-in").force();
    objects.patch(text("/metadata/name"), &ours, &Patch::Apply(object)).await.map(drop)
}

pub(super) async fn merge(
    objects: &Api<DynamicObject>,
    name: &str,
    patch: Value,
) -> kube::Result<()> {
    objects.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await.map(drop)
}

pub(super) async fn set_status(
    objects: &Api<DynamicObject>,
    name: &str,
    status: Value,
) -> kube::Result<()> {
    let patch = Patch::Merge(json!({ "status": status }));
    objects.patch_status(name, &PatchParams::default(), &patch).await.map(drop)
}

/// Returns a CRD of version `v1` that accepts every field.
pub(super) fn open_crd(group: &str, kind: &str, scope: &str) -> Value {
    let plural = format!("{}s", kind.to_lowercase());
    let schema = json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
    json!({
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": { "name": format!("{plural}.{group}") },
        "spec": {
            "group": group, "scope": scope, "names": { "kind": kind, "plural": plural },
            "versions": [{
                "name": "v1", "served": true, "storage": true,
                "schema": { "openAPIV3Schema": schema }, "subresources": { "status": {} },
            }],
        },
    })
}
