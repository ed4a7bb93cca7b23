//! The objects of Cluster API.

use std::sync::Arc;

use hcp_core::jiff::Timestamp;
use kube::ResourceExt as _;
use kube::api::DynamicObject;

use super::marks::{Remark, remarks};
use super::object::{Collection, Meta, Object, condition, text};

/// The API groups of machines.
pub(crate) const MACHINE_GROUPS: [&str; 3] = [
    "cluster.x-k8s.io",
    "infrastructure.cluster.x-k8s.io",
    "capi-provider.agent-install.openshift.io",
];
/// The annotation that pauses an object of Cluster API.
pub(crate) const PAUSED: &str = "cluster.x-k8s.io/paused";
/// The value of [`PAUSED`] on the copies of a move.
pub(crate) const COPY_PAUSE: &str = "true";

/// A `Machine`, or an object that leads to machines.
#[derive(Clone, Debug)]
pub(crate) struct CapiObject {
    pub(crate) meta: Meta,
    /// The value of [`PAUSED`].
    pub(crate) paused_by: Option<String>,
    /// The instance behind a machine, such as `aws:///us-east-1a/i-0123`.
    pub(crate) provider_id: Option<String>,
    pub(crate) node: Option<String>,
    /// `true` if a machine has a node, and reports no problem of this node.
    pub(crate) seems_healthy: bool,
    /// The time at which the node has joined, or a later time.
    pub(crate) node_changed: Option<Timestamp>,
    pub(crate) replicas: i64,
    pub(crate) remarks: Vec<Remark>,
}

impl CapiObject {
    pub(crate) fn is_machine(&self) -> bool {
        self.id().kind() == "Machine"
    }

    /// Returns `true` for a `Machine` and for that of a provider, such as `AWSMachine`.
    pub(crate) fn stands_for_instance(&self) -> bool {
        self.id().kind().ends_with("Machine")
    }

    /// Returns `true` for an `AgentMachine` that has got a host.
    pub(crate) fn has_host(&self) -> bool {
        self.id().kind() == "AgentMachine" && self.provider_id.is_some()
    }

    pub(crate) fn is_health_check(&self) -> bool {
        self.id().kind() == "MachineHealthCheck"
    }
}

impl Object for CapiObject {
    fn read(collection: &Arc<Collection>, object: &DynamicObject) -> Self {
        let node = text(&object.data["status"]["nodeRef"]["name"]);
        let health = condition(object, "NodeHealthy");
        Self {
            meta: Meta::read(collection, object),
            paused_by: object.annotations().get(PAUSED).cloned(),
            provider_id: text(&object.data["spec"]["providerID"]),
            seems_healthy: node.is_some() && health.is_none_or(|health| health["status"] == "True"),
            node_changed: health
                .and_then(|health| health["lastTransitionTime"].as_str()?.parse().ok()),
            node,
            replicas: object.data["spec"]["replicas"].as_i64().unwrap_or(0),
            remarks: remarks(&collection.resource.kind, object),
        }
    }

    fn meta(&self) -> &Meta {
        &self.meta
    }
}
