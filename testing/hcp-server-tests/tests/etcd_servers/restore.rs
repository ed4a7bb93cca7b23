//! Snapshots of a real cluster, saved while a writer runs, and restored after all members are lost.
//!
//! Needs `etcd`, `etcdctl` and `etcdutl` in `$KUBEBUILDER_ASSETS`, `PATH` or `target/assets`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::path::Path;
use std::time::Duration;

use hcp_etcd::recovery::{ApiErrorKind, Depth};
use hcp_etcd::snapshot::{RestoreMember, RestoreOptions, Restored, read, restore_with, verify};
use hcp_etcd::{Client, Clock as _, DiagnosisPolicy, History, SystemClock, diagnose};
use hcp_testkit::{EtcdCluster, Ledger};
use tokio::io::AsyncReadExt;

pub(super) const PATIENCE: Duration = Duration::from_secs(180);

fn client(cluster: &EtcdCluster) -> Client {
    // A busy machine may answer late.
    let options = cluster.client_options().unwrap().with_timeout(PATIENCE);
    Client::new(cluster.topology().clone(), options).unwrap()
}

/// Saves a snapshot while a writer runs. Returns the writes that were acknowledged before.
async fn save(cluster: &EtcdCluster, file: &Path) -> Ledger {
    let before = cluster.writer().await.unwrap();
    before.wait_acknowledged(300, PATIENCE).await.unwrap();
    let before = before.stop().await;
    let meanwhile = cluster.writer().await.unwrap();
    meanwhile.wait_acknowledged(1, PATIENCE).await.unwrap();

    let leader = cluster.leader().await.unwrap();
    let output = tokio::fs::File::create(file).await.unwrap();
    let saved = client(cluster).save_snapshot(output).await.unwrap();
    // The leader may have changed in between.
    let is_from_leader = saved.from == *cluster.name(leader);
    assert!(!is_from_leader || cluster.leader().await.unwrap() != leader);
    let verified = verify(file).unwrap();
    assert_eq!((verified.size, verified.sha256), (saved.size, saved.sha256));
    meanwhile.stop().await;
    before
}

pub(super) fn members(cluster: &EtcdCluster) -> Vec<RestoreMember> {
    let members = cluster.topology().members().iter().enumerate().map(|(i, member)| {
        let url = member.peer_url.to_string();
        RestoreMember::new(member.name.as_str(), &url, cluster.data_dir(i)).unwrap()
    });
    members.collect()
}

/// Restores all members, together or one by one, and starts them.
async fn restore(cluster: &EtcdCluster, file: &Path, one_by_one: bool) -> Restored {
    let members = members(cluster);
    let mut options = RestoreOptions::default();
    if one_by_one {
        options.began = Some(SystemClock.now());
        for member in &members[1..] {
            options.only = Some(member.name.clone());
            restore_with(file, &members, &options).unwrap();
        }
        options.only = Some(members[0].name.clone());
    }
    let restored = restore_with(file, &members, &options).unwrap();
    for i in 0..cluster.len() {
        cluster.control().start(cluster.name(i)).await.unwrap();
    }
    cluster.wait_healthy(PATIENCE).await.unwrap();
    if one_by_one {
        // An init container repeats the call before each start.
        cluster.client(0).await.unwrap().put("after", "the restore", None).await.unwrap();
        cluster.control().stop(cluster.name(0)).await.unwrap();
        let refused = restore_with(file, &members, &options).unwrap_err().to_string();
        assert!(refused.contains("already restored"), "{refused}");
        cluster.control().start(cluster.name(0)).await.unwrap();
        cluster.wait_healthy(PATIENCE).await.unwrap();
    }
    restored
}

/// Checks that every member has all these writes, and that all stores have the same hash.
pub(super) async fn check(cluster: &EtcdCluster, writes: &Ledger) {
    let report = writes.verify(cluster).await.unwrap();
    assert_eq!((report.asked.len(), report.lost), (3, Vec::new()));
    let observation = client(cluster).observe(Depth::Everyone).await;
    let (policy, now) = (DiagnosisPolicy::default(), observation.at);
    let diagnosis = diagnose(&observation, &History::default(), &policy, now);
    assert!(diagnosis.all_stores_agree(), "{diagnosis}");
}

/// A member that joins later gets all data. Without a raft snapshot in the restored data, etcd 3.5 would send
/// nothing.
pub(super) async fn replace_follower(cluster: &EtcdCluster) {
    let member = cluster.follower().await.unwrap();
    let old = cluster.member_id(member).await.unwrap();
    cluster.retry(async || cluster.member_remove(member).await).await.unwrap();
    cluster.wipe_data(member).await.unwrap();
    let new = cluster.retry(async || cluster.member_add_learner(member).await).await.unwrap();
    assert_ne!(old, new);
    cluster.start_joining(member).await.unwrap();
    cluster.retry(async || cluster.member_promote(member).await).await.unwrap();
    cluster.wait_healthy(PATIENCE).await.unwrap();
}

