//! The checks of a plan on a host that compare the new cluster with the old members and their data.

use super::data_dir::HostOptions;
use super::host_place::{peer_url_of, running_original, serving_majority};
use super::{RestoreRequest, Review, Run, Source};
use crate::backup::formats::settings::members_checksum;
use crate::backup::{BackupError, BackupStore, DataWarning, RestoreRefusal, Survivor};
use crate::snapshot::SnapshotContents;
use crate::snapshot::compare::latest_revision;
use crate::topology::{EtcdUrl, MemberName};

/// Returns the peer URLs of an old cluster that runs beside the new `members`. Returns `None` if the
/// newest backup has those members, because a restore onto the production is no copy.
pub(super) async fn original_beside(
    store: &BackupStore,
    cluster: &str,
    clusters: Vec<Vec<EtcdUrl>>,
    members: &[(MemberName, EtcdUrl)],
) -> Result<Option<Vec<String>>, BackupError> {
    let probed = members.to_vec();
    let found = store.blocking(move || Ok(running_original(&clusters, &probed))).await?;
    if found.is_none() {
        return Ok(None);
    }
    let checksum = members_checksum(members.iter().map(|(name, url)| (name, url)));
    let newest = Box::pin(store.newest_taken(cluster, None)).await.ok().flatten();
    Ok(found.filter(|_| newest.is_none_or(|backup| backup.members() != Some(checksum))))
}

/// Returns the refusal for a `member` that runs. It says whether `own` can be replaced instead.
pub(super) async fn still_running(
    store: &BackupStore,
    request: &RestoreRequest,
    source: &Source,
    own: &MemberName,
    member: MemberName,
) -> BackupError {
    if request.is_copy {
        return RestoreRefusal::CopyAddressInUse { member }.into();
    }
    let old = source.snapshot.members.clone();
    let own = own.clone();
    match store.blocking(move || Ok(serving_majority(&old, &own))).await {
        Ok(serving) => RestoreRefusal::Running { member, serving }.into(),
        Err(error) => error,
    }
}

/// Refuses if the data directory has the data of another name, or newer data than the run with this
/// id and first revision.
pub(super) async fn review_old_data(
    store: &BackupStore,
    review: &mut Review<'_>,
    host: &HostOptions,
    run: String,
    first_revision: u64,
) -> Result<(), BackupError> {
    let database = host.database();
    let file = database.clone();
    match store.blocking(move || Ok(latest_revision(&file))).await? {
        Ok(revision) if host.run.is_some() && revision > first_revision => {
            return Err(RestoreRefusal::RunIsOlder { run }.into());
        }
        Ok(revision) => {
            if let Some(id) = host.cluster_id() {
                Box::pin(review.check_name(&host.member, id, Some(&database))).await?;
            }
            let survivor = Survivor { member: host.member.clone(), revision };
            review.check_member(survivor, Some(&database)).await?;
        }
        Err(error) => review.not_compared(host.member.as_str(), &error),
    }
    Ok(())
}

/// Returns the peer URLs of the clusters that may still run: that of the data, and that of the last restore.
pub(super) fn old_clusters(
    snapshot: &SnapshotContents,
    last: Option<Vec<(MemberName, EtcdUrl)>>,
) -> Vec<Vec<EtcdUrl>> {
    let mut clusters = vec![snapshot.members.iter().filter_map(peer_url_of).collect()];
    clusters.extend(last.map(|members| members.into_iter().map(|(_, url)| url).collect()));
    clusters
}

pub(super) fn dropped_urls(source: &Source, run: &Run) -> Option<DataWarning> {
    let mut peer_urls = Vec::new();
    for old in &source.snapshot.members {
        if run.members.iter().any(|(_, url)| peer_url_of(old).as_ref() == Some(url)) {
            peer_urls.extend(old.peer_urls.iter().skip(1).cloned());
        }
    }
    (!peer_urls.is_empty()).then_some(DataWarning::PeerUrlsDropped { peer_urls })
}
