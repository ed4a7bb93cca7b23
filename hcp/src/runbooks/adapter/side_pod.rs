//! Helper pods that run a script in the image of etcd.

use k8s_openapi::api::core::v1::{ContainerStateTerminated, Pod};
use kube::api::{DeleteParams, DynamicObject};
use serde_json::{Value, json};

use super::connection::Connection;
use super::script::{list, script_container, script_volumes};
use crate::runbooks::error::Fault;
use crate::runbooks::view::workloads::ETCD;

/// Returns a pod with the image, the certificates and the nodes of etcd, but without its data and its place in the cluster.
pub(super) fn like_etcd(
    set: &DynamicObject,
    mut metadata: Value,
    app: &str,
    script: &str,
) -> Option<Value> {
    let template = &set.data["spec"]["template"];
    // With the label of the members, the pod would join their Services and their disruption budget.
    metadata["labels"] = template["metadata"]["labels"].clone();
    metadata["labels"]["app"] = app.into();
    // OpenShift would give the pod of an administrator other constraints than those of a StatefulSet.
    metadata["annotations"]["openshift.io/required-scc"] = "restricted-v2".into();

    let mut container = script_container(set, script)?;
    container["name"] = ETCD.into();
    container["resources"]["requests"] = json!({ "cpu": "10m", "memory": "50Mi" });
    let variables = container["env"].as_array_mut()?;
    variables.retain(|variable| {
        variable["name"].as_str().is_some_and(|name| !name.starts_with("ETCD_"))
    });

    let claims = set.data["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten();
    let scratch = claims.map(|claim| json!({ "name": claim["metadata"]["name"], "emptyDir": {} }));
    let mut spec = template["spec"].clone();
    spec["volumes"] =
        list(set, "volumes").into_iter().chain(scratch).chain(script_volumes(app)).collect();
    spec["containers"] = json!([container]);
    spec["initContainers"] = json!([]);
    spec["restartPolicy"] = "Never".into();
    // Each zone has a member already.
    if let Some(affinity) = spec.get_mut("affinity").and_then(Value::as_object_mut) {
        affinity.remove("podAntiAffinity");
    }
    Some(json!({ "apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec }))
}

pub(super) async fn delete(at: Connection<'_>, name: &str) -> Result<(), Fault> {
    match at.typed::<Pod>().delete(name, &DeleteParams::default().grace_period(0)).await {
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
        deleted => deleted.map(drop).map_err(Fault::api(format!("delete pod {name}"))),
    }
}

pub(super) fn phase(pod: &Pod) -> &str {
    pod.status.as_ref().and_then(|status| status.phase.as_deref()).unwrap_or_default()
}

pub(super) fn exit(pod: &Pod) -> Option<&ContainerStateTerminated> {
    pod.status.as_ref()?.container_statuses.as_ref()?.first()?.state.as_ref()?.terminated.as_ref()
}

/// Returns the line that says why a pod has failed.
pub(super) fn last_words(pod: &Pod) -> String {
    // The kubelet writes here why it has evicted the pod.
    let eviction = pod.status.as_ref().and_then(|status| status.message.as_deref());
    let mut lines =
        eviction.or_else(|| exit(pod)?.message.as_deref()).unwrap_or_default().trim().lines();
    // `curl` adds paragraphs of advice after the line with the cause.
    let cause =
        lines.clone().rfind(|line| line.starts_with("curl: (")).or_else(|| lines.next_back());
    cause.unwrap_or("it printed nothing").to_owned()
}
