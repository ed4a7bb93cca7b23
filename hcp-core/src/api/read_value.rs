//! Converts JSON values to objects, without losing a field.

use kube_core::Resource;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use serde_path_to_error::Segment;

use super::read_rule::ReadRule;
use super::strict::Strict;
use super::{HostedCluster, HostedControlPlane, NodePool, v1alpha1};
use crate::printable::without_value;
use crate::{Finding, JsonPath};

/// An object, by its kind.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
#[non_exhaustive]
pub enum ApiObject {
    /// A `HostedCluster`.
    HostedCluster(Box<HostedCluster>),
    /// A `NodePool`.
    NodePool(Box<NodePool>),
    /// A `HostedControlPlane`.
    HostedControlPlane(Box<HostedControlPlane>),
    /// An object of another API group, for example a `ConfigMap`.
    Foreign(Box<Value>),
}

/// An object that cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[error("{}{finding}", place.as_ref().map_or_else(String::new, |place| format!("{place}: ")))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ReadError {
    /// The object, the place in the object, the problem and the remedy.
    pub finding: Box<Finding<ReadRule>>,
    /// The namespace of the hosted cluster that the object belongs to, if it is known.
    pub namespace: Option<String>,
    /// The name of this hosted cluster, if it is known.
    pub cluster_name: Option<String>,
    /// The file and the line, if they are known.
    pub place: Option<String>,
}

impl ReadError {
    /// Creates an error about an object that may belong to any hosted cluster.
    pub(crate) fn new(object: impl Into<String>, path: JsonPath, rule: ReadRule) -> Self {
        let finding = Box::new(Finding::refusal(path, rule).of(object));
        Self { finding, namespace: None, cluster_name: None, place: None }
    }

    /// Creates an error about this object.
    pub(super) fn about(object: &Value, finding: Finding<ReadRule>) -> Self {
        let field = |parent: &str, name| text(&object[parent], name).map(str::to_owned);
        let is_cluster = object["kind"] == "HostedCluster";
        Self {
            finding: Box::new(finding.of(describe(object))),
            namespace: field("metadata", "namespace"),
            cluster_name: if is_cluster {
                field("metadata", "name")
            } else {
                field("spec", "clusterName")
            },
            place: None,
        }
    }
}

type Read = Result<ApiObject, ReadError>;

/// Reads an object, or the items of a list, from JSON.
///
/// Each object has a result of its own. To stop at the first error, collect the results into a `Result<Vec<_>, _>`.
#[must_use]
pub fn from_json(text: &str) -> Vec<Read> {
    match serde_json::from_str(text) {
        Ok(Strict(value)) => from_value(value),
        Err(error) => vec![Err(syntax("the JSON text", error.to_string()))],
    }
}

fn syntax(object: &str, cause: String) -> ReadError {
    ReadError::new(object, JsonPath::root(), ReadRule::Syntax { cause })
}

/// Reads an object, or the items of a list, as in [`from_json`].
#[must_use]
pub fn from_value(value: Value) -> Vec<Read> {
    let is_list = text(&value, "kind").is_some_and(|kind| kind.ends_with("List"));
    match value {
        Value::Object(mut list) if is_list && list.get("items").is_some_and(is_items) => {
            let (version, kind) = (list.get("apiVersion").cloned(), item_kind(&list));
            let next = list.get("metadata").and_then(|metadata| text(metadata, "continue"));
            let incomplete = next.is_some_and(|token| !token.is_empty()).then(|| {
                let object = list["kind"].as_str().unwrap_or_default();
                Err(ReadError::new(object, JsonPath::fields("items"), ReadRule::Incomplete))
            });
            let Some(Value::Array(items)) = list.remove("items") else { return Vec::new() };
            let items = items.into_iter();
            let items = items.map(|item| with_kind(item, version.as_ref(), kind.as_deref()));
            items.flat_map(from_value).chain(incomplete).collect()
        }
        object => vec![one(object)],
    }
}

/// Go writes `null` for an empty list.
fn is_items(value: &Value) -> bool {
    value.is_array() || value.is_null()
}

/// Returns the kind of the items of a typed list. The items need not repeat it.
fn item_kind(list: &Map<String, Value>) -> Option<String> {
    let kind = list.get("kind")?.as_str()?.strip_suffix("List")?;
    (!kind.is_empty()).then(|| kind.to_owned())
}

fn with_kind(mut item: Value, version: Option<&Value>, kind: Option<&str>) -> Value {
    if let (Value::Object(object), Some(version), Some(kind)) = (&mut item, version, kind) {
        object.entry("apiVersion").or_insert_with(|| version.clone());
        object.entry("kind").or_insert_with(|| kind.into());
    }
    item
}

