//! Failures of the API server, of its connections, and conflicts with other people.

use std::collections::BTreeSet;

use hcp_core::pause::{
    MARKER_ANNOTATION, PauseError, PauseExpectation, PauseRefusal, Target, WaitError, pause,
    unpause, wait_paused,
};
use hcp_testkit::played::PlayedOperator;
use hcp_testkit::{Harm, KubeCall, KubeEnv, KubeFault, faulty_client, random_faults};
use http::Method;
use kube::Client;
use kube::api::{DeleteParams, Patch, PatchParams};
use serde_json::json;

use super::{fresh, written};
use crate::pause_fixtures::{now, options, owner, request, target};

/// Pauses, and waits for the proof while the operators work.
async fn prove(client: &Client, operator: &PlayedOperator) {
    let target = target();
    let paused = pause(client, &target, &request(), now).await.unwrap();
    assert_eq!(
        paused.written,
        ["HostedCluster clusters/one", "NodePool clusters/a", "NodePool clusters/b"]
    );
    let (expectation, options) = (paused.expectation(), options());
    let proof = tokio::select! {
        proof = wait_paused(client, &target, &expectation, &options, now) => proof.unwrap(),
        () = operator.run() => unreachable!("the operators never end"),
    };
    assert_eq!(proof.uid(), paused.hosted_cluster.uid);
    let again = pause(client, &target, &request(), now).await.unwrap();
    assert!(again.written.is_empty(), "{:?}", again.written);
}

/// Harms the first write of each object.
fn first_writes(fault: KubeFault) -> impl FnMut(&KubeCall) -> Option<KubeFault> {
    let mut seen = BTreeSet::new();
    move |call| (call.method == Method::PATCH && seen.insert(call.path.clone())).then_some(fault)
}

pub(super) async fn failed_writes_are_made_again(env: &KubeEnv) {
    for fault in [
        KubeFault::Before(Harm::Lost),
        KubeFault::After(Harm::Lost),
        KubeFault::Before(Harm::Status(409)),
        KubeFault::After(Harm::Status(409)),
        KubeFault::Before(Harm::Status(500)),
        KubeFault::After(Harm::Status(504)),
    ] {
        let operator = fresh(env).await;
        let before = written(&operator).await;
        let (client, faults) = faulty_client(&env.client(), first_writes(fault));
        prove(&client, &operator).await;
        assert_eq!(faults.struck(), 3, "{fault:?}");
        let (client, faults) = faulty_client(&env.client(), first_writes(fault));
        let unpaused = unpause(&client, &target(), &owner()).await.unwrap();
        assert_eq!(
            unpaused.written,
            ["NodePool clusters/a", "NodePool clusters/b", "HostedCluster clusters/one"]
        );
        assert_eq!(faults.struck(), 3, "{fault:?}");
        assert_eq!(written(&operator).await, before, "{fault:?}");
    }
}

pub(super) async fn a_pause_without_an_answer_is_named(env: &KubeEnv) {
    let _operator = fresh(env).await;
    let mut is_gone = false;
    let (client, _) = faulty_client(&env.client(), move |call| {
        is_gone |= call.method == Method::PATCH;
        is_gone.then_some(KubeFault::After(Harm::Lost))
    });
    let error = pause(&client, &target(), &request(), now).await.unwrap_err().to_string();
    assert!(error.contains("after changing HostedCluster clusters/one (perhaps)"), "{error}");
}

pub(super) async fn a_webhook_that_always_fails_is_reported(env: &KubeEnv) {
    let operator = fresh(env).await;
    let before = written(&operator).await;
    let (client, faults) = faulty_client(&env.client(), |call| {
        (call.method == Method::PATCH).then_some(KubeFault::Before(Harm::Status(500)))
    });
    let error = pause(&client, &target(), &request(), now).await.unwrap_err();
    assert!(error.is_retryable(), "{error:?}");
    let cause = std::error::Error::source(&error).unwrap();
    assert!(error.to_string().contains("write HostedCluster clusters/one"), "{error}: {cause}");
    assert_eq!(faults.struck(), 6);
    assert_eq!(written(&operator).await, before);
}

