//! The annotations through which the controller and a node's daemon agree on an update in place. Pure.

use ::kube::ResourceExt as _;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Node as KubeNode;
use serde_json::{Value, json};

use super::revision::{Revision, is_node_part};
use crate::kube::drain::nodes::has_drain;
use crate::node::{DAEMON, daemon, is_ready};
use crate::rollout::{Node, Updating};

/// On a node: the start of its update in place.
const UPDATE_STARTED: &str = "hcp-nodepool/update-started";

/// Returns `true` if a node works, and no daemon has ever reported on it.
pub(in crate::kube) fn lacks_daemon(node: &KubeNode) -> bool {
    is_ready(node) && daemon(node, "state").is_none() && daemon(node, "currentConfig").is_none()
}

/// Returns the patch that asks the daemon for an update.
pub(in crate::kube) fn request(revision: &str, now: Timestamp) -> Value {
    json!({ "metadata": { "annotations": {
        format!("{DAEMON}/desiredConfig"): revision, UPDATE_STARTED: now.to_string(),
    } } })
}

/// Returns the patch that takes back a request that no daemon has begun: there is none, or the pool has gone back to the node's revision.
/// Otherwise the node would stay cordoned until a daemon answers. `created` is the revision of the machine.
pub(in crate::kube) fn withdrawal(node: &KubeNode, created: &str, wanted: &str) -> Option<Value> {
    let current = daemon(node, "currentConfig");
    let is_open =
        node.annotations().contains_key(UPDATE_STARTED) && daemon(node, "desiredConfig") != current;
    let is_idle = is_ready(node) && daemon(node, "state") == Some("Done");
    let runs =
        current.filter(|name| is_node_part(name)).unwrap_or_else(|| Revision(created).node_part());
    let is_needless = is_idle && runs == Revision(wanted).node_part();
    (is_open && (is_needless || lacks_daemon(node))).then(|| {
        let annotations = json!({ format!("{DAEMON}/desiredConfig"): current, UPDATE_STARTED: null });
        json!({ "metadata": { "resourceVersion": node.resource_version(), "annotations": annotations } })
    })
}

/// Reads the state of an update in place, if there has been one. The update changes the configuration of the node, and not its machine.
pub(in crate::kube) fn read_update(state: &mut Node, node: &KubeNode) {
    let annotation = |name: &str| daemon(node, name).map(str::to_owned);
    let (current, desired) = (annotation("currentConfig"), annotation("desiredConfig"));
    let started = node.annotations().get(UPDATE_STARTED);
    // A node that has registered again has lost the annotation, but its daemon still reports a release and a hash.
    if started.is_none() && !current.as_deref().is_some_and(is_node_part) {
        return;
    }
    let progress = annotation("state");
    // The daemon also reports a file that somebody has changed, long after the update. Such a node works.
    let has_drifted = progress.as_deref() == Some("Degraded") && !has_drain(node);
    let done =
        current == desired && (has_drifted || progress.as_deref().is_none_or(|it| it == "Done"));
    let started = started.and_then(|it| it.parse().ok()).unwrap_or(state.created);
    if done {
        // The node stays ready during an update without a reboot, and has to prove itself afterwards nevertheless.
        state.since = started.max(state.created);
    } else if let Some(to) = desired {
        state.updating = Some(Updating::new(to, started));
    }
    if let Some(current) = current {
        state.revision = Revision(&state.revision).with_node_part(&current);
    }
    if progress.as_deref() == Some("Degraded") {
        state.problem = annotation("reason");
    }
}
