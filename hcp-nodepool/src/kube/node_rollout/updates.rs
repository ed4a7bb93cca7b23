//! [`Updates`]: the stored record of the nodes that the host updates. Pure.
//!
//! The record is a ConfigMap, because a reimaged node may lose its `Node` and all annotations.

use std::collections::BTreeMap;

use ::kube::api::ObjectMeta;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::ConfigMap;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::kube::ControllerError;
use crate::rollout::{Node, OLD, Observed, Updating};

/// The value of the key `format`. The key `nodes` has the updates, as JSON.
const FORMAT: &str = "1";

/// The updates of one rollout, by node.
pub(super) struct Updates {
    metadata: ObjectMeta,
    /// The namespace and the name of the ConfigMap.
    place: String,
    stored: BTreeMap<String, NodeUpdate>,
    present: BTreeMap<String, NodeUpdate>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct NodeUpdate {
    /// The time at which the host was last asked for the update.
    started: Timestamp,
    /// The number of nodes at that time. If the node vanishes, it counts until there are as many.
    pool_size: u32,
    /// The time at which the node was first seen ready and updated. Its soak begins then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ended: Option<Timestamp>,
}

impl Updates {
    /// Reads the ConfigMap with this name, if there is one.
    pub(super) fn read(
        namespace: &str,
        name: &str,
        map: Option<&ConfigMap>,
    ) -> Result<Self, ControllerError> {
        let place = format!("{namespace}/{name}");
        let stored = map.map(parse).transpose().map_err(|cause| {
            ControllerError::Refused(format!(
                "ConfigMap {place} cannot be read: {cause}; continue with the program that wrote it, or delete it when no node is being updated"
            ))
        })?;
        let stored = stored.unwrap_or_default();
        let new = || ObjectMeta { name: Some(name.to_owned()), ..ObjectMeta::default() };
        let metadata = map.map_or_else(new, |map| map.metadata.clone());
        Ok(Self { metadata, place, present: stored.clone(), stored })
    }

    /// Returns the ConfigMap to write, or `None` if nothing has changed since it was read.
    pub(super) fn changed(&self) -> Option<ConfigMap> {
        (self.present != self.stored).then(|| {
            let data = [("format", FORMAT.to_owned()), ("nodes", json!(self.present).to_string())];
            let data = Some(data.map(|(key, value)| (key.to_owned(), value)).into());
            ConfigMap { metadata: self.metadata.clone(), data, ..ConfigMap::default() }
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.present.is_empty()
    }

    pub(super) fn has(&self, node: &str) -> bool {
        self.present.contains_key(node)
    }

    pub(super) fn is_running(&self, node: &str) -> bool {
        self.present.get(node).is_some_and(|update| update.ended.is_none())
    }

    pub(super) fn begin(&mut self, node: &str, pool_size: u32, now: Timestamp) {
        self.present.insert(node.to_owned(), NodeUpdate { started: now, pool_size, ended: None });
    }

    /// Tells the planner of the running updates, and forgets those that are over.
    pub(super) fn apply(&mut self, observed: &mut Observed, soak: SignedDuration, now: Timestamp) {
        let Observed { nodes, replicas, revision, .. } = observed;
        self.present.retain(|name, update| {
            let Some(node) = nodes.iter_mut().find(|node| node.name == *name) else {
                // A node with another name may have taken the place.
                let is_missing = *replicas < update.pool_size && update.ended.is_none();
                if is_missing {
                    *replicas += 1;
                    nodes.push(vanished(
                        name,
                        Updating::new(&*revision, update.started),
                        &self.place,
                    ));
                }
                return is_missing;
            };
            let is_updated = node.revision == *revision;
            if is_updated && node.ready {
                update.ended.get_or_insert(now);
            }
            let Some(ended) = update.ended else {
                node.updating = Some(Updating::new(&*revision, update.started));
                return true;
            };
            // The node stays ready during an update without a reboot.
            node.since = node.since.max(ended);
            is_updated && (node.drain.is_some() || now.duration_since(ended).abs() < soak)
        });
    }
}

fn parse(map: &ConfigMap) -> Result<BTreeMap<String, NodeUpdate>, String> {
    let text = |key: &str| map.data.as_ref().and_then(|data| data.get(key)).map_or("", |text| text);
    if text("format") != FORMAT {
        return Err(format!("its format is {:?}, and not {FORMAT:?}", text("format")));
    }
    serde_json::from_str(text("nodes")).map_err(|error| format!("key `nodes`: {error}"))
}

/// Returns a stand-in for a node whose `Node` was deleted during its update.
fn vanished(name: &str, updating: Updating, place: &str) -> Node {
    let mut node = Node::new(name, OLD, updating.started);
    node.updating = Some(updating);
    node.problem = Some(format!(
        "its Node is gone (if no node will replace it, remove it from ConfigMap {place})"
    ));
    node
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stored() -> ConfigMap {
        serde_json::from_str(include_str!("../../../tests/data/node-rollout-1.json")).unwrap()
    }

    #[test]
    fn format_1_is_read_and_written() {
        let mut updates = Updates::read("default", "kernel", Some(&stored())).unwrap();
        assert!(!updates.is_running("a") && updates.has("a") && updates.is_running("b"));
        assert_eq!(updates.present["b"].started.to_string(), "2026-03-05T10:07:00Z");
        assert_eq!((updates.present["b"].pool_size, updates.changed()), (3, None));
        updates.stored.clear();
        let [written, frozen] = [updates.changed().unwrap(), stored()].map(|map| {
            let data = map.data.unwrap();
            let nodes: serde_json::Value = serde_json::from_str(&data["nodes"]).unwrap();
            (data["format"].clone(), nodes)
        });
        assert_eq!(written, frozen);
    }

    #[test]
    fn another_format_and_a_damaged_record_are_refused() {
        for (key, value, cause) in [("format", "2", "format is \"2\""), ("nodes", "{", "`nodes`")] {
            let mut map = stored();
            map.data.as_mut().unwrap().insert(key.to_owned(), value.to_owned());
            let error = Updates::read("default", "kernel", Some(&map)).err().unwrap().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
