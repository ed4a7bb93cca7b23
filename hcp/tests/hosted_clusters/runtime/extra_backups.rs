//! The runtime has the same supervisor as a protector.

use hcp::etcd::backup::BackupStore;
use hcp::runtime::{Config, Runtime};
use hcp_testkit::eventually;
use serde_json::json;

use super::deploy::deployed;
use super::http::{PATIENCE, Served};
use super::sample;

#[tokio::test(flavor = "multi_thread")]
async fn a_mass_deletion_causes_a_backup_beside_the_recording() {
    let env = Box::pin(sample::management()).await;
    let hosted = sample::cluster(&env, "prod", 1, |_| ()).await;
    let mut etcd = hosted.client("etcd-0").await.unwrap();
    for number in 0..60 {
        etcd.put(format!("key/{number}"), "", None).await.unwrap();
    }
    let directory = tempfile::tempdir().unwrap();
    let config = json!({
        "etcd": { "access": "direct", "interval": "1s" },
        "store": { "url": directory.path() },
        "backups": [{ "selector": {}, "schedule": "every 8000h", "continuous": "24h" }],
    });
    let config = Config::from_yaml(&config.to_string()).unwrap();
    let runtime = Runtime::from_config(deployed(&env, &["backups"]).await, &config).unwrap();
    let served = Served::start(runtime).await;
    served.until(|prod| prod.to_string().contains("changes are recorded until")).await;

    for number in 0..60 {
        etcd.delete(format!("key/{number}"), None).await.unwrap();
    }
    let store = BackupStore::directory(directory.path()).unwrap();
    let has_few_keys =
        async || store.list("clusters/prod").await.unwrap().into_iter().find(|new| new.keys <= 30);
    eventually("an extra backup", PATIENCE, has_few_keys).await.unwrap();
}
