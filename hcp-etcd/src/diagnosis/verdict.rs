//! [`Verdict`]: the one judgement behind alerts, status pages and exit codes.

use super::{ClusterState, Diagnosis};
use crate::health::AlarmKind;

/// The state of an etcd, as its users see it.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// etcd serves, and no member has a problem.
    Healthy,
    /// etcd serves, but a member has a problem.
    Degraded,
    /// etcd has no quorum, refuses writes, is split, or has lost data.
    Down,
    /// The members cannot be checked.
    Unknown,
}

impl Diagnosis {
    /// Judges the cluster. [Space and certificate warnings](Self::warnings) and slow disks do not
    /// count.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        let refuses_writes = self
            .alarms
            .iter()
            .any(|alarm| matches!(alarm.kind, AlarmKind::NoSpace | AlarmKind::Corrupt));
        match self.cluster {
            ClusterState::QuorumLost | ClusterState::HistoryLost | ClusterState::Split => {
                Verdict::Down
            }
            _ if refuses_writes || self.leaderless_survivor().is_some() => Verdict::Down,
            ClusterState::Unknown => Verdict::Unknown,
            ClusterState::Degraded | ClusterState::AtRisk => Verdict::Degraded,
            ClusterState::Healthy => Verdict::Healthy,
        }
    }
}
