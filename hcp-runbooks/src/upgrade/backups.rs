//! The backup before each step of a control plane.

use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::Access;
use kube::Client;
use tower::BoxError;

use crate::runbooks::back_up_cluster;
use crate::{Error, back_up_etcd};

/// The kind of backup that an upgrade takes, and its store.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Backups {
    /// Snapshots of etcd, and the way to its members.
    Etcd(BackupStore, Access),
    /// Whole backups. They also have the objects from which a recovery builds the cluster with its old release.
    Whole(BackupStore),
}

impl Backups {
    pub(super) async fn take(&self, client: &Client, cluster: &str) -> Result<Backup, BoxError> {
        match self {
            Self::Whole(store) => Ok(Box::pin(back_up_cluster(client, cluster, store)).await?),
            Self::Etcd(store, access) => {
                let backup = back_up_etcd(client, &cluster.parse()?, store, *access).await;
                // Callers downcast the cause to the errors of `hcp-etcd`.
                backup.map_err(|error| match error {
                    Error::Backup(error) => error.into(),
                    Error::Etcd(error) => error.into(),
                    other => other.into(),
                })
            }
        }
    }
}
