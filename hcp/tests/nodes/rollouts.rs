//! Rollouts of plain nodes that must not go on. An update only sets a label.

use std::time::Duration;

use hcp::core::jiff::SignedDuration;
use hcp::etcd::{Client, ClientOptions, Clock as _, SystemClock};
use hcp::k8s_openapi::api::core::v1::Node;
use hcp::nodepool::kube::NodeRollout;
use hcp::nodepool::rollout::{Strategy, Update};
use hcp_testkit::{RealNodes, eventually};
use kube::ResourceExt as _;
use kube::api::ListParams;
use serde_json::{Value, json};

const PATIENCE: Duration = Duration::from_secs(240);

async fn kubectl(nodes: &RealNodes, line: &str) -> String {
    nodes.kubectl(&line.split(' ').collect::<Vec<_>>()).await.unwrap()
}

/// Creates a workload, and a budget if `least` is not 0. Waits until both are ready.
async fn run(
    nodes: &RealNodes,
    kind: &str,
    name: &str,
    replicas: u32,
    least: u32,
    mut spec: Value,
) {
    let probe = json!({ "exec": { "command": ["test", "!", "-e", "/dev/shm/broken"] }, "periodSeconds": 1 });
    spec["containers"] =
        json!([{ "name": "a", "image": RealNodes::BUSYBOX, "readinessProbe": probe }]);
    spec["terminationGracePeriodSeconds"] = 1.into();
    let selector = json!({ "matchLabels": { "app": name } });
    let template = json!({ "metadata": { "labels": { "app": name } }, "spec": spec });
    let mut object = json!({ "apiVersion": "apps/v1", "kind": kind, "metadata": { "name": name }, "spec": { "selector": selector, "template": template } });
    if kind == "Deployment" {
        object["spec"]["replicas"] = replicas.into();
    }
    nodes.apply(&object.to_string()).await.unwrap();
    kubectl(nodes, &format!("rollout status {kind}/{name} --timeout=3m")).await;
    if least > 0 {
        kubectl(nodes, &format!("create pdb {name} --selector=app={name} --min-available={least}"))
            .await;
        kubectl(
            nodes,
            &format!("wait pdb/{name} --for=jsonpath={{.status.currentHealthy}}={replicas}"),
        )
        .await;
    }
}

