//! Slow syncs and frequent elections of real members.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::process::Command;
use std::time::Duration;

use hcp_etcd::diagnosis::Performance;
use hcp_etcd::internal::PerformanceWindow;
use hcp_etcd::recovery::Depth;
use hcp_etcd::{Client, ClusterState};
use hcp_testkit::{EtcdCluster, eventually};

const PATIENCE: Duration = Duration::from_secs(120);

async fn start(members: usize) -> (EtcdCluster, Client, PerformanceWindow) {
    let cluster = EtcdCluster::builder().members(members).start().await.unwrap();
    let client =
        Client::new(cluster.topology().clone(), cluster.patient_options().unwrap()).unwrap();
    let mut window = PerformanceWindow::default();
    assert!(!window.observe(&client.observe(Depth::Followers).await).has_warning());
    (cluster, client, window)
}

/// Measures during a fault, until the cluster is healthy and the result is the wanted one.
async fn measure(
    client: &Client,
    mut fault: impl AsyncFnMut(),
    is_wanted: fn(&Performance) -> bool,
) {
    let found = eventually("the measurement", PATIENCE, async || {
        let mut found = client.diagnose().await;
        client.measure_performance(&mut found, Duration::from_secs(3)).await;
        (found.cluster == ClusterState::Healthy && is_wanted(&found.performance)).then_some(found)
    });
    tokio::select! {
        found = Box::pin(found) => eprintln!("{}", found.unwrap()),
        () = Box::pin(async { loop { fault().await; } }) => {}
    }
}

#[tokio::test]
async fn elections_are_a_warning_while_they_go_on() {
    let (cluster, client, mut window) = start(3).await;
    let elect = async || {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let leader = cluster.leader().await.unwrap();
        let next = cluster.client((leader + 1) % 3).await.unwrap().status().await.unwrap();
        let next = next.header().unwrap().member_id();
        let _ = cluster.client(leader).await.unwrap().move_leader(next).await;
    };
    measure(&client, elect, |found| found.elections.is_some()).await;
    measure(&client, std::future::pending, |found| *found == Performance::default()).await;
    assert!(window.observe(&client.observe(Depth::Status).await).elections.is_some());
}

#[tokio::test]
#[ignore = "needs strace: cargo xtask test --all"]
async fn a_slow_disk_is_a_warning_while_it_is_slow() {
    let (cluster, client, mut window) = start(1).await;
    let mut delay = Command::new("strace")
        .args(["-qfo/dev/null", "-efdatasync", "--inject=fdatasync:delay_enter=300ms"])
        .arg(format!("-p{}", cluster.process(0).unwrap().unwrap().pid()))
        .spawn()
        .unwrap();
    let mut writer = cluster.client(0).await.unwrap();
    let mut write = async || drop(writer.put("key", "value", None).await);
    measure(&client, &mut write, |found| found.slow_syncs.values().any(|mean| *mean >= 300)).await;
    assert!(window.observe(&client.observe(Depth::Followers).await).has_warning());
    // Without new writes, most syncs since the start must be slow.
    for _ in 0..40 {
        write().await;
    }
    measure(&client, std::future::pending, |found| !found.slow_syncs.is_empty()).await;
    delay.kill().unwrap();
    delay.wait().unwrap();
    measure(&client, &mut write, |found| *found == Performance::default()).await;
}
