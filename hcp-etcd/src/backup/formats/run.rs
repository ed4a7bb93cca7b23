//! [`Run`]: the record of a restore. It says where the branch of the restored cluster comes from.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::manifest::Backup;
use super::refusal::RestoreRefusal;
use crate::snapshot::restore::token_of;
use crate::snapshot::{Sha256Digest, raised_revision};
use crate::topology::{EtcdUrl, MemberName};

/// The decisions of a restore, which each later process must repeat. Both journals store this.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Run {
    pub(crate) began: Timestamp,
    /// The time at which the old cluster was stopped, if that was after `began`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(in crate::backup) stopped: Option<Timestamp>,
    /// The text of the `DataChoice`. `latest` means other data by now.
    pub(crate) asked: String,
    pub(in crate::backup) backup: String,
    pub(in crate::backup) recipe: Option<FoldRecipe>,
    pub(in crate::backup) sha256: Sha256Digest,
    pub(crate) members: Vec<(MemberName, EtcdUrl)>,
}

/// The last restore in the store.
#[derive(Debug, Clone)]
pub(crate) struct SharedRun {
    pub(crate) run: Run,
    /// The members that have reported their restore.
    pub(in crate::backup) done: Vec<MemberName>,
}

/// The inputs of a [`LocalFold`](crate::backup::LocalFold). They have no secrets, and stay valid while the recording goes on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[doc(hidden)]
pub struct FoldRecipe {
    pub(in crate::backup) chain: String,
    pub(in crate::backup) revision: u64,
    pub(in crate::backup) time: Timestamp,
    pub(in crate::backup) base: String,
    /// The id of the backup that has the attachment.
    pub(in crate::backup) whole: Option<String>,
}

impl Run {
    /// Returns `true` if the restore has asked for the moment `last-good`.
    pub(in crate::backup) fn is_of_last_good(&self) -> bool {
        self.asked.ends_with(&crate::backup::Moment::LastGood.to_string())
    }

    /// Returns a time after all writes of the old cluster, and before those of the new cluster.
    pub(in crate::backup) fn time(&self) -> Timestamp {
        self.stopped.unwrap_or(self.began)
    }

    /// Returns the lowest revision that the new cluster can have.
    pub(crate) fn revision(&self) -> u64 {
        raised_revision(0, self.began)
    }

    /// Returns `true` if the backup was taken after this restore, of whichever data.
    pub(in crate::backup) fn precedes(&self, backup: &Backup) -> bool {
        backup.revision >= self.revision() || backup.time > self.time()
    }

    /// Returns the token of the new cluster.
    pub(crate) fn token(&self) -> String {
        token_of(&self.began, &self.sha256)
    }

    /// Returns the value of etcd's `--initial-cluster`.
    pub(crate) fn initial_cluster(&self) -> String {
        let members = self.members.iter().map(|(name, url)| format!("{name}={url}"));
        members.collect::<Vec<_>>().join(",")
    }

    pub(crate) fn other_request(&self) -> RestoreRefusal {
        RestoreRefusal::OtherRestore {
            began: self.began,
            data: self.asked.clone(),
            members: self.initial_cluster(),
        }
    }
}

impl SharedRun {
    /// Returns `true` if enough members have the data to serve them.
    pub(in crate::backup) fn has_quorum(&self) -> bool {
        self.done.len() >= crate::quorum::quorum_size(self.run.members.len())
    }
}
