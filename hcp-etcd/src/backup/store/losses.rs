//! Compares a new backup with what the store knows, and keeps the decision to accept a loss.

use object_store::ObjectMeta;
use object_store::path::Path;
use tracing::warn;

use super::BackupStore;
use super::objects::entry_of;
use crate::backup::formats::chain::Chain;
use crate::backup::formats::loss::Acceptance;
use crate::backup::formats::manifest::directory;
use crate::backup::formats::step::{self, ClockStep};
use crate::backup::{Backup, BackupError, Loss};
use crate::clock::{Clock as _, SystemClock};
use crate::grpc::Client;
use crate::grpc::feed::Hashed;

/// The store's knowledge of a cluster. Read it before etcd is asked: etcd then has all of it,
/// unless it has lost data.
pub(super) struct Past {
    previous: Backup,
    /// The chains, if the previous backup cannot tell its history from another one.
    chains: Vec<Chain>,
}

impl BackupStore {
    /// Accepts the present data of a cluster that has lost data, so that its newest backup is the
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
        Ok(backups.into_iter().find(|backup| {
            backup.imported.is_none()
                && !backup.is_from_future(SystemClock.now())
                && openshift_id.is_none_or(|id| backup.openshift_id.as_deref() == Some(id))
        }))
    }

    /// A backup needs no permission to list. Without one, only a later listing finds a loss.
    pub(super) async fn past(&self, cluster: &str, openshift_id: Option<&str>) -> Option<Past> {
        let reading = async {
            let Some(previous) = self.newest_taken(cluster, openshift_id).await? else {
                return Ok::<_, BackupError>(None);
            };
            let chains = match previous.born {
                Some(_) => Vec::new(),
                None => self.chains(cluster).await?.chains,
            };
            Ok(Some(Past { previous, chains }))
        };
        reading.await.unwrap_or_else(|error| {
            warn!(target: "hcp_etcd::unchecked", cluster, %error, "not checked whether etcd has lost data");
            None
        })
    }
}

impl Past {
    /// Returns the loss that a new backup comes after.
    pub(super) async fn loss_before(&self, new: &Backup, client: &Client) -> Option<Loss> {
        let previous = &self.previous;
        if new.is_restored_since(previous) {
            return None;
        } else if let Some(inherited) = previous.open_loss() {
            return Some(inherited.clone());
        }
        let own = self.chains.iter().filter(|chain| chain.has_base(previous));
        let end = own.flat_map(|chain| &chain.files).max_by_key(|file| file.last);
        let mut loss = Loss::after(previous);
        if let Some(end) = end.filter(|end| end.last > previous.revision) {
            (loss.time, loss.revision, loss.is_recorded) = (end.until, end.last, true);
        }
        let is_lost = new.lacks_data_of(previous)
            || new.revision < loss.revision
            || self.has_other_history(new, client).await;
        is_lost.then_some(loss)
    }

    /// An emptied etcd gets its old id again, and may have passed its old revision by now.
    async fn has_other_history(&self, new: &Backup, client: &Client) -> bool {
        let previous = &self.previous;
        let Some((old, now)) = previous.source().hash.zip(new.source().hash) else { return false };
        // `born` tells the histories of Kubernetes apart, and a hash costs a read of all keys.
        if previous.born.is_some() || previous.etcd_version != new.etcd_version {
            return false;
        }
        // The hash at the revision of a compaction changes with a restart of the member.
        let is_stable = u64::try_from(old.compact_revision) != Ok(old.revision);
        if old.compact_revision != now.compact_revision || !is_stable || old == now {
            return false;
        }
        let present = client.hash_via(&new.member, new.cluster_id, old.revision).await;
        matches!(present, Ok(Hashed::Hash(hash)) if old.is_comparable_with(&hash) && old != hash)
    }
}

fn acceptance_path(cluster: &str) -> Path {
    directory(cluster).join("last.acceptance")
}
