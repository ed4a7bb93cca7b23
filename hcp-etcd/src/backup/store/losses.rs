//! Keeps the decision to accept a loss.

use object_store::ObjectMeta;
use object_store::path::Path;
use tracing::warn;

use super::BackupStore;
use super::objects::entry_of;
use crate::backup::formats::loss::Acceptance;
use crate::backup::formats::manifest::directory;
use crate::backup::formats::step::{self, ClockStep};
use crate::backup::{Backup, BackupError};
use crate::clock::{Clock as _, SystemClock};

impl BackupStore {
    /// Accepts the present data of a cluster after a loss or a mass deletion, so that its newest backup is the
    /// default again. The last backup from before the loss stays. A restore needs no such call.
    ///
    /// # Errors
    /// [`BackupError`] if the store fails, has no backup of the cluster, or needs a signing key.
    pub async fn accept_loss(&self, cluster: &str) -> Result<(), BackupError> {
        self.signatures.check_writable()?;
        let newest = self.newest_taken(cluster, None).await?.ok_or_else(|| {
            BackupError::Config(format!("it has no backup of {cluster}; check the name"))
        })?;
        let acceptance = Acceptance { until: newest.time, at: SystemClock.now() };
        self.put_record(&acceptance_path(cluster), &acceptance).await
    }

    /// Returns the last acceptance. One that cannot be read accepts nothing.
    pub(super) async fn acceptance(
        &self,
        cluster: &str,
        files: &[ObjectMeta],
    ) -> Option<Acceptance> {
        let path = acceptance_path(cluster);
        entry_of(&path, files)?;
        let read = self.record(&path, files).await;
        read.inspect_err(|error| warn!(%error, "this record of an accepted data loss is unusable, and is ignored"))
            .ok()?
    }

    /// Returns the readable records of clock steps. Without them, a step back looks like a loss.
    pub(super) async fn clock_steps(&self, files: &[ObjectMeta]) -> Vec<ClockStep> {
        let mut steps = Vec::new();
        for file in files {
            if file.location.extension() == Some(step::EXTENSION) {
                // The coverage of the recording names a record that cannot be read.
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
        && !backup.is_from_future(SystemClock.now())
        && openshift_id.is_none_or(|id| backup.openshift_id.as_deref() == Some(id))
}

fn acceptance_path(cluster: &str) -> Path {
    directory(cluster).join("last.acceptance")
}
