//! The status names the causes that real kubelets, the scheduler and the controllers report.

use std::time::Duration;

use hcp::etcd::kube::Access;
use hcp::etcd::{Clock as _, SystemClock};
use hcp::runtime::{ClusterStatus, DumpFiles, ProblemStatus, Reason, StatusQuery};
use hcp_testkit::{RealControlPlane, eventually};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::bed::Bed;

/// The tests observe now, and judge after the grace times.
const LATER: Duration = Duration::from_secs(16 * 60);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --only nodes"]
async fn the_status_names_the_volume_the_pull_the_disk_and_the_node() {
    let Some(bed) = Box::pin(Bed::start(3, Some(300))).await else { return };
    Box::pin(pods_that_cannot_start(&bed)).await;
    let member = bed.member_on("node-2").await;
    Box::pin(a_volume_fills_up(&bed, &member)).await;

    bed.kubectl("cordon node-2").await;
    bed.kubectl(&format!("delete pod {member}")).await;
    names(&bed, "Node node-2", "is cordoned").await;
    bed.kubectl("uncordon node-2").await;
    bed.has_members(3).await;

    bed.nodes.power_off("node-2").await.unwrap();
    names(&bed, "Node node-2", "Kubelet stopped posting").await;
    bed.nodes.power_off("node-3").await.unwrap();
    names(&bed, "Node node-3", "Kubelet stopped posting").await;
    let worst = status(&bed).await.problems.remove(0);
    eprintln!("{worst}");
    assert_eq!((worst.reason, &*worst.object.unwrap().kind), (Reason::EtcdDown, "Node"));
}

async fn pods_that_cannot_start(bed: &Bed) {
    // The address of the hub, in the network that only this test has.
    let hub = bed.kubectl("config view -o jsonpath={.clusters[0].cluster.server}").await;
    let hub: http::Uri = hub.parse().unwrap();
    let registry = TcpListener::bind((hub.host().unwrap(), 0)).await.unwrap();
    let image = format!("{}/release:1", registry.local_addr().unwrap());
    let _registry = JoinSet::from_iter([hang_up(registry)]);
    let strict = TcpListener::bind((hub.host().unwrap(), 5000)).await.unwrap();
    let private = format!("{}/private:1", strict.local_addr().unwrap());
    let _strict = JoinSet::from_iter([refuse_credentials(strict)]);
    let claim = |name: &str| json!({ "name": "v", "persistentVolumeClaim": { "claimName": name } });
    let usual = RealControlPlane::ETCD_IMAGE;
    let local = json!({
        "local": { "path": "/gone" },
        "nodeAffinity": { "required": { "nodeSelectorTerms": [{ "matchExpressions": [{ "key": "kubernetes.io/hostname", "operator": "Exists" }] }] } },
    });
    let objects = [
        storage("classless", None),
        storage("diskless", Some(local)),
        storage(
            "driverless",
            Some(json!({ "csi": { "driver": "gone.example.com", "volumeHandle": "a" } })),
        ),
        vec![
            json!({ "apiVersion": "storage.k8s.io/v1", "kind": "CSIDriver", "metadata": { "name": "gone.example.com" }, "spec": { "attachRequired": false } }),
            pod("classless", usual, &claim("classless")),
            pod("diskless", usual, &claim("diskless")),
            pod("driverless", usual, &claim("driverless")),
            pod("keyless", usual, &json!({ "name": "v", "secret": { "secretName": "key" } })),
            pod("refused", &private, &json!({ "name": "v", "emptyDir": {} })),
            pod("imageless", &image, &json!({ "name": "v", "emptyDir": {} })),
        ],
    ];
    let list = json!({ "apiVersion": "v1", "kind": "List", "items": objects.concat() });
    bed.nodes.apply(&list.to_string()).await.unwrap();
    let secret = bed.kubectl("get hostedcluster -A -o jsonpath={..spec.pullSecret.name}").await;
    for (object, words) in [
        ("StorageClass classless", "event ProvisioningFailed"),
        ("PersistentVolumeClaim clusters-prod/diskless", "/gone"),
        ("CSIDriver gone.example.com", "event FailedMount"),
        ("Secret clusters-prod/key", "event FailedMount"),
        (&format!("Secret clusters/{secret}"), "401 Unauthorized"),
        ("Pod clusters-prod/imageless, container main", "event Failed: Failed to pull"),
    ] {
        names(bed, object, words).await;
    }

    bed.ctl.ends("dump clusters/prod --directory dump", 0).await;
    let files = DumpFiles::read(bed.ctl.directory().join("dump")).unwrap();
    let roots = |status: ClusterStatus| {
        let failing =
            status.problems.into_iter().filter(|found| found.reason == Reason::PodFailing);
        failing.map(|found| found.object).collect::<Vec<_>>()
    };
    let dumped = files.observation.judge(files.time + LATER).clusters.remove(0);
    assert_eq!(roots(dumped), roots(status(bed).await));
    bed.kubectl("delete pods -l broken --force").await;
}

