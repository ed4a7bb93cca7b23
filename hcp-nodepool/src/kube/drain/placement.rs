//! Decides whether a pod can pass a cordon, or run on another node. Pure.

use ::kube::ResourceExt as _;
use hcp_core::internal::scheduling::allows;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Node, Pod, PodSpec, Taint};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{FieldsV1, ManagedFieldsEntry};
use serde_json::json;

use crate::drain::DRAIN_LABEL;
use crate::node::{is_cordoned, is_ready};
use crate::taints::{tolerates, tolerates_cordon};

/// Returns `true` if a controller has put the pod onto a cordoned node, and would do so again after
/// an eviction. `newest` is the creation time of the newest pod that the drain found at its start.
pub(in crate::kube) fn has_returned(pod: &Pod, newest: Option<Timestamp>) -> bool {
    has_passed_cordon(pod, newest)
        && !pod.owner_references().is_empty()
        && !pod.labels().contains_key(DRAIN_LABEL)
}

/// Returns `true` if the pod was created after `newest`, and ignores cordons. Any other new pod has
/// come while somebody had lifted the cordon.
pub(in crate::kube) fn has_passed_cordon(pod: &Pod, newest: Option<Timestamp>) -> bool {
    newest.zip(pod.creation_timestamp()).is_some_and(|(newest, created)| created.0 > newest)
        && (tolerates_cordon(pod) || pin(pod).is_some())
}

/// Returns the managed field that shows that the pod was created with `nodeName`. A binding by the
/// scheduler leaves no such field.
pub(in crate::kube) fn pin(pod: &Pod) -> Option<ManagedFieldsEntry> {
    let mut fields = pod.managed_fields().iter().filter_map(|entry| entry.fields_v1.as_ref());
    fields.any(|fields| fields.0["f:spec"].get("f:nodeName").is_some()).then(|| {
        let fields_v1 = Some(FieldsV1(json!({ "f:spec": { "f:nodeName": {} } })));
        ManagedFieldsEntry { fields_v1, ..ManagedFieldsEntry::default() }
    })
}

/// Returns `true` if a replacement of the pod may run on this other node.
/// Free resources and volumes are not compared.
pub(in crate::kube) fn may_move_to(pod: &Pod, node: &Node) -> bool {
    let Some(spec) = &pod.spec else { return false };
    let mut taints = node.spec.iter().flat_map(|spec| &spec.taints).flatten();
    pin(pod).is_none()
        && spec.node_name != node.metadata.name
        && is_ready(node)
        && !is_cordoned(node)
        && selects(spec, node)
        && taints.all(|taint| taint.effect == "PreferNoSchedule" || tolerates(pod, taint))
}

/// Returns `false` if a replacement of the pod cannot run on this other node, even when the node is
/// ready and uncordoned. Affinities between pods are not evaluated, and count as yes.
pub(in crate::kube) fn may_ever_run_on(pod: &Pod, node: &Node) -> bool {
    let Some(spec) = &pod.spec else { return true };
    let mut taints = node.spec.iter().flat_map(|spec| &spec.taints).flatten();
    let passes = |taint: &Taint| {
        taint.effect == "PreferNoSchedule"
            || taint.key.starts_with("node.kubernetes.io/")
            || tolerates(pod, taint)
    };
    // A replacement that tolerates the cordon returns, and the drain leaves it.
    tolerates_cordon(pod)
        || pin(pod).is_some()
        || (spec.node_name != node.metadata.name && selects(spec, node) && taints.all(passes))
}