pub(super) fn one(mut value: Value) -> Read {
    let (Some(api_version), Some(kind)) = (text(&value, "apiVersion"), text(&value, "kind")) else {
        return Err(ReadError::about(
            &value,
            Finding::refusal(JsonPath::root(), ReadRule::NotAnObject),
        ));
    };
    let Some(version) = api_version.strip_prefix("hypershift.openshift.io/") else {
        return Ok(ApiObject::Foreign(Box::new(value)));
    };
    let (version, kind) = (version.to_owned(), kind.to_owned());
    let mapped = match &*version {
        "v1alpha1" => v1alpha1::to_v1beta1(&kind, &mut value),
        _ => Ok(()),
    };
    mapped
        .and_then(|()| match (&*version, &*kind) {
            ("v1alpha1" | "v1beta1", "HostedCluster") => {
                typed(&value).map(ApiObject::HostedCluster)
            }
            ("v1alpha1" | "v1beta1", "NodePool") => typed(&value).map(ApiObject::NodePool),
            ("v1alpha1" | "v1beta1", "HostedControlPlane") => {
                typed(&value).map(ApiObject::HostedControlPlane)
            }
            _ => {
                let api_version = format!("hypershift.openshift.io/{version}");
                let rule = ReadRule::UnknownKind { api_version, kind };
                Err(Finding::refusal(JsonPath::fields("kind"), rule))
            }
        })
        .map_err(|finding| ReadError::about(&value, finding))
}

/// Converts the object, and makes sure that no field is lost.
fn typed<K>(value: &Value) -> Result<Box<K>, Finding<ReadRule>>
where
    K: DeserializeOwned + Resource,
{
    let roots = ["apiVersion", "kind", "metadata", "spec", "status"];
    let mut keys = value.as_object().into_iter().flat_map(Map::keys);
    if let Some(unknown) = keys.find(|key| !roots.contains(&key.as_str())) {
        return Err(Finding::refusal(JsonPath::fields(unknown), ReadRule::UnknownField));
    }
    let object: K = convert(value)?;
    let kept = object.meta().serialize(serde_json::value::Serializer).unwrap_or_default();
    match lost(&value["metadata"], &kept, &JsonPath::fields("metadata")) {
        Some(path) => Err(Finding::refusal(path, ReadRule::UnknownField)),
        None => Ok(Box::new(object)),
    }
}

pub(super) fn convert<K: DeserializeOwned>(value: &Value) -> Result<K, Finding<ReadRule>> {
    serde_path_to_error::deserialize(value).map_err(|error| {
        let cause = without_value(&error.inner().to_string());
        let remedy = if cause.starts_with("missing field") {
            "add the field"
        } else if cause.contains("expected a string") {
            "put the value in quotes"
        } else {
            "correct the value"
        };
        Finding::refusal(json_path(error.path()), ReadRule::Value { cause, remedy })
    })
}

/// Returns the first field of `before` that is not in `after`. `null`s do not count.
fn lost(before: &Value, after: &Value, path: &JsonPath) -> Option<JsonPath> {
    if let (Value::Array(before), Value::Array(after)) = (before, after) {
        let mut pairs = before.iter().zip(after).enumerate();
        return pairs.find_map(|(index, (before, after))| lost(before, after, &path.index(index)));
    }
    let (Value::Object(before), Value::Object(after)) = (before, after) else { return None };
    before.iter().filter(|(_, value)| !value.is_null()).find_map(|(key, value)| {
        let path = path.field(key);
        match after.get(key) {
            Some(after) => lost(value, after, &path),
            None => (value.as_object().is_none_or(|object| !object.is_empty())).then_some(path),
        }
    })
}

fn json_path(path: &serde_path_to_error::Path) -> JsonPath {
    path.iter().fold(JsonPath::root(), |path, segment| match segment {
        Segment::Seq { index } => path.index(*index),
        Segment::Map { key } if key.contains(['.', '/']) => path.key(key),
        Segment::Map { key } => path.field(key),
        Segment::Enum { variant } => path.field(variant),
        Segment::Unknown => path,
    })
}

fn text<'a>(value: &'a Value, field: &str) -> Option<&'a str> {
    value.get(field)?.as_str()
}

/// Returns a name such as `HostedCluster clusters/prod`.
fn describe(value: &Value) -> String {
    let kind = text(value, "kind").unwrap_or("object");
    let metadata = value.get("metadata");
    let part = |field| metadata.and_then(|metadata| text(metadata, field));
    match (part("namespace"), part("name")) {
        (Some(namespace), Some(name)) => format!("{kind} {namespace}/{name}"),
        (None, Some(name)) => format!("{kind} {name}"),
        (_, None) => format!("{kind} without a name"),
    }
}
