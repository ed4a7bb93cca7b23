//! Helper pods that run a script in the image of etcd.

use k8s_openapi::api::core::v1::{ContainerStateTerminated, Pod};
use kube::ResourceExt as _;
use kube::api::{DeleteParams, DynamicObject};
use serde_json::{Value, json};

use super::connection::Connection;
use super::script::{list, script_container, script_volumes};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::location::JOURNAL_LEASE;
use crate::runbooks::data::view::object::items;
use crate::runbooks::data::view::workloads::ETCD;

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

/// Gives a pod of [`like_etcd`] the volume of a member. A volume can be mounted twice, but only on one node.
pub(super) async fn mount_volume(
    connection: Connection<'_>,
    pod: &mut Value,
    member: &str,
) -> Result<(), Fault> {
    let spec = &mut pod["spec"];
    let running = connection.in_plane("v1", "Pod").get(member).await?;
    if let Some(node) = running.as_ref().and_then(|pod| pod.data["spec"]["nodeName"].as_str()) {
        // Unlike `nodeName`, this lets the scheduler make room on a full node.
        let name = json!({ "key": "metadata.name", "operator": "In", "values": [node] });
        let terms = json!({ "nodeSelectorTerms": [{ "matchFields": [name] }] });
        spec["affinity"] =
            json!({ "nodeAffinity": { "requiredDuringSchedulingIgnoredDuringExecution": terms } });
    }
    // The node may be cordoned.
    let any = json!({ "operator": "Exists", "effect": "NoSchedule" });
    spec["tolerations"] = items(&spec["tolerations"]).iter().cloned().chain([any]).collect();
    spec["topologySpreadConstraints"] = json!([]);
    for volume in named(&mut spec["volumes"], "data") {
        *volume = json!({ "name": "data", "persistentVolumeClaim": { "claimName": format!("data-{member}") } });
    }
    Ok(())
}

pub(super) fn named<'a>(list: &'a mut Value, name: &'a str) -> impl Iterator<Item = &'a mut Value> {
    list.as_array_mut().into_iter().flatten().filter(move |item| item["name"] == name)
}

/// Returns the run's Lease as an owner. If this process is killed, Kubernetes deletes a helper with the Lease.
pub(super) async fn owners(connection: Connection<'_>) -> Result<Value, Fault> {
    let leases = connection.leases();
    let owner = leases.get(JOURNAL_LEASE).await?.map(|lease| {
        json!({ "apiVersion": leases.collection.resource.api_version, "kind": "Lease", "name": JOURNAL_LEASE, "uid": lease.uid() })
    });
    Ok(owner.into_iter().collect())
}

pub(super) async fn delete(connection: Connection<'_>, name: &str) -> Result<(), Fault> {
    delete_within(connection, name, Some(0)).await
}

/// Deletes a pod with this grace period in seconds, or else with its own.
pub(super) async fn delete_within(
    connection: Connection<'_>,
    name: &str,
    grace_period_seconds: Option<u32>,
) -> Result<(), Fault> {
    let options = DeleteParams { grace_period_seconds, ..DeleteParams::default() };
    match connection.typed::<Pod>().delete(name, &options).await {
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
