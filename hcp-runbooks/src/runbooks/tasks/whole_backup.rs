//! Backups of a whole hosted cluster: etcd, objects, machines, CAs and keys.

use futures_util::FutureExt as _;
use hcp_etcd::backup::{Attachment, Backup, BackupStore};
use kube::Client;

use crate::BackupGap;
use crate::runbooks::adapter::capture;
use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::error::{Fault, Stopped};
use crate::runbooks::data::location::{Location, Side};
use crate::runbooks::engine::step_loop;
use crate::runbooks::rules::contents;

/// Takes a backup from which [`recover`](crate::recover()) can rebuild `cluster`, such as `clusters/prod`.
///
/// The objects include Secrets, so the store must have `age` recipients. It needs no private key.
/// [`backup_gaps`] names what the backup lacks.
///
/// # Errors
/// [`Stopped`] as for [`cluster_objects`], or if etcd or the store fails.
pub async fn back_up_cluster(
    client: &Client,
    cluster: &str,
    store: &BackupStore,
) -> Result<Backup, Stopped> {
    let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
    let connections = Connections::new(&[client], location, store);
    let taking = async {
        let objects = attachment(&connections).await?;
        let etcd = connections.to(Side::Only, "").etcd().await?;
        Ok(store.take_with(cluster, &etcd, objects).await?)
    };
    taking.boxed().await.map_err(|fault: Fault| fault.describe(&connections.location))
}

/// Reads all that a whole backup has besides etcd, for `Backups::with_attachment`. Changes nothing.
///
/// # Errors
/// [`Stopped`] if a recovery would fail: the cluster is missing or being deleted, a runbook works on
/// it, or its encryption key is gone.
pub async fn cluster_objects(
    client: &Client,
    cluster: &str,
    store: &BackupStore,
) -> Result<Attachment, Stopped> {
    let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
    let connections = Connections::new(&[client], location, store);
    attachment(&connections).boxed().await.map_err(|fault| fault.describe(&connections.location))
}

/// Returns the parts of `cluster` that even a whole backup lacks. Changes nothing.
///
/// # Errors
/// [`Stopped`] if the `HostedCluster` cannot be read.
pub async fn backup_gaps(client: &Client, cluster: &str) -> Result<Vec<BackupGap>, Stopped> {
    let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
    let connections = Connections::without_store(&[client], location);
    step_loop::attempt(&connections, "", |views, now| contents::gaps(views.reader(Side::Only, now)))
        .await
        .map_err(|fault| fault.describe(&connections.location))
}

async fn attachment(connections: &Connections) -> Result<Attachment, Fault> {
    let (ids, gaps) = step_loop::attempt(connections, "", |views, now| {
        let reader = views.reader(Side::Only, now);
        Ok((contents::of_cluster(reader)?, contents::gaps(reader)?))
    })
    .await?;
    // A role from before hosts were saved must not stop the backups.
    for gap in gaps.iter().filter(|gap| matches!(gap, BackupGap::Hosts { .. })) {
        tracing::warn!(hosted_cluster = %connections.location.target, "{gap}");
    }
    capture::attachment(connections.to(Side::Only, ""), &ids).await
}
