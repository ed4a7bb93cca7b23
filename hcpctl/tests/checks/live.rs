//! The live checks on one API server, which is both the management cluster and the hosted one.
//!
//! No operator runs. The tests write the status that the operators would write.

use std::fs;
use std::path::PathBuf;

use hcp::check::{ClusterCheck, check_dashboards};
use hcp::core::api::crds;
use hcp::core::input::Input;
use hcp_testkit::KubeEnv;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use serde_json::{Value, from_value, json};

use super::{rules, sample};
use crate::{ends, hcpctl};

const PASSWORD: &str = "hunter2-of-the-client";
const CLUSTER: &str = "check --cluster clusters/prod";
const TUNING: &str = "openshift-cluster-node-tuning-operator";
const SRIOV: &str = "openshift-sriov-network-operator";

struct Server {
    env: KubeEnv,
    /// The administrator's kubeconfig, with data instead of the names of files.
    kubeconfig: Value,
}

impl Server {
    fn write(&self, name: &str, text: &str) -> PathBuf {
        let path = self.env.dir().join(name);
        fs::write(&path, text).unwrap();
        path
    }

    fn kubectl(&self, line: &str) -> String {
        let mut kubectl = self.env.kubectl();
        ends(kubectl.current_dir(self.env.dir()).args(line.split_whitespace()), 0).0
    }

    fn apply(&self, objects: &[Value]) {
        let list = json!({ "apiVersion": "v1", "kind": "List", "items": objects });
        self.write("apply.json", &list.to_string());
        self.kubectl("apply --server-side --force-conflicts -f apply.json");
    }

    fn set_status(&self, object: &str, status: &Value) {
        self.write("status.json", &json!({ "status": status }).to_string());
        self.kubectl(&format!(
            "patch {object} --subresource=status --type=merge --patch-file=status.json"
        ));
    }

    /// Returns all output, which must not have the value of the Secret.
    fn run(&self, line: &str, code: i32) -> (String, String) {
        let mut command = hcpctl(line);
        command.env("KUBECONFIG", self.env.kubeconfig()).current_dir(self.env.dir());
        let (out, err) = ends(&mut command, code);
        println!("$ hcpctl {line}\n{out}{err}");
        // The second text is the start of the first one in base64.
        for secret in [PASSWORD, "aHVudGVyMi1v"] {
            assert!(!out.contains(secret) && !err.contains(secret));
        }
        (out, err)
    }

    fn finds(&self, line: &str, code: i32, expected: &[&str]) -> String {
        let results: Value = self.run(&format!("{line} -o json"), code).0.parse().unwrap();
        assert_eq!(rules(&results), expected, "{line}");
        let (out, err) = self.run(line, code);
        out + &err
    }
}

fn object(kind: &str, namespace: &str, name: &str, fields: Value) -> Value {
    let mut object = fields;
    object["apiVersion"] = json!(match kind {
        "Profile" => "tuned.openshift.io/v1",
        "ClusterServiceVersion" => "operators.coreos.com/v1alpha1",
        "Deployment" => "apps/v1",
        "FeatureGate" => "config.openshift.io/v1",
        "ManagedCluster" => "cluster.open-cluster-management.io/v1",
        _ => "v1",
    });
    object["kind"] = json!(kind);
    object["metadata"]["name"] = json!(name);
    object["metadata"]["namespace"] = json!(namespace);
    object
}

fn definition(group: &str, version: &str, kind: &str) -> CustomResourceDefinition {
    let plural = format!("{}s", kind.to_lowercase());
    let schema = json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
    let version = json!({
        "name": version, "served": true, "storage": true, "schema": { "openAPIV3Schema": schema },
    });
    let definition = json!({
        "metadata": { "name": format!("{plural}.{group}") },
        "spec": {
            "group": group, "scope": "Namespaced", "versions": [version],
            "names": { "kind": kind, "plural": plural },
        },
    });
    from_value(definition).unwrap()
}

/// Returns the objects of a sample, without what only a server writes.
fn objects_of(name: &str) -> Vec<Value> {
    let input = Input::from_text(&sample(name));
    let objects = input.objects().map(|object| {
        let mut object = object.unwrap().to_json().unwrap();
        object.as_object_mut().unwrap().remove("status");
        let metadata = object["metadata"].as_object_mut().unwrap();
        metadata.retain(|key, _| ["name", "namespace"].contains(&key.as_str()));
        object
    });
    objects.collect()
}

