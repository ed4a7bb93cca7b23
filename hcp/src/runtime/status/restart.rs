//! A restart of the control plane. The release stays the same, so no condition reports a rollout.

use hcp_core::api::HostedCluster;
use hcp_core::conditions::names::hosted_cluster_conditions::DEGRADED;
use hcp_core::conditions::{ConditionStatus, find};
use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_core::kube::ResourceExt as _;
use hcp_core::upgrade::rollout::RolloutState;

use super::causes::unavailable_deployments;
use super::problem::Scope;
use super::row::Row;
use super::work::{Activity, Work};
use crate::incidents::pods::PodState;

/// The annotation with which a person restarts all pods. By convention, its value is the present time.
const RESTART_DATE: &str = "hypershift.openshift.io/restart-date";
/// The allowed difference between the clock of that person and the clock of the cluster.
const CLOCK_SKEW: SignedDuration = SignedDuration::from_mins(2);

/// Returns the earliest beginning of a restart that a person has asked for, unless its deadline has passed.
pub(super) fn requested(cluster: &HostedCluster, now: Timestamp) -> Option<Timestamp> {
    let date: Timestamp = cluster.annotations().get(RESTART_DATE)?.parse().ok()?;
    let earliest = date.checked_sub(CLOCK_SKEW).ok()?;
    let is_timely = Work::of_restart(Some(date)).is_timely(Activity::Restart, now);
    (is_timely && earliest <= now).then_some(earliest)
}

/// Shows `Degraded` as progress if a person has asked for a restart, or if each unavailable Deployment
/// is replacing a pod. A pod that fails is still a problem of its own.
pub(super) fn add_to(row: &mut Row, cluster: &HostedCluster, pods: &[PodState], now: Timestamp) {
    let Some(degraded) = find(cluster.conditions(), DEGRADED) else { return };
    let lacks_replicas =
        degraded.status == ConditionStatus::True && degraded.reason() == "UnavailableReplicas";
    let is_only_fault =
        matches!(&row.rollout, RolloutState::Unhealthy(why) if why.kind == DEGRADED);
    let is_requested = requested(cluster, now).is_some_and(|start| degraded.since() >= Some(start));
    let replaces_pod =
        |name: &str| pods.iter().any(|pod| pod.component == name && pod.is_being_replaced(now));
    let mut deployments = unavailable_deployments(degraded.message()).peekable();
    let advances = deployments.peek().is_some() && deployments.all(replaces_pod);
    let work = Work::of_restart(degraded.since());
    if lacks_replicas
        && is_only_fault
        && (is_requested || advances)
        && work.is_timely(Activity::Restart, now)
        && row.progress.iter().all(|(scope, ..)| *scope != Scope::Rollout)
    {
        row.problems.retain(|problem| !problem.shows(degraded));
        row.progress.push((Scope::Rollout, work, work.describe(now)));
        row.status.rollout = "restarting".into();
    }
}
