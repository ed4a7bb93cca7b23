//! Turns on the API server of the runs. Each turn has a new `Upgrader`, as a new process would.

use std::time::Duration;

use hcp::core::upgrade::UpgradeRecord;
use hcp::etcd::backup::BackupStore;
use hcp::etcd::kube::Access;
use hcp::upgrade::{Backups, GraphSource, Transfers, Turn, Upgrade, UpgradeError, Upgrader, Wave};
use hcp_testkit::{Harm, HostedEtcd, KubeEnv, KubeFault, faulty_client};
use jiff::{SignedDuration, Timestamp};
use kube::api::{Patch, PatchParams};
use kube::{Client, ResourceExt as _};
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::played::{START, graph_json, image, upgrade_to};
use crate::runs::Site;

pub(crate) const TIME: Duration = Duration::from_secs(30);
const LONG_AGO: Timestamp = Timestamp::constant(1_600_000_000, 0);

/// Upgrades `c`, and after a soak `d`.
fn upgrade(soak_hours: i64) -> Upgrade {
    let mut upgrade = upgrade_to("4.19");
    upgrade.waves =
        vec![Wave::of("canary", ["clusters/c"]), Wave::of("rest", ["clusters/d"])].into();
    upgrade.waves.waves[0].soak = SignedDuration::from_hours(soak_hours);
    upgrade
}

/// Returns the type and the reason of the true condition.
pub(crate) fn state(turn: &Turn) -> String {
    let conditions = turn.status().conditions.iter().filter(|one| one.status == "True");
    let states: Vec<_> = conditions.map(|one| format!("{} {}", one.type_, one.reason)).collect();
    states.join(", ")
}

fn backups(directory: &tempfile::TempDir) -> Backups {
    Backups::Etcd(BackupStore::directory(directory.path()).unwrap(), Access::Direct)
}

async fn turn(client: &Client, soak_hours: i64) -> Turn {
    Upgrader::new(client, upgrade(soak_hours)).turn(TIME).await.unwrap()
}

async fn patch(site: &Site, name: &str, change: Value) {
    site.clusters.patch(name, &PatchParams::default(), &Patch::Merge(change)).await.unwrap();
}

pub(crate) async fn journey(env: &KubeEnv, site: &Site) {
    a_turn_ends_though_the_server_hangs(site).await;
    a_failed_backup_holds_the_step_back(site).await;
    let etcd = HostedEtcd::start(env, "c", 1).await.unwrap();
    a_slow_backup_goes_on_in_the_next_turns(site, &etcd).await;
    a_failure_is_remembered_after_its_release_was_taken_back(site).await;
    the_soak_counts_from_the_recorded_end(site).await;
    the_objects_of_argo_cd_keep_their_release(site).await;
}

async fn a_turn_ends_though_the_server_hangs(site: &Site) {
    let (client, _) = faulty_client(&site.client, |_| Some(KubeFault::Before(Harm::Hang)));
    let error = Upgrader::new(&client, upgrade(0)).turn(Duration::ZERO).await.unwrap_err();
    assert!(matches!(error, UpgradeError::TooSlow(_)) && error.is_retryable(), "{error}");
}

async fn a_failed_backup_holds_the_step_back(site: &Site) {
    let before = site.read("c").await.cluster;
    let directory = tempfile::tempdir().unwrap();
    let (client, _) = faulty_client(&site.client, |call| {
        call.path.ends_with("/statefulsets/etcd").then_some(KubeFault::Before(Harm::Lost))
    });
    let mut upgrader = Upgrader::new(&client, upgrade(0)).with_backups(backups(&directory));
    let error = upgrader.turn(TIME).await.unwrap_err();
    assert!(matches!(error, UpgradeError::Backup { .. }) && error.is_retryable(), "{error:?}");
    assert_eq!(site.read("c").await.cluster, before);
}

/// The first request of the backup takes longer than a turn may.
async fn a_slow_backup_goes_on_in_the_next_turns(site: &Site, etcd: &HostedEtcd) {
    let directory = tempfile::tempdir().unwrap();
    let graph = directory.path().join("graph.json");
    std::fs::write(&graph, graph_json().to_string()).unwrap();
    let delay = Duration::from_secs(4);
    let set = format!("/{}/statefulsets/etcd", etcd.namespace());
    let (client, faults) = faulty_client(&site.client, move |call| {
        call.path.ends_with(&set).then_some(KubeFault::Before(Harm::Delay(delay)))
    });
    let transfers = Transfers::default();
    let mut states = Vec::new();
    loop {
        let begun = Instant::now();
        let mut wish = upgrade(0);
        wish.policy.graphs.clear();
        let turn = Upgrader::new(&client, wish)
            .with_graphs(GraphSource::Files(vec![graph.to_str().unwrap().into()]))
            .with_backups(backups(&directory))
            .with_transfers(&transfers)
            .turn(Duration::from_millis(500))
            .await;
        assert!(begun.elapsed() < delay);
        match turn {
            // The machine of the test is overloaded.
            Err(UpgradeError::TooSlow(_)) => {}
            Ok(turn) if turn.again_after() == Some(Duration::ZERO) => states.push(state(&turn)),
            last => break assert_eq!(state(&last.unwrap()), "Progressing RollingOut"),
        }
    }
    assert_eq!(states.last().unwrap(), "Progressing BackingUp");
    assert_eq!(faults.struck(), 1);
    let store = BackupStore::directory(directory.path()).unwrap();
    assert_eq!(store.list("clusters/c").await.unwrap().len(), 1);
}

