//! `etcd protect` beside changes that a recording lacks.

use std::fs;
use std::time::Duration;

use etcd_client::{AlarmAction, AlarmType, DeleteOptions, PutOptions};
use hcp::etcd::backup::{Backup, BackupStore};
use hcp::etcd::{Clock as _, SystemClock};
use hcp_testkit::eventually;

use super::hosts::{Hosts, PATIENCE, Protect, put};

/// No scheduled backup falls into a test.
async fn protect(hosts: &mut Hosts, flags: &str) -> Protect {
    let command =
        hosts.command(&format!("etcd protect main ETCD --no-drills --every 87600h {flags}"));
    let protect = Protect::start(hosts, command);
    protect.caught_up().await;
    protect
}

async fn backups(hosts: &Hosts) -> Vec<Backup> {
    BackupStore::directory(hosts.path("store")).unwrap().list("main").await.unwrap()
}

/// Makes a change, and waits for a backup from after its start. No backup may be running, because
/// that backup could get the change, and keep its earlier time.
async fn backed_up<T>(hosts: &Hosts, what: &str, change: impl Future<Output = T>) -> T {
    let before = SystemClock.now();
    let result = change.await;
    let is_taken = async || (backups(hosts).await.first()?.time > before).then_some(());
    eventually(what, PATIENCE, is_taken).await.unwrap();
    result
}

