//! The custom resources on a real kube-apiserver.
#![expect(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

use std::collections::BTreeMap;

use futures_util::TryStreamExt;
use hcp_core::api::annotations::FORCE_UPGRADE_TO;
use hcp_core::api::patch::FieldPatch;
use hcp_core::api::{HostedCluster, NodePool, crds};
use hcp_testkit::KubeEnv;
use kube::api::{Api, Patch, PatchParams, PostParams, WatchEvent, WatchParams};
use kube::{Client, ResourceExt};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

const OBJECTS: &str = include_str!("../../../../hcp-core/tests/data/crd/base.yaml");

fn object<K: DeserializeOwned>(kind: &str) -> K {
    let mut objects: BTreeMap<String, Value> = serde_saphyr::from_str(OBJECTS).unwrap();
    let mut object = objects.remove(kind).unwrap();
    object["metadata"]["name"] = "prod".into();
    object["spec"]["xNew"] = json!({ "kept": [1, null, {}] });
    serde_json::from_value(object).unwrap()
}

/// A patch changes its fields, and fails if the object has changed.
async fn patch_a_cluster(client: Client) {
    let clusters: Api<HostedCluster> = Api::namespaced(client, "default");
    let created = clusters.create(&PostParams::default(), &object("HostedCluster")).await.unwrap();
    let patch = async |patch: &FieldPatch<HostedCluster>| {
        clusters.patch("prod", &PatchParams::default(), &Patch::Merge(patch.merge_patch())).await
    };
    let image = "quay.io/ocp/release:4.16.0";
    let upgrade = FieldPatch::new()
        .release_image(image)
        .annotation(FORCE_UPGRADE_TO, image)
        .with_resource_version(created.resource_version().unwrap());
    let patched = patch(&upgrade).await.unwrap();
    let mut expected = created.spec;
    expected.release.image = image.into();
    assert_eq!(patched.spec, expected);
    assert_eq!(patched.annotations()[FORCE_UPGRADE_TO], image);
    match patch(&upgrade).await {
        Err(kube::Error::Api(status)) => assert_eq!(status.code, 409),
        other => panic!("{other:?}"),
    }
    let done = patch(&FieldPatch::new().without_annotation(FORCE_UPGRADE_TO)).await.unwrap();
    assert!(!done.annotations().contains_key(FORCE_UPGRADE_TO));
    assert_eq!(done.spec, expected);
}

/// A watch reports changes of the scale.
async fn scale_a_pool(client: Client) {
    let pools: Api<NodePool> = Api::namespaced(client, "default");
    let created = pools.create(&PostParams::default(), &object("NodePool")).await.unwrap();
    let version = created.resource_version().unwrap();
    let two = Patch::Merge(FieldPatch::<NodePool>::new().scaling(Some(2), None).merge_patch());
    pools.patch("prod", &PatchParams::default(), &two).await.unwrap();
    let zero = Patch::Merge(json!({ "spec": { "replicas": 0 } }));
    pools.patch_scale("prod", &PatchParams::default(), &zero).await.unwrap();

    let mut events = Box::pin(pools.watch(&WatchParams::default(), &version).await.unwrap());
    let mut seen = Vec::new();
    while seen.len() < 2 {
        if let Some(WatchEvent::Modified(pool)) = events.try_next().await.unwrap() {
            seen.push(pool.spec.replicas);
        }
    }
    assert_eq!(seen, [Some(2), Some(0)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn objects_can_be_patched_and_watched() {
    let env = KubeEnv::builder().start().await.unwrap_or_else(|error| panic!("{error}"));
    env.install_crds(&crds()).await.unwrap_or_else(|error| panic!("{error}"));
    patch_a_cluster(env.client()).await;
    scale_a_pool(env.client()).await;
}
