//! The `HostedCluster` and the node pools that an undo has removed from the destination.
//!
//! People may have changed them there, for example to use a new encryption key. The data of etcd depend on that, so a `ConfigMap` keeps
//! the objects as long as the data exist.

use std::collections::BTreeMap;

use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::json;

use super::connection::Connection;
use super::pool_status::copy_root;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::{Collection, HYPERSHIFT, Object as _, ObjectId};
use crate::runbooks::data::view::roots::{Cluster, Pool, Roots};
use crate::runbooks::data::view::settings::SAVED_ROOTS;

/// Saves the objects. One with a new UID does not replace the saved one, because a tool may have
/// created it from an old file.
pub(super) async fn save(connection: Connection<'_>, roots: &[ObjectId]) -> Result<(), Fault> {
    let mut saved = load(connection).await?;
    for id in roots {
        let root = connection.collection_of(id).require(&id.name).await?;
        if saved.get(&key_of(id)).is_none_or(|earlier| earlier.uid() == root.uid()) {
            let mut copy = copy_root(&root);
            copy.metadata.uid = root.uid();
            saved.insert(key_of(id), copy);
        }
    }
    let maps = connection.in_plane("v1", "ConfigMap");
    let mut map = DynamicObject::new(&map_name(connection), &maps.collection.resource);
    for (key, root) in saved {
        map.data["data"][key] = json!(root).to_string().into();
    }
    maps.create(connection.run, map).await.map(drop)
}

pub(super) async fn view(connection: Connection<'_>) -> Result<Roots, Fault> {
    let mut roots = Roots::default();
    for (key, root) in load(connection).await? {
        let kind = key.split('.').next().unwrap_or_default();
        let collection =
            Collection::new(&connection.shared.location.target.namespace, HYPERSHIFT, kind);
        match kind {
            "HostedCluster" => roots.cluster = Some(Cluster::read(&collection, &root)),
            "NodePool" => roots.pools.push(Pool::read(&collection, &root)),
            _ => {}
        }
    }
    Ok(roots)
}

pub(super) async fn get(
    connection: Connection<'_>,
    id: &ObjectId,
) -> Result<Option<DynamicObject>, Fault> {
    Ok(load(connection).await?.remove(&key_of(id)))
}

pub(super) async fn delete(connection: Connection<'_>) -> Result<(), Fault> {
    connection.in_plane("v1", "ConfigMap").delete(&map_name(connection), None).await
}

async fn load(connection: Connection<'_>) -> Result<BTreeMap<String, DynamicObject>, Fault> {
    let found = connection.in_plane("v1", "ConfigMap").get(&map_name(connection)).await?;
    let mut roots = BTreeMap::new();
    for (key, text) in found.iter().filter_map(|map| map.data["data"].as_object()).flatten() {
        let root = serde_json::from_str(text.as_str().unwrap_or_default());
        let root = root.map_err(|error| Refusal::SavedRootDamaged {
            map: map_name(connection),
            key: key.clone(),
            error: error.to_string(),
        })?;
        roots.insert(key.clone(), root);
    }
    Ok(roots)
}

/// Returns a name with the id of the run, because a run that was given up leaves its map behind.
fn map_name(connection: Connection<'_>) -> String {
    format!("{SAVED_ROOTS}{}", connection.run)
}

fn key_of(root: &ObjectId) -> String {
    format!("{}.{}", root.kind(), root.name)
}
