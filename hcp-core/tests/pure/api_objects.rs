//! Objects are read strictly and written without a change.
#![cfg(all(feature = "api", feature = "yaml"))]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::LazyLock;

use hcp_core::Rule as _;
use hcp_core::api::HostedCluster;
use hcp_core::api::read::{ApiObject, ReadError, from_json, from_value, from_yaml};
use json_patch::merge;
use proptest::prelude::*;
use serde_json::{Value, json};

const OBJECTS: &str = include_str!("../data/api/objects.yaml");

/// Returns the corpus: a hosted cluster, a node pool and a control plane.
fn objects() -> Vec<Value> {
    static READ: LazyLock<Vec<Value>> =
        LazyLock::new(|| serde_saphyr::from_multiple(OBJECTS).unwrap());
    READ.clone()
}

fn written_back(value: &Value) -> Result<Value, String> {
    let object = from_value(value.clone()).swap_remove(0).map_err(|error| error.to_string())?;
    Ok(serde_json::to_value(&object).unwrap())
}

/// Finds all objects below `spec` and `status`, except maps such as labels.
fn places(value: &Value, pointer: &str, found: &mut Vec<String>) {
    const MAPS: [&str; 4] = ["nodeSelector", "labels", "nodeLabels", "annotations"];
    match value {
        Value::Object(object) => {
            found.push(pointer.to_owned());
            for (key, below) in object.iter().filter(|(key, _)| !MAPS.contains(&key.as_str())) {
                places(below, &format!("{pointer}/{key}"), found);
            }
        }
        Value::Array(array) => array
            .iter()
            .enumerate()
            .for_each(|(index, below)| places(below, &format!("{pointer}/{index}"), found)),
        _ => {}
    }
}

fn all_places(object: &Value) -> Vec<String> {
    let mut found = Vec::new();
    places(&object["spec"], "/spec", &mut found);
    places(&object["status"], "/status", &mut found);
    found
}

fn any_json() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        (-1e9..1e9).prop_map(Value::from),
        ".{0,8}".prop_map(Value::from),
    ];
    leaf.prop_recursive(3, 12, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::btree_map("[a-z.]{0,6}", inner, 0..4)
                .prop_map(|map| Value::Object(map.into_iter().collect())),
        ]
    })
}

