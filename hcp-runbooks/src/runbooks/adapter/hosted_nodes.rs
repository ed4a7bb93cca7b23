//! Reads, saves and recreates Nodes, through the API of the hosted cluster.
//!
//! A kubelet registers only when it starts, but it updates any Node of its name. A copy has no
//! status, so it becomes ready only if that kubelet runs.

use std::collections::BTreeMap;

use hcp_core::list_in_pages;
use k8s_openapi::api::core::v1::{Node, NodeSpec, Secret};
use kube::ResourceExt as _;
use kube::api::{Api, ListParams, ObjectMeta, Patch, PatchParams, PostParams};
use serde_json::json;

use super::connection::Connection;
use super::network::with_client;
use super::side_pod;
use crate::runbooks::data::effect::Outcome;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::inventory::HostedNode;
use crate::runbooks::data::view::object::MANAGER;

/// The key with the list of Nodes. Its number is that of the format.
const KEY: &str = "nodes-1.json";

/// A restore may write Secrets, but no ConfigMaps. Kubernetes deletes this one with the run's Lease.
fn secret_name(connection: Connection<'_>) -> String {
    format!("hcp-nodes-{}", connection.run)
}

pub(super) async fn view(
    connection: Connection<'_>,
) -> Result<BTreeMap<String, HostedNode>, Fault> {
    let read = |node: Node| Some((node.name_any(), HostedNode::read(&json!(node))));
    Ok(list(connection, read).await?.into_iter().collect())
}

async fn list<T>(
    connection: Connection<'_>,
    keep: impl FnMut(Node) -> Option<T>,
) -> Result<Vec<T>, Fault> {
    with_client(connection, |hosted| async move {
        list_in_pages(&Api::<Node>::all(hosted), &ListParams::default(), keep).await
    })
    .await
}

pub(super) async fn save(connection: Connection<'_>, names: &[String]) -> Result<(), Fault> {
    let copies =
        list(connection, |node| names.contains(&node.name_any()).then(|| copy(node))).await?;
    let name = secret_name(connection);
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret",
        "metadata": { "name": name, "ownerReferences": side_pod::owners(connection).await? },
        "stringData": { KEY: json!(copies).to_string() },
    });
    let ours = PatchParams::apply(MANAGER).force();
    let written = connection.typed::<Secret>().patch(&name, &ours, &Patch::Apply(secret)).await;
    written.map(drop).map_err(Fault::api(format!("write Secret {name}")))
}

pub(super) async fn recreate(
    connection: Connection<'_>,
    names: &[String],
) -> Result<Outcome, Fault> {
    let name = secret_name(connection);
    let secret = connection.typed::<Secret>().get_opt(&name).await;
    let secret = secret.map_err(Fault::api(format!("read Secret {name}")))?;
    let mut copies = secret.map_or(Ok(Vec::new()), saved).map_err(Fault::etcd)?;
    copies.retain(|node| names.contains(&node.name_any()));
    if copies.is_empty() {
        return Ok(Outcome::Unchanged);
    }
    with_client(connection, |hosted| async move {
        for node in &copies {
            match Api::all(hosted.clone()).create(&PostParams::default(), node).await {
                Err(kube::Error::Api(status)) if status.code == 409 => {}
                created => drop(created?),
            }
        }
        Ok(Outcome::Changed)
    })
    .await
}

fn saved(secret: Secret) -> serde_json::Result<Vec<Node>> {
    serde_json::from_slice(&secret.data.unwrap_or_default().remove(KEY).unwrap_or_default().0)
}

/// Leaves out the pod network: in the restored data, another Node may have that subnet.
fn copy(mut node: Node) -> Node {
    node.annotations_mut().retain(|key, _| {
        let domain = key.split('/').next().unwrap_or_default();
        ["volumes.kubernetes.io", "machineconfiguration.openshift.io", "cluster.x-k8s.io"]
            .contains(&domain)
    });
    let ObjectMeta { name, labels, annotations, .. } = node.metadata;
    Node {
        metadata: ObjectMeta { name, labels, annotations, ..ObjectMeta::default() },
        spec: node.spec.map(|spec| NodeSpec { pod_cidr: None, pod_cidrs: None, ..spec }),
        status: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_saved_node_keeps_its_identity_but_not_its_subnet() {
        let node = json!({
            "metadata": { "name": "a", "uid": "1", "labels": { "zone": "b" }, "annotations": {
                "k8s.ovn.org/node-subnets": "10.1.0.0/23", "cluster.x-k8s.io/machine": "m",
            } },
            "spec": { "providerID": "aws:///b/i-1", "podCIDR": "10.1.0.0/23", "unschedulable": true },
            "status": { "conditions": [{ "type": "Ready", "status": "True" }] },
        });
        let frozen = std::fs::read("tests/data/formats/saved-nodes-1.json").unwrap();
        let frozen = saved(serde_json::from_slice(&frozen).unwrap()).unwrap();
        assert_eq!(frozen, [copy(serde_json::from_value(node).unwrap())]);
    }
}
