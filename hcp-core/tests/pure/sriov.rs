//! The SR-IOV operator of the documentation: the objects that install it, and whether it is ready.
#![cfg(feature = "api")]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hcp_core::Rule as _;
use hcp_core::platform::{sriov_manifests, sriov_readiness};
use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

fn version(name: &str, replaces: Option<&str>, phase: &str) -> Value {
    json!({
        "kind": "ClusterServiceVersion",
        "metadata": { "name": name },
        "spec": { "replaces": replaces },
        "status": { "phase": phase, "message": "install strategy completed" },
    })
}

fn pod(name: &str, phase: &str, ready: &str) -> Pod {
    let conditions = json!([{ "type": "Ready", "status": ready }]);
    let status = json!({ "phase": phase, "conditions": conditions });
    serde_json::from_value(json!({ "metadata": { "name": name }, "status": status })).unwrap()
}

fn missing(versions: &[Value], pods: &[Pod]) -> Vec<&'static str> {
    let report = sriov_readiness(versions, pods);
    report.findings.iter().map(|finding| finding.rule.id()).collect()
}

#[test]
fn the_operator_is_installed_on_workers_from_a_catalog() {
    let [namespace, group, subscription] = sriov_manifests("redhat-operators");
    let name = &namespace["metadata"]["name"];
    assert_eq!(group["spec"]["targetNamespaces"], json!([name]));
    assert_eq!(&subscription["metadata"]["namespace"], name);
    assert_eq!(subscription["spec"]["source"], "redhat-operators");
    let selector = &subscription["spec"]["config"]["nodeSelector"];
    assert_eq!(selector, &json!({ "node-role.kubernetes.io/worker": "" }));
}

#[test]
fn the_newest_version_and_the_running_pods_count() {
    let (old, new) = ("sriov-network-operator.v4.15.1", "sriov-network-operator.v4.15.2");
    let healthy = [pod("sriov-network-operator-67f4d", "Running", "True")];
    assert_eq!(missing(&[version(old, None, "Succeeded")], &healthy), [""; 0]);
    let update = [version(old, None, "Replacing"), version(new, Some(old), "Succeeded")];
    assert_eq!(missing(&update, &healthy), [""; 0]);
    let update = [version(old, None, "Succeeded"), version(new, Some(old), "Installing")];
    assert_eq!(missing(&update, &healthy), ["sriov-phase"]);
    let other = [version("metallb.v1", None, "Succeeded")];
    assert_eq!(missing(&other, &[]), ["sriov-no-version", "sriov-no-pod"]);
}

#[test]
fn an_evicted_pod_beside_a_healthy_one_does_not_matter() {
    let versions = [version("sriov-network-operator.v4.15.1", None, "Succeeded")];
    let evicted = pod("sriov-network-operator-old", "Failed", "False");
    let healthy = pod("sriov-network-operator-new", "Running", "True");
    assert_eq!(missing(&versions, &[evicted.clone(), healthy]), [""; 0]);
    assert_eq!(missing(&versions, &[evicted]), ["sriov-no-pod"]);
    let pending = pod("sriov-network-operator-new", "Pending", "False");
    assert_eq!(missing(&versions, &[pending]), ["sriov-pod"]);
}
