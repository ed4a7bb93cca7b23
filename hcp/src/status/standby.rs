//! The result of a standby site's last check.

use hcp_core::jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// The recovery readiness of all stored clusters on this management cluster.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StandbyStatus {
    /// The end of the last check, or `None` before the first one.
    pub time: Option<Timestamp>,
    /// The clusters that run elsewhere, first those that are not ready.
    pub clusters: Vec<RecoveryStatus>,
    /// The things that only a real recovery shows.
    pub not_checked: Vec<String>,
}

/// The recovery readiness of one cluster.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryStatus {
    /// The name, such as `clusters/prod`.
    pub cluster: String,
    /// `true` if the check found no obstacle.
    pub is_ready: bool,
    /// The age of its newest data at the time of the check.
    pub data_lost_seconds: Option<u64>,
    /// The obstacles with their remedies, and then the warnings.
    pub findings: Vec<String>,
}
