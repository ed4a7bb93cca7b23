use serde_json::{Value, json};

use super::{cluster, minutes_ago, now, set_condition};
use crate::NextAction;
use crate::incidents::Incident;
use crate::incidents::pods::{PodState, judge};

/// Returns a pod of a Deployment that is so many minutes old, with one container.
pub(crate) fn pod(component: &str, age: i64, mut container: Value) -> Value {
    container["name"] = component.into();
    let ready = if container["ready"] == true { "True" } else { "False" };
    let owner = json!({ "apiVersion": "apps/v1", "kind": "ReplicaSet", "name": format!("{component}-5d8f"), "uid": "a" });
    json!({
        "metadata": {
            "name": format!("{component}-5d8f-{age}"), "namespace": "clusters-prod",
            "creationTimestamp": minutes_ago(age), "ownerReferences": [owner],
        },
        "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": ready }], "containerStatuses": [container] },
    })
}

fn ended(reason: &str, restarts: i32, minutes: i64) -> Value {
    let exit = json!({ "reason": reason, "exitCode": 137, "finishedAt": minutes_ago(minutes), "message": "log" });
    json!({ "ready": true, "restartCount": restarts, "state": { "running": {} }, "lastState": { "terminated": exit } })
}

pub(crate) fn killed(restarts: i32, minutes: i64) -> Value {
    ended("OOMKilled", restarts, minutes)
}

pub(crate) fn waiting(reason: &str) -> Value {
    json!({ "ready": false, "restartCount": 0, "state": { "waiting": { "reason": reason, "message": "the cause" } } })
}

pub(crate) fn looping(restarts: i32) -> Value {
    let mut container = waiting("CrashLoopBackOff");
    container["restartCount"] = restarts.into();
    container["lastState"] = ended("Error", restarts, 2)["lastState"].take();
    container
}

