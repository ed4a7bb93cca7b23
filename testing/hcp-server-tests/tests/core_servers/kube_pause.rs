//! The pause adapter, against a real API server with the definitions of `hcp_core::api`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::time::Duration;

use hcp_core::pause::{
    Pausable, PauseExpectation, PausePlan, PauseProof, PausedKind, Target, observe, pause,
    plan_pause, prove, stop_provider, unpause, upstream, wait_paused, wait_unpaused,
};
use hcp_testkit::played::{PlayedOperator, Specs};
use hcp_testkit::{KubeEnv, KubeShare};
use k8s_openapi::api::apps::v1::Deployment;
use k8s_openapi::api::core::v1::Namespace;
use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};

use crate::pause_fixtures::{CLUSTER, now, options, owner, request, target};

/// A host may spawn each of them on a runtime of many threads.
#[test]
fn the_futures_can_be_sent_to_another_thread() {
    fn sent<F: Future + Send>(_: impl FnOnce(&'static kube::Client, &'static Target) -> F) {}
    sent(|client, target| async move { pause(client, target, &request(), now).await });
    sent(|client, target| async move { unpause(client, target, &owner()).await });
    sent(|client, target| async move {
        wait_paused(client, target, &PauseExpectation::default(), &options(), now).await
    });
}

/// Creates a hosted cluster of two pools in the test's own namespace.
async fn real(namespace: &str, specs: &Specs) -> (KubeShare, PlayedOperator) {
    let env = crate::shared::SERVER.share().await.unwrap();
    let namespaces = kube::Api::<Namespace>::all(env.client.clone());
    for name in [namespace, &format!("{namespace}-{}", CLUSTER.1)] {
        let object = serde_json::from_value(json!({ "metadata": { "name": name } })).unwrap();
        namespaces.create(&kube::api::PostParams::default(), &object).await.unwrap();
    }
    let operator = PlayedOperator::new(env.client.clone(), namespace, CLUSTER.1, now());
    operator.create_cluster(specs, &["a", "b"]).await.unwrap();
    operator.reconcile().await.unwrap();
    (env, operator)
}

/// The objects that are missing to the proof now.
async fn missing(env: &KubeShare) -> Vec<String> {
    let observed = observe(&env.client, &target()).await.unwrap();
    let missing = prove(&observed, &PauseExpectation::default(), now()).unwrap_err();
    missing.gaps.iter().map(|gap| gap.object.clone()).collect()
}

/// The spec of an object, and its annotations.
async fn own(operator: &PlayedOperator, kind: &str, name: &str) -> Value {
    let object = operator.api(kind).get(name).await.unwrap();
    json!([object.data["spec"], object.metadata.annotations])
}

#[tokio::test]
async fn each_level_is_named_until_its_operator_has_seen_the_pause() {
    let (env, operator) = real(CLUSTER.0, &Specs::full()).await;
    let client = env.client.clone();
    let names = [("HostedCluster", "one"), ("NodePool", "a"), ("NodePool", "b")];
    let mut before = Vec::new();
    for (kind, name) in names {
        before.push(own(&operator, kind, name).await);
    }
    let paused = pause(&client, &target(), &request(), now).await.unwrap();
    let of_pools = [
        "NodePool clusters/a",
        "MachineDeployment clusters-one/a",
        "NodePool clusters/b",
        "MachineDeployment clusters-one/b",
    ];
    let control_plane = "HostedControlPlane clusters-one/one";
    let mut expected =
        vec!["HostedCluster clusters/one", control_plane, "Cluster clusters-one/infra"];
    expected.extend(of_pools);
    assert_eq!(missing(&env).await, expected);

    let value = operator.hosted_cluster().await.unwrap();
    assert_eq!(missing(&env).await, expected[1..]);
    operator.control_plane(value.as_deref()).await.unwrap();
    assert_eq!(missing(&env).await, expected[2..]);
    operator.cluster(value.as_deref()).await.unwrap();
    assert_eq!(missing(&env).await, expected[3..]);
    operator.node_pools().await.unwrap();
    let proof =
        wait_paused(&client, &target(), &paused.expectation(), &options(), now).await.unwrap();
    assert_eq!(warnings(&proof), ["pause-auto-repair", "pause-auto-repair"]);

    unpause(&client, &target(), &owner()).await.unwrap();
    for ((kind, name), before) in names.into_iter().zip(&before) {
        assert_eq!(own(&operator, kind, name).await, *before, "{kind} {name}");
    }
    a_pause_that_the_operator_leaves_behind_is_an_error(&env, &operator).await;
}

