//! The stand-in for the AWS provider of Cluster API.

use std::net::Ipv4Addr;

use kube::api::{DynamicObject, ListParams};
use kube::{Client, ResourceExt as _};
use serde_json::json;

use super::instances::{Instance, SharedWorld};
use super::objects::{Tenant, api, merge, set_status};

const FINALIZER: &str = "awsmachine.infrastructure.cluster.x-k8s.io";

/// Starts an instance for each new `AWSMachine`, and terminates those of deleted ones. Works only while the provider has a pod.
pub(super) async fn provide(
    client: &Client,
    tenant: Tenant,
    side: Ipv4Addr,
    world: &SharedWorld,
) -> kube::Result<()> {
    let provider =
        api(client, tenant.namespace, "apps/v1", "Deployment").get_opt("capi-provider").await?;
    if provider.is_none_or(|provider| provider.data["status"]["readyReplicas"].is_null()) {
        return Ok(());
    }
    let machines =
        api(client, tenant.namespace, "infrastructure.cluster.x-k8s.io/v1beta2", "AWSMachine");
    for machine in machines.list(&ListParams::default()).await? {
        let has_machine = machine.owner_references().iter().any(|owner| owner.kind == "Machine");
        if !has_machine || machine.annotations().contains_key("cluster.x-k8s.io/paused") {
            continue;
        }
        let name = machine.name_any();
        let known = machine.data["spec"]["instanceID"].as_str();
        let id = known
            .map_or_else(|| format!("i-{:.8}", machine.uid().unwrap_or_default()), str::to_owned);
        if machine.metadata.deletion_timestamp.is_some() {
            world.lock().terminate(&id);
            merge(&machines, &name, json!({ "metadata": { "finalizers": null } })).await?;
        } else if machine.data["status"]["ready"] != true {
            let Some(instance) = world.lock().network.instance_for(side) else { continue };
            let (kubelet, provider_id) = (kubelet_version(&machine), Some(provider_id(&id)));
            let spec = json!({ "instanceID": id, "providerID": provider_id });
            world.lock().start(&id, Instance { kubelet, provider_id, ..instance });
            merge(
                &machines,
                &name,
                json!({ "metadata": { "finalizers": [FINALIZER] }, "spec": spec }),
            )
            .await?;
            set_status(&machines, &name, json!({ "ready": true, "instanceState": "running" }))
                .await?;
        }
    }
    Ok(())
}

fn provider_id(instance: &str) -> String {
    format!("aws:///us-east-1a/{instance}")
}

/// OpenShift 4.21 contains Kubernetes 1.34, and so on.
fn kubelet_version(machine: &DynamicObject) -> String {
    let release = machine.annotations().get("hypershift.openshift.io/release-version");
    let minor = release.and_then(|version| version.split('.').nth(1)?.parse().ok());
    format!("v1.{}.0", minor.unwrap_or(21_u16) + 13)
}
