//! Drains of nodes with pods as the API server returns them.

use hcp_nodepool::drain::{self, Drain, DrainState};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

const START: Timestamp = Timestamp::constant(1_772_409_600, 0);

fn pod(name: &str, app: &str, rest: &Value) -> Value {
    let mut pod = json!({
        "metadata": { "namespace": "shop", "name": name, "labels": { "app": app } },
        "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] },
    });
    json_patch::merge(&mut pod, rest);
    pod
}

fn budget(name: &str, app: &str, allowed: i32) -> Value {
    json!({
        "metadata": { "namespace": "shop", "name": name, "generation": 1 },
        "spec": { "selector": { "matchLabels": { "app": app } } },
        "status": {
            "observedGeneration": 1, "disruptionsAllowed": allowed,
            "currentHealthy": 1 + allowed, "desiredHealthy": 1, "expectedPods": 2,
        },
    })
}

/// Reads objects as kube does, with code that the library has compiled already.
fn typed<T: DeserializeOwned>(objects: &[Value]) -> T {
    let text = serde_json::to_vec(objects).expect("JSON");
    serde_json::from_slice(&text).expect("objects of this type")
}

fn plan(pods: &[Value], budgets: &[Value], timeout: i64, minutes: i64) -> Drain {
    plan_on(true, pods, budgets, timeout, minutes)
}

fn plan_on(responds: bool, pods: &[Value], budgets: &[Value], timeout: i64, minutes: i64) -> Drain {
    let (pods, budgets): (Vec<Pod>, Vec<PodDisruptionBudget>) = (typed(pods), typed(budgets));
    let timeout = Some(SignedDuration::from_mins(timeout));
    let now = START + SignedDuration::from_mins(minutes);
    drain::plan(&pods, &budgets, responds, START, timeout, now)
}

fn evicted(drain: &Drain) -> Vec<&str> {
    drain.evictions().map(|pod| pod.name.as_str()).collect()
}

#[test]
fn pods_that_would_come_back_or_have_ended_stay() {
    let owner = |kind| {
        json!({ "metadata": { "ownerReferences": [
        { "apiVersion": "v1", "kind": kind, "name": "o", "uid": "u", "controller": true },
    ] } })
    };
    let mirror = json!({ "metadata": { "annotations": { "kubernetes.io/config.mirror": "h" } } });
    let pods = [
        pod("dns", "a", &owner("DaemonSet")),
        pod("proxy", "a", &owner("Node")),
        pod("static", "a", &mirror),
        pod("done", "a", &json!({ "status": { "phase": "Succeeded" } })),
        pod("agent", "a", &json!({ "metadata": { "labels": { drain::DRAIN_LABEL: "skip" } } })),
    ];
    assert_eq!(plan(&pods, &[budget("a", "a", 0)], 0, 0).state, DrainState::Drained);
    let pods = [pod("web", "a", &owner("ReplicaSet"))];
    assert_eq!(evicted(&plan(&pods, &[], 0, 0)), ["web"]);
}

#[test]
fn a_budget_lets_as_many_pods_go_as_it_allows() {
    let none = json!({});
    let pods = [pod("db-0", "db", &none), pod("db-1", "db", &none), pod("web", "web", &none)];
    let drain = plan(&pods, &[budget("db", "db", 1), budget("cache", "cache", 0)], 0, 0);
    assert_eq!(evicted(&drain), ["db-0", "web"]);
    assert_eq!(
        drain.to_string(),
        "waits for shop/db-1 (PodDisruptionBudget db allows no disruption), shop/db-0, shop/web"
    );
    let drain = plan(&pods[..1], &[budget("db", "db", 1), budget("all", "db", 1)], 0, 0);
    assert!(
        drain.to_string().contains("several PodDisruptionBudgets select it: db, all"),
        "{drain}"
    );
    // A budget that the controller has not seen yet allows nothing.
    let mut changed = budget("db", "db", 1);
    changed["metadata"]["generation"] = json!(2);
    assert_eq!(evicted(&plan(&pods[..1], &[changed], 0, 0)), [""; 0]);
}

