//! A careful start, under the roles of `deploy/`: watch first, and then allow changes by a label.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hcp::etcd::backup::{BackupStore, Moment};
use hcp::etcd::kube::Access;
use hcp::etcd::{Clock as _, ClusterState, SystemClock};
use hcp::runtime::{ClusterStatus, Config, Reason, Runtime, Severity, StatusError, StatusQuery};
use hcp_testkit::{Harm, KubeFault, eventually, faulty_client};
use k8s_openapi::api::core::v1::Event;
use kube::api::{Api, ListParams};
use serde_json::json;

use super::deploy::{deployed, kubectl, mounted_config};
use super::http::{PATIENCE, Served, get};
use super::sample;

#[tokio::test(flavor = "multi_thread")]
async fn the_base_sees_a_destroyed_member_and_makes_no_write() {
    let env = sample::management().await;
    let etcd = sample::cluster(&env, "prod", 3, |_| ()).await;
    let (client, writes) = faulty_client(&deployed(&env, &[]).await, |call| {
        call.write.map(|_| KubeFault::Before(Harm::Status(403)))
    });
    let mut config = mounted_config(&env);
    config.etcd.interval = Duration::from_secs(1);
    let served = Served::start(Runtime::from_config(client.clone(), &config).unwrap()).await;
    let volumes = "get nodes/proxy";
    let page = served
        .until(|prod| prod.severity == Severity::Ok && prod.to_string().contains(volumes))
        .await;

    let mut query = StatusQuery::default();
    (query.name, query.etcd) = (Some("prod".to_owned()), Some(Access::Direct));
    let once = query.read(&client).await.unwrap();
    assert_eq!(once.to_string(), page.to_string());
    assert!(once.clusters[0].to_string().contains("healthy, leader"), "{once}");
    query.selector = Some("tier=gold".to_owned());
    assert!(matches!(query.read(&client).await, Err(StatusError::NotFound { .. })));
    assert!(query.read(&env.client_for("nobody", &[]).unwrap()).await.unwrap_err().is_forbidden());

    etcd.destroy_volume("etcd-2").await.unwrap();
    served
        .until(|prod| prod.problems.iter().any(|problem| problem.reason == Reason::EtcdDegraded))
        .await;
    let series = r#"hcp_problems{cluster="clusters/prod",hosted_cluster="clusters-prod",reason="etcd-degraded",severity="warning"} 1"#;
    assert!(get(served.port, "/metrics").await.contains(series));
    served.stop().await;
    assert_eq!(writes.struck(), 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn a_label_turns_advice_into_a_repair_and_both_replicas_show_the_actions() {
    let env = Box::pin(sample::management()).await;
    let etcd = sample::cluster(&env, "prod", 3, |_| ()).await;
    let client = deployed(&env, &["repairs", "backups", "limits"]).await;
    let (directory, selector) =
        (tempfile::tempdir().unwrap(), json!({ "matchLabels": { "care": "yes" } }));
    let start = async |replica| {
        let config = json!({
            "etcd": { "access": "direct", "interval": "1s", "keep_volumes": true },
            "directory": directory.path().join(replica), "store": { "url": directory.path().join("store"), "compression": true },
            "repairs": [{ "selector": selector, "interval": "1s", "replace_after": "20s" }], "backups": [{ "selector": selector, "schedule": "every 8000h" }],
        });
        Served::start(
            Runtime::from_config(client.clone(), &Config::from_yaml(&config.to_string()).unwrap())
                .unwrap(),
        )
        .await
    };
    let replicas = [start("a").await, start("b").await];
    replicas[0].until(|prod| prod.severity == Severity::Ok).await;
    etcd.corrupt_database("etcd-2").await.unwrap();
    let repair = Some("hcpctl etcd repair clusters/prod".to_owned());
    let advice = replicas[0]
        .until(|prod| prod.problems.iter().any(|problem| problem.command == repair))
        .await;
    println!("{advice}\n{}", advice.clusters[0]);
    assert_eq!(kubectl(&env, "-n clusters-prod get leases -o name"), "");

    kubectl(&env, "-n clusters label hostedcluster prod care=yes");
    for replica in &replicas {
        let fleet = replica.until(|prod| {
            let count =
                |reason| prod.actions.iter().filter(|action| action.reason == reason).count();
            let is_healthy =
                prod.etcd.as_ref().is_some_and(|etcd| etcd.state == ClusterState::Healthy);
            is_healthy && count("EtcdMemberReplacing") > 1 && count("BackupTaken") == 1
        });
        assert_eq!(fleet.await.problems, []);
    }
    assert!(kubectl(&env, "-n clusters describe hostedcluster prod").contains("replace etcd-2: "));

    kubectl(&env, "-n clusters label hostedcluster prod care-");
    for replica in replicas {
        replica
            .until(|prod| {
                prod.severity == Severity::Ok
                    && prod.backups.is_none()
                    && prod.etcd.as_ref().is_some_and(|etcd| !etcd.repairs)
            })
            .await;
        assert!(!get(replica.port, "/metrics").await.contains("hcp_etcd_backup_size_bytes{"));
        replica.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn a_frozen_api_server_is_one_problem_and_blocks_no_healthy_cluster() {
    let env = Box::pin(sample::management()).await;
    let _etcd = sample::cluster(&env, "prod", 1, |_| ()).await;
    let is_frozen = Arc::new(AtomicBool::new(false));
    let switch = Arc::clone(&is_frozen);
    let (client, _) = faulty_client(&deployed(&env, &["repairs"]).await, move |_| {
        is_frozen.load(Ordering::SeqCst).then_some(KubeFault::Before(Harm::Hang))
    });
    let directory = tempfile::tempdir().unwrap();
    let served = Served::start(Runtime::new(client).with_etcd_repairs(directory.path())).await;
    served.until(|prod| prod.severity == Severity::Ok).await;
    switch.store(true, Ordering::SeqCst);
    served.until(|prod| prod.severity == Severity::Unknown).await;
    let failures = |metrics: &str| {
        metrics.lines().find(|line| line.starts_with("hcp_etcd_problems_total")).unwrap().to_owned()
    };
    let before = failures(&get(served.port, "/metrics").await);
    let has_failed = async || {
        Some(get(served.port, "/metrics").await).filter(|metrics| failures(metrics) != before)
    };
    let metrics = eventually("a failed turn", PATIENCE, has_failed).await.unwrap();
    for expected in [
        "hcp_stale 1",
        r#"reason="api-down""#,
        r#"hcp_etcd_blocked{hosted_cluster="clusters-prod"} 0"#,
    ] {
        assert!(metrics.contains(expected), "{expected}\n{metrics}");
    }
    assert!(!metrics.contains(r#"hcp_problems{cluster="clusters/prod""#), "{metrics}");
    switch.store(false, Ordering::SeqCst);
    served.until(|prod| prod.severity == Severity::Ok).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn the_role_for_whole_backups_is_enough() {
    let world = Box::pin(crate::two_sides::World::new()).await;
    let client = deployed(&world.source.env, &["backups", "whole-backups"]).await;
    let directory = tempfile::tempdir().unwrap();
    let identity: hcp::etcd::backup::Identities =
        include_str!("../../../../hcp-runbooks/tests/data/released/bundle/test-identity.txt")
            .parse()
            .unwrap();
    let store = hcp::etcd::backup::StoreConfig::new(directory.path().to_str().unwrap())
        .open()
        .unwrap()
        .with_recipients(identity.recipients());
    hcp::runbooks::cluster_objects(&client, "clusters/prod", &store).await.unwrap();
    let served = Served::start(
        Runtime::new(client).with_whole_backups(store, hcp::etcd::backup::Schedule::default()),
    )
    .await;
    served
        .until(|prod| prod.actions.iter().any(|action| action.message.ends_with("whole cluster")))
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn expired_backups_and_kept_volumes_give_events() {
    let env = Box::pin(sample::management()).await;
    let _etcd = sample::cluster(&env, "prod", 1, |_| ()).await;
    let directory = tempfile::tempdir().unwrap();
    let orphan = json!({
        "apiVersion": "v1", "kind": "PersistentVolume", "metadata": { "name": "orphan", "labels": { "etcd.hcp/kept-for-v1": "a" } },
        "spec": {
            "accessModes": ["ReadWriteOnce"], "capacity": { "storage": "1Gi" }, "csi": { "driver": "example.com", "volumeHandle": "a" },
            "claimRef": { "namespace": "clusters-gone", "name": "data-etcd-0", "uid": "b" },
        },
    });
    let file = directory.path().join("orphan.json");
    std::fs::write(&file, orphan.to_string()).unwrap();
    kubectl(&env, &format!("create -f {}", file.display()));
    let retention = json!({ "last": 1, "hourly": 0, "daily": 0, "weekly": 0, "monthly": 0 });
    let config = json!({
        "etcd": { "keep_volumes": true }, "store": { "url": directory.path().join("store") },
        "backups": [{ "selector": {}, "schedule": "every 1m", "retention": retention }],
    });
    let config = Config::from_yaml(&config.to_string()).unwrap();
    let client = deployed(&env, &["repairs", "backups", "limits"]).await;
    let _served = Served::start(Runtime::from_config(client, &config).unwrap()).await;
    for (object, reason) in [
        ("prod", "EtcdVolumeRetained"),
        ("orphan", "EtcdVolumeReleased"),
        ("prod", "BackupDeleted"),
    ] {
        let chosen =
            ListParams::default().fields(&format!("involvedObject.name={object},reason={reason}"));
        let event =
            async || Api::<Event>::all(env.client()).list(&chosen).await.unwrap().items.pop();
        eventually(reason, PATIENCE, event).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_page_has_the_recovery_point_of_a_recorded_cluster() {
    let env = Box::pin(sample::management()).await;
    let etcd = sample::cluster(&env, "prod", 1, |_| ()).await;
    let directory = tempfile::tempdir().unwrap();
    let config = json!({
        "etcd": { "access": "direct" }, "store": { "url": directory.path() },
        "backups": [{ "selector": {}, "schedule": "every 8000h", "continuous": "1h" }],
    });
    let config = Config::from_yaml(&config.to_string()).unwrap();
    let served = Served::start(Runtime::from_config(env.client(), &config).unwrap()).await;
    let point = |prod: &ClusterStatus| prod.backups.as_ref()?.recovery_point;
    served.until(|prod| point(prod).is_some()).await;
    etcd.client("etcd-0").await.unwrap().put("late", "write", None).await.unwrap();
    let written = Some(SystemClock.now());
    let status = served.until(|prod| point(prod) > written).await;
    assert!(status.to_string().contains("changes are recorded until"), "{status}");
    let metrics = get(served.port, "/metrics").await;
    assert!(metrics.contains("hcp_etcd_backup_recovery_point_timestamp_seconds{"), "{metrics}");

    etcd.client("etcd-0").await.unwrap().put("last", "write", None).await.unwrap();
    assert_eq!(served.stop().await, None);
    let store = BackupStore::directory(&directory).unwrap();
    let backup = store.fold("clusters/prod", Moment::Latest).await.unwrap();
    for key in ["late", "last"] {
        assert_eq!(store.read(&backup, key).await.unwrap().len(), 1, "{key}");
    }

    // This time, the last writes cannot be stored.
    let served = Served::start(Runtime::from_config(env.client(), &config).unwrap()).await;
    served.until(|prod| point(prod).is_some()).await;
    let (folder, away) = (directory.path().join("clusters"), directory.path().join("away"));
    std::fs::rename(&folder, away).unwrap();
    std::fs::write(&folder, "").unwrap();
    etcd.client("etcd-0").await.unwrap().put("lost", "write", None).await.unwrap();
    assert_eq!(served.stop().await.unwrap().unrecorded_writes, ["clusters/prod"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_volumes_of_repaired_clusters_are_kept_by_default() {
    let env = Box::pin(sample::management()).await;
    let _prod = sample::cluster(&env, "prod", 1, |_| ()).await;
    let _other = sample::cluster(&env, "other", 1, |_| ()).await;
    kubectl(&env, "-n clusters label hostedcluster prod care=yes");
    let directory = tempfile::tempdir().unwrap();
    let config = json!({
        "directory": directory.path(), "repairs": [{ "selector": { "matchLabels": { "care": "yes" } } }],
    });
    let config = Config::from_yaml(&config.to_string()).unwrap();
    let served = Served::start(Runtime::from_config(env.client(), &config).unwrap()).await;
    served.until(|prod| prod.actions.iter().any(|done| done.reason == "EtcdVolumeRetained")).await;
    let kept = "get persistentvolumes -l etcd.hcp/kept-for-v1 -o jsonpath={..claimRef.namespace}";
    assert_eq!(kubectl(&env, kept), "clusters-prod");
}
