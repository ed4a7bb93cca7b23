//! Reads the objects that the deletion of a cluster has left so far.

use std::collections::BTreeMap;

use hcp_core::api::HostedCluster;
use kube::Client;
use kube::api::{ApiResource, ListParams};
use kube::core::GroupVersion;
use serde_json::{Value, json};

use super::objects::{resource, values};
use crate::readers::Error;

/// The groups whose objects HyperShift waits for before it deletes the namespace.
const GROUPS: [&str; 4] = [
    "cluster.x-k8s.io",
    "infrastructure.cluster.x-k8s.io",
    "capi-provider.agent-install.openshift.io",
    "hypershift.openshift.io",
];
/// The kinds of all platforms. Those of one platform have its name.
const KINDS: [&str; 5] =
    ["Cluster", "MachineDeployment", "MachineSet", "Machine", "HostedControlPlane"];
const ENDINGS: [&str; 6] = [
    "machine",
    "cluster",
    "server",
    "endpointservice",
    "privatelinkservice",
    "privateserviceconnect",
];
/// The built-in kinds that can hold the namespace.
const BUILT_IN: [(&str, &str); 4] =
    [("v1", "Pod"), ("v1", "Service"), ("v1", "PersistentVolumeClaim"), ("apps/v1", "Deployment")];

/// Returns the control-plane namespace, and those of its objects that are being deleted.
pub(super) async fn read(
    client: &Client,
    cluster: &HostedCluster,
    namespace: &str,
) -> Result<Vec<Value>, Error> {
    let named = ListParams::default().fields(&format!("metadata.name={namespace}"));
    let mut found = values(client, None, &resource("v1", "Namespace"), &named).await?;
    let mut objects = Vec::new();
    if found.iter().any(is_deleted) {
        for (api_version, kind) in BUILT_IN {
            objects.extend(all(client, namespace, &resource(api_version, kind)).await?);
        }
    }
    let platform = json!(cluster.spec.platform.kind).as_str().unwrap_or_default().to_lowercase();
    let served = client.list_api_groups().await?;
    for group in served.groups.iter().filter(|group| GROUPS.contains(&group.name.as_str())) {
        let versions: Vec<_> =
            group.versions.iter().map(|version| &*version.group_version).collect();
        objects.extend(Box::pin(of_group(client, namespace, &versions, &platform)).await?);
    }
    for mut object in objects.into_iter().filter(is_deleted) {
        // The spec of a pod may have secrets.
        object["spec"].take();
        found.push(object);
    }
    Ok(found)
}

/// Reads each kind in the first version that works. While the HyperShift operator is down, nothing
/// converts, and only the stored version can be read.
async fn of_group(
    client: &Client,
    namespace: &str,
    versions: &[&str],
    platform: &str,
) -> Result<Vec<Value>, Error> {
    let mut results = BTreeMap::new();
    for version in versions {
        let group_version: GroupVersion = version.parse()?;
        for listed in client.list_api_group_resources(version).await?.resources {
            let is_read = matches!(results.get(&listed.kind), Some(Ok(_)));
            if listed.namespaced
                && !listed.name.contains('/')
                && !is_read
                && matters(&listed.kind, platform)
            {
                let kind = group_version.clone().with_kind(&listed.kind);
                let resource = ApiResource::from_gvk_with_plural(&kind, &listed.name);
                results.insert(listed.kind, all(client, namespace, &resource).await);
            }
        }
    }
    Ok(results.into_values().collect::<Result<Vec<_>, _>>()?.concat())
}

/// Returns `true` if a resource of a dump, such as `awsmachines`, can hold a deletion on any platform.
pub(crate) fn can_hold(group: &str, resource: &str) -> bool {
    let singular = resource.strip_suffix('s').unwrap_or(resource);
    let is = |kind: &str| kind.eq_ignore_ascii_case(singular);
    BUILT_IN.iter().any(|(_, kind)| is(kind))
        || GROUPS.contains(&group)
            && (KINDS.into_iter().any(is) || ENDINGS.iter().any(|end| singular.ends_with(end)))
}

fn matters(kind: &str, platform: &str) -> bool {
    let lower = kind.to_lowercase();
    let rest = lower.strip_prefix("ibm").unwrap_or(&lower).strip_prefix(platform);
    KINDS.contains(&kind) || rest.is_some_and(|rest| ENDINGS.contains(&rest))
}

async fn all(client: &Client, namespace: &str, resource: &ApiResource) -> kube::Result<Vec<Value>> {
    values(client, Some(namespace), resource, &ListParams::default()).await
}

fn is_deleted(object: &Value) -> bool {
    object["metadata"]["deletionTimestamp"].is_string()
}
