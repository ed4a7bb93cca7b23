//! The annotations with which a controller remembers what the objects cannot show.
//!
//! Each holds an image. They are not part of the record, so that a person can remove one.

use hcp_core::upgrade::{Cluster, Step};
use kube::api::ObjectMeta;

use super::gitops::pool_of;

/// The release that has failed on a `HostedCluster` or a `NodePool`.
pub(super) const FAILED: &str = "hcp/upgrade-failed";
/// The release for which a `HostedCluster` was backed up, and that now waits for a commit.
pub(super) const HANDED_OVER: &str = "hcp/upgrade-handed-over";

pub(super) fn read<'a>(metadata: &'a ObjectMeta, mark: &str) -> Option<&'a str> {
    metadata.annotations.as_ref()?.get(mark).map(String::as_str)
}

/// Returns `true` if the object of a step has this mark for the image of the step.
pub(super) fn is_on(mark: &str, cluster: &Cluster<'_>, step: &Step) -> bool {
    let metadata = match pool_of(cluster, step) {
        Some(pool) => Some(&pool.metadata),
        None => cluster.hosted_cluster.ok().map(|object| &object.metadata),
    };
    metadata.and_then(|metadata| read(metadata, mark)) == Some(&step.image)
}