async fn a_volume_fills_up(bed: &Bed, member: &str) {
    let claim = format!("PersistentVolumeClaim clusters-prod/data-{member}");
    let run = async |script: &str| {
        bed.nodes.kubectl(&["-n", "clusters-prod", "exec", member, "--", "sh", "-c", script]).await
    };
    run("ulimit -f 320000; cp /dev/zero /var/lib/old").await.unwrap_err();
    names(bed, &claim, "all files use").await;
    run("cp /dev/zero /var/lib/junk").await.unwrap_err();
    for number in 0..200 {
        bed.plane.write(&format!("filler-{number}")).await.unwrap();
    }
    let command = names(bed, &claim, "needs no restore").await.command.unwrap();
    let mut shell = std::process::Command::new("sh");
    assert!(shell.args(["-c", &command.replace("<SIZE>", "101Gi")]).status().unwrap().success());
    // This stands in for the storage driver.
    bed.nodes.limit_volume("node-2", "node-2", 2_000).await.unwrap();
    bed.has_members(3).await;
}

async fn hang_up(listener: TcpListener) {
    while let Ok((mut client, _)) = listener.accept().await {
        let _ = (client.read_u8().await, client.shutdown().await);
    }
}

async fn refuse_credentials(listener: TcpListener) {
    let answer = b"HTTP/1.1 401 Unauthorized\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
    while let Ok((mut client, _)) = listener.accept().await {
        let _ =
            (client.read_buf(&mut Vec::with_capacity(4096)).await, client.write_all(answer).await);
    }
}

fn pod(name: &str, image: &str, volume: &Value) -> Value {
    let container = json!({ "name": "main", "image": image, "command": ["sleep", "999"], "volumeMounts": [{ "name": "v", "mountPath": "/v" }] });
    json!({
        "apiVersion": "v1", "kind": "Pod", "metadata": { "namespace": "clusters-prod", "name": name, "labels": { "broken": "" } },
        "spec": { "containers": [container], "volumes": [volume] },
    })
}

/// Returns a claim of the class `name`, and perhaps its volume.
fn storage(name: &str, volume: Option<Value>) -> Vec<Value> {
    let (modes, size) = (json!(["ReadWriteOnce"]), json!({ "storage": "1Gi" }));
    let claim = json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": { "namespace": "clusters-prod", "name": name },
        "spec": { "storageClassName": name, "accessModes": modes, "resources": { "requests": size } },
    });
    let volume = volume.map(|mut spec| {
        spec["storageClassName"] = name.into();
        spec["accessModes"] = modes;
        spec["capacity"] = size;
        json!({ "apiVersion": "v1", "kind": "PersistentVolume", "metadata": { "name": name }, "spec": spec })
    });
    volume.into_iter().chain([claim]).collect()
}

async fn status(bed: &Bed) -> ClusterStatus {
    let mut query = StatusQuery::default();
    query.etcd = Some(Access::PortForward);
    let seen = query.observe(&bed.nodes.client()).await.unwrap();
    seen.judge(SystemClock.now() + LATER).clusters.remove(0)
}

async fn names(bed: &Bed, object: &str, words: &str) -> ProblemStatus {
    let mut last = String::new();
    let found = eventually(object, Duration::from_secs(180), async || {
        tokio::time::sleep(Duration::from_secs(2)).await;
        let prod = status(bed).await;
        last = prod.to_string();
        prod.problems.into_iter().find(|problem| {
            problem.object.iter().any(|root| root.to_string() == object)
                && problem.message.contains(words)
        })
    });
    let found = found.await;
    eprintln!("{}", found.as_ref().map_or(last, ToString::to_string));
    found.unwrap()
}
