//! Journeys of a cluster on bare metal, whose nodes call node ports.

use std::time::Duration;

use hcp_testkit::eventually;
use hcp_testkit::hypershift::{CONTROL_PLANE, ManagementCluster};
use kube::Client;
use kube::api::{DynamicObject, ListParams, PostParams};
use kube::{Api, ResourceExt as _};
use serde_json::{from_value, json};

use crate::bed::{Bed, merge, until};
use crate::ctl::Ctl;
use crate::hub;
use crate::moves::assert_is_only_on;
use crate::on_premises::{self, Apis, RECOVER, back_up, kubeconfig, move_to};
use crate::writer::Writer;

/// The nodes have reached the destination, and its provider has the hosts.
pub(crate) async fn undo_late(bed: &Bed, ctl: &Ctl, destination: &ManagementCluster) {
    let apis = Apis::of(&bed.management, destination).await;
    let writer = Writer::start(&[&apis.old, &apis.new]).await;
    let hosts = bed.cloud.log();
    let line = format!("{} --yes", move_to(destination));
    let (printed, ()) = tokio::join!(
        ctl.interrupt_at(&line, "OVN pods of node"),
        lead(bed, destination, &apis.new)
    );
    assert!(printed.err.contains("call apiserver-prod.lab.test on the node ports"));
    writer.wait_for_more().await;
    let undo = format!("{line} --undo");
    tokio::join!(ctl.ends(&undo, 0), lead(bed, &bed.management, &apis.old));
    assert_eq!(writer.lost_by(&apis.old).await, [].into());
    assert_is_only_on(&bed.management, destination).await;
    assert_eq!((bed.cloud.log(), count_agents(destination).await), (hosts, 0));
}

pub(crate) async fn move_cluster(bed: &Bed, ctl: &Ctl, destination: &ManagementCluster) {
    hub::attach(bed, destination).await;
    on_premises::move_cluster(bed, ctl, destination, async |apis| {
        lead(bed, destination, &apis.new).await;
        hub::assert_is_spared(bed, &bed.management).await;
    })
    .await;
    hub::assert_is_hosted_on(bed, "second").await;
    // The free host stays.
    assert_eq!([count_agents(&bed.management).await, count_agents(destination).await], [1, 2]);
}

/// `lost` has the cluster, and loses its power. The first management cluster takes the cluster back.
pub(crate) async fn recover(bed: &Bed, ctl: &Ctl, lost: &ManagementCluster) {
    let apis = Apis::of(lost, &bed.management).await;
    let (writer, saved, warnings) = back_up(ctl, lost, &apis).await;
    assert!(!warnings.contains("warning"));
    let hosts = bed.cloud.log();
    switch_off(lost).await;
    let waiting = ctl.interrupt_at(RECOVER, "--leave-silent-nodes").await.err;
    assert!(waiting.contains("reach the destination at apiserver-prod.lab.test"));
    lead(bed, &bed.management, &apis.new).await;
    assert_eq!(ctl.json(RECOVER).await["adopted"].as_array().unwrap().len(), 2);
    bed.management.wait_settled().await.unwrap();
    assert!(writer.lost_by(&apis.new).await.is_disjoint(&saved));
    assert_eq!(bed.cloud.log(), hosts);
}

/// The pool asks for two more nodes. One host is free, and the next one boots later.
pub(crate) async fn scale_up(bed: &Bed, ctl: &Ctl) {
    let before = bed.cloud.log().len();
    merge(&bed.roots("NodePool"), "workers", json!({ "spec": { "replicas": 4 } })).await;
    until("the installation of the free host", async || bed.cloud.log().len() > before).await;
    tokio::time::sleep(Duration::from_secs(70)).await;
    assert!(ctl.ends("pool status clusters/workers -o json", 1).await.out.contains("no-host"));
    let agent = json!({
        "apiVersion": "agent-install.openshift.io/v1beta1", "kind": "Agent", "metadata": { "name": "new" },
        "spec": { "approved": true, "hostname": "metal-4", "role": "" },
    });
    agents(&bed.management)
        .create(&PostParams::default(), &from_value(agent).unwrap())
        .await
        .unwrap();
    bed.management.wait_settled().await.unwrap();
    let log = bed.cloud.log().split_off(before);
    assert!(log.len() == 2 && log.iter().all(|line| line.starts_with("started")), "{log:?}");
}

/// The lost management cluster comes back with its old control plane.
pub(crate) async fn clean_up(bed: &Bed, ctl: &Ctl, returned: &ManagementCluster) {
    let hosts = bed.cloud.log();
    scale(returned, "hypershift", "operator", 1).await;
    let pods = returned.objects(CONTROL_PLANE, "v1", "Pod");
    let of_provider = ListParams::default().labels("app=capi-provider-controller-manager");
    until("the old provider", async || !pods.list(&of_provider).await.unwrap().items.is_empty())
        .await;

    let [old, new] = [returned, &bed.management].map(kubeconfig);
    let line =
        |from, to| format!("clean-up clusters/prod --kubeconfig {from} --to-kubeconfig {to}");
    assert!(
        ctl.ends(&format!("{} --dry-run", line(&new, &old)), 1)
            .await
            .err
            .contains("leftover that is safe to remove")
    );
    let line = format!("{} --yes", line(&old, &new));
    tokio::join!(ctl.ends(&line, 0), hub::assert_is_spared(bed, returned));
    hub::assert_is_hosted_on(bed, "first").await;
    ctl.ends(&line, 0).await;
    assert_is_only_on(&bed.management, returned).await;
    assert_eq!((bed.cloud.log(), count_agents(returned).await), (hosts, 0));
}

/// Leads the address of the node ports to a side as soon as its API answers.
pub(crate) async fn lead(bed: &Bed, side: &ManagementCluster, hosted: &Client) {
    let answers = async || hosted.apiserver_version().await.ok();
    eventually("the API", Duration::from_secs(30 * 60), answers).await.unwrap();
    bed.cloud.lead_names_to(side.api_address());
}

/// Ends the operators and all Deployments of the control plane, so that they can come back.
async fn switch_off(side: &ManagementCluster) {
    let has_pods = async |namespace, labels| {
        let pods = side.objects(namespace, "v1", "Pod");
        !pods.list(&ListParams::default().labels(labels)).await.unwrap().items.is_empty()
    };
    scale(side, "hypershift", "operator", 0).await;
    until("the end of the operator", async || !has_pods("hypershift", "").await).await;
    let deployments = side.objects(CONTROL_PLANE, "apps/v1", "Deployment");
    until("the end of the control plane", async || {
        for deployment in deployments.list(&ListParams::default()).await.unwrap() {
            scale(side, CONTROL_PLANE, &deployment.name_any(), 0).await;
        }
        let real = "app in (control-plane-operator,kube-apiserver,cluster-api,capi-provider-controller-manager)";
        !has_pods(CONTROL_PLANE, real).await
    })
    .await;
}

async fn scale(side: &ManagementCluster, namespace: &str, name: &str, replicas: u8) {
    let deployments = side.objects(namespace, "apps/v1", "Deployment");
    merge(&deployments, name, json!({ "spec": { "replicas": replicas } })).await;
}

fn agents(side: &ManagementCluster) -> Api<DynamicObject> {
    side.objects("hosts", "agent-install.openshift.io/v1beta1", "Agent")
}

async fn count_agents(side: &ManagementCluster) -> usize {
    agents(side).list(&ListParams::default()).await.unwrap().items.len()
}
