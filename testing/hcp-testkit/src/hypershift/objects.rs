//! Reads and writes the objects of a management cluster as JSON.

use std::net::Ipv4Addr;
use std::time::Duration;

use kube::api::{
    Api, ApiResource, DynamicObject, GroupVersionKind, ListParams, Patch, PatchParams,
};
use kube::{Client, ResourceExt as _};
use serde_json::{Value, json};

use super::platform::OpenKind;
use crate::hosted_etcd::node::now;
use crate::{TestkitError, eventually};

const FINALIZER: &str = "testkit.example/stand-in";
/// The namespace of the control plane of `clusters/prod`.
pub const CONTROL_PLANE: &str = "clusters-prod";
pub(super) const HYPERSHIFT: &str = "hypershift.openshift.io/v1beta1";

/// A hosted cluster in the namespace `clusters`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Tenant {
    pub(super) name: &'static str,
    /// The namespace of its control plane.
    pub(super) namespace: &'static str,
    subnet: u8,
}

impl Tenant {
    pub(super) const PROD: Self = Self { name: "prod", namespace: CONTROL_PLANE, subnet: 1 };
    pub(super) const SHOP: Self = Self { name: "shop", namespace: "clusters-shop", subnet: 2 };

    /// Returns the address of its API on the management cluster with this number.
    pub(super) const fn api_address(self, number: u8) -> Ipv4Addr {
        Ipv4Addr::new(127, 0, self.subnet, number + 1)
    }
}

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

/// Adds the finalizer of a stand-in to an object, or takes it from one that is being deleted.
pub(super) async fn hold(
    client: &Client,
    api_version: &str,
    kind: &str,
    object: &DynamicObject,
) -> kube::Result<()> {
    let mut finalizers = object.finalizers().to_vec();
    finalizers.retain(|name| name != FINALIZER);
    finalizers.extend(object.metadata.deletion_timestamp.is_none().then(|| FINALIZER.to_owned()));
    if finalizers.len() == object.finalizers().len() {
        return Ok(());
    }
    let objects = api(client, &object.namespace().unwrap_or_default(), api_version, kind);
    let metadata =
        json!({ "finalizers": finalizers, "resourceVersion": object.resource_version() });
    merge(&objects, &object.name_any(), json!({ "metadata": metadata })).await
}

/// Returns conditions without a reason of their own.
pub(super) fn conditions<const N: usize>(states: [(&str, bool); N]) -> [Value; N] {
    states.map(|(kind, holds)| {
        let truth = if holds { "True" } else { "False" };
        json!({ "type": kind, "status": truth, "reason": kind, "message": "played", "lastTransitionTime": now() })
    })
}

/// Returns a CRD that accepts every field.
pub(super) fn open_crd((api_version, kind, scope): OpenKind) -> Value {
    let (group, version) = api_version.split_once('/').unwrap_or_default();
    let plural = format!("{}s", kind.to_lowercase());
    let schema = json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
    json!({
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": { "name": format!("{plural}.{group}") },
        "spec": {
            "group": group, "scope": scope, "names": { "kind": kind, "plural": plural },
            "versions": [{
                "name": version, "served": true, "storage": true,
                "schema": { "openAPIV3Schema": schema }, "subresources": { "status": {} },
            }],
        },
    })
}

/// Adds CRDs, and waits until the API serves them.
pub(super) async fn add_kinds(client: &Client, kinds: &[OpenKind]) -> Result<(), TestkitError> {
    for kind in kinds {
        apply(client, &open_crd(*kind)).await.map_err(TestkitError::kube("create a CRD"))?;
    }
    for (api_version, kind, _) in kinds {
        let objects = api(client, "", api_version, kind);
        let is_served = async || objects.list(&ListParams::default()).await.ok();
        eventually(kind, Duration::from_secs(60), is_served).await?;
    }
    Ok(())
}
