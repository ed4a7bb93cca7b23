//! [`Changes`]: the recorded writes of some keys.

use jiff::Timestamp;
use serde::Serialize;

use super::moment::Span;

/// The recorded writes of some keys, and the limits of that list.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Changes<K> {
    /// The writes, the oldest first.
    pub list: Vec<RecordedChange<K>>,
    /// The recorded times, the newest first. The list may lack the writes of other times.
    pub spans: Vec<Span>,
    /// The problem of each file that cannot be read or folded. The list may lack its writes.
    pub unread: Vec<String>,
}

/// One write of a key.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RecordedChange<K> {
    /// The caller's name for the key.
    pub key: K,
    /// The revision of the write. The one before it has the old state.
    pub revision: u64,
    /// The time at which it reached the recorder. After an outage of the recorder, the write is older.
    pub time: Timestamp,
    /// Its effect.
    pub kind: ChangeKind,
}

/// The effect of a write.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    /// The key did not exist before.
    Created,
    /// The key got another value.
    Changed,
    /// The key was deleted, or its lease ended.
    Deleted,
}

impl<K> Changes<K> {
    /// Returns `true` if no file is damaged or missing.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.unread.is_empty() && self.spans.iter().all(|span| !span.breaks_off)
    }
}

impl<K: std::fmt::Display> std::fmt::Display for RecordedChange<K> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let kind = match self.kind {
            ChangeKind::Created => "created",
            ChangeKind::Changed => "changed",
            ChangeKind::Deleted => "deleted",
        };
        write!(f, "{:.3}  revision {}  {kind}  {}", self.time, self.revision, self.key)
    }
}
