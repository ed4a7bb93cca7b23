//! The names of chains and of their files. They have all that is needed to find a revision.

use std::cmp::Reverse;

use jiff::Timestamp;
use object_store::path::Path;

use crate::backup::Backup;
use crate::backup::formats::manifest::{directory, stem, time_of};

/// The recorded changes of one history of one etcd.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::backup) struct ChainId {
    /// The time of the backup with which it began.
    pub(in crate::backup) began: Timestamp,
    /// The ids of etcd and of OpenShift.
    pub(in crate::backup) owner: String,
}

/// A chain with its files.
#[derive(Debug, Clone)]
pub(in crate::backup) struct Chain {
    pub(in crate::backup) id: ChainId,
    /// In the order of their first revisions, and then the longest first. They may overlap.
    pub(in crate::backup) files: Vec<SegmentFile>,
}

/// A file with one or several segments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) struct SegmentFile {
    pub(in crate::backup) first: u64,
    pub(in crate::backup) last: u64,
    /// Each write that was acknowledged before this time has a revision up to `last`.
    pub(in crate::backup) until: Timestamp,
    pub(in crate::backup) size: u64,
}

impl ChainId {
    /// Returns the chain that begins with this backup. Two recorders choose the same one.
    pub(in crate::backup) fn of(base: &Backup) -> Self {
        let began = Timestamp::from_millisecond(base.time.as_millisecond()).unwrap_or(base.time);
        Self { began, owner: owner_of(base) }
    }

    pub(in crate::backup) fn parse(name: &str) -> Option<Self> {
        let (began, owner) = name.split_once('-')?;
        let id = Self { began: time_of(began)?, owner: owner.to_owned() };
        (id.name() == name).then_some(id)
    }

    pub(in crate::backup) fn cluster_id(&self) -> Option<crate::ClusterId> {
        self.owner.split('-').next()?.parse().ok()
    }

    pub(in crate::backup) fn is_of_openshift(&self, id: &str) -> bool {
        self.owner.split_once('-').is_some_and(|(_, own)| own == id)
    }

    pub(in crate::backup) fn name(&self) -> String {
        format!("{}-{}", stem(self.began), self.owner)
    }

    pub(in crate::backup) fn directory(&self, cluster: &str) -> Path {
        chains_of(cluster).join(self.name())
    }
}

impl Chain {
    pub(in crate::backup) fn new(id: ChainId, mut files: Vec<SegmentFile>) -> Self {
        files.sort_by_key(|file| (file.first, Reverse(file.last), file.until));
        Self { id, files }
    }

    pub(in crate::backup) fn until(&self) -> Option<Timestamp> {
        self.files.iter().map(|file| file.until).max()
    }

    pub(in crate::backup) fn last_revision(&self) -> u64 {
        self.files.iter().map(|file| file.last).max().unwrap_or(0)
    }

    /// Returns `true` if the backup is of this history. An etcd that has lost its data can have the same ids and
    /// revisions again, so the backup must also be from the time of the chain.
    pub(in crate::backup) fn has_base(&self, backup: &Backup) -> bool {
        backup.imported.is_none()
            && owner_of(backup) == self.id.owner
            && (ChainId::of(backup) == self.id
                || self.id.began <= backup.time && Some(backup.time) <= self.until())
    }

    /// Returns the shortest sequence of files from the next revision up to the first gap.
    pub(in crate::backup) fn after(&self, mut revision: u64) -> Vec<SegmentFile> {
        let (mut cover, mut files) = (Vec::new(), self.files.iter().peekable());
        loop {
            let next = revision.saturating_add(1);
            let reachable = std::iter::from_fn(|| files.next_if(|file| file.first <= next));
            let Some(longest) = reachable.filter(|it| it.last > revision).max_by_key(|it| it.last)
            else {
                return cover;
            };
            cover.push(*longest);
            revision = longest.last;
        }
    }
}

impl SegmentFile {
    pub(in crate::backup) fn parse(name: &str, size: u64) -> Option<Self> {
        let mut parts = name.strip_suffix(".segments")?.split('-');
        let (first, last) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
        let file = Self { first, last, until: time_of(parts.next()?)?, size };
        (first <= last && file.name() == name).then_some(file)
    }

    pub(in crate::backup) fn name(&self) -> String {
        format!("{:019}-{:019}-{}.segments", self.first, self.last, stem(self.until))
    }

    /// Returns `true` if this file has all revisions of the other one, and more.
    pub(in crate::backup) const fn exceeds(&self, other: &Self) -> bool {
        self.first <= other.first
            && other.last <= self.last
            && self.last - self.first > other.last - other.first
    }
}

/// Returns the folder with the chains of a cluster. Older versions do not look into it.
pub(in crate::backup) fn chains_of(cluster: &str) -> Path {
    directory(cluster).join("changes")
}

fn owner_of(backup: &Backup) -> String {
    owner(backup.cluster_id, backup.openshift_id.as_deref())
}

pub(in crate::backup) fn owner(cluster: crate::ClusterId, openshift_id: Option<&str>) -> String {
    format!("{cluster}-{}", openshift_id.unwrap_or("none"))
}
