use hcp_metrics::HostedClusterRef;
use hcp_metrics::monitors::ControlPlane;
use hcp_metrics::sets::{MetricSets, MetricsSet};
use serde_json::{Value, from_value, json};

use super::certificates::Certificates;
use super::monitor::{Kind, Monitor};
use super::targets::Objects;
use super::*;

/// An API server with its Service and its monitor. It needs no certificates.
fn sample() -> Value {
    let app = json!({ "app": "kube-apiserver" });
    let ports = json!([{ "name": "client", "containerPort": 6443 }]);
    json!({
        "monitor": {
            "selector": { "matchLabels": app },
            "namespaceSelector": { "matchNames": ["clusters-prod"] },
            "endpoints": [{
                "targetPort": "client",
                "bearerTokenSecret": { "key": "" },
                "relabelings": [{ "action": "replace", "targetLabel": "_id", "replacement": "4f" }],
            }],
        },
        "service": {
            "metadata": { "name": "api", "labels": app },
            "spec": {
                "selector": app,
                "ports": [{ "name": "web", "port": 443, "targetPort": "client" }],
            },
        },
        "pod": {
            "metadata": { "name": "api-1", "labels": app },
            "spec": { "containers": [{ "name": "logs" }, { "name": "server", "ports": ports }] },
            "status": { "phase": "Running", "podIP": "192.0.2.7" },
        },
    })
}

fn objects(kind: Kind, change: &Value) -> Objects {
    let mut all = sample();
    json_patch::merge(&mut all, change);
    Objects {
        namespace: "clusters-prod".into(),
        monitors: vec![Monitor {
            kind,
            name: "kube-apiserver".into(),
            spec: all["monitor"].take(),
        }],
        services: vec![from_value(all["service"].take()).unwrap()],
        pods: vec![from_value(all["pod"].take()).unwrap()],
        certificates: Certificates::default(),
    }
}

fn endpoint(fields: &Value) -> Value {
    let mut endpoint = sample()["monitor"]["endpoints"][0].take();
    json_patch::merge(&mut endpoint, fields);
    json!({ "monitor": { "endpoints": [endpoint] } })
}

#[test]
fn targets_get_the_labels_that_prometheus_operator_gives() {
    let usual = json!({
        "_id": "4f", "container": "server", "endpoint": "client", "instance": "192.0.2.7:6443",
        "job": "api", "namespace": "clusters-prod", "pod": "api-1", "service": "api",
    });
    let of_pods = json!({ "endpoints": null, "podMetricsEndpoints": [{ "port": "client" }] });
    for (kind, change, differences) in [
        (Kind::Service, json!({}), json!({})),
        (Kind::Service, endpoint(&json!({ "port": "web" })), json!({ "endpoint": "web" })),
        (Kind::Service, endpoint(&json!({ "targetPort": 6443 })), json!({ "endpoint": "6443" })),
        (
            Kind::Service,
            json!({ "pod": { "status": { "podIP": "2001:db8::7" } } }),
            json!({ "instance": "[2001:db8::7]:6443" }),
        ),
        (
            Kind::Pod,
            json!({ "monitor": of_pods }),
            json!({ "job": "clusters-prod/kube-apiserver", "service": null, "_id": null }),
        ),
    ] {
        let found = objects(kind, &change).targets();
        let mut expected = usual.clone();
        json_patch::merge(&mut expected, &differences);
        let labels: Vec<_> = found.targets.iter().map(|target| json!(target.labels)).collect();
        assert_eq!(labels, [expected], "{change} {:?}", found.gaps);
    }
}

