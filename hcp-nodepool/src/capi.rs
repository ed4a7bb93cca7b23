//! Reads the objects of Cluster API in `v1beta1` and `v1beta2` alike.

use hcp_core::api::NodePool;
use hcp_core::conditions::{Condition, ConditionStatus};
use hcp_core::{CAPI_PAUSED, NODE_POOL};
use kube_core::{DynamicObject, ResourceExt as _};
use serde::Deserialize as _;
use serde_json::Value;

/// On a `Machine`: the prefix of annotations whose owners must act before a drain.
pub(crate) const PRE_DRAIN: &str = "pre-drain.delete.hook.machine.cluster.x-k8s.io";
/// On a `Machine`: the prefix of annotations whose owners must act before the instance ends.
pub(crate) const PRE_TERMINATE: &str = "pre-terminate.delete.hook.machine.cluster.x-k8s.io";

/// Each version also carries the conditions of the other one. Those of `v1beta2` say more, and come first.
const CONDITIONS: [&str; 3] =
    ["/status/v1beta2/conditions", "/status/conditions", "/status/deprecated/v1beta1/conditions"];

fn raw_conditions(object: &DynamicObject) -> impl Iterator<Item = &Value> {
    CONDITIONS.iter().filter_map(|path| object.data.pointer(path)?.as_array()).flatten()
}

pub(crate) fn conditions(object: &DynamicObject) -> impl Iterator<Item = Condition> {
    raw_conditions(object).filter_map(|raw| Condition::deserialize(raw).ok())
}

pub(crate) fn condition(object: &DynamicObject, kind: &str) -> Option<Condition> {
    Condition::deserialize(raw_conditions(object).find(|raw| raw["type"] == kind)?).ok()
}

/// Returns the condition if it is `False` or `Unknown`.
pub(crate) fn unmet(object: &DynamicObject, kind: &str) -> Option<Condition> {
    condition(object, kind).filter(|condition| condition.status != ConditionStatus::True)
}

/// Returns `false` if the message is empty, or only counts steps, as `0 of 2 completed` does.
pub(crate) fn has_cause(condition: &Condition) -> bool {
    let words: Vec<_> = condition.message().split_whitespace().collect();
    !matches!(words[..], [] | [_, "of", _, "completed"])
}

/// Returns the message, or the reason if the message names no cause.
pub(crate) fn cause(condition: &Condition) -> String {
    if has_cause(condition) { condition.message() } else { condition.reason() }.to_owned()
}

/// Returns the error after which the provider has given a machine up.
pub(crate) fn failure(machine: &DynamicObject) -> Option<&str> {
    let status = &machine.data["status"];
    [status, &status["deprecated"]["v1beta1"]]
        .into_iter()
        .find_map(|status| status["failureMessage"].as_str())
}

/// Returns the failed condition if a `MachineSet` cannot create machines.
pub(crate) fn creation_failure(set: &DynamicObject) -> Option<Condition> {
    let blocked =
        || condition(set, "ScalingUp").filter(|scaling| scaling.message().contains("is blocked"));
    let failed = condition(set, "MachinesCreated")
        .filter(|created| created.status == ConditionStatus::False);
    failed.or_else(blocked).filter(|_| set.data["spec"]["replicas"] != 0)
}

pub(crate) fn node_name(machine: &DynamicObject) -> Option<&str> {
    machine.data["status"]["nodeRef"]["name"].as_str()
}

/// Returns `true` if the manager of this machine reads the label `cluster.x-k8s.io/drain` of pods.
///
/// The label came with the conditions of `v1beta2`: in Cluster API 1.9, and so in OpenShift 4.19.
pub(crate) fn reads_drain_label(machine: &DynamicObject) -> bool {
    condition(machine, "Deleting").is_some()
}

/// Returns `true` if a `MachineDeployment` replaces only the machines that somebody deletes.
pub(crate) fn is_on_delete(deployment: &DynamicObject) -> bool {
    let spec = &deployment.data["spec"];
    [spec, &spec["rollout"]].iter().any(|parent| parent["strategy"]["type"] == "OnDelete")
}

/// Describes the pause of an object, such as `spec.paused of Cluster prod`.
pub(crate) fn pause(kind: &str, object: &DynamicObject) -> Option<String> {
    let by = match () {
        () if object.annotations().contains_key(CAPI_PAUSED) => format!("annotation {CAPI_PAUSED}"),
        () if object.data["spec"]["paused"] == true => "spec.paused".to_owned(),
        () => return None,
    };
    Some(format!("{by} of {kind} {}", object.name_any()))
}

/// Returns the name of a pool as its machines have it.
pub(crate) fn key_of(pool: &NodePool) -> String {
    format!("{}/{}", pool.namespace().unwrap_or_default(), pool.name_any())
}

/// Returns the machines, sets or deployments of a pool.
pub(crate) fn of_pool<'a>(objects: &'a [DynamicObject], pool: &NodePool) -> Vec<&'a DynamicObject> {
    let key = key_of(pool);
    let is_ours = |object: &&DynamicObject| {
        object.annotations().get(NODE_POOL) == Some(&key)
            || object.data["spec"]["template"]["metadata"]["annotations"][NODE_POOL] == key
    };
    objects.iter().filter(is_ours).collect()
}