async fn a_failure_is_remembered_after_its_release_was_taken_back(site: &Site) {
    let second = site.read("d").await.cluster;
    let first = turn(&site.client, 0).await;
    assert_eq!(state(&first), "Progressing RollingOut");
    assert_eq!(first.again_after(), Some(Duration::from_secs(10)));
    assert_eq!(first.status(), turn(&site.client, 0).await.status());
    let canary = site.read("c").await.cluster;
    assert_eq!(canary.spec.release.image, image("4.19.2"));
    assert_eq!(UpgradeRecord::of(&canary).unwrap().unwrap().to.to_string(), "4.19.2");

    site.operate("c", |played| played.set(None, "ValidReleaseImage", false, LONG_AGO)).await;
    assert_eq!(state(&turn(&site.client, 0).await), "Failed RolloutFailed");
    patch(site, "c", json!({ "spec": { "release": { "image": image("4.18.2") } } })).await;
    site.operate("c", |played| played.set(None, "ValidReleaseImage", true, START)).await;
    let after = turn(&site.client, 0).await;
    assert_eq!(state(&after), "Failed RolloutFailed");
    assert!(after.status().unfinished[0].message.contains("release-taken-back"), "{after:?}");
    assert_eq!(site.read("c").await.cluster.spec.release.image, image("4.18.2"));
    assert_eq!(site.read("d").await.cluster, second);

    patch(site, "c", json!({ "metadata": { "annotations": { "hcp/upgrade-failed": null } } }))
        .await;
    assert_eq!(state(&turn(&site.client, 0).await), "Progressing RollingOut");
}

async fn the_soak_counts_from_the_recorded_end(site: &Site) {
    site.operate("c", |played| played.finish(None, START)).await;
    assert_eq!(state(&turn(&site.client, 1).await), "Progressing RollingOut");
    site.operate("c", |played| played.finish(Some(0), START)).await;
    let soaking = turn(&site.client, 1).await;
    assert_eq!(state(&soaking), "Progressing Soaking");
    assert_eq!(soaking.again_after(), Some(Duration::from_secs(60)));
    assert_eq!((soaking.status().finished, soaking.status().total), (1, 2));

    let mut record = UpgradeRecord::of(&site.read("c").await.cluster).unwrap().unwrap();
    record.finished = Some(record.finished.unwrap() - SignedDuration::from_secs(3570));
    let annotations = json!({ UpgradeRecord::ANNOTATION: json!(record).to_string() });
    patch(site, "c", json!({ "metadata": { "annotations": annotations } })).await;
    assert!(turn(&site.client, 1).await.again_after().unwrap() <= Duration::from_secs(30));
    assert_eq!(site.read("d").await.cluster.spec.release.image, image("4.18.2"));
}

async fn the_objects_of_argo_cd_keep_their_release(site: &Site) {
    let annotations = json!({ "argocd.argoproj.io/tracking-id": "d" });
    patch(site, "d", json!({ "metadata": { "annotations": annotations } })).await;
    let waiting = turn(&site.client, 0).await;
    assert_eq!(state(&waiting), "Progressing WaitingForCommit");
    assert!(waiting.status().unfinished[0].commit.as_ref().unwrap().contains(&image("4.19.2")));
    let cluster = site.read("d").await.cluster;
    assert_eq!(cluster.spec.release.image, image("4.18.2"));

    // The next turns write nothing. A backup would fail, because this cluster has no etcd.
    let directory = tempfile::tempdir().unwrap();
    let again =
        Upgrader::new(&site.client, upgrade(0)).with_backups(backups(&directory)).turn(TIME).await;
    assert_eq!(again.unwrap().status(), waiting.status());
    assert_eq!(site.read("d").await.cluster, cluster);

    patch(site, "d", json!({ "spec": { "release": { "image": image("4.19.2") } } })).await;
    site.operate("d", |played| played.finish(None, START)).await;
    assert_eq!(state(&turn(&site.client, 0).await), "Progressing RollingOut");
    site.operate("d", |played| played.finish(Some(0), START)).await;
    let last = turn(&site.client, 0).await;
    assert_eq!((&*state(&last), last.again_after()), ("Complete Finished", None));
    assert!(!site.read("d").await.cluster.annotations().contains_key("hcp/upgrade-handed-over"));
}
