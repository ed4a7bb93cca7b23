//! Objects with an OAuth configuration, and the objects that it refers to.

use serde_json::{Map, Value};

use super::namespaces::{Namespaces, is_reference};
use super::references::References;
use super::types::OAuthSpec;
use crate::path::JsonPath;
use crate::printable::without_value;

/// An object with an OAuth configuration.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct OAuthDocument {
    /// `HostedCluster`, `HostedControlPlane` or `OAuth`.
    pub kind: String,
    /// `metadata.name`, or an empty string.
    pub name: String,
    /// The place of the configuration in the object. Use it as [`Policy::at`](super::Policy::at).
    pub at: JsonPath,
    /// The configuration. Without one, only `kubeadmin` can log in.
    pub spec: Option<OAuthSpec>,
    /// The Secrets and ConfigMaps in the namespace of the object. `None` if the input has no Secret and no ConfigMap at all.
    pub references: Option<References>,
}

/// Objects that cannot be read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OAuthDocumentError {
    /// The text is not valid YAML.
    #[error("the text is not valid YAML")]
    Yaml(#[source] Box<dyn std::error::Error + Send + Sync>),
    /// Objects of this kind have no OAuth configuration.
    #[error(
        "an object of kind \"{0}\" has no OAuth configuration; use a HostedCluster, a HostedControlPlane or an OAuth"
    )]
    Kind(String),
    /// A field has the wrong type.
    #[error("{place} has the wrong type")]
    Type {
        /// The place of the field.
        place: JsonPath,
        /// The cause.
        #[source]
        source: serde_json::Error,
    },
}

impl OAuthDocument {
    /// Reads objects, and the items of lists. Keeps only the names and keys of Secrets and ConfigMaps. Ignores objects of other kinds.
    ///
    /// Each document gets a copy of the references of its namespace. For a fleet, use `check_input`.
    ///
    /// # Errors
    ///
    /// Returns an error if all objects are of other kinds, or if a field has the wrong type.
    pub fn list_from_json(values: &[Value]) -> Result<Vec<Self>, OAuthDocumentError> {
        let objects: Vec<_> = values.iter().flat_map(items).collect();
        let (mut documents, mut other) = (Vec::new(), None);
        let mut namespaces = Namespaces::default();
        for value in objects.iter().filter(|value| is_reference(kind(value))) {
            namespaces.add(value);
        }
        for value in &objects {
            match Self::from_json(value) {
                Err(OAuthDocumentError::Kind(kind)) if is_reference(&kind) => {}
                Err(error @ OAuthDocumentError::Kind(_)) => other = Some(error),
                document => {
                    let references = namespaces
                        .visible_to(kind(value), value["metadata"]["namespace"].as_str())
                        .cloned();
                    documents.push(Self { references, ..document? });
                }
            }
        }
        other.filter(|_| documents.is_empty()).map_or(Ok(documents), Err)
    }

    /// Reads the documents of a YAML text.
    ///
    /// # Errors
    ///
    /// Returns an error if the text is not valid YAML, or if [`Self::list_from_json`] returns one.
    #[cfg(feature = "yaml")]
    pub fn list_from_yaml(text: &str) -> Result<Vec<Self>, OAuthDocumentError> {
        let values: Vec<Value> = crate::input::Input::from_text(text)
            .objects()
            .map(|object| object?.to_json())
            .collect::<Result<_, _>>()
            .map_err(|error| OAuthDocumentError::Yaml(Box::new(error)))?;
        Self::list_from_json(&values)
    }

    /// Reads an object, without its references.
    fn from_json(value: &Value) -> Result<Self, OAuthDocumentError> {
        let text = |pointer: &str| {
            value.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned()
        };
        let kind = text("/kind");
        let (pointer, at) = match kind.as_str() {
            "HostedCluster" | "HostedControlPlane" => {
                ("/spec/configuration/oauth", "spec.configuration.oauth")
            }
            "OAuth" => ("/spec", "spec"),
            _ => return Err(OAuthDocumentError::Kind(kind)),
        };
        let at = JsonPath::fields(at);
        let found = value.pointer(pointer).filter(|value| !value.is_null());
        let spec = match found {
            Some(value) => Some(read(value, &at)?),
            None => None,
        };
        Ok(Self { kind, name: text("/metadata/name"), at, spec, references: None })
    }
}

fn kind(value: &Value) -> &str {
    value["kind"].as_str().unwrap_or_default()
}

/// Returns the items of a list, or the object itself.
fn items(value: &Value) -> Vec<&Value> {
    let items = value.get("items").and_then(Value::as_array);
    items.map_or_else(|| vec![value], |items| items.iter().flat_map(self::items).collect())
}

