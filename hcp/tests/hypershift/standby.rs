//! `serve` records two clusters. A standby site checks that it could recover them, and then does.

use std::panic::AssertUnwindSafe;
use std::process::Child;
use std::rc::Rc;
use std::time::Duration;

use futures_util::FutureExt as _;
use hcp_testkit::eventually;
use hcp_testkit::hypershift::{CONTROL_PLANE, ManagementCluster, release_image};
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, DeleteParams, DynamicObject, ListParams, Patch, PatchParams, PostParams};
use kube::{Client, ResourceExt as _};
use serde_json::{Value, from_value, json};
use tokio::time::{Instant, sleep, sleep_until};

use crate::age_keys::{IDENTITY, RECIPIENT};
use crate::bed::{Bed, HYPERSHIFT, PROD, merge, until};
use crate::ctl::{Ctl, program};

const SHOP: &str = "clusters/shop";
const NEW_RELEASE: &str = "4.21.5";
/// The value of each Secret that the journey writes.
const VALUE: &str = "another-key-of-thirty-two-bytes!";

/// The management cluster that will be lost, with its `serve`. Dropping it kills both.
pub(crate) struct Source {
    serve: Child,
    side: ManagementCluster,
}

impl Source {
    pub(crate) async fn start(bed: &Bed, ctl: &Ctl) -> Rc<Self> {
        let mut side = bed.add_side().await;
        side.prepare_for_shop(&bed.cloud).await.unwrap();
        let changes = [
            (NEW_RELEASE, "4.20.8"),
            ("HighlyAvailable", "SingleReplica"),
            ("replicas: 2", "replicas: 1"),
            ("InPlace", "Replace"),
        ];
        let prod = side.create_cluster_with(&changes).boxed_local();
        let shop = side.create_shop_with(&changes).boxed_local();
        futures_util::future::try_join(prod, shop).await.unwrap();
        for name in ["prod", "shop"] {
            has_release(&side, name, "4.20.8").await;
        }
        for hosted in clients(&side, &side).await {
            create_secret(hosted, "default", "older").await;
        }
        let config = json!({
            "listen": "127.0.0.1:0",
            "store": { "url": "store", "compression": true, "recipients": [RECIPIENT] },
            "backups": [{
                "selector": {}, "schedule": "every 8000h", "whole": true, "continuous": "24h",
                "continuous_period": "3s", "whole_after_changes": "1m",
            }],
        });
        ctl.write("config.yaml", &config.to_string());
        ctl.write("identity", IDENTITY);
        eprintln!("hcpctl runs in {}", ctl.directory().display());
        let mut command = ctl.command(program());
        command.args(["serve", "--config", "config.yaml"]);
        command.env("KUBECONFIG", side.env().kubeconfig());
        Rc::new(Self { serve: command.spawn().unwrap(), side })
    }
}

impl Drop for Source {
    fn drop(&mut self) {
        let _ = self.serve.kill().and_then(|()| self.serve.wait());
    }
}

pub(crate) async fn both_are_recorded(bed: &Bed, ctl: &Ctl) {
    for cluster in [PROD, SHOP] {
        until("a whole backup and a span", async || {
            // The command may fail while the store does not know the cluster.
            let list = ctl.command(program()).args(["backup", "list", cluster]).output().unwrap();
            String::from_utf8_lossy(&list.stdout).contains("whole")
                && String::from_utf8_lossy(&list.stderr).contains("recorded from")
        })
        .await;
    }
    both_are(bed, ctl, "ready").await;
}

pub(crate) async fn both_are(bed: &Bed, ctl: &Ctl, state: &str) {
    for row in check(bed, ctl, 0).await {
        assert_eq!(row["state"], state, "{row}");
    }
}

