//! [`DataChoice`]: the data that a restore asks for.

use std::fmt;

use super::target::Target;
use super::{BackupStore, LocalFold};
use crate::backup::formats::error::not_recorded;
use crate::backup::history::catalog::BackupCatalog;
use crate::backup::history::restore_point::{RestorePoint, RestoreTarget};
use crate::backup::{Backup, BackupError, Branches, DataWarning, FoldRecipe, Moment};

/// The data that a restore asks for.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DataChoice {
    /// The backup with this id.
    Backup(String),
    /// A recorded moment. [`Moment::Latest`] and [`Moment::LastGood`] mean a backup if no recording is newer.
    At(Moment),
}

/// A backup or a fold, and the store that reads it.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub struct Chosen {
    /// The store. It keeps a fold in its scratch directory.
    pub store: BackupStore,
    /// The manifest.
    pub backup: Backup,
    /// For `latest` and `last-good`: what the choice leaves out, or cannot prove.
    pub warnings: Vec<DataWarning>,
    pub(crate) recipe: Option<FoldRecipe>,
}

impl DataChoice {
    /// Returns `true` if the caller wants to lose as little as possible.
    pub(crate) const fn wants_newest(&self) -> bool {
        matches!(self, Self::At(Moment::Latest | Moment::LastGood))
    }
}

impl Default for DataChoice {
    fn default() -> Self {
        Self::At(Moment::Latest)
    }
}

impl BackupStore {
    /// Selects the data for a restore: either a stored backup, or a point-in-time snapshot that is
    /// [built on this machine](Self::fold_locally). Writes nothing to the store.
    ///
    /// # Errors
    /// [`BackupError::DataLost`] for [`Moment::Latest`] after a loss, [`BackupError::NotRecorded`]
    /// if the store lacks the data, and the errors of [`fold`](Self::fold).
    pub async fn choose(&self, cluster: &str, choice: &DataChoice) -> Result<Chosen, BackupError> {
        let moment = match choice {
            DataChoice::Backup(id) => {
                let missing = || {
                    not_recorded(
                        format!(
                            "the backup store has no backup {id:?} of {cluster}; list its backups"
                        ),
                        None,
                    )
                };
                return self
                    .get(cluster, id)
                    .await?
                    .map(|backup| self.stored(backup))
                    .ok_or_else(missing);
            }
            DataChoice::At(moment) => *moment,
        };
        match RestoreTarget::of(moment) {
            Some(restore_target) => Box::pin(self.choose_newest(cluster, restore_target)).await,
            None => Ok(self.fold_locally(cluster, moment).await?.into()),
        }
    }

    /// Returns the branches of a cluster's backup history, and the data that a restore would
    /// choose. A branch is a series of backups with one unbroken etcd history: each data loss or
    /// restore starts a new branch. Reads no recorded changes.
    ///
    /// # Errors
    /// [`BackupError::Store`] if the store cannot list its files.
    pub async fn branches(&self, cluster: &str) -> Result<Branches, BackupError> {
        Ok(self.catalog(cluster).await?.branches())
    }

    pub(in crate::backup) async fn choose_newest(
        &self,
        cluster: &str,
        restore_target: RestoreTarget,
    ) -> Result<Chosen, BackupError> {
        let mut lists = 0;
        loop {
            let listed = self.catalog(cluster).await?;
            match Box::pin(self.choose_among(cluster, &listed, restore_target)).await {
                Err(error) if self.is_overtaken(cluster, &listed, &error, &mut lists).await => {}
                chosen => return chosen,
            }
        }
    }

    async fn choose_among(
        &self,
        cluster: &str,
        catalog: &BackupCatalog,
        restore_target: RestoreTarget,
    ) -> Result<Chosen, BackupError> {
        let Some(restore_point) = catalog.choose(restore_target)? else {
            let problem = match catalog.orphan_snapshots.first() {
                Some(orphan) => format!("the store has no complete backup of {cluster}: {orphan}"),
                None => {
                    format!("the store has no backup of {cluster}; check the name and the store")
                }
            };
            let file = self.unstored_backup(cluster).cloned();
            return file
                .map(|backup| self.stored(backup))
                .ok_or_else(|| not_recorded(problem, None));
        };
        let mut chosen = self.open_restore_point(catalog, &restore_point).await?;
        if let Some(earlier) =
            catalog.before_recorded_deletion(restore_target, &restore_point, &chosen.backup)
        {
            chosen = self.open_restore_point(catalog, &earlier).await?;
        }
        chosen.warnings = catalog.warnings(&chosen.backup, Some(restore_target));
        Ok(chosen)
    }

    async fn open_restore_point(
        &self,
        catalog: &BackupCatalog,
        restore_point: &RestorePoint<'_>,
    ) -> Result<Chosen, BackupError> {
        if let Some(recorded_range) = &restore_point.recorded_range {
            self.check_no_rival(catalog, recorded_range, Moment::Latest).await?;
            let target = Target::new(catalog, recorded_range, restore_point.revision);
            return Ok(Box::pin(self.fold_target(&target, None)).await?.into());
        }
        if let Some(newest) = catalog.recorded_ranges().first()
            && !catalog.recorded(&restore_point.backup.cluster).unusable.is_empty()
        {
            self.check_no_rival(catalog, newest, Moment::Latest).await?;
        }
        // A catalog corrects the revision of an empty etcd, but a reader needs the stored manifest.
        let stored = self.get(&restore_point.backup.cluster, restore_point.backup.id()).await?;
        let revision = stored.map_or(restore_point.revision, |stored| stored.revision);
        Ok(self.stored(Backup { revision, ..restore_point.backup.clone() }))
    }

    fn stored(&self, backup: Backup) -> Chosen {
        Chosen { store: self.clone(), backup, warnings: Vec::new(), recipe: None }
    }
}

impl From<LocalFold> for Chosen {
    fn from(LocalFold { store, backup, recipe }: LocalFold) -> Self {
        Self { store, backup, warnings: Vec::new(), recipe: Some(recipe) }
    }
}

impl fmt::Display for DataChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Backup(id) => write!(f, "the backup {}", id.escape_debug()),
            Self::At(moment) => write!(f, "the moment {moment}"),
        }
    }
}