#[test]
fn objects_are_written_without_a_change() {
    for object in objects() {
        assert_eq!(written_back(&object).unwrap(), object);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    #[test]
    fn unknown_fields_survive_wherever_they_are(
        which in 0_usize..3,
        added in prop::collection::vec((any::<prop::sample::Index>(), "x[A-Za-z]{0,8}", any_json()), 1..6),
    ) {
        let mut object = objects().swap_remove(which);
        let places = all_places(&object);
        for (place, key, value) in added {
            if let Some(Value::Object(at)) = object.pointer_mut(place.get::<String>(&places)) {
                at.insert(key, value);
            }
        }
        prop_assert_eq!(written_back(&object).unwrap(), object);
    }

    #[test]
    fn changed_objects_are_refused_or_kept(
        which in 0_usize..3,
        edits in prop::collection::vec((any::<prop::sample::Index>(), any::<prop::sample::Index>(), any_json()), 1..4),
    ) {
        let mut object = objects().swap_remove(which);
        for (place, field, value) in edits {
            let places = all_places(&object);
            if let Some(Value::Object(at)) = object.pointer_mut(place.get::<String>(&places)) {
                let keys: Vec<String> = at.keys().cloned().collect();
                if keys.is_empty() || value.is_null() {
                    continue;
                }
                at.insert(field.get(&keys).clone(), value);
            }
        }
        if let Ok(written) = written_back(&object) {
            prop_assert_eq!(without_nulls(written), without_nulls(object));
        }
    }
}

/// Removes `null`s, which mean that a field is absent.
fn without_nulls(value: Value) -> Value {
    match value {
        Value::Object(object) => object
            .into_iter()
            .filter(|(_, value)| !value.is_null())
            .map(|(key, value)| (key, without_nulls(value)))
            .collect(),
        Value::Array(array) => array.into_iter().map(without_nulls).collect(),
        other => other,
    }
}

fn refusal(value: &Value) -> (String, &'static str, String) {
    let error = from_value(value.clone()).swap_remove(0).unwrap_err();
    (error.finding.path.to_string(), error.finding.rule.id(), error.to_string())
}

#[test]
fn errors_name_the_object_the_place_and_the_remedy() {
    let mut cluster = objects().swap_remove(0);
    cluster["spec"]["pausedUntil"] = true.into();
    let (path, id, text) = refusal(&cluster);
    assert_eq!((&*path, id), ("spec.pausedUntil", "value"));
    assert_eq!(
        text,
        "refusal value: HostedCluster clusters/prod: spec.pausedUntil: invalid type: boolean, expected a string; \
         put the value in quotes"
    );

    for (pointer, value, path) in [
        (
            "/spec/etcd/managed/storage/persistentVolume/size",
            json!("8GiB"),
            "spec.etcd.managed.storage.persistentVolume.size",
        ),
        (
            "/spec/services/2/servicePublishingStrategy/nodePort/port",
            json!("x"),
            "spec.services[2].servicePublishingStrategy.nodePort.port",
        ),
        (
            "/status/conditions/0/lastTransitionTime",
            json!("yesterday"),
            "status.conditions[0].lastTransitionTime",
        ),
        (
            "/spec/nodeSelector",
            json!({ "a.example.com/b": 1 }),
            "spec.nodeSelector[\"a.example.com/b\"]",
        ),
        ("/spec/release", json!({}), "spec.release"),
    ] {
        let mut cluster = objects().swap_remove(0);
        *cluster.pointer_mut(pointer).unwrap() = value;
        assert_eq!(refusal(&cluster).0, path);
    }
}

#[test]
fn invalid_durations_are_refused() {
    let mut pool = objects().swap_remove(1);
    pool["spec"]["nodeDrainTimeout"] = "soon".into();
    let (path, _, text) = refusal(&pool);
    assert_eq!(path, "spec.nodeDrainTimeout");
    assert!(text.contains("write it as in 60s or 1h30m"), "{text}");
}

#[test]
fn fields_that_kubernetes_would_drop_are_refused() {
    let mut cluster = objects().swap_remove(0);
    cluster["metadata"]["anotations"] = json!({ "a": "b" });
    assert_eq!(refusal(&cluster).0, "metadata.anotations");
    let mut cluster = objects().swap_remove(0);
    cluster["pausedUntil"] = "true".into();
    assert_eq!(refusal(&cluster).0, "pausedUntil");
    let mut cluster = objects().swap_remove(0);
    cluster["metadata"]["ownerReferences"] =
        json!([{ "apiVersion": "v1", "kind": "Node", "name": "n", "uid": "u", "controler": true }]);
    assert_eq!(refusal(&cluster).0, "metadata.ownerReferences[0].controler");
    let mut cluster = objects().swap_remove(0);
    cluster["metadata"]["creationTimestamp"] = Value::Null;
    assert!(from_value(cluster)[0].is_ok(), "Go writes this null");
}

/// Returns the kinds of objects, or the ids of errors.
fn kinds(read: Vec<Result<ApiObject, ReadError>>) -> Vec<String> {
    let kind = |object: Result<ApiObject, ReadError>| match object {
        Ok(object) => serde_json::to_value(&object).unwrap()["kind"].as_str().unwrap().to_owned(),
        Err(error) => error.finding.rule.id().to_owned(),
    };
    read.into_iter().map(kind).collect()
}

#[test]
fn lists_and_streams_are_read_object_by_object() {
    const ALL: [&str; 3] = ["HostedCluster", "NodePool", "HostedControlPlane"];
    assert_eq!(kinds(from_yaml(OBJECTS)), ALL);
    let list = json!({ "apiVersion": "v1", "kind": "List", "items": objects() });
    assert_eq!(kinds(from_json(&list.to_string())), ALL);
    let nested = json!({ "apiVersion": "v1", "kind": "List", "items": [list] });
    assert_eq!(kinds(from_value(nested)), ALL);
    let empty = json!({
        "apiVersion": "hypershift.openshift.io/v1beta1", "kind": "NodePoolList", "items": null,
    });
    assert!(from_value(empty).is_empty(), "Go writes this null");
    assert!(from_yaml("---\n---\n").is_empty());
    let label = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a, labels: {commit: 8e41207}}}";
    assert!(matches!(from_yaml(label)[..], [Ok(_)]));
    assert_eq!(kinds(from_yaml(&format!("%YAML 1.2\n---\n{OBJECTS}"))), ALL);

    let mut pool = objects().swap_remove(1);
    pool.as_object_mut().unwrap().retain(|key, _| key != "kind" && key != "apiVersion");
    let list = json!({ "apiVersion": "hypershift.openshift.io/v1beta1", "kind": "NodePoolList", "items": [pool] });
    assert_eq!(kinds(from_value(list)), ["NodePool"]);

    let config_map =
        json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "a" } });
    assert_eq!(kinds(from_value(config_map)), ["ConfigMap"]);
    for (api_version, kind) in [
        ("hypershift.openshift.io/v1", "HostedCluster"),
        ("hypershift.openshift.io/v1beta1", "AWSEndpointService"),
    ] {
        let object = json!({ "apiVersion": api_version, "kind": kind });
        assert_eq!(refusal(&object).1, "unknown-kind");
    }
    assert_eq!(refusal(&json!([])).1, "not-an-object");
}

#[test]
fn an_error_does_not_hide_other_objects() {
    assert_eq!(kinds(from_json("{")), ["syntax"]);
    let twice = r#"{"a":{"pausedUntil":"true","pausedUntil":"false"}}"#;
    let error = from_json(twice).swap_remove(0).unwrap_err();
    assert!(error.to_string().contains("pausedUntil"), "{error}");

    let broken = OBJECTS.replacen("\n---\n", "\n---\na: 1\na: 2\n---\n", 1);
    assert_eq!(
        kinds(from_yaml(&broken)),
        ["HostedCluster", "syntax", "NodePool", "HostedControlPlane"]
    );
    let mut items = objects();
    items[0]["spec"]["pausedUntil"] = true.into();
    let list = json!({ "apiVersion": "v1", "kind": "List", "items": items });
    assert_eq!(kinds(from_value(list)), ["value", "NodePool", "HostedControlPlane"]);
}