#[test]
fn no_object_leads_to_another_namespace_host_or_secret() {
    let address = json!([{ "targetLabel": "__address__", "replacement": "192.0.2.9:80" }]);
    let tls = |config: Value| endpoint(&json!({ "scheme": "https", "tlsConfig": config }));
    let ca = |name: &str| json!({ "ca": { "configMap": { "name": name, "key": "ca.crt" } } });
    let namespaces = |selector: Value| json!({ "monitor": { "namespaceSelector": selector } });
    let external = json!({ "selector": null, "type": "ExternalName", "externalName": "a.test" });
    for (change, words) in [
        (namespaces(json!({ "any": true })), "other namespaces"),
        (namespaces(json!({ "matchNames": ["clusters-prod", "b"] })), "other namespaces"),
        (json!({ "monitor": { "jobLabel": "a" } }), "sets jobLabel"),
        (json!({ "monitor": { "selector": { "matchExpressions": [{}] } } }), "matchExpressions"),
        (endpoint(&json!({ "relabelings": address })), "other relabelings"),
        (endpoint(&json!({ "path": "@a.test/metrics" })), "another path"),
        (endpoint(&json!({ "path": "/api/v1/secrets" })), "another path"),
        (endpoint(&json!({ "proxyUrl": "http://a.test" })), "sets proxyUrl"),
        (endpoint(&json!({ "bearerTokenFile": "/token" })), "sets bearerTokenFile"),
        (endpoint(&json!({ "honorLabels": true })), "sets honorLabels"),
        (endpoint(&json!({ "targetPort": 22 })), "no pod"),
        (endpoint(&json!({ "targetPort": 70_000 })), "cannot be read"),
        (tls(json!({ "insecureSkipVerify": true })), "sets insecureSkipVerify"),
        (tls(json!({ "keyFile": "/key" })), "sets keyFile"),
        (tls(json!({})), "must name the ConfigMap root-ca or etcd-ca"),
        (tls(ca("../../b/configmaps/root-ca")), "must name the ConfigMap"),
        (tls(ca("root-ca")), "no ConfigMap root-ca with the key ca.crt"),
        (json!({ "service": { "spec": external } }), "no pod"),
        (json!({ "pod": { "spec": { "hostNetwork": true } } }), "network of its node"),
        (json!({ "pod": { "status": { "podIP": "a.test" } } }), "no pod"),
        (json!({ "pod": { "status": { "phase": "Failed" } } }), "no pod"),
    ] {
        let found = objects(Kind::Service, &change).targets();
        assert!(found.targets.is_empty(), "{change}");
        assert!(found.gaps[0].to_string().contains(words), "{change}: {}", found.gaps[0]);
    }
}

#[test]
fn a_control_plane_has_a_limited_number_of_targets() {
    let mut objects = objects(Kind::Service, &json!({}));
    for number in 0..MAX_TARGETS {
        assert_eq!(objects.targets().targets.len(), number + 1);
        let mut pod = objects.pods[0].clone();
        pod.metadata.name = Some(format!("more-{number}"));
        objects.pods.push(pod);
    }
    assert_eq!(objects.targets().gaps[0].cause, Cause::TooMany);
}

#[test]
fn all_monitors_of_hypershift_that_take_rules_are_understood() {
    let id = "6b6cbd9e-91a3-4b0a-9fbd-0d0a3a6f2c11";
    let plane = ControlPlane::new(HostedClusterRef::new("clusters", "prod", id)).unwrap();
    let mut components = Vec::new();
    for written in plane.monitors(&MetricSets::default(), MetricsSet::All).unwrap() {
        let mut object = written.to_json();
        let kind = if object["kind"] == "PodMonitor" { Kind::Pod } else { Kind::Service };
        let name = written.metadata().name.clone();
        let monitor = Monitor { kind, name, spec: object["spec"].take() };
        if monitor.component().is_some() {
            let endpoints = monitor.endpoints("clusters-prod").unwrap();
            components.extend(endpoints.iter().map(|endpoint| endpoint.component));
        }
    }
    components.sort();
    let expected = Component::ALL.into_iter().filter(|one| one.lists_of().is_configurable());
    assert_eq!(components, expected.collect::<Vec<_>>());
}