fn restore_alone(hosts: &mut Hosts, name: &str) {
    hosts.stop_all();
    hosts.wipe(0);
    let flags = format!("--at last-good --yes --initial-cluster {name}={}", hosts.peer_url(0));
    hosts.run(&format!("etcd restore main --member {name} --data-dir m0 {flags}"), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn users_and_alarms_reach_a_backup_also_across_a_restart() {
    const FLAGS: &str = "--period 200ms --user root --password-file password";
    let mut hosts = Hosts::new();
    let mut etcd = hosts.start_all(1).await;
    etcd.user_add("root", "secret", None).await.unwrap();
    etcd.user_grant_role("root", "root").await.unwrap();
    fs::write(hosts.path("password"), "secret").unwrap();
    let first = protect(&mut hosts, FLAGS).await;
    backed_up(&hosts, "a user", etcd.user_add("gone", "secret", None)).await.unwrap();
    for action in [AlarmAction::Activate, AlarmAction::Deactivate] {
        backed_up(&hosts, "an alarm", etcd.alarm(action, AlarmType::Nospace, None)).await.unwrap();
    }
    backed_up(&hosts, "logins", etcd.auth_enable()).await.unwrap();
    hosts.password = Some("secret");
    put(&mut hosts.client(0).await, 0..1).await;
    first.caught_up().await;
    drop(first);

    hosts.client(0).await.user_delete("gone").await.unwrap();
    let mut command =
        hosts.command(&format!("etcd protect main ETCD --no-drills --every 87600h {FLAGS}"));
    let start = async { super::hosts::Process(command.spawn().unwrap()) };
    drop(backed_up(&hosts, "a deleted user", start).await);
    restore_alone(&mut hosts, "m0");
    assert_eq!(hosts.start_all(1).await.user_list().await.unwrap().users(), ["root"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn three_members_are_restored_to_one() {
    let mut hosts = Hosts::new();
    put(&mut hosts.start_all(3).await, 0..3).await;
    let protect = protect(&mut hosts, "--period 500ms").await;
    restore_alone(&mut hosts, "one");
    hosts.start(0, 1, "--name=one");
    put(&mut hosts.client(0).await, 3..5).await;
    protect.caught_up().await;
    protect.has_no_problem().await;
    assert!(hosts.run("backup export main fold.db --at latest", 0).contains("5 keys"));
}

#[tokio::test(flavor = "multi_thread")]
async fn backups_go_on_after_an_accepted_removal_of_two_members() {
    const ROLE: &str = "added-after-the-removal";
    let mut hosts = Hosts::new();
    let etcd = hosts.start_all(3).await;
    let protect = protect(&mut hosts, "--period 200ms").await;
    let is_alone = async || {
        let list = etcd.clone().member_list().await.ok()?;
        let Some(other) = list.members().iter().find(|member| member.name() != "m0") else {
            // etcd drops the writes that it sends to a removed leader.
            let leader = etcd.clone().status().await.ok()?.leader();
            return (leader == list.members()[0].id()).then_some(());
        };
        // etcd refuses this during the first seconds of a connection.
        let _ = etcd.clone().member_remove(other.id()).await;
        None
    };
    Box::pin(eventually("the removals", PATIENCE, is_alone)).await.unwrap();
    hosts.run("backup accept main --yes", 0);
    protect.has_no_problem().await;
    // A write can time out while the last member takes over.
    let has_role = async || {
        let _ = etcd.clone().role_add(ROLE).await;
        etcd.clone().role_get(ROLE).await.ok()
    };
    Box::pin(eventually("the role in etcd", PATIENCE, has_role)).await.unwrap();
    // A running backup can get the role and keep its earlier time, so only the content tells.
    let newest = hosts.path("newest.db");
    let is_backed_up = async || {
        let _ = fs::remove_file(&newest);
        hosts.run("backup export main newest.db", 0);
        String::from_utf8_lossy(&fs::read(&newest).unwrap()).contains(ROLE).then_some(())
    };
    let found = eventually("the role in a backup", PATIENCE, is_backed_up).await;
    assert!(found.is_ok(), "{}", protect.log());
    assert_eq!(hcp::etcd::snapshot::inspect(&newest).unwrap().members.len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_recording_resumes_soon_after_a_loss_and_its_restore() {
    let mut hosts = Hosts::new();
    put(&mut hosts.start_all(1).await, 0..5).await;
    let protect = protect(&mut hosts, "--period 5s").await;
    hosts.stop_all();
    hosts.wipe(0);
    hosts.start_all(1).await;
    protect.caught_up().await;
    restore_alone(&mut hosts, "m0");
    hosts.start_all(1).await;
    tokio::time::timeout(Duration::from_secs(6 * 5), protect.caught_up()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mass_deletion_causes_a_backup_and_leases_do_not() {
    let mut hosts = Hosts::new();
    let mut etcd = hosts.start_all(1).await;
    put(&mut etcd, 0..3).await;
    let protect = protect(&mut hosts, "--period 200ms").await;
    for _ in 0..3 {
        let lease = etcd.lease_grant(600, None).await.unwrap().id();
        for number in 0..40 {
            etcd.put(format!("lock/{number}"), "", Some(PutOptions::new().with_lease(lease)))
                .await
                .unwrap();
        }
        protect.caught_up().await;
        etcd.lease_revoke(lease).await.unwrap();
        protect.caught_up().await;
    }
    assert_eq!(backups(&hosts).await.len(), 1);
    // The first time, no backup has the keys.
    for _ in 0..2 {
        put(&mut etcd, 0..60).await;
        for _ in 0..10 {
            protect.caught_up().await;
        }
        protect.has_no_problem().await;
        etcd.delete("key/", Some(DeleteOptions::new().with_prefix())).await.unwrap();
        protect.wait_for("/readyz", |answer| answer.contains("ready\nmass-deletion")).await;
    }
    hosts.run("backup accept main --yes", 0);
    protect.has_no_problem().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_late_volume_ends_the_loss_without_a_person() {
    let mut hosts = Hosts::new();
    put(&mut hosts.start_all(1).await, 0..20).await;
    let protect = protect(&mut hosts, "--period 200ms").await;
    for (flags, keys) in [("", 20..25), ("--initial-cluster-token=another", 25..30)] {
        put(&mut hosts.client(0).await, keys).await;
        protect.caught_up().await;
        hosts.stop_all();
        fs::rename(hosts.path("m0"), hosts.path("late")).unwrap();
        hosts.wipe(0);
        hosts.start(0, 1, flags);
        // Both the monitor and the store know of the loss.
        let series = r#"reason="etcd-down",severity="critical"} 2"#;
        protect.wait_for("/metrics", |text| text.contains(series)).await;
        assert_eq!(protect.get("/readyz").matches("etcd-down").count(), 1);
        hosts.stop_all();
        hosts.wipe(0);
        fs::rename(hosts.path("late"), hosts.path("m0")).unwrap();
        hosts.start_all(1).await;
        protect.has_no_problem().await;
        assert_eq!(backups(&hosts).await[0].open_loss(), None);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_late_volume_ends_a_loss_that_no_backup_has_seen() {
    let mut hosts = Hosts::new();
    let mut etcd = hosts.start_all(1).await;
    put(&mut etcd, 0..20).await;
    let protect = protect(&mut hosts, "--period 500ms").await;
    put(&mut etcd, 20..25).await;
    protect.caught_up().await;
    protect.has_no_problem().await;
    hosts.stop_all();
    protect.wait_for("/readyz", |text| text.contains("etcd-down\nrecording-behind")).await;
    fs::rename(hosts.path("store"), hosts.path("unmounted")).unwrap();
    fs::write(hosts.path("store"), "").unwrap();
    fs::rename(hosts.path("m0"), hosts.path("late")).unwrap();
    hosts.wipe(0);
    hosts.start_all(1).await;
    protect.wait_for("/metrics", |text| text.contains(r#"state="history-lost"} 1"#)).await;
    hosts.stop_all();
    hosts.wipe(0);
    fs::rename(hosts.path("late"), hosts.path("m0")).unwrap();
    fs::remove_file(hosts.path("store")).unwrap();
    fs::rename(hosts.path("unmounted"), hosts.path("store")).unwrap();
    hosts.start_all(1).await;
    protect.has_no_problem().await;
    assert!(backups(&hosts).await.iter().all(|backup| backup.keys >= 20));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_hint_after_a_forced_new_cluster_resumes_the_backups() {
    let mut hosts = Hosts::new();
    put(&mut hosts.start_all(3).await, 0..3).await;
    let protect = protect(&mut hosts, "--period 200ms").await;
    hosts.stop_all();
    hosts.start(0, 3, "--force-new-cluster");
    let has_hint = async || protect.log().contains("run `hcpctl backup accept main`").then_some(());
    assert!(eventually("the hint", PATIENCE, has_hint).await.is_ok(), "{}", protect.log());
    backed_up(&hosts, "one member", async { hosts.run("backup accept main --yes", 0) }).await;
    protect.has_no_problem().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_version_that_may_not_be_restorable_is_named_at_the_start() {
    let mut hosts = Hosts::new();
    let mut etcd = hosts.start_all(1).await;
    for (version, words) in [("3.4.23", "is not supported"), ("3.99.0", "the etcdutl of")] {
        hosts.run("backup take main ETCD", 0);
        let newest = backups(&hosts).await.remove(0);
        let path =
            hosts.path(&format!("store/main/{}.json", newest.id().split('-').next().unwrap()));
        let mut manifest: serde_json::Value = fs::read_to_string(&path).unwrap().parse().unwrap();
        manifest["etcd_version"] = version.into();
        fs::write(&path, manifest.to_string()).unwrap();
        let protect = protect(&mut hosts, "--period 200ms").await;
        protect
            .wait_for("/readyz", |text| {
                text.contains("backup-incomplete") && protect.log().contains(words)
            })
            .await;
        // The next backup has the true version, as after an upgrade.
        etcd.role_add(version).await.unwrap();
        protect.has_no_problem().await;
    }
}
