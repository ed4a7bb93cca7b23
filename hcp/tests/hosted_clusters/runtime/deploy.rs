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
    let env = KubeEnv::builder().start().await.unwrap();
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

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: cargo xtask test --all"]
async fn the_limits_leave_only_our_leases_and_our_fields_of_volumes() {
    let env = KubeEnv::builder().start().await.unwrap();
    deployed(&env, &["repairs", "pools", "limits", "backups", "drills"]).await;
    let create = |object: Value, user: &str| {
        let file = env.dir().join("object.json");
        std::fs::write(&file, object.to_string()).unwrap();
        env.kubectl()
            .args(["create", "--as", user, "--as-group", "g", "-f"])
            .arg(file)
            .output()
            .unwrap()
    };
    kubectl(&env, "create clusterrolebinding a --clusterrole cluster-admin --user a");
    for (name, claim) in [("etcd", "data-etcd-1"), ("shop", "shop")] {
        let spec = json!({
            "capacity": { "storage": "1Gi" }, "accessModes": ["ReadWriteOnce"], "hostPath": { "path": "/a" },
            "claimRef": { "namespace": "clusters-prod", "name": claim },
        });
        let metadata = json!({ "name": name, "labels": { "a": "b" } });
        let volume = json!({ "apiVersion": "v1", "kind": "PersistentVolume", "metadata": metadata, "spec": spec });
        assert!(create(volume, "a").status.success());
    }
    let lease = |name: &str| {
        let lease = json!({ "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": { "name": name, "namespace": "default" } });
        create(lease, ACCOUNT).status.success()
    };
    let volumes = kube::Api::<k8s_openapi::api::core::v1::PersistentVolume>::all(
        env.client_for(ACCOUNT, &[]).unwrap(),
    );
    let change = async |name: &str, patch: Value| {
        let trial = kube::api::PatchParams::default().dry_run();
        volumes
            .patch(name, &trial, &kube::api::Patch::Merge(patch))
            .await
            .map(drop)
            .map_err(|it| it.to_string())
    };
    let ours = json!({ "metadata": { "labels": { "etcd.hcp/kept-for-v1": "a" }, "annotations": { "etcd.hcp/member": "b" } }, "spec": { "persistentVolumeReclaimPolicy": "Delete" } });
    eventually("the policy", PATIENCE, async || change("shop", ours.clone()).await.err())
        .await
        .unwrap();
    assert_eq!(change("etcd", ours).await, Ok(()));
    for patch in [
        json!({ "spec": { "claimRef": null } }),
        json!({ "spec": { "mountOptions": ["ro"] } }),
        json!({ "metadata": { "labels": { "a": null } } }),
        json!({ "metadata": { "annotations": { "a": "b" } } }),
        json!({ "metadata": { "finalizers": null } }),
    ] {
        assert!(change("etcd", patch.clone()).await.unwrap_err().contains("hcp may"), "{patch}");
    }
    assert_eq!(["hcp-etcd", "hcp-nodepool-prod", "worker-1"].map(lease), [true, true, false]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_role_for_repairs_can_check_the_place_of_a_new_member() {
    let env = KubeEnv::builder().start().await.unwrap();
    deployed(&env, &["repairs"]).await;
    for request in ["get storageclasses", "list persistentvolumes", "list nodes"] {
        kubectl(&env, &format!("auth can-i {request} --as {ACCOUNT}"));
    }
}
