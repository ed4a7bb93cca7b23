//! Installs HyperShift on an empty management cluster.

use std::fs;
use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use kube::ResourceExt as _;
use kube::api::ListParams;
use serde_json::json;

use super::cloud::Cloud;
use super::objects::{api, apply, merge, open_crd};
use crate::{KubeEnv, TestkitError};

/// The label with which Cluster API finds the version of a provider's objects.
const CONTRACT: &str = "cluster.x-k8s.io/v1beta1";

pub(super) async fn install(env: &KubeEnv, cloud: &Cloud) -> Result<(), TestkitError> {
    apply_files(env, &cloud.assets.crds)?;
    let ca = cloud.files().join("ca.crt");
    let ca = fs::read(&ca).map_err(TestkitError::io("read", &ca))?;
    complete_crds(env, &ca).await.map_err(TestkitError::kube("complete the CRDs"))?;
    apply_text(env, include_str!("management.yaml"))
}

/// Adds what HyperShift's installer and OpenShift would add.
async fn complete_crds(env: &KubeEnv, ca: &[u8]) -> kube::Result<()> {
    let client = env.client();
    let crds = api(&client, "", "apiextensions.k8s.io/v1", "CustomResourceDefinition");
    let webhook = json!({
        "conversionReviewVersions": ["v1"],
        "clientConfig": { "url": "https://127.0.0.1:9443/convert", "caBundle": BASE64_STANDARD.encode(ca) },
    });
    for crd in crds.list_metadata(&ListParams::default()).await? {
        let name = crd.name_any();
        let patch = if name.starts_with("hostedcontrolplanes.") {
            json!({ "metadata": { "labels": { CONTRACT: "v1beta1" } } })
        } else if name.ends_with(".infrastructure.cluster.x-k8s.io") {
            json!({ "metadata": { "labels": { CONTRACT: "v1beta2" } } })
        } else if name.ends_with(".cluster.x-k8s.io") {
            json!({ "spec": { "conversion": { "strategy": "Webhook", "webhook": webhook } } })
        } else {
            continue;
        };
        merge(&crds, &name, patch).await?;
    }
    for kind in ["ServiceMonitor", "PodMonitor", "PrometheusRule"] {
        apply(&client, &open_crd("monitoring.coreos.com", kind, "Namespaced")).await?;
    }
    apply(&client, &open_crd("route.openshift.io", "Route", "Namespaced")).await
}

pub(super) fn apply_text(env: &KubeEnv, yaml: &str) -> Result<(), TestkitError> {
    let file = env.dir().join("applied.yaml");
    fs::write(&file, yaml).map_err(TestkitError::io("write", &file))?;
    apply_files(env, &[file])
}

fn apply_files(env: &KubeEnv, files: &[PathBuf]) -> Result<(), TestkitError> {
    let mut kubectl = env.kubectl();
    kubectl.args(["apply", "--server-side", "--validate=false"]);
    for file in files {
        kubectl.arg("--filename").arg(file);
    }
    let output = kubectl.output().map_err(TestkitError::io("start", Path::new("kubectl")))?;
    if output.status.success() {
        return Ok(());
    }
    Err(TestkitError::Unexpected(format!(
        "kubectl apply: {}",
        String::from_utf8_lossy(&output.stderr)
    )))
}
