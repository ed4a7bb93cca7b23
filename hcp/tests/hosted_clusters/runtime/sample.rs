//! Healthy hosted clusters with real etcd.

use hcp_testkit::played::{definitions, resource};
use hcp_testkit::{HostedEtcd, KubeEnv, KubeEnvBuilder};
use kube::api::{
    Api, ApiResource, DynamicObject, GroupVersionKind, Patch, PatchParams, PostParams,
};
use serde_json::{Value, json};

use super::deploy::kubectl;

const SAMPLE: &str = include_str!("../../../../examples/data/preflight.yaml");

/// Starts a management cluster whose HyperShift operator reports a ready pod.
pub(super) async fn management() -> KubeEnv {
    management_from(KubeEnv::builder()).await
}

pub(super) async fn management_from(builder: KubeEnvBuilder) -> KubeEnv {
    let env = builder.with_controller_manager().start().await.unwrap();
    env.install_crds(&definitions()).await.unwrap();
    for name in ["clusters", "hypershift"] {
        env.create_namespace(name).await.unwrap();
    }
    kubectl(&env, "-n hypershift create deployment operator --image=a");
    let pod =
        async || kubectl(&env, "-n hypershift get pods -o name").lines().next().map(str::to_owned);
    let pod = hcp_testkit::eventually("its pod", super::http::PATIENCE, pod).await.unwrap();
    let ready = json!({ "status": { "conditions": [{ "type": "Ready", "status": "True" }] } });
    kubectl(&env, &format!("-n hypershift patch {pod} --subresource=status -p {ready}"));
    env
}

/// Creates `clusters/NAME` with the pools `NAME-workers` and `NAME-metal`. `change` gets each object before.
pub(super) async fn cluster(
    env: &KubeEnv,
    name: &str,
    members: usize,
    change: impl Fn(&mut Value),
) -> HostedEtcd {
    objects(env, name, change).await;
    Box::pin(HostedEtcd::start(env, name, members)).await.unwrap()
}

/// Does the same without etcd.
pub(super) async fn objects(env: &KubeEnv, name: &str, change: impl Fn(&mut Value)) {
    let text = SAMPLE
        .replace(": prod", &format!(": {name}"))
        .replace("observedGeneration: 4", "observedGeneration: 1");
    let text = text
        .replace("observedGeneration: 2", "observedGeneration: 1")
        .replace("availableUpdates: null", "availableUpdates: []");
    for mut object in serde_saphyr::from_multiple::<Value>(&text).unwrap().drain(1..4) {
        change(&mut object);
        let api = Api::<DynamicObject>::namespaced_with(
            env.client(),
            "clusters",
            &resource(object["kind"].as_str().unwrap()),
        );
        let status = Patch::Merge(json!({ "status": object["status"] }));
        let created = api
            .create(&PostParams::default(), &serde_json::from_value(object).unwrap())
            .await
            .unwrap();
        api.patch_status(&created.metadata.name.unwrap(), &PatchParams::default(), &status)
            .await
            .unwrap();
    }
}

/// Gives the pool `NAME-workers` a machine for which the cloud has no instance.
pub(super) async fn exceed_quota(env: &KubeEnv, name: &str) {
    let of_sets = json!(definitions().last()).to_string();
    let of_platform = of_sets.replace("cluster.x-k8s.io", "infrastructure.cluster.x-k8s.io");
    let definitions = [(of_sets, "Machine"), (of_platform, "AWSMachine")].map(|(text, kind)| {
        serde_json::from_str(
            &text.replace("MachineSet", kind).replace("machineset", &kind.to_lowercase()),
        )
        .unwrap()
    });
    env.install_crds(&definitions).await.unwrap();
    let kind =
        ApiResource::from_gvk(&GroupVersionKind::gvk("cluster.x-k8s.io", "v1beta1", "Machine"));
    let condition = json!({
        "type": "InfrastructureReady", "status": "False", "reason": "InstanceProvisionFailed",
        "message": "VcpuLimitExceeded: You have requested more vCPU capacity than your limit allows",
    });
    let pool = json!({ "hypershift.openshift.io/nodePool": format!("clusters/{name}-workers") });
    let machine = json!({
        "apiVersion": "cluster.x-k8s.io/v1beta1", "kind": "Machine",
        "metadata": { "name": format!("{name}-workers-x7k2p"), "annotations": pool },
        "spec": { "infrastructureRef": { "apiVersion": "infrastructure.cluster.x-k8s.io/v1beta1", "kind": "AWSMachine", "name": "a" } },
        "status": { "conditions": [condition] },
    });
    Api::<DynamicObject>::namespaced_with(env.client(), &format!("clusters-{name}"), &kind)
        .create(&PostParams::default(), &serde_json::from_value(machine).unwrap())
        .await
        .unwrap();
}

/// Creates an object, and writes its status if it has one.
pub(super) async fn create(env: &KubeEnv, object: Value) {
    let status = object["status"].clone();
    let object: DynamicObject = serde_json::from_value(object).unwrap();
    let kind = ApiResource::from_gvk(&object.types.as_ref().unwrap().try_into().unwrap());
    let api = match &object.metadata.namespace {
        Some(namespace) => Api::namespaced_with(env.client(), namespace, &kind),
        None => Api::all_with(env.client(), &kind),
    };
    let name = api.create(&PostParams::default(), &object).await.unwrap().metadata.name.unwrap();
    if !status.is_null() {
        let status = Patch::Merge(json!({ "status": status }));
        api.patch_status(&name, &PatchParams::default(), &status).await.unwrap();
    }
}

/// Returns a pod as the node controller leaves it on a dead node.
pub(super) fn unready_pod(namespace: &str, name: &str, node: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Pod", "metadata": { "namespace": namespace, "name": name },
        "spec": { "nodeName": node, "containers": [{ "name": "main", "image": "a" }] },
        "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": "False" }] },
    })
}
