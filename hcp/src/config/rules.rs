//! The rules that choose clusters for repairs, backups and rollouts.

use std::time::Duration;

use hcp_etcd::backup::{Retention, Schedule};
use hcp_etcd::recovery::{MaintenancePolicy, RecoveryPolicy};
use kube::core::Selector;
use serde::Deserialize;

use super::duration;
use crate::selector;

/// Clusters whose etcd is repaired. [`RecoveryPolicy`] explains the times and limits. [`Default`] selects all clusters.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RepairRule {
    /// The labels of the clusters. A file must have this key; `{}` selects all.
    #[serde(deserialize_with = "selector::read")]
    pub selector: Selector,
    /// The time between two probes. Default: `5s`.
    #[serde(default, deserialize_with = "duration::read_some")]
    pub interval: Option<Duration>,
    /// The time after which an ended member is started again. Default: `10s`.
    #[serde(default, deserialize_with = "duration::read_some")]
    pub restart_after: Option<Duration>,
    /// The time after which a silent member is restarted. Default: `60s`.
    #[serde(default, deserialize_with = "duration::read_some")]
    pub hung_after: Option<Duration>,
    /// The time after which a failing member is replaced, whatever the cause. Default: `30m`.
    #[serde(default, deserialize_with = "duration::read_some")]
    pub replace_after: Option<Duration>,
    /// The time in which the new pod of a replaced member must start, if that is longer. Default: `15m`.
    #[serde(default, deserialize_with = "duration::read_some")]
    pub first_start_within: Option<Duration>,
    /// The time for which a joining member may receive data without advancing. Default: `1h`.
    #[serde(default, deserialize_with = "duration::read_some")]
    pub advance_within: Option<Duration>,
    /// The number of replacements of one member within six hours. Default: 2.
    pub max_replacements: Option<u32>,
    /// The limits for freeing space. By default, that is left to HyperShift.
    pub maintenance: Option<MaintenancePolicy>,
}

/// Clusters that are backed up. [`Default`] selects all clusters.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupRule {
    /// The labels of the clusters. A file must have this key; `{}` selects all.
    #[serde(deserialize_with = "selector::read")]
    pub selector: Selector,
    /// The times, such as `every 6h`, or `daily 03:00` in UTC. Default: `every 1h`.
    #[serde(default, deserialize_with = "duration::read_schedule")]
    pub schedule: Schedule,
    /// The numbers of backups to keep.
    #[serde(default)]
    pub retention: Retention,
    /// Also saves the objects and keys of the cluster, for a recovery. The store needs recipients. Default: `false`.
    #[serde(default)]
    pub whole: bool,
    /// With `whole`, a change of the keys, the release or the machines causes an extra backup, at
    /// most one in each such period. Default: `10m`.
    #[serde(default, deserialize_with = "duration::read_some")]
    pub whole_after_changes: Option<Duration>,
    /// Also records every change between the backups, and keeps it for this time, such as `24h`. Default: no recording.
    #[serde(default, deserialize_with = "duration::read_some")]
    pub continuous: Option<Duration>,
    /// The time between two segments of that recording, at most `1m`. A disaster loses the writes of this time. Default: `5s`.
    #[serde(default, deserialize_with = "duration::read_some")]
    pub continuous_period: Option<Duration>,
    /// Also restores the newest backup, and a fold of the recording, into a temporary etcd at these times. Needs `etcd`. Default: no drills.
    #[serde(default, deserialize_with = "duration::read_some_schedule")]
    pub drill: Option<Schedule>,
}

/// Clusters whose node pools are rolled out. Each pool has its strategy in an annotation. [`Default`] selects all clusters.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PoolRule {
    /// The labels of the clusters. A file must have this key; `{}` selects all.
    #[serde(deserialize_with = "selector::read")]
    pub selector: Selector,
}

impl BackupRule {
    /// A recovery point of two minutes is an alert, so a period must be much shorter.
    pub(super) fn has_usable_period(&self) -> bool {
        self.continuous_period
            .is_none_or(|period| self.continuous.is_some() && period <= Duration::from_secs(60))
    }
}

impl RepairRule {
    pub(crate) fn policy(&self) -> RecoveryPolicy {
        let mut policy = RecoveryPolicy::default();
        policy.restart_after = self.restart_after.unwrap_or(policy.restart_after);
        policy.hung_after = self.hung_after.unwrap_or(policy.hung_after);
        policy.replace_after = self.replace_after.unwrap_or(policy.replace_after);
        policy.first_start_within = self.first_start_within.unwrap_or(policy.first_start_within);
        policy.advance_within = self.advance_within.unwrap_or(policy.advance_within);
        policy.max_replacements = self.max_replacements.unwrap_or(policy.max_replacements);
        policy.maintenance.clone_from(&self.maintenance);
        policy
    }
}
