//! [`Moment`], [`Span`] and [`Folded`]: the times to which a cluster can go back.

use std::fmt;
use std::str::FromStr;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::backup::formats::error::not_recorded;
use crate::backup::{Backup, BackupError};

/// A state of etcd that was recorded. Its text is `latest`, `last-good`, a revision, or a time such as `2026-01-31T03:00:00Z`.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    /// The newest state in the store. Until a restored cluster has a backup, that is the restored state.
    Latest,
    /// The last revision that had reached the recorder by this time.
    Time(Timestamp),
    /// This revision.
    Revision(u64),
    /// The newest state from before a [loss of data](crate::backup::Loss) or a
    /// [mass deletion](crate::backup::MassDeletion). Without either, it is the newest state.
    LastGood,
}

/// A time in which each revision is recorded, and can be folded.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// The time of the backup with which it begins.
    pub from: Timestamp,
    /// It has every write that was acknowledged before this time. An idle etcd writes no segments, so this can be old
    /// until the recorder stops.
    pub until: Timestamp,
    /// The revision of that backup.
    pub first_revision: u64,
    /// The last revision.
    pub last_revision: u64,
    /// `true` if the segment with the next revision is missing, although later ones are there.
    pub breaks_off: bool,
}

/// The recorded changes of a cluster, as the names of their files show them.
#[non_exhaustive]
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Recorded {
    /// The times that are covered, the newest first.
    pub spans: Vec<Span>,
    /// The files that belong to no span.
    pub unusable: Vec<Unusable>,
}

/// Recorded files that no fold can use.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "id", content = "path", rename_all = "kebab-case")]
pub enum Unusable {
    /// No recorder writes a file or folder of this name. It may be a segment that was renamed.
    UnknownName(String),
    /// The segments in this folder have no usable backup to build on.
    NoBackup(String),
    /// Another cluster was recorded under the same name at the same time as this folder.
    TwoClusters(String),
    /// This record of a clock step is damaged, has no trusted signature, or has a newer format.
    Unreadable(String),
}

/// The findings of [`BackupStore::verify_segments`](crate::backup::BackupStore::verify_segments).
#[non_exhaustive]
#[derive(Debug, Default)]
pub struct SegmentCheck {
    /// The error of each file that fails its digest or its signature.
    pub damage: Vec<BackupError>,
    /// The places where a recording was resumed without a hash. A later hash can still prove them
    /// in a fold.
    pub unproved_seams: Vec<UnprovedSeam>,
}

/// A place where a recording was resumed without a proof that etcd still had the same history.
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnprovedSeam {
    /// The last revision before it.
    pub revision: u64,
}

impl fmt::Display for UnprovedSeam {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the continuous backup was resumed after revision {} although it could NOT be verified \
             that etcd still had the same history; act only if etcd was restored around that \
             revision (`backup list` shows revisions with times): a point-in-time restore across it \
             then gives wrong data, so use an earlier point, or a backup taken from etcd since",
            self.revision
        )
    }
}

impl Recorded {
    /// Returns the newest span if it has changes that this backup lacks, even behind a gap. Only a
    /// fold shows whether they can be used.
    #[must_use]
    pub fn newer_than(&self, backup: &Backup) -> Option<&Span> {
        self.spans.first().filter(|span| {
            span.from > backup.time
                || (span.breaks_off && span.last_revision >= backup.revision)
                || (span.until > backup.time && span.last_revision > backup.revision)
        })
    }

    /// Returns `true` if no segment is missing or unusable.
    #[must_use]
    pub fn is_whole(&self) -> bool {
        self.unusable.is_empty() && self.spans.iter().all(|span| !span.breaks_off)
    }
}

