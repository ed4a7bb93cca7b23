//! Silent stores, claims, the number of requests, and drills of recordings.

use std::fs;

use hcp_etcd::backup::{Backups, Schedule};
use tokio::time::timeout;

use super::super::drills::first_result;
use super::faults::{directory, put, segments};
use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn a_silent_request_is_sent_again() {
    let server = S3Server::start().await.unwrap();
    server.harm(|call| (call.number == 1).then_some(Before(Harm::Hang)));
    let store = server.store();
    assert_eq!(timeout(PATIENCE / 3, store.list(PROD)).await.unwrap().unwrap(), []);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_claim_that_is_not_renewed_is_taken_over() {
    let (cluster, client) = single().await;
    let schedule = Schedule::every(Duration::from_secs(50 * 365 * 24 * 60 * 60));
    let folder = cluster.dir().join("backups").join(PROD);
    fs::create_dir_all(&folder).unwrap();
    let slot = schedule.last(SystemClock.now()).strftime("%Y%m%dT%H%M%S%.3fZ");
    let claim = fs::File::create(folder.join(format!("{slot}.claim"))).unwrap();
    claim.set_modified((SystemClock.now() - Duration::from_secs(90)).into()).unwrap();
    let backups = Backups::new(directory(&cluster), PROD, client).with_schedule(schedule);
    let mut newest = backups.subscribe();
    let _task = JoinSet::from_iter([backups.run(CancellationToken::new())]);
    timeout(PATIENCE / 3, newest.wait_for(Option::is_some)).await.unwrap().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drill_has_the_quota_of_the_cluster() {
    let cluster = EtcdCluster::builder().members(1).quota_bytes(1 << 20).start().await.unwrap();
    let store = directory(&cluster).with_programs(cluster.assets().etcd.parent().unwrap());
    put(&cluster, "a").await;
    let mut manifest = serde_json::json!(store.take(PROD, &connect(&cluster)).await.unwrap());
    let quota = std::mem::replace(&mut manifest["source"]["quota"], 4096.into());
    let drill = store.drill(&serde_json::from_value(manifest).unwrap()).await;
    assert!(matches!(drill, Err(BackupError::Drill { .. })), "{drill:?}");
    assert_eq!(quota, 1 << 20);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_scheduled_drill_folds_the_recording_and_is_remembered() {
    let (cluster, client) = single().await;
    let store = directory(&cluster).with_programs(cluster.assets().etcd.parent().unwrap());
    let recorder = Running::start(&store, &client);
    recorder.caught_up().await;
    put(&cluster, "a").await;
    recorder.caught_up().await;
    drop(recorder);
    let segment = segments(&cluster.dir().join("backups")).remove(0);
    let bytes = fs::read(&segment).unwrap();
    fs::write(&segment, "").unwrap();
    let failed = first_result(store.clone()).await.problem.unwrap();
    assert!(matches!(*failed, BackupError::NotRecorded { .. }), "{failed}");
    fs::write(&segment, bytes).unwrap();
    let proved = first_result(store.clone()).await.proved.unwrap();
    assert_eq!(first_result(store).await.proved, Some(proved));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recorder_reads_a_manifest_again_only_if_it_has_changed() {
    let ((_cluster, client), server) = (single().await, S3Server::start().await.unwrap());
    let store = server.store();
    store.take(PROD, &client).await.unwrap();
    let recorder = Running::of(Recorder::new(store, PROD, client).with_period(PERIOD / 3));
    recorder.caught_up().await;
    let (sender, mut paths) = tokio::sync::watch::channel(Vec::new());
    server.harm(move |call| {
        sender.send_modify(|paths| paths.push(call.path.clone()));
        None
    });
    let asked = paths.wait_for(|paths| paths.len() >= 4).await.unwrap().clone();
    assert!(asked.iter().all(|path| !path.contains(PROD)), "{asked:?}");
    fs::write(super::super::manifests(&server.bucket()).remove(0), "{}").unwrap();
    let mut state = recorder.state.clone();
    timeout(PATIENCE, state.wait_for(|state| state.problem.is_some())).await.unwrap().unwrap();
}

#[tokio::test]
async fn a_recent_listing_counts_what_it_has_not_read() {
    let (cluster, client) = single().await;
    let store = directory(&cluster);
    store.take(PROD, &client).await.unwrap();
    let options = hcp_etcd::backup::ImportOptions::default();
    for _ in 0..8 {
        store.import(PROD, "../../hcp-etcd/tests/data/small.db".as_ref(), &options).await.unwrap();
    }
    assert_eq!(store.recent_listing(PROD, None).await.unwrap(), store.listing(PROD).await.unwrap());
    let newest = store.take(PROD, &client).await.unwrap();
    let recent = store.recent_listing(PROD, None).await.unwrap();
    assert_eq!(
        (recent.newest().unwrap(), recent.backups.len(), recent.unread),
        (Some(&newest), 7, 3)
    );
}
