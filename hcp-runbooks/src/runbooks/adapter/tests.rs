//! Effects on a real API server that no journey has.

use futures_util::FutureExt as _;
use hcp_etcd::backup::BackupStore;
use hcp_testkit::{Harm, KubeEnv, KubeFault, eventually, faulty_client};
use kube::api::{Api, DynamicObject, Patch, PatchParams, PostParams};
use kube::{Client, ResourceExt as _};
use serde_json::{from_value, json};

use super::connection::Connections;
use super::objects::Objects;
use super::script;
use crate::runbooks::data::decision::{Decision, SideReader};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::timing::STALL_TIMEOUT;
use crate::runbooks::data::view::object::{Collection, RUN};
use crate::runbooks::engine::step_loop::attempt;
use crate::runbooks::model::samples::{backup, location};
use crate::runbooks::rules::workloads::{etcd_can_restart, stop_control_plane};

const ADMISSION: &str = "admissionregistration.k8s.io/v1beta1";
const NAMESPACE: &str = "clusters-prod";

#[tokio::test]
async fn effects_do_no_harm_on_a_real_server() {
    let env = KubeEnv::builder()
        .apiserver_arg("--feature-gates=MutatingAdmissionPolicy=true")
        .apiserver_arg(format!("--runtime-config={ADMISSION}=true"));
    let env = env.start().await.unwrap();
    env.create_namespace("clusters").await.unwrap();
    env.create_namespace(NAMESPACE).await.unwrap();
    an_object_that_two_moves_need_belongs_to_none_of_them(&env).boxed_local().await;
    a_trial_finds_the_fields_that_a_crd_would_drop(&env).boxed_local().await;
    a_shard_is_refused_and_an_evicted_pod_has_ended(&env.client()).boxed_local().await;
    a_process_that_wakes_up_late_leaves_a_new_namespace_alone(&env.client()).boxed_local().await;
    a_url_is_renewed_before_temporary_credentials_end(&env.client()).boxed_local().await;
    // The policy of this one stays.
    an_object_is_not_deleted_if_admission_gives_it_a_finalizer_back(&env).boxed_local().await;
}

/// Makes one attempt. Returns the id of its reason, or nothing if it is done.
async fn verdict(client: &Client, decide: fn(SideReader<'_>) -> Decision) -> &'static str {
    let directory = tempfile::tempdir().unwrap();
    let connections =
        Connections::new(&[client], location(), &BackupStore::directory(directory.path()).unwrap());
    let result =
        attempt(&connections, "test", |views, now| decide(views.reader(Side::Only, now))).await;
    result.err().map_or("", |fault| fault.describe(&location()).reasons[0].id)
}

async fn a_shard_is_refused_and_an_evicted_pod_has_ended(client: &Client) {
    let name = "etcd-events";
    let [claims, pods] =
        ["PersistentVolumeClaim", "Pod"].map(|kind| Objects::new(client, NAMESPACE, "v1", kind));
    let sets = Objects::new(client, NAMESPACE, "apps/v1", "StatefulSet");
    let metadata = json!({ "name": name, "labels": { "app": "etcd" } });
    let pod = json!({ "metadata": metadata, "spec": { "containers": [{ "name": "etcd", "image": "etcd" }] } });
    let spec = json!({ "selector": { "matchLabels": metadata["labels"] }, "template": pod });
    let set = json!({ "metadata": metadata, "spec": spec });

    assert_eq!(verdict(client, etcd_can_restart).await, "");
    let claim = json!({
        "metadata": { "name": "data-etcd-0", "finalizers": ["kubernetes.io/pvc-protection"] },
        "spec": { "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Gi" } } },
    });

    claims.create("test", from_value(claim).unwrap()).await.unwrap();
    claims.delete("data-etcd-0", None).await.unwrap();
    assert_eq!(verdict(client, etcd_can_restart).await, "claim-deleted");
    claims.merge("data-etcd-0", json!({ "metadata": { "finalizers": null } })).await.unwrap();
    sets.create("test", from_value(set).unwrap()).await.unwrap();
    assert_eq!(verdict(client, etcd_can_restart).await, "etcd-sharded");

    pods.create("test", from_value(pod).unwrap()).await.unwrap();
    assert_eq!(verdict(client, stop_control_plane).await, "pods-must-end");
    let evicted = Patch::Merge(json!({ "status": { "phase": "Failed" } }));
    pods.api.patch_status(name, &PatchParams::default(), &evicted).await.unwrap();
    assert_eq!(verdict(client, stop_control_plane).await, "");

    let deletes = json!({ "persistentVolumeClaimRetentionPolicy": { "whenScaled": "Delete" } });
    sets.merge(name, json!({ "spec": deletes })).await.unwrap();
    assert_eq!(verdict(client, stop_control_plane).await, "volatile-volumes");
}

