//! Whether nodes have applied the profile of their pool.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use hcp_core::Rule as _;
use hcp_nodepool::{Manifests, check_tuning};
use serde_json::{Value, from_value, json};

const POOL: &str = "
apiVersion: hypershift.openshift.io/v1beta1
kind: NodePool
metadata: {name: blue, namespace: lab}
spec:
  {clusterName: lab, release: {image: a}, platform: {type: None},
   management: {upgradeType: InPlace}, tuningConfig: [{name: a}]}
status: {replicas: 1}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: a, namespace: lab}
data:
  tuning: |
    apiVersion: tuned.openshift.io/v1
    kind: Tuned
    metadata: {name: a}
    spec:
      recommend:
      - {profile: special, priority: 10, match: [{label: gpu}]}
      - {profile: fast, priority: 35}
";

/// Returns the ids of the findings, and the number of nodes that have applied their profile.
fn judge(labels: &Value, profiles: &[Value]) -> (Vec<&'static str>, usize) {
    let manifests = Manifests::from_yaml(POOL).unwrap();
    let mut node = json!({ "name": "a", "labels": { "hypershift.openshift.io/nodePool": "blue" } });
    json_patch::merge(&mut node["labels"], labels);
    let tuning = check_tuning(&manifests).unwrap().remove(0);
    let found = tuning.check_applied(&manifests.pools[0], &[from_value(node).unwrap()], profiles);
    (found.findings.findings.iter().map(|finding| finding.rule.id()).collect(), found.applied)
}

fn profile(chosen: &str, status: &Value) -> Value {
    let mut profile = json!({
        "metadata": { "name": "a", "generation": 2 },
        "spec": { "config": { "tunedProfile": chosen } },
        "status": { "tunedProfile": chosen, "conditions": conditions("True", "False") },
    });
    json_patch::merge(&mut profile["status"], status);
    profile
}

fn conditions(applied: &str, degraded: &str) -> Value {
    json!([{ "type": "Applied", "status": applied }, { "type": "Degraded", "status": degraded }])
}

#[test]
fn a_node_counts_only_with_the_latest_version_of_the_right_profile() {
    const NOT_APPLIED: Option<&str> = Some("profile-not-applied");
    for (chosen, status, expected) in [
        ("fast", json!({}), None),
        ("special", json!({ "observedGeneration": 2 }), None),
        ("openshift-node", json!({}), Some("profile-other")),
        ("openshift-control-plane", json!({}), Some("profile-other")),
        ("fast", json!({ "observedGeneration": 1 }), NOT_APPLIED),
        ("fast", json!({ "tunedProfile": "openshift-node" }), NOT_APPLIED),
        ("fast", json!({ "conditions": null }), NOT_APPLIED),
        ("fast", json!({ "conditions": conditions("Unknown", "False") }), NOT_APPLIED),
        ("fast", json!({ "conditions": conditions("True", "True") }), Some("profile-degraded")),
    ] {
        let found = judge(&json!({}), &[profile(chosen, &status)]);
        let applied = usize::from(expected.is_none());
        assert_eq!(found, (Vec::from_iter(expected), applied), "{chosen} {status}");
    }
}

#[test]
fn a_missing_profile_or_node_is_never_fine() {
    assert_eq!(judge(&json!({}), &[]), (vec!["profile-absent"], 0));
    let of_other_pool = json!({ "hypershift.openshift.io/nodePool": "green" });
    let profiles = [profile("fast", &json!({}))];
    assert_eq!(judge(&of_other_pool, &profiles), (vec!["profile-nodes-missing"], 0));
}

#[test]
fn an_infrastructure_node_may_have_the_operators_own_profile() {
    let labels = json!({ "node-role.kubernetes.io/infra": "" });
    assert_eq!(judge(&labels, &[profile("openshift-control-plane", &json!({}))]), (vec![], 1));
}