fn cluster(configuration: &Value) -> Value {
    let mut cluster = objects_of("preflight.yaml").remove(1);
    cluster["spec"]["clusterID"] = json!("0f6b9e0a-7f5e-4f0e-8d5c-6f6f0f4f3a11");
    cluster["spec"]["configuration"] = configuration.clone();
    cluster
}

fn providers() -> Value {
    let open_id = json!({
        "clientID": "prod", "clientSecret": { "name": "iam-client" }, "ca": { "name": "iam-ca" },
        "issuer": "https://iam.example.com", "claims": { "preferredUsername": ["name"] },
    });
    json!({ "identityProviders": [{ "name": "IAM", "type": "OpenID", "openID": open_id }] })
}

#[tokio::test(flavor = "multi_thread")]
async fn live_clusters_are_checked() {
    let env = KubeEnv::builder().start().await.unwrap();
    let mut definitions = crds();
    definitions.extend([
        definition("tuned.openshift.io", "v1", "Profile"),
        definition("operators.coreos.com", "v1", "OperatorGroup"),
        definition("operators.coreos.com", "v1alpha1", "Subscription"),
        definition("operators.coreos.com", "v1alpha1", "ClusterServiceVersion"),
    ]);
    for (group, kind) in [
        ("config.openshift.io", "FeatureGate"),
        ("cluster.open-cluster-management.io", "ManagedCluster"),
    ] {
        let mut global = definition(group, "v1", kind);
        global.spec.scope = "Cluster".into();
        definitions.push(global);
    }
    env.install_crds(&definitions).await.unwrap();
    for name in ["clusters", "hypershift", "local-cluster", "openshift-config-managed", TUNING] {
        env.create_namespace(name).await.unwrap();
    }
    let flat = "config view --flatten --raw -o json".split(' ');
    let kubeconfig = ends(env.kubectl().args(flat), 0).0.parse().unwrap();
    let server = Server { env, kubeconfig };

    create_cluster(&server);
    logins_and_feature_sets(&server);
    what_is_forbidden_is_not_checked(&server);
    tuning(&server);
    sriov_until_its_configuration(&server);
    let config = [definition("sriovnetwork.openshift.io", "v1", "SriovOperatorConfig")];
    server.env.install_crds(&config).await.unwrap();
    server.write("config.yaml", &server.run("pool sriov --operator-config", 0).0);
    server.kubectl("apply -f config.yaml");
    assert!(server.finds(&format!("{CLUSTER} --sriov"), 0, &[]).contains("operator is ready"));
    feature_gate_and_import(&server);
    dashboards(&server);
    assert!(server.finds("check --operator next", 0, &[]).contains("4.18 supports 1 of 1"));

    // A program may run the checks in tasks of their own.
    let client = server.env.client();
    let check = ClusterCheck::new(&client, "clusters/prod".parse().unwrap()).with_nodes();
    let mut tasks = tokio::task::JoinSet::new();
    tasks.spawn(check.with_sriov().run());
    tasks.spawn(async move { check_dashboards(&client).await });
    for checks in tasks.join_all().await {
        assert!(checks.unwrap().is_allowed());
    }
}

fn feature_gate_and_import(server: &Server) {
    let check = format!("{CLUSTER} --feature-gate --imported");
    server.finds(&check, 1, &["feature-set-differs", "not-imported"]);
    for (set, status, code, expected) in [
        ("TechPreviewNoUpgrade", "Unknown", 1, &["feature-set-differs", "import-unfinished"][..]),
        ("", "True", 0, &[]),
    ] {
        let conditions = ["ManagedClusterJoined", "ManagedClusterConditionAvailable"]
            .map(|kind| json!({ "type": kind, "status": status }));
        server.apply(&[
            object("FeatureGate", "", "cluster", json!({ "spec": { "featureSet": set } })),
            object("ManagedCluster", "", "prod", json!({ "status": { "conditions": conditions } })),
        ]);
        server.finds(&check, code, expected);
    }
}