pub(super) fn read(value: &Value, at: &JsonPath) -> Result<OAuthSpec, OAuthDocumentError> {
    serde_json::from_value(value.clone()).map_err(|source| {
        let place = failing(value, &|inner| inner, at.clone());
        let source = serde::de::Error::custom(without_value(&source.to_string()));
        OAuthDocumentError::Type { place, source }
    })
}

/// Returns the innermost value that causes an error. `wrap` adds the surrounding objects.
fn failing(value: &Value, wrap: &dyn Fn(Value) -> Value, at: JsonPath) -> JsonPath {
    let fails = |value: &Value| serde_json::from_value::<OAuthSpec>(wrap(value.clone())).is_err();
    match value {
        Value::Object(fields) => {
            for (name, child) in fields {
                let around = |inner| Value::Object(Map::from_iter([(name.clone(), inner)]));
                if fails(&around(child.clone())) {
                    return failing(child, &|inner| wrap(around(inner)), at.field(name));
                }
            }
        }
        Value::Array(items) => {
            for (index, child) in items.iter().enumerate() {
                let around = |inner| Value::Array(vec![inner]);
                if fails(&around(child.clone())) {
                    return failing(child, &|inner| wrap(around(inner)), at.index(index));
                }
            }
        }
        _ => {}
    }
    at
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_place_of_a_wrong_type_is_named() {
        let cluster = |oauth: Value| json!({"kind": "HostedCluster", "metadata": {"name": "a"}, "spec": {"configuration": {"oauth": oauth}}});
        for (oauth, place) in [
            (
                json!({"tokenConfig": {"accessTokenMaxAgeSeconds": "1"}}),
                ".tokenConfig.accessTokenMaxAgeSeconds",
            ),
            (
                json!({"identityProviders": [{"name": "a"}, {"ldap": {"attributes": {"id": ["dn", 1]}}}]}),
                ".identityProviders[1].ldap.attributes.id[1]",
            ),
            (json!({"identityProviders": {}}), ".identityProviders"),
            (json!({"identityProviders": [null]}), ".identityProviders[0]"),
            (json!([]), ""),
        ] {
            let error = OAuthDocument::from_json(&cluster(oauth)).unwrap_err();
            let wanted = format!("spec.configuration.oauth{place} has the wrong type");
            assert_eq!(error.to_string(), wanted);
        }
    }

    #[test]
    fn only_secrets_of_the_same_namespace_are_found() {
        let object = |kind: &str, name: &str, namespace: Option<&str>| json!({"kind": kind, "metadata": {"name": name, "namespace": namespace}});
        for (kind, home, namespace, is_found) in [
            ("HostedCluster", Some("one"), Some("one"), true),
            ("HostedCluster", Some("one"), None, true),
            ("HostedCluster", None, Some("one"), true),
            // The namespace of another cluster in the input.
            ("HostedCluster", Some("one"), Some("two"), false),
            ("HostedCluster", Some("one"), Some("openshift-config"), false),
            ("OAuth", None, Some("openshift-config"), true),
        ] {
            let objects = [
                object("Secret", "users", namespace),
                object(kind, "a", home),
                object("HostedCluster", "b", Some("two")),
            ];
            let documents = OAuthDocument::list_from_json(&objects).unwrap();
            let references = documents[0].references.as_ref().unwrap();
            let found = references.secrets.contains_key("users");
            assert_eq!(found, is_found, "{kind} in {home:?}, Secret in {namespace:?}");
        }
    }

    #[test]
    fn objects_are_told_by_their_kind_and_only_keys_of_secrets_are_kept() {
        let documents = OAuthDocument::list_from_json(&[
            json!({"kind": "OAuth", "metadata": {"name": "cluster"}, "spec": {"tokenConfig": {}}}),
            json!({"kind": "List", "items": [{"kind": "NodePool"}, {"kind": "HostedCluster", "spec": {}}]}),
            json!({"kind": "Secret", "metadata": {"name": "s"}, "data": {"a": "aHVudGVyMg=="}, "stringData": {"b": "hunter2"}}),
            json!({"kind": "ConfigMap", "metadata": {"name": "c"}, "binaryData": {"d": ""}}),
        ])
        .unwrap();
        assert_eq!(documents[0].at, JsonPath::fields("spec"));
        assert_eq!(documents[1].spec, None);
        let references =
            References::default().with_secret("s", ["a", "b"]).with_config_map("c", ["d"]);
        assert_eq!(documents[1].references, Some(references));
        assert!(!format!("{documents:?}").contains("hunter2"));
        let error = OAuthDocument::list_from_json(&[json!({"kind": "Pod"})]).unwrap_err();
        assert!(matches!(error, OAuthDocumentError::Kind(kind) if kind == "Pod"));
    }
}
