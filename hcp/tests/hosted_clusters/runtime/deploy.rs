//! Applies the manifests of `deploy/`.

use std::path::Path;
use std::process::Command;

use hcp::runtime::Config;
use hcp_testkit::{KubeEnv, eventually};
use kube::Client;
use serde_json::{Value, json};

use super::http::PATIENCE;

pub(super) const DEPLOY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy");
const ACCOUNT: &str = "system:serviceaccount:hcp:hcp";

/// Returns the output of a program that must succeed.
pub(super) fn run(command: &mut Command) -> String {
    let output = command.output().unwrap();
    let [out, errors] = [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap());
    assert!(output.status.success(), "{command:?}\n{out}{errors}");
    out
}

pub(super) fn kubectl(env: &KubeEnv, arguments: &str) -> String {
    run(env.kubectl().args(arguments.split(' ')))
}

/// A pod that is not `restricted` gives a warning.
fn apply(env: &KubeEnv, folder: &Path) {
    run(env.kubectl().args(["apply", "--server-side", "--warnings-as-errors", "-k"]).arg(folder));
}

/// Applies the base with these components, and returns a client of its service account.
pub(super) async fn deployed(env: &KubeEnv, components: &[&str]) -> Client {
    let overlay = tempfile::tempdir().unwrap();
    std::os::unix::fs::symlink(DEPLOY, overlay.path().join("deploy")).unwrap();
    let paths: Vec<_> = components.iter().map(|name| format!("deploy/components/{name}")).collect();
    let kustomization = json!({ "resources": ["deploy/base"], "components": paths });
    std::fs::write(overlay.path().join("kustomization.yaml"), kustomization.to_string()).unwrap();
    apply(env, overlay.path());
    let question = ["auth", "can-i", "list", "events", "--as", ACCOUNT];
    let is_allowed =
        async || env.kubectl().args(question).output().unwrap().status.success().then_some(());
    eventually("the roles", PATIENCE, is_allowed).await.unwrap();
    env.client_for(ACCOUNT, &[]).unwrap()
}

/// Returns the configuration that the pods would read.
pub(super) fn mounted_config(env: &KubeEnv) -> Config {
    let name = kubectl(env, "-n hcp get deployment hcp -o jsonpath={..configMap.name}");
    Config::from_yaml(&kubectl(
        env,
        &format!(r"-n hcp get configmap {name} -o jsonpath={{.data.config\.yaml}}"),
    ))
    .unwrap()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn the_example_applies_and_the_role_of_the_base_only_reads() {
    let start = async { KubeEnv::builder().start_or_skip().await.unwrap() };
    let Some(env) = Box::pin(start).await else { return };
    let definitions = ["ServiceMonitor", "PrometheusRule"].map(|kind| {
        let plural = format!("{}s", kind.to_lowercase());
        let schema = json!({ "openAPIV3Schema": { "type": "object", "x-kubernetes-preserve-unknown-fields": true } });
        let spec = json!({
            "group": "monitoring.coreos.com", "scope": "Namespaced", "names": { "kind": kind, "plural": plural },
            "versions": [{ "name": "v1", "served": true, "storage": true, "schema": schema }],
        });
        serde_json::from_value(json!({ "metadata": { "name": format!("{plural}.monitoring.coreos.com") }, "spec": spec })).unwrap()
    });
    env.install_crds(&definitions).await.unwrap();
    apply(&env, &Path::new(DEPLOY).join("example"));
    assert_eq!(mounted_config(&env).repairs.len(), 1);
    let verbs = kubectl(&env, "get clusterrole hcp-watch -o jsonpath={.rules[*].verbs[*]}");
    assert!(verbs.split(' ').all(|verb| ["get", "list", "watch"].contains(&verb)), "{verbs}");
    let admitted = kubectl(&env, "-n hcp get networkpolicies -o jsonpath={..ingress[*].from[*]}");
    let prometheus = json!({ "kubernetes.io/metadata.name": "openshift-user-workload-monitoring" });
    assert_eq!(
        admitted.parse::<Value>().unwrap(),
        json!({ "namespaceSelector": { "matchLabels": prometheus } })
    );
}