fn unschedulable(component: &str, age: i64) -> Value {
    let mut pod = pod(component, age, json!({}));
    let refusal = json!({ "type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "0/3 nodes are available" });
    pod["status"] = json!({ "phase": "Pending", "conditions": [refusal] });
    pod
}

fn with(mut pod: Value, part: &str, field: &str, value: Value) -> Value {
    pod[part][field] = value;
    pod
}

fn incidents(pods: &[Value], api_is_down: bool) -> Vec<Incident> {
    let pods = pods.iter().map(|pod| serde_json::from_value(pod.clone()).unwrap());
    let pods: Vec<_> = pods.filter_map(|pod| PodState::of(&pod, now())).collect();
    let status = if api_is_down { "False" } else { "True" };
    judge(&cluster(|prod| set_condition(prod, "KubeAPIServerAvailable", status, "")), &pods, now())
}

#[test]
fn a_pod_is_reported_if_its_trouble_lasts_or_repeats() {
    let api = |age, container| pod("kube-apiserver", age, container);
    let evicted = |minutes| {
        let condition = json!({ "type": "Ready", "status": "False", "lastTransitionTime": minutes_ago(minutes) });
        let status = json!({ "phase": "Failed", "reason": "Evicted", "message": "low on memory", "conditions": [condition] });
        json!({ "metadata": api(900, json!({}))["metadata"], "status": status })
    };
    let of_job = json!([{ "apiVersion": "batch/v1", "kind": "Job", "name": "olm-collect-profiles", "uid": "a" }]);
    let mut in_init = api(60, waiting("PodInitializing"));
    in_init["status"]["initContainerStatuses"] =
        pod("bootstrap", 60, looping(9))["status"]["containerStatuses"].take();
    for (pod, expected) in [
        (api(9000, json!({ "ready": true, "restartCount": 0 })), None),
        (
            api(9000, killed(41, 180)),
            Some("was killed for memory; restarts: 41; last exit: OOMKilled (137), 3 h ago"),
        ),
        (api(9000, killed(41, 25 * 60)), None),
        (api(9000, killed(1, 30)), Some("killed for memory")),
        (api(9000, killed(1, 90)), None),
        (api(20, looping(2)), None),
        (api(20, looping(3)), Some("is in a crash loop; restarts: 3")),
        (in_init, Some("is in a crash loop; restarts: 9")),
        (api(30, ended("Error", 4, 10)), None),
        (api(600, ended("Error", 20, 10)), Some("restarts often")),
        (api(90_000, ended("Error", 20, 10)), None),
        (api(4, waiting("ImagePullBackOff")), None),
        (
            api(6, waiting("ImagePullBackOff")),
            Some("cannot pull its image (ImagePullBackOff): the cause"),
        ),
        (
            api(6, waiting("CreateContainerConfigError")),
            Some("cannot start (CreateContainerConfigError)"),
        ),
        (api(14, waiting("ContainerCreating")), None),
        (api(16, waiting("ContainerCreating")), Some("has started no container")),
        (api(9, json!({ "ready": false, "restartCount": 0, "state": { "running": {} } })), None),
        (
            api(11, json!({ "ready": false, "restartCount": 0, "state": { "running": {} } })),
            Some("has not been ready since"),
        ),
        (unschedulable("etcd", 4), None),
        (unschedulable("etcd", 6), Some("cannot be scheduled: 0/3 nodes")),
        (evicted(10), Some("was evicted: low on memory")),
        (evicted(90), None),
        (with(api(20, looping(9)), "metadata", "deletionTimestamp", json!(now())), None),
        (with(api(20, looping(9)), "metadata", "ownerReferences", of_job), None),
        (
            with(
                unschedulable("a", 60),
                "metadata",
                "labels",
                json!({ "kubevirt.io": "virt-launcher" }),
            ),
            None,
        ),
    ] {
        let found = incidents(std::slice::from_ref(&pod), false).pop().map(|found| found.message);
        assert_eq!(found.is_some(), expected.is_some(), "{pod}\n{found:?}");
        assert!(
            found.as_ref().zip(expected).is_none_or(|(text, words)| text.contains(words)),
            "{found:?}"
        );
    }
}

#[test]
fn pods_with_one_cause_give_one_incident() {
    let api = |age, container| pod("kube-apiserver", age, container);
    let scheduler = pod("kube-scheduler", 60, looping(7));
    let pulling = |component| pod(component, 60, waiting("ErrImagePull"));
    for (pods, api_is_down, roots) in [
        (
            vec![scheduler.clone(), api(61, killed(41, 3)), api(62, killed(9, 5))],
            false,
            vec!["kube-apiserver-5d8f-61"],
        ),
        (
            vec![unschedulable("oauth-openshift", 60), unschedulable("etcd", 60)],
            false,
            vec!["etcd-5d8f-60"],
        ),
        (vec![pulling("olm-operator"), pulling("router")], false, vec!["router-5d8f-60"]),
        (vec![scheduler.clone(), pulling("kube-apiserver")], true, vec!["kube-apiserver-5d8f-60"]),
        (
            vec![scheduler, pulling("kube-apiserver")],
            false,
            vec!["kube-apiserver-5d8f-60", "kube-scheduler-5d8f-60"],
        ),
        (
            vec![pod("router", 60, killed(5, 1)), api(60, looping(4))],
            true,
            vec!["kube-apiserver-5d8f-60", "router-5d8f-60"],
        ),
    ] {
        let found = incidents(&pods, api_is_down);
        assert_eq!(found.iter().map(|found| &found.object.name).collect::<Vec<_>>(), roots);
        for pod in &pods {
            let name = pod["metadata"]["name"].as_str().unwrap();
            assert!(found.iter().any(|found| found.message.contains(name)), "{name} is not named");
        }
    }
}

#[test]
fn the_incident_names_the_container_and_what_waits() {
    let mut waiter = pod("oauth-openshift", 60, waiting("PodInitializing"));
    waiter["status"]["initContainerStatuses"] = json!([{ "name": "availability-prober", "ready": false, "restartCount": 0, "state": { "running": {} } }]);
    let found = incidents(&[pod("kube-apiserver", 60, looping(8)), waiter], true).remove(0);
    assert_eq!(
        found.object.to_string(),
        "Pod clusters-prod/kube-apiserver-5d8f-60, container kube-apiserver"
    );
    assert_eq!(found.next_action, NextAction::ReadLastLog);
    assert!(
        found
            .message
            .ends_with("need kube-apiserver\nthese wait in an init container: oauth-openshift"),
        "{}",
        found.message
    );
    assert!(!found.message.contains("log"), "{}", found.message);
}

#[cfg(feature = "runtime")]
#[test]
fn only_a_pod_that_has_just_ended_or_started_counts_as_being_replaced() {
    let ready = || json!({ "ready": true, "restartCount": 0 });
    let ending = |minutes| {
        with(
            pod("etcd", 900, ready()),
            "metadata",
            "deletionTimestamp",
            json!(minutes_ago(minutes)),
        )
    };
    for (pod, expected) in [
        (pod("etcd", 1, ready()), true),
        (pod("etcd", 1, waiting("PodInitializing")), true),
        (pod("etcd", 6, waiting("PodInitializing")), false),
        (pod("etcd", 1, looping(1)), false),
        (ending(1), true),
        (ending(6), false),
    ] {
        let state = PodState::of(&serde_json::from_value(pod.clone()).unwrap(), now());
        assert_eq!(state.unwrap().is_being_replaced(now()), expected, "{pod}");
    }
}
