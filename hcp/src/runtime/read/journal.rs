//! Reads the journal of a cluster's restore, move or recovery.

use hcp_runbooks::internal::journal::JOURNAL_LEASE;
use kube::{Api, Client};

use crate::runtime::Error;
use crate::runtime::cluster::Cluster;
use crate::runtime::status::unfinished_run::UnfinishedRun;

pub(crate) async fn read(
    client: &Client,
    cluster: &Cluster,
) -> Result<Option<Box<UnfinishedRun>>, Error> {
    let leases = Api::namespaced(client.clone(), &cluster.control_plane);
    let lease = Box::pin(leases.get_opt(JOURNAL_LEASE)).await?;
    Ok(lease.and_then(|lease| UnfinishedRun::of(&lease, &cluster.id)).map(Box::new))
}
