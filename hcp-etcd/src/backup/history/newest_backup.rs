//! [`Listing::newest`]: the default of a restore, for a caller who needs a stored backup.

use super::catalog::BackupCatalog;
use super::restore_point::RestoreTarget;
use crate::backup::{Backup, BackupError, Listing};

impl Listing {
    /// Returns the newest backup, or `None` if the store has no manifest for the cluster. Until a
    /// restored cluster has a backup, this is the backup from which it was restored.
    ///
    /// The backup lacks the changes that were recorded after it. For the newest *data*, call
    /// [`BackupStore::choose`](crate::backup::BackupStore::choose).
    ///
    /// # Errors
    /// The [doubt](crate::backup::BackupStore::doubt) that the manifests show. A person must then
    /// name a backup.
    pub fn newest(&self) -> Result<Option<&Backup>, BackupError> {
        let mut restores = self.restores.clone();
        for run in &mut restores {
            // A listing has no recordings, so a fold counts as its base.
            if let Some(recipe) = run.recipe.take() {
                run.backup = recipe.base;
            }
        }
        let catalog = BackupCatalog {
            flawed: self.flawed.clone(),
            acceptance: self.acceptance,
            chosen: self.chosen.clone(),
            restores,
            ..BackupCatalog::default()
        };
        let catalog = catalog.with_backups(self.backups.clone());
        let Some(newest) = catalog.choose_by_manifests(RestoreTarget::LATEST)? else {
            return Ok(None);
        };
        Ok(self.backups.iter().find(|backup| backup.file == newest.backup.file))
    }
}