pub(super) async fn random_faults_do_not_change_the_result(env: &KubeEnv) {
    let operator = fresh(env).await;
    let before = written(&operator).await;
    pause(&env.client(), &target(), &request(), now).await.unwrap();
    let paused = written(&operator).await;
    unpause(&env.client(), &target(), &owner()).await.unwrap();
    for seed in 0..5 {
        let (client, _) = faulty_client(&env.client(), random_faults(seed));
        while let Err(error) = pause(&client, &target(), &request(), now).await {
            assert!(error.is_retryable(), "seed {seed}: {error:?}");
        }
        assert_eq!(written(&operator).await, paused, "seed {seed}");
        while let Err(error) = unpause(&client, &target(), &owner()).await {
            assert!(error.is_retryable(), "seed {seed}: {error:?}");
        }
        assert_eq!(written(&operator).await, before, "seed {seed}");
    }
}

pub(super) async fn lost_watches_cost_only_time(env: &KubeEnv) {
    let operator = fresh(env).await;
    let (client, _) = faulty_client(&env.client(), |call| {
        call.query.contains("watch=").then_some(KubeFault::Before(Harm::Lost))
    });
    prove(&client, &operator).await;
}

pub(super) async fn stale_reads_are_waited_out(env: &KubeEnv) {
    let operator = fresh(env).await;
    let client = env.client();
    // The next round of the operator hides this failure, so the proof must remember it.
    let failure = json!({
        "type": "ReconciliationSucceeded", "status": "False", "reason": "Error", "message": "no SSH key", "lastTransitionTime": now(),
    });
    let failure = Patch::Merge(json!({ "status": { "conditions": [failure] } }));
    operator
        .api("HostedCluster")
        .patch_status("one", &PatchParams::default(), &failure)
        .await
        .unwrap();
    let paused = pause(&client, &target(), &request(), now).await.unwrap();
    operator.reconcile().await.unwrap();
    // Everything that the server shows is older than this write, until it is made.
    let later = paused.expectation().with_generation(paused.hosted_cluster.generation + 1);
    let write = async {
        let image = "quay.io/openshift-release-dev/ocp-release:4.18.2-x86_64";
        let patch = Patch::Merge(json!({ "spec": { "release": { "image": image } } }));
        operator.api("HostedCluster").patch("one", &PatchParams::default(), &patch).await.unwrap();
        operator.reconcile().await.unwrap();
    };
    let (target, options) = (target(), options());
    let (proof, ()) = tokio::join!(wait_paused(&client, &target, &later, &options, now), write);
    assert!(proof.unwrap().warnings().iter().any(|it| it.to_string().contains("no SSH key")));
}

pub(super) async fn nothing_is_written_where_one_pool_is_held_by_another_owner(env: &KubeEnv) {
    let operator = fresh(env).await;
    let marker = r#"{"owner":"run-2","since":"2026-01-01T00:00:00Z","set":"true"}"#;
    let patch = Patch::Merge(json!({
        "metadata": { "annotations": { MARKER_ANNOTATION: marker } },
        "spec": { "pausedUntil": "true" },
    }));
    operator.api("NodePool").patch("b", &PatchParams::default(), &patch).await.unwrap();
    let before = written(&operator).await;
    let error = pause(&env.client(), &target(), &request(), now).await.unwrap_err();
    assert!(matches!(error, PauseError::Refused(PauseRefusal::HeldByOther { .. })), "{error:?}");
    let unpaused = unpause(&env.client(), &target(), &owner()).await.unwrap();
    assert!(unpaused.written.is_empty());
    assert_eq!(unpaused.left, ["NodePool clusters/b: held by run-2 since 2026-01-01T00:00:00Z"]);
    assert_eq!(written(&operator).await, before);

    // A pause without a marker is shared, and stays at the end.
    let by_hand =
        Patch::Merge(json!({ "metadata": { "annotations": { MARKER_ANNOTATION: null } } }));
    operator.api("NodePool").patch("b", &PatchParams::default(), &by_hand).await.unwrap();
    pause(&env.client(), &target(), &request(), now).await.unwrap();
    let left = unpause(&env.client(), &target(), &owner()).await.unwrap().left;
    assert!(matches!(&*left, [one] if one.contains("b: somebody else had set")), "{left:?}");
}

