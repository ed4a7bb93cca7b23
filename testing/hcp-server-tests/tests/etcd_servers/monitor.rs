//! The monitor in use by a host, with real clusters.

use std::sync::Arc;
use std::time::Duration;

use hcp_etcd::diagnosis::MemberState;
use hcp_etcd::recovery::{Action, Executor, LogbookFile, RecoveryPolicy, hands_off};
use hcp_etcd::{Client, ClusterState, EtcdMetrics, Monitor, MonitorConfig, Report};
use hcp_testkit::EtcdCluster;
use hcp_testkit::process::LocalMembers;
use prometheus_client::encoding::text::encode;
use prometheus_client::registry::Registry;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

const PATIENCE: Duration = Duration::from_secs(60);

type Reports = watch::Receiver<Option<Arc<Report>>>;

fn connect(cluster: &EtcdCluster, name: &str) -> Client {
    let options = cluster.client_options().expect("good files");
    Client::new(cluster.topology().clone().with_name(name), options).expect("a client")
}

fn often() -> MonitorConfig {
    let mut config = MonitorConfig::default();
    config.interval = Duration::from_millis(200);
    config
}

fn executor(cluster: &EtcdCluster) -> Executor<Client, LocalMembers> {
    let mut policy = RecoveryPolicy::default();
    policy.restart_after = Duration::from_secs(1);
    policy.replace_after = Duration::from_secs(2);
    let directory = cluster.dir().join("guard");
    Executor::new(connect(cluster, "prod"), cluster.control().clone(), directory)
        .with_policy(policy)
}

async fn wait(reports: &mut Reports, so: impl Fn(&Report) -> bool) -> Arc<Report> {
    let report = reports.wait_for(|report| report.as_deref().is_some_and(&so));
    let found = timeout(PATIENCE, report).await.ok().and_then(|found| found.ok()?.clone());
    assert!(found.is_some(), "the last report: {:?}", *reports.borrow());
    found.expect("a report")
}

#[tokio::test]
async fn monitors_that_watch_measure_two_clusters_and_touch_nothing() {
    let cluster = EtcdCluster::builder().members(3).start().await.unwrap();
    let other = EtcdCluster::builder().members(1).start().await.unwrap();
    let mut registry = Registry::default();
    let metrics = EtcdMetrics::register(registry.sub_registry_with_prefix("hcp_etcd"));
    let monitor = |cluster, name| {
        Monitor::new(connect(cluster, name)).with_config(often()).with_metrics(&metrics)
    };
    let (first, second) = (monitor(&cluster, "clusters/prod"), monitor(&other, "clusters/test"));
    let (mut reports, mut of_other) = (first.subscribe(), second.subscribe());
    let stop = CancellationToken::new();

    let story = async {
        let healthy = |report: &Report| report.diagnosis.cluster == ClusterState::Healthy;
        assert_eq!(wait(&mut reports, healthy).await.plan.action, Action::Nothing);
        wait(&mut of_other, healthy).await;

        cluster.kill(2).await.unwrap();
        wait(&mut reports, |report| {
            let state = report.diagnosis.members[2].state;
            matches!(state, MemberState::Unreachable { .. }) && report.diagnosis.is_quorum_proved()
        })
        .await;
        let mut text = String::new();
        encode(&mut text, &registry).unwrap();
        for series in [
            "hcp_etcd_cluster_state{hosted_cluster=\"clusters/prod\",state=\"at-risk\"} 1",
            "hcp_etcd_cluster_state{hosted_cluster=\"clusters/prod\",state=\"healthy\"} 0",
            "hcp_etcd_cluster_state{hosted_cluster=\"clusters/test\",state=\"healthy\"} 1",
            "hcp_etcd_member_state{hosted_cluster=\"clusters/prod\",member=\"etcd-2\",state=\"unreachable\"} 1",
            "hcp_etcd_fault_tolerance{hosted_cluster=\"clusters/prod\"} 0",
        ] {
            assert!(text.contains(series), "{series} is not in:\n{text}");
        }
        assert_eq!(text.matches("# TYPE hcp_etcd_cluster_state ").count(), 1, "{text}");
        stop.cancel();
    };
    tokio::join!(first.run(stop.clone()), second.run(stop.clone()), story);
    assert!(cluster.process(2).unwrap().is_none(), "a monitor that watches started a member");
    assert!(reports.changed().await.is_err(), "the channel closes when the monitor stops");
    let mut text = String::new();
    encode(&mut text, &registry).unwrap();
    assert!(!text.contains("clusters/prod"), "series of a stopped monitor are left:\n{text}");
}

#[tokio::test]
async fn a_member_that_hangs_is_restarted_although_stores_are_compared_all_the_time() {
    let cluster = EtcdCluster::builder().members(3).start().await.unwrap();
    let mut policy = RecoveryPolicy::default();
    policy.hung_after = Duration::from_secs(12);
    let mut config = often();
    config.compare_every = Duration::from_secs(1);
    let monitor = Monitor::recovering(executor(&cluster).with_policy(policy)).with_config(config);
    let mut reports = monitor.subscribe();
    let stop = CancellationToken::new();

    let story = async {
        let healthy = |report: &Report| report.diagnosis.cluster == ClusterState::Healthy;
        wait(&mut reports, healthy).await;
        let member = cluster.follower().await.unwrap();
        cluster.stop(member).unwrap();
        wait(&mut reports, |report| !healthy(report)).await;
        wait(&mut reports, healthy).await;
        stop.cancel();
    };
    tokio::join!(monitor.run(stop.clone()), story);
}

#[tokio::test]
async fn of_two_replicas_one_repairs_and_nobody_while_hands_are_off() {
    let cluster = EtcdCluster::builder().members(3).start().await.unwrap();
    let writer = cluster.writer().await.unwrap();
    let monitors = [(); 2].map(|()| Monitor::recovering(executor(&cluster)).with_config(often()));
    let [first, second] = monitors;
    let mut reports = [first.subscribe(), second.subscribe()];
    let logbook = LogbookFile::new(cluster.dir().join("guard"));
    let stop = CancellationToken::new();

    let story = async {
        let healthy = |report: &Report| report.diagnosis.cluster == ClusterState::Healthy;
        for reports in &mut reports {
            wait(reports, healthy).await;
        }
        let before = cluster.member_id(1).await.unwrap();
        hands_off(&logbook, Some("maintenance")).await.unwrap();
        cluster.wipe_data(1).await.unwrap();
        for reports in &mut reports {
            let hands_off = |report: &Report| {
                report.problem.as_deref().is_some_and(|problem| problem.contains("maintenance"))
            };
            wait(reports, hands_off).await;
        }
        assert_eq!(cluster.member_id(1).await.unwrap(), before);
        hands_off(&logbook, None).await.unwrap();
        for reports in &mut reports {
            let back = |r: &Report| {
                healthy(r)
                    && r.diagnosis.members[1].id.map(hcp_etcd::MemberId::get) != Some(before.get())
            };
            wait(reports, back).await;
        }
        stop.cancel();
    };
    tokio::join!(first.run(stop.clone()), second.run(stop.clone()), story);
    let members = cluster.client(0).await.unwrap().member_list().await.unwrap();
    assert_eq!(members.members().len(), 3);
    let ledger = writer.stop().await;
    assert_eq!(ledger.verify(&cluster).await.unwrap().lost, []);
}
