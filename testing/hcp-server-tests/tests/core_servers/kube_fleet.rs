//! Reads a fleet from a real kube-apiserver.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::error::Error as _;

use hcp_core::Operator;
use hcp_core::api::crds;
use hcp_core::upgrade::{Fleet, FleetError, Release, UpgradePolicy};
use hcp_testkit::{Harm, KubeEnv, KubeFault, faulty_client};
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::api::{
    Api, ApiResource, DynamicObject, GroupVersionKind, Patch, PatchParams, PostParams,
};
use kube::{Client, ResourceExt};
use serde_json::{Value, json};

const SAMPLE: &str = include_str!("../../../../examples/data/preflight.yaml");
/// The verdict for a healthy cluster without an update graph, whose user has accepted that.
const ONLY_RELEASE_UNCHECKED: &str = "allowed
  warning release-unchecked (Precaution)
          HostedCluster clusters/prod spec.release.image
          the existence and the risks of 4.17.12 were not checked
          -> run again with OpenShift's update graph, which lists the releases and their known risks: specify the URL of an update service, such as https://api.openshift.com/api/upgrades_info/v1/graph, or a file with the JSON that the service returns for the target's channel and the cluster's architecture; to upgrade without this check, accept the rule release-unchecked
  step 1";

fn resource(kind: &str) -> ApiResource {
    let hypershift = GroupVersionKind::gvk("hypershift.openshift.io", "v1beta1", kind);
    match kind {
        "ConfigMap" => {
            let core = GroupVersionKind::gvk("", "v1", kind);
            ApiResource::from_gvk_with_plural(&core, "configmaps")
        }
        "HostedCluster" => ApiResource::from_gvk_with_plural(&hypershift, "hostedclusters"),
        _ => ApiResource::from_gvk_with_plural(&hypershift, "nodepools"),
    }
}

/// Creates an object, and writes its status like an operator.
async fn create(client: &Client, mut object: Value) {
    let kind = object["kind"].as_str().unwrap();
    let namespace = object["metadata"]["namespace"].as_str().unwrap();
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, &resource(kind));
    let status = object.get_mut("status").map(Value::take);
    let object: DynamicObject = serde_json::from_value(object).unwrap();
    let mut created = api.create(&PostParams::default(), &object).await.unwrap();
    if let Some(status) = status {
        created.data["status"] = status;
        let name = created.name_any();
        api.replace_status(&name, &PostParams::default(), &created).await.unwrap();
    }
}

/// Returns the objects of the sample. A new object has the generation 1.
fn sample() -> Vec<Value> {
    let text = SAMPLE.lines().map(|line| match line.split_once("eneration: ") {
        Some((key, rest)) => {
            let rest = rest.trim_start_matches(|digit: char| digit.is_ascii_digit());
            format!("{key}eneration: 1{rest}\n")
        }
        None => format!("{line}\n"),
    });
    serde_saphyr::from_multiple(&text.collect::<String>()).unwrap()
}

async fn start() -> KubeEnv {
    let env = KubeEnv::builder().start().await.unwrap();
    for namespace in ["clusters", "hypershift"] {
        env.create_namespace(namespace).await.unwrap();
    }
    env
}

/// Returns the report of each cluster.
fn reports(fleet: &Fleet) -> Vec<String> {
    let image = "quay.io/openshift-release-dev/ocp-release:4.17.12-x86_64";
    let target = Release::new("4.17.12", image).unwrap();
    let now = "2026-03-01T12:00:00Z".parse().unwrap();
    let mut policy = UpgradePolicy::default();
    policy.accepted.insert("release-unchecked".to_owned());
    let check = |cluster: hcp_core::upgrade::Cluster<'_>| {
        cluster.check_upgrade(&target, &policy, now).to_string()
    };
    fleet.clusters().map(check).collect()
}

