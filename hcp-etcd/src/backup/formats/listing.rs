//! [`Listing`]: the backups of a cluster, and the entries of its store that cannot be trusted.

use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::copies::ChosenClusters;
use super::loss::Acceptance;
use super::run::Run;
use crate::backup::{Backup, Moment, OrphanSnapshot};
use crate::time::whole_seconds;

/// All that a store has of one cluster. [`BackupStore::listing`](crate::backup::BackupStore::listing) returns it.
#[non_exhaustive]
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Listing {
    /// The backups whose snapshots are there, the newest first. Folds, backups from the future, and
    /// [those of copies](Backup::is_of_copy) come last.
    pub backups: Vec<Backup>,
    /// The entries with a flaw, the last written first. Show them wherever you show the backups.
    pub flawed: Vec<Flawed>,
    /// The snapshots without a manifest, except for a snapshot that [`Flaw::ManifestLost`] reports.
    pub orphan_snapshots: Vec<OrphanSnapshot>,
    /// The number of older manifests that a [recent listing](crate::backup::BackupStore::recent_listing) has
    /// not read.
    pub unread: usize,
    pub(in crate::backup) acceptance: Option<Acceptance>,
    pub(in crate::backup) chosen: ChosenClusters,
    /// The last finished restores, the newest first. A recent listing has none.
    pub(in crate::backup) restores: Vec<Run>,
}

/// A manifest that cannot be read, or whose backup has lost a file or has a time in the future.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flawed {
    /// The path of the manifest in the store.
    pub manifest: String,
    /// The time of the backup, if its manifest can be read.
    pub time: Option<Timestamp>,
    /// The problem.
    pub flaw: Flaw,
    /// Only in an error: the end of the recording that continues an older backup.
    #[serde(skip)]
    pub recorded: Option<Moment>,
}

/// The problem of a [`Flawed`] entry.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "id", rename_all = "kebab-case")]
pub enum Flaw {
    /// The manifest is damaged, or the store does not give it out, as from an archive tier.
    Unreadable {
        /// The cause.
        problem: String,
    },
    /// A newer version of this crate has written the manifest.
    NewerFormat {
        /// Its format.
        format: u32,
    },
    /// The snapshot is missing, or has another length than the manifest says.
    SnapshotLost,
    /// The same for the attachment. The snapshot is among the backups.
    AttachmentLost,
    /// The time of the backup has not come yet, so a clock was or is wrong. It is among the backups.
    FromFuture,
    /// The store has trusted keys, and the manifest has no signature.
    Unsigned,
    /// The manifest was changed, or no trusted key has signed it.
    WrongSignature,
    /// A snapshot has had no manifest for half an hour, and is newer than all manifests. Somebody has deleted the
    /// manifest, or the writer was killed.
    ManifestLost,
}

impl Flaw {
    pub(in crate::backup) const UNSIGNED: &str = "has no signature";
    pub(in crate::backup) const WRONG_SIGNATURE: &str =
        "was changed, or signed with a key that is not trusted";
}

impl Flawed {
    /// Returns `true` unless this entry is known to have older data than the backup, or is that backup.
    #[must_use]
    pub(crate) fn may_be_newer_than(&self, backup: &Backup) -> bool {
        // The name of a manifest is the time at which it was due, or imported.
        let theirs = backup.manifest_path();
        match self.time {
            Some(time) => (time, &*self.manifest) > (backup.time, theirs.as_ref()),
            None => backup.imported.is_some() || *self.manifest > *theirs.as_ref(),
        }
    }
}

impl fmt::Display for Flawed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ", self.manifest.escape_debug())?;
        match &self.flaw {
            Flaw::Unreadable { problem } => {
                // The text may come from the store.
                f.write_str(&problem.replace(char::is_control, " "))
            }
            Flaw::NewerFormat { format } => {
                write!(f, "has format {format}, which only a newer version of this program reads")
            }
            Flaw::SnapshotLost => f.write_str("names a snapshot that is missing or truncated"),
            Flaw::AttachmentLost => f.write_str(
                "has lost its attachment (the file with saved Kubernetes objects or other extras); \
                 its etcd data can still be restored; take a new backup to save the rest again",
            ),
            Flaw::ManifestLost => f.write_str(
                "is missing beside its snapshot; this manifest file was deleted, or the process \
                 that wrote the backup was killed; the snapshot may be intact, but to restore from \
                 it, first import the snapshot (the file with the same time in its name) with \
                 `backup import`",
            ),
            Flaw::Unsigned => f.write_str(Flaw::UNSIGNED),
            Flaw::WrongSignature => f.write_str(Flaw::WRONG_SIGNATURE),
            Flaw::FromFuture => {
                let time = whole_seconds(self.time.unwrap_or_default());
                write!(
                    f,
                    "is from the future ({time}); check the clocks of this machine and of the one \
                    that wrote the backup (an import may also have been given a wrong time); you \
                    need not delete the backup, which works if you choose it by its id"
                )
            }
        }
    }
}
