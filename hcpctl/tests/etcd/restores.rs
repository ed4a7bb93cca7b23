//! `etcd protect` and `etcd restore` on three hosts. Only printed commands are followed.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::process::{Command, Stdio};
use std::time::Duration;

use etcd_client::GetOptions;
use hcp::etcd::MemberName;
use hcp_testkit::Writer;

use super::hosts::{Hosts, PATIENCE, Process, Protect, printed, printed_run, put};

const ALL_DONE: &str = "All members are restored";

fn restore(member: usize, flags: &str) -> String {
    format!("etcd restore main --member m{member} --data-dir m{member} --yes {flags}")
}

async fn keys(hosts: &mut Hosts) -> i64 {
    let options = GetOptions::new().with_prefix().with_count_only();
    hosts.start_all(3).await.get("key/", Some(options)).await.unwrap().count()
}

#[tokio::test(flavor = "multi_thread")]
async fn all_hosts_lose_their_data_and_at_most_ten_seconds_of_writes() {
    let mut hosts = Hosts::new();
    let etcd = hosts.start_all(3).await;
    let command = hosts.command("etcd protect main ETCD");
    let protect = Protect::start(&mut hosts, command);
    protect.caught_up().await;
    protect
        .wait_for("/metrics", |text| {
            !text.contains("drill_timestamp_seconds{hosted_cluster=\"main\"} 0.0")
        })
        .await;
    let writer = Writer::through(vec![etcd]).paced();
    writer.wait_acknowledged(30, PATIENCE).await.unwrap();
    let promised = writer.ledger();
    // This is the promise itself, and no wait for an event.
    tokio::time::sleep(Duration::from_secs(10)).await;
    hosts.stop_all();
    writer.stop().await;
    (0..3).for_each(|member| hosts.wipe(member));
    protect.wait_for("/readyz", |answer| answer.contains(" 503 ")).await;

    // The supervisors start empty members, and `protect` backs them up.
    hosts.start_all(3).await;
    protect.wait_for("/metrics", |text| text.contains("reason=\"etcd-down\"")).await;
    let is_stored = async || {
        let listed = hosts.command("backup list main").output().unwrap();
        let is_named = String::from_utf8_lossy(&listed.stdout).contains("taken after a loss");
        (is_named && listed.status.code() == Some(1)).then_some(())
    };
    hcp_testkit::eventually("a backup of the empty etcd", PATIENCE, is_stored).await.unwrap();
    let refusal = hosts.run(&restore(0, ""), 1);
    let moment = printed(&refusal, "the loss, add ");
    assert!(hosts.run(&restore(0, moment), 1).contains("stop etcd on all hosts"));
    let before_stop = protect.log().len();
    hosts.stop_all();

    assert!(
        hosts.run(&restore(0, moment).replace("--yes", "--dry-run"), 0).contains("members: m0=")
    );
    assert!(!hosts.path("m0/member.old-1").exists());
    assert!(hosts.run(&restore(0, moment), 0).contains("Not restored yet: m1, m2"));
    assert!(hosts.run(&restore(0, moment), 0).contains("was already restored"));
    assert!(hosts.run(&restore(1, "--at 1"), 1).contains("would not form a cluster"));
    // A killed process has left a half-written copy.
    fs::create_dir_all(hosts.path("m1/restoring-killed/member")).unwrap();
    assert!(!hosts.run(&restore(1, moment), 0).contains(ALL_DONE));
    // This host has a new disk.
    fs::remove_dir_all(hosts.path("m2")).unwrap();
    if hosts.dir.path().metadata().unwrap().uid() == 0 {
        assert!(hosts.run(&restore(2, moment), 1).contains("add --owner USER"));
    }
    let (user, group) = hosts.owner;
    assert!(
        hosts.run(&restore(2, &format!("{moment} --owner {user}:{group}")), 0).contains(ALL_DONE)
    );
    for file in ["m0/member/snap/db", "m2/member/snap/db", "m2"] {
        let found = hosts.path(file).metadata().unwrap();
        assert_eq!((found.uid(), found.gid(), found.mode() & 0o77), (user, group, 0), "{file}");
    }

    assert!(hosts.run("backup drill main --at last-good", 0).contains("has no backup since"));
    let sees_stop =
        async || protect.log()[before_stop..].contains("cluster quorum-lost: m0").then_some(());
    hcp_testkit::eventually("a probe of the stopped etcd", PATIENCE, sees_stop).await.unwrap();
    let before_start = protect.log().len();
    hosts.start_all(3).await;
    for member in 0..3 {
        let name = MemberName::new(&format!("m{member}")).unwrap();
        assert_eq!(
            Box::pin(promised.lost_by(&name, hosts.client(member).await)).await.unwrap(),
            []
        );
    }
    // A deliberate restore is no loss.
    protect.caught_up().await;
    protect.has_no_problem().await;
    assert!(!hosts.run("backup drill main", 0).contains("has no backup since"));
    let log = protect.log().split_off(before_start);
    assert!(!log.contains("cluster history-lost: m0"), "{log}");
    assert!(hosts.run("backup history main --key-prefix writer/", 0).contains("  writer/"));
    assert!(hosts.run(&restore(0, moment), 0).contains("was already restored"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_survivor_is_offered_and_hosts_agree_with_and_without_a_shared_store() {
    let mut hosts = Hosts::new();
    let mut etcd = hosts.start_all(3).await;
    put(&mut etcd, 0..10).await;
    hosts.run("backup take main ETCD", 0);
    hosts.run("backup export main file.db --at latest", 0);
    put(&mut etcd, 10..20).await;
    // This commits the database of the survivor.
    hosts.client(2).await.defragment().await.unwrap();
    hosts.stop_all();
    (0..2).for_each(|member| hosts.wipe(member));

    hosts.run(&restore(0, ""), 0);
    let refusal = hosts.run(&restore(2, ""), 1);
    let saved = hosts.run(&restore(2, printed(&refusal, "the surviving member, add ")), 0);
    // As with pssh, all hosts begin at the same time.
    let start = |member| {
        let line = printed_run(&saved, "next: ").replace("m2", &format!("m{member}"));
        let mut command: Command = hosts.command(&line);
        Process(command.stdout(Stdio::null()).spawn().unwrap())
    };
    for mut process in [0, 1, 2].map(start) {
        assert!(process.0.wait().unwrap().success());
    }
    assert_eq!(keys(&mut hosts).await, 20);
    hosts.run("etcd status ETCD", 0);

    hosts.stop_all();
    let from_file = |member, flags: &str| restore(member, flags).replace("main", "file.db");
    let first = hosts.run(&from_file(0, ""), 0);
    let run = printed(&first, "--member m1 --data-dir <DIRECTORY> ");
    assert!(hosts.run(&from_file(0, ""), 0).contains(run));
    let alone = format!("{run} --initial-cluster m1={}", hosts.peer_url(1));
    assert!(hosts.run(&from_file(1, &alone), 1).contains("would not form a cluster"));
    for member in 1..3 {
        hosts.run(&from_file(member, run), 0);
    }
    assert_eq!(keys(&mut hosts).await, 10);
    hosts.run("etcd status ETCD", 0);
}
