//! The nodes, volumes and quotas on which a control plane depends.

use hcp_core::list_in_pages;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt as _;
use kube::api::{Api, ListParams};
use serde_json::json;

use super::connection::Connection;
use super::objects::Objects;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::object::items;
use crate::runbooks::data::view::placement::{ManagementNode, MemberVolume, Overdraft, WaitingPod};

pub(super) async fn nodes(connection: Connection<'_>) -> Result<Vec<ManagementNode>, Fault> {
    let nodes = Objects::new(connection.client, "", "v1", "Node");
    nodes.list_with(|node| Some(ManagementNode::read(&node))).await
}

pub(super) async fn volumes(connection: Connection<'_>) -> Result<Vec<MemberVolume>, Fault> {
    let volumes = Objects::new(connection.client, "", "v1", "PersistentVolume");
    let mut found = Vec::new();
    for claim in connection.in_plane("v1", "PersistentVolumeClaim").list().await? {
        if let Some(ordinal) = claim.name_any().strip_prefix("data-etcd-")
            && let Some(name) = claim.data["spec"]["volumeName"].as_str()
            && let Some(volume) = volumes.get(name).await?
        {
            let affinity = &volume.data["spec"]["nodeAffinity"]["required"];
            found.push(MemberVolume {
                member: format!("etcd-{ordinal}"),
                name: name.to_owned(),
                affinity: serde_json::from_str(&affinity.to_string()).map_err(Fault::etcd)?,
            });
        }
    }
    Ok(found)
}

pub(super) async fn overdrafts(connection: Connection<'_>) -> Result<Vec<Overdraft>, Fault> {
    Ok(connection
        .in_plane("v1", "ResourceQuota")
        .list()
        .await?
        .iter()
        .flat_map(Overdraft::all_of)
        .collect())
}

pub(super) async fn waiting_pods(connection: Connection<'_>) -> Result<Vec<WaitingPod>, Fault> {
    let unscheduled = ListParams::default().fields("spec.nodeName=,status.phase=Pending");
    let pods = Api::<Pod>::all(connection.client.clone());
    let found = list_in_pages(&pods, &unscheduled, |pod| WaitingPod::read(&pod)).await;
    found.map_err(Fault::api("list the pending pods of all namespaces"))
}

pub(super) async fn fence(connection: Connection<'_>, name: &str) -> Result<(), Fault> {
    let nodes = Objects::new(connection.client, "", "v1", "Node");
    let node = nodes.require(name).await?;
    let mut taints = items(&node.data["spec"]["taints"]).to_vec();
    taints.push(json!({ "key": "node.kubernetes.io/out-of-service", "value": "nodeshutdown", "effect": "NoExecute" }));
    nodes.update(&node, json!({ "spec": { "taints": taints } })).await
}

pub(super) async fn retain(connection: Connection<'_>, volume: &str) -> Result<(), Fault> {
    let change = json!({ "spec": { "persistentVolumeReclaimPolicy": "Retain" } });
    Objects::new(connection.client, "", "v1", "PersistentVolume").merge(volume, change).await
}
