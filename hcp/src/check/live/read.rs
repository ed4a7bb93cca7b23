//! Reads objects as JSON, so that a field of a newer release cannot stop a check.

use hcp_core::list_in_pages;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, ListParams};
use kube::{Client, Error};
use serde_json::{Value, json};

/// A resource of an API server.
#[derive(Clone, Copy)]
pub(super) struct Resource {
    pub(super) group: &'static str,
    pub(super) version: &'static str,
    pub(super) kind: &'static str,
    pub(super) plural: &'static str,
}

const HYPERSHIFT: &str = "hypershift.openshift.io";
pub(super) const CLUSTERS: Resource = Resource {
    group: HYPERSHIFT,
    version: "v1beta1",
    kind: "HostedCluster",
    plural: "hostedclusters",
};
pub(super) const POOLS: Resource = Resource { kind: "NodePool", plural: "nodepools", ..CLUSTERS };
pub(super) const SECRETS: Resource = core("Secret", "secrets");
pub(super) const CONFIG_MAPS: Resource = core("ConfigMap", "configmaps");

pub(super) const fn core(kind: &'static str, plural: &'static str) -> Resource {
    Resource { group: "", version: "v1", kind, plural }
}

impl Resource {
    /// Returns `None` if the object or its kind does not exist. A cluster-scoped kind has an empty namespace.
    pub(super) async fn get(
        self,
        client: &Client,
        namespace: &str,
        name: &str,
    ) -> Result<Option<Value>, Error> {
        // The name comes from an object, and becomes a part of the URL.
        let is_letter = |letter: char| letter.is_ascii_alphanumeric();
        if !name.starts_with(is_letter) || !name.chars().all(|c| is_letter(c) || ".-".contains(c)) {
            return Ok(None);
        }
        match self.api(client, Some(namespace).filter(|name| !name.is_empty())).get(name).await {
            Ok(object) => Ok(Some(json!(object))),
            Err(error) if is_not_found(&error) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Lists the objects of a namespace or of all, and holds only what `keep` returns.
    pub(super) async fn list<T>(
        self,
        client: &Client,
        namespace: Option<&str>,
        keep: impl Fn(Value) -> Option<T>,
    ) -> Result<Vec<T>, Error> {
        let api = self.api(client, namespace);
        list_in_pages(&api, &ListParams::default(), |object| keep(json!(object))).await
    }

    fn api(self, client: &Client, namespace: Option<&str>) -> Api<DynamicObject> {
        let kind = GroupVersionKind::gvk(self.group, self.version, self.kind);
        let resource = ApiResource::from_gvk_with_plural(&kind, self.plural);
        match namespace {
            Some(namespace) => Api::namespaced_with(client.clone(), namespace, &resource),
            None => Api::all_with(client.clone(), &resource),
        }
    }
}

pub(super) fn is_not_found(error: &Error) -> bool {
    matches!(error, Error::Api(status) if status.code == 404)
}

pub(super) fn name(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

/// Returns the keys of a Secret or a ConfigMap.
pub(super) fn keys(object: &Value) -> Vec<String> {
    let maps = ["data", "stringData", "binaryData"].map(|field| object[field].as_object());
    maps.into_iter().flatten().flat_map(|map| map.keys().cloned()).collect()
}
