//! [`LocalFold`]: a recorded moment as a backup that is only on this machine.

use std::fs::File;
use std::sync::Arc;

use futures_util::stream::{self, BoxStream, StreamExt as _, TryStreamExt as _};
use hyper::body::Bytes;
use object_store::path::Path;

use super::BackupStore;
use super::fold::OldValues;
use super::target::Target;
use crate::backup::formats::error::not_recorded;
use crate::backup::formats::run::FoldRecipe;
use crate::backup::history::catalog::BackupCatalog;
use crate::backup::{Backup, BackupError, Moment};

/// A fold in a file without a name, which lasts as long as a clone of its `store`.
#[non_exhaustive]
#[derive(Debug, Clone)]
pub struct LocalFold {
    /// The original store, which also lists and reads this fold. It has no URL for it.
    pub store: BackupStore,
    /// The manifest. Its id depends only on the recorded history and the revision.
    pub backup: Backup,
    /// The input of [`BackupStore::fold_again`].
    pub recipe: FoldRecipe,
}

/// The files of a [`LocalFold`], or a snapshot that was opened as a file.
pub(super) struct Unstored {
    backup: Backup,
    recipe: Option<FoldRecipe>,
    snapshot: Arc<File>,
    /// The attachment, still encrypted.
    attachment: Bytes,
}

#[derive(Clone, Copy)]
enum Wanted<'a> {
    Moment(Moment),
    Again(&'a FoldRecipe),
}

impl BackupStore {
    /// Builds a point-in-time backup as [`fold`](Self::fold) does, but keeps the result in the
    /// scratch directory. Writes nothing to the store, so the store may be full or read-only, and
    /// no signing key is needed.
    ///
    /// # Errors
    /// The same as for `fold`.
    pub async fn fold_locally(
        &self,
        cluster: &str,
        moment: Moment,
    ) -> Result<LocalFold, BackupError> {
        Box::pin(self.fold_wanted(cluster, Wanted::Moment(moment))).await
    }

    /// Rebuilds a point-in-time backup that [`fold_locally`](Self::fold_locally) has built before,
    /// for example in another process. The result has the same id, keys, values and revisions. The
    /// digest can differ if the original source files are gone.
    ///
    /// # Errors
    /// [`BackupError::NotRecorded`] if its segments have expired, and the errors of
    /// [`fold`](Self::fold).
    pub async fn fold_again(
        &self,
        cluster: &str,
        recipe: &FoldRecipe,
    ) -> Result<LocalFold, BackupError> {
        match &self.unstored {
            Some(fold)
                if fold.recipe.as_ref() == Some(recipe) && fold.backup.cluster == cluster =>
            {
                Ok(LocalFold {
                    store: self.clone(),
                    backup: fold.backup.clone(),
                    recipe: recipe.clone(),
                })
            }
            _ => Box::pin(self.fold_wanted(cluster, Wanted::Again(recipe))).await,
        }
    }

    async fn fold_wanted(
        &self,
        cluster: &str,
        wanted: Wanted<'_>,
    ) -> Result<LocalFold, BackupError> {
        let mut lists = 0;
        loop {
            let listed = self.catalog(cluster).await?;
            match Box::pin(self.build_unstored(&listed, wanted)).await {
                Err(error) if self.is_overtaken(cluster, &listed, &error, &mut lists).await => {}
                built => return built,
            }
        }
    }

    async fn build_unstored(
        &self,
        catalog: &BackupCatalog,
        wanted: Wanted<'_>,
    ) -> Result<LocalFold, BackupError> {
        match wanted {
            Wanted::Moment(moment) => {
                let mut fold = self.fold_target(&self.target(catalog, moment).await?, None).await?;
                fold.backup.apply(catalog.acceptance);
                catalog.check_deletion_at(moment, &fold.backup).map(|()| fold)
            }
            Wanted::Again(recipe) => self.fold_target(&recipe.target(catalog)?, Some(recipe)).await,
        }
    }

