//! A watcher that is slow or blind must not blame etcd, and a cheap check must not hide a fault.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hcp::etcd::ClusterState;
use hcp::etcd::health::ProbeErrorKind;
use hcp::etcd::kube::{Access, HostedEtcd};
use hcp::etcd::recovery::Depth;
use hcp::runtime::{ClusterStatus, Config, Reason, Runtime, Severity, StatusQuery};
use hcp_testkit::{Harm, KubeFault, eventually, faulty_client};

use super::deploy::deployed;
use super::http::{PATIENCE, Served};
use super::sample;

fn has(status: &ClusterStatus, reason: Reason) -> bool {
    status.problems.iter().any(|problem| problem.reason == reason)
}

/// With more than one thread, the connection could answer while this one sleeps.
#[tokio::test]
#[ignore = "long: cargo xtask test --all"]
async fn a_starved_probe_blames_no_member_and_a_health_check_notices_a_restart() {
    let env = Box::pin(sample::management()).await;
    let etcd = sample::cluster(&env, "prod", 1, |_| ()).await;
    let found =
        HostedEtcd::of_namespace(&deployed(&env, &[]).await, "clusters-prod").await.unwrap();
    let client = found.with_access(Access::Direct).client().unwrap();
    let starving = async {
        loop {
            std::thread::sleep(Duration::from_millis(2100));
            tokio::task::yield_now().await;
        }
    };
    let seen = tokio::select! {
        seen = client.observe(Depth::Status) => seen,
        () = starving => unreachable!(),
    };
    let error = seen.members[0].status.as_ref().unwrap_err();
    assert_eq!(error.kind, ProbeErrorKind::NotProbed);
    assert!(error.message.contains("overloaded"), "{error}");

    let passing = || eventually("a health check", PATIENCE, async || client.health_check().await);
    let check = passing().await.unwrap().repeat().await.unwrap();
    // A comparison borrows the connection of the check, and gives it back.
    assert!(client.observe(Depth::Everyone).await.members[0].peers.is_some());
    let check = check.repeat().await.unwrap();
    etcd.kill("etcd-0").await.unwrap();
    let compared = async || client.observe(Depth::Everyone).await.members.remove(0).peers;
    eventually("a new connection", PATIENCE, compared).await.unwrap();
    passing().await.unwrap();
    assert!(check.repeat().await.is_none());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn without_the_addresses_of_its_pods_a_cluster_is_neither_down_nor_healthy() {
    let env = Box::pin(sample::management()).await;
    let etcd = sample::cluster(&env, "prod", 3, |_| ()).await;
    let is_blind = Arc::new(AtomicBool::new(false));
    let switch = Arc::clone(&is_blind);
    let (client, _) = faulty_client(&deployed(&env, &[]).await, move |call| {
        let hangs = is_blind.load(Ordering::SeqCst) && call.path.contains("/pods/");
        hangs.then_some(KubeFault::Before(Harm::Hang))
    });
    let config = Config::from_yaml("etcd: {access: direct, interval: 1s}").unwrap();
    let served = Served::start(Runtime::from_config(client.clone(), &config).unwrap()).await;
    served.until(|prod| prod.severity == Severity::Ok).await;

    switch.store(true, Ordering::SeqCst);
    let mut query = StatusQuery::default();
    query.etcd = Some(Access::Direct);
    let healthy = query.read(&client).await.unwrap();
    etcd.destroy_volume("etcd-2").await.unwrap();
    let broken = served.until(|prod| prod.to_string().contains("cannot be probed")).await;
    for prod in [&healthy.clusters[0], &broken.clusters[0]] {
        assert_eq!(prod.etcd.as_ref().unwrap().state, ClusterState::Unknown);
        assert!(has(prod, Reason::EtcdUnknown) && !has(prod, Reason::EtcdDown), "{prod}");
    }
    switch.store(false, Ordering::SeqCst);
    served.until(|prod| !has(prod, Reason::EtcdUnknown)).await;
}
