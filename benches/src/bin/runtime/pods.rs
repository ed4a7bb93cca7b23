//! Gives each cluster pods, which the runtime must list and watch.

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use hcp::k8s_openapi::api::apps::v1::StatefulSet;
use hcp::k8s_openapi::api::core::v1::Pod;
use hcp_testkit::KubeEnv;
use kube::api::{Api, Patch, PatchParams, PostParams};
use serde_json::json;

use crate::process::Failure;

/// The number of pods for each cluster. A real control plane has 40 to 100.
const PODS: u32 = 10;
const NAMESPACE: &str = "others";

/// Creates ready pods as large as a member of etcd. No kubelet runs them, and they share a
/// namespace, because the runtime keeps nothing of a healthy pod.
pub(crate) async fn create(env: &KubeEnv, clusters: u32) -> Result<(), Failure> {
    env.create_namespace(NAMESPACE).await?;
    let set = Api::<StatefulSet>::namespaced(env.client(), "clusters-prod").get("etcd").await?;
    let mut spec = json!(set)["spec"]["template"]["spec"].take();
    spec["volumes"]
        .as_array_mut()
        .ok_or("etcd has volumes")?
        .push(json!({ "name": "data", "emptyDir": {} }));
    spec["schedulerName"] = "none".into();
    let ready = json!({ "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] } });
    let pods = Api::<Pod>::namespaced(env.client(), NAMESPACE);
    let create = async |number: u32| {
        let name = format!("pod-{number}");
        let pod = serde_json::from_value(json!({ "metadata": { "name": name }, "spec": spec }))?;
        pods.create(&PostParams::default(), &pod).await?;
        pods.patch_status(&name, &PatchParams::default(), &Patch::Merge(&ready)).await?;
        Ok::<_, Failure>(())
    };
    stream::iter(0..clusters * PODS).map(create).buffer_unordered(16).try_collect().await
}
