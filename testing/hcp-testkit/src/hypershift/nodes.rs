//! Stand-ins for the kubelets of the hosted cluster, and for the pods of OVN on them.

use std::net::Ipv4Addr;

use kube::api::{DeleteParams, DynamicObject, ListParams};
use kube::{Client, ResourceExt as _};
use serde_json::{Value, json};

use super::instances::{Instance, SharedWorld};
use super::objects::{api, apply, condition, conditions, set_status};
use crate::hosted_etcd::node::now;

const OVN: &str = "openshift-ovn-kubernetes";

/// Registers the node of each computer that reaches this side once, keeps it ready, and renews its Lease.
pub(super) async fn heartbeat(
    hosted: &Client,
    side: Ipv4Addr,
    world: &SharedWorld,
) -> kube::Result<()> {
    let running = {
        let world = world.lock();
        let mut running = world.running.clone();
        running.retain(|_, instance| world.network.resolve(&instance.endpoint) == Some(side));
        running
    };
    let nodes = api(hosted, "", "v1", "Node").list(&ListParams::default()).await?;
    let pods = api(hosted, OVN, "v1", "Pod").list(&ListParams::default()).await?;
    for (name, instance) in &running {
        let has_registered = world.lock().registered.contains(name);
        let node = nodes.iter().find(|node| node.name_any() == *name);
        match node {
            None if has_registered => {}
            None => apply(hosted, &node_of(name, instance)).await?,
            Some(node) if condition(node, "Ready")["status"] == "True" => {}
            Some(_) => {
                let status = node_of(name, instance)["status"].take();
                set_status(&api(hosted, "", "v1", "Node"), name, status).await?;
            }
        }
        world.lock().registered.insert(name.clone());
        let lease = json!({
            "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
            "metadata": { "name": name, "namespace": "kube-node-lease" },
            "spec": { "holderIdentity": name, "renewTime": format!("{:.6}", now()) },
        });
        apply(hosted, &lease).await?;
        run_ovn(hosted, name, pods.iter().find(|pod| pod.data["spec"]["nodeName"] == *name))
            .await?;
    }
    Ok(())
}

fn node_of(name: &str, instance: &Instance) -> Value {
    let conditions = conditions([
        ("Ready", true),
        ("MemoryPressure", false),
        ("DiskPressure", false),
        ("PIDPressure", false),
    ]);
    let mut node = json!({
        "apiVersion": "v1", "kind": "Node", "metadata": { "name": name },
        "status": { "conditions": conditions, "nodeInfo": { "kubeletVersion": instance.kubelet } },
    });
    if let Some(id) = &instance.provider_id {
        node["spec"] = json!({ "providerID": id });
    }
    node
}

/// Takes the next step for the pod of OVN on a node: creates it, starts it, or finishes its deletion.
async fn run_ovn(hosted: &Client, node: &str, pod: Option<&DynamicObject>) -> kube::Result<()> {
    let pods = api(hosted, OVN, "v1", "Pod");
    match pod {
        None => create_ovn_pod(hosted, node).await,
        Some(pod) if pod.metadata.deletion_timestamp.is_some() => {
            pods.delete(&pod.name_any(), &DeleteParams::default().grace_period(0)).await.map(drop)
        }
        Some(pod) if pod.data["status"]["phase"] == "Running" => Ok(()),
        Some(pod) => {
            let status = json!({ "phase": "Running", "conditions": conditions([("Ready", true)]) });
            set_status(&pods, &pod.name_any(), status).await
        }
    }
}

async fn create_ovn_pod(hosted: &Client, node: &str) -> kube::Result<()> {
    let labels = json!({ "app": "ovnkube-node" });
    let containers = json!([{ "name": "played", "image": "played" }]);
    let template =
        json!({ "metadata": { "labels": labels }, "spec": { "containers": containers } });
    for object in [
        json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": OVN } }),
        json!({ "apiVersion": "v1", "kind": "ServiceAccount", "metadata": { "name": "default", "namespace": OVN } }),
        json!({
            "apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": { "name": "ovnkube-node", "namespace": OVN },
            "spec": { "selector": { "matchLabels": labels }, "template": template },
        }),
    ] {
        apply(hosted, &object).await?;
    }
    let set = api(hosted, OVN, "apps/v1", "DaemonSet").get("ovnkube-node").await?;
    let owner = json!({ "apiVersion": "apps/v1", "kind": "DaemonSet", "name": set.name_any(), "uid": set.uid(), "controller": true });
    let name = format!("ovnkube-node-{}", now().as_microsecond());
    let pod = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": name, "namespace": OVN, "labels": labels, "ownerReferences": [owner] },
        "spec": { "nodeName": node, "containers": containers },
    });
    apply(hosted, &pod).await
}