/// Returns `true` if the node selector and the required node affinity allow this node.
fn selects(spec: &PodSpec, node: &Node) -> bool {
    let affinity = spec.affinity.as_ref().and_then(|affinity| affinity.node_affinity.as_ref());
    let required =
        affinity.and_then(|it| it.required_during_scheduling_ignored_during_execution.as_ref());
    let mut wanted = spec.node_selector.iter().flatten();
    wanted.all(|(label, value)| node.labels().get(label) == Some(value))
        && required.is_none_or(|required| allows(required, &node.name_any(), node.labels()))
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn patched<T: serde::de::DeserializeOwned>(mut object: Value, patch: &Value) -> T {
        json_patch::merge(&mut object, patch);
        serde_json::from_str(&object.to_string()).unwrap()
    }

    #[test]
    fn only_a_late_pod_that_passes_the_cordon_has_returned() {
        let owner = json!({ "apiVersion": "v1", "kind": "Job", "name": "a", "uid": "a" });
        let pod = json!({
            "metadata": { "creationTimestamp": "1970-01-01T00:01:00Z", "ownerReferences": [owner] },
            "spec": { "containers": [], "tolerations": [{ "operator": "Exists" }] },
        });
        let only = |toleration| json!({ "spec": { "tolerations": [toleration] } });
        let pinned = json!([{ "fieldsV1": { "f:spec": { "f:nodeName": {} } } }]);
        for (patch, expected) in [
            (json!({}), true),
            (only(json!({ "key": "node.kubernetes.io/unschedulable" })), true),
            (only(json!({ "key": "other", "operator": "Exists" })), false),
            (only(json!({ "effect": "NoExecute", "operator": "Exists" })), false),
            (json!({ "spec": null, "metadata": { "managedFields": pinned } }), true),
            (json!({ "metadata": { "ownerReferences": null } }), false),
            (json!({ "metadata": { "labels": { DRAIN_LABEL: "wait-completed" } } }), false),
            (json!({ "metadata": { "creationTimestamp": Timestamp::UNIX_EPOCH } }), false),
        ] {
            let pod = patched(pod.clone(), &patch);
            assert_eq!(has_returned(&pod, Some(Timestamp::UNIX_EPOCH)), expected, "{patch}");
            assert!(!has_returned(&pod, None));
        }
    }

    #[test]
    fn a_required_node_affinity_is_evaluated() {
        let node = json!({
            "metadata": { "name": "b", "labels": { "zone": "x" } },
            "status": { "conditions": [{ "type": "Ready", "status": "True" }] },
        });
        let node = patched(node, &json!({}));
        for (zone, expected) in [("x", true), ("y", false)] {
            let term = json!({ "matchExpressions": [{ "key": "zone", "operator": "In", "values": [zone] }] });
            let required = json!({ "requiredDuringSchedulingIgnoredDuringExecution": { "nodeSelectorTerms": [term] } });
            let spec = json!({ "containers": [], "nodeName": "a", "affinity": { "nodeAffinity": required } });
            let pod = patched(json!({ "spec": spec }), &json!({}));
            assert_eq!([may_move_to(&pod, &node), may_ever_run_on(&pod, &node)], [expected; 2]);
        }
    }

    #[test]
    fn a_pod_moves_only_to_a_node_that_takes_it() {
        let spec = json!({ "containers": [], "nodeName": "a", "nodeSelector": { "os": "linux" } });
        let pod = patched(json!({ "spec": spec }), &json!({}));
        let node = json!({
            "metadata": { "name": "b", "labels": { "os": "linux" } },
            "status": { "conditions": [{ "type": "Ready", "status": "True" }] },
        });
        let taint = |effect| json!({ "spec": { "taints": [{ "key": "k", "effect": effect }] } });
        for (patch, expected) in [
            (json!({}), true),
            (taint("PreferNoSchedule"), true),
            (taint("NoSchedule"), false),
            (json!({ "metadata": { "name": "a" } }), false),
            (json!({ "metadata": { "labels": null } }), false),
            (json!({ "spec": { "unschedulable": true } }), false),
            (json!({ "status": null }), false),
        ] {
            assert_eq!(may_move_to(&pod, &patched(node.clone(), &patch)), expected, "{patch}");
        }
    }
}
