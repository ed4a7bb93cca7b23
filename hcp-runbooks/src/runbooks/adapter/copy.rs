//! Copies objects from the other side.

use std::collections::BTreeMap;
use std::slice::from_ref;
use std::sync::Arc;

use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::ResourceExt as _;
use kube::api::{DynamicObject, Patch, PatchParams, PostParams};
use serde_json::{Value, json};

use super::connection::Connection;
use super::pool_status::{carry, copy_root};
use super::{saved_roots, site};
use crate::runbooks::data::effect::Origin;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::location::JOURNAL_LEASE;
use crate::runbooks::data::view::hosts::{self, ASSISTED, METAL};
use crate::runbooks::data::view::machines::{COPY_PAUSE, PAUSED};
use crate::runbooks::data::view::object::{
    Collection, HYPERSHIFT, MANAGER, ObjectId, RUN, copy, ids,
};
use crate::runbooks::data::view::roots::{COPY_PAUSED_UNTIL, Roots};
use crate::runbooks::data::view::site::mapped;
use crate::runbooks::data::view::workloads::{ETCD, STATEFUL_SET};

/// Creates the namespace of the roots and that of the control plane, unless they exist.
pub(super) async fn namespaces(connection: Connection<'_>) -> Result<(), Fault> {
    for name in [&connection.shared.location.target.namespace, connection.namespace] {
        let failed = || Fault::api(format!("create namespace {name}"));
        let copy = namespace(connection, name).await.map_err(failed())?;
        match connection.namespaces().create(&PostParams::default(), &copy).await {
            Err(kube::Error::Api(status)) if status.code == 409 => {}
            created => drop(created.map_err(failed())?),
        }
    }
    Ok(())
}

async fn namespace(connection: Connection<'_>, name: &str) -> kube::Result<Namespace> {
    let mut original = connection.other().namespaces().get(name).await?;
    crate::gitops::remove_marks(&mut original.metadata);
    let mut copy = Namespace::default();
    copy.metadata.name = Some(name.to_owned());
    copy.metadata.labels = original.metadata.labels;
    copy.annotations_mut().insert(RUN.to_owned(), connection.run.to_owned());
    Ok(copy)
}

/// Returns the copies that a dry run can try before the control-plane namespace exists.
pub(super) async fn first_objects(
    connection: Connection<'_>,
    roots: &Roots,
) -> Result<Vec<(Arc<Collection>, Value)>, Fault> {
    let plane = namespace(connection, connection.namespace)
        .await
        .map_err(Fault::api(format!("read namespace {}", connection.namespace)))?;
    let mut found = vec![(Collection::new("", "v1", "Namespace"), json!(plane))];
    let roots = ids(roots.all());
    for (id, original) in fetch(connection.other(), &roots).await? {
        found.push((id.collection.clone(), json!(paused_copy(id, &original))));
    }
    Ok(found)
}

pub(super) async fn lease(connection: Connection<'_>) -> Result<(), Fault> {
    let original =
        connection.other().leases().require(JOURNAL_LEASE).await.map_err(on_other(connection))?;
    connection.leases().create(connection.run, copy(&original)).await.map(drop)
}

pub(super) async fn etcd(connection: Connection<'_>) -> Result<(), Fault> {
    // A single member has no account of its own, and pulls its image with the secret of this one.
    let account = json!({
        "apiVersion": "v1", "kind": "ServiceAccount",
        "imagePullSecrets": [{ "name": "pull-secret" }],
    });
    let ours = PatchParams::apply(MANAGER).force();
    let applied = connection
        .in_plane("v1", "ServiceAccount")
        .api
        .patch("default", &ours, &Patch::Apply(account))
        .await;
    applied.map_err(Fault::api("change ServiceAccount default"))?;
    let mut set = copy(&connection.other().etcd_set().await.map_err(on_other(connection))?);
    set.data["spec"]["replicas"] = 0.into();
    let (old, new) = (site::record(connection.other()).await?, site::record(connection).await?);
    let lists = set.data["spec"]["template"]["spec"].as_object_mut().into_iter().flatten();
    let parts = lists.filter_map(|(_, list)| list.as_array_mut()).flatten();
    for image in parts.filter_map(|container| container.get_mut("image")) {
        let Some(name) = image.as_str() else { continue };
        let chosen = mapped(name, &connection.shared.options.image_mappings);
        *image = chosen.unwrap_or_else(|| old.image_at(&new, name)).into();
    }
    let template = json!({ "spec": { "template": set.data["spec"]["template"] } });
    let sets = connection.in_plane("apps/v1", STATEFUL_SET);
    sets.create(connection.run, set).await?;
    // After a failed trial, the caller may have given other mappings.
    sets.merge(ETCD, template).await
}

