//! Tests the discovery of an etcd cluster from its endpoints.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::time::Duration;

use hcp_etcd::backup::BackupStore;
use hcp_etcd::diagnosis::MemberState;
use hcp_etcd::health::ProbeErrorKind;
use hcp_etcd::{
    Client, ClientOptions, ClusterState, Diagnosis, DiscoveryError, Topology, TopologyMember,
};
use hcp_testkit::{EtcdCluster, eventually};
use tokio::net::TcpSocket;

const TIME_LIMIT: Duration = Duration::from_secs(60);

/// Returns the address of a member, without a scheme.
fn address(cluster: &EtcdCluster, member: usize) -> String {
    let url = &cluster.declared(member).client_url;
    format!("{}:{}", url.host(), url.port())
}

/// Returns an address that refuses connections as long as the socket lives.
fn closed_address() -> (TcpSocket, String) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let address = socket.local_addr().unwrap().to_string();
    (socket, address)
}

/// Discovers and diagnoses until the cluster has this state. Peers notice a fault late.
async fn wait_for(
    endpoints: &[String],
    options: &ClientOptions,
    state: ClusterState,
) -> (Client, Diagnosis) {
    let found = eventually(state.name(), TIME_LIMIT, async || {
        let client = Client::discover(endpoints, options.clone()).await.unwrap();
        let diagnosis = client.diagnose().await;
        let disasters = [ClusterState::HistoryLost, ClusterState::Split];
        assert!(!disasters.contains(&diagnosis.cluster), "{diagnosis}");
        (diagnosis.cluster == state).then_some((client, diagnosis))
    });
    found.await.unwrap()
}

fn states(diagnosis: &Diagnosis) -> Vec<&'static str> {
    let members = diagnosis.members.iter();
    members
        .map(|member| if member.is_checked() { member.state.name() } else { "not checked" })
        .collect()
}