async fn a_pause_that_the_operator_leaves_behind_is_an_error(
    env: &KubeShare,
    operator: &PlayedOperator,
) {
    let invalid = json!({ "status": { "conditions": [{
        "type": "ValidReleaseImage", "status": "False", "reason": "InvalidImage", "message": "too old",
        "lastTransitionTime": now(),
    }] } });
    let clusters = operator.api("HostedCluster");
    clusters.patch_status("one", &PatchParams::default(), &Patch::Merge(invalid)).await.unwrap();
    let left = async || {
        let observed = observe(&env.client, &target()).await.unwrap();
        observed.still_paused(now()).unwrap()
    };
    assert!(left().await.contains("infra is still paused; remove this cause: ValidReleaseImage"));
    operator.cluster(None).await.unwrap();
    assert!(left().await.starts_with("HostedControlPlane"));
    operator.control_plane(None).await.unwrap();
    assert!(left().await.starts_with("MachineDeployment"));
    let mut without_pools = observe(&env.client, &target()).await.unwrap();
    without_pools.node_pools.clear();
    for machines in &mut without_pools.machines {
        machines.node_pool = Some(format!("clusters/{}", machines.name));
    }
    assert!(without_pools.still_paused(now()).unwrap().contains("its pool is gone"));
    let (client, target, brief) =
        (env.client.clone(), target(), options().with_timeout(Duration::from_secs(1)));
    wait_unpaused(&client, &target, &brief, now).await.unwrap_err();
    operator.node_pools().await.unwrap();
    wait_unpaused(&client, &target, &options(), now).await.unwrap();
}

fn operator_4_15() -> hcp_core::Operator {
    hcp_core::Operator::new("4.15".parse().unwrap()).unwrap()
}

fn warnings(proof: &PauseProof) -> Vec<&'static str> {
    use hcp_core::Rule as _;
    proof.warnings().iter().map(|warning| warning.rule.id()).collect()
}

#[tokio::test]
async fn a_server_without_cluster_api_has_no_machines() {
    let env = KubeEnv::builder().start().await.unwrap();
    env.install_crds(&hcp_core::api::crds()).await.unwrap();
    for namespace in [CLUSTER.0, "clusters-one"] {
        env.create_namespace(namespace).await.unwrap();
    }
    let operator = PlayedOperator::new(env.client(), CLUSTER.0, CLUSTER.1, now());
    operator.create_cluster(&Specs::full(), &[]).await.expect_err("there is no kind Cluster");
    let observed = observe(&env.client(), &target()).await.unwrap();
    assert!(observed.control_plane.is_some());
    assert!(observed.cluster.is_none() && observed.machines.is_empty(), "{observed:?}");
}

#[tokio::test]
async fn a_proof_comes_by_watch_when_the_operators_act() {
    let (env, operator) = real("watched", &Specs::full()).await;
    let client = env.client.clone();
    let target = Target::new("watched", CLUSTER.1);
    let paused = pause(&client, &target, &request(), now).await.unwrap();
    let expectation = paused.expectation().with_operator(operator_4_15());
    let options = options().with_resync(Duration::from_secs(600));
    let proof = tokio::select! {
        proof = wait_paused(&client, &target, &expectation, &options, now) => proof.unwrap(),
        () = operator.run() => unreachable!("the operators never end"),
    };
    assert_eq!(proof.hosted_cluster(), "watched/one");
}

#[tokio::test]
async fn the_server_refuses_what_was_planned_for_another_version_and_what_its_crd_forbids() {
    let (env, operator) = real("refused", &Specs::full()).await;
    let api = operator.api("HostedCluster");
    let patch =
        async |patch: Value| api.patch("one", &PatchParams::default(), &Patch::Merge(patch)).await;
    for value in ["", "1", "${PAUSED_UNTIL}", "null"] {
        let error = patch(json!({ "spec": { "pausedUntil": value } })).await.unwrap_err();
        let kube::Error::Api(status) = error else { panic!("{error:?}") };
        assert!(status.is_invalid(), "{value}: {status:?}");
        assert!(!upstream::parse(value).admitted);
    }
    let object = serde_json::to_value(api.get("one").await.unwrap()).unwrap();
    let planned = Pausable::from_json(PausedKind::HostedCluster, &object).unwrap();
    let plan = plan_pause(&planned, &request(), now()).unwrap();
    let PausePlan::Patch(planned) = plan else { panic!("{plan:?}") };
    patch(json!({ "metadata": { "labels": { "somebody": "else" } } })).await.unwrap();
    let error = patch(planned).await.unwrap_err();
    let kube::Error::Api(status) = error else { panic!("{error:?}") };
    assert!(status.is_conflict(), "{status:?}");
    drop(env);
}

#[tokio::test]
async fn the_provider_of_bare_metal_is_stopped_or_named() {
    let mut specs = Specs::full();
    specs.hosted_cluster["platform"] =
        json!({ "type": "Agent", "agent": { "agentNamespace": "hosts" } });
    let (env, operator) = real("metal", &specs).await;
    let client = env.client.clone();
    let target = Target::new("metal", CLUSTER.1);
    let labels = json!({ "app": "provider" });
    let pod = json!({ "metadata": { "labels": labels }, "spec": { "containers": [{ "name": "a", "image": "a" }] } });
    let provider = json!({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": { "name": "capi-provider" },
        "spec": { "replicas": 1, "selector": { "matchLabels": labels }, "template": pod },
    });
    let deployments = kube::Api::<Deployment>::namespaced(client.clone(), "metal-one");
    deployments
        .patch("capi-provider", &PatchParams::apply("test"), &Patch::Apply(provider))
        .await
        .unwrap();

    let expected = pause(&client, &target, &request(), now).await.unwrap().expectation();
    operator.reconcile().await.unwrap();
    assert!(
        wait_paused(&client, &target, &expected, &options(), now).await.unwrap().provider_runs()
    );
    assert!(
        !stop_provider(&client, &target, &expected, &options(), now).await.unwrap().provider_runs()
    );
    assert_eq!(deployments.get("capi-provider").await.unwrap().spec.unwrap().replicas, Some(0));
}