    /// Folds a target on this machine. `earlier` is the recipe if this repeats a fold.
    pub(super) async fn fold_target(
        &self,
        target: &Target<'_>,
        earlier: Option<&FoldRecipe>,
    ) -> Result<LocalFold, BackupError> {
        let (mut backup, snapshot) = self.build(target, OldValues::Dropped).await?;
        let recipe = earlier.cloned().unwrap_or_else(|| FoldRecipe {
            chain: target.chain.id.name(),
            revision: target.revision,
            time: backup.time,
            base: backup.folded.as_ref().map(|fold| fold.base.clone()).unwrap_or_default(),
            whole: target.whole.map(|whole| whole.id().to_owned()),
        });
        let attachment = self.inherit_attachment(target, &mut backup).await?;
        // No stored file has such a name.
        let history = crc32c::crc32c(recipe.chain.as_bytes());
        backup.file = format!("fold-{}-{history:08x}.db", recipe.revision);
        backup.time = recipe.time;
        if let Some(imported) = &mut backup.imported {
            imported.at = recipe.time;
        }
        backup.format = backup.lowest_format();
        backup.unsaved_keys = self.unsaved(&backup);
        let attachment = attachment.unwrap_or_default().into();
        let fold = Unstored {
            backup: backup.clone(),
            recipe: Some(recipe.clone()),
            snapshot: Arc::new(snapshot.file),
            attachment,
        };
        Ok(LocalFold {
            store: Self { unstored: Some(Arc::new(fold)), ..self.clone() },
            backup,
            recipe,
        })
    }

    /// Returns a store that also lists and reads this verified snapshot.
    pub(super) fn showing(self, backup: Backup, snapshot: File) -> Self {
        let snapshot = Arc::new(snapshot);
        let file = Unstored { backup, recipe: None, snapshot, attachment: Bytes::new() };
        Self { unstored: Some(Arc::new(file)), ..self }
    }

    /// Returns the local fold of this cluster, if the store shows one.
    pub(super) fn unstored_backup(&self, cluster: &str) -> Option<&Backup> {
        Some(&self.unstored.as_ref()?.backup).filter(|backup| backup.cluster == cluster)
    }

    /// Returns the way to this backup, if the backup is the local fold.
    pub(in crate::backup) fn recipe_of(&self, backup: &Backup) -> Option<&FoldRecipe> {
        self.unstored.as_ref().filter(|fold| fold.backup.path() == backup.path())?.recipe.as_ref()
    }

    /// Returns the file of this backup, if the backup is the local fold.
    pub(super) fn unstored_snapshot(&self, backup: &Backup) -> Option<Arc<File>> {
        let fold = self.unstored.as_ref().filter(|fold| fold.backup.path() == backup.path())?;
        Some(Arc::clone(&fold.snapshot))
    }

    /// Returns the content of a file, if it belongs to the local fold.
    pub(super) fn unstored_pieces(
        &self,
        path: &Path,
    ) -> Option<BoxStream<'static, object_store::Result<Bytes>>> {
        let fold = self.unstored.as_ref()?;
        if *path == fold.backup.attachment_path() {
            return Some(stream::iter([Ok(fold.attachment.clone())]).boxed());
        } else if *path != fold.backup.path() {
            return None;
        }
        let failed = |error: std::io::Error| object_store::Error::Generic {
            store: "scratch directory",
            source: error.into(),
        };
        let pieces = super::kept::pieces(Arc::clone(&fold.snapshot), fold.backup.size);
        Some(pieces.map_err(failed).boxed())
    }
}

impl FoldRecipe {
    fn target<'a>(&self, catalog: &'a BackupCatalog) -> Result<Target<'a>, BackupError> {
        let mut target = match (catalog.recorded_range_of(self), catalog.unchanged_base_of(self)) {
            (Some(recorded_range), _) => Target::new(catalog, &recorded_range, self.revision),
            (None, Some(base)) => Target::of_backup(catalog, base),
            (None, None) => {
                let problem = format!("the store no longer has revision {}", self.revision);
                return Err(not_recorded(problem, None));
            }
        };
        target.bases.sort_by_key(|base| base.id() != self.base);
        target.whole = self.whole.as_ref().and_then(|id| {
            catalog.backups.iter().find(|backup| backup.id() == id).or(target.whole)
        });
        Ok(target)
    }
}
