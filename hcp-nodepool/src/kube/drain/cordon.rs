//! [`Cordon`]: tells one cordon of a node from a later cordon, by its field manager. Pure.
//!
//! The API server gives `spec.unschedulable` to the manager that has changed the field last. An
//! uncordon removes the field, so the next cordon has the manager of its own program.

use ::kube::ResourceExt as _;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Node;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{FieldsV1, ManagedFieldsEntry};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// The field manager of our cordons and annotations.
pub(in crate::kube) const MANAGER: &str = "hcp-nodepool";
/// Each record of a drain has annotations with this beginning.
const RECORD_FIELD: &str = "f:hcp-nodepool/drain-";

/// A manager of `spec.unschedulable`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::kube) struct Cordon {
    manager: String,
    /// The time of the manager's last write, if the manager writes nothing else, as `kubectl cordon` does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    time: Option<Timestamp>,
}

impl Cordon {
    /// Returns `None` if the node is not cordoned, or has no managed fields.
    pub(in crate::kube) fn of(node: &Node) -> Option<Self> {
        entries(node).next().map(Self::of_entry)
    }

    /// Returns `true` if the record of a drain belongs to the present cordon. `recorded` is the
    /// cordon that the record names. Without managed fields, each record counts.
    pub(in crate::kube) fn matches_record(node: &Node, recorded: Option<&Self>) -> bool {
        // A drain writes its cordon and its record together. So does a restore of the Node.
        let matches = |entry: &ManagedFieldsEntry| {
            let present = Self::of_entry(entry);
            present.is_ours()
                || record_fields(entry).next().is_some()
                || recorded.is_some_and(|recorded| recorded.is_still(&present))
        };
        entries(node).next().is_none() || entries(node).any(matches)
    }

    pub(in crate::kube) fn is_ours(&self) -> bool {
        self.manager == MANAGER
    }

    fn is_still(&self, present: &Self) -> bool {
        self.manager == present.manager
            && self.time.zip(present.time).is_none_or(|(recorded, present)| recorded == present)
    }

    fn of_entry(entry: &ManagedFieldsEntry) -> Self {
        let time = entry.time.as_ref().filter(|_| *fields(entry) == only_cordon());
        Self { manager: entry.manager.clone().unwrap_or_default(), time: time.map(|time| time.0) }
    }
}

/// Returns the managed fields that [`Cordon`] needs. The others take much memory.
pub(in crate::kube) fn slim_fields(node: &Node) -> Option<Vec<ManagedFieldsEntry>> {
    let slim = |entry: &ManagedFieldsEntry| {
        let mut kept = only_cordon();
        if let Some(annotation) = record_fields(entry).next() {
            kept["f:metadata"] = json!({ "f:annotations": { annotation: {} } });
        }
        let time = entry.time.clone().filter(|_| *fields(entry) == only_cordon());
        ManagedFieldsEntry { fields_v1: Some(FieldsV1(kept)), time, ..entry.clone() }
    };
    let kept: Vec<_> = entries(node).map(slim).collect();
    (!kept.is_empty()).then_some(kept)
}

fn entries(node: &Node) -> impl Iterator<Item = &ManagedFieldsEntry> {
    let entries = node.managed_fields().iter();
    entries.filter(|entry| fields(entry)["f:spec"].get("f:unschedulable").is_some())
}

fn fields(entry: &ManagedFieldsEntry) -> &Value {
    entry.fields_v1.as_ref().map_or(&Value::Null, |fields| &fields.0)
}

fn record_fields(entry: &ManagedFieldsEntry) -> impl Iterator<Item = &String> {
    let annotations = fields(entry)["f:metadata"]["f:annotations"].as_object();
    annotations.into_iter().flat_map(|all| all.keys()).filter(|name| name.starts_with(RECORD_FIELD))
}

fn only_cordon() -> Value {
    json!({ "f:spec": { "f:unschedulable": {} } })
}
