//! The parts that the restore on hosts and that of a `StatefulSet` share.

mod host;
mod joining;

use std::path::PathBuf;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;

pub use self::host::{HostOptions, HostRestore, HostRestored};
pub(in crate::backup) use self::joining::SharedRun;
use crate::backup::formats::error::unusable_file;
use crate::backup::formats::refusal::{RestoreRefusal, Survivor};
use crate::backup::{Backup, BackupError, BackupStore, Chosen, DataChoice, FoldRecipe, Scratch};
use crate::snapshot::restore::token_of;
use crate::snapshot::{RestoreError, Sha256Digest, VerifiedSnapshot, verify};
use crate::topology::{EtcdUrl, MemberName};

/// The data that a restore asks for, and a person's decisions.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestoreRequest {
    /// The name of the cluster in the store.
    pub cluster: String,
    /// The data. Default: the newest in the store.
    pub data: DataChoice,
    /// Begins a new restore, although another one is unfinished or has just ended.
    pub anew: bool,
    /// Goes on although a member has newer data. They stay on its disk.
    pub ignore_survivor: bool,
}

/// The decisions of a restore, which each later process must repeat. Both journals store this.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Run {
    pub(crate) began: Timestamp,
    /// The text of the [`DataChoice`]. `latest` means other data by now.
    pub(crate) asked: String,
    backup: String,
    recipe: Option<FoldRecipe>,
    sha256: Sha256Digest,
    pub(crate) members: Vec<(MemberName, EtcdUrl)>,
}

/// The verified snapshot of a restore, in a file of this machine.
#[derive(Debug)]
pub(crate) struct Source {
    pub(crate) backup: Backup,
    pub(crate) snapshot: VerifiedSnapshot,
    recipe: Option<FoldRecipe>,
    scratch: Scratch,
}

impl RestoreRequest {
    /// Creates a request for the newest data of a cluster.
    #[must_use]
    pub fn new(cluster: impl Into<String>) -> Self {
        Self {
            cluster: cluster.into(),
            data: DataChoice::default(),
            anew: false,
            ignore_survivor: false,
        }
    }

    /// Sets the data.
    #[must_use]
    pub fn with_data(mut self, data: DataChoice) -> Self {
        self.data = data;
        self
    }

    /// A person who names an earlier state knows that later writes are lost.
    pub(crate) fn check_survivor(
        &self,
        survivor: Option<&Survivor>,
        backup: &Backup,
    ) -> Result<(), RestoreRefusal> {
        match survivor.filter(|_| self.data.wants_newest() && !self.ignore_survivor) {
            Some(survivor) => Err(RestoreRefusal::Survivor {
                survivor: survivor.clone(),
                revision: backup.revision,
            }),
            None => Ok(()),
        }
    }
}

impl Run {
    pub(crate) fn new(
        request: &RestoreRequest,
        source: &Source,
        mut members: Vec<(MemberName, EtcdUrl)>,
        began: Timestamp,
    ) -> Self {
        members.sort();
        Self {
            // The id of a run has milliseconds.
            began: Timestamp::from_millisecond(began.as_millisecond()).unwrap_or(began),
            asked: request.data.to_string(),
            backup: source.backup.id().to_owned(),
            recipe: source.recipe.clone(),
            sha256: source.snapshot.sha256,
            members,
        }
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

impl Source {
    /// Downloads the data of an earlier process, or else those of the request.
    pub(crate) async fn open(
        store: &BackupStore,
        request: &RestoreRequest,
        earlier: Option<&Run>,
    ) -> Result<Self, BackupError> {
        let cluster = &request.cluster;
        let Chosen { store, backup, recipe } = match earlier {
            None => Box::pin(store.choose(cluster, &request.data)).await?,
            Some(Run { recipe: Some(recipe), .. }) => {
                store.fold_again(cluster, recipe).await?.into()
            }
            Some(run) => {
                Box::pin(store.choose(cluster, &DataChoice::Backup(run.backup.clone()))).await?
            }
        };
        let scratch = store.scratch()?;
        let file: PathBuf = store.fetch_into(&scratch, &backup).await?;
        let failed = unusable_file(&file);
        let verified =
            spawn_blocking(move || verify(&file)).await.map_err(|panic| failed(panic.into()))?;
        let snapshot = verified.map_err(RestoreError::from)?;
        match earlier.filter(|run| run.sha256 != snapshot.sha256) {
            Some(run) => Err(RestoreRefusal::DataChanged { began: run.began }.into()),
            None => Ok(Self { backup, snapshot, recipe, scratch }),
        }
    }
}
