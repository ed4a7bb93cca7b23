//! Reads the ports, addresses and DNS of a management cluster, and restarts its external DNS.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::OPERATOR_NAMESPACE;
use hcp_etcd::{Clock as _, SystemClock};
use kube::ResourceExt as _;
use serde_json::json;

use super::connection::{Connection, unless_forbidden};
use super::objects::Objects;
use super::permissions::is_allowed;
use crate::permissions::Request;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::addresses::{self, ExternalDns, RESTARTED};
use crate::runbooks::data::view::object::{Collection, Meta, Object as _, ObjectId, items, text};
use crate::runbooks::data::view::workloads::DEPLOYMENT;

const EXTERNAL_DNS: &str = "external-dns";

pub(super) async fn node_ports(
    connection: Connection<'_>,
) -> Result<BTreeMap<i64, ObjectId>, Fault> {
    let mut taken = BTreeMap::new();
    for service in Objects::new(connection.client, "", "v1", "Service").list().await? {
        let collection = Collection::new(&service.namespace().unwrap_or_default(), "v1", "Service");
        let id = Meta::read(&collection, &service).id;
        taken.extend(addresses::node_ports(&service).into_iter().map(|port| (port, id.clone())));
    }
    Ok(taken)
}

pub(super) async fn of_nodes(
    connection: Connection<'_>,
) -> Result<Option<BTreeSet<String>>, Fault> {
    let nodes = unless_forbidden(Objects::new(connection.client, "", "v1", "Node").list().await)?;
    Ok(nodes.map(|nodes| {
        let addresses = nodes.iter().flat_map(|node| items(&node.data["status"]["addresses"]));
        addresses.filter_map(|entry| text(&entry["address"])).collect()
    }))
}

pub(super) async fn published_services(connection: Connection<'_>) -> Result<Vec<Meta>, Fault> {
    let services = connection.in_plane("v1", "Service");
    let read = |service| {
        addresses::is_published(&service).then(|| Meta::read(&services.collection, &service))
    };
    services.list_with(read).await
}

pub(super) async fn external_dns(connection: Connection<'_>) -> Result<ExternalDns, Fault> {
    let mut found = match unless_forbidden(deployments(connection).get(EXTERNAL_DNS).await)? {
        None => ExternalDns::Hidden,
        Some(None) => ExternalDns::Absent,
        Some(Some(deployment)) => ExternalDns::read(&deployment),
    };
    // The owner of the Deployment may remove the annotation of the restart.
    if let ExternalDns::Installed { cache: Some(cache), .. } = &mut found {
        cache.emptied = cache.emptied.max(*connection.memory.dns_restarted.lock().await);
    }
    Ok(found)
}

pub(super) async fn may_restart_dns(connection: Connection<'_>) -> Result<bool, Fault> {
    let (resource, namespace) = ("deployments.apps".to_owned(), OPERATOR_NAMESPACE.to_owned());
    let request = Request { verb: "patch", resource, namespace };
    Ok(!connection.shared.options.skip_dns_restart
        && is_allowed(connection.client, &request).await?)
}

pub(super) async fn restart_dns(connection: Connection<'_>) -> Result<(), Fault> {
    let now = SystemClock.now();
    let template = json!({ "metadata": { "annotations": { RESTARTED: now } } });
    deployments(connection)
        .merge(EXTERNAL_DNS, json!({ "spec": { "template": template } }))
        .await?;
    *connection.memory.dns_restarted.lock().await = Some(now);
    Ok(())
}

fn deployments(connection: Connection<'_>) -> Objects {
    Objects::new(connection.client, OPERATOR_NAMESPACE, "apps/v1", DEPLOYMENT)
}
