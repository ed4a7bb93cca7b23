//! Stand-ins for the Assisted Service and for Metal3. They follow the source of both, and log all harm to a host.

use std::net::Ipv4Addr;

use kube::api::{DeleteParams, DynamicObject, ListParams};
use kube::{Client, ResourceExt as _};
use serde_json::json;

use super::instances::SharedWorld;
use super::objects::{CONTROL_PLANE, api, conditions, hold, merge, set_status};
use super::platform::{ASSISTED, HIVE, METAL};

const HOSTS: &str = "hosts";
const STATE: &str = "agent.agent-install.openshift.io/state";
const SKIP_CLEANUP: &str = "agent.agent-install.openshift.io/skip-spoke-cleanup";
const INSTALLED: &str = "added-to-existing-cluster";
const FREE: &str = "known-unbound";
const SAVED_STATUS: &str = "baremetalhost.metal3.io/status";

pub(super) async fn assisted_service(
    client: &Client,
    side: Ipv4Addr,
    world: &SharedWorld,
) -> kube::Result<()> {
    let all = ListParams::default();
    let agents = api(client, HOSTS, ASSISTED, "Agent");
    let deployments = api(client, CONTROL_PLANE, HIVE, "ClusterDeployment").list(&all).await?;
    for deployment in &deployments {
        if deployment.metadata.deletion_timestamp.is_some() {
            for agent in agents.list(&all).await?.iter().filter(|agent| is_bound(agent)) {
                if deployment.data["spec"]["preserveOnDelete"] == true {
                    agents.delete(&agent.name_any(), &DeleteParams::default()).await?;
                } else {
                    let unbound = json!({ "spec": { "clusterDeploymentName": null } });
                    merge(&agents, &agent.name_any(), unbound).await?;
                }
            }
        }
        hold(client, HIVE, "ClusterDeployment", deployment).await?;
    }
    let has_environment = api(client, HOSTS, ASSISTED, "InfraEnv").get_opt("rack").await?.is_some();
    for agent in agents.list(&all).await? {
        hold(client, ASSISTED, "Agent", &agent).await?;
        if agent.metadata.deletion_timestamp.is_some() {
            if is_bound(&agent) && !agent.annotations().contains_key(SKIP_CLEANUP) {
                world.lock().terminate(host_name(&agent));
            }
        } else if has_environment && !(is_bound(&agent) && deployments.items.is_empty()) {
            look_after(client, &agent, side, world).await?;
        }
    }
    Ok(())
}

/// Installs a host that is bound, and wipes one that is not. Only the annotation says that a host is installed.
async fn look_after(
    client: &Client,
    agent: &DynamicObject,
    side: Ipv4Addr,
    world: &SharedWorld,
) -> kube::Result<()> {
    let (name, is_bound) = (host_name(agent), is_bound(agent));
    let state = if is_bound { INSTALLED } else { FREE };
    let agents = api(client, HOSTS, ASSISTED, "Agent");
    if agent.annotations().get(STATE).is_none_or(|saved| saved != state) {
        let Some(instance) = world.lock().network.instance_for(side) else { return Ok(()) };
        merge(
            &agents,
            &agent.name_any(),
            json!({ "metadata": { "annotations": { STATE: state } } }),
        )
        .await?;
        let mut world = world.lock();
        world.terminate(name);
        if is_bound {
            world.start(name, instance);
        }
    }
    if agent.data["status"]["debugInfo"]["state"] == state {
        return Ok(());
    }
    let conditions = conditions([
        ("SpecSynced", true),
        ("Connected", true),
        ("Validated", true),
        ("RequirementsMet", true),
        ("Bound", is_bound),
        ("Installed", is_bound),
    ]);
    let report = json!({ "debugInfo": { "state": state }, "inventory": { "hostname": name }, "conditions": conditions });
    set_status(&agents, &agent.name_any(), report).await
}

/// Provisions a host that brings no status, and wipes one that is deleted while it is attached.
pub(super) async fn metal(client: &Client, world: &SharedWorld) -> kube::Result<()> {
    let hosts = api(client, HOSTS, METAL, "BareMetalHost");
    for host in hosts.list(&ListParams::default()).await? {
        let name = host.name_any();
        let is_detached = host.annotations().contains_key("baremetalhost.metal3.io/detached");
        let state = if is_detached { "detached" } else { "OK" };
        let is_new = host.data["status"].is_null();
        let is_deleted = host.metadata.deletion_timestamp.is_some();
        if (is_new && !host.annotations().contains_key(SAVED_STATUS))
            || (is_deleted && !is_detached)
        {
            world.lock().terminate(&name);
        }
        hold(client, METAL, "BareMetalHost", &host).await?;
        if !is_deleted && host.data["status"]["operationalStatus"] != state {
            let report =
                json!({ "operationalStatus": state, "provisioning": { "state": "provisioned" } });
            set_status(&hosts, &name, report).await?;
            merge(&hosts, &name, json!({ "metadata": { "annotations": { SAVED_STATUS: null } } }))
                .await?;
        }
    }
    Ok(())
}

fn is_bound(agent: &DynamicObject) -> bool {
    agent.data["spec"]["clusterDeploymentName"].is_object()
}

fn host_name(agent: &DynamicObject) -> &str {
    agent.data["spec"]["hostname"].as_str().unwrap_or_default()
}
