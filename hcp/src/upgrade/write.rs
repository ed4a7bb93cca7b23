//! The patches of an upgrade. Each applies only to the version of the object that was checked.

use hcp_core::api::HostedCluster;
use hcp_core::upgrade::{Cluster, Step, UpgradeRecord};
use kube::api::{Api, ApiResource, DynamicObject, Patch, PatchParams};
use kube::{Client, Resource, ResourceExt as _};
use serde_json::{Value, json};

use super::error::UpgradeError;
use super::gitops::pool_of;

const FIELD_MANAGER: &str = "hcp-upgrade";

/// Writes the record, and the image of a step if one is given.
///
/// The record is also written before the step of a pool, because that proves that the cluster is unchanged.
pub(super) async fn write(
    client: &Client,
    cluster: &Cluster<'_>,
    object: &HostedCluster,
    record: &UpgradeRecord,
    step: Option<&Step>,
) -> Result<(), UpgradeError> {
    let annotations = json!({ UpgradeRecord::ANNOTATION: json!(record).to_string() });
    let mut change = json!({ "metadata": { "annotations": annotations } });
    let Some(step) = step else { return patch(client, object, change).await };
    let spec = json!({ "release": { "image": step.image } });
    if step.node_pool.is_none() {
        change["spec"] = spec.clone();
    }
    patch(client, object, change).await?;
    match pool_of(cluster, step) {
        Some(pool) => patch(client, pool, json!({ "spec": spec })).await,
        None => Ok(()),
    }
}

async fn patch<K: Resource<DynamicType = ()>>(
    client: &Client,
    object: &K,
    mut change: Value,
) -> Result<(), UpgradeError> {
    let resource = ApiResource::erase::<K>(&());
    let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), &namespace, &resource);
    change["metadata"]["resourceVersion"] = object.resource_version().into();
    let ours = PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..Default::default() };
    api.patch(&name, &ours, &Patch::Merge(change)).await.map(drop).map_err(|cause| {
        let object = format!("{} {namespace}/{name}", resource.kind);
        UpgradeError::Write { object, cause: Box::new(cause) }
    })
}
