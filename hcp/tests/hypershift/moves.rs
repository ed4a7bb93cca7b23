//! Moves of a cluster with a Replace pool and an InPlace pool, between operators with `--registry-overrides`.

use hcp::etcd::kube::VolumeKeeper;
use hcp::runbooks::{MoveChoices, Request, RunOptions};
use hcp_testkit::hypershift::{CONTROL_PLANE, ManagementCluster};
use kube::ResourceExt as _;
use kube::api::ListParams;
use tokio_util::sync::CancellationToken;

use crate::bed::{Bed, HYPERSHIFT, PROD, until};
use crate::requests::RequestExt as _;
use crate::writer::Writer;

/// The process dies in step 12, when the destination serves and has the machines.
pub(crate) async fn undo_late(bed: &Bed, destination: &ManagementCluster) {
    let old = bed.management.hosted_client().await.unwrap();
    let new = bed.management.hosted_client_at(destination).await.unwrap();
    let writer = Writer::start(&[&old, &new]).await;
    let instances = bed.cloud.log();
    let dies = CancellationToken::new();
    let killer = dies.clone();
    let run = request(bed, destination).run(move |progress| {
        eprintln!("{progress}");
        // The run may have heard all nodes while it waited for their pools.
        let waits = ["heartbeat-missing", "network-restarts"];
        if progress.number == 12 && progress.reason.is_some_and(|wait| waits.contains(&wait.id)) {
            killer.cancel();
        }
    });
    tokio::select! {
        ended = run => unreachable!("the move has not waited for the nodes: {ended:?}"),
        () = dies.cancelled() => {}
    }
    writer.wait_for_more().await;
    request(bed, destination).undo(true).run(|progress| eprintln!("{progress}")).await.unwrap();
    assert_eq!(writer.lost_by(&old).await, [].into());
    assert_rolled_is_only_on(&bed.management, destination).await;
    assert_eq!(bed.cloud.log(), instances);
}

pub(crate) async fn finish(bed: &Bed, destination: &ManagementCluster) {
    let old = bed.management.hosted_client().await.unwrap();
    let new = bed.management.hosted_client_at(destination).await.unwrap();
    let writer = Writer::start(&[&old, &new]).await;
    let instances = bed.cloud.log();
    let keeper = VolumeKeeper::new(bed.client());
    keeper.reconcile().await.unwrap();
    request(bed, destination).run(|progress| eprintln!("{progress}")).await.unwrap();
    assert_eq!(writer.lost_by(&new).await, [].into());
    assert_rolled_is_only_on(destination, &bed.management).await;
    assert_eq!(bed.cloud.log(), instances);

    let volumes = bed.management.objects("", "v1", "PersistentVolume");
    let count = async || volumes.list(&ListParams::default()).await.unwrap().items.len();
    assert_eq!(count().await, 3);
    until("no volume on the source", async || {
        keeper.reconcile().await.is_ok() && count().await == 0
    })
    .await;
}

fn request(bed: &Bed, destination: &ManagementCluster) -> Request<MoveChoices> {
    hcp::move_cluster(&bed.client(), &destination.env().client(), PROD, &bed.store)
        .options(RunOptions::default().with_store_ca(bed.ca()))
        .choices(MoveChoices::default().without_whole_backup(true))
}

/// Also checks that a pool that has rolled to the mirror keeps its configuration.
pub(crate) async fn assert_rolled_is_only_on(side: &ManagementCluster, other: &ManagementCluster) {
    assert_is_only_on(side, other).await;
    let pool = side.objects("clusters", HYPERSHIFT, "NodePool").get("workers").await.unwrap();
    assert_eq!(pool.annotations().get("hypershift.openshift.io/canonical-data-plane-images"), None);
}

pub(crate) async fn assert_is_only_on(side: &ManagementCluster, other: &ManagementCluster) {
    side.wait_settled().await.unwrap();
    assert!(
        other
            .objects("clusters", HYPERSHIFT, "HostedCluster")
            .get_opt("prod")
            .await
            .unwrap()
            .is_none()
    );
    assert!(other.objects("", "v1", "Namespace").get_opt(CONTROL_PLANE).await.unwrap().is_none());
}