#[tokio::test]
async fn one_endpoint_leads_to_a_diagnosis_and_a_backup() {
    let cluster = EtcdCluster::builder().start().await.unwrap();
    let options = cluster.patient_options().unwrap();
    let store = BackupStore::directory(cluster.dir().join("backups")).unwrap();
    let first = [address(&cluster, 0)];
    let (client, _) = wait_for(&first, &options, ClusterState::Healthy).await;
    assert_eq!(client.topology().members(), cluster.topology().members());
    store.take("main", &client).await.unwrap();

    // The endpoints are right, but names and peer URLs are guessed.
    let guessed = (0..3).map(|member| {
        let url = cluster.declared(member).client_url.to_string();
        TopologyMember::parse(&format!("m{member}"), &url, &url).unwrap()
    });
    let guessed = Client::new(Topology::new(guessed).unwrap(), options.clone()).unwrap();
    let diagnosis = guessed.diagnose().await;
    assert_eq!(diagnosis.cluster, ClusterState::Healthy, "{diagnosis}");
    assert!(diagnosis.to_string().contains(r#"its name in the member list is "etcd-1""#));

    // A certificate for other names says nothing about the member.
    let pki = cluster.pki().unwrap();
    cluster.serve_with(2, &pki.server_cert_for_other_host("etcd-2").unwrap()).unwrap();
    let (client, diagnosis) = wait_for(&first, &options, ClusterState::Unknown).await;
    assert_eq!(states(&diagnosis), ["healthy", "healthy", "not checked"]);
    assert!(diagnosis.to_string().contains("certificate is for another host"));
    store.take("main", &client).await.unwrap();
    let refused = Client::discover([address(&cluster, 2)], options.clone()).await.unwrap_err();
    assert!(!refused.is_retryable() && refused.to_string().contains("another host"), "{refused}");

    cluster.kill(2).await.unwrap();
    let dead_first = [address(&cluster, 2), address(&cluster, 0)];
    let (client, diagnosis) = wait_for(&dead_first, &options, ClusterState::AtRisk).await;
    assert_eq!(states(&diagnosis), ["healthy", "healthy", "unreachable"]);
    assert_eq!(client.failed_endpoints()[0].error.kind, ProbeErrorKind::ConnectionRefused);
    store.take("main", &client).await.unwrap();

    // A member that was added, and has never started, has neither a name nor a client URL.
    cluster.member_remove(2).await.unwrap();
    let id = cluster.retry(async || cluster.member_add_learner(2).await).await.unwrap();
    let (_, diagnosis) = wait_for(&first, &options, ClusterState::AtRisk).await;
    let added = diagnosis.members.iter().find(|member| member.id == Some(id)).unwrap();
    assert_eq!(added.state, MemberState::Unstarted);
    cluster.serve_with(2, &pki.server_cert("renewed", "etcd-2").unwrap()).unwrap();
    cluster.wipe_data(2).await.unwrap();
    cluster.start_joining(2).await.unwrap();
    let learns = eventually("a learner", TIME_LIMIT, async || {
        let (_, diagnosis) = wait_for(&dead_first, &options, ClusterState::AtRisk).await;
        (states(&diagnosis) == ["healthy", "healthy", "learner"]).then_some(())
    });
    learns.await.unwrap();

    cluster.kill(1).await.unwrap();
    let (client, _) = wait_for(&first, &options, ClusterState::QuorumLost).await;
    assert!(store.take("main", &client).await.unwrap_err().is_retryable());
    cluster.kill(0).await.unwrap();
    cluster.kill(2).await.unwrap();
    let refused = store.take("main", &client).await.unwrap_err();
    assert!(refused.is_retryable() && refused.to_string().contains("refused"), "{refused}");
    assert!(Client::discover(first, options).await.unwrap_err().is_retryable());
}

#[tokio::test]
async fn members_that_advertise_an_address_of_another_network_are_not_checked() {
    // Every member advertises the same address, as with etcd's default `localhost:2379`.
    let (_socket, closed) = closed_address();
    let builder = EtcdCluster::builder().plaintext();
    let advertised = format!("--advertise-client-urls=http://{closed}");
    let cluster = builder.clone().arg(advertised).start().await.unwrap();
    let options = ClientOptions::default();
    let all = [0, 1, 2].map(|member| address(&cluster, member));
    wait_for(&all, &options, ClusterState::Healthy).await;

    let (client, diagnosis) = wait_for(&all[..1], &options, ClusterState::Unknown).await;
    assert_eq!(states(&diagnosis), ["healthy", "not checked", "not checked"]);
    assert!(diagnosis.to_string().contains(&closed));
    let store = BackupStore::directory(cluster.dir().join("backups")).unwrap();
    assert_eq!(store.take("main", &client).await.unwrap().member.as_str(), "etcd-0");

    let other = builder.members(1).start().await.unwrap();
    let mixed = Client::discover([all[0].clone(), address(&other, 0)], options.clone()).await;
    assert!(matches!(mixed, Err(DiscoveryError::SeveralClusters { .. })), "{mixed:?}");

    // The others know which member is down, even if we could never reach it.
    cluster.kill(2).await.unwrap();
    let (_, diagnosis) = wait_for(&all[..1], &options, ClusterState::AtRisk).await;
    assert_eq!(states(&diagnosis), ["healthy", "not checked", "unreachable"]);
    assert!(diagnosis.to_string().contains("no other member is connected to it; "), "{diagnosis}");
    for names in [["etcd-0"], ["127.0.0.1"], ["unknown"]] {
        diagnosis.can_lose(&names).unwrap_err();
    }
    cluster.kill(1).await.unwrap();
    wait_for(&all[..1], &options, ClusterState::QuorumLost).await;

    // Members that were restored one by one have equal ids.
    drop((cluster, other));
    let singles = EtcdCluster::builder().plaintext().start().await.unwrap();
    singles.three_singles().await.unwrap();
    let mixed = Client::discover([0, 1].map(|member| address(&singles, member)), options).await;
    assert!(matches!(mixed, Err(DiscoveryError::SeveralClusters { .. })), "{mixed:?}");
}
