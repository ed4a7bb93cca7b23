//! Reads what is too expensive to keep for all clusters: older backups, the actions of other replicas, and why pools wait.

mod pools;

use std::cmp::Reverse;
use std::time::Duration;

use hcp_etcd::backup::{BackupStore, Listing};
use kube::Client;
use tokio::time::timeout;
use tracing::warn;

use super::actions::{self, RECENT};
use super::cluster::Cluster;
use super::status::ClusterStatus;
use crate::causes::causes;

/// The page must also appear while the API server or the store is down.
const PATIENCE: Duration = Duration::from_secs(3);

/// Adds the details that can be read in time.
pub(super) async fn add(
    status: &mut ClusterStatus,
    cluster: &Cluster,
    client: &Client,
    store: Option<&BackupStore>,
) {
    let listing = async {
        let (Some(known), Some(store)) = (&mut status.backups, store) else { return };
        match backups(store, cluster, PATIENCE).await {
            Ok(listing) => {
                if let Some(flaws) = flaws(&listing) {
                    known.summary =
                        format!("{}; {}", known.summary, crate::dump::redact::text(&flaws));
                }
                known.list = listing.backups;
            }
            Err(problem) => {
                known.summary = format!(
                    "{}; the others cannot be listed: {}",
                    known.summary,
                    crate::dump::redact::text(&problem)
                );
            }
        }
    };
    let pools = Box::pin(pools::add(&mut status.node_pools, cluster, client));
    let ((), (), events) =
        tokio::join!(listing, pools, timeout(PATIENCE, actions::read(client, cluster)));
    pools::add_problems(status);
    let Ok(Ok(mut others)) = events else {
        return warn!(cluster = cluster.id, "Events cannot be listed, so actions may be missing");
    };
    others.retain(|action| !status.actions.contains(action));
    status.actions.extend(others);
    status.actions.sort_by_key(|action| Reverse(action.time));
    status.actions.truncate(RECENT);
}

/// Returns the listing of a cluster, without the backups of another cluster with the same name.
pub(super) async fn backups(
    store: &BackupStore,
    cluster: &Cluster,
    limit: Duration,
) -> Result<Listing, String> {
    let listing = timeout(limit, store.listing(&cluster.id))
        .await
        .map_err(|_| "the store does not answer")?;
    let mut listing = listing.map_err(|error| causes(&error))?;
    listing.backups.retain(|backup| backup.may_be_of(cluster.openshift_id.as_deref()));
    Ok(listing)
}

/// Returns the words for the entries of a store that cannot be trusted, if it has any.
pub(super) fn flaws(listing: &Listing) -> Option<String> {
    let first = listing.flawed.first()?;
    Some(match listing.flawed.len() - 1 {
        0 => first.to_string(),
        more => format!("{first}; {more} more entries of the store have a flaw"),
    })
}
