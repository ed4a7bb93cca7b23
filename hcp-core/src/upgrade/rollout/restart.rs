//! A restart of the control plane. The release stays the same, so no condition reports a rollout.

use jiff::{SignedDuration, Timestamp};

use super::RolloutPolicy;
use crate::api::HostedCluster;
use crate::conditions::names::hosted_cluster_conditions::DEGRADED;
use crate::conditions::{Condition, ConditionStatus};

/// The annotation with which a person restarts all pods. By convention, its value is the present time.
const RESTART_DATE: &str = "hypershift.openshift.io/restart-date";
/// The allowed difference between the clock of that person and the clock of the cluster.
const CLOCK_SKEW: SignedDuration = SignedDuration::from_mins(2);

/// A restart of all pods of a control plane, which a person has asked for.
///
/// The cluster is `Degraded` while its pods are replaced. For [`cluster_rollout`](super::cluster_rollout), the cluster is then
/// unhealthy, and is stuck only after [`RolloutPolicy::control_plane`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Restart {
    earliest_start: Timestamp,
}

impl Restart {
    /// Returns the restart that the annotation `hypershift.openshift.io/restart-date` asks for, unless its deadline has passed.
    #[must_use]
    pub fn of(cluster: &HostedCluster, policy: &RolloutPolicy, now: Timestamp) -> Option<Self> {
        let date = cluster.metadata.annotations.as_ref()?.get(RESTART_DATE)?;
        let date: Timestamp = date.parse().ok()?;
        let earliest_start = date.checked_sub(CLOCK_SKEW).ok()?;
        let is_overdue = now.checked_sub(policy.control_plane).is_ok_and(|then| date < then);
        (!is_overdue && earliest_start <= now).then_some(Self { earliest_start })
    }

    /// Returns `true` if the condition only reports replicas that have become unavailable since the restart began.
    #[must_use]
    pub fn explains(self, condition: &Condition) -> bool {
        lacks_replicas(condition) && condition.since() >= Some(self.earliest_start)
    }
}

/// Returns `true` for the condition that a `HostedCluster` has while a pod of its control plane is missing or is being replaced.
#[must_use]
pub fn lacks_replicas(condition: &Condition) -> bool {
    condition.kind == DEGRADED
        && condition.status == ConditionStatus::True
        && (condition.reason() == "UnavailableReplicas"
            || condition.message().contains(" unavailable replicas"))
}
