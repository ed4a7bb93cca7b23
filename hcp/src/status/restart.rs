//! Shows a restart of the control plane as progress.

use hcp_core::internal::lacks_replicas;
use hcp_core::jiff::Timestamp;
use hcp_core::upgrade::rollout::RolloutState;

use super::causes::unavailable_deployments;
use super::problem::Scope;
use super::row::Row;
use super::work::{Activity, Work};
use crate::incidents::pods::PodState;

/// Shows `Degraded` as progress if a person has asked for a restart, or if each unavailable Deployment
/// is replacing a pod. A pod that fails is still a problem of its own.
pub(super) fn add_to(row: &mut Row, pods: &[PodState], now: Timestamp) {
    let RolloutState::Unhealthy(degraded) = &row.rollout else { return };
    let is_requested = row.restart.is_some_and(|restart| restart.explains(degraded));
    let replaces_pod =
        |name: &str| pods.iter().any(|pod| pod.component == name && pod.is_being_replaced(now));
    let mut deployments = unavailable_deployments(degraded.message()).peekable();
    let advances = deployments.peek().is_some() && deployments.all(replaces_pod);
    let work = Work::of_restart(degraded.since());
    if lacks_replicas(degraded)
        && (is_requested || advances)
        && work.is_timely(Activity::Restart, now)
        && row.progress.iter().all(|(scope, ..)| *scope != Scope::Rollout)
    {
        row.problems.retain(|problem| !problem.shows(degraded));
        row.progress.push((Scope::Rollout, work, work.describe(now)));
        row.status.rollout = "restarting".into();
    }
}
