//! Opens what released versions have stored, and what a newer one may store. Never change the files in `data/released/`.

mod open_loss;

use std::fs;
use std::path::Path;

use hcp_etcd::backup::{BackupStore, Retention};
use hcp_etcd::kube::{LeaseLogbook, PodMembers, VolumeKeeper};
use hcp_etcd::recovery::{LogbookFile, LogbookStore, MemberControl as _, hands_off};
use hcp_etcd::{
    ClusterId, ClusterState, DiagnosisPolicy, History, MemberName, Observation, diagnose,
};
use hcp_testkit::KubeEnv;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::PersistentVolume;
use kube::ResourceExt as _;
use kube::api::{Api, Patch, PatchParams, PostParams};
use serde_json::{Value, from_str, json};

const STORE: &str = "../../hcp-etcd/tests/data/released/store";
const MANIFEST: &str = include_str!(
    "../../../../hcp-etcd/tests/data/released/store/clusters/prod/20261228T072120.149Z.json"
);
const LOGBOOK: &str = include_str!("../../../../hcp-etcd/tests/data/released/logbook.json");

#[tokio::test]
async fn a_backup_of_format_1_is_listed_and_read() {
    let store = BackupStore::directory(STORE).unwrap();
    let backup = store.list("clusters/prod").await.unwrap().remove(0);
    assert_eq!(json!(backup), from_str::<Value>(MANIFEST).unwrap());
    assert_eq!((backup.revision, backup.keys, backup.born), (81, 82, Some(81)));
    assert_eq!(backup.openshift_id.as_deref(), Some("5b1f8a52-6a25-4b1c-8a5f-1f6a3a1f7c11"));
    assert_eq!(backup.unsaved_keys[0].name, "key-1");
    let secrets = store.read(&backup, "/kubernetes.io/secrets/").await.unwrap();
    assert_eq!(secrets.values().collect::<Vec<_>>(), [b"k8s:enc:aescbc:v1:key-1:xxxx"]);
}

