//! Converts objects of `v1alpha1`, which `HyperShift` served before 4.18, to `v1beta1`.

use serde_json::{Map, Value, json};

use super::read_rule::ReadRule;
use crate::{Finding, JsonPath};

type Mapped = Result<(), Finding<ReadRule>>;

/// The conversion of a value.
enum Shape {
    Same,
    /// `10.0.0.0/16` becomes `[{ cidr: 10.0.0.0/16 }]`.
    Network,
}

use Shape::{Network, Same};

/// Old paths below `spec`, new ones, and how the value changes.
const CLUSTER_FIELDS: &[(&str, &str, Shape)] = &[
    ("networking.machineCIDR", "networking.machineNetwork", Network),
    ("networking.podCIDR", "networking.clusterNetwork", Network),
    ("networking.serviceCIDR", "networking.serviceNetwork", Network),
];
const CONTROL_PLANE_FIELDS: &[(&str, &str, Shape)] = &[
    ("machineCIDR", "networking.machineNetwork", Network),
    ("podCIDR", "networking.clusterNetwork", Network),
    ("serviceCIDR", "networking.serviceNetwork", Network),
    ("networkType", "networking.networkType", Same),
    ("apiPort", "networking.apiServer.port", Same),
    ("apiAdvertiseAddress", "networking.apiServer.advertiseAddress", Same),
    ("apiAllowedCIDRBlocks", "networking.apiServer.allowedCIDRBlocks", Same),
];
const POOL_FIELDS: &[(&str, &str, Shape)] = &[("nodeCount", "replicas", Same)];

/// Fields that cannot be converted, and the fields of `v1beta1` that replace them.
const WITHOUT_SUCCESSOR: &[(&str, &str)] = &[
    ("platform.aws.roles", "spec.platform.aws.rolesRef"),
    ("platform.aws.kubeCloudControllerCreds", "spec.platform.aws.rolesRef.kubeCloudControllerARN"),
    ("platform.aws.nodePoolManagementCreds", "spec.platform.aws.rolesRef.nodePoolManagementARN"),
    (
        "platform.aws.controlPlaneOperatorCreds",
        "spec.platform.aws.rolesRef.controlPlaneOperatorARN",
    ),
    ("secretEncryption.kms.aws.auth.credentials", "spec.secretEncryption.kms.aws.auth.awsKms"),
];

/// Kinds of `config.openshift.io/v1`, and the members of `spec.configuration` that hold their specs.
const ITEMS: &[(&str, &str)] = &[
    ("APIServer", "apiServer"),
    ("Authentication", "authentication"),
    ("FeatureGate", "featureGate"),
    ("Image", "image"),
    ("Ingress", "ingress"),
    ("Network", "network"),
    ("OAuth", "oauth"),
    ("Proxy", "proxy"),
    ("Scheduler", "scheduler"),
];

/// Converts an object of this kind in place.
///
/// Source: `HyperShift` 4.15, the conversion between its two versions.
pub(super) fn to_v1beta1(kind: &str, object: &mut Value) -> Mapped {
    let fields = match kind {
        "HostedCluster" => CLUSTER_FIELDS,
        "HostedControlPlane" => CONTROL_PLANE_FIELDS,
        "NodePool" => POOL_FIELDS,
        _ => return Ok(()),
    };
    if let Some(Value::Object(spec)) = object.get_mut("spec") {
        for (old, new, shape) in fields {
            move_field(spec, old, new, shape)?;
        }
        if kind != "NodePool" {
            refuse_credentials(spec)?;
            unpack_items(spec)?;
        }
    }
    if let Some(version) = object.get_mut("apiVersion") {
        *version = "hypershift.openshift.io/v1beta1".into();
    }
    Ok(())
}

fn below_spec(path: &str) -> JsonPath {
    JsonPath::fields(&format!("spec.{path}"))
}

fn wrong_type(path: JsonPath, wanted: &str) -> Finding<ReadRule> {
    let cause = format!("expected {wanted}");
    Finding::refusal(path, ReadRule::Value { cause, remedy: "correct the value" })
}