impl fmt::Display for Unusable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (path, problem) = match self {
            Self::UnknownName(path) => (
                path,
                "does not have a valid file name for recorded changes, and is ignored; if it was \
                 renamed, give it its original name again, or else delete it",
            ),
            Self::TwoClusters(path) => (
                path,
                "was recorded at the same time as another cluster with the same name in the \
                 store; each such folder gets this warning, and its name has the etcd cluster ID \
                 after the time; move the folders whose ID is not your etcd's out of the store",
            ),
            Self::Unreadable(path) => (
                path,
                "cannot be read, so the order of the recorded time ranges is unknown; for \
                 point-in-time recovery, name a revision instead of a time",
            ),
            Self::NoBackup(path) => (
                path,
                "has segments without a usable backup to apply them to (segments are files of recorded changes); if the folder was renamed, or a backup was moved, undo that change",
            ),
        };
        write!(f, "{} {problem}", path.escape_debug())
    }
}

/// The origin of a backup that was folded from another one and its segments, and its proof.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Folded {
    /// The id of that other backup.
    pub base: String,
    /// Its revision.
    pub base_revision: u64,
    /// The newest revision at which the fold has the hash that the members of etcd reported. Later revisions are
    /// only proved by their numbers and the digests of their segments. `None` if no such hash was recorded.
    pub proved_revision: Option<u64>,
    /// The ids of newer backups that were not used, because they are damaged.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub damaged_bases: Vec<String>,
    /// The ids of newer backups that were not used, because they have another history.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub foreign_bases: Vec<String>,
    /// The seams in the fold that no hash proves. `None` if version 0.1.1 has made it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unproved_seams: Option<Vec<UnprovedSeam>>,
    /// The time at which the recorder received the fold's last revision, unless the base has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_write: Option<Timestamp>,
}

impl Folded {
    /// Returns the findings that a person must see before a restore.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let unused =
            |id: &str, why| format!("the backup {} {why}, and was not used", id.escape_debug());
        let damaged = self.damaged_bases.iter().map(|id| unused(id, "is DAMAGED"));
        let foreign = self.foreign_bases.iter().map(|id| unused(id, "has ANOTHER HISTORY"));
        let seams = self.unproved_seams.iter().flatten().map(ToString::to_string);
        let old = "an older version of this program has built this point-in-time backup without \
            checking that all its data come from the same etcd history; to get that check, build \
            it again with `backup fold`, with the option `at` set to this point-in-time backup's \
            own revision (not that of the backup it was built from)";
        let old = self.unproved_seams.is_none().then(|| old.to_owned());
        damaged.chain(foreign).chain(seams).chain(old).collect()
    }
}

impl FromStr for Moment {
    type Err = BackupError;

    fn from_str(text: &str) -> Result<Self, BackupError> {
        let number = text.parse().ok().map(Self::Revision);
        let found = number.or_else(|| text.parse().ok().map(Self::Time));
        found.or_else(|| [Self::Latest, Self::LastGood].into_iter().find(|named| named.to_string() == text)).ok_or_else(|| {
            let problem =
                "write latest, last-good, a revision, or a time with its zone, such as 2026-01-31T03:00:00Z";
            not_recorded(problem, None)
        })
    }
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Latest => f.write_str("latest"),
            Self::LastGood => f.write_str("last-good"),
            Self::Time(time) => time.fmt(f),
            Self::Revision(revision) => revision.fmt(f),
        }
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // People copy these times, so they must be inside the span.
        let Self { from, until, first_revision, last_revision, .. } = self;
        write!(
            f,
            "recorded from {from:.3} to {until:.3}: revisions {first_revision} to {last_revision}"
        )?;
        if self.breaks_off {
            f.write_str(
                "; later changes were recorded, but cannot be restored without a later \
                backup, because the next segment is MISSING (a segment is a file of recorded \
                changes)",
            )?;
        }
        Ok(())
    }
}

impl fmt::Display for Folded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "built from the backup {} at revision {} and the later recorded changes: ",
            self.base.escape_debug(),
            self.base_revision
        )?;
        match self.proved_revision {
            Some(revision) => {
                write!(f, "the data up to revision {revision} match a hash from etcd")?;
            }
            None => f.write_str("etcd has reported no hash since that backup, so the data could not be compared with etcd")?,
        }
        f.write_str("; no later revision is missing, and each file of recorded changes has the right checksum")?;
        self.warnings().iter().try_for_each(|warning| write!(f, "; {warning}"))
    }
}