fn lacks(label: &'static str) -> impl Fn(&Node) -> bool + Sync {
    move |node| !node.labels().contains_key(label)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn an_only_node_is_refused_with_all_its_pods_running() {
    let Some(nodes) = RealNodes::builder().workers(1).enter().await.unwrap() else { return };
    run(&nodes, "Deployment", "dns", 2, 1, json!({})).await;
    run(&nodes, "Deployment", "shop", 2, 0, json!({})).await;
    let state = async || {
        kubectl(&nodes, "get pods,nodes -o jsonpath={..uid}{..deletionTimestamp}{..unschedulable}")
            .await
    };
    let before = state().await;
    let mut rollout = NodeRollout::new(nodes.client(), "default", "kernel");
    let refusal = tokio::time::timeout(PATIENCE, rollout.next(lacks("new"), |_| {})).await.unwrap();
    assert!(refusal.unwrap_err().to_string().contains("default/dns needs pods"));
    assert_eq!(state().await, before);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn a_pod_that_cannot_leave_is_named_and_a_broken_daemon_set_stops_the_rollout() {
    let Some(nodes) = RealNodes::builder().workers(4).enter().await.unwrap() else { return };
    let here = json!({ "nodeSelector": { "kubernetes.io/hostname": "node-1" } });
    run(&nodes, "Deployment", "immovable", 1, 1, here.clone()).await;
    run(&nodes, "Deployment", "broker", 1, 0, here).await;
    run(
        &nodes,
        "DaemonSet",
        "network",
        4,
        0,
        json!({ "priorityClassName": "system-node-critical" }),
    )
    .await;
    let mut rollout = NodeRollout::new(nodes.client(), "default", "kernel")
        .with_give_back_after(Duration::from_secs(20));
    let (mut updated, mut said) = (Vec::new(), String::new());
    while updated.len() < 3 {
        let next = rollout.next(lacks("new"), |plan| said = format!("{said}{plan}\n"));
        let node = tokio::time::timeout(PATIENCE, next).await.unwrap().unwrap().unwrap();
        kubectl(&nodes, &format!("label node {node} new=yes")).await;
        updated.push(node);
    }
    // The oldest node goes first, so node-1 may get its turn only now.
    let is_named = tokio::sync::Notify::new();
    let waiting = rollout.next(lacks("new"), |plan| {
        said = format!("{said}{plan}\n");
        if plan.to_string().contains("drain-postponed") {
            is_named.notify_one();
        }
    });
    tokio::select! {
        ended = tokio::time::timeout(PATIENCE, waiting) => panic!("{ended:?}"),
        () = is_named.notified() => {}
    }
    kubectl(&nodes, "wait deployment/broker --for=condition=Available --timeout=2m").await;
    println!("{said}");
    assert!(
        !updated.contains(&"node-1".to_owned())
            && said.contains("because its drain waits for default/immovable")
    );
    assert_eq!(
        kubectl(&nodes, "get deployment broker -o jsonpath={.status.readyReplicas}").await,
        "1"
    );
    rollout.call_off().await.unwrap();

    kubectl(&nodes, "delete pdb immovable").await;
    let mut strategy = Strategy::new(Update::in_place(1));
    strategy.deadline = SignedDuration::from_secs(20);
    let mut rollout = NodeRollout::new(nodes.client(), "default", "broken").with_strategy(strategy);
    let node = rollout.next(lacks("newer"), |_| {}).await.unwrap().unwrap();
    let pod = kubectl(
        &nodes,
        &format!("get pods -l app=network --field-selector spec.nodeName={node} -o name"),
    )
    .await;
    kubectl(&nodes, &format!("exec {} -- touch /dev/shm/broken", pod.trim())).await;
    kubectl(&nodes, &format!("wait {} --for=condition=Ready=false", pod.trim())).await;
    kubectl(&nodes, &format!("label node {node} newer=yes")).await;
    let stop = tokio::time::timeout(PATIENCE, rollout.next(lacks("newer"), |_| {})).await.unwrap();
    assert!(
        stop.unwrap_err().to_string().contains(&format!("DaemonSet default/network on {node}"))
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn no_control_plane_node_goes_while_a_member_of_etcd_is_down() {
    let bed = RealNodes::builder().with_control_plane().workers(0);
    let Some(nodes) = bed.enter().await.unwrap() else { return };
    let etcd = Client::discover(nodes.etcd_urls(), ClientOptions::default()).await.unwrap();
    assert_eq!(etcd.diagnose().await.can_lose(&["node-1"]), Ok(()));
    kubectl(&nodes, "wait pods --all -n kube-system --for=condition=Ready --timeout=3m").await;
    // The oldest node goes first, and the gate would rightly let the dead node itself go.
    let all = kube::Api::<Node>::all(nodes.client()).list(&ListParams::default()).await.unwrap();
    let (_, newest) =
        all.iter().map(|node| (node.creation_timestamp(), node.name_any())).max().unwrap();
    nodes.power_off(&newest).await.unwrap();
    // Kubernetes takes a minute to notice the dead node.
    let gated = || {
        NodeRollout::new(nodes.client(), "default", "kernel")
            .with_gate(hcp::gates::etcd(etcd.clone()))
    };
    let step = eventually("a step", PATIENCE, async || {
        gated().step(lacks("new"), SystemClock.now()).await.ok()
    });
    let plan = Box::pin(step).await.unwrap().plan;
    assert!(
        plan.actions.is_empty() && plan.to_string().contains("1 healthy of 3 voters"),
        "{plan}"
    );
    assert_eq!(etcd.diagnose().await.can_lose(&[&newest]), Ok(()));
}
