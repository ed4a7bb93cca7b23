use hcp_core::Operator;
use hcp_core::internal::node_pool_conditions::{UPDATING_CONFIG, UPDATING_VERSION};
use hcp_core::jiff::Timestamp;
use hcp_core::pause::MARKER_ANNOTATION;
use serde_json::{Value, json};

use super::*;
use crate::runbooks::data::view::roots::{Root, references};
use crate::runbooks::model::samples::{location, read};
use crate::runbooks::rules::destination::unsupported;

fn text(refusal: Option<Refusal>) -> Option<String> {
    refusal.map(|refusal| refusal.describe(&location()).to_string())
}

fn obstacle(cluster: Value) -> Option<String> {
    text(of_cluster(&read("HostedCluster", "prod", cluster)).pop())
}

#[test]
fn only_a_settled_cluster_with_names_of_its_own_can_move() {
    let route = |route: Value| {
        json!([{
            "service": "APIServer", "servicePublishingStrategy": { "type": "Route", "route": route },
        }])
    };
    let named = route(json!({ "hostname": "api.example.com" }));
    let of = |kind: &str| json!({ "type": kind });
    let external = json!({ "infraNamespace": "nodes", "infraKubeConfigSecret": { "name": "infra", "key": "kubeconfig" } });
    let external = json!({ "type": "KubeVirt", "kubevirt": { "credentials": external } });
    let private = json!({ "type": "AWS", "aws": { "endpointAccess": "Private" } });
    let ignition =
        json!([{ "service": "Ignition", "servicePublishingStrategy": { "type": "Route" } }]);
    let node_port =
        json!([{ "service": "APIServer", "servicePublishingStrategy": { "type": "NodePort" } }]);
    let unused =
        json!([{ "service": "OVNSbDb", "servicePublishingStrategy": { "type": "Route" } }]);
    for (services, platform, state, expected) in [
        (unused, of("AWS"), "Completed", None),
        (ignition.clone(), private.clone(), "Completed", None),
        (ignition, of("AWS"), "Completed", Some("Ignition in spec.services")),
        (route(Value::Null), private, "Completed", Some("APIServer in spec.services")),
        (named.clone(), of("AWS"), "Completed", None),
        (named.clone(), external, "Completed", None),
        (named.clone(), of("KubeVirt"), "Completed", Some("virtual machines on the source")),
        (named.clone(), of("Agent"), "Completed", None),
        (node_port, of("Agent"), "Completed", None),
        (
            named,
            of("AWS"),
            "Partial",
            Some("wait until that change has finished, and plan the move again"),
        ),
        (route(Value::Null), of("AWS"), "Completed", Some("APIServer in spec.services")),
    ] {
        let cluster = json!({
            "metadata": { "name": "prod" },
            "spec": { "platform": platform, "services": services },
            "status": { "version": { "history": [{ "state": state }] } },
        });
        let found = obstacle(cluster);
        let is_expected = match (&found, expected) {
            (Some(found), Some(expected)) => found.contains(expected),
            (found, expected) => found.is_none() && expected.is_none(),
        };
        assert!(is_expected, "{found:?} {expected:?}");
    }
}

#[test]
fn a_cluster_cannot_move_during_the_rotation_of_its_key() {
    let key = |name| json!({ "activeKey": { "aescbc": { "secret": { "name": name } } } });
    for (keys, expected) in
        [(json!({ "targetKey": {} }), true), (key("old"), true), (key("new"), false)]
    {
        let status = json!({ "version": { "history": [{ "state": "Completed" }] }, "secretEncryption": keys });
        let spec = json!({ "secretEncryption": { "aescbc": { "activeKey": { "name": "new" } } } });
        let cluster = json!({ "metadata": {}, "spec": spec, "status": status });
        let found = obstacle(cluster);
        assert_eq!(found.is_some_and(|text| text.contains("is being rotated")), expected, "{keys}");
    }
}

#[test]
fn a_pool_is_rolling_if_it_reports_an_update() {
    for (kind, status, expected) in [
        (UPDATING_VERSION, "True", Some("workers")),
        (UPDATING_CONFIG, "False", None),
        ("Ready", "True", None),
    ] {
        let status = json!({ "status": { "conditions": [{ "type": kind, "status": status }] } });

        assert_eq!(
            rolling_pools(&[read("NodePool", "workers", status)], &[]).pop_first(),
            expected
        );
    }
}

#[test]
fn the_destination_must_support_the_cluster() {
    let cluster = |version: &str| {
        let cluster = json!({
            "metadata": { "name": "prod" }, "spec": { "platform": { "type": "AWS" } },
            "status": { "version": { "history": [{ "state": "Completed", "version": version }] } },
        });
        read("HostedCluster", "prod", cluster)
    };
    let operator = |text: &str| Operator::new(text.parse().unwrap()).unwrap();
    for (version, source, destination, expected) in [
        ("4.16.20", Some("4.17"), "4.17", None),
        ("4.16.20", None, "4.18", None),
        ("4.16.20", Some("4.17"), "4.15", Some("only supports 4.13 to 4.15")),
        ("4.13.9", Some("4.16"), "4.17", Some("only supports 4.14 to 4.17")),
        ("4.16.20", Some("4.18"), "4.17", Some("older than that of the source (4.18)")),
        ("", Some("4.17"), "4.17", Some("write a version")),
    ] {
        let found =
            text(unsupported(&cluster(version), source.map(operator), operator(destination)));
        let is_expected = match (&found, expected) {
            (Some(found), Some(expected)) => found.contains(expected),
            (found, expected) => found.is_none() && expected.is_none(),
        };
        assert!(is_expected, "{found:?} {expected:?}");
    }
}

#[test]
fn the_pause_of_this_run_is_not_the_pause_of_a_person() {
    let marker = |owner: &str, original: Value| {
        json!({ "owner": owner, "since": "2026-01-01T00:00:00Z", "set": "true", "original": original })
            .to_string()
    };
    for (annotations, until, expected) in [
        (json!({}), Value::Null, false),
        (json!({}), "false".into(), false),
        (json!({}), "true".into(), true),
        (json!({ MARKER_ANNOTATION: marker("hcp-00000001", Value::Null) }), "true".into(), false),
        (json!({ MARKER_ANNOTATION: marker("alice", Value::Null) }), "true".into(), true),
        (json!({ MARKER_ANNOTATION: marker("hcp-00000001", "true".into()) }), "true".into(), true),
    ] {
        let pool =
            json!({ "metadata": { "annotations": annotations }, "spec": { "pausedUntil": until } });

        let root: Root = read("NodePool", "workers", pool.clone());
        assert_eq!(root.is_paused_by_other("00000001", Timestamp::UNIX_EPOCH), expected, "{pool}");
    }
}

#[test]
fn everything_that_is_referred_to_by_name_is_found() {
    let spec = json!({
        "pullSecret": { "name": "pull" }, "clusterName": "prod", "unknown": { "name": "new" },
        "secretEncryption": { "aescbc": { "activeKey": { "name": "key" } } },
        "config": [{ "name": "tuning" }], "identityProviders": [{ "name": "github", "type": "GitHub" }],
    });
    assert_eq!(Vec::from_iter(references(&spec, "Secret")), ["key", "new", "pull"]);
    assert_eq!(Vec::from_iter(references(&spec, "ConfigMap")), ["new", "tuning"]);
}
