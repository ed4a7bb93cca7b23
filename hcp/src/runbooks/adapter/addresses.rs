//! Reads the ports, addresses and DNS of a management cluster.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::OPERATOR_NAMESPACE;
use kube::ResourceExt as _;

use super::connection::{Connection, unless_forbidden};
use super::objects::Objects;
use crate::runbooks::error::Fault;
use crate::runbooks::view::addresses::{self, ExternalDns};
use crate::runbooks::view::object::{Collection, Meta, Object as _, ObjectId, items, text};
use crate::runbooks::view::workloads::DEPLOYMENT;

pub(super) async fn node_ports(at: Connection<'_>) -> Result<BTreeMap<i64, ObjectId>, Fault> {
    let mut taken = BTreeMap::new();
    for service in Objects::new(at.client, "", "v1", "Service").list().await? {
        let collection = Collection::new(&service.namespace().unwrap_or_default(), "v1", "Service");
        let id = Meta::read(&collection, &service).id;
        taken.extend(addresses::node_ports(&service).into_iter().map(|port| (port, id.clone())));
    }
    Ok(taken)
}

pub(super) async fn of_nodes(at: Connection<'_>) -> Result<Option<BTreeSet<String>>, Fault> {
    let nodes = unless_forbidden(Objects::new(at.client, "", "v1", "Node").list().await)?;
    Ok(nodes.map(|nodes| {
        let addresses = nodes.iter().flat_map(|node| items(&node.data["status"]["addresses"]));
        addresses.filter_map(|entry| text(&entry["address"])).collect()
    }))
}

pub(super) async fn external_dns(at: Connection<'_>) -> Result<ExternalDns, Fault> {
    let deployments = Objects::new(at.client, OPERATOR_NAMESPACE, "apps/v1", DEPLOYMENT);
    Ok(match unless_forbidden(deployments.get("external-dns").await)? {
        None => ExternalDns::Hidden,
        Some(None) => ExternalDns::Absent,
        Some(Some(deployment)) => ExternalDns::read(&deployment),
    })
}
