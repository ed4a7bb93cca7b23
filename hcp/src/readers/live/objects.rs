//! Reads `HostedCluster` and `NodePool` objects, which tenants may write, and any object as JSON.

use std::fmt;

use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, ListParams};
use kube::core::DeserializeGuard;
use kube::{Client, Resource, ResourceExt as _};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::status::cluster::id;
use crate::status::problem::Scope;

/// The memory for one list of objects that a tenant can create, in bytes.
const LIST_BYTES: usize = 16 << 20;

/// A kind of objects that can be watched.
pub(crate) trait Kind:
    Resource<DynamicType = ()> + Clone + DeserializeOwned + fmt::Debug + Send + Sync + 'static
{
}

impl<K> Kind for K where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + fmt::Debug + Send + Sync + 'static
{
}

/// Returns the object without its largest unused parts, or the problem of one that cannot be read.
pub(crate) fn slim<K: Kind>(object: DeserializeGuard<K>) -> Result<K, String> {
    let mut object = object
        .0
        .map_err(|invalid| format!("cannot be read: {}; correct the object", invalid.error))?;
    object.managed_fields_mut().iter_mut().for_each(|edit| edit.fields_v1 = None);
    if let Some(annotations) = &mut object.meta_mut().annotations {
        annotations.remove("kubectl.kubernetes.io/last-applied-configuration");
    }
    // The lists of a copy have no spare capacity.
    Ok(object.clone())
}

pub(crate) fn scope_of<K: Kind>(object: &K) -> Scope {
    Scope::Object { kind: K::kind(&()).into_owned(), name: id(object) }
}

/// Returns the resource of a kind whose plural is regular.
pub(super) fn resource(api_version: &str, kind: &str) -> ApiResource {
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind))
}

/// Lists objects as JSON with their `kind`, and without their managed fields and annotations.
pub(super) async fn values(
    client: &Client,
    namespace: Option<&str>,
    resource: &ApiResource,
    which: &ListParams,
) -> kube::Result<Vec<Value>> {
    let api = api(client, namespace, resource);
    let strip = |mut object: DynamicObject| {
        object.metadata.managed_fields = None;
        object.metadata.annotations = None;
        Some(object)
    };
    let objects = Box::pin(hcp_core::list_within(&api, which, LIST_BYTES, strip)).await?;
    let values = objects.iter().map(|object| {
        let mut value = json!(object);
        value["kind"] = resource.kind.as_str().into();
        value
    });
    Ok(values.collect())
}

/// Shows each object of a list to `visit`, without its `kind`, and keeps none.
pub(super) async fn each(
    client: &Client,
    namespace: Option<&str>,
    resource: &ApiResource,
    which: &ListParams,
    visit: &mut (dyn FnMut(&Value) + Send),
) -> kube::Result<()> {
    let show = |DynamicObject { mut metadata, mut data, .. }| {
        metadata.managed_fields = None;
        data["metadata"] = json!(metadata);
        visit(&data);
        None::<()>
    };
    Box::pin(hcp_core::list_in_pages(&api(client, namespace, resource), which, show)).await?;
    Ok(())
}

pub(super) fn api(
    client: &Client,
    namespace: Option<&str>,
    resource: &ApiResource,
) -> Api<DynamicObject> {
    match namespace {
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, resource),
        None => Api::all_with(client.clone(), resource),
    }
}
