//! Keeps the decisions to accept a loss, and to accept one of two living branches.

use object_store::ObjectMeta;
use object_store::path::Path;
use serde::de::DeserializeOwned;
use tracing::warn;

use super::BackupStore;
use super::records::last_edition;
use crate::backup::formats::copies::ChosenClusters;
use crate::backup::formats::loss::Acceptance;
use crate::backup::formats::manifest::directory;
use crate::backup::formats::step::{self, ClockStep};
use crate::backup::{Backup, BackupError};
use crate::clock::{Clock as _, SystemClock};

impl BackupStore {
    /// Declares that etcd's current data is correct, although the store shows a data loss or
    /// the deletion of most keys. Restores then choose the newest data by default again. The last
    /// backup from before the loss is kept. You do not need to call this after a restore.
    ///
    /// # Errors
    /// [`BackupError`] if the store fails, has no backup of the cluster, or needs a signing key.
    pub async fn accept_loss(&self, cluster: &str) -> Result<(), BackupError> {
        self.signatures.check_writable()?;
        let catalog = Box::pin(self.catalog(cluster)).await?;
        let acceptance = catalog.accepting(SystemClock.now()).ok_or_else(|| {
            BackupError::Config(format!("the store has no backup of {cluster}; check the name"))
        })?;
        self.put_record(&acceptance_path(cluster), &acceptance).await
    }

    /// Declares that this backup is from the production etcd, when two etcd clusters are backed up
    /// under the same name. The other cluster then counts as [a copy](Backup::is_of_copy), whose
    /// backups no restore chooses by default. No backup is deleted.
    ///
    /// # Errors
    /// [`BackupError`] if the store fails, or needs a signing key.
    pub async fn accept_branch(&self, backup: &Backup) -> Result<(), BackupError> {
        self.signatures.check_writable()?;
        let cluster = &backup.cluster;
        let chosen = Box::pin(self.catalog(cluster)).await?.choosing(backup.cluster_id);
        self.put_record(&branch_path(cluster), &chosen).await
    }

    /// A damaged record chooses nothing, and the result names that record. Fails if another attempt
    /// may read the record.
    pub(super) async fn chosen_clusters(
        &self,
        cluster: &str,
        files: &[ObjectMeta],
    ) -> Result<ChosenClusters, BackupError> {
        let path = branch_path(cluster);
        match self.decision(&path, files).await {
            Ok(chosen) => Ok(chosen.unwrap_or_default()),
            Err(error) if error.is_retryable() => Err(error),
            Err(_) => {
                let unreadable = last_edition(&path, files).map(ToString::to_string);
                Ok(ChosenClusters { unreadable, ..ChosenClusters::default() })
            }
        }
    }

    /// Returns the last acceptance. One that cannot be read accepts nothing.
    pub(super) async fn acceptance(
        &self,
        cluster: &str,
        files: &[ObjectMeta],
    ) -> Option<Acceptance> {
        self.decision(&acceptance_path(cluster), files).await.ok()?
    }

    async fn decision<T: DeserializeOwned>(
        &self,
        path: &Path,
        files: &[ObjectMeta],
    ) -> Result<Option<T>, BackupError> {
        let Some(path) = last_edition(path, files) else { return Ok(None) };
        let read = self.record(path, files).await;
        read.inspect_err(|error| {
            warn!(%error, "the file in the backup store that records which data you \
                declared as production data with `backup accept` is unusable, so that decision \
                does not count; if this warning repeats, repeat that command");
        })
    }

    /// Returns the readable records of clock steps. Without them, a step back looks like a loss.
    pub(super) async fn clock_steps(&self, files: &[ObjectMeta]) -> Vec<ClockStep> {
        let mut steps = Vec::new();
        for file in files {
            if file.location.extension() == Some(step::EXTENSION) {
                // The catalog of the recording names a record that cannot be read.
                steps.extend(self.record::<ClockStep>(&file.location, files).await.ok().flatten());
            }
        }
        steps
    }

    /// Returns the newest backup that was taken of a running etcd, with this OpenShift id if there is one.
    pub(in crate::backup) async fn newest_taken(
        &self,
        cluster: &str,
        openshift_id: Option<&str>,
    ) -> Result<Option<Backup>, BackupError> {
        let backups = self.recent_listing(cluster, openshift_id).await?.backups;
        Ok(backups.into_iter().find(|backup| is_taken_of(backup, openshift_id)))
    }
}

/// Returns `true` for a backup of a running etcd, with this OpenShift id if there is one.
pub(super) fn is_taken_of(backup: &Backup, openshift_id: Option<&str>) -> bool {
    backup.imported.is_none()
        && !backup.is_of_copy()
        && !backup.is_from_future(SystemClock.now())
        && openshift_id.is_none_or(|id| backup.openshift_id.as_deref() == Some(id))
}

fn branch_path(cluster: &str) -> Path {
    directory(cluster).join("last.branch")
}

fn acceptance_path(cluster: &str) -> Path {
    directory(cluster).join("last.acceptance")
}