fn create_cluster(server: &Server) {
    assert!(server.run(CLUSTER, 3).1.contains("there is no HostedCluster clusters/prod"));
    let mut objects = objects_of("pools-before.yaml");
    objects[0] = cluster(&json!({}));
    objects.push(objects_of("preflight.yaml").remove(0));
    server.apply(&objects);
    let template = "https://oauth.prod.example.com:443/oauth2callback/[identity-provider-name]";
    server.set_status(
        "-n clusters hostedcluster prod",
        &json!({ "oauthCallbackURLTemplate": template, "kubeconfig": { "name": "admin" } }),
    );
    assert_eq!(
        server.run(CLUSTER, 0).0,
        "HostedCluster clusters/prod: kubeadmin is the only user; it is removed as soon as oauth is set\n\
         NodePool clusters/metal: gets the TuneD profile openshift-node\n\
         NodePool clusters/workers: gets the TuneD profile perf-tuning\n"
    );
}

fn logins_and_feature_sets(server: &Server) {
    let change = format!("{CLUSTER} prod.json");
    let with_providers = cluster(&json!({ "oauth": providers() }));
    server.write("prod.json", &with_providers.to_string());
    server.finds(&change, 1, &["reference-missing", "reference-missing", "kubeadmin-removed"]);

    let secret = |key: &str| {
        object("Secret", "clusters", "iam-client", json!({ "stringData": { key: PASSWORD } }))
    };
    let ca = object("ConfigMap", "clusters", "iam-ca", json!({ "data": { "ca.crt": "a" } }));
    server.apply(&[secret("secret"), ca]);
    server.finds(&change, 1, &["reference-key-missing", "kubeadmin-removed"]);
    server.write("secret.json", &secret("clientSecret").to_string());
    let text = server.finds(&format!("{change} secret.json"), 0, &["kubeadmin-removed"]);
    assert!(text.contains("of IAM: https://oauth.prod.example.com:443/oauth2callback/IAM"));

    let preview = json!({ "featureSet": "TechPreviewNoUpgrade" });
    let with_preview = cluster(&json!({ "oauth": providers(), "featureGate": preview }));
    server.apply(&[secret("clientSecret"), with_preview]);
    server.finds(&format!("{CLUSTER} --log debug"), 0, &["feature-set-no-way-back"]);
    server.write("prod.json", &cluster(&json!({})).to_string());
    server.finds(&change, 1, &["kubeadmin-returns", "feature-set-cannot-be-removed"]);
    server.kubectl(
        r#"patch -n clusters hostedcluster prod --type=json -p [{"op":"remove","path":"/spec/configuration/featureGate"}]"#,
    );

    server.write("other.yaml", "{kind: HostedCluster, metadata: {name: stage}}");
    assert!(server.run(&format!("{CLUSTER} other.yaml"), 3).1.contains("of this cluster"));
    let text = server.finds(&format!("{CLUSTER} other.yaml secret.json"), 0, &[]);
    assert!(text.contains("not part of this check: HostedCluster stage"));
}

fn what_is_forbidden_is_not_checked(server: &Server) {
    let mut kubeconfig = server.kubeconfig.clone();
    kubeconfig["users"][0]["user"]["as"] = json!("viewer");
    server.write("viewer", &kubeconfig.to_string());
    server.kubectl("create clusterrole viewer --verb=get,list --resource=hostedclusters,nodepools");
    server.kubectl("create clusterrolebinding viewer --clusterrole=viewer --user=viewer");
    let text = server.finds(&format!("{CLUSTER} --nodes --kubeconfig viewer"), 3, &[]);
    for what in [
        "Secret clusters/iam-client",
        "ConfigMap clusters/iam-ca",
        "ConfigMap clusters/chrony",
        "the hosted cluster",
    ] {
        assert!(text.contains(&format!("not checked: {what}: ")), "{what}");
    }
    assert!(text.contains("forbidden") && !text.contains("missing"));
    assert!(server.run("check --dashboards --kubeconfig viewer", 3).1.contains("forbidden"));
}

