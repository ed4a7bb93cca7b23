//! [`Run`]: the record of a restore. It says where the branch of the restored cluster comes from.

use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::choice::DataChoice;
use super::manifest::Backup;
use super::refusal::RestoreRefusal;
use super::settings::members_checksum;
use crate::snapshot::Sha256Digest;
use crate::snapshot::restore::raised_revision;
use crate::snapshot::restore::{BUMP, first_revision, time_of_revision, token_of};
use crate::time::after;
use crate::topology::{EtcdUrl, MemberName};

/// The time for which a restore counts as under way.
const UNDER_WAY: Duration = Duration::from_secs(24 * 60 * 60);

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
    /// A revision that the new cluster exceeds. It is set if an earlier cluster was ahead of the
    /// revision for the time, as after `etcdutl snapshot restore --bump-revision`.
    #[serde(default, rename = "above_1", skip_serializing_if = "Option::is_none")]
    pub(in crate::backup) above: Option<u64>,
}

/// The last restore in the store.
#[derive(Debug, Clone)]
pub(crate) struct SharedRun {
    pub(crate) run: Run,
    /// The members that have reported their restore.
    pub(in crate::backup) done: Vec<MemberName>,
    /// The places of their data. Version 0.1.4 has reported none.
    pub(in crate::backup) places: Vec<DataPlace>,
}

/// The host and the directory that have the restored data of a member.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DataPlace {
    /// The member.
    pub member: MemberName,
    /// The name of the host.
    pub host: String,
    /// The data directory.
    pub directory: String,
    /// `true` if the host has the member's peer address.
    pub has_address: bool,
    /// The boot of the host, and the device and inode of the directory. Clones of a machine have equal names.
    pub(in crate::backup) identity: Option<String>,
    pub(in crate::backup) written: Timestamp,
}

/// The inputs of a [`LocalFold`](crate::backup::LocalFold). They have no secrets, and stay valid while the recording goes on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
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
        raised_revision(self.above.unwrap_or(0), self.began)
    }

    /// Returns the revision at which the new cluster starts, if its data have the revision `of_data`.
    pub(crate) fn first_revision(&self, of_data: u64, is_copy: bool) -> u64 {
        first_revision(of_data.max(self.above.unwrap_or(0)), self.began, is_copy)
    }

    /// Describes a restore whose cluster starts at this revision, and was stopped no later than `stopped`.
    pub(in crate::backup) fn finished(
        backup: &Backup,
        recipe: Option<FoldRecipe>,
        asked: &DataChoice,
        members: Vec<(MemberName, EtcdUrl)>,
        revision: u64,
        stopped: Timestamp,
    ) -> Self {
        let (began, above) = match time_of_revision(revision).filter(|time| *time <= stopped) {
            Some(began) => (began, None),
            None => (stopped, Some(revision.saturating_sub(BUMP))),
        };
        Self {
            began,
            stopped: None,
            asked: asked.to_string(),
            backup: backup.id().to_owned(),
            recipe,
            sha256: backup.sha256,
            members,
            above,
        }
    }

    /// Returns the run with a cluster whose revisions are all higher than `highest`.
    pub(crate) fn exceeding(self, highest: u64) -> Self {
        // A round number cannot be taken for the revision of a copy.
        let round = highest.checked_next_multiple_of(1000).unwrap_or(highest);
        Self { above: (highest >= self.revision()).then_some(round), ..self }
    }

    /// Returns `true` if the backup was taken after this restore, of whichever data.
    pub(in crate::backup) fn precedes(&self, backup: &Backup) -> bool {
        backup.revision >= self.revision() || backup.time > self.time()
    }

    /// Returns the token of the new cluster.
    pub(crate) fn token(&self) -> String {
        token_of(&self.began, &self.sha256, self.above)
    }

    /// Returns the value of etcd's `--initial-cluster`.
    pub(crate) fn initial_cluster(&self) -> String {
        let members = self.members.iter().map(|(name, url)| format!("{name}={url}"));
        members.collect::<Vec<_>>().join(",")
    }

    /// Returns the checksum of the members that a backup of the new cluster has.
    pub(in crate::backup) fn members_checksum(&self) -> u32 {
        members_checksum(self.members.iter().map(|(name, url)| (name, url)))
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
    /// A member does not count as done if a later member has got the same directory.
    pub(in crate::backup) fn new(
        run: Run,
        mut done: Vec<MemberName>,
        mut places: Vec<DataPlace>,
    ) -> Self {
        let is_overwritten = |place: &DataPlace| {
            places.iter().any(|later| {
                later.identity.is_some()
                    && later.identity == place.identity
                    && later.written > place.written
            })
        };
        done.retain(|member| !places.iter().any(|it| it.member == *member && is_overwritten(it)));
        places.retain(|place| done.contains(&place.member));
        Self { run, done, places }
    }

    /// Returns `true` if enough members have the data to serve them.
    pub(in crate::backup) fn has_quorum(&self) -> bool {
        self.done.len() >= crate::quorum::quorum_size(self.run.members.len())
    }
}

pub(in crate::backup) fn is_under_way(began: Timestamp, now: Timestamp) -> bool {
    now < after(began, UNDER_WAY)
}
