use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, from_value, json};

use super::*;
use crate::kube::restore::view::is_stopped;
use crate::kube::scheduling::MemberVolume;
use hcp_core::internal::placement::{CORDON, ManagementNode, NodeState};
use hcp_core::internal::references::MissingReference;

/// The number of answering members, a change, the ids of the refusals, and the ids of the risks.
type Row = (usize, fn(&mut SetView), &'static str, &'static str);

fn parsed<T: serde::de::DeserializeOwned>(value: Value) -> T {
    from_value(value).unwrap()
}

fn set(strategy: &str, revision: &str) -> Value {
    let spec = json!({ "selector": {}, "template": { "spec": { "containers": [] } }, "updateStrategy": { "type": strategy } });
    json!({ "spec": spec, "status": { "replicas": 3, "updateRevision": revision } })
}

/// Returns three ordered members. The node, the claim and the local volume have the name of their member.
fn healthy() -> SetView {
    let mut view = SetView { set: parsed(set("RollingUpdate", "old")), ..SetView::default() };
    for name in ["kv-0", "kv-1", "kv-2"].map(str::to_owned) {
        let metadata = json!({ "name": name, "labels": { "controller-revision-hash": "old" } });
        let rule = json!({ "key": "metadata.name", "operator": "In", "values": [name] });
        let affinity = parsed(json!({ "nodeSelectorTerms": [{ "matchFields": [rule] }] }));
        let pod =
            parsed(json!({ "metadata": metadata, "spec": { "nodeName": name, "containers": [] } }));
        let claims = parsed(json!([{ "metadata": metadata, "spec": { "volumeName": name } }]));
        view.nodes.push(ManagementNode { name: name.clone(), ..ManagementNode::default() });
        view.volumes.push(MemberVolume { member: name.clone(), name: name.clone(), affinity });
        view.members.push(MemberView { name, pod, helper: None, claims });
    }
    view
}

fn pod(view: &mut SetView, index: usize) -> &mut Pod {
    view.members[index].pod.as_mut().unwrap()
}

fn cordon(view: &mut SetView) {
    view.nodes[2].taints = parsed(json!([{ "key": CORDON, "effect": "NoSchedule" }]));
}

fn upgrade(view: &mut SetView) {
    view.set = parsed(set("RollingUpdate", "new"));
    pod(view, 2).metadata.labels = parsed(json!({ "controller-revision-hash": "new" }));
}

fn lose_secret(view: &mut SetView) {
    view.unchecked.push(Obstacle::Missing(MissingReference {
        kind: "Secret",
        name: "tls".to_owned(),
        key: None,
    }));
}

#[rustfmt::skip]
const ROWS: &[Row] = &[
    (3, |_| {}, "", ""),
    (3, cordon, "cannot-start-again", ""),
    (2, cordon, "", "member-left"),
    (3, |view| { cordon(view); view.volumes[2].affinity = None; }, "", ""),
    (2, |view| view.nodes[2].state = NodeState::Silent, "node-silent", "member-left"),
    (2, |view| view.nodes[2].state = NodeState::Off, "", "member-left"),
    (1, |view| view.nodes.truncate(1), "cannot-start-again", "member-left"),
    (2, |view| {
        view.nodes.clear();
        let conditions = json!([{ "type": "Ready", "status": "False" }, { "type": "ContainersReady", "status": "True" }]);
        pod(view, 2).status = parsed(json!({ "conditions": conditions }));
    }, "", "node-silent"),
    (0, |view| view.members[1].claims[0].metadata.deletion_timestamp = parsed(json!("2027-01-01T00:00:00Z")), "claim-deleted", ""),
    (3, upgrade, "", ""),
    (2, upgrade, "workload-rolls-out", ""),
    (1, upgrade, "", "template-unproven"),
    (3, |view| view.set = parsed(set("OnDelete", "new")), "", "template-unproven"),
    (2, lose_secret, "reference-missing", ""),
    (1, lose_secret, "", "reference-missing"),
];

#[test]
fn a_stop_is_refused_only_if_it_does_harm_or_cannot_succeed() {
    for (row, (count, change, refusals, risks)) in ROWS.iter().enumerate() {
        let mut view = healthy();
        change(&mut view);
        let answering: Vec<_> = (0..*count).map(|ordinal| format!("kv-{ordinal}")).collect();
        let found = Forecast::of(&view, Vec::new(), &answering);
        let ids = |all: Vec<Obstacle>| {
            all.iter().map(|one| one.describe(&view.set).id).collect::<Vec<_>>().join(" ")
        };
        assert_eq!([found.refusals, found.risks].map(ids), [*refusals, *risks], "row {row}");
    }
}

#[test]
fn only_the_members_behind_a_stranded_member_are_blocked() {
    let mut view = healthy();
    assert!(view.blocked(&[]).is_empty());
    view.nodes[1].state = NodeState::Off;
    assert_eq!(view.blocked(&[]).iter().map(|member| &member.name).collect::<Vec<_>>(), ["kv-2"]);
}

#[test]
fn a_forced_deletion_is_no_proof_of_a_stop() {
    for (state, grace, expected) in
        [("running", 0, false), ("terminated", 30, false), ("terminated", 0, true)]
    {
        let pod = parsed(json!({
            "metadata": { "deletionTimestamp": "2027-01-01T00:00:00Z", "deletionGracePeriodSeconds": grace },
            "spec": { "nodeName": "node", "containers": [] },
            "status": { "phase": "Running", "containerStatuses": [{ "state": { state: {} } }] },
        }));
        assert_eq!(is_stopped(&pod), expected, "{state} {grace}");
    }
}
