//! [`End`]: the reasons why a session stops, or cannot resume.

use std::fmt;
use std::time::Duration;

use crate::backup::BackupError;

/// The longest silence of a watch that is known to be behind.
pub(super) const SILENCE: Duration = Duration::from_secs(30);

/// The reason why a session ends.
pub(super) enum End {
    /// The chain cannot go on from its cursor.
    Broken(Gap),
    /// Another session can try again.
    Failed(BackupError),
    /// The caller has stopped the recorder, and all earlier writes are stored.
    Stopped,
}

/// The reason why a chain cannot go on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Gap {
    Compacted,
    /// etcd has compacted the revisions after a new backup before that backup was stored.
    SlowBackup,
    Silence,
    DataLost,
    OtherHistory,
    OtherId,
    Unproved,
    ClockStep,
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Compacted => {
                "etcd has compacted revisions that the continuous backup still needs"
            }
            Self::SlowBackup => {
                "storing a backup has taken longer than etcd keeps its history (use a faster \
                 store, or compact less often)"
            }
            Self::Silence => "the member has not sent the last stored revisions again in 30 s",
            Self::DataLost => "etcd has LOST DATA",
            Self::OtherHistory => {
                "etcd's history differs from the recorded history, as after a restore"
            }
            Self::OtherId => "the cluster has another id",
            Self::Unproved => {
                "a hash (HashKV) did not confirm that etcd still has the writes in the newest \
                 backup (this alone shows no data loss: a compaction also changes the hash)"
            }
            Self::ClockStep => "the system clock has jumped",
        })
    }
}
