//! Compares our data directories with those of `etcdutl`, for generated databases.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::fs;
use std::path::Path;
use std::process::Command;

use etcd_client::{AlarmAction, AlarmOptions, AlarmType, Client, Permission, PutOptions};
use fastrand::Rng;
use hcp_etcd::snapshot::{RestoreMember, RestoreOptions, inspect, restore_with};
use hcp_etcd::{Clock as _, SystemClock};
use hcp_testkit::EtcdCluster;
use serde_json::{Deserializer, Value};

use super::restore::{PATIENCE, check, members, replace_follower};

/// Adds a user, a role, a lease, and some history.
async fn fill(etcd: &mut Client, seed: u64) {
    let mut random = Rng::with_seed(seed);
    let name = format!("user-{seed}");
    etcd.user_add(&*name, "password", None).await.unwrap();
    etcd.role_add(&*name).await.unwrap();
    etcd.role_grant_permission(&*name, Permission::read("key/")).await.unwrap();
    etcd.user_grant_role(&*name, &*name).await.unwrap();
    let lease = etcd.lease_grant(3600, None).await.unwrap().id();
    for _ in 0..random.u32(20..120) {
        let key = format!("key/{}", random.u8(..));
        let size = 1 << random.u8(..17);
        let value = vec![random.u8(..); random.usize(..size)];
        let options = random.bool().then(|| PutOptions::new().with_lease(lease));
        let revision = etcd.put(&*key, value, options).await.unwrap().header().unwrap().revision();
        match random.u8(..40) {
            0 => drop(etcd.compact(revision, None).await.unwrap()),
            1..10 => drop(etcd.delete(key, None).await.unwrap()),
            _ => {}
        }
    }
}

/// Returns the number of alarms in the answer.
async fn alarm(etcd: &mut Client, action: AlarmAction) -> usize {
    let mut options = AlarmOptions::new();
    options.with_member(7);
    etcd.alarm(action, AlarmType::Nospace, Some(options)).await.unwrap().alarms().len()
}

/// Returns the options for our writer and for `etcdutl`, with the same token.
fn both_writers(cluster: &EtcdCluster) -> [RestoreOptions; 2] {
    let mut ours = RestoreOptions::default();
    ours.began = Some(SystemClock.now());
    let mut theirs = ours.clone();
    theirs.etcdutl.clone_from(&cluster.assets().etcdutl);
    [ours, theirs]
}

/// Returns etcd's own description of a database, without its size. `etcdutl` also checks all pages.
fn status(cluster: &EtcdCluster, database: &Path) -> Value {
    let mut etcdutl = Command::new(&cluster.assets().etcdutl);
    let output = etcdutl.args(["snapshot", "status", "-w", "json"]).arg(database).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let mut status: Value = serde_json::from_slice(&output.stdout).unwrap();
    status["totalSize"].take();
    status
}

fn v2_store(snap: &[u8]) -> [Value; 3] {
    let parse = |start| Deserializer::from_slice(&snap[start..]).into_iter::<Value>().next()?.ok();
    let mut store = (0..snap.len()).filter_map(parse).find(|it| it.get("Root").is_some()).unwrap();
    // From 3.6 on, etcd numbers the members in the random order of a Go map.
    let members = &mut store["Root"]["Children"]["0"]["Children"]["members"]["Children"];
    for member in members.as_object_mut().unwrap().values_mut() {
        for field in ["CreatedIndex", "ModifiedIndex"] {
            assert_eq!(member[field].take(), member["Children"]["raftAttributes"][field].take());
        }
    }
    ["Root", "CurrentIndex", "CurrentVersion"].map(|field| store[field].take())
}