#[test]
fn a_pod_that_is_not_ready_may_leave_while_its_application_is_healthy() {
    let unready = json!({ "status": { "conditions": [{ "type": "Ready", "status": "False" }] } });
    let pods = [pod("db-0", "db", &unready)];
    assert_eq!(evicted(&plan(&pods, &[budget("db", "db", 0)], 0, 0)), ["db-0"]);
    let mut unhealthy = budget("db", "db", 0);
    unhealthy["status"]["currentHealthy"] = json!(0);
    assert_eq!(evicted(&plan(&pods, &[unhealthy.clone()], 0, 0)), [""; 0]);
    unhealthy["spec"]["unhealthyPodEvictionPolicy"] = json!("AlwaysAllow");
    assert_eq!(evicted(&plan(&pods, &[unhealthy], 0, 0)), ["db-0"]);
}

#[test]
fn kubevirt_is_asked_to_move_a_virtual_machine_that_a_budget_protects() {
    let launcher = json!({ "metadata": { "labels": { "kubevirt.io": "virt-launcher" } } });
    let pods = [pod("vm", "vm", &launcher), pod("db-0", "vm", &json!({}))];
    assert_eq!(evicted(&plan(&pods, &[budget("vm", "vm", 0)], 0, 0)), ["vm"]);
}

#[test]
fn system_pods_leave_last() {
    let system = json!({ "spec": { "containers": [], "priority": 2_000_000_000 } });
    let pods = [pod("dns", "dns", &system), pod("web", "web", &json!({}))];
    assert_eq!(evicted(&plan(&pods, &[], 0, 0)), ["web"]);
    assert_eq!(evicted(&plan(&pods[..1], &[], 0, 0)), ["dns"]);
}

#[test]
fn a_timeout_of_zero_is_no_limit() {
    let pods = [pod("db-0", "db", &json!({}))];
    let at = |timeout, minutes| plan(&pods, &[budget("db", "db", 0)], timeout, minutes).state;
    assert_eq!(at(0, 1_000_000), DrainState::Waiting);
    assert_eq!(at(30, 29), DrainState::Waiting);
    assert_eq!(at(30, 30), DrainState::TimedOut);
}

#[test]
fn only_the_time_in_which_a_drain_goes_on_counts() {
    let at = |minutes| START + SignedDuration::from_mins(minutes);
    let minute = SignedDuration::from_mins(1);
    let paused = START + minute * 10;
    assert_eq!(drain::without_gap(START, START, Some(minute), paused), paused - minute / 4);
    let begins = |continued, now| drain::without_gap(START, at(continued), None, at(now));
    assert_eq!(begins(29, 30), START);
    // A pause, or a clock that jumps forward and back.
    assert_eq!(begins(5, 65), at(59));
    assert_eq!(begins(65, 5), at(-60));
}

#[test]
fn a_pod_that_is_being_deleted_holds_the_drain_up_unless_its_node_is_lost() {
    let deleted = json!({ "metadata": { "deletionTimestamp": START } });
    let pods = [pod("db-0", "db", &deleted)];
    assert_eq!(plan(&pods, &[], 0, 5).to_string(), "waits for shop/db-0 (being deleted)");
    assert_eq!(plan(&pods, &[], 0, 60).state, DrainState::Waiting);
    assert_eq!(plan_on(false, &pods, &[], 0, 5).state, DrainState::Waiting);
    assert_eq!(plan_on(false, &pods, &[], 0, 6).state, DrainState::Drained);
}

#[test]
fn a_system_pod_is_evicted_before_the_timeout_although_others_block() {
    let spec = json!({ "containers": [], "priorityClassName": "system-cluster-critical", "priority": 2_000_000_000 });
    let pods = [pod("db-0", "db", &json!({})), pod("router", "router", &json!({ "spec": spec }))];
    assert_eq!(evicted(&plan(&pods, &[budget("db", "db", 0)], 10, 4)), [""; 0]);
    assert_eq!(evicted(&plan(&pods, &[budget("db", "db", 0)], 10, 5)), ["router"]);
}

#[test]
fn an_evicted_pod_that_has_ended_holds_the_drain_up_until_its_kubelet_removes_it() {
    let ended = |finalizers: &[&str]| {
        let metadata = json!({ "deletionTimestamp": START, "finalizers": finalizers });
        [pod("db-0", "db", &json!({ "metadata": metadata, "status": { "phase": "Succeeded" } }))]
    };
    assert_eq!(plan(&ended(&[]), &[], 0, 0).state, DrainState::Waiting);
    assert_eq!(plan_on(false, &ended(&[]), &[], 0, 0).state, DrainState::Drained);
    assert_eq!(plan(&ended(&["example.com/kept"]), &[], 0, 0).state, DrainState::Drained);
}
