//! Journeys beside the real HyperShift operator, control-plane-operator and Cluster API: `cargo xtask test --only hypershift`.
//!
//! A client writes through the hosted API all the time, and no address of a pod can be reached.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod bed;
mod etcd;
mod moves;
mod pools;
mod writer;

use futures_util::FutureExt as _;
use hcp_testkit::hypershift::ManagementCluster;

use bed::Bed;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn etcd_is_repaired_backed_up_and_restored() {
    let Some(bed) = Bed::start().boxed_local().await else { return };
    bed.run([
        ("a healthy cluster is dumped", etcd::dump_has_no_problem(&bed).boxed_local()),
        ("HyperShift repairs a member", etcd::hypershift_repairs(&bed).boxed_local()),
        ("all members are corrupt", etcd::restore_corrupt_members(&bed).boxed_local()),
        ("hcp repairs a member", etcd::hcp_repairs(&bed).boxed_local()),
        ("a blocked cluster is restored", etcd::restore_blocked_cluster(&bed).boxed_local()),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn a_pool_rolls_and_the_cluster_moves() {
    let Some(bed) = Bed::start().boxed_local().await else { return };
    let destination = ManagementCluster::start(&bed.cloud).boxed_local().await.unwrap();
    bed.run([
        ("a pool rolls", pools::roll(&bed).boxed_local()),
        ("a move is undone late", moves::undo_late(&bed, &destination).boxed_local()),
        ("the cluster moves", moves::finish(&bed, &destination).boxed_local()),
    ])
    .await;
}