async fn a_process_that_wakes_up_late_leaves_a_new_namespace_alone(client: &Client) {
    // A lost answer must not turn a finished move into an error.
    let mut faults = Some(KubeFault::After(Harm::Lost));
    let (unreliable, _) = faulty_client(client, move |_| faults.take());
    assert_eq!(
        verdict(&unreliable, |reader| reader.apply(Effect::DeleteNamespace("older".to_owned())))
            .await,
        ""
    );
    let namespaces = Api::<k8s_openapi::api::core::v1::Namespace>::all(client.clone());
    assert_eq!(namespaces.get(NAMESPACE).await.unwrap().metadata.deletion_timestamp, None);
}

async fn an_object_that_two_moves_need_belongs_to_none_of_them(env: &KubeEnv) {
    let maps = Objects::new(&env.client(), "clusters", "v1", "ConfigMap");
    let map = |value| {
        let mut map = DynamicObject::new("ca", &maps.collection.resource);
        map.data = json!({ "data": { "ca.crt": value }, "immutable": value == "fixed" });
        map
    };
    maps.create("a", map("fixed")).await.unwrap();
    maps.create("a", map("outdated")).await.unwrap();
    maps.create("a", map("x")).await.unwrap();
    assert_eq!(maps.require("ca").await.unwrap().annotations()[RUN], "a");
    maps.create("b", map("x")).await.unwrap();
    assert!(!maps.get("ca").await.unwrap().unwrap().annotations().contains_key(RUN));
    maps.create("a", map("x")).await.unwrap();
    let refused = maps.create("a", map("y")).await.unwrap_err().describe(&location()).to_string();
    assert!(refused.contains("another ConfigMap clusters/ca"), "{refused}");
}

async fn a_trial_finds_the_fields_that_a_crd_would_drop(env: &KubeEnv) {
    let schema = json!({ "type": "object", "properties": { "old": { "type": "string" } } });
    let crd = json!({ "metadata": { "name": "pools.example.com" }, "spec": {
        "group": "example.com", "scope": "Namespaced", "names": { "kind": "Pool", "plural": "pools" },
        "versions": [{ "name": "v1", "served": true, "storage": true, "schema": { "openAPIV3Schema": schema } }],
    } });
    env.install_crds(&[from_value(crd).unwrap()]).await.unwrap();
    let pools = Objects::new(&env.client(), "default", "example.com/v1", "Pool");
    let pool = |fields| DynamicObject::new("workers", &pools.collection.resource).data(fields);
    pools.try_create(&pool(json!({ "old": "a" }))).await.unwrap();
    let refused =
        pools.try_create(&pool(json!({ "new": "a" }))).await.unwrap_err().describe(&location());
    assert!(refused.has("fields-dropped") && refused.to_string().contains("\"new\""), "{refused}");
    assert!(pools.list().await.unwrap().is_empty());
}

async fn an_object_is_not_deleted_if_admission_gives_it_a_finalizer_back(env: &KubeEnv) {
    let add = "Object{ metadata: Object.metadata{ finalizers: ['example.com/keep'] } }";
    let rule = json!({ "apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"], "operations": ["UPDATE"] });
    let policy = json!({
        "matchConstraints": { "resourceRules": [rule] }, "reinvocationPolicy": "Never",
        "mutations": [{ "patchType": "ApplyConfiguration", "applyConfiguration": { "expression": add } }],
    });
    for (kind, spec) in [
        ("MutatingAdmissionPolicy", policy),
        ("MutatingAdmissionPolicyBinding", json!({ "policyName": "keep" })),
    ] {
        let kind = Collection::new("", ADMISSION, kind).resource.clone();
        let object = DynamicObject::new("keep", &kind).data(json!({ "spec": spec }));
        Api::all_with(env.client(), &kind).create(&PostParams::default(), &object).await.unwrap();
    }
    let maps = Objects::new(&env.client(), "clusters", "v1", "ConfigMap");
    let uid =
        maps.create("a", DynamicObject::new("held", &maps.collection.resource)).await.unwrap();
    let is_held = async || {
        maps.merge("held", json!({})).await.ok()?;
        maps.get("held").await.ok()??.metadata.finalizers
    };
    eventually("the policy", STALL_TIMEOUT, is_held).await.unwrap();
    let refused = maps.forget("held", &uid).await.unwrap_err().describe(&location()).to_string();
    assert!(refused.contains("example.com/keep"), "{refused}");
    assert_eq!(maps.get("held").await.unwrap().unwrap().metadata.deletion_timestamp, None);
}

async fn a_url_is_renewed_before_temporary_credentials_end(client: &Client) {
    let s3 = hcp_testkit::S3Server::start().await.unwrap();
    let connections =
        Connections::new(&[client], location(), &BackupStore::s3(s3.config()).unwrap());
    let connection = connections.to(Side::Only, "test");
    script::renew_url(connection, &backup(1)).await.unwrap();
    assert!(script::url_is_fresh(connection).await);
    tokio::time::pause();
    tokio::time::advance(std::time::Duration::from_secs(2 * 60)).await;
    tokio::time::resume();
    assert!(!script::url_is_fresh(connection).await);
}
