//! The patches of an upgrade. A step applies only to the version of the object that was checked.

use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::upgrade::{Cluster, Step, UpgradeRecord};
use kube::api::{Api, ApiResource, DynamicObject, Patch, PatchParams};
use kube::{Client, Resource, ResourceExt as _};
use serde_json::{Value, json};

use super::error::UpgradeError;
use super::gitops::pool_of;
use super::marks::{self, FAILED, HANDED_OVER};

const FIELD_MANAGER: &str = "hcp-upgrade";

/// The change that is written together with a record.
#[derive(Clone, Copy)]
pub(super) enum Change<'a> {
    Nothing,
    /// The image of a step.
    Image(&'a Step),
    /// The mark that a step waits for a commit.
    HandOver(&'a Step),
}

/// Writes the record and a change, and removes the marks of earlier steps.
///
/// The record is also written before the step of a pool, because that proves that the cluster is unchanged.
pub(super) async fn write(
    client: &Client,
    cluster: &Cluster<'_>,
    object: &HostedCluster,
    record: &UpgradeRecord,
    change: Change<'_>,
) -> Result<(), UpgradeError> {
    let mut own = json!({ "metadata": {
        "resourceVersion": object.resource_version(),
        "annotations": {
            UpgradeRecord::ANNOTATION: json!(record).to_string(), FAILED: null, HANDED_OVER: null,
        },
    } });
    match change {
        Change::Image(step) if step.node_pool.is_none() => own["spec"] = spec(step),
        Change::HandOver(step) if step.node_pool.is_none() => {
            own["metadata"]["annotations"][HANDED_OVER] = json!(step.image);
        }
        _ => {}
    }
    patch(client, object, own).await?;
    write_pool(client, cluster, change).await
}

/// Writes the part of a change that belongs to a pool.
pub(super) async fn write_pool(
    client: &Client,
    cluster: &Cluster<'_>,
    change: Change<'_>,
) -> Result<(), UpgradeError> {
    if let Change::Image(step) = change
        && let Some(pool) = pool_of(cluster, step)
    {
        let metadata =
            json!({ "resourceVersion": pool.resource_version(), "annotations": { FAILED: null } });
        patch(client, pool, json!({ "metadata": metadata, "spec": spec(step) })).await?;
    }
    Ok(())
}

fn spec(step: &Step) -> Value {
    json!({ "release": { "image": step.image } })
}

/// Marks the release of a pool, or else of the control plane, as failed.
///
/// This also applies if the object has changed, because somebody may just have taken the release back.
pub(super) async fn mark_failure(
    client: &Client,
    object: &HostedCluster,
    pool: Option<&NodePool>,
) -> Result<(), UpgradeError> {
    match pool {
        Some(pool) => set_failed(client, pool, Some(&pool.spec.release.image)).await,
        None => set_failed(client, object, Some(&object.spec.release.image)).await,
    }
}

/// Removes the marks of pools that have recovered.
pub(super) async fn unmark_pools(
    client: &Client,
    cluster: &Cluster<'_>,
) -> Result<(), UpgradeError> {
    for pool in &cluster.node_pools {
        set_failed(client, *pool, None).await?;
    }
    Ok(())
}

async fn set_failed<K: Resource<DynamicType = ()>>(
    client: &Client,
    object: &K,
    image: Option<&str>,
) -> Result<(), UpgradeError> {
    if marks::read(object.meta(), FAILED) == image {
        return Ok(());
    }
    let metadata = json!({ "annotations": { FAILED: image, HANDED_OVER: null } });
    patch(client, object, json!({ "metadata": metadata })).await
}

async fn patch<K: Resource<DynamicType = ()>>(
    client: &Client,
    object: &K,
    change: Value,
) -> Result<(), UpgradeError> {
    let resource = ApiResource::erase::<K>(&());
    let (namespace, name) = (object.namespace().unwrap_or_default(), object.name_any());
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), &namespace, &resource);
    let ours = PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..Default::default() };
    api.patch(&name, &ours, &Patch::Merge(change)).await.map(drop).map_err(|cause| {
        let object = format!("{} {namespace}/{name}", resource.kind);
        UpgradeError::Write { object, cause: Box::new(cause) }
    })
}
