//! The monitors, Services and certificates that HyperShift writes for metrics.

use std::fs;
use std::path::Path;

use hcp_metrics::HostedClusterRef;
use hcp_metrics::monitors::{API_VERSION, ControlPlane};
use hcp_metrics::sets::{Component, MetricSets, MetricsSet};
use hcp_testkit::{HostedEtcd, KubeEnv};
use kube::api::{Patch, PatchParams};
use serde_json::{Value, from_value, json};

use super::scraped;
use crate::commands::Site;
use crate::ends;

const NAMESPACE: &str = "clusters-prod";
const ID: &str = "6b6cbd9e-91a3-4b0a-9fbd-0d0a3a6f2c11";

/// Creates `clusters/prod`. Returns the jobs that prometheus-operator would make of its monitors.
pub(super) async fn create(site: &Site<'_>, etcd: &HostedEtcd) -> [Value; 2] {
    let definitions = ["ServiceMonitor", "PodMonitor"].map(|kind| {
        let plural = format!("{}s", kind.to_lowercase());
        let open = json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
        let version = json!({
            "name": "v1", "served": true, "storage": true, "schema": { "openAPIV3Schema": open },
        });
        let spec = json!({
            "group": "monitoring.coreos.com", "scope": "Namespaced", "versions": [version],
            "names": { "kind": kind, "plural": plural },
        });
        let name = format!("{plural}.monitoring.coreos.com");
        from_value(json!({ "metadata": { "name": name }, "spec": spec })).unwrap()
    });
    site.env.install_crds(&definitions).await.unwrap();
    site.create_cluster("clusters").await;
    for component in [Component::Etcd, Component::KubeApiServer] {
        site.create(NAMESPACE, API_VERSION, "ServiceMonitor", monitor("clusters", component)).await;
    }
    let labels = json!({ "app": "operator" });
    let variables = json!([{ "name": "METRICS_SET", "value": "All" }]);
    let pod = json!({ "containers": [{ "name": "operator", "image": "a", "env": variables }] });
    let template = json!({ "metadata": { "labels": labels }, "spec": pod });
    let spec =
        json!({ "replicas": 0, "selector": { "matchLabels": labels }, "template": template });
    let operator = json!({ "metadata": { "name": "operator" }, "spec": spec });
    site.create("hypershift", "apps/v1", "Deployment", operator).await;
    [api_server(site).await, etcd_member(site, etcd).await]
}

pub(super) fn monitor(namespace: &str, component: Component) -> Value {
    let plane = ControlPlane::new(HostedClusterRef::new(namespace, "prod", ID)).unwrap();
    plane.monitor(component, &MetricSets::default(), MetricsSet::All).unwrap().to_json()
}

/// Returns a pod that stands for a server of this test. No kubelet runs it.
pub(super) fn pod(name: &str, labels: &Value, (port, number): (&str, u16)) -> Value {
    let ports = json!([{ "name": port, "containerPort": number }]);
    json!({
        "metadata": { "name": name, "labels": labels },
        "spec": { "containers": [{ "name": "server", "image": "a", "ports": ports }] },
        "status": { "phase": "Running", "podIP": "127.0.0.1" },
    })
}

pub(super) fn kubectl(env: &KubeEnv, line: &str) -> String {
    ends(env.kubectl().current_dir(env.dir()).args(line.split(' ')), 0).0
}

async fn api_server(site: &Site<'_>) -> Value {
    let port = site.env.uri().port_u16().unwrap();
    let app = json!({ "app": "kube-apiserver" });
    site.create(NAMESPACE, "v1", "Pod", pod("api-1", &app, ("client", port))).await;
    let spec = json!({ "selector": app, "ports": [{ "port": 6443, "targetPort": "client" }] });
    let service = json!({ "metadata": { "name": "kube-apiserver", "labels": app }, "spec": spec });
    site.create(NAMESPACE, "v1", "Service", service).await;
    let pki = site.env.pki();
    let client = pki.client_cert_in_group("prometheus", "system:monitoring").unwrap();
    let ca = json!({ "metadata": { "name": "root-ca" }, "data": { "ca.crt": read(pki.ca()) } });
    site.create(NAMESPACE, "v1", "ConfigMap", ca).await;
    let data = json!({ "tls.crt": read(&client.cert), "tls.key": read(&client.key) });
    let secret = json!({ "metadata": { "name": "metrics-client" }, "stringData": data });
    site.create(NAMESPACE, "v1", "Secret", secret).await;
    let labels = json!({
        "job": "kube-apiserver", "service": "kube-apiserver", "container": "server",
        "endpoint": "client", "namespace": NAMESPACE, "pod": "api-1", "_id": ID,
    });
    let files = [pki.ca(), client.cert.as_path(), client.key.as_path()];
    scraped::direct(&format!("127.0.0.1:{port}"), "kube-apiserver", files, &labels)
}

/// HyperShift has a sidecar in front of etcd's port for metrics. Here, the Service leads to etcd.
async fn etcd_member(site: &Site<'_>, etcd: &HostedEtcd) -> Value {
    let ports = json!([{ "name": "metrics", "port": 2381, "targetPort": 2382 }]);
    let patch = json!({ "metadata": { "labels": { "app": "etcd" } }, "spec": { "ports": ports } });
    let services = site.objects(NAMESPACE, "v1", "Service");
    services.patch("etcd-client", &PatchParams::default(), &Patch::Strategic(patch)).await.unwrap();
    let tls = etcd.client_tls();
    let data = json!({ "etcd-client.crt": read(&tls.cert), "etcd-client.key": read(&tls.key) });
    let secret = json!({ "metadata": { "name": "etcd-metrics-client-tls" }, "stringData": data });
    site.create(NAMESPACE, "v1", "Secret", secret).await;
    let member = site.objects(NAMESPACE, "v1", "Pod").get("etcd-0").await.unwrap();
    let address = format!("{}:2382", member.data["status"]["podIP"].as_str().unwrap());
    let labels = json!({
        "job": "etcd-client", "service": "etcd-client", "endpoint": "metrics",
        "namespace": NAMESPACE, "pod": "etcd-0", "_id": ID,
    });
    let files = [tls.ca.as_path(), tls.cert.as_path(), tls.key.as_path()];
    scraped::direct(&address, "etcd-client", files, &labels)
}

fn read(file: &Path) -> String {
    fs::read_to_string(file).unwrap()
}