fn tuning(server: &Server) {
    server.write("chrony.yaml", &sample("machine-config.yaml"));
    server.finds(&format!("{CLUSTER} chrony.yaml"), 1, &["field-misplaced"; 3]);
    server.kubectl("delete -n clusters configmap chrony");
    server.finds(CLUSTER, 1, &["config-map-missing"]);
    server.kubectl("delete -n clusters nodepool metal");

    let labels = json!({ "labels": { "hypershift.openshift.io/nodePool": "workers" } });
    let node = |name| object("Node", "", name, json!({ "metadata": labels }));
    let profile = |name, degraded: &str| {
        let message = "TuneD daemon issued one or more error message(s) during profile application";
        let conditions = json!([
            { "type": "Applied", "status": "True" },
            { "type": "Degraded", "status": degraded, "message": message },
        ]);
        let fields = json!({
            "spec": { "config": { "tunedProfile": "perf-tuning" } },
            "status": { "tunedProfile": "perf-tuning", "conditions": conditions },
        });
        object("Profile", TUNING, name, fields)
    };
    server.apply(&[node("workers-1"), node("workers-2")]);
    server.apply(&[profile("workers-1", "False"), profile("workers-2", "True")]);
    server.write("hosted", &server.kubeconfig.to_string());
    let line = format!("{CLUSTER} --nodes --hosted-kubeconfig hosted");
    assert!(server.finds(&line, 1, &["profile-degraded"]).contains("1 of 2 nodes"));

    let data = json!({ "stringData": { "kubeconfig": server.kubeconfig.to_string() } });
    server.apply(&[profile("workers-2", "False"), object("Secret", "clusters", "admin", data)]);
    assert!(server.finds(&format!("{CLUSTER} --nodes"), 0, &[]).contains("2 of 2 nodes"));
}

fn sriov_until_its_configuration(server: &Server) {
    let line = format!("{CLUSTER} --sriov");
    server.finds(&line, 1, &["sriov-no-version"]);
    server.write("sriov.yaml", &server.run("pool sriov", 0).0);
    server.kubectl("apply -f sriov.yaml");
    let version = |phase: &str| {
        let status = json!({ "status": { "phase": phase, "message": "waiting for deployment" } });
        object("ClusterServiceVersion", SRIOV, "sriov-network-operator.v4.16.0", status)
    };
    let spec = json!({ "spec": { "containers": [{ "name": "a", "image": "a" }] } });
    server.apply(&[
        version("Installing"),
        object("ServiceAccount", SRIOV, "default", json!({})),
        object("Pod", SRIOV, "sriov-network-operator-1", spec),
    ]);
    server.finds(&line, 1, &["sriov-phase", "sriov-pod"]);
    server.apply(&[version("Succeeded")]);
    server.set_status(
        &format!("-n {SRIOV} pod sriov-network-operator-1"),
        &json!({ "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] }),
    );
    server.finds(&line, 1, &["sriov-no-config"]);
}

fn dashboards(server: &Server) {
    const LINE: &str = "check --dashboards";
    assert!(server.finds(LINE, 3, &[]).contains("no Deployment hypershift/operator"));
    let operator = |variables: Value| {
        let labels = json!({ "name": "operator" });
        let container = json!({ "name": "operator", "image": "a", "env": variables });
        let pod =
            json!({ "metadata": { "labels": labels }, "spec": { "containers": [container] } });
        let spec = json!({ "selector": { "matchLabels": labels }, "template": pod });
        object("Deployment", "hypershift", "operator", json!({ "spec": spec }))
    };
    server.apply(&[operator(json!([]))]);
    server.finds(LINE, 1, &["dashboards-off"]);
    let flags = json!({ "data": { "installFlagsToAdd": "--monitoring-dashboards" } });
    let name = "hypershift-operator-install-flags";
    server.apply(&[object("ConfigMap", "local-cluster", name, flags)]);
    server.finds(LINE, 1, &["dashboards-pending"]);
    server.apply(&[operator(json!([{ "name": "MONITORING_DASHBOARDS", "value": "1" }]))]);
    server.finds(LINE, 1, &["dashboard-template-missing"]);
    server.write("template.yaml", &server.run("metrics dashboard", 0).0);
    server.kubectl("apply -f template.yaml");
    server.finds(LINE, 1, &["dashboard-missing"]);
    let (dashboard, _) = server.run("metrics dashboard clusters/prod", 0);
    assert!(dashboard.contains("0f6b9e0a-7f5e-4f0e-8d5c-6f6f0f4f3a11"));
    server.write("dashboard.yaml", &dashboard);
    server.kubectl("apply -f dashboard.yaml");
    server.finds(LINE, 0, &[]);
}