pub(crate) async fn obstacles(bed: &Bed, ctl: &Ctl) {
    let standby = &bed.management;
    let classes = standby.objects("", "storage.k8s.io/v1", "StorageClass");
    classes.delete("gp3-csi", &DeleteParams::default()).await.unwrap();
    let pool = json!({ "spec": {
        "clusterName": "other", "replicas": 0, "management": { "upgradeType": "Replace" },
        "release": { "image": release_image(NEW_RELEASE) },
        "platform": {
            "type": "AWS", "aws": { "instanceType": "m5.large", "subnet": { "id": "subnet-01" } },
        },
    } });
    let secret = json!({ "stringData": { "key": VALUE } });
    let planted = [
        create(bed, ["clusters", HYPERSHIFT, "NodePool", "shop-workers"], pool).await,
        create(bed, ["clusters", "v1", "Secret", "shop-etcd-key"], secret).await,
        create(bed, ["", "v1", "Namespace", CONTROL_PLANE], json!({})).await,
    ];
    set_operator_ready(standby, false).await;

    // The later parts need a clean site, also after a failure here.
    let rows = AssertUnwindSafe(check(bed, ctl, 1)).catch_unwind().await;
    set_operator_ready(standby, true).await;
    let class = json!({ "provisioner": "testkit.example" });
    create(bed, ["", "storage.k8s.io/v1", "StorageClass", "gp3-csi"], class).await;
    for (objects, name) in planted {
        objects.delete(name, &DeleteParams::default()).await.unwrap();
        until(name, async || objects.get_opt(name).await.unwrap().is_none()).await;
    }

    let [prod, shop] = rows.unwrap();
    for (row, id) in [
        (&prod, "namespace-taken"),
        (&shop, "no-storage-class"),
        (&shop, "name-taken"),
        (&shop, "root-name-taken"),
        (&shop, "operator-down"),
    ] {
        assert_ne!(row["state"], "ready");
        let named = row["obstacles"].as_array().unwrap();
        assert!(named.iter().any(|obstacle| obstacle["id"] == id), "{id} is not in {row}");
    }
}

/// Gives `clusters/prod` a new key, a new release and a new machine, all at once.
pub(crate) async fn change(bed: &Bed, source: Rc<Source>) {
    let side = &source.side;
    let before = bed.cloud.log().len();
    create_secret(side.env().client(), "clusters", "new-key").await;
    let keys =
        json!({ "activeKey": { "name": "new-key" }, "backupKey": { "name": "prod-etcd-key" } });
    let newer = json!({ "spec": {
        "release": { "image": release_image(NEW_RELEASE) }, "secretEncryption": { "aescbc": keys },
    } });
    merge(&side.objects("clusters", HYPERSHIFT, "HostedCluster"), "prod", newer).await;
    let larger = json!({ "spec": { "platform": { "aws": { "instanceType": "m5.xlarge" } } } });
    merge(&side.objects("clusters", HYPERSHIFT, "NodePool"), "workers", larger).await;
    has_release(side, "prod", NEW_RELEASE).await;
    let machines = side.objects(CONTROL_PLANE, "cluster.x-k8s.io/v1beta1", "Machine");
    until("the rollout", async || {
        let listed = machines.list(&ListParams::default()).await.unwrap();
        bed.cloud.log().len() >= before + 2 && listed.items.len() == 2
    })
    .await;
    side.wait_settled().await.unwrap();
    // `serve` may have to wait for the next period, and then for its next look.
    let backed_up = Instant::now() + Duration::from_secs(100);

    // A terminating API server shares the port, and would write with the old key.
    let pods = side.objects(CONTROL_PLANE, "v1", "Pod");
    let servers = ListParams::default().labels("app=kube-apiserver");
    until("one API server", async || pods.list(&servers).await.unwrap().items.len() == 1).await;
    for hosted in clients(side, side).await {
        create_secret(hosted, "default", "newer").await;
    }
    sleep_until(backed_up.max(Instant::now() + Duration::from_secs(15))).await;
}

pub(crate) async fn recover(bed: &Bed, ctl: &Ctl, source: Rc<Source>) {
    let standby = &bed.management;
    let with_old_credentials = clients(&source.side, standby).await;
    let instances = bed.cloud.log();
    drop(Rc::into_inner(source).unwrap());

    let line = recover_all(bed, "--source-is-off --yes");
    ctl.interrupt_at(&line, "[3/").await;
    ctl.ends(&line, 0).await;
    for hosted in with_old_credentials {
        let secrets = Api::<Secret>::namespaced(hosted, "default");
        for name in ["older", "newer"] {
            assert_eq!(secrets.get(name).await.unwrap().data.unwrap()["key"].0, VALUE.as_bytes());
        }
    }
    let prod = standby.wait_settled().await.unwrap().data;
    assert_eq!(prod["spec"]["release"]["image"], release_image(NEW_RELEASE).unwrap());
    assert_eq!(prod["spec"]["secretEncryption"]["aescbc"]["activeKey"]["name"], "new-key");
    let shop = standby.wait_shop_settled().await.unwrap().data;
    assert_eq!(shop["spec"]["release"]["image"], "registry.lab.test/ocp/release:4.20.8-x86_64");
    assert_eq!(bed.cloud.log(), instances);
}

