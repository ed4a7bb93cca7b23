//! Journeys beside the real HyperShift operator, control-plane-operator and Cluster API: `cargo xtask test --only hypershift`.
//!
//! A client writes through the hosted API all the time, and no address of a pod can be reached.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

#[path = "../age_keys/mod.rs"]
mod age_keys;
mod agent;
mod bed;
mod commands;
#[path = "../ctl/mod.rs"]
mod ctl;
mod data_plane;
mod disasters;
mod etcd;
#[path = "../healthy_moment/mod.rs"]
mod healthy_moment;
mod hub;
mod incidents;
mod interference;
mod kubevirt;
mod life;
mod lived_in;
mod metrics;
mod moments;
mod moves;
mod on_premises;
mod pools;
mod remedies;
#[path = "../requests/mod.rs"]
mod requests;
mod rescue;
#[path = "../scraped/mod.rs"]
mod scraped;
mod stalls;
mod standby;
mod surroundings;
mod upgrades;
mod writer;

use futures_util::FutureExt as _;
use hcp_testkit::hypershift::{Cloud, ManagementCluster, Platform, isolate};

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

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn a_cluster_survives_its_members_and_its_management_cluster() {
    let Some(isolated) = isolate().unwrap() else { return };
    let cloud = Cloud::start(isolated).await.unwrap();
    // The first cluster has the webhook for both, so it must be the one that survives.
    let destination = ManagementCluster::start(&cloud).boxed_local().await.unwrap();
    let source = ManagementCluster::start(&cloud).boxed_local().await.unwrap();
    source.create_cluster().boxed_local().await.unwrap();
    let directory = tempfile::tempdir().unwrap();
    let store = age_keys::reading(directory.path());
    disasters::restore_from_survivor(&source, &store).boxed_local().await;
    let secrets = disasters::back_up(&source, &destination, &age_keys::writing(directory.path()))
        .boxed_local()
        .await;
    drop(source);
    disasters::recover(&destination, &cloud, &store, &secrets).boxed_local().await;
    disasters::recover_deleted(&destination, &cloud, &store, &secrets).boxed_local().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn clusters_are_upgraded() {
    let Some(bed) = Bed::without_cluster().boxed_local().await else { return };
    upgrades::install(&bed.management).boxed_local().await;
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    bed.run([
        ("no finding", incidents::none(&bed, &ctl).boxed_local()),
        (
            "two minor versions",
            incidents::none_during(&bed, upgrades::two_minor_versions(&bed, &ctl)).boxed_local(),
        ),
        ("a canary fails", upgrades::a_canary_fails(&bed, &ctl).boxed_local()),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn hcpctl_looks_after_a_cluster() {
    let Some(bed) = Bed::start().boxed_local().await else { return };
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    bed.run([
        ("a healthy cluster", commands::look(&bed, &ctl).boxed_local()),
        ("a pause", commands::pause(&bed, &ctl).boxed_local()),
        ("the inside is dumped", data_plane::dump_inside(&ctl).boxed_local()),
        ("to zero and back", data_plane::to_zero_and_back(&bed, &ctl).boxed_local()),
        ("backups are read", commands::read_backups(&bed, &ctl).boxed_local()),
        ("all members are corrupt", commands::restore(&bed, &ctl).boxed_local()),
        (
            "the restore has left Events",
            data_plane::has_events(&bed, &["RestoreStarted", "RestoreFinished"]).boxed_local(),
        ),
        ("a member is repaired", commands::repair(&bed, &ctl).boxed_local()),
        ("one member survives", commands::salvage(&bed, &ctl).boxed_local()),
        ("a pool rolls", commands::roll(&bed, &ctl).boxed_local()),
        ("a move and a recovery", commands::move_and_recover(&bed, &ctl).boxed_local()),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn hcpctl_works_when_hypershift_has_acted_first() {
    let Some(bed) = Bed::start().boxed_local().await else { return };
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    bed.run([
        ("HyperShift repairs a member", interference::hypershift_repairs(&bed, &ctl).boxed_local()),
        ("a blocked cluster", interference::restore_blocked_cluster(&bed, &ctl).boxed_local()),
        ("a deleted cluster", interference::recover_deleted(&bed, &ctl).boxed_local()),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn bare_metal_with_4_15() {
    let Some(bed) = Bed::of(Platform::Agent, "4.15.40").boxed_local().await else { return };
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    let other = bed.add_side().await;
    bed.run([
        ("a pause", on_premises::pause(&bed, &ctl).boxed_local()),
        ("a member is repaired", commands::repair(&bed, &ctl).boxed_local()),
        ("a restore", on_premises::restore(&bed, &ctl).map(drop).boxed_local()),
        ("a move is undone late", agent::undo_late(&bed, &ctl, &other).boxed_local()),
        ("a move", agent::move_cluster(&bed, &ctl, &other).boxed_local()),
        ("a recovery", agent::recover(&bed, &ctl, &other).boxed_local()),
        ("a scale-up", agent::scale_up(&bed, &ctl).boxed_local()),
        ("a clean-up", agent::clean_up(&bed, &ctl, &other).boxed_local()),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn runs_are_rescued_by_hand_on_bare_metal_with_4_15() {
    rescue_by_hand(Platform::Agent, "4.15.40").boxed_local().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn runs_are_rescued_by_hand_on_aws_with_4_21() {
    rescue_by_hand(Platform::Aws, "4.21.5").boxed_local().await;
}

async fn rescue_by_hand(platform: Platform, version: &str) {
    let Some(bed) = Bed::of(platform, version).boxed_local().await else { return };
    let other = bed.add_side().await;
    let mut ctl = ctl::Ctl::of_two(bed.management.env(), other.env());
    // The page imports one encrypted backup among the plain ones.
    ctl.variables.push(("HCP_UNENCRYPTED", "1".to_owned()));
    bed.run([
        ("a restore", rescue::of_a_restore(&bed, &ctl).boxed_local()),
        (
            "a move keeps the source",
            rescue::keep_source(&bed, &ctl, &other, platform).boxed_local(),
        ),
        (
            "a move keeps the destination",
            rescue::keep_destination(&bed, &ctl, &other).boxed_local(),
        ),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn kubevirt_on_a_third_cluster_with_4_18() {
    let Some(bed) = Bed::of(Platform::KubeVirtExternal, "4.18.20").boxed_local().await else {
        return;
    };
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    bed.run([
        ("no finding", incidents::none(&bed, &ctl).boxed_local()),
        ("a pause", on_premises::pause(&bed, &ctl).boxed_local()),
        ("a pool rolls", commands::serve_rolls(&bed, &ctl).boxed_local()),
        ("a move and a recovery", kubevirt::move_and_recover(&bed, &ctl).boxed_local()),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn kubevirt_on_the_management_cluster() {
    let Some(bed) = Bed::of(Platform::KubeVirt, "4.22.1").boxed_local().await else { return };
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    let other = bed.add_side().await;
    bed.run([
        ("no finding", incidents::none(&bed, &ctl).boxed_local()),
        ("a restore", kubevirt::restore(&bed, &ctl).boxed_local()),
        ("a move is refused", kubevirt::refuse_move(&ctl, &other).boxed_local()),
        ("a recovery", kubevirt::recover(&bed, &ctl, &other).boxed_local()),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn a_destination_does_not_start() {
    let Some(bed) = Bed::of(Platform::Aws, "4.22.1").boxed_local().await else { return };
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    let other = bed.add_side().await;
    bed.run([
        ("the trial fails", stalls::refused_early(&bed, &ctl, &other).boxed_local()),
        ("the move goes back", stalls::go_back(&bed, &ctl, &other).boxed_local()),
        ("a recovery is undone", stalls::undo_recovery(&bed, &ctl, &other).boxed_local()),
        (
            "the next move ends",
            on_premises::move_cluster(&bed, &ctl, &other, async |_| {}).boxed_local(),
        ),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn a_recorded_cluster_goes_back_and_loses_at_most_ten_seconds() {
    let Some(isolated) = isolate().unwrap() else { return };
    let cloud = Cloud::start(isolated).await.unwrap();
    // The first cluster has the webhook for both, so it must be the one that survives.
    let destination = ManagementCluster::start(&cloud).boxed_local().await.unwrap();
    let source = ManagementCluster::start(&cloud).boxed_local().await.unwrap();
    source.create_cluster().boxed_local().await.unwrap();
    moments::go_back_and_recover(source, &destination).boxed_local().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn incidents_on_bare_metal_with_4_15() {
    let Some(bed) = Bed::of(Platform::Agent, "4.15.40").boxed_local().await else { return };
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    bed.run([
        ("no finding", incidents::none(&bed, &ctl).boxed_local()),
        ("the address has no name", incidents::address(&bed, &ctl).boxed_local()),
        ("members share a node", incidents::placement(&bed, &ctl).boxed_local()),
        ("a webhook is down", incidents::webhook(&bed, &ctl).boxed_local()),
        ("a request is pending", incidents::request(&bed, &ctl).boxed_local()),
        ("an operator is down", incidents::cluster_operator(&bed, &ctl).boxed_local()),
        ("the operator cannot reconcile", incidents::reconciliation(&bed, &ctl).boxed_local()),
        ("a pod loops", incidents::crash_loop(&bed, &ctl).boxed_local()),
        ("certificates", incidents::certificates(&bed, &ctl).boxed_local()),
        ("a deletion is stuck", incidents::deletion(&bed, &ctl).boxed_local()),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn a_metric_set_is_derived_and_applied_with_4_15() {
    let prometheus = hcp_testkit::PrometheusProgram::find(3).unwrap();
    let Some(bed) = Bed::empty(Platform::Agent).boxed_local().await else { return };
    // Several API servers would share one port here, so no scrape could choose its pod.
    let changes = [("4.21.5", "4.15.40"), ("HighlyAvailable", "SingleReplica")];
    bed.management.create_cluster_with(&changes).boxed_local().await.unwrap();
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    bed.run([("a set", metrics::derive_and_apply(&bed, &ctl, &prometheus).boxed_local())]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn an_old_backup_is_restored_after_a_rollout_and_a_key_rotation_with_4_22() {
    let Some(bed) = Bed::without_cluster().boxed_local().await else { return };
    // Each rotation replaces all API servers three times.
    let changes = [("4.21.5", "4.22.1"), ("HighlyAvailable", "SingleReplica")];
    bed.management.create_cluster_with(&changes).boxed_local().await.unwrap();
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    bed.run([("an old backup", lived_in::restore(&bed, &ctl).boxed_local())]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn a_move_survives_its_surroundings() {
    let Some(bed) = Bed::without_cluster().boxed_local().await else { return };
    let other = surroundings::install(&bed).boxed_local().await;
    let ctl = ctl::Ctl::of_two(bed.management.env(), other.env());
    let argo = surroundings::ArgoCd::of(&bed).boxed_local().await;
    bed.run([
        ("Argo CD hands over", surroundings::hand_over(&ctl, &argo).boxed_local()),
        ("the plan warns", surroundings::plan(&bed, &ctl).boxed_local()),
        ("the name follows", surroundings::move_cluster(&bed, &ctl, &other).boxed_local()),
        ("a twin is removed", surroundings::remove_twin(&bed, &ctl, &other, &argo).boxed_local()),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn two_clusters_are_recovered_by_one_command() {
    // The first cluster has the webhook for both, so it is the standby.
    let Some(mut bed) = Bed::without_cluster().boxed_local().await else { return };
    bed.management.prepare_for_shop(&bed.cloud).boxed_local().await.unwrap();
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    let source = standby::Source::start(&bed, &ctl).boxed_local().await;
    bed.run([
        ("both are recorded", standby::both_are_recorded(&bed, &ctl).boxed_local()),
        ("five obstacles", standby::obstacles(&bed, &ctl).boxed_local()),
        ("a key, a release and a machine", standby::change(&bed, source.clone()).boxed_local()),
        ("both are still ready", standby::both_are(&bed, &ctl, "ready").boxed_local()),
        ("the source is lost", standby::recover(&bed, &ctl, source).boxed_local()),
        ("a third call changes nothing", standby::repeat(&bed, &ctl).boxed_local()),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn remedies_that_are_followed_partly_do_no_harm() {
    let Some(bed) = Bed::start().boxed_local().await else { return };
    let ctl = ctl::Ctl::new(bed.management.env().kubeconfig());
    bed.run([
        ("half of the kubelets", remedies::half_of_the_kubelets(&bed, &ctl).boxed_local()),
        ("a lost signer", remedies::lost_signer(&bed, &ctl).boxed_local()),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs HYPERSHIFT_ASSETS: cargo xtask test --only hypershift"]
async fn a_healthy_life_raises_no_alarm() {
    let Some(bed) = Bed::without_cluster().boxed_local().await else { return };
    bed.run([("a healthy life", life::is_quiet(&bed).boxed_local())]).await;
}
