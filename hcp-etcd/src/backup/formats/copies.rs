//! [`CopyPair`]: the note in a manifest that two etcd clusters are backed up under one name.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::backup::Backup;
use crate::topology::ClusterId;

/// An element of the entry `copies_1` of a manifest. Both clusters have lived at the same time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct CopyPair {
    pub(in crate::backup) original: ClusterId,
    /// The younger cluster.
    pub(in crate::backup) copy: ClusterId,
    /// The time of the copy's first backup.
    pub(in crate::backup) since: Timestamp,
    /// The revision of that backup, if the original never reaches that revision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::backup) revision: Option<u64>,
    /// `true` if the restore has marked the cluster as a copy. Otherwise, only the order of the backups says so.
    pub(in crate::backup) is_declared: bool,
    /// `true` if no manifest stores this pair, and a reader has derived it.
    #[serde(skip)]
    pub(in crate::backup) is_derived: bool,
}

/// The record `last.branch`: the clusters that a person has called the production, the last first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct ChosenClusters {
    pub(in crate::backup) clusters: Vec<ClusterId>,
    /// The rivals of these clusters that no manifest names.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(in crate::backup) pairs: Vec<CopyPair>,
    /// The starts of the restores that have gone to other addresses while the last chosen cluster ran.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(in crate::backup) restores_of_rivals: Vec<Timestamp>,
    /// The time of the newest backup at the last decision, which says nothing about a later cluster.
    #[serde(default, rename = "until_1", skip_serializing_if = "Option::is_none")]
    pub(in crate::backup) until: Option<Timestamp>,
    /// The clusters that have outlived a move, and that a person has not chosen.
    #[serde(default, rename = "retired_1", skip_serializing_if = "Vec::is_empty")]
    pub(in crate::backup) retired: Vec<ClusterId>,
    /// The path of the record, if it exists and cannot be read.
    #[serde(skip)]
    pub(in crate::backup) unreadable: Option<String>,
}

/// The reason why a backup counts as that of a copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) enum CopyReason {
    /// The older cluster has gone on after the first backup of this cluster.
    Undecided,
    /// The restore has marked the cluster.
    Declared,
    /// A restore has moved etcd to other addresses, and this old cluster has gone on.
    Retired,
    /// A person has chosen the other cluster.
    Rejected,
}

impl Backup {
    /// Returns `true` if a listing has found that this backup is of a copy: a second etcd that runs
    /// beside the original, or an old etcd that has gone on after a restore onto other addresses.
    /// Both are backed up under the name of the production. No default chooses such a backup.
    /// [`BackupStore::accept_branch`](crate::backup::BackupStore::accept_branch) changes that.
    #[must_use]
    pub const fn is_of_copy(&self) -> bool {
        self.copy_reason.is_some()
    }

    /// Returns the backup without the verdict of a listing, which no manifest has.
    pub(in crate::backup) fn as_stored(&self) -> Self {
        Self { copy_reason: None, ..self.clone() }
    }

    pub(in crate::backup) fn copy_pairs(&self) -> &[CopyPair] {
        self.copies.as_deref().unwrap_or_default()
    }

    /// Returns the checksum of the voters with their peer URLs.
    pub(in crate::backup) fn members(&self) -> Option<u32> {
        self.source().settings?.members
    }

    /// Returns `true` if the backup is known to have other members than those with this checksum.
    pub(in crate::backup) fn is_elsewhere_than(&self, members: Option<u32>) -> bool {
        self.members().zip(members).is_some_and(|(own, other)| own != other)
    }
}

impl ChosenClusters {
    pub(in crate::backup) fn choose(&mut self, cluster: ClusterId) {
        self.clusters.retain(|other| *other != cluster);
        self.clusters.insert(0, cluster);
        self.retired.retain(|other| *other != cluster);
        self.until = None;
    }
}

impl CopyPair {
    /// Returns the reason why data of this cluster and time count as those of a copy.
    pub(in crate::backup) fn judge(
        &self,
        cluster: ClusterId,
        time: Timestamp,
        chosen: &ChosenClusters,
    ) -> Option<CopyReason> {
        let winner = chosen.clusters.iter().find(|id| [self.original, self.copy].contains(id));
        let winner = winner.filter(|_| chosen.until.is_none_or(|until| self.since <= until));
        if winner == Some(&self.copy) {
            // The earlier backups of the original are the past of both clusters.
            return (cluster == self.original && time > self.since).then_some(CopyReason::Rejected);
        } else if cluster != self.copy {
            return None;
        }
        Some(match winner {
            Some(_) => CopyReason::Rejected,
            None if self.is_declared => CopyReason::Declared,
            None => CopyReason::Undecided,
        })
    }
}
