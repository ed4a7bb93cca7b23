//! The rules that `etcd protect` and `backup record` share: readiness, and extra backups.

use std::fs;
use std::time::Duration;

use etcd_client::DeleteOptions;
use hcp::etcd::backup::{BackupStore, Schedule};
use hcp::etcd::{Clock as _, SystemClock};
use hcp_testkit::{Harm, KubeFault, S3Server, eventually};
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::{Instant, sleep_until};

use super::hosts::{Hosts, PATIENCE, Protect, put};

fn start(hosts: &mut Hosts, line: &str) -> Protect {
    let command = hosts.command(line);
    Protect::start(hosts, command)
}

#[tokio::test(flavor = "multi_thread")]
async fn etcd_protect_is_not_ready_behind_a_silent_store() {
    Box::pin(silence_the_store("etcd protect main ETCD --no-drills")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_record_is_not_ready_behind_a_silent_store() {
    Box::pin(silence_the_store("backup record main ETCD")).await;
}

async fn silence_the_store(line: &str) {
    let mut hosts = Hosts::new();
    let mut etcd = hosts.start_all(1).await;
    let server = S3Server::start().await.unwrap();
    let endpoint = server.config().endpoint.as_ref().unwrap();
    let store = format!("--store s3://backups --endpoint {endpoint} --unencrypted");
    let mut command = hosts.command(&format!("{line} {store} --period 3s"));
    command.env("AWS_ACCESS_KEY_ID", S3Server::KEY_ID).env("AWS_CA_BUNDLE", server.ca());
    command.env("AWS_SECRET_ACCESS_KEY", S3Server::SECRET);
    let service = Protect::start(&mut hosts, command);
    service.wait_for("/readyz", |answer| answer.contains("200 OK")).await;
    assert!(service.log().contains("not ready yet: waiting for"), "{}", service.log());

    server.harm(|call| (call.method == "PUT").then_some(KubeFault::Before(Harm::Hang)));
    put(&mut etcd, 0..1).await;
    // No task of a stopped process can notice that the limit has passed.
    let (limit, pid) =
        (Instant::now() + Duration::from_secs(8), Pid::from_child(&service.process.0));
    kill_process(pid, Signal::STOP).unwrap();
    sleep_until(limit).await;
    kill_process(pid, Signal::CONT).unwrap();

    let answer = service.get("/readyz");
    assert!(answer.contains(" 503 ") && answer.contains("\nrecording-behind\n"), "{answer}");
    assert!(answer.contains("not recording: etcd or the store"), "{answer}");
    let gauge = r#"hcp_protector_ready{cluster="main",hosted_cluster="main"} 0"#;
    assert!(service.get("/metrics").contains(gauge));
    service.wait_for("/livez", |_| service.log().contains("warning: recording-behind")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_claim_of_a_killed_process_does_not_delay_the_recording() {
    let mut hosts = Hosts::new();
    hosts.start_all(1).await;
    let slot = Schedule::every(Duration::from_secs(87_600 * 3600)).last(SystemClock.now());
    let claim = hosts.path(&format!("store/main/{}.claim", slot.strftime("%Y%m%dT%H%M%S%.3fZ")));
    fs::create_dir_all(claim.parent().unwrap()).unwrap();
    fs::write(&claim, "killed").unwrap();
    let line = "etcd protect main ETCD --no-drills --every 87600h --period 200ms";
    start(&mut hosts, line).caught_up().await;
    assert_eq!(fs::read_to_string(claim).unwrap(), "killed", "the claim has expired first");
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_record_takes_a_backup_after_a_new_role_or_a_mass_deletion_and_deletes_none() {
    let mut hosts = Hosts::new();
    let mut etcd = hosts.start_all(1).await;
    put(&mut etcd, 0..60).await;
    for _ in 0..5 {
        hosts.run("backup take main ETCD", 0);
    }
    let service = start(&mut hosts, "backup record main ETCD --period 200ms");
    service.caught_up().await;
    let store = BackupStore::directory(hosts.path("store")).unwrap();
    let count = async || store.list("main").await.unwrap().len();
    assert_eq!(count().await, 5);

    etcd.role_add("new").await.unwrap();
    eventually("a backup", PATIENCE, async || (count().await == 6).then_some(())).await.unwrap();
    etcd.delete("key/", Some(DeleteOptions::new().with_prefix())).await.unwrap();
    service.wait_for("/readyz", |answer| answer.contains("ready\nmass-deletion")).await;
    assert_eq!(count().await, 7);
}
