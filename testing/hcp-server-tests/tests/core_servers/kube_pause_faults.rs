//! The pause adapter against a real API server whose connections fail, and in a process that is killed.

#![expect(clippy::panic, clippy::unwrap_used, reason = "a test fails by panicking")]

mod faults;
mod killed;

use hcp_testkit::KubeEnv;
use hcp_testkit::played::{KINDS, PlayedOperator, Specs, definitions};
use kube::api::{DeleteParams, ListParams, Patch, PatchParams};
use serde_json::{Value, json};

use crate::pause_fixtures::{CLUSTER, now};

/// One server serves all cases: its start takes longer than they do.
#[tokio::test]
async fn a_pause_survives_faults() {
    let env = KubeEnv::builder().start().await.unwrap();
    env.install_crds(&definitions()).await.unwrap();
    for namespace in [CLUSTER.0, "clusters-one"] {
        env.create_namespace(namespace).await.unwrap();
    }
    faults::failed_writes_are_made_again(&env).await;
    faults::a_pause_without_an_answer_is_named(&env).await;
    faults::a_webhook_that_always_fails_is_reported(&env).await;
    faults::random_faults_do_not_change_the_result(&env).await;
    faults::lost_watches_cost_only_time(&env).await;
    faults::stale_reads_are_waited_out(&env).await;
    faults::nothing_is_written_where_one_pool_is_held_by_another_owner(&env).await;
    faults::another_cluster_of_that_name_is_left_alone(&env).await;
    faults::pools_are_released_after_their_cluster_is_gone(&env).await;
    faults::a_pause_that_somebody_ends_is_not_waited_for(&env).await;
    killed::a_killed_pause_converges_when_it_runs_again(&env).await;
    killed::a_killed_unpause_converges_when_it_runs_again(&env).await;
}

/// Replaces all objects by a hosted cluster with two pools. Somebody else has paused pool `b` until a certain time.
async fn fresh(env: &KubeEnv) -> PlayedOperator {
    let operator = PlayedOperator::new(env.client(), CLUSTER.0, CLUSTER.1, now());
    for (kind, ..) in KINDS {
        let all = ListParams::default();
        operator.api(kind).delete_collection(&DeleteParams::default(), &all).await.unwrap();
    }
    operator.create_cluster(&Specs::full(), &["a", "b"]).await.unwrap();
    let patch = Patch::Merge(json!({ "spec": { "pausedUntil": "2026-01-01T12:00:00Z" } }));
    operator.api("NodePool").patch("b", &PatchParams::default(), &patch).await.unwrap();
    operator.reconcile().await.unwrap();
    operator
}

/// Reads `pausedUntil` and the annotations of the objects that a pause writes.
async fn written(operator: &PlayedOperator) -> Vec<Value> {
    let mut all = Vec::new();
    for (kind, name) in [("HostedCluster", "one"), ("NodePool", "a"), ("NodePool", "b")] {
        let object = operator.api(kind).get(name).await.unwrap();
        all.push(json!([name, object.data["spec"]["pausedUntil"], object.metadata.annotations]));
    }
    all
}
