//! The supervisor's state is on disk, so another process can take over.

use std::env;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use hcp_etcd::health::ExitCause;
use hcp_etcd::recovery::MemberControl;
use hcp_testkit::{AttachConfig, EtcdCluster};

const PATIENCE: Duration = Duration::from_secs(60);
/// The environment variable that gives the child process the path of the cluster's description.
const ATTACH: &str = "HCP_TESTKIT_ATTACH";

#[tokio::test]
async fn a_new_handle_sees_and_stops_what_an_old_one_started() {
    let cluster = EtcdCluster::builder().members(1).start().await.unwrap();
    let name = cluster.name(0);
    cluster.client(0).await.unwrap().put("key", "value", None).await.unwrap();
    let other = cluster.attach_config().control();
    let seen = cluster.control().inspect(name).await.unwrap();
    assert_eq!(other.inspect(name).await.unwrap(), seen);

    other.stop(name).await.unwrap();
    other.stop(name).await.unwrap();
    let stopped = cluster.control().inspect(name).await.unwrap();
    assert_eq!(stopped.running_since(), None);
    assert_eq!(stopped.last_exit.as_ref().unwrap().cause, ExitCause::Stopped);
    assert_eq!(stopped.data_id, seen.data_id);
    assert!(stopped.revision.is_some_and(|revision| revision > 0), "{stopped:?}");

    other.start(name).await.unwrap();
    other.start(name).await.unwrap();
    let again = cluster.control().inspect(name).await.unwrap();
    assert_ne!(again.process_id, seen.process_id);
    cluster.wait_healthy(PATIENCE).await.unwrap();
}

#[tokio::test]
async fn members_outlive_the_process_that_started_them() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    cluster.control().stop(cluster.name(1)).await.unwrap();
    let file = cluster.dir().join("attach.json");
    cluster.attach_config().save(&file).unwrap();

    let mut child = Command::new(env::current_exe().unwrap())
        .args(["--exact", "control::starts_a_member_and_hangs", "--ignored", "--nocapture"])
        .env(ATTACH, &file)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("started")));
    child.kill().unwrap();
    child.wait().unwrap();

    cluster.wait_healthy(PATIENCE).await.unwrap();
    let process = cluster.process(1).unwrap().unwrap();
    cluster.kill(1).await.unwrap();
    let seen = cluster.control().inspect(cluster.name(1)).await.unwrap();
    // The log shows that etcd did not exit by itself. The supervisor does not need the exit status, which only the
    // parent can read.
    assert_eq!(seen.last_exit.unwrap().cause, ExitCause::Stopped);
    cluster.restart(1).await.unwrap();
    assert_ne!(cluster.process(1).unwrap().unwrap(), process);
    cluster.wait_healthy(PATIENCE).await.unwrap();
}

/// The child process of the test above.
#[tokio::test]
#[ignore = "run by members_outlive_the_process_that_started_them"]
async fn starts_a_member_and_hangs() {
    let file = env::var_os(ATTACH).unwrap();
    let attach = AttachConfig::load(Path::new(&file)).unwrap();
    let control = attach.control();
    let name = &attach.members[1].name;
    control.start(name).await.unwrap();
    println!("started");
    // Wait until the test kills this process. If the test dies, standard input closes and the process ends.
    std::io::stdin().lines().for_each(drop);
}
