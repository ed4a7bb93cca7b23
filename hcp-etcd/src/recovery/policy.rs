//! [`RecoveryPolicy`]: the waiting times and limits of a recovery.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::time::seconds;

use super::maintenance::MaintenancePolicy;

/// The waiting times and limits of a recovery. [`Default`] suits a production cluster.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RecoveryPolicy {
    /// The time after which an ended process is started again. It doubles with each further restart, up to five
    /// minutes. Default: 10 s.
    #[serde(with = "seconds")]
    pub restart_after: Duration,
    /// The time after which a process is restarted that runs, but does not answer, and has lost its peers. A started
    /// process also gets this time to answer, and a cluster to elect a leader. Default: 60 s.
    #[serde(with = "seconds")]
    pub hung_after: Duration,
    /// The time after which a failing member is replaced, whatever the cause. A joining member is given up after the
    /// same time without progress, but not before `hung_after`, and later if the store is large. Default: 30 min, because
    /// its node may only be restarting.
    #[serde(with = "seconds")]
    pub replace_after: Duration,
    /// The time in which the supervisor must start a replaced member for the first time. Default: 15 min, because a
    /// new pod may wait for its volume and its image.
    #[serde(with = "seconds")]
    pub first_start_within: Duration,
    /// The time after which a person is called if a joining member receives data, but does not
    /// advance. Plans name such a member after `hung_after` already. Default: 1 h, because a
    /// member reports no progress while it receives a large store.
    #[serde(with = "seconds")]
    pub advance_within: Duration,
    /// The number of times that one member may be replaced within six hours. After that, a person must find the cause.
    /// Default: 2.
    pub max_replacements: u32,
    /// The limits for freeing space. By default, space is never freed: if HyperShift's etcd has three members, a
    /// sidecar defragments them, and two programs must not do that.
    pub maintenance: Option<MaintenancePolicy>,
}

impl Default for RecoveryPolicy {
    fn default() -> Self {
        Self {
            restart_after: Duration::from_secs(10),
            hung_after: Duration::from_secs(60),
            replace_after: Duration::from_secs(30 * 60),
            first_start_within: Duration::from_secs(900),
            advance_within: Duration::from_secs(3600),
            max_replacements: 2,
            maintenance: None,
        }
    }
}