#[test]
fn a_cluster_knows_the_namespace_of_its_control_plane() {
    let mut cluster: HostedCluster = serde_json::from_value(objects().swap_remove(0)).unwrap();
    assert_eq!(cluster.control_plane_namespace().unwrap(), "clusters-prod");
    cluster.metadata.name = Some("prod.eu".to_owned());
    assert_eq!(cluster.control_plane_namespace().unwrap(), "clusters-prod-eu");
    cluster.metadata.namespace = None;
    assert!(cluster.control_plane_namespace().is_err());
}

/// Returns an object of the corpus as `v1alpha1`, changed by a merge patch.
fn alpha(which: usize, change: &Value) -> Value {
    let mut object = objects().swap_remove(which);
    object["apiVersion"] = "hypershift.openshift.io/v1alpha1".into();
    merge(&mut object, change);
    object
}

#[test]
fn v1alpha1_is_converted() {
    let object = alpha(
        0,
        &json!({ "spec": {
        "networking": { "machineCIDR": "10.0.0.0/16", "podCIDR": "10.132.0.0/14", "serviceCIDR": "", "serviceNetwork": null },
        "configuration": { "oauth": null, "secretRefs": [{ "name": "s" }], "items": [
            { "apiVersion": "config.openshift.io/v1", "kind": "OAuth", "spec": { "identityProviders": [] } },
            { "apiVersion": "config.openshift.io/v1", "kind": "Proxy", "spec": { "httpProxy": "p" } },
        ] },
    } }),
    );
    let value = written_back(&object).unwrap();
    assert_eq!(value["apiVersion"], "hypershift.openshift.io/v1beta1");
    assert_eq!(value["spec"]["configuration"]["oauth"], json!({ "identityProviders": [] }));
    assert_eq!(value["spec"]["configuration"]["proxy"], json!({ "httpProxy": "p" }));
    assert_eq!(
        value["spec"]["networking"]["clusterNetwork"],
        json!([{ "cidr": "10.132.0.0/14", "hostPrefix": 23 }])
    );
    assert!(value["spec"]["configuration"].get("items").is_none());

    let pool = alpha(1, &json!({ "spec": { "replicas": null, "nodeCount": 2 } }));
    assert_eq!(written_back(&pool).unwrap()["spec"]["replicas"], 2);

    let control_plane = alpha(
        2,
        &json!({ "spec": {
        "apiPort": 7443, "apiAllowedCIDRBlocks": ["10.0.0.0/8"], "networkType": "Calico", "podCIDR": "10.132.0.0/14",
    } }),
    );
    assert_eq!(
        written_back(&control_plane).unwrap()["spec"]["networking"],
        json!({ "apiServer": { "port": 7443, "allowedCIDRBlocks": ["10.0.0.0/8"] }, "networkType": "Calico", "clusterNetwork": [{ "cidr": "10.132.0.0/14" }] })
    );
}

#[test]
fn ambiguous_v1alpha1_is_refused() {
    for (which, change, path, id) in [
        (
            0,
            json!({ "networking": { "machineCIDR": "10.9.0.0/16" } }),
            "spec.networking.machineCIDR",
            "v1alpha1-conflict",
        ),
        (
            0,
            json!({ "networking": { "machineNetwork": null, "machineCIDR": 9 } }),
            "spec.networking.machineCIDR",
            "value",
        ),
        (
            0,
            json!({ "configuration": { "items": [{ "apiVersion": "v1", "kind": "ConfigMap" }] } }),
            "spec.configuration.items[0]",
            "v1alpha1-item",
        ),
        (
            0,
            json!({ "configuration": { "items": [{ "apiVersion": "config.openshift.io/v1", "kind": "OAuth", "spec": {} }] } }),
            "spec.configuration.items[0]",
            "v1alpha1-conflict",
        ),
        (
            0,
            json!({ "platform": { "aws": { "roles": [{ "arn": "a" }] } } }),
            "spec.platform.aws.roles",
            "v1alpha1-credentials",
        ),
        (
            0,
            json!({ "platform": { "aws": { "nodePoolManagementCreds": { "name": "s" } } } }),
            "spec.platform.aws.nodePoolManagementCreds",
            "v1alpha1-credentials",
        ),
        (1, json!({ "nodeCount": 5 }), "spec.nodeCount", "v1alpha1-conflict"),
    ] {
        let (found, rule, text) = refusal(&alpha(which, &json!({ "spec": change })));
        assert_eq!((&*found, rule), (path, id), "{text}");
    }
    let empty = alpha(
        0,
        &json!({ "spec": { "platform": { "aws": { "roles": [], "controlPlaneOperatorCreds": { "name": "" } } } } }),
    );
    assert!(from_value(empty)[0].is_ok(), "Go writes empty credentials");
}
