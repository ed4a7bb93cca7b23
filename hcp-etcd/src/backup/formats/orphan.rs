//! [`OrphanSnapshot`]: a snapshot in the store that no manifest describes.

use std::fmt;

use jiff::Timestamp;
use object_store::path::Path;
use serde::Serialize;

use super::manifest::{is_snapshot, stem_of, time_of};
use crate::backup::Backup;

/// A snapshot file without a manifest. The file is not a backup, but it may have good data.
///
/// A backup that is being written looks the same as a backup whose manifest was deleted, so an
/// orphan snapshot causes no error. Show it to the user.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct OrphanSnapshot {
    /// The path of the snapshot in the store.
    pub path: String,
    /// The time in the file's name, at which the backup was due or the import began.
    pub time: Timestamp,
}

impl OrphanSnapshot {
    /// Returns `None` if the file is not a snapshot.
    pub(in crate::backup) fn of(file: &Path) -> Option<Self> {
        let time = time_of(stem_of(file)?)?;
        is_snapshot(file).then(|| Self { path: file.to_string(), time })
    }

    /// Returns `true` if the time in the snapshot's name is later than the backup's data.
    #[must_use]
    pub(crate) fn may_be_newer_than(&self, backup: &Backup) -> bool {
        self.time > backup.time
    }
}

impl fmt::Display for OrphanSnapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the snapshot {} in the backup store has no manifest, so it is neither verified nor \
             restored, and pruning can delete it after a day; this is normal while a backup is \
             being written; otherwise, to keep the data, ",
            self.path.escape_debug()
        )?;
        let time = self.time;
        if Path::from(self.path.as_str()).extension() == Some("age") {
            write!(
                f,
                "decrypt the file with `age`, save the result with `backup import`, with the time \
                 {time} and the store's recipients file"
            )?;
        } else {
            write!(f, "save the file with `backup import`, with the time {time}")?;
        }
        f.write_str(", and then remove the old file with `backup delete`")
    }
}
