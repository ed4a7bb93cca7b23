//! [`DataChoice`]: the data that a restore asks for.

use std::fmt;

use super::{BackupStore, FoldRecipe, LocalFold};
use crate::backup::formats::error::not_recorded;
use crate::backup::{Backup, BackupError, Moment};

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
    /// Finds a backup, or folds a moment on this machine. Writes nothing to the store.
    ///
    /// # Errors
    /// [`BackupError::DataLost`] for [`Moment::Latest`] after a loss, [`BackupError::NotRecorded`]
    /// if the store lacks the data, and the errors of [`fold`](Self::fold).
    pub async fn choose(&self, cluster: &str, choice: &DataChoice) -> Result<Chosen, BackupError> {
        let stored = |backup| Chosen { store: self.clone(), backup, recipe: None };
        let moment = match choice {
            DataChoice::Backup(id) => {
                let missing = || {
                    not_recorded(
                        format!("the store has no backup {id:?} of {cluster}; list its backups"),
                        None,
                    )
                };
                return self.get(cluster, id).await?.map(stored).ok_or_else(missing);
            }
            DataChoice::At(moment) => *moment,
        };
        if choice.wants_newest()
            && let Some(backup) = Box::pin(self.unsurpassed(cluster, moment)).await?
        {
            return Ok(stored(backup));
        }
        Ok(self.fold_locally(cluster, moment).await?.into())
    }

    /// Returns the newest backup for this moment, or `None` if a recording has later changes.
    async fn unsurpassed(
        &self,
        cluster: &str,
        moment: Moment,
    ) -> Result<Option<Backup>, BackupError> {
        let mut listing = self.listing(cluster).await?;
        let coverage = self.coverage(cluster).await?.for_moment(moment);
        if let (Moment::LastGood, Err(BackupError::DataLost(loss))) = (moment, listing.newest()) {
            listing.backups.retain(|backup| backup.time <= loss.time);
        }
        let missing = || {
            not_recorded(
                format!("the store has no backup of {cluster}; check the name and the store"),
                None,
            )
        };
        let newest = listing.newest()?.ok_or_else(missing)?;
        let recorded = coverage.recorded(cluster);
        // The fold names the recorded files that cannot be used.
        let is_enough = recorded.newer_than(newest).is_none() && recorded.unusable.is_empty();
        Ok(is_enough.then(|| newest.clone()))
    }
}

impl From<LocalFold> for Chosen {
    fn from(LocalFold { store, backup, recipe }: LocalFold) -> Self {
        Self { store, backup, recipe: Some(recipe) }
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
