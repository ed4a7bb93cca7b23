//! A metric set is derived from the live cluster, and applied by HyperShift and by `serve`.
//!
//! Only the hosted kube-apiserver has metrics here. The bed drops the metrics port of etcd, and the
//! other pods do not run.

use std::path::PathBuf;

use hcp_testkit::hypershift::CONTROL_PLANE;
use hcp_testkit::{Prometheus, PrometheusProgram};
use k8s_openapi::api::core::v1::{ConfigMap, Pod, Secret};
use k8s_openapi::api::rbac::v1::ClusterRoleBinding;
use kube::ResourceExt as _;
use kube::api::{Api, ListParams, PostParams};
use serde_json::{Value, from_value, json};

use crate::bed::{Bed, until};
use crate::ctl::Ctl;
use crate::scraped;

/// A bed has a network of its own.
const PROXY_PORT: u16 = 8443;

pub(crate) async fn derive_and_apply(bed: &Bed, ctl: &Ctl, program: &PrometheusProgram) {
    let hosted = bed.management.hosted_client().await.unwrap();
    allow_scrapes(&hosted).await;
    scraped::create_template(&hosted).await.unwrap();
    let job = direct_job(bed, ctl).await;
    let plain = scraped::start(program, ctl.directory(), "plain", &[job]).await;
    scraped::ask(&plain, &scraped::queries()).await;

    let url = scraped::url(&plain).await;
    let needs = format!("--prometheus {url} --query-log plain.log --cluster clusters/prod");
    let all = ctl.ends(&format!("metrics derive {needs}"), 1).await;
    let needs = format!("{needs} --component kubeAPIServer");
    let derived = ctl.ends(&format!("metrics derive {needs}"), 0).await;
    assert!(derived.err.contains("METRICS_SET=Telemetry\n") && derived.err.contains("oc set env"));
    ctl.write("set.yaml", &derived.out);

    apply(bed, &derived.out).await;
    let checked = ctl.ends(&format!("metrics breaks -f set.yaml {needs}"), 0).await;
    assert!(checked.err.ends_with("the operator has METRICS_SET=SRE"));

    let filtered = behind_proxy(bed, ctl, program).await;
    let compare = async {
        scraped::assert_same(&plain, &filtered, &scraped::queries()).await;
        scraped::assert_filtered_but_alert(&plain, &filtered, &hosted).await;
    };
    tokio::select! {
        _ = ctl.ends("serve --config config.yaml", 0) => unreachable!("serve has ended"),
        () = compare => {}
    }

    // Each real monitor is understood, and each endpoint without a payload is named.
    assert!(all.err.contains("not fetched: etcd, pod etcd-0: cannot connect"));
    assert!(all.err.contains("not fetched: cvo: monitor cluster-version-operator: no pod"));
    assert!(!all.err.contains("which HyperShift does not") && !all.err.contains("cannot be read"));
}

/// Plays the hosted-cluster-config-operator, which lets the certificate for metrics read them.
async fn allow_scrapes(hosted: &kube::Client) {
    let group = "rbac.authorization.k8s.io";
    let binding = json!({
        "metadata": { "name": "hypershift-metrics-client" },
        "roleRef": { "apiGroup": group, "kind": "ClusterRole", "name": "system:monitoring" },
        "subjects": [{ "kind": "User", "name": "system:serviceaccount:hypershift:prometheus" }],
    });
    let bindings = Api::<ClusterRoleBinding>::all(hosted.clone());
    bindings.create(&PostParams::default(), &from_value(binding).unwrap()).await.unwrap();
}

/// Returns the job that prometheus-operator would make of HyperShift's monitor, without its rules.
async fn direct_job(bed: &Bed, ctl: &Ctl) -> Value {
    let ca = Api::<ConfigMap>::namespaced(bed.client(), CONTROL_PLANE).get("root-ca").await;
    ctl.write("root-ca.crt", &ca.unwrap().data.unwrap()["ca.crt"]);
    let secret = Api::<Secret>::namespaced(bed.client(), CONTROL_PLANE).get("metrics-client").await;
    for (key, bytes) in secret.unwrap().data.unwrap() {
        ctl.write(&key, str::from_utf8(&bytes.0).unwrap());
    }
    let pods = Api::<Pod>::namespaced(bed.client(), CONTROL_PLANE);
    let mut servers = Vec::new();
    // During a rollout, two servers share the port.
    until("a single API server", async || {
        let listed = pods.list(&ListParams::default().labels("app=kube-apiserver")).await;
        servers = listed.unwrap().items;
        servers.len() == 1
    })
    .await;
    let address = servers[0].status.as_ref().unwrap().pod_ip.as_ref().unwrap();
    let cluster = bed.roots("HostedCluster").get("prod").await.unwrap();
    let labels = json!({
        "job": "kube-apiserver", "service": "kube-apiserver", "container": "kube-apiserver",
        "endpoint": "client", "namespace": CONTROL_PLANE, "pod": servers[0].name_any(),
        "instance": format!("{address}:6443"), "_id": cluster.data["spec"]["clusterID"],
    });
    let files = ["root-ca.crt", "tls.crt", "tls.key"].map(|name| ctl.directory().join(name));
    let address = format!("{}:6443", bed.management.api_address());
    scraped::direct(&address, "kube-apiserver", files.each_ref().map(PathBuf::as_path), &labels)
}

/// Takes the printed steps, and waits until the operators have put the rule into their monitor.
async fn apply(bed: &Bed, set: &str) {
    let map: ConfigMap = serde_saphyr::from_str(set).unwrap();
    let maps = Api::namespaced(bed.client(), "hypershift");
    maps.create(&PostParams::default(), &map).await.unwrap();
    bed.management.set_operator_variable("METRICS_SET", Some("SRE")).await.unwrap();
    let lists: Value = serde_saphyr::from_str(&map.data.unwrap()["config"]).unwrap();
    let monitors =
        bed.management.objects(CONTROL_PLANE, "monitoring.coreos.com/v1", "ServiceMonitor");
    until("the set in HyperShift's monitor", async || {
        let monitor = monitors.get("kube-apiserver").await.unwrap();
        monitor.data["spec"]["endpoints"][0]["metricRelabelings"][0] == lists["kubeAPIServer"][0]
    })
    .await;
}

/// Writes the configuration of `serve`, and starts a Prometheus that waits for it.
async fn behind_proxy(bed: &Bed, ctl: &Ctl, program: &PrometheusProgram) -> Prometheus {
    let pki = bed.management.env().pki();
    let serving = pki.server_cert("proxy", "proxy").unwrap();
    ctl.write("token", scraped::TOKEN);
    let proxy = json!({
        "listen": format!("127.0.0.1:{PROXY_PORT}"), "selector": {}, "token_file": "token",
        "certificate_file": serving.cert, "key_file": serving.key, "port_forward": true,
    });
    let config = json!({ "listen": "127.0.0.1:0", "metrics_proxy": proxy });
    ctl.write("config.yaml", &config.to_string());
    let job = scraped::through_proxy(PROXY_PORT, pki.ca(), &ctl.directory().join("token"));
    scraped::start(program, ctl.directory(), "filtered", &[job]).await
}
