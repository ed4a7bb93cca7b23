//! The identity and the metadata that all objects have.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::ResourceExt as _;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind};
use serde_json::Value;

use super::marks;
pub(crate) use crate::run_id::RUN;

pub(crate) const HYPERSHIFT: &str = "hypershift.openshift.io/v1beta1";
/// The annotation of a namespace whose removal has begun. From then on, its etcd may stop.
pub(crate) const REMOVED: &str = "hcp/removed-by";
/// The field manager of the objects that a run creates.
pub(crate) const MANAGER: &str = "hcp";
/// The operator's mark of a `HostedCluster` whose API has served. For 4.14 to 4.19, the operator
/// then dials that API before it creates the control plane, so a copy with the mark never starts.
pub(crate) const HAS_BEEN_AVAILABLE: &str = "hypershift.openshift.io/HasBeenAvailable";
/// The label with the name of the `Cluster` to which an object belongs.
pub(crate) const CAPI_CLUSTER: &str = "cluster.x-k8s.io/cluster-name";
/// The annotations of `kubectl` and of this crate that describe the old place of an object.
const STALE: [&str; 2] =
    ["kubectl.kubernetes.io/last-applied-configuration", hcp_core::pause::MARKER_ANNOTATION];

/// The objects of one kind in one namespace, on either side.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Collection {
    pub(crate) namespace: String,
    pub(crate) resource: ApiResource,
}

impl Collection {
    pub(crate) fn new(namespace: &str, api_version: &str, kind: &str) -> Arc<Self> {
        let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
        Arc::new(Self { namespace: namespace.to_owned(), resource })
    }
}

/// One object. Prints as `Machine a`, or with `{:#}` as `Machine clusters-prod/a`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ObjectId {
    pub(crate) collection: Arc<Collection>,
    pub(crate) name: String,
    pub(crate) uid: String,
}

impl ObjectId {
    pub(crate) fn kind(&self) -> &str {
        &self.collection.resource.kind
    }

    pub(crate) fn is(&self, kind: &str, name: &str) -> bool {
        self.name == name && self.kind() == kind
    }
}

impl fmt::Display for ObjectId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if f.alternate() {
            write!(f, "{} {}/{}", self.kind(), self.collection.namespace, self.name)
        } else {
            write!(f, "{} {}", self.kind(), self.name)
        }
    }
}

/// The metadata of an object.
#[derive(Clone, Debug)]
pub(crate) struct Meta {
    pub(crate) id: ObjectId,
    /// The run that has created the object.
    pub(crate) run: Option<String>,
    /// `true` if only finalizers keep the object.
    pub(crate) is_deleted: bool,
    pub(crate) owners: Vec<OwnerReference>,
}

/// The view of an object of any kind.
pub(crate) trait Object: Sized {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self;
    fn meta(&self) -> &Meta;

    fn id(&self) -> &ObjectId {
        &self.meta().id
    }

    /// Returns `true` if this run has created the object.
    fn is_of(&self, run: &str) -> bool {
        self.meta().run.as_deref() == Some(run)
    }

    /// Returns the object with the same kind and name among those of another side.
    fn counterpart<'a>(&self, others: impl IntoIterator<Item = &'a Self>) -> Option<&'a Self> {
        let id = self.id();
        others.into_iter().find(|other| other.id().is(id.kind(), &id.name))
    }
}

impl Object for Meta {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self {
        let uid = object.uid().unwrap_or_default();
        Self {
            id: ObjectId { collection: collection.clone(), name: object.name_any(), uid },
            run: object.annotations().get(RUN).cloned(),
            is_deleted: object.metadata.deletion_timestamp.is_some(),
            owners: object.owner_references().to_vec(),
        }
    }

    fn meta(&self) -> &Meta {
        self
    }
}

/// The control-plane namespace.
#[derive(Clone, Debug, Default)]
pub(crate) struct Namespace {
    pub(crate) uid: String,
    /// The run that has created the namespace.
    pub(crate) run: Option<String>,
    /// The run that has begun to remove the control plane.
    pub(crate) removed_by: Option<String>,
    pub(crate) is_deleted: bool,
}

pub(crate) fn ids<'a, T: Object + 'a>(objects: impl IntoIterator<Item = &'a T>) -> Vec<ObjectId> {
    objects.into_iter().map(|object| object.id().clone()).collect()
}

/// Returns every object before its owners.
pub(crate) fn leaves_first<'a, T: Object + 'a>(
    objects: impl IntoIterator<Item = &'a T>,
) -> Vec<ObjectId> {
    let mut left: Vec<&Meta> = objects.into_iter().map(T::meta).collect();
    let mut sorted = Vec::new();
    while !left.is_empty() {
        let owners: BTreeSet<_> =
            left.iter().flat_map(|meta| &meta.owners).map(|owner| &owner.uid).collect();
        let (rest, leaves): (Vec<&Meta>, Vec<&Meta>) =
            left.iter().partition(|meta| owners.contains(&meta.id.uid));
        if leaves.is_empty() {
            // Objects that own each other in a circle have no order.
            break;
        }
        sorted.extend(leaves);
        left = rest;
    }
    ids(sorted.into_iter().chain(left))
}

/// Returns the condition of this type in the status of an object.
pub(crate) fn condition<'a>(object: &'a DynamicObject, kind: &str) -> Option<&'a Value> {
    object.data["status"]["conditions"].as_array()?.iter().find(|found| found["type"] == kind)
}

pub(crate) fn is_true(object: &DynamicObject, kind: &str) -> bool {
    condition(object, kind).is_some_and(|found| found["status"] == "True")
}

pub(crate) fn text(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned)
}

pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns each value of a flag in the containers of a workload, unless it is empty.
pub(crate) fn flag_values(workload: &DynamicObject, flag: &str) -> Vec<String> {
    let containers = items(&workload.data["spec"]["template"]["spec"]["containers"]);
    let words = containers.iter().flat_map(|container| items(&container["args"]));
    let words: Vec<_> = words.filter_map(Value::as_str).collect();
    let values =
        words.iter().enumerate().filter_map(|(index, word)| match word.strip_prefix(flag)? {
            "" => words.get(index + 1).copied(),
            rest => rest.strip_prefix('='),
        });
    values.filter(|value| !value.is_empty()).map(str::to_owned).collect()
}

/// Returns the object as another cluster can create it: without its state, and without what only the old cluster knows.
pub(crate) fn copy(object: &DynamicObject) -> DynamicObject {
    let mut copy = object.clone();
    crate::gitops::remove_marks(&mut copy.metadata);
    copy.metadata = kube::api::ObjectMeta {
        name: copy.metadata.name,
        labels: copy.metadata.labels,
        annotations: copy.metadata.annotations,
        ..kube::api::ObjectMeta::default()
    };
    copy.annotations_mut().retain(|name, _| !STALE.contains(&name.as_str()));
    marks::drop_stale(&mut copy);
    if let Some(data) = copy.data.as_object_mut() {
        data.remove("status");
        // The Secrets of a service account.
        data.remove("secrets");
    }
    // The addresses of a Service, unless it has none on purpose.
    let is_headless = copy.data["spec"]["clusterIP"] == "None";
    if let Some(spec) =
        copy.data.get_mut("spec").and_then(Value::as_object_mut).filter(|_| !is_headless)
    {
        spec.remove("clusterIP");
        spec.remove("clusterIPs");
    }
    copy
}