fn move_field(spec: &mut Map<String, Value>, old: &str, new: &str, shape: &Shape) -> Mapped {
    let Some(value) = take(spec, old).filter(|value| !is_empty(value)) else { return Ok(()) };
    let (from, to) = (below_spec(old), below_spec(new));
    let value = match (shape, value) {
        (Same, value) => value,
        (Network, Value::String(cidr)) => json!([{ "cidr": cidr }]),
        (Network, _) => return Err(wrong_type(from, "a string")),
    };
    let Some(place) = entry(spec, new) else { return Err(wrong_type(to, "an object")) };
    if place.is_null() {
        *place = value;
    } else if !is_same(place, &value) {
        return Err(Finding::refusal(from, ReadRule::AlphaConflict { with: to }));
    }
    Ok(())
}

/// Go writes the old text fields even if they are empty.
fn is_empty(value: &Value) -> bool {
    value.is_null() || value.as_str() == Some("") || value.as_array().is_some_and(Vec::is_empty)
}

/// Compares values. A new list of networks can have further fields, for example `hostPrefix`.
fn is_same(new: &Value, old: &Value) -> bool {
    match (new.as_array().map(Vec::as_slice), old.as_array().map(Vec::as_slice)) {
        (Some([new]), Some([old])) if old.is_object() => new.get("cidr") == old.get("cidr"),
        _ => new == old,
    }
}

fn refuse_credentials(spec: &Map<String, Value>) -> Mapped {
    for (old, successor) in WITHOUT_SUCCESSOR {
        let value = old.split('.').try_fold(None, |at: Option<&Value>, name| {
            at.map_or_else(|| spec.get(name), |at| at.get(name)).map(Some)
        });
        let is_set = value.flatten().is_some_and(|value| {
            !is_empty(value) && value.get("name").is_none_or(|name| !is_empty(name))
        });
        if is_set {
            return Err(Finding::refusal(
                below_spec(old),
                ReadRule::AlphaCredentials { successor },
            ));
        }
    }
    Ok(())
}

/// Moves the specs of the objects in `configuration.items` to fields of their own.
fn unpack_items(spec: &mut Map<String, Value>) -> Mapped {
    let Some(Value::Object(configuration)) = spec.get_mut("configuration") else { return Ok(()) };
    let base = JsonPath::fields("spec.configuration");
    configuration.remove("configMapRefs");
    configuration.remove("secretRefs");
    let items = match configuration.remove("items") {
        None | Some(Value::Null) => return Ok(()),
        Some(Value::Array(items)) => items,
        Some(_) => return Err(wrong_type(base.field("items"), "a list")),
    };
    for (index, mut item) in items.into_iter().enumerate() {
        let from = base.field("items").index(index);
        let field = |name: &str| item.get(name).and_then(Value::as_str).unwrap_or_default();
        let (version, kind) = (field("apiVersion").to_owned(), field("kind").to_owned());
        let member = ITEMS.iter().find(|(known, _)| *known == kind).map(|(_, member)| *member);
        let (Some(member), "config.openshift.io/v1") = (member, &*version) else {
            let item = format!("{version} {kind}");
            return Err(Finding::refusal(from, ReadRule::AlphaItem { item }));
        };
        let value = item.get_mut("spec").map_or_else(|| json!({}), Value::take);
        if configuration.get(member).is_some_and(|present| *present != value) {
            let with = base.field(member);
            return Err(Finding::refusal(from, ReadRule::AlphaConflict { with }));
        }
        configuration.insert(member.to_owned(), value);
    }
    Ok(())
}

fn take(object: &mut Map<String, Value>, path: &str) -> Option<Value> {
    match path.split_once('.') {
        None => object.remove(path),
        Some((name, rest)) => take(object.get_mut(name)?.as_object_mut()?, rest),
    }
}

/// Returns the field, which is created if necessary, or `None` if a parent is not an object.
fn entry<'a>(object: &'a mut Map<String, Value>, path: &str) -> Option<&'a mut Value> {
    match path.split_once('.') {
        None => Some(object.entry(path).or_insert(Value::Null)),
        Some((name, rest)) => {
            entry(object.entry(name).or_insert_with(|| json!({})).as_object_mut()?, rest)
        }
    }
}
