//! [`Replicas`]: the pods that a Deployment or a `StatefulSet` wants, and those that it has.

use jiff::Timestamp;
use serde_json::Value;

/// The conditions of a Deployment whose time is the beginning of a lack of pods.
const SIGNS: [(&str, &str); 3] =
    [("Available", "False"), ("Progressing", "False"), ("ReplicaFailure", "True")];

/// The pods of a Deployment or a `StatefulSet`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Replicas {
    /// `spec.replicas`, if the object has it.
    pub wanted: Option<u64>,
    /// The number of ready pods.
    pub ready: u64,
    /// `false` for a manifest without a status, which says nothing about the pods.
    pub is_reported: bool,
    /// The beginning of a lack of pods. Only a Deployment records it, and not for each single pod.
    pub lacking_since: Option<Timestamp>,
}

impl Replicas {
    /// Reads the `spec` and the `status` of a workload.
    #[must_use]
    pub fn of(workload: &Value) -> Self {
        let status = &workload["status"];
        let conditions = status["conditions"].as_array().into_iter().flatten();
        let is_sign = |condition: &&Value| {
            SIGNS
                .iter()
                .any(|(kind, bad)| condition["type"] == *kind && condition["status"] == *bad)
        };
        let time = |condition: &Value| condition["lastTransitionTime"].as_str()?.parse().ok();
        Self {
            wanted: workload["spec"]["replicas"].as_u64(),
            ready: status["readyReplicas"].as_u64().unwrap_or(0),
            is_reported: status["observedGeneration"].is_number()
                || status["readyReplicas"].is_number()
                || status["replicas"].as_u64() > Some(0),
            lacking_since: conditions.filter(is_sign).filter_map(time).min(),
        }
    }

    /// Returns the number of wanted pods that are not ready, or `None` without `spec.replicas`.
    #[must_use]
    pub fn missing(&self) -> Option<u64> {
        Some(self.wanted?.saturating_sub(self.ready))
    }
}