#[tokio::test]
async fn backups_of_format_2_are_listed_and_read() {
    let directory = Path::new("../../hcp-etcd/tests/data/released/store-2");
    let key = hcp_etcd::backup::Identities::read(directory.join("test-key.txt")).unwrap();
    let store = BackupStore::directory(directory).unwrap().with_identities(key);
    let [taken, imported] = &store.list("clusters/prod").await.unwrap()[..] else {
        panic!("not two backups")
    };
    for backup in [taken, imported] {
        let manifest = format!("clusters/prod/{}.json", backup.file.split_once('-').unwrap().0);
        let manifest = fs::read_to_string(directory.join(manifest)).unwrap();
        assert_eq!(json!(backup), from_str::<Value>(&manifest).unwrap());
    }
    let secrets = store.read(taken, "/kubernetes.io/secrets/").await.unwrap();
    assert_eq!(secrets.values().collect::<Vec<_>>(), [b"k8s:enc:aescbc:v1:key-1:xxxx"]);
    assert_eq!(store.attachment(taken).await.unwrap().unwrap(), br#"{"key-1":"not a real key"}"#);
    assert!(taken.has_time() && !imported.has_time());
    assert_eq!(store.read(imported, "").await.unwrap().len(), 46);
}

#[tokio::test]
async fn a_backup_of_a_newer_format_is_named_and_kept_and_hides_no_other() {
    let directory = tempfile::tempdir().unwrap();
    let prod = directory.path().join("clusters/prod");
    fs::create_dir_all(&prod).unwrap();
    for file in fs::read_dir(Path::new(STORE).join("clusters/prod")).unwrap().flatten() {
        fs::copy(file.path(), prod.join(file.file_name())).unwrap();
    }
    fs::write(prod.join("20261229T000000.000Z.json"), r#"{"format": 999}"#).unwrap();
    let snapshot = prod.join("20261229T000000.000Z-00000000000000ab.db");
    fs::File::create(&snapshot).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();

    let store = BackupStore::directory(directory.path()).unwrap();
    assert_eq!(store.list("clusters/prod").await.unwrap().len(), 1);
    let [newer] = &store.listing("clusters/prod").await.unwrap().flawed[..] else { panic!() };
    assert_eq!(newer.manifest, "clusters/prod/20261229T000000.000Z.json");
    assert!(matches!(newer.flaw, hcp_etcd::backup::Flaw::NewerFormat { .. }));
    assert_eq!(store.prune("clusters/prod", &Retention::default()).await.unwrap(), []);
    assert!(snapshot.exists());
}

#[tokio::test]
async fn a_logbook_opens_whole() {
    let logbook = LogbookFile::new("../../hcp-etcd/tests/data/released").load().await.unwrap();
    assert_eq!(json!(logbook), from_str::<Value>(LOGBOOK).unwrap());
    assert_eq!(logbook.holder.unwrap().replica, "replica-a");
    assert_eq!(logbook.history.high_water.unwrap().position.revision, 74);
    assert_eq!(logbook.history.members[&MemberName::new("etcd-2").unwrap()].replaced.len(), 1);
}

#[tokio::test]
async fn a_logbook_keeps_newer_fields_and_a_newer_format_is_not_touched() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("logbook.json");
    let store = LogbookFile::new(directory.path());
    let mut stored: Value = from_str(LOGBOOK).unwrap();
    for place in
        ["", "/holder", "/history", "/history/high_water/position", "/history/members/etcd-2"]
    {
        stored.pointer_mut(place).unwrap()["newer"] = json!([place]);
    }
    fs::write(&file, stored.to_string()).unwrap();
    let mut logbook = store.load().await.unwrap();
    logbook.history.members.values_mut().for_each(|member| member.replaced.clear());
    stored["version"] = store.save(&logbook).await.unwrap().into();
    stored["history"]["members"]["etcd-2"].as_object_mut().unwrap().remove("replaced");
    assert_eq!(from_str::<Value>(&fs::read_to_string(&file).unwrap()).unwrap(), stored);

    stored["format"] = 2.into();
    fs::write(&file, stored.to_string()).unwrap();
    let refused = hands_off(&store, None).await.unwrap_err().to_string();
    assert!(refused.contains("has format 2"), "{refused}");
    assert_eq!(fs::read_to_string(&file).unwrap(), stored.to_string());
}

#[test]
fn the_warnings_of_a_saved_diagnosis_open_whole() {
    use hcp_etcd::diagnosis::{Diagnosis, Urgency, Warning};
    let frozen = include_str!("../../../../hcp-etcd/tests/data/released/diagnosis-warnings.json");
    let diagnosis: Diagnosis = from_str(frozen).unwrap();
    assert_eq!(json!(diagnosis), from_str::<Value>(frozen).unwrap());
    assert!(matches!(
        diagnosis.warnings[..],
        [
            Warning::Space { size: 827_392, quota: 1_000_000, urgency: Urgency::Soon, .. },
            Warning::Certificate { urgency: Urgency::Critical, .. },
        ]
    ));
}

#[test]
fn the_earliest_history_still_knows_its_cluster() {
    let text = include_str!("../../../../hcp-etcd/tests/data/released/history-edc2805.json");
    let history: History = from_str(text).unwrap();
    assert_eq!(
        json!(history.high_water.unwrap().cluster_id),
        from_str::<Value>(text).unwrap()["cluster_id"]
    );
    assert_eq!(history.members[&MemberName::new("etcd-2").unwrap()].replaced.len(), 1);
    let mut seen: Observation =
        from_str(include_str!("../../../../hcp-etcd/tests/data/one-member-lost.json")).unwrap();
    for (cluster_id, is_lost) in
        [(history.high_water.unwrap().cluster_id, false), (ClusterId::new(7), true)]
    {
        seen.members
            .iter_mut()
            .flat_map(|member| &mut member.status)
            .for_each(|status| status.cluster_id = cluster_id);
        let diagnosis = diagnose(&seen, &history, &DiagnosisPolicy::default(), seen.at);
        assert_eq!(diagnosis.cluster == ClusterState::HistoryLost, is_lost, "{diagnosis}");
    }
}

#[tokio::test]
async fn the_lease_and_a_volume_that_was_set_aside_are_understood() {
    let env = KubeEnv::builder().start().await.unwrap();
    env.create_namespace("clusters-prod").await.unwrap();
    let mut lease: Lease =
        from_str(include_str!("../../../../hcp-etcd/tests/data/released/lease.json")).unwrap();
    let released: Value = from_str(&lease.annotations()["etcd.hcp/history"]).unwrap();
    let mut newer = released.clone();
    newer["members"]["etcd-0"]["newer"] = 1.into();
    lease.annotations_mut().insert("etcd.hcp/history".to_owned(), newer.to_string());
    lease.annotations_mut().insert("etcd.hcp/newer".to_owned(), "1".to_owned());
    let leases = Api::<Lease>::namespaced(env.client(), "clusters-prod");
    leases.create(&PostParams::default(), &lease).await.unwrap();
    let store = LeaseLogbook::new(env.client(), "clusters-prod");
    let logbook = store.load().await.unwrap();
    assert_eq!(json!(logbook.history), released);
    assert_eq!(logbook.hands_off.as_deref(), Some("a person looks at etcd"));
    hands_off(&store, None).await.unwrap();
    lease.annotations_mut().remove("etcd.hcp/hands-off");
    assert_eq!(leases.get("hcp-etcd").await.unwrap().annotations(), lease.annotations());

    let volume: PersistentVolume =
        from_str(include_str!("../../../../hcp-etcd/tests/data/released/volume.json")).unwrap();
    let volumes = Api::<PersistentVolume>::all(env.client());
    volumes.create(&PostParams::default(), &volume).await.unwrap();
    volumes
        .patch_status(&volume.name_any(), &PatchParams::default(), &Patch::Merge(&volume))
        .await
        .unwrap();
    let members = PodMembers::new(env.client(), "clusters-prod");
    let aside = members.set_aside(&MemberName::new("etcd-2").unwrap()).await.unwrap().remove(0);
    assert_eq!(
        (aside.data_id, aside.at.to_string()),
        (volume.name_any(), "2026-12-28T07:21:15Z".to_owned())
    );
    a_kept_volume_gets_its_policy_back(&env).await;
}

/// The keeper changes only volumes whose label it knows.
#[cfg(test)]
async fn a_kept_volume_gets_its_policy_back(env: &KubeEnv) {
    let mut kept: PersistentVolume =
        from_str(include_str!("../../../../hcp-etcd/tests/data/released/kept-volume.json"))
            .unwrap();
    assert_eq!(kept.labels()["etcd.hcp/kept-for-v1"], "223ec8d6-2863-46ae-8db8-53d988a9ad47");
    kept.metadata.resource_version = None;
    kept.metadata.uid = None;
    let name = kept.name_any();
    let volumes = Api::<PersistentVolume>::all(env.client());
    volumes.create(&PostParams::default(), &kept).await.unwrap();
    volumes.patch_status(&name, &PatchParams::default(), &Patch::Merge(&kept)).await.unwrap();

    VolumeKeeper::new(env.client()).withdraw().await.unwrap();
    let withdrawn = volumes.get(&name).await.unwrap();
    assert!(withdrawn.labels().is_empty());
    let policies = [kept, withdrawn]
        .map(|volume| json!(volume)["spec"]["persistentVolumeReclaimPolicy"].take());
    assert_eq!(policies, ["Retain", "Delete"]);
}
