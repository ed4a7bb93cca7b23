//! Finds the versions in which a management cluster serves Cluster API and its providers.

use ::kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind};
use ::kube::error::DiscoveryError;
use ::kube::{Client, discovery};
use serde_json::Value;

pub(super) const V1BETA1: &str = "cluster.x-k8s.io/v1beta1";
pub(super) const V1BETA2: &str = "cluster.x-k8s.io/v1beta2";

/// Returns the served versions of Cluster API that this crate can read, oldest first.
pub(super) async fn served(client: &Client) -> ::kube::Result<Vec<&'static str>> {
    let groups = client.list_api_groups().await?.groups;
    let versions = groups.iter().flat_map(|group| &group.versions);
    let is_served = |known: &&str| versions.clone().any(|version| version.group_version == *known);
    Ok([V1BETA1, V1BETA2].into_iter().filter(is_served).collect())
}

/// Returns the API group of a reference.
pub(super) fn group_of(reference: &Value) -> Option<&str> {
    reference["apiGroup"].as_str().or_else(|| reference["apiVersion"].as_str()?.split('/').next())
}

/// Returns the `apiVersion` of a referenced object. In `v1beta2`, a reference has only the group, which providers share.
pub(super) async fn of_reference(client: &Client, reference: &Value) -> ::kube::Result<String> {
    if let Some(version) = reference["apiVersion"].as_str() {
        return Ok(version.to_owned());
    }
    let kind = reference["kind"].as_str().unwrap_or_default();
    let group = discovery::group(client, group_of(reference).unwrap_or_default()).await?;
    let found =
        group.resources_by_stability().into_iter().find(|(resource, _)| resource.kind == kind);
    let missing = || ::kube::Error::Discovery(DiscoveryError::MissingKind(kind.to_owned()));
    Ok(found.ok_or_else(missing)?.0.api_version)
}

pub(super) fn objects(
    client: &Client,
    namespace: &str,
    api_version: &str,
    kind: &str,
) -> Api<DynamicObject> {
    let (group, version) = api_version.split_once('/').unwrap_or_default();
    // Cluster API demands this plural of every provider.
    let resource = ApiResource::from_gvk(&GroupVersionKind::gvk(group, version, kind));
    Api::namespaced_with(client.clone(), namespace, &resource)
}
