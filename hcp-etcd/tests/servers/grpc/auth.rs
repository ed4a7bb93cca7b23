//! A cluster with users.

use std::time::Duration;

use hcp_etcd::health::ProbeErrorKind;
use hcp_etcd::recovery::{Depth, Executor, RecoveryPolicy};
use hcp_etcd::{Client, ClientOptions, Observation};
use hcp_testkit::EtcdCluster;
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
