//! Reads the objects of a hosted cluster into an archive.

use serde_json::json;

use super::connection::Connection;
use super::copy::fetch;
use crate::runbooks::archive::Archive;
use crate::runbooks::error::Fault;
use crate::runbooks::view::object::ObjectId;

pub(crate) async fn archive(at: Connection<'_>, ids: &[ObjectId]) -> Result<Archive, Fault> {
    let mut objects = Vec::new();
    for name in [&at.all.location.target.namespace, at.namespace] {
        let namespace = at.namespaces().get(name).await;
        objects.push(json!(namespace.map_err(Fault::api(format!("read namespace {name}")))?));
    }
    for (id, mut object) in fetch(at, ids).await? {
        object.metadata.managed_fields = None;
        let mut object = json!(object);
        // The items of a list from the API server may lack their type.
        object["apiVersion"] = id.collection.resource.api_version.as_str().into();
        object["kind"] = id.kind().into();
        objects.push(object);
    }
    Ok(Archive::new(objects))
}
