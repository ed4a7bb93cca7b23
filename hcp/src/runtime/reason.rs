//! [`Reason`] and [`Severity`]: the kinds of problems, as in JSON and in the labels of metrics.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::NextAction;

/// The urgency of a problem, or of the worst problem of a cluster. The worst is the greatest.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// Fresh data show no problem.
    Ok,
    /// Data are missing or stale.
    Unknown,
    /// A person should look soon.
    Warning,
    /// Users are affected now.
    Critical,
}

/// The kind of a problem. The most urgent is the smallest, and causes come before their usual effects.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// The API server of the management cluster fails.
    ApiDown,
    /// etcd has lost its quorum or its history, is split, or refuses writes.
    EtcdDown,
    /// An installed cluster is not available.
    Unavailable,
    /// A member of etcd is not healthy.
    EtcdDegraded,
    /// A runbook or a person has paused the cluster with these crates.
    Paused,
    /// An operator has no ready pod, so its conditions are out of date.
    OperatorDown,
    /// The work on etcd cannot begin or go on.
    EtcdBlocked,
    /// The rollout of the cluster is refused, stuck or has failed.
    Rollout,
    /// A node pool lacks nodes, or its rollout needs a person.
    NodePool,
    /// A condition of the cluster has been bad for ten minutes.
    Condition,
    /// The last attempt to take or to list backups has failed.
    BackupFailed,
    /// There is no backup, or one is overdue.
    BackupMissing,
    /// The newest backup is not enough to restore the cluster.
    BackupIncomplete,
    /// The deletion of the cluster has taken more than an hour.
    SlowDeletion,
    /// An object cannot be read, or names an unknown cluster.
    InvalidObject,
    /// A task of this process fails.
    TaskFailed,
    /// A watch fails, or has missed a change.
    WatchStale,
    /// The members cannot be reached from here, or their last probe is old.
    EtcdUnknown,
    /// The changes of the last minutes are not recorded.
    RecordingBehind,
}

impl Severity {
    pub(super) const WORST_FIRST: [Self; 4] =
        [Self::Critical, Self::Warning, Self::Unknown, Self::Ok];

    /// Returns the name, such as `warning`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Unknown => "unknown",
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}

impl Reason {
    /// Returns the name, such as `etcd-down`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::ApiDown => "api-down",
            Self::EtcdDown => "etcd-down",
            Self::Unavailable => "unavailable",
            Self::EtcdDegraded => "etcd-degraded",
            Self::Paused => "paused",
            Self::OperatorDown => "operator-down",
            Self::EtcdBlocked => "etcd-blocked",
            Self::Rollout => "rollout",
            Self::NodePool => "node-pool",
            Self::Condition => "condition",
            Self::BackupFailed => "backup-failed",
            Self::BackupMissing => "backup-missing",
            Self::BackupIncomplete => "backup-incomplete",
            Self::SlowDeletion => "slow-deletion",
            Self::InvalidObject => "invalid-object",
            Self::TaskFailed => "task-failed",
            Self::WatchStale => "watch-stale",
            Self::EtcdUnknown => "etcd-unknown",
            Self::RecordingBehind => "recording-behind",
        }
    }

    pub(super) const fn severity(self) -> Severity {
        match self {
            Self::ApiDown | Self::EtcdDown | Self::Unavailable => Severity::Critical,
            Self::WatchStale | Self::EtcdUnknown => Severity::Unknown,
            Self::EtcdDegraded
            | Self::Paused
            | Self::OperatorDown
            | Self::EtcdBlocked
            | Self::Rollout
            | Self::NodePool
            | Self::Condition
            | Self::BackupFailed
            | Self::BackupMissing
            | Self::BackupIncomplete
            | Self::RecordingBehind
            | Self::SlowDeletion
            | Self::InvalidObject
            | Self::TaskFailed => Severity::Warning,
        }
    }

    /// Returns the next action for a problem that belongs to no cluster.
    pub(super) fn fleet_action(self) -> Option<NextAction> {
        matches!(self, Self::ApiDown | Self::WatchStale | Self::TaskFailed)
            .then_some(NextAction::RunDoctor)
    }
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
