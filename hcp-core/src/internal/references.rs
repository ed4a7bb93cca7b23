//! The Secrets and ConfigMaps without which the kubelet starts no pod of a template.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use futures_util::future::join_all;
use kube::Client;
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind};
use serde_json::Value;

use super::placement::items;

/// The needed keys, by the kind and the name of their object.
type Needs<'a> = BTreeMap<(&'static str, &'a str), BTreeSet<&'a str>>;

/// An object or a key that a template needs, and that does not exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MissingReference {
    pub kind: &'static str,
    pub name: String,
    /// `None` if the whole object is missing.
    pub key: Option<String>,
}

impl MissingReference {
    pub const REMEDY: &str = "create the missing object or key again; the running pods still have the content in their \
         mounted files or environment variables";
}

/// Returns the missing references of a pod's `spec`, and an error for each object that cannot be read.
pub async fn missing(
    client: &Client,
    namespace: &str,
    spec: &Value,
) -> Vec<kube::Result<MissingReference>> {
    let mut checks = Vec::new();
    for ((kind, name), keys) in needs(spec) {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("", "v1", kind));
        let objects = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &resource);
        checks.push(async move {
            let missing = |key| MissingReference { kind, name: name.to_owned(), key };
            let Some(object) = objects.get_opt(name).await? else { return Ok(Some(missing(None))) };
            let lacks = |key: &&str| {
                ["data", "binaryData"].iter().all(|part| object.data[part][key].is_null())
            };
            Ok(keys.into_iter().find(lacks).map(|key| missing(Some(key.to_owned()))))
        });
    }
    join_all(checks).await.into_iter().filter_map(Result::transpose).collect()
}

/// A pod starts without its `imagePullSecrets`, so these are not needed.
fn needs(spec: &Value) -> Needs<'_> {
    let mut sources = Vec::new();
    for volume in items(&spec["volumes"]) {
        sources.push(volume);
        sources.extend(items(&volume["projected"]["sources"]));
    }
    for container in items(&spec["initContainers"]).iter().chain(items(&spec["containers"])) {
        sources.extend(items(&container["envFrom"]));
        sources.extend(items(&container["env"]).iter().map(|variable| &variable["valueFrom"]));
    }
    let mut needs = Needs::new();
    for (field, reference) in sources.into_iter().filter_map(Value::as_object).flatten() {
        let kind = match field.as_str() {
            "secret" | "secretRef" | "secretKeyRef" => "Secret",
            "configMap" | "configMapRef" | "configMapKeyRef" => "ConfigMap",
            _ => continue,
        };
        let name = reference["name"].as_str().or_else(|| reference["secretName"].as_str());
        if let Some(name) = name.filter(|_| reference["optional"] != true) {
            let keyed = items(&reference["items"]).iter().chain([reference]);
            needs
                .entry((kind, name))
                .or_default()
                .extend(keyed.filter_map(|item| item["key"].as_str()));
        }
    }
    needs
}

impl fmt::Display for MissingReference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = self.name.escape_debug();
        match &self.key {
            Some(key) => write!(f, "{} {name} lacks the key {}", self.kind, key.escape_debug()),
            None => write!(f, "{} {name} does not exist", self.kind),
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_reference_counts_unless_it_is_optional() {
        let spec = serde_json::json!({
            "imagePullSecrets": [{ "name": "pull" }],
            "volumes": [
                { "name": "a", "secret": { "secretName": "tls", "items": [{ "key": "ca" }] } },
                { "name": "b", "configMap": { "name": "spare", "optional": true } },
                { "name": "c", "projected": { "sources": [{ "configMap": { "name": "trust" } }] } },
            ],
            "initContainers": [{ "envFrom": [{ "configMapRef": { "name": "flags" } }] }],
            "containers": [{ "env": [
                { "name": "PLAIN", "value": "1" },
                { "name": "KEY", "valueFrom": { "secretKeyRef": { "name": "tls", "key": "key" } } },
            ] }],
        });
        let expected = [
            (("ConfigMap", "flags"), [].into()),
            (("ConfigMap", "trust"), [].into()),
            (("Secret", "tls"), ["ca", "key"].into()),
        ];
        assert_eq!(super::needs(&spec), expected.into());
    }
}
