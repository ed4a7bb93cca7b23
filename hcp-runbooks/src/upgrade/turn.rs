//! [`Turn`]: the result of one call of a controller.

use std::time::Duration;

use hcp_core::jiff::Timestamp;

use super::plan::{ClusterPlan, Standing, UpgradePlan, Wait};
use super::summary::UpgradeSummary;
use super::transfers::Need;
use crate::conditions::{self, Standing::Complete, Standing::Failed, Standing::Progressing};

/// The number of intervals between two turns while no rollout is under way.
const IDLE_INTERVALS: u32 = 6;

/// The result of [`Upgrader::turn`](super::Upgrader::turn).
#[derive(Clone, Debug)]
#[must_use = "call `Upgrader::turn` again after `Turn::again_after()`, until that is `None`"]
pub struct Turn {
    status: UpgradeSummary,
    again_after: Option<Duration>,
}

/// The state of the whole upgrade. Its id becomes the reason of the conditions.
enum Phase<'a> {
    LoadingGraphs,
    Finished,
    RolloutFailed(&'a ClusterPlan),
    BackingUp(&'a str),
    RollingOut(&'a ClusterPlan),
    Soaking(&'a ClusterPlan, Timestamp),
    WaitingForWindow(&'a ClusterPlan, Timestamp),
    WaitingForCommit(&'a ClusterPlan),
    WaitingForGate(&'a ClusterPlan),
    WaitingForCluster(&'a ClusterPlan),
    Blocked(&'a ClusterPlan),
}

impl Turn {
    /// `created` is the creation time of the newest chosen cluster.
    pub(super) fn new(
        plan: Option<&UpgradePlan>,
        need: Option<&Need>,
        created: Timestamp,
        interval: Duration,
        now: Timestamp,
    ) -> Self {
        let phase = Phase::of(plan, need);
        let idle = interval.saturating_mul(IDLE_INTERVALS);
        let again_after = match phase {
            _ if need.is_some() => Some(Duration::ZERO),
            Phase::Finished => None,
            Phase::RollingOut(_) | Phase::WaitingForCluster(_) | Phase::WaitingForGate(_) => {
                Some(interval)
            }
            Phase::Soaking(_, end) | Phase::WaitingForWindow(_, end) => {
                Some(idle.min(end.duration_since(now).try_into().unwrap_or_default()))
            }
            _ => Some(idle),
        };
        let (standing, id) = phase.condition();
        let since = plan.and_then(|plan| phase.since(plan)).unwrap_or(created);
        let conditions = conditions::of(standing, id, &phase.message(), &[], since);
        Self { status: UpgradeSummary::new(plan, conditions), again_after }
    }

    /// Returns the status for your custom resource. It only changes when the clusters do.
    #[must_use]
    pub const fn status(&self) -> &UpgradeSummary {
        &self.status
    }

    /// Returns the time until the next turn, or `None` if all clusters are finished.
    ///
    /// A failed upgrade also asks for turns, because it continues when the cause is removed.
    #[must_use]
    pub const fn again_after(&self) -> Option<Duration> {
        self.again_after
    }
}

impl<'a> Phase<'a> {
    fn of(plan: Option<&'a UpgradePlan>, need: Option<&'a Need>) -> Self {
        let Some(plan) = plan else { return Self::LoadingGraphs };
        if let Some(failed) = plan.clusters().find(|own| own.has_failed()) {
            return Self::RolloutFailed(failed);
        }
        if let Some(Need::Backup { cluster, .. }) = need {
            return Self::BackingUp(cluster);
        }
        let phases = plan.clusters().filter_map(|own| {
            Some(match own.standing {
                Standing::Rolling { .. } => (0, Self::RollingOut(own)),
                Standing::Due => (1, Self::WaitingForCommit(own)),
                Standing::Waiting { reason: Wait::Soak(end) } => (2, Self::Soaking(own, end)),
                Standing::Waiting { reason: Wait::Window(opening) } => {
                    (2, Self::WaitingForWindow(own, opening))
                }
                Standing::Waiting { reason: Wait::Gate(_) } => (2, Self::WaitingForGate(own)),
                Standing::Blocked if own.block_ends_by_itself() => {
                    (3, Self::WaitingForCluster(own))
                }
                Standing::Blocked => (4, Self::Blocked(own)),
                // Such a cluster is done, or waits for one of the others.
                _ => return None,
            })
        });
        phases.min_by_key(|(rank, _)| *rank).map_or(Self::Finished, |(_, phase)| phase)
    }

    const fn condition(&self) -> (conditions::Standing, &'static str) {
        match self {
            Self::LoadingGraphs => (Progressing, "loading-graphs"),
            Self::Finished => (Complete, "finished"),
            Self::RolloutFailed(_) => (Failed, "rollout-failed"),
            Self::BackingUp(_) => (Progressing, "backing-up"),
            Self::RollingOut(_) => (Progressing, "rolling-out"),
            Self::Soaking(..) => (Progressing, "soaking"),
            Self::WaitingForWindow(..) => (Progressing, "waiting-for-window"),
            Self::WaitingForCommit(_) => (Progressing, "waiting-for-commit"),
            Self::WaitingForGate(_) => (Progressing, "waiting-for-gate"),
            Self::WaitingForCluster(_) => (Progressing, "waiting-for-cluster"),
            Self::Blocked(_) => (Failed, "blocked"),
        }
    }

    fn message(&self) -> String {
        match self {
            Self::LoadingGraphs => "the update graphs are being loaded".to_owned(),
            Self::Finished => "all clusters are finished".to_owned(),
            Self::BackingUp(cluster) => format!("{cluster}: is being backed up"),
            Self::RolloutFailed(own)
            | Self::RollingOut(own)
            | Self::Soaking(own, _)
            | Self::WaitingForWindow(own, _)
            | Self::WaitingForCommit(own)
            | Self::WaitingForGate(own)
            | Self::WaitingForCluster(own)
            | Self::Blocked(own) => format!("{}: {}", own.cluster, super::summary::message(own)),
        }
    }

    /// Returns the time for the conditions. It comes from the records: with the time of the turn,
    /// each turn would change the custom resource, and each change would start another turn.
    fn since(&self, plan: &UpgradePlan) -> Option<Timestamp> {
        let ends = plan.clusters().filter_map(|own| match own.standing {
            Standing::Finished { at } => Some(at),
            _ => None,
        });
        let starts = plan.clusters().filter_map(|own| Some(own.record.as_ref()?.started));
        match self {
            Self::Finished => ends.max(),
            Self::RolloutFailed(own) | Self::Blocked(own) => {
                own.record.as_ref().map(|record| record.started)
            }
            _ => starts.min(),
        }
    }
}
