//! Reads the objects of a hosted cluster for a whole backup.

use hcp_etcd::backup::Attachment;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::json;

use super::archive::Archive;
use super::connection::Connection;
use super::copy::fetch;
use super::site;
use crate::runbooks::data::effect::Outcome;
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::view::object::{Object as _, ObjectId};
use crate::runbooks::data::view::roots::Root;
use crate::runbooks::data::view::workloads::STOPPED_REPLICAS;

pub(super) async fn back_up(
    connection: Connection<'_>,
    ids: &[ObjectId],
) -> Result<Outcome, Fault> {
    let objects = attachment(connection, ids).await?;
    let backup = connection
        .shared
        .store
        .take_with(&connection.cluster_name(), &connection.etcd().await?, objects)
        .await?;
    Ok(Outcome::BackedUp(backup.into()))
}

pub(crate) async fn attachment(
    connection: Connection<'_>,
    ids: &[ObjectId],
) -> Result<Attachment, Fault> {
    let mut objects = Vec::new();
    for name in [&connection.shared.location.target.namespace, connection.namespace] {
        let namespace = connection.namespaces().get(name).await;
        objects.push(json!(namespace.map_err(Fault::api(format!("read namespace {name}")))?));
    }
    for (id, mut object) in fetch(connection, ids).await? {
        // Only the managed fields tell a label of Argo CD from one of Helm.
        crate::gitops::remove_marks(&mut object.metadata);
        object.metadata.managed_fields = None;
        take_back_run(id, &mut object, connection.run);
        let mut object = json!(object);
        // The items of a list from the API server may lack their type.
        object["apiVersion"] = id.collection.resource.api_version.as_str().into();
        object["kind"] = id.kind().into();
        objects.push(object);
    }
    let archive = Archive::new(objects).with_site(&site::record(connection).await?);
    Ok(Attachment::new(archive.to_json(), archive.saved_keys()))
}

/// Removes the pause and the stop of a move, which a recovery would take for a person's wish.
fn take_back_run(id: &ObjectId, object: &mut DynamicObject, run: &str) {
    if let Some(pause) = Root::read(&id.collection, object).pause_of(run) {
        object.data["spec"]["pausedUntil"] = json!(pause.original);
        if let Some(spec) = object.data["spec"].as_object_mut() {
            spec.retain(|_, value| !value.is_null());
        }
        object.annotations_mut().remove(hcp_core::pause::MARKER_ANNOTATION);
    }
    let stopped = object.annotations().get(STOPPED_REPLICAS);
    if let Some(replicas) = stopped.and_then(|replicas| replicas.parse::<i32>().ok()) {
        object.data["spec"]["replicas"] = replicas.into();
        object.annotations_mut().remove(STOPPED_REPLICAS);
    }
}
