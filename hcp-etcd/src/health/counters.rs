//! [`Counters`]: the disk syncs and leader changes of a member.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Totals since the start of a member's process. Only the difference between two readings
/// describes the present.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Counters {
    /// The number of syncs of the write-ahead log.
    pub(crate) syncs: u64,
    /// The number of these that took more than 64 ms.
    pub(crate) slow_syncs: u64,
    /// The time of all syncs.
    #[serde(rename = "sync_time_ms", with = "crate::time::millis")]
    pub(crate) sync_time: Duration,
    /// The number of leaders that the member has followed.
    pub(crate) leader_changes: u64,
}

impl Counters {
    /// Reads the text of a member's `/metrics`. Returns `None` if a series is missing.
    #[must_use]
    #[cfg(feature = "grpc")]
    pub(crate) fn from_metrics(text: &str) -> Option<Self> {
        let value = |series: &str| -> Option<f64> {
            text.split_once(&format!("\n{series} "))?.1.lines().next()?.parse().ok()
        };
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a count")]
        let count = |series: &str| value(series).map(|number| number as u64);
        let syncs = count("etcd_disk_wal_fsync_duration_seconds_count")?;
        let fast = count("etcd_disk_wal_fsync_duration_seconds_bucket{le=\"0.064\"}")?;
        let time = Duration::try_from_secs_f64(value("etcd_disk_wal_fsync_duration_seconds_sum")?);
        Some(Self {
            syncs,
            slow_syncs: syncs.saturating_sub(fast),
            sync_time: Duration::from_millis(time.ok()?.as_millis().try_into().ok()?),
            leader_changes: count("etcd_server_leader_changes_seen_total")?,
        })
    }

    /// Returns the increase, or `None` if the member has restarted in between.
    pub(crate) fn since(self, earlier: Self) -> Option<Self> {
        Some(Self {
            syncs: self.syncs.checked_sub(earlier.syncs)?,
            slow_syncs: self.slow_syncs.checked_sub(earlier.slow_syncs)?,
            sync_time: self.sync_time.checked_sub(earlier.sync_time)?,
            leader_changes: self.leader_changes.checked_sub(earlier.leader_changes)?,
        })
    }
}
