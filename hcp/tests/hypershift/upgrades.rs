//! Upgrades with `hcpctl`, from an update graph.

use hcp_testkit::hypershift::{CONTROL_PLANE, ManagementCluster, release_image};
use kube::api::{ListParams, PostParams};
use serde_json::{from_value, json};

use crate::bed::{Bed, until};
use crate::ctl::Ctl;
use crate::writer::Writer;

/// Installs 4.20. Both pools replace their nodes, because no played pod updates them in place.
pub(crate) async fn install(management: &ManagementCluster) {
    // The operator then leaves clusters with a scope alone.
    management
        .set_operator_variable("ENABLE_HOSTEDCLUSTERS_ANNOTATION_SCOPING", Some("true"))
        .await
        .unwrap();
    let changes = [("4.21.5", "4.20.8"), ("name: inplace", "name: infra"), ("InPlace", "Replace")];
    management.create_cluster_with(&changes).await.unwrap();
}

/// Writes a graph whose last release has a risk, and is missing in the registry.
fn write_graph(ctl: &Ctl) {
    let node = |version| {
        let missing = || format!("registry.lab.test/ocp/release@sha256:{:064}", 0);
        json!({ "version": version, "payload": release_image(version).unwrap_or_else(missing) })
    };
    let risk = json!({ "name": "Lost", "url": "https://example.com", "message": "", "matchingRules": [{ "type": "Always" }] });
    let graph = json!({
        "nodes": (["4.20.8", "4.21.5", "4.22.1", "4.22.2"].map(node)), "edges": [[0, 1], [1, 2]],
        "conditionalEdges": [{ "edges": [{ "from": "4.22.1", "to": "4.22.2" }], "risks": [risk] }],
    });
    ctl.write("graph.json", &graph.to_string());
}

pub(crate) async fn two_minor_versions(bed: &Bed, ctl: &Ctl) {
    write_graph(ctl);
    let clusters = bed.roots("HostedCluster");
    let cluster = async || clusters.get("prod").await.unwrap().data;
    until("the end of the installation", async || {
        cluster().await["status"]["controlPlaneVersion"]["history"][0]["state"] == "Completed"
    })
    .await;
    let hosted = bed.management.hosted_client().await.unwrap();
    let writer = Writer::start(&[&hosted]).await;
    let before = bed.cloud.log().len();

    let run = "upgrade run clusters/prod --to 4.22 --graph graph.json --yes";
    let first_step = until("the first step", async || {
        cluster().await["status"]["controlPlaneVersion"]["desired"]["version"] == "4.21.5"
    });
    tokio::select! {
        _ = ctl.ends(run, 0) => unreachable!("the run has not waited"),
        () = first_step => eprintln!("hcpctl is killed"),
    }
    assert!(ctl.ends("upgrade status", 0).await.out.contains("4.20.8 -> 4.22.1, 0 of 3"));
    ctl.interrupt_at(run, "began node pool").await;
    ctl.ends(run, 0).await;

    let history = cluster().await["status"]["controlPlaneVersion"]["history"].take();
    let history: Vec<_> =
        history.as_array().unwrap().iter().map(|it| [&it["version"], &it["state"]]).collect();
    assert_eq!(history, ["4.22.1", "4.21.5", "4.20.8"].map(|version| [version, "Completed"]));
    let machines = bed.management.objects(CONTROL_PLANE, "cluster.x-k8s.io/v1beta1", "Machine");
    let machines = machines.list(&ListParams::default()).await.unwrap();
    let kubelets = machines.iter().map(|it| &it.data["status"]["nodeInfo"]["kubeletVersion"]);
    assert_eq!(kubelets.collect::<Vec<_>>(), ["v1.35.0"; 3]);
    let log = bed.cloud.log().split_off(before);
    assert_eq!(log.iter().filter(|line| line.starts_with("started")).count(), 3, "{log:?}");
    assert_eq!(ctl.json("backup list clusters/prod").await.as_array().unwrap().len(), 2);
    assert_eq!(writer.lost_by(&hosted).await, [].into());
}

/// The second cluster has the spec and the status of the first, but no pods.
pub(crate) async fn a_canary_fails(bed: &Bed, ctl: &Ctl) {
    let clusters = bed.roots("HostedCluster");
    let mut copy = clusters.get("prod").await.unwrap();
    copy.metadata = from_value(
        json!({ "name": "second", "annotations": { "hypershift.openshift.io/scope": "none" } }),
    )
    .unwrap();
    copy.metadata = clusters.create(&PostParams::default(), &copy).await.unwrap().metadata;
    for condition in copy.data["status"]["conditions"].as_array_mut().unwrap() {
        condition["observedGeneration"] = 1.into();
    }
    let second = clusters.replace_status("second", &PostParams::default(), &copy).await.unwrap();

    let goal = "--to 4.22.2 --graph graph.json --accept-risk Lost";
    let alone = ctl.json(&format!("upgrade plan clusters/second {goal}")).await;
    assert_eq!(alone["waves"][0]["clusters"][0]["standing"], "due");
    let run = format!("upgrade run --all {goal} --canary clusters/prod --patience 45s --yes");
    assert!(ctl.ends(&run, 1).await.err.contains("stopped, because clusters/prod has failed"));
    assert_eq!(clusters.get("second").await.unwrap().data["spec"], second.data["spec"]);
    assert!(ctl.json("upgrade status clusters/second").await[0]["upgrade"].is_null());
}
