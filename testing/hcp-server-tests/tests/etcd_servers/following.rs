//! A discovered client, while members are removed and replaced.

use std::time::Duration;

use hcp_etcd::diagnosis::MemberState;
use hcp_etcd::{Client, ClusterState, Monitor, MonitorConfig, Report};
use hcp_testkit::EtcdCluster;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

#[tokio::test(flavor = "multi_thread")]
async fn a_monitor_misses_a_removed_member_until_it_is_replaced_or_accepted() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    let endpoint = cluster.declared(0).client_url.to_string();
    let client = Client::discover([endpoint], cluster.patient_options().unwrap()).await.unwrap();
    let mut pace = MonitorConfig::default();
    pace.interval = Duration::from_millis(200);
    let monitor = Monitor::new(client.with_name("main")).with_config(pace);
    let (reports, acceptor) = (monitor.subscribe(), monitor.acceptor());
    let _running = JoinSet::from_iter([monitor.run(CancellationToken::new())]);
    let reaches = async |what: &str, is_reached: &dyn Fn(&Report) -> bool| {
        let mut reports = reports.clone();
        let waiting = reports.wait_for(|report| report.as_deref().is_some_and(is_reached));
        let is_found = tokio::time::timeout(Duration::from_secs(90), waiting).await.is_ok();
        assert!(
            is_found,
            "{what}: {:?}",
            reports.borrow().as_ref().map(|it| it.diagnosis.to_string())
        );
    };
    let is_healthy = |voters| {
        move |report: &Report| {
            (report.diagnosis.cluster, report.diagnosis.quorum.voters)
                == (ClusterState::Healthy, voters)
        }
    };
    let is_missed = |report: &Report| {
        report.diagnosis.members.iter().any(|member| member.state == MemberState::Removed)
    };

    reaches("the start", &is_healthy(3)).await;
    cluster.retry(async || cluster.member_remove(2).await).await.unwrap();
    reaches("a removal", &is_missed).await;
    cluster.wipe_data(2).await.unwrap();
    cluster.retry(async || cluster.member_add_voter(2).await).await.unwrap();
    cluster.start_joining(2).await.unwrap();
    reaches("a replacement", &is_healthy(3)).await;

    cluster.retry(async || cluster.member_remove(2).await).await.unwrap();
    reaches("another removal", &is_missed).await;
    acceptor.accept();
    reaches("the acceptance", &is_healthy(2)).await;
    assert_eq!(reports.borrow().as_ref().unwrap().observation.topology.name(), "main");
}