pub(super) async fn another_cluster_of_that_name_is_left_alone(env: &KubeEnv) {
    let operator = fresh(env).await;
    let client = env.client();
    let paused = pause(&client, &target(), &request(), now).await.unwrap();
    let one = target().with_uid(&paused.hosted_cluster.uid);
    let clusters = operator.api("HostedCluster");
    let spec = clusters.get("one").await.unwrap().data["spec"].clone();
    clusters.delete("one", &DeleteParams::default()).await.unwrap();
    let other = json!({ "metadata": { "name": "one" }, "spec": spec });
    operator.create("HostedCluster", other).await.unwrap();
    let before = written(&operator).await;
    for error in [
        pause(&client, &one, &request(), now).await.unwrap_err(),
        unpause(&client, &one, &owner()).await.unwrap_err(),
    ] {
        assert!(matches!(error, PauseError::Replaced { .. }), "{error:?}");
    }
    let error = wait_paused(&client, &target(), &paused.expectation(), &options(), now).await;
    let Err(WaitError::Hopeless { missing }) = error else { panic!("{error:?}") };
    assert!(missing.to_string().contains("pause-object-replaced"), "{missing}");
    assert_eq!(written(&operator).await, before);
}

pub(super) async fn pools_are_released_after_their_cluster_is_gone(env: &KubeEnv) {
    let operator = fresh(env).await;
    let client = env.client();
    pause(&client, &target(), &request(), now).await.unwrap();
    operator.api("HostedCluster").delete("one", &DeleteParams::default()).await.unwrap();
    let unpaused = unpause(&client, &target(), &owner()).await.unwrap();
    assert_eq!(unpaused.written, ["NodePool clusters/a", "NodePool clusters/b"]);
    let error = pause(&client, &target(), &request(), now).await.unwrap_err();
    assert!(matches!(error, PauseError::NotFound { .. }), "{error:?}");
    let (gone, anything) = (Target::new("clusters", "two"), PauseExpectation::default());
    let error = wait_paused(&client, &gone, &anything, &options(), now).await;
    assert!(matches!(error, Err(WaitError::Read(PauseError::NotFound { .. }))), "{error:?}");
}

pub(super) async fn a_pause_that_somebody_ends_is_not_waited_for(env: &KubeEnv) {
    let operator = fresh(env).await;
    let client = env.client();
    let paused = pause(&client, &target(), &request(), now).await.unwrap();
    let patch = Patch::Merge(json!({ "spec": { "pausedUntil": null } }));
    operator.api("HostedCluster").patch("one", &PatchParams::default(), &patch).await.unwrap();
    let error = wait_paused(&client, &target(), &paused.expectation(), &options(), now).await;
    let Err(WaitError::Hopeless { missing }) = error else { panic!("{error:?}") };
    assert!(missing.to_string().contains("pause-not-set"), "{missing}");
    let unpaused = unpause(&client, &target(), &owner()).await.unwrap();
    let shared = "NodePool clusters/b: somebody else had set pausedUntil to \"2026-01-01T12:00:00Z\", and this value stays: it is older than the pause that was just released, and has no recorded owner; to end it too, remove spec.pausedUntil";
    assert_eq!(unpaused.left, [shared]);
    assert_eq!(unpaused.lost, ["HostedCluster clusters/one"]);
}
