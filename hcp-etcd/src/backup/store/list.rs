//! Finds the backups among the files of a cluster.

use std::cmp::Reverse;

use futures_util::{FutureExt, StreamExt, stream};
use object_store::ObjectMeta;
use object_store::path::Path;
use tracing::warn;

use crate::backup::manifest::{StoredFile, id_of, stem_of};
use crate::backup::{Backup, BackupError};
use crate::clock::{Clock, SystemClock};

use super::BackupStore;

/// The files of a cluster.
pub(in crate::backup) struct Found {
    pub(super) files: Vec<ObjectMeta>,
    /// The backups, the newest first.
    pub(in crate::backup) backups: Vec<Backup>,
    /// The manifests that cannot be used, or whose snapshot is missing or incomplete.
    unusable: Vec<Path>,
    /// The reason why a manifest cannot be used.
    error: Option<BackupError>,
    /// The manifests of a newer format. They are unusable, too.
    newer: Vec<String>,
}

impl Found {
    /// Returns `true` if there is a manifest with this name, even if it cannot be used.
    pub(in crate::backup) fn has_manifest(&self, stem: &str) -> bool {
        let mut files = self.files.iter().map(|file| &file.location);
        files.any(|file| file.extension() == Some("json") && stem_of(file) == Some(stem))
    }

    /// Returns `true` if there are backups of several OpenShift clusters.
    pub(in crate::backup) fn has_clusters(&self) -> bool {
        let mut ids = self
            .backups
            .iter()
            .filter(|backup| backup.imported.is_none())
            .filter_map(|backup| backup.openshift_id.as_ref());
        let first = ids.next();
        ids.any(|id| Some(id) != first)
    }

    /// Returns `true` if an unusable manifest has the name of this backup.
    pub(super) fn is_spoilt(&self, stem: &str) -> bool {
        self.unusable.iter().any(|manifest| stem_of(manifest) == Some(stem))
    }
}

impl BackupStore {
    /// Returns the backups of a cluster, newest first. A backup with a missing or incomplete snapshot does not count. A
    /// backup from the future comes last, because a clock was wrong. Backups of a newer format are left out: see
    /// [`list_newer_formats`](Self::list_newer_formats).
    ///
    /// # Errors
    /// [`BackupError::Manifest`] if a manifest is damaged, or belongs to another cluster. It may be that of the newest
    /// backup.
    pub async fn list(&self, cluster: &str) -> Result<Vec<Backup>, BackupError> {
        let found = self.find(cluster).await?;
        found.error.map_or(Ok(found.backups), Err)
    }

    /// Returns the backup with this [id](Backup::id), or with this name or path of its snapshot.
    ///
    /// # Errors
    /// As [`list`](Self::list).
    pub async fn get(&self, cluster: &str, id: &str) -> Result<Option<Backup>, BackupError> {
        Ok(self.list(cluster).await?.into_iter().find(|backup| backup.id() == id_of(id)))
    }

    /// Returns the names of the manifests that only a newer version of this crate can read, newest first. If there are any, the
    /// first backup of [`list`](Self::list) may not be the newest one. [`prune`](Self::prune) leaves their files alone.
    ///
    /// # Errors
    /// [`BackupError`] if the store fails.
    pub async fn list_newer_formats(&self, cluster: &str) -> Result<Vec<String>, BackupError> {
        let mut newer = self.find(cluster).await?.newer;
        newer.sort_by(|a, b| b.cmp(a));
        Ok(newer)
    }

    /// Finds the backups of a cluster, even if some are damaged.
    pub(in crate::backup) async fn find(&self, cluster: &str) -> Result<Found, BackupError> {
        let files = self.files(cluster).await?;
        let manifests = files.iter().map(|file| &file.location);
        let manifests = manifests.filter(|f| f.extension() == Some("json") && stem_of(f).is_some());
        let read = |path: &Path| {
            let path = path.clone();
            async move { (self.manifest(path.clone()).await, path) }
        };
        // Collected and boxed, because the compiler otherwise cannot prove that the future is `Send`.
        let reading: Vec<_> = manifests.map(|path| read(path).boxed()).collect();
        let read: Vec<_> = stream::iter(reading).buffer_unordered(8).collect().await;

        let (mut backups, mut unusable, mut problem) = (Vec::new(), Vec::new(), None);
        let mut newer = Vec::new();
        for (manifest, path) in read {
            match manifest {
                Ok(Some(backup)) if is_complete(&backup.snapshot_file(), &files) => {
                    backups.push(self.without_lost_attachment(backup, &files));
                }
                // The store may have lost it only for a moment.
                Ok(_) => unusable.push(path),
                Err(error) => {
                    warn!(%error, "this backup does not count");
                    unusable.push(path);
                    match error {
                        BackupError::NewerFormat { object, .. } => newer.push(object),
                        error => problem = Some(error),
                    }
                }
            }
        }
        let now = SystemClock.now();
        backups.sort_by_key(|backup: &Backup| Reverse((!backup.is_from_future(now), backup.time)));
        Ok(Found { files, backups, unusable, error: problem, newer })
    }

    /// Returns the backup without its attachment if that is lost. The snapshot is still of use.
    fn without_lost_attachment(&self, mut backup: Backup, files: &[ObjectMeta]) -> Backup {
        if backup.attachment_file().is_some_and(|file| !is_complete(&file, files)) {
            backup.attachment = None;
            backup.unsaved_keys = self.unsaved(&backup);
        }
        backup
    }
}

/// Returns `true` if the file is among the listed ones, with its whole length.
fn is_complete(file: &StoredFile, listed: &[ObjectMeta]) -> bool {
    let is_complete =
        listed.iter().any(|found| found.location == file.path && found.size == file.size);
    if !is_complete {
        warn!(file = %file.path, "missing or cut; this file of a backup does not count");
    }
    is_complete
}