#[tokio::test]
async fn all_members_are_lost_and_no_acknowledged_write_is() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    let file = cluster.dir().join("backup.db");
    let writes = save(&cluster, &file).await;
    for i in 0..3 {
        cluster.wipe_data(i).await.unwrap();
    }
    let restored = restore(&cluster, &file, true).await;
    assert_eq!(restored.old_data, Vec::<std::path::PathBuf>::new());
    check(&cluster, &writes).await;

    // A watcher of the old cluster must list again.
    let mut etcd = cluster.client(0).await.unwrap();
    let last_seen = i64::try_from(restored.snapshot.revision).unwrap();
    let options = etcd_client::WatchOptions::new().with_prefix().with_start_revision(last_seen);
    let mut watch = etcd.watch("writer/", Some(options)).await.unwrap();
    let mut next = async || tokio::time::timeout(PATIENCE, watch.message()).await.unwrap();
    assert!(next().await.unwrap().unwrap().created());
    let answer = next().await.unwrap().unwrap();
    assert!(answer.canceled() && answer.compact_revision() > last_seen, "{answer:?}");

    replace_follower(&cluster).await;
    check(&cluster, &writes).await;
}

#[tokio::test]
async fn the_documented_restore_into_one_member_loses_writes_and_ours_brings_them_back() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    let file = cluster.dir().join("backup.db");
    let writes = save(&cluster, &file).await;

    cluster.split_by_one_member_restore().await.unwrap();
    let lost = writes.verify(&cluster).await.unwrap().lost;
    let lost_by = |i| lost.iter().filter(|lost| lost.member == *cluster.name(i)).count();
    assert_eq!(lost_by(0), 0);
    assert!(lost_by(1) > 200 && lost_by(2) > 200, "{} and {} writes", lost_by(1), lost_by(2));

    for i in 0..3 {
        cluster.control().stop(cluster.name(i)).await.unwrap();
    }
    let mut exchanged = members(&cluster);
    exchanged[0].data_dir = cluster.data_dir(1).to_owned();
    exchanged[1].data_dir = cluster.data_dir(0).to_owned();
    let mut options = RestoreOptions::default();
    options.etcdutl.clone_from(&cluster.assets().etcdutl);
    let refused = restore_with(&file, &exchanged, &options).unwrap_err().to_string();
    assert!(refused.contains("has the data of etcd-1, not of etcd-0"), "{refused}");
    for snapshot in [&*file, Path::new("../../hcp-etcd/tests/data/tree.db")] {
        let alone =
            restore_with(snapshot, &members(&cluster)[..1], &options).unwrap_err().to_string();
        assert!(alone.contains("etcd-1 and etcd-2 would go on"), "{alone}");
    }

    let restored = restore(&cluster, &file, false).await;
    assert_eq!(restored.old_data.len(), 3);
    check(&cluster, &writes).await;
}

#[tokio::test]
async fn a_snapshot_that_breaks_off_never_looks_complete() {
    let cluster = EtcdCluster::builder().members(1).start().await.unwrap();
    let mut etcd = cluster.client(0).await.unwrap();
    for i in 0..32 {
        etcd.put(format!("/large/{i}"), vec![i; 1 << 20], None).await.unwrap();
    }
    let (output, mut input) = tokio::io::duplex(1 << 16);
    let client = client(&cluster);
    let kill = async {
        let mut received = vec![0; 1 << 20];
        input.read_exact(&mut received).await.unwrap();
        cluster.kill(0).await.unwrap();
        input.read_to_end(&mut received).await.unwrap();
        received
    };
    let (saved, received) = tokio::join!(client.save_snapshot(output), kill);
    assert_eq!(saved.unwrap_err().kind, ApiErrorKind::Retry);
    let file = cluster.dir().join("cut.db");
    std::fs::write(&file, received).unwrap();
    assert!(verify(&file).unwrap_err().wants_new_snapshot());

    let none = client.save_snapshot(tokio::io::sink()).await.unwrap_err();
    assert!(none.message.contains("no member can be used: etcd-0 is"), "{none}");
}

#[tokio::test]
async fn keys_are_read_out_of_a_snapshot() {
    let cluster = EtcdCluster::builder().members(1).start().await.unwrap();
    let mut etcd = cluster.client(0).await.unwrap();
    let secrets = "/registry/secrets/prod/";
    for (name, value) in [("a", "old"), ("a", "k8s:enc:aescbc:v1:key-7:x"), ("b", "2"), ("c", "3")]
    {
        etcd.put(format!("{secrets}{name}"), value, None).await.unwrap();
    }
    etcd.delete(format!("{secrets}b"), None).await.unwrap();
    let file = cluster.dir().join("keys.db");
    let output = tokio::fs::File::create(&file).await.unwrap();
    client(&cluster).save_snapshot(output).await.unwrap();
    etcd.put(format!("{secrets}c"), "changed since", None).await.unwrap();

    let found = read(&file, secrets).unwrap();
    let found: Vec<_> = found.values().map(|value| str::from_utf8(value).unwrap()).collect();
    assert_eq!(found, ["k8s:enc:aescbc:v1:key-7:x", "3"]);
    let verified = verify(&file).unwrap();
    assert_eq!((verified.keys, verified.revisions), (2, 5));
    let [key] = &verified.encryption_keys[..] else { panic!("{:?}", verified.encryption_keys) };
    assert_eq!((&*key.provider, &*key.name), ("aescbc", "key-7"));
    let [secrets] = &verified.prefixes[..] else { panic!("{:?}", verified.prefixes) };
    assert_eq!((&*secrets.prefix, secrets.keys), ("/registry/secrets", 2));
    assert!(verified.cluster_version.as_ref().is_some_and(|version| version.starts_with("3.")));
}
