//! The source of a move has outdated data, which must not become the newest backup.

use hcp::etcd::backup::{BackupStore, Schedule};
use hcp::etcd::kube::Access;
use hcp::runtime::Runtime;
use hcp_core::pause::MARKER_ANNOTATION;
use hcp_testkit::eventually;
use serde_json::{Value, json};

use super::deploy::{deployed, kubectl};
use super::http::{PATIENCE, Served};
use super::sample;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn backups_stop_for_a_runbook_and_go_on_after_it() {
    let env = Box::pin(sample::management()).await;
    let _etcd = sample::cluster(&env, "prod", 1, |_| ()).await;
    let directory = tempfile::tempdir().unwrap();
    let store = BackupStore::directory(directory.path()).unwrap();
    let runtime = Runtime::new(deployed(&env, &["backups"]).await).with_etcd_access(Access::Direct);
    let served = Served::start(runtime.with_backups(store.clone(), Schedule::default())).await;
    let backup = || {
        eventually("a backup", PATIENCE, async || store.list("clusters/prod").await.unwrap().pop())
    };
    let pause = |until: Value, marker: Value| {
        let patch = json!({ "metadata": { "annotations": { MARKER_ANNOTATION: marker } }, "spec": { "pausedUntil": until } });
        kubectl(&env, &format!("-n clusters patch hostedcluster prod --type=merge -p {patch}"));
    };
    let first = backup().await.unwrap();

    let marker = json!({ "owner": "hcp-0000abcd", "since": "2026-03-01T11:00:00Z" });
    pause("true".into(), marker.to_string().into());
    served
        .until(|prod| {
            prod.to_string().contains("no backups are taken during a restore, a move or a recovery")
        })
        .await;
    store.delete(&first).await.unwrap();
    pause(Value::Null, Value::Null);
    assert!(backup().await.unwrap().time > first.time);
}
