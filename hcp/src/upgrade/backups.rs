//! The backup before each step of a control plane.

use hcp_core::control_plane_namespace;
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::{Access, HostedEtcd};
use kube::Client;
use tower::BoxError;

use crate::runbooks::back_up_cluster;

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
        Ok(match self {
            Self::Whole(store) => Box::pin(back_up_cluster(client, cluster, store)).await?,
            Self::Etcd(store, access) => {
                let (namespace, name) = cluster.split_once('/').unwrap_or_default();
                let namespace = control_plane_namespace(namespace, name)?;
                let etcd = HostedEtcd::of_namespace(client, &namespace).await?;
                store.take(cluster, &etcd.with_access(*access).client()?).await?
            }
        })
    }
}
