//! An etcd that keeps us out is not reported as broken.

use hcp_etcd::backup::BackupStore;
use hcp_etcd::recovery::{ApiErrorKind, Depth, RecoveryPolicy, plan};
use hcp_etcd::{Client, ClusterState, DiagnosisPolicy, History, Tls, diagnose};
use hcp_testkit::EtcdCluster;

use super::{PATIENCE, PROD};

#[tokio::test]
async fn a_missing_role_a_wrong_password_and_an_expired_certificate_are_named() {
    let cluster = EtcdCluster::builder().members(3).start().await.unwrap();
    let mut etcd = cluster.client(0).await.unwrap();
    for user in ["root", "nobody"] {
        etcd.user_add(user, "hunter2", None).await.unwrap();
    }
    etcd.user_grant_role("root", "root").await.unwrap();
    etcd.auth_enable().await.unwrap();
    let pki = cluster.pki().unwrap();
    let expired = pki.client_cert_expired().unwrap();
    let expired = Tls::from_files(pki.ca(), &expired.cert, &expired.key).unwrap();

    let store = BackupStore::directory(cluster.dir().join("backups")).unwrap();
    let options = || cluster.client_options().unwrap().with_timeout(PATIENCE);
    for (options, expected, is_unknown) in [
        (options().with_user("nobody", "hunter2"), "lacks a role", false),
        (options().with_user("root", "hunter3"), "incorrect user name or password", true),
        (options().with_tls(expired), "expired", true),
    ] {
        let client = Client::new(cluster.topology().clone(), options).unwrap();
        let saved = client.save_snapshot(tokio::io::sink()).await.unwrap_err();
        assert_eq!(saved.kind, ApiErrorKind::Fatal, "{saved}");
        for text in [saved.to_string(), store.take(PROD, &client).await.unwrap_err().to_string()] {
            assert!(text.contains(expected), "{text}");
            assert!(
                !["try again", "quorum-lost", "hunter"].iter().any(|word| text.contains(word)),
                "{text}"
            );
        }
        let seen = client.observe(Depth::Status).await;
        let diagnosis = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
        assert_ne!(diagnosis.cluster, ClusterState::QuorumLost, "{diagnosis}");
        assert_eq!(diagnosis.cluster == ClusterState::Unknown, is_unknown, "{diagnosis}");
        let advice = plan(&diagnosis, None, &RecoveryPolicy::default(), seen.at).to_string();
        assert!(!advice.contains("quorum"), "{advice}");
    }
}
