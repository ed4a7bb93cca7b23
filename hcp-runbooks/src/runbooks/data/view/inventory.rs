//! The objects of a hosted cluster that stand for something outside its etcd.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::jiff::Timestamp;
use serde_json::Value;

use super::object::{items, text};

/// The objects in a backup.
#[derive(Clone, Debug, Default)]
pub(crate) struct Inventory {
    /// The release in the `ClusterVersion`.
    pub(crate) version: Option<String>,
    pub(crate) nodes: BTreeMap<String, HostedNode>,
    /// The `PersistentVolume`s, each with its claim.
    pub(crate) volumes: BTreeMap<String, Option<String>>,
    /// The unfinished Jobs and the active `CronJob`s, as `jobs/NAMESPACE/NAME`, with their revisions.
    pub(crate) jobs: BTreeMap<String, u64>,
}

/// The same objects in a running etcd. Only their keys are read.
#[derive(Clone, Debug, Default)]
pub(crate) struct LiveKeys {
    pub(crate) nodes: BTreeSet<String>,
    pub(crate) volumes: BTreeSet<String>,
    pub(crate) jobs: BTreeMap<String, u64>,
}

/// A `Node` of the hosted cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct HostedNode {
    pub(crate) provider_id: Option<String>,
    pub(crate) is_ready: bool,
    pub(crate) created: Option<Timestamp>,
}

impl HostedNode {
    pub(crate) fn read(node: &Value) -> Self {
        Self {
            provider_id: text(&node["spec"]["providerID"]).filter(|id| !id.is_empty()),
            is_ready: has_condition(node, "Ready"),
            created: node["metadata"]["creationTimestamp"].as_str().and_then(|at| at.parse().ok()),
        }
    }

    /// Returns `true` if a health check would accept this as the Node of that instance. Another
    /// instance may have had the same name.
    pub(crate) fn is_healthy_for(&self, instance: Option<&String>) -> bool {
        self.is_ready && self.provider_id.as_ref().zip(instance).is_none_or(|(own, id)| own == id)
    }
}

pub(crate) fn has_condition(object: &Value, kind: &str) -> bool {
    let mut conditions = items(&object["status"]["conditions"]).iter();
    conditions.any(|found| found["type"] == kind && found["status"] == "True")
}
