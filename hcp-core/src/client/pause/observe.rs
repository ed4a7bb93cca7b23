//! Reads the objects that prove a pause.

use serde_json::Value;

use super::error::PauseError;
use super::resources::{CAPI_VERSIONS, Resources, get, list};
use super::{Target, provider};
use crate::client::fleet::read_operator;
use crate::pause::{
    Observed, ObservedCluster, ObservedMachines, ObservedNodePool, ObservedObject, PausedKind,
    ShapeError,
};

/// Reads the objects that prove the pause of a hosted cluster.
///
/// # Errors
///
/// Returns an error if the hosted cluster does not exist, or if an object cannot be read.
pub async fn observe(client: &::kube::Client, target: &Target) -> Result<Observed, PauseError> {
    read(&Resources::new(client, target)?, target).await
}

pub(super) async fn read(resources: &Resources, target: &Target) -> Result<Observed, PauseError> {
    // This may take seconds, in which the other objects would get old.
    let operator = read_operator(&resources.client).await;
    let object = resources.hosted_cluster_json().await?;
    let object = object.ok_or_else(|| PauseError::NotFound { object: resources.describe() })?;
    resources.identified(&object)?;
    let mut observed =
        Observed::new(ObservedObject::from_json(PausedKind::HostedCluster, &object)?);

    let described = format!("HostedControlPlane of {}", resources.describe());
    let control_plane =
        get(&resources.api(PausedKind::HostedControlPlane), &target.name, &described).await?;
    observed.control_plane = control_plane
        .map(|object| ObservedObject::from_json(PausedKind::HostedControlPlane, &object))
        .transpose()?;

    let pools = resources.node_pools_json().await?;
    observed.node_pools =
        pools.iter().map(ObservedNodePool::from_json).collect::<Result<_, ShapeError>>()?;

    let platform = &object["spec"]["platform"];
    observed.needs_cluster =
        platform["type"] != "None" && platform["ibmcloud"]["providerType"] != "UPI";
    observed.auto_node = object["spec"]["autoNode"].is_object();
    if let Some(infra_id) = object.pointer("/spec/infraID").and_then(Value::as_str) {
        let clusters = capi(resources, "Cluster").await?;
        let ours = |cluster: &&Value| {
            cluster.pointer("/metadata/name").and_then(Value::as_str) == Some(infra_id)
        };
        let cluster = clusters.iter().find(ours);
        observed.cluster = cluster.map(ObservedCluster::from_json).transpose()?;
    }
    for kind in ["MachineDeployment", "MachineSet"] {
        for object in capi(resources, kind).await? {
            observed.machines.push(ObservedMachines::from_json(kind, &object)?);
        }
    }
    if platform["type"] == "Agent" || platform["type"] == "KubeVirt" {
        observed.provider = provider::state(resources).await?;
    }
    observed.operator = operator;
    Ok(observed)
}

/// Lists the objects of a kind of Cluster API in the namespace of the control plane.
async fn capi(resources: &Resources, kind: &str) -> Result<Vec<Value>, PauseError> {
    for version in CAPI_VERSIONS {
        let action = format!("list {kind} objects of Cluster API");
        if let Some(objects) = list(&resources.capi(version, kind), &action).await? {
            return Ok(objects);
        }
    }
    Ok(Vec::new())
}
