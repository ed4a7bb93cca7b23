//! The backup of a hosted cluster's etcd, by the name of the cluster.

use hcp_core::ClusterName;
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::{Access, HostedEtcd, KubeError};
use kube::Client;

use crate::Error;

/// Takes a verified snapshot of the etcd of a hosted cluster, and puts it into a store.
///
/// ```no_run
/// # use hcp_runbooks as hcp;
/// # async fn example(client: hcp::kube::Client) -> Result<(), Box<dyn std::error::Error>> {
/// use hcp::etcd::{backup::BackupStore, kube::Access};
///
/// let store = BackupStore::directory("/backups")?;
/// let backup = hcp::back_up_etcd(&client, &"clusters/prod".parse()?, &store, Access::Auto).await?;
/// println!("{backup}");
/// # Ok(()) }
/// ```
///
/// [`back_up_cluster`](crate::runbooks::back_up_cluster) also saves the objects that a recovery
/// needs. It is safe to drop the future at any time.
///
/// # Errors
/// [`Error::Etcd`] if the members are not found, and [`Error::Backup`] if they or the store fail.
pub async fn back_up_etcd(
    client: &Client,
    cluster: &ClusterName,
    store: &BackupStore,
    access: Access,
) -> Result<Backup, Error> {
    let etcd =
        HostedEtcd::of_cluster(client, &cluster.control_plane_namespace(), cluster.name()).await?;
    let members = etcd.with_access(access).client().map_err(KubeError::from)?;
    Ok(store.take(&cluster.to_string(), &members).await?)
}
