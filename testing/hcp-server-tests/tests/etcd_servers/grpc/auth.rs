//! A cluster with users.

use std::time::Duration;

use hcp_etcd::diagnosis::MemberState;
use hcp_etcd::health::ProbeErrorKind;
use hcp_etcd::recovery::{Depth, Executor, Outcome, RecoveryPolicy};
use hcp_etcd::{Client, ClientOptions, ClusterState, Observation};
use hcp_testkit::{EtcdCluster, FlipTarget, eventually};
use tokio_util::sync::CancellationToken;

use crate::grpc::support::{TIMEOUT, failures};

async fn observe(cluster: &EtcdCluster, user: Option<(&str, &str)>) -> Observation {
    let mut options = ClientOptions::default().with_timeout(TIMEOUT);
    if let Some((name, password)) = user {
        options = options.with_user(name, password);
        assert!(!format!("{options:?}").contains(password));
    }
    let client = Client::new(cluster.topology().clone(), options).unwrap();
    client.observe(Depth::Everyone).await
}

/// Enables authentication for two users: `root` may do everything, and `nobody` may only log in.
async fn enable_users(cluster: &EtcdCluster) {
    let mut admin = cluster.client(0).await.unwrap();
    for user in ["root", "nobody"] {
        admin.user_add(user, "hunter2", None).await.unwrap();
    }
    admin.user_grant_role("root", "root").await.unwrap();
    admin.auth_enable().await.unwrap();
}

/// Learners refuse every login, so the executor cannot ask the new member for its progress.
#[tokio::test]
async fn a_member_is_replaced_where_users_must_log_in() {
    let cluster = EtcdCluster::builder().members(3).plaintext().start().await.unwrap();
    enable_users(&cluster).await;
    cluster.wipe_data(2).await.unwrap();
    let options = ClientOptions::default().with_user("root", "hunter2");
    let client = Client::new(cluster.topology().clone(), options).unwrap();
    let mut policy = RecoveryPolicy::default();
    policy.replace_after = Duration::from_secs(10);
    let directory = cluster.dir().join("guard");
    let mut executor =
        Executor::new(client, cluster.control().clone(), directory).with_policy(policy);
    let outcome = executor.run(&CancellationToken::new(), |_| {}).await.unwrap();
    assert!(outcome.is_healthy(), "{outcome}");
}

#[tokio::test]
async fn a_refused_permission_proves_the_quorum_and_a_refused_login_does_not() {
    // Each call with a wrong password logs in again. At the default cost, the hashes can use up the time of a probe.
    let cluster =
        EtcdCluster::builder().members(1).plaintext().arg("--bcrypt-cost=4").start().await.unwrap();
    // A user does no harm if authentication is not enabled.
    let observed = observe(&cluster, Some(("root", "hunter2"))).await;
    assert_eq!(failures(&observed.members[0]), []);

    enable_users(&cluster).await;

    let root = &observe(&cluster, Some(("root", "hunter2"))).await.members[0];
    assert_eq!(failures(root), []);
    assert!(root.read.as_ref().unwrap().position.is_some());
    assert!(root.hash.as_ref().unwrap().is_ok(), "{:?} {:?}", root.hash, root.status);

    let nobody = &observe(&cluster, Some(("nobody", "hunter2"))).await.members[0];
    assert_eq!(failures(nobody), []);
    assert_eq!(nobody.read.as_ref().unwrap().position, None);
    let hash = nobody.hash.as_ref().unwrap().as_ref().unwrap_err();
    assert_eq!(hash.kind, ProbeErrorKind::Unauthorized);

    for user in [None, Some(("root", "wrong"))] {
        let refused = &observe(&cluster, user).await.members[0];
        let error = refused.read.as_ref().unwrap_err();
        assert_eq!(error.kind, ProbeErrorKind::Unauthorized, "{error}");
        assert!(!error.to_string().contains("wrong"), "{error}");
        // Some versions of etcd answer a status or a list without a user.
        assert!(
            failures(refused).iter().all(|kind| *kind == ProbeErrorKind::Unauthorized),
            "{refused:?}"
        );
    }
}

const PATIENCE: Duration = Duration::from_secs(120);

async fn three_members() -> EtcdCluster {
    EtcdCluster::builder().members(3).plaintext().arg("--bcrypt-cost=4").start().await.unwrap()
}

fn client_of(cluster: &EtcdCluster, user: &str) -> Client {
    let options = ClientOptions::default().with_timeout(TIMEOUT).with_user(user, "hunter2");
    Client::new(cluster.topology().clone(), options).unwrap()
}

#[tokio::test]
async fn a_corrupt_cluster_is_not_healthy_for_a_user_who_may_not_compare() {
    let cluster = three_members().await;
    let marker = b"a value that is written once".to_vec();
    cluster.client(0).await.unwrap().put("marker", marker.clone(), None).await.unwrap();
    let corrupt = cluster.follower().await.unwrap();
    cluster.flip_bytes(corrupt, FlipTarget::Value(marker)).await.unwrap();
    cluster.restart(corrupt).await.unwrap();
    cluster.wait_healthy(PATIENCE).await.unwrap();
    enable_users(&cluster).await;

    let (client, directory) = (client_of(&cluster, "nobody"), cluster.dir().join("guard"));
    let mut executor =
        Executor::new(client, cluster.control().clone(), directory).with_deadline(PATIENCE);
    // The light probe remembers that the comparison has failed.
    for depth in [Depth::Everyone, Depth::Status] {
        let found = executor.look(depth).await.diagnosis;
        assert_eq!(found.cluster, ClusterState::Unknown, "{found}");
        assert!(found.members.iter().all(|member| member.failed_checks().count() == 1), "{found}");
    }
    let outcome = executor.run(&CancellationToken::new(), |_| {}).await.unwrap();
    assert!(
        matches!(&outcome, Outcome::Refused(plan) if plan.reasons[0].rule() == "check-failed"),
        "{outcome}"
    );

    let found = client_of(&cluster, "root").diagnose().await;
    assert_eq!(found.members[corrupt].state, MemberState::Corrupt, "{found}");
}

#[tokio::test]
async fn the_survivor_of_a_lost_quorum_says_that_a_login_needs_one() {
    let cluster = three_members().await;
    enable_users(&cluster).await;
    for member in [1, 2] {
        cluster.kill(member).await.unwrap();
    }
    let client = client_of(&cluster, "root");
    let leaderless = eventually("the loss of the leader", PATIENCE, async || {
        let found = client.diagnose().await;
        matches!(found.members[0].state, MemberState::NoLeader { .. }).then_some(found)
    });
    let found = leaderless.await.unwrap();
    assert_eq!(found.cluster, ClusterState::QuorumLost);
    assert!(found.to_string().contains("a login needs a quorum"), "{found}");

    cluster.restart(1).await.unwrap();
    let serves = async || client.diagnose().await.members[0].is_healthy_voter().then_some(());
    eventually("a login", PATIENCE, serves).await.unwrap();
}