pub(crate) async fn repeat(bed: &Bed, ctl: &Ctl) {
    both_are(bed, ctl, "present").await;
    let state = async || {
        let mut state = bed.cloud.log();
        for (version, kind) in [
            (HYPERSHIFT, "HostedCluster"),
            (HYPERSHIFT, "NodePool"),
            ("v1", "PersistentVolumeClaim"),
        ] {
            let objects = bed.management.objects("", version, kind);
            for object in objects.list(&ListParams::default()).await.unwrap() {
                state.push(format!("{kind} {:?} {:?}", object.uid(), object.metadata.generation));
            }
        }
        state
    };
    let before = state().await;
    ctl.ends(&recover_all(bed, "--source-is-off --yes"), 0).await;
    assert_eq!(state().await, before);
}

fn recover_all(bed: &Bed, flags: &str) -> String {
    let standby = bed.management.env().kubeconfig().display();
    let store = "--config config.yaml --identity-file identity";
    format!("recover --all {flags} --kubeconfig {standby} {store}")
}

/// Returns the rows of both clusters in a dry run with this exit code.
async fn check(bed: &Bed, ctl: &Ctl, code: i32) -> [Value; 2] {
    let printed = ctl.ends(&recover_all(bed, "--dry-run -o json"), code).await;
    let report: Value = serde_json::from_str(&printed.out).unwrap();
    let rows = report["clusters"].as_array().unwrap();
    [PROD, SHOP].map(|cluster| rows.iter().find(|row| row["cluster"] == cluster).unwrap().clone())
}

/// Returns clients of both clusters on one side, with the credentials from the source.
async fn clients(source: &ManagementCluster, side: &ManagementCluster) -> [Client; 2] {
    [source.hosted_client_at(side).await.unwrap(), source.shop_client_at(side).await.unwrap()]
}

/// Waits for the end of an installation or an upgrade.
async fn has_release(side: &ManagementCluster, name: &str, version: &str) {
    let clusters = side.objects("clusters", HYPERSHIFT, "HostedCluster");
    let is_complete = async || {
        sleep(Duration::from_secs(2)).await;
        let cluster = clusters.get(name).await.ok()?;
        let has_version = |field: &str| {
            let last = &cluster.data["status"][field]["history"][0];
            last["version"] == version && last["state"] == "Completed"
        };
        (has_version("version") && has_version("controlPlaneVersion")).then_some(())
    };
    eventually(version, Duration::from_secs(15 * 60), is_complete).await.unwrap();
}

/// Changes only the status of the pod, because the source needs the webhook of this process.
async fn set_operator_ready(side: &ManagementCluster, is_ready: bool) {
    let ready = json!({ "type": "Ready", "status": if is_ready { "True" } else { "False" } });
    let patch = Patch::Strategic(json!({ "status": { "conditions": [ready] } }));
    let pods = side.objects("hypershift", "v1", "Pod");
    for pod in pods.list(&ListParams::default().labels("app=operator")).await.unwrap() {
        pods.patch_status(&pod.name_any(), &PatchParams::default(), &patch).await.unwrap();
    }
    let deployments = side.objects("hypershift", "apps/v1", "Deployment");
    until("the status of the operator", async || {
        let operator = deployments.get("operator").await.unwrap();
        (operator.data["status"]["readyReplicas"] == 1) == is_ready
    })
    .await;
}

/// Creates an object on the standby. Returns its collection and its name.
async fn create(
    bed: &Bed,
    [namespace, version, kind, name]: [&'static str; 4],
    mut object: Value,
) -> (Api<DynamicObject>, &'static str) {
    object["apiVersion"] = version.into();
    object["kind"] = kind.into();
    object["metadata"] = json!({ "name": name });
    let objects = bed.management.objects(namespace, version, kind);
    objects.create(&PostParams::default(), &from_value(object).unwrap()).await.unwrap();
    (objects, name)
}

async fn create_secret(client: Client, namespace: &str, name: &str) {
    let secret = json!({ "metadata": { "name": name }, "stringData": { "key": VALUE } });
    let secrets = Api::<Secret>::namespaced(client, namespace);
    secrets.create(&PostParams::default(), &from_value(secret).unwrap()).await.unwrap();
}
