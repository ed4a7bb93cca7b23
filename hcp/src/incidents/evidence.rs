//! [`Warnings`]: the Events in which Kubernetes says why a pod does not run.

use std::collections::BTreeMap;

use hcp_core::jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::ObjectName;
use super::words::{quote, text, time};

const KINDS: [&str; 5] = ["Pod", "PersistentVolumeClaim", "ReplicaSet", "StatefulSet", "DaemonSet"];
/// The beginnings of messages that only repeat that an earlier attempt has failed.
const ECHOES: [&str; 4] =
    ["Back-off ", "Error: ErrImagePull", "Error: ImagePullBackOff", "Unable to attach or mount"];
/// A controller tries to create a pod again after at most 17 minutes.
const RETRY: SignedDuration = SignedDuration::from_mins(20);

/// The newest Warning event of each pod, claim and workload.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Warnings(BTreeMap<ObjectName, Warning>);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Warning {
    pub(super) reason: String,
    pub(super) message: String,
    pub(super) at: Timestamp,
}

impl Warnings {
    /// Adds an `Event` of the API `v1`, in any order. Events that explain no pod are dropped.
    pub fn add(&mut self, event: &Value) {
        let [kind, namespace, name] =
            ["kind", "namespace", "name"].map(|field| text(&event["involvedObject"][field]));
        let message = text(&event["message"]);
        let is_echo = ECHOES.iter().any(|echo| message.starts_with(echo));
        if event["type"] != "Warning" || !KINDS.contains(&kind) || is_echo {
            return;
        }
        let object = ObjectName::new(kind, namespace, name);
        let at = last_seen(event).unwrap_or_default();
        if self.0.get(&object).is_none_or(|known| known.at <= at) {
            let reason = quote(text(&event["reason"]));
            self.0.insert(object, Warning { reason, message: quote(message), at });
        }
    }

    /// Returns the warning of an object, unless it is from before `since`.
    pub(super) fn of(&self, object: &ObjectName, since: Timestamp) -> Option<&Warning> {
        self.0.get(object).filter(|warning| warning.at >= since)
    }

    /// Returns the workloads whose last attempt to create a pod was refused.
    pub(crate) fn refusals(&self, namespace: &str, now: Timestamp) -> Vec<(&ObjectName, &Warning)> {
        let workloads = ["StatefulSet", "ReplicaSet", "DaemonSet"].into_iter().flat_map(|kind| {
            let [first, last] = ["", "~"].map(|name| ObjectName::new(kind, namespace, name));
            self.0.range(first..last)
        });
        let refused = workloads.filter(|(_, warning)| {
            warning.reason == "FailedCreate" && now.duration_since(warning.at) < RETRY
        });
        refused.collect()
    }
}

/// Returns the time of the last repetition of an Event.
pub(crate) fn last_seen(event: &Value) -> Option<Timestamp> {
    let times =
        [&event["series"]["lastObservedTime"], &event["lastTimestamp"], &event["eventTime"]];
    times.into_iter().chain([&event["metadata"]["creationTimestamp"]]).find_map(time)
}

impl Warning {
    pub(crate) fn line(&self) -> String {
        format!("event {}: {}", self.reason, self.message)
    }
}