/// `has_same_encoding` is `false` for etcd 3.7, which leaves fields with the value 0 out of its log.
async fn compare(cluster: &EtcdCluster, size: u64, has_same_encoding: bool) {
    let snapshot = cluster.snapshot(0, "generated.db").await.unwrap();
    let directories = both_writers(cluster).map(|options| {
        let directory = tempfile::tempdir().unwrap();
        let member = |i| {
            let name = format!("m{i}");
            RestoreMember::new(
                &name,
                &format!("https://127.0.0.1:{}", 1000 + i),
                directory.path().join(&name),
            )
            .unwrap()
        };
        restore_with(&snapshot, &(0..size).map(member).collect::<Vec<_>>(), &options).unwrap();
        directory
    });
    for i in 0..size {
        let both = |name: &str| {
            directories.each_ref().map(|it| it.path().join(format!("m{i}/member/{name}")))
        };
        let [ours, theirs] = both("snap/db").map(|path| {
            let mut contents = inspect(&path).unwrap();
            contents.total_size = 0;
            (status(cluster, &path), contents)
        });
        assert_eq!(ours, theirs);
        let [ours, theirs] = both(&format!("snap/{:016x}-{size:016x}.snap", 1))
            .map(|path| v2_store(&fs::read(path).unwrap()));
        assert_eq!(ours, theirs);
        let [mut ours, theirs] =
            both(&format!("wal/{0:016x}-{0:016x}.wal", 0)).map(|path| fs::read(path).unwrap());
        // A length of 0 ends the log. The first 64 bytes have the ids of the member and of the cluster.
        ours.resize(if has_same_encoding { ours.len() + 8 } else { 64 }, 0);
        assert_eq!(ours, theirs[..ours.len()]);
    }
    fs::remove_file(snapshot).unwrap();
}

#[tokio::test]
async fn our_directory_has_the_contents_of_etcdutl() {
    let cluster = EtcdCluster::builder().members(1).start().await.unwrap();
    let mut etcd = cluster.client(0).await.unwrap();
    let version = etcd.status().await.unwrap().version().to_owned();
    let has_same_encoding = version.starts_with("3.5.") || version.starts_with("3.6.");
    compare(&cluster, 1, has_same_encoding).await;
    let learner = Some(etcd_client::MemberAddOptions::new().with_is_learner());
    let added = etcd.member_add(["https://127.0.0.1:1000"], learner).await.unwrap();
    etcd.member_remove(added.member().unwrap().id()).await.unwrap();
    for (seed, size) in (0..).zip([3, 1, 2, 1, 5]) {
        fill(&mut etcd, seed).await;
        if size > 1 {
            alarm(&mut etcd, AlarmAction::Activate).await;
        }
        compare(&cluster, size, has_same_encoding).await;
        alarm(&mut etcd, AlarmAction::Deactivate).await;
    }
}

#[tokio::test]
async fn members_of_both_writers_form_one_cluster() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    let write = async || {
        let writer = cluster.writer().await.unwrap();
        writer.wait_acknowledged(30, PATIENCE).await.unwrap();
        writer.stop().await
    };
    let start = async || {
        for i in 0..3 {
            cluster.control().start(cluster.name(i)).await.unwrap();
        }
        cluster.wait_healthy(PATIENCE).await.unwrap();
    };
    let before = write().await;
    let mut etcd = cluster.client(0).await.unwrap();
    fill(&mut etcd, 9).await;
    alarm(&mut etcd, AlarmAction::Activate).await;
    let snapshot = cluster.snapshot(0, "generated.db").await.unwrap();
    let writers = both_writers(&cluster);
    for i in 0..3 {
        cluster.wipe_data(i).await.unwrap();
        let mut options = writers[i % 2].clone();
        options.only = Some(cluster.name(i).clone());
        restore_with(&snapshot, &members(&cluster), &options).unwrap();
    }
    start().await;
    let mut etcd = cluster.client(0).await.unwrap();
    assert_eq!(etcd.user_get("user-9").await.unwrap().roles(), ["user-9"]);
    assert_eq!(etcd.leases().await.unwrap().leases().len(), 1);
    assert_eq!(alarm(&mut etcd, AlarmAction::Get).await, 0);
    check(&cluster, &before).await;

    let after = write().await;
    for i in 0..3 {
        cluster.kill(i).await.unwrap();
    }
    start().await;
    replace_follower(&cluster).await;
    check(&cluster, &before).await;
    check(&cluster, &after).await;
}
