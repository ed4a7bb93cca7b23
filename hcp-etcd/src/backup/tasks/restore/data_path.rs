//! The parts of a restore that the runbooks for hosted clusters share with the other restores.

use std::fmt::Display;

use jiff::Timestamp;

use crate::backup::formats::run::FoldRecipe;
use crate::backup::formats::run::Run;
pub use crate::backup::history::backup_history::{BackupHistory, HistoryRecords, Latest};
use crate::backup::history::restore_point::RestoreTarget;
pub use crate::backup::history::scope::BackupScope;
use crate::backup::store::restores::unrecorded;
use crate::backup::{Backup, BackupError, BackupStore, Chosen, DataChoice, Moment};
use crate::topology::Topology;

/// Returns the data of a moment. `is_anew` means the same as in a `RestoreRequest`.
///
/// # Errors
/// Those of [`BackupStore::choose`].
pub async fn choose_moment(
    store: &BackupStore,
    cluster: &str,
    moment: Moment,
    is_anew: bool,
    scope: BackupScope<'_>,
) -> Result<Chosen, BackupError> {
    match RestoreTarget::of(moment) {
        Some(target) => {
            Box::pin(store.choose_newest(cluster, target.begun_anew(is_anew), scope)).await
        }
        None => Box::pin(store.choose(cluster, &DataChoice::At(moment))).await,
    }
}

/// A restore that can no longer be undone.
#[derive(Debug)]
#[expect(clippy::exhaustive_structs, reason = "only this workspace uses the type")]
pub struct FinishedRestore<'a> {
    /// The data.
    pub backup: &'a Backup,
    /// The way to the data, if they are a local fold.
    pub recipe: Option<&'a FoldRecipe>,
    /// The data that the caller has asked for.
    pub asked: DataChoice,
    /// A time after all writes of the old cluster, and before those of the new cluster.
    pub stopped: Timestamp,
    /// The revision at which the new cluster has started.
    pub revision: u64,
}

impl FinishedRestore<'_> {
    /// Tells the store where the data of these members come from. Returns a warning if that fails.
    pub async fn record(
        self,
        store: &BackupStore,
        members: Result<&Topology, impl Display + Send>,
    ) -> Option<String> {
        let members = match members {
            Ok(topology) => topology.members().iter(),
            Err(problem) => return Some(unrecorded(&problem.to_string())),
        };
        let members = members.map(|it| (it.name.clone(), it.peer_url.clone())).collect();
        let Self { backup, recipe, asked, stopped, revision } = self;
        let run = Run::finished(backup, recipe.cloned(), &asked, members, revision, stopped);
        Box::pin(store.try_record_restore(&backup.cluster, &run, stopped)).await
    }
}

/// Returns a store with which the plan and the transfer of a restore share one download.
#[must_use]
pub fn keeping_snapshot(store: &BackupStore) -> BackupStore {
    store.keeping_snapshot()
}

/// Returns the way to the chosen data, if they are a local fold.
#[must_use]
pub fn recipe_of(chosen: &Chosen) -> Option<FoldRecipe> {
    chosen.recipe.clone()
}

/// Reads the recordings, the restores and the decisions of a cluster. Reads no manifest.
///
/// # Errors
/// [`BackupError::Store`] if the store fails.
pub async fn history_records(
    store: &BackupStore,
    cluster: &str,
) -> Result<HistoryRecords, BackupError> {
    Box::pin(store.catalog_without_backups(cluster)).await.map(HistoryRecords)
}
