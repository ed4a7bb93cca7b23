//! A healthy cluster raises no alarm, from its installation to its deletion.
//!
//! The moments are left in `target/tmp/healthy-life.jsonl`. `tests/data` has a selection of its lines.

use std::cell::{Cell, RefCell};
use std::io::Write as _;
use std::time::Duration;

use futures_util::FutureExt as _;
use hcp::etcd::{Clock as _, SystemClock};
use hcp::runtime::{StatusError, StatusQuery};
use hcp_testkit::hypershift::CONTROL_PLANE;
use kube::api::{DeleteParams, ListParams};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::bed::{Bed, HYPERSHIFT, merge};
use crate::healthy_moment::{is_unfinished, wrong_verdict, wrong_verdicts_from_files};

const PERIOD: Duration = Duration::from_secs(3);
const CAPI: &str = "cluster.x-k8s.io/v1beta1";
/// The namespace, the API version, the kind and the field selector of each recorded list.
const LISTS: [[&str; 4]; 12] = [
    ["clusters", HYPERSHIFT, "HostedCluster", ""],
    ["clusters", HYPERSHIFT, "NodePool", ""],
    ["clusters", "v1", "Event", "type=Warning"],
    [CONTROL_PLANE, HYPERSHIFT, "HostedControlPlane", ""],
    [CONTROL_PLANE, "apps/v1", "Deployment", "metadata.name=control-plane-operator"],
    [CONTROL_PLANE, "apps/v1", "Deployment", "metadata.name=kube-apiserver"],
    // Only the pods with real programs have a node.
    [CONTROL_PLANE, "v1", "Pod", "spec.nodeName!="],
    [CONTROL_PLANE, "v1", "Pod", "status.phase=Pending"],
    [CONTROL_PLANE, CAPI, "Cluster", ""],
    [CONTROL_PLANE, CAPI, "MachineDeployment", ""],
    [CONTROL_PLANE, CAPI, "MachineSet", ""],
    [CONTROL_PLANE, CAPI, "Machine", ""],
];

pub(crate) async fn is_quiet(bed: &Bed) {
    let stage = Cell::new("install");
    let wrong = RefCell::new(Vec::new());
    let report = |verdict: String| {
        eprintln!("WRONG: {verdict}");
        wrong.borrow_mut().push(stage.get());
    };
    let mut moments = 0;
    let mut looks = 0;
    let recording = async {
        let mut file =
            std::fs::File::create(concat!(env!("CARGO_TARGET_TMPDIR"), "/healthy-life.jsonl"))
                .unwrap();
        loop {
            let items = objects(bed, &LISTS).await;
            let moment = json!({ "kind": "List", "stage": stage.get(), "time": SystemClock.now(), "items": items });
            if moment["items"][0]["kind"] == "HostedCluster" {
                file.write_all(format!("{moment}\n").as_bytes()).unwrap();
                let judging =
                    tokio::task::spawn_blocking(move || wrong_verdicts_from_files(&moment));
                judging.await.unwrap().into_iter().for_each(report);
                moments += 1;
            }
            sleep(PERIOD).await;
        }
    };
    let looking = async {
        let begun = Instant::now();
        for name in [None, Some("prod")].into_iter().cycle() {
            let mut query = StatusQuery::default();
            query.name = name.map(str::to_owned);
            let seen = query.observe(&bed.client()).await;
            if !matches!(seen, Err(StatusError::NotFound { .. })) {
                if let Some(verdict) = wrong_verdict(&seen.unwrap(), SystemClock.now(), true) {
                    report(format!("{}, live: {verdict}", stage.get()));
                }
                looks += 1;
            }
            // While objects come and go, some states last for less than a second.
            let is_hectic = begun.elapsed() < 5 * PERIOD || stage.get() == "delete";
            sleep(if is_hectic { PERIOD / 100 } else { PERIOD }).await;
        }
    };
    tokio::select! {
        () = live(bed, &stage).boxed_local() => {}
        () = recording.boxed_local() => {}
        () = looking.boxed_local() => {}
    }
    eprintln!("{moments} moments were recorded, and {looks} were judged live");
    assert!(moments > 20 && looks > 10);
    assert_eq!(wrong.take(), [""; 0]);
}

async fn live(bed: &Bed, stage: &Cell<&str>) {
    // No played pod updates a node in place.
    let changes = [("name: inplace", "name: infra"), ("InPlace", "Replace")];
    bed.management.create_cluster_with(&changes).await.unwrap();
    let release = json!({ "release": { "image": "registry.lab.test/ocp/release:4.22.1-x86_64" } });
    for (name, kind, objects, spec) in [
        ("grow", "NodePool", &["workers"][..], json!({ "replicas": 3 })),
        ("shrink", "NodePool", &["workers"], json!({ "replicas": 2 })),
        ("replace the nodes", "NodePool", &["workers"], json!({ "config": [] })),
        ("upgrade", "HostedCluster", &["prod"], release.clone()),
        ("upgrade the nodes", "NodePool", &["workers", "infra"], release),
        ("scale to zero", "NodePool", &["workers", "infra"], json!({ "replicas": 0 })),
        ("scale from zero", "NodePool", &["workers"], json!({ "replicas": 1 })),
    ] {
        settle(bed).await;
        eprintln!("stage: {name}");
        stage.set(name);
        for object in objects {
            merge(&bed.roots(kind), object, json!({ "spec": spec })).await;
        }
    }
    settle(bed).await;
    eprintln!("stage: restart");
    stage.set("restart");
    restart(bed).await;
    settle(bed).await;
    stage.set("delete");
    bed.roots("HostedCluster").delete("prod", &DeleteParams::default()).await.unwrap();
    settle(bed).await;
}

/// Restarts the control plane as HyperShift's documentation says, and waits for the new pods of etcd and the API.
async fn restart(bed: &Bed) {
    const DATE: &str = "hypershift.openshift.io/restart-date";
    let patch =
        json!({ "metadata": { "annotations": { DATE: format!("{:.0}", SystemClock.now()) } } });
    merge(&bed.roots("HostedCluster"), "prod", patch).await;
    let is_old = |pod: &Value| {
        let metadata = &pod["metadata"];
        ["etcd", "kube-apiserver"].contains(&metadata["labels"]["app"].as_str().unwrap_or_default())
            && metadata["annotations"][DATE].is_null()
    };
    while objects(bed, &[[CONTROL_PLANE, "v1", "Pod", ""]]).await.iter().any(is_old) {
        sleep(PERIOD).await;
    }
}

/// The time limit is that of the journey.
async fn settle(bed: &Bed) {
    while objects(bed, &LISTS[..2]).await.iter().any(is_unfinished) {
        sleep(PERIOD).await;
    }
}

async fn objects(bed: &Bed, lists: &[[&str; 4]]) -> Vec<Value> {
    let mut all = Vec::new();
    for &[namespace, version, kind, fields] in lists {
        let api = bed.management.objects(namespace, version, kind);
        for mut object in api.list(&ListParams::default().fields(fields)).await.unwrap() {
            object
                .metadata
                .managed_fields
                .iter_mut()
                .flatten()
                .for_each(|edit| edit.fields_v1 = None);
            let mut object = json!(object);
            object["apiVersion"] = version.into();
            object["kind"] = kind.into();
            if ["Pod", "Deployment", "HostedControlPlane"].contains(&kind) {
                object["spec"].as_object_mut().unwrap().retain(|key, _| key == "nodeName");
            }
            all.push(object);
        }
    }
    all
}
