//! A backup from before a rollout and a key rotation.

use std::time::Duration;

use hcp_etcd::snapshot::Sha256Digest;
use hcp_testkit::hypershift::CONTROL_PLANE;
use hcp_testkit::{KubeAssets, eventually};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::batch::v1::CronJob;
use k8s_openapi::api::core::v1::{PersistentVolume, Secret};
use kube::api::{Api, ListParams, PostParams};
use kube::{Client, ResourceExt as _};
use serde_json::{from_value, json};
use sha2::{Digest as _, Sha256};
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use crate::bed::{Bed, merge, until};
use crate::ctl::Ctl;

/// The annotation of the API server's pods that has the hash of their `EncryptionConfiguration`.
const CONFIGURATION_HASH: &str = "kube-apiserver.hypershift.openshift.io/encryption-config-hash";

pub(crate) async fn restore(bed: &Bed, ctl: &Ctl) {
    let _controllers = bed.management.start_hosted_controllers().await.unwrap();
    let hosted = bed.management.hosted_client().await.unwrap();
    let secrets = Api::<Secret>::namespaced(hosted.clone(), "default");
    create_secret(&secrets, "precious", "value").await;
    has_only_key(bed, "prod-etcd-key").await;
    add_cron_job(&hosted).await;
    ctl.write("recipients", crate::age_keys::RECIPIENT);
    ctl.write("identity", crate::age_keys::IDENTITY);
    ctl.ends("backup take clusters/prod --whole --recipients-file recipients", 0).await;

    add_volume(&hosted).await;
    let before = bed.cloud.log().len();
    let larger = json!({ "platform": { "aws": { "instanceType": "m5.xlarge" } } });
    merge(&bed.roots("NodePool"), "workers", json!({ "spec": larger })).await;
    let beside_roots = Api::namespaced(bed.client(), "clusters");
    create_secret(&beside_roots, "new-key", "another-key-of-thirty-two-bytes!").await;
    let keys =
        json!({ "activeKey": { "name": "new-key" }, "backupKey": { "name": "prod-etcd-key" } });
    let rotation = json!({ "spec": { "secretEncryption": { "aescbc": keys } } });
    merge(&bed.roots("HostedCluster"), "prod", rotation).await;
    has_only_key(bed, "new-key").await;
    until("the rollout", async || bed.cloud.log().len() >= before + 4).await;
    bed.management.wait_settled().await.unwrap();
    let instances = bed.cloud.log();

    let restore = "restore clusters/prod --identity-file identity --yes";
    let refusal = ctl.ends(restore, 1).await.err;
    let remedy = refusal.lines().find(|line| line.trim().starts_with("kubectl ")).unwrap();
    let mut shell = ctl.command("/bin/sh");
    shell.env("PATH", KubeAssets::find().unwrap().kubectl.parent().unwrap());
    assert!(shell.args(["-c", remedy]).status().unwrap().success());
    has_only_key(bed, "prod-etcd-key").await;

    let plan = ctl.json(&restore.replace("--yes", "--dry-run")).await;
    let warnings: Vec<_> =
        plan["warnings"].as_array().unwrap().iter().map(|row| &row["id"]).collect();
    let result = ctl.ends(restore, 0).await.out;
    // The health check waits eight minutes for a node that is not ready.
    sleep(Duration::from_secs(10 * 60)).await;
    assert_eq!(bed.cloud.log(), instances);
    assert_eq!(secrets.get("precious").await.unwrap().data.unwrap()["key"].0, b"value");
    let machines = bed.management.objects(CONTROL_PLANE, "cluster.x-k8s.io/v1beta1", "Machine");
    for machine in machines.list(&ListParams::default()).await.unwrap() {
        assert!(!machine.annotations().contains_key("cluster.x-k8s.io/paused"));
    }
    bed.management.wait_settled().await.unwrap();
    assert!(result.contains("Nodes without a Machine"), "{result}");
    assert_eq!(warnings, ["volumes-forgotten", "nodes-newer", "jobs-repeat", "nodes-orphaned"]);
}

/// Waits for the end of a rotation.
async fn has_only_key(bed: &Bed, name: &str) {
    let has_ended = async || {
        sleep(Duration::from_secs(2)).await;
        let cluster = bed.roots("HostedCluster").get("prod").await.ok()?;
        let status = &cluster.data["status"]["secretEncryption"];
        let is_active = status["activeKey"]["aescbc"]["secret"]["name"] == name;
        (is_active && status["targetKey"].is_null()).then_some(())
    };
    eventually(name, Duration::from_secs(12 * 60), has_ended).await.unwrap();
    // After the status shows the end, the operator rolls the API server once more, to remove the old key.
    until("a pod template with one key", async || has_template_with_one_key(bed).await).await;
    let mut kubectl = bed.management.env().kubectl();
    kubectl.args(["-n", CONTROL_PLANE, "rollout", "status", "deployment/kube-apiserver"]);
    let rollout = spawn_blocking(move || kubectl.arg("--timeout=5m").status());
    assert!(rollout.await.unwrap().unwrap().success());
    eprintln!("the only key is {name}");
}

async fn has_template_with_one_key(bed: &Bed) -> bool {
    let secrets = Api::<Secret>::namespaced(bed.client(), CONTROL_PLANE);
    let data = secrets.get("kas-secret-encryption-config").await.unwrap().data.unwrap();
    let configuration = &data["config.yaml"].0;
    let keys = String::from_utf8_lossy(configuration).matches("key-").count();
    let digest = Sha256Digest::from(<[u8; 32]>::from(Sha256::digest(configuration)));

    let deployments = Api::<Deployment>::namespaced(bed.client(), CONTROL_PLANE);
    let template = deployments.get("kube-apiserver").await.unwrap().spec.unwrap().template;
    let annotations = template.metadata.unwrap().annotations.unwrap();
    keys == 1 && annotations[CONFIGURATION_HASH] == format!("sha256:{digest}")
}

async fn create_secret(secrets: &Api<Secret>, name: &str, key: &str) {
    let secret = json!({ "metadata": { "name": name }, "stringData": { "key": key } });
    secrets.create(&PostParams::default(), &from_value(secret).unwrap()).await.unwrap();
}

async fn add_cron_job(hosted: &Client) {
    let pod = json!({ "restartPolicy": "Never", "containers": [{ "name": "a", "image": "a" }] });
    let job = json!({ "spec": { "template": { "spec": pod } } });
    let spec = json!({ "schedule": "* * * * *", "jobTemplate": job });
    let billing = from_value(json!({ "metadata": { "name": "billing" }, "spec": spec })).unwrap();
    let jobs = Api::<CronJob>::namespaced(hosted.clone(), "default");
    jobs.create(&PostParams::default(), &billing).await.unwrap();
}

async fn add_volume(hosted: &Client) {
    let spec = json!({
        "capacity": { "storage": "1Gi" }, "accessModes": ["ReadWriteOnce"],
        "csi": { "driver": "disks.example.com", "volumeHandle": "1" },
    });
    let volume = from_value(json!({ "metadata": { "name": "newer" }, "spec": spec })).unwrap();
    let volumes = Api::<PersistentVolume>::all(hosted.clone());
    volumes.create(&PostParams::default(), &volume).await.unwrap();
}
