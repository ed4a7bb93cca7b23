//! [`Ancestry`]: the place of a backup in the history of its cluster, and the evidence for the next.

use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::sample::Sample;

/// The entry `ancestry_1` of a manifest. Versions up to 0.1.3 have stored none.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Ancestry {
    pub(in crate::backup) sample: Sample,
    /// The result of the comparison with the previous backup. `None` if the writer has seen no backup.
    pub(in crate::backup) continuity: Option<Continuity>,
    /// The beginning of the backup's branch. `None` for the first branch.
    pub(in crate::backup) fork: Option<Fork>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::backup) decline: Option<Decline>,
    /// The start of a restore onto other addresses, after which this cluster should have stayed off.
    #[serde(default, rename = "outlives_1", skip_serializing_if = "Option::is_none")]
    pub(in crate::backup) outlives: Option<Timestamp>,
}

/// A series of deletions that may become a mass deletion. A backup may be taken in the middle of a mass deletion.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Decline {
    /// The mark that a later backup gets if the deletions go on.
    pub(in crate::backup) mark: MassDeletion,
    /// The time of the first backup with this decline.
    pub(in crate::backup) since: Timestamp,
    /// The revision of the last deletion.
    pub(in crate::backup) last_deletion: u64,
}

/// Says whether some data continue earlier data, so that they lack none of the earlier writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(in crate::backup) enum Continuity {
    Yes(Evidence),
    No,
    Unknown,
}

/// The evidence for a [`Continuity::Yes`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(in crate::backup) enum Evidence {
    /// The later data still contain the whole earlier state.
    Exact,
    /// A compaction has removed the earlier state, but old and recent keys of that state remain.
    Sampled,
}

/// The beginning of a branch. All backups of one branch have the same value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Fork {
    pub(in crate::backup) cause: Cause,
    /// The id of the last backup before the branch.
    pub(in crate::backup) after: String,
    /// The time of that backup.
    pub(in crate::backup) time: Timestamp,
}

/// The event that has begun a branch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(in crate::backup) enum Cause {
    Loss,
    Restore,
    /// The data from before a loss are back, for example on a volume that was mounted late.
    Return,
    /// No evidence says whether the data continue those before them.
    Unproved,
}

/// A deletion of at least ten keys, and of 80 % of all keys. Keys with a lease do not count.
///
/// Each later backup has this mark, until etcd has half of the earlier number of keys again, or until
/// [`BackupStore::accept_loss`](crate::backup::BackupStore::accept_loss).
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MassDeletion {
    /// The id of the last backup from before the deletion.
    pub last_good: String,
    /// The time of the last backup without this mark.
    pub time: Timestamp,
    /// The last revision that is known to have the keys.
    pub revision: u64,
    /// The number of keys at that revision.
    pub keys: u64,
    /// The last revision that may have the keys. A compaction can hide the exact revision.
    pub(in crate::backup) last_candidate: u64,
    #[serde(default)]
    pub(in crate::backup) is_accepted: bool,
}

impl Continuity {
    pub(in crate::backup) const fn is_yes(self) -> bool {
        matches!(self, Self::Yes(_))
    }
}

impl fmt::Display for MassDeletion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "most of the {} keys were deleted after revision {}; the restore point `last-good` has the newest stored data from before this mass deletion",
            self.keys, self.revision
        )
    }
}