pub(super) async fn settings(
    connection: Connection<'_>,
    originals: &[ObjectId],
) -> Result<(), Fault> {
    for (id, original) in fetch(connection.other(), originals).await? {
        connection.collection_of(id).create(connection.run, paused_copy(id, &original)).await?;
    }
    Ok(())
}

pub(super) async fn missing(
    connection: Connection<'_>,
    originals: &[ObjectId],
) -> Result<(), Fault> {
    for id in originals {
        if connection.collection_of(id).get(&id.name).await?.is_none() {
            settings(connection, from_ref(id)).await?;
        }
    }
    Ok(())
}

pub(super) async fn machines(
    connection: Connection<'_>,
    owners_first: &[ObjectId],
) -> Result<(), Fault> {
    let mut new_uids = BTreeMap::new();
    for (id, original) in fetch(connection.other(), owners_first).await? {
        let mut copy = paused_copy(id, &original);
        // The garbage collector deletes an object whose owner does not exist. The operators write
        // the owners that are missing.
        copy.metadata.owner_references = Some(
            original
                .owner_references()
                .iter()
                .filter_map(|owner| {
                    Some(OwnerReference {
                        uid: new_uids.get(&owner.uid).cloned()?,
                        ..owner.clone()
                    })
                })
                .collect(),
        );
        new_uids.insert(
            id.uid.clone(),
            connection.collection_of(id).create(connection.run, copy).await?,
        );
    }
    Ok(())
}

pub(super) async fn root(
    connection: Connection<'_>,
    origin: Origin,
    id: &ObjectId,
) -> Result<(), Fault> {
    let Some(original) = original_root(connection, origin, id).await? else { return Ok(()) };
    connection.collection_of(id).create(connection.run, paused_copy(id, &original)).await.map(drop)
}

pub(super) async fn pool_status(
    connection: Connection<'_>,
    origin: Origin,
    id: &ObjectId,
) -> Result<(), Fault> {
    let Some(original) = original_root(connection, origin, id).await? else { return Ok(()) };
    carry(&original, &connection.collection_of(id)).await
}

/// Asks the API server if it would create the copies. Changes nothing.
pub(super) async fn try_copies(
    connection: Connection<'_>,
    originals: &[ObjectId],
) -> Result<(), Fault> {
    for (id, original) in fetch(connection.other(), originals).await? {
        connection.collection_of(id).try_create(&paused_copy(id, &original)).await?;
    }
    Ok(())
}

async fn original_root(
    connection: Connection<'_>,
    origin: Origin,
    id: &ObjectId,
) -> Result<Option<DynamicObject>, Fault> {
    match origin {
        Origin::Source => {
            connection.other().collection_of(id).get(&id.name).await.map_err(on_other(connection))
        }
        Origin::Saved => saved_roots::get(connection, id).await,
    }
}

/// Reads the objects that still exist, in the same order. The control plane's objects take one list for each kind.
/// Other namespaces also have the objects of neighbours, so ours are read by their names.
pub(super) async fn fetch<'a>(
    connection: Connection<'_>,
    ids: &'a [ObjectId],
) -> Result<Vec<(&'a ObjectId, DynamicObject)>, Fault> {
    let failed = |fault: Fault| fault.on(connection.side);
    let mut lists = BTreeMap::new();
    let mut found = Vec::new();
    for id in ids {
        let objects = connection.collection_of(id);
        if ids.len() == 1 || id.collection.namespace != connection.namespace {
            let object = objects.get_if_served(&id.name).await.map_err(failed)?;
            found.extend(object.map(|object| (id, object)));
            continue;
        }
        let url = objects.api.resource_url();
        if !lists.contains_key(url) {
            lists.insert(url.to_owned(), objects.list().await.map_err(failed)?);
        }
        let object =
            lists[url].iter().find(|object| object.metadata.name.as_ref() == Some(&id.name));
        found.extend(object.map(|object| (id, object.clone())));
    }
    Ok(found)
}

/// Returns a copy on which no controller acts yet.
fn paused_copy(id: &ObjectId, original: &DynamicObject) -> DynamicObject {
    match id.collection.resource.api_version.as_str() {
        "v1" => copy(original),
        ASSISTED | METAL => hosts::copy(id.kind(), original),
        HYPERSHIFT => {
            let mut root = copy_root(original);
            root.data["spec"]["pausedUntil"] = COPY_PAUSED_UNTIL.into();
            root
        }
        _cluster_api => {
            let mut machine = copy(original);
            machine.annotations_mut().insert(PAUSED.to_owned(), COPY_PAUSE.to_owned());
            machine
        }
    }
}

fn on_other(connection: Connection<'_>) -> impl FnOnce(Fault) -> Fault {
    move |fault| fault.on(connection.side.other())
}
