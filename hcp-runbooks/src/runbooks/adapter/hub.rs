//! Finds and changes the `ManagedCluster` of the hosted cluster, on whichever cluster is its hub.

use kube::{Client, ResourceExt as _};
use serde_json::Value;

use super::connection::{Connection, unless_forbidden};
use super::objects::Objects;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::view::hub::{Attachment, HubChange, ManagedCluster};
use crate::runbooks::data::view::object::{HYPERSHIFT, items, text};
use crate::runbooks::data::view::workloads::DEPLOYMENT;

const ADDON_NAMESPACE: &str = "open-cluster-management-agent-addon";
/// The annotation of a `HostedCluster` whose `ManagedCluster` has another name.
const OTHER_NAME: &str = "cluster.open-cluster-management.io/managedcluster-name";

pub(super) async fn attachment(connection: Connection<'_>) -> Result<Attachment, Fault> {
    let is_given = connection.shared.hub.is_some();
    let hubs: &[_] =
        if is_given { &[None] } else { &[Some(Side::Source), Some(Side::Destination)] };
    let name = name(connection).await?;
    let mut found = Vec::new();
    for hub in hubs {
        let object = managed_clusters(connection, *hub).get_if_served(&name).await;
        let object = if is_given { object? } else { unless_forbidden(object)?.flatten() };
        if let Some(cluster) = object.and_then(|object| ManagedCluster::read(&object, *hub)) {
            found.push(ManagedCluster {
                destination: destination(connection, *hub).await?,
                ..cluster
            });
        }
    }
    // A side that is its own hub also imports the cluster. The hub that looks after both comes first.
    found.sort_by_key(|cluster| {
        let has_both = cluster.destination.is_some() && cluster.destination != cluster.hosting;
        (cluster.shield.is_none(), !has_both)
    });
    if let Some(cluster) = found.into_iter().next() {
        return Ok(Attachment::Found(Box::new(cluster)));
    }
    if is_given {
        return Ok(Attachment::Absent);
    }
    let addons = Objects::new(
        client(connection, Some(Side::Source)),
        ADDON_NAMESPACE,
        "apps/v1",
        DEPLOYMENT,
    );
    let addon = unless_forbidden(addons.get("hypershift-addon-agent").await)?;
    Ok(if matches!(addon, Some(None)) { Attachment::None } else { Attachment::OutOfReach })
}

pub(super) async fn change(
    connection: Connection<'_>,
    cluster: &ManagedCluster,
    change: &HubChange,
) -> Result<(), Fault> {
    managed_clusters(connection, cluster.hub).merge(&cluster.name, cluster.patch(change)).await
}

async fn name(connection: Connection<'_>) -> Result<String, Fault> {
    let own = &connection.shared.location.target.name;
    for side in [connection, connection.other()] {
        if let Some(cluster) = side.beside_roots(HYPERSHIFT, "HostedCluster").get(own).await? {
            return Ok(cluster.annotations().get(OTHER_NAME).unwrap_or(own).clone());
        }
    }
    Ok(own.clone())
}

/// Returns the hub's name for the destination. A cluster claims the id of OpenShift, or else the
/// UID of its namespace `kube-system`.
async fn destination(
    connection: Connection<'_>,
    hub: Option<Side>,
) -> Result<Option<String>, Fault> {
    let destination = client(connection, Some(Side::Destination));
    let system = Objects::new(destination, "", "v1", "Namespace").get("kube-system").await?;
    let versions = Objects::new(destination, "", "config.openshift.io/v1", "ClusterVersion");
    let version = unless_forbidden(versions.get_if_served("version").await)?.flatten();
    let ids = [
        system.and_then(|system| system.uid()),
        version.and_then(|version| text(&version.data["spec"]["clusterID"])),
    ];
    let is_its_id = |claim: &Value| ids.iter().flatten().any(|id| claim["value"] == *id);
    let mut all = managed_clusters(connection, hub).list().await?.into_iter();
    let found =
        all.find(|found| items(&found.data["status"]["clusterClaims"]).iter().any(is_its_id));
    Ok(found.map(|found| found.name_any()))
}

fn managed_clusters(connection: Connection<'_>, hub: Option<Side>) -> Objects {
    Objects::new(
        client(connection, hub),
        "",
        "cluster.open-cluster-management.io/v1",
        "ManagedCluster",
    )
}

fn client(connection: Connection<'_>, hub: Option<Side>) -> &Client {
    match hub {
        Some(side) => connection.shared.to(side, connection.run).client,
        None => connection.shared.hub.as_ref().unwrap_or(connection.client),
    }
}
