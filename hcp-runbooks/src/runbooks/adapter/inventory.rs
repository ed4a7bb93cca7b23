//! Reads Nodes, volumes and Jobs from a backup and from a running etcd, and finds encryption keys.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use hcp_etcd::backup::Backup;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use tokio::task::spawn_blocking;

use super::connection::Connection;
use crate::objects::{Objects, ObjectsError, Selector};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::inventory::{HostedNode, Inventory, LiveKeys, has_condition};
use crate::runbooks::data::view::object::text;
use crate::runbooks::data::view::settings::key_name;

const PREFIX: &str = "/kubernetes.io/";

pub(super) async fn of_backup(
    connection: Connection<'_>,
    backup: &Backup,
) -> Result<Inventory, Fault> {
    let objects = Objects::fetch(&connection.shared.store, backup).await.map_err(Fault::etcd)?;
    spawn_blocking(move || read(&objects)).await.map_err(Fault::etcd)?.map_err(Fault::etcd)
}

fn read(objects: &Objects) -> Result<Inventory, ObjectsError> {
    let mut found = Inventory::default();
    let version = "clusterversions.config.openshift.io";
    for resource in ["nodes", "persistentvolumes", "jobs", "cronjobs", version] {
        let entries = match objects.list(&Selector::of(resource)) {
            Err(ObjectsError::UnknownResource(_)) => Vec::new(),
            listed => listed?,
        };
        // A custom resource of another group may have the same plural.
        for entry in entries.into_iter().filter(|entry| entry.id.resource == resource) {
            let object = objects.read(&entry.id)?.content;
            let claim = &object["spec"]["claimRef"];
            match resource {
                "nodes" => drop(found.nodes.insert(entry.id.name, HostedNode::read(&object))),
                "persistentvolumes" => {
                    let claim = text(&claim["namespace"]).zip(text(&claim["name"]));
                    let claim = claim.filter(|_| object["status"]["phase"] != "Released");
                    let claim = claim.map(|(namespace, name)| format!("{namespace}/{name}"));
                    found.volumes.insert(entry.id.name, claim);
                }
                "jobs" | "cronjobs" => {
                    let is_over =
                        ["Complete", "Failed"].iter().any(|end| has_condition(&object, end));
                    if !is_over && object["spec"]["suspend"] != true {
                        found.jobs.insert(entry.id.key.replacen(PREFIX, "", 1), entry.revision);
                    }
                }
                _ => found.version = text(&object["status"]["desired"]["version"]),
            }
        }
    }
    Ok(found)
}

pub(super) async fn of_etcd(connection: Connection<'_>) -> Result<LiveKeys, Fault> {
    let etcd = connection.etcd().await?;
    let mut found = LiveKeys::default();
    for folder in ["minions/", "persistentvolumes/", "jobs/", "cronjobs/"] {
        let prefix = [PREFIX, folder].concat();
        for (key, revision) in etcd.last_writes(&prefix).await.map_err(Fault::etcd)? {
            let name = key.replacen(&prefix, "", 1);
            match folder {
                "minions/" => drop(found.nodes.insert(name)),
                "persistentvolumes/" => drop(found.volumes.insert(name)),
                _ => drop(found.jobs.insert([folder, &name].concat(), revision)),
            }
        }
    }
    Ok(found)
}

pub(super) async fn key_secrets(
    connection: Connection<'_>,
) -> Result<BTreeMap<String, String>, Fault> {
    let named = |secret: DynamicObject| {
        let key = BASE64_STANDARD.decode(secret.data["data"]["key"].as_str()?).ok()?;
        Some((secret.name_any(), key_name(&key)))
    };
    Ok(connection.beside_roots("v1", "Secret").list_with(named).await?.into_iter().collect())
}