#[tokio::test]
async fn a_cluster_and_a_file_give_the_same_answers() {
    let env = start().await;
    env.install_crds(&crds()).await.unwrap();
    let client = env.client();
    for object in sample() {
        create(&client, object).await;
    }
    let fleet = Fleet::read(&client).await.unwrap();
    assert!(fleet.unreadable.is_empty() && fleet.complete, "{fleet:?}");
    assert_eq!(reports(&fleet), reports(&Fleet::from_yaml(SAMPLE).unwrap()));

    let mut get = env.kubectl();
    get.args(["get", "hostedclusters,nodepools,configmaps", "--all-namespaces", "--output=yaml"]);
    let output = get.arg("--show-managed-fields").output().unwrap();
    let printed = Fleet::from_yaml(&String::from_utf8(output.stdout).unwrap()).unwrap();
    assert_eq!(reports(&printed), reports(&fleet));

    assert_eq!(
        reports(&Fleet::read_namespace(&client, "clusters").await.unwrap()),
        reports(&fleet)
    );
    let elsewhere = Fleet::read_namespace(&client, "hypershift").await.unwrap();
    assert_eq!((elsewhere.clusters().count(), elsewhere.operator), (0, fleet.operator));

    // The conditions stay good while one member of etcd is down.
    assert!(reports(&fleet)[0].contains("etcd-unknown"));
    env.create_namespace("clusters-prod").await.unwrap();
    let pod = json!({ "metadata": { "labels": { "app": "etcd" } }, "spec": { "containers": [{ "name": "etcd", "image": "etcd" }] } });
    let spec =
        json!({ "replicas": 3, "selector": { "matchLabels": { "app": "etcd" } }, "template": pod });
    let set =
        serde_json::from_value(json!({ "metadata": { "name": "etcd" }, "spec": spec })).unwrap();
    let sets = Api::<StatefulSet>::namespaced(client.clone(), "clusters-prod");
    sets.create(&PostParams::default(), &set).await.unwrap();
    for (ready, expected) in
        [(2, "REFUSED\n  refusal etcd-member-down"), (3, ONLY_RELEASE_UNCHECKED)]
    {
        let status = Patch::Merge(json!({ "status": { "replicas": 3, "readyReplicas": ready } }));
        sets.patch_status("etcd", &PatchParams::default(), &status).await.unwrap();
        let reports = reports(&Fleet::read(&client).await.unwrap());
        assert!(reports[0].contains(expected), "{}", reports[0]);
    }
    let (failing, _) = faulty_client(&client, |call| {
        call.path.contains("statefulsets").then_some(KubeFault::Before(Harm::Lost))
    });
    assert!(Fleet::read(&failing).await.unwrap_err().is_retryable());
}

#[tokio::test]
async fn missing_permissions_are_named() {
    let env = start().await;
    env.install_crds(&crds()).await.unwrap();
    let kubectl = |arguments: &[&str]| {
        assert!(env.kubectl().args(arguments).output().unwrap().status.success());
    };
    let reader = env.client_for("reader", &[]).unwrap();
    let grant = |name: &str, resource: &str| {
        let resource = format!("--resource={resource}");
        kubectl(&["create", "clusterrole", name, "--verb=list", &resource]);
        let role = format!("--clusterrole={name}");
        kubectl(&["create", "clusterrolebinding", name, &role, "--user=reader"]);
    };
    for kind in ["hostedclusters", "nodepools"] {
        let error = Fleet::read(&reader).await.unwrap_err();
        assert!(error.to_string().contains(kind) && !error.is_retryable(), "{error:?}");
        assert!(error.source().unwrap().to_string().contains("\"reader\""), "{error:?}");
        grant(kind, &format!("{kind}.hypershift.openshift.io"));
    }
    // The operator can be set by hand, so its ConfigMap is not required.
    assert_eq!(Fleet::read(&reader).await.unwrap().operator, None::<Operator>);
}

/// Another version of `HyperShift` can have other definitions.
#[tokio::test]
async fn an_unreadable_object_does_not_hide_others() {
    let env = start().await;
    let client = env.client();
    let error = Fleet::read(&client).await.unwrap_err();
    assert!(matches!(error, FleetError::NotServed { .. }), "{error:?}");

    let open = json!({ "type": "object", "x-kubernetes-preserve-unknown-fields": true });
    let mut definitions = crds();
    for version in definitions.iter_mut().flat_map(|definition| &mut definition.spec.versions) {
        let schema = serde_json::from_value(json!({ "openAPIV3Schema": open })).unwrap();
        version.schema = Some(schema);
        version.subresources.as_mut().unwrap().scale = None;
    }
    env.install_crds(&definitions).await.unwrap();
    for mut object in sample() {
        if object["metadata"]["name"] == "prod-metal" {
            object["spec"]["replicas"] = "three".into();
        }
        create(&client, object).await;
    }
    let fleet = Fleet::read(&client).await.unwrap();
    let [error] = &*fleet.unreadable else { panic!("{fleet:?}") };
    let text = error.to_string();
    assert!(text.contains("NodePool clusters/prod-metal: spec.replicas"), "{text}");
    let reports = reports(&fleet);
    let is_affected = |report: &String| report.contains("unusable-object");
    assert_eq!(reports.iter().map(is_affected).collect::<Vec<_>>(), [true, false], "{reports:?}");
}
