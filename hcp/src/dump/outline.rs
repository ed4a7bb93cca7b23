//! Reduces the objects of users to their outline: names, labels, numbers and states.
//!
//! No list of patterns knows the secrets of every application. So this file lists the texts that stay, and removes all others.

use hcp_core::jiff::Timestamp;
use serde_json::{Value, json};

/// The API groups with the settings of OpenShift.
const GROUPS: &str = "config.openshift.io operator.openshift.io imageregistry.operator.openshift.io \
    machineconfiguration.openshift.io security.openshift.io k8s.ovn.org operators.coreos.com \
    samples.operator.openshift.io console.openshift.io quota.openshift.io";
/// Fields whose text is a name, a state or an amount.
const TEXTS: &str = "apiVersion kind name namespace uid resourceVersion type status reason phase image nodeName \
    storageClassName volumeName claimName minAvailable maxUnavailable unhealthyPodEvictionPolicy cpu memory storage";
/// Fields that have only labels and names inside.
const LABELS: &str = "labels matchLabels matchExpressions nodeSelector tolerations finalizers";
/// Fields in which users choose the keys.
const FREE: &str = "annotations data binaryData stringData";

/// Returns `true` if a namespace belongs to OpenShift or to Kubernetes.
pub(super) fn is_platform(namespace: &str) -> bool {
    ["openshift-", "kube-"].iter().any(|start| namespace.starts_with(start))
}

/// Returns `true` if the cluster-wide objects of an API group describe OpenShift or Kubernetes, and no application.
pub(super) fn is_platform_group(group: &str) -> bool {
    is_built_in(group) || GROUPS.split(' ').any(|it| it == group)
}

fn is_built_in(group: &str) -> bool {
    !group.contains('.') || group.ends_with(".k8s.io")
}

/// Removes every text of an object that may be a secret.
pub(super) fn reduce(object: &mut Value) {
    // The scheduler says here why a pod finds no node. Other messages may repeat the output of an application.
    let is_pod = object["kind"] == "Pod" && object["apiVersion"] == "v1";
    let conditions = object.pointer("/status/conditions").filter(|_| is_pod).cloned();
    // Only Kubernetes' own types have no secrets in numbers, and in fields such as `name`.
    let group = object["apiVersion"].as_str().and_then(|it| it.split_once('/')).map(|it| it.0);
    let is_custom = !group.is_none_or(is_built_in);
    if let Some(fields) = object.as_object_mut().filter(|_| is_custom) {
        let conditions = fields.get("status").and_then(|it| it.get("conditions")).cloned();
        fields.retain(|key, _| ["apiVersion", "kind", "metadata"].contains(&key.as_str()));
        fields.extend(conditions.map(|it| ("status".to_owned(), json!({ "conditions": it }))));
    }
    keep("", object);
    if let Some(conditions) = conditions {
        object["status"]["conditions"] = conditions;
    }
}

/// Reduces the value of a field. Returns `true` if the field stays.
fn keep(key: &str, value: &mut Value) -> bool {
    let is_in = |list: &str| list.split(' ').any(|name| name == key);
    match value {
        _ if is_in(FREE) => false,
        _ if is_in(LABELS) => true,
        // Names are short. The redaction of a long text can take minutes.
        Value::String(text) => {
            is_in(TEXTS) && text.len() <= 1024 || text.parse::<Timestamp>().is_ok()
        }
        Value::Array(items) => {
            items.retain_mut(|item| keep("", item));
            !items.is_empty()
        }
        Value::Object(fields) => {
            fields.retain(|key, value| keep(key, value));
            true
        }
        _ => true,
    }
}
