//! Opens what commit f3950aca has stored. Never change the files in `tests/data/released/`.

use std::fs;
use std::path::Path;

use hcp::core::api::HostedCluster;
use hcp::core::upgrade::UpgradeRecord;
use hcp::etcd::backup::{BackupStore, ImportedKind};
use hcp::runbooks::SourceIsOff;
use hcp_testkit::played::Specs;
use k8s_openapi::api::batch::v1::Job;
use kube::Client;
use serde_json::{Value, from_value, json};

use crate::age_keys::reading;
use crate::requests::RequestExt as _;

const FOLDER: &str = "tests/data/released";

fn read(file: &str) -> Value {
    serde_json::from_slice(&fs::read(Path::new(FOLDER).join(file)).unwrap()).unwrap()
}

fn store() -> BackupStore {
    reading(&Path::new(FOLDER).join("store-2"))
}

#[tokio::test]
async fn each_form_of_manifest_2_opens_whole() {
    let store = store();
    for (cluster, revision, keys, extension) in [
        ("clusters/compressed", 18, 19, "db.zst"),
        ("clusters/encrypted", 19, 20, "db.age"),
        ("clusters/imported", 67, 46, "db"),
        ("clusters/prod", 22, 23, "db.zst.age"),
    ] {
        let [backup] = &store.list(cluster).await.unwrap()[..] else { panic!("{cluster}") };
        let (time, rest) = backup.file.split_once('-').unwrap();
        assert_eq!(json!(backup), read(&format!("store-2/{cluster}/{time}.json")));
        assert_eq!((backup.revision, backup.keys), (revision, keys), "{cluster}");
        assert_eq!(rest.split_once('.').unwrap().1, extension);
        assert_eq!(backup.has_attachment(), cluster == "clusters/prod");
        store.verify(backup).await.unwrap();

        let data = store.read(backup, "").await.unwrap();
        assert_eq!(data.len() as u64, keys, "{cluster}");
        if cluster == "clusters/imported" {
            assert_eq!(backup.imported.as_ref().unwrap().kind, ImportedKind::Snapshot);
            assert!(!backup.has_time());
        } else {
            let before = store.read(backup, "before").await.unwrap();
            assert_eq!(before.values().collect::<Vec<_>>(), [b"value"], "{cluster}");
        }
    }
}

#[tokio::test]
async fn a_whole_backup_has_its_objects_in_format_1() {
    let store = store();
    let backup = store.list("clusters/prod").await.unwrap().remove(0);
    let archive = store.attachment(&backup).await.unwrap().unwrap();
    let archive: Value = serde_json::from_slice(&archive).unwrap();
    assert_eq!(archive["format"], 1);
    let objects = archive["objects"].as_array().unwrap();
    let find = |kind: &str, name: &str| {
        let mut of_kind = objects.iter().filter(|object| object["kind"] == kind);
        of_kind.find(|object| object["metadata"]["name"] == name).unwrap()
    };
    assert_eq!(find("Secret", "key")["data"]["key"], "a2V5");
    assert_eq!(find("Machine", "computer-1")["spec"]["providerID"], "computer-1");
    assert_eq!(find("HostedCluster", "prod")["spec"]["secretEncryption"]["type"], "aescbc");
}

/// Needs a management cluster that lacks `clusters/prod`. Changes nothing.
pub(crate) async fn a_recovery_is_planned_from_the_whole_backup(destination: &Client) {
    let store = store();
    let plan = hcp::recover(destination, "clusters/prod", &store, SourceIsOff).ready().await;
    let plan = json!(plan.unwrap()).to_string();
    assert!(plan.contains("20261229T122048.326Z-05d4d02a03f4637c"), "{plan}");
}

/// Checks that a Job has the marks that the release has left on one. A run that lets this Job go on
/// does so with the released one, too.
pub(crate) fn is_suspended_alike(job: &Job) {
    let marks = |job: &Value| json!([job["metadata"]["annotations"], job["spec"]["suspend"]]);
    let released = marks(&read("suspended-job.json"));
    assert_eq!(released, json!([{ "hcp/suspended": "1" }, true]));
    assert_eq!(marks(&json!(job)), released);
}

#[test]
fn upgrade_records_of_format_1_open_whole() {
    let stored = read("upgrade-records.json");
    for (name, finished) in [("begun", None), ("finished", Some("2026-12-29T12:23:34.044653634Z"))]
    {
        let metadata = json!({ "annotations": stored[name] });
        let cluster = json!({ "metadata": metadata, "spec": Specs::full().hosted_cluster });
        let cluster: HostedCluster = from_value(cluster).unwrap();
        let record = UpgradeRecord::of(&cluster).unwrap().unwrap();
        assert_eq!([&record.from, &record.to].map(ToString::to_string), ["4.18.2", "4.20.2"]);
        assert_eq!(record.started.to_string(), "2026-12-29T12:23:32.571341138Z");
        assert_eq!(record.finished.map(|time| time.to_string()).as_deref(), finished);
    }
}
