use futures_util::FutureExt as _;
use hcp_testkit::{Harm, KubeEnv, KubeFault, faulty_client, frozen_clock_client};
use kube::api::{Patch, PatchParams};
use serde_json::{Value, json};
use tokio::sync::Notify;
use tokio::time::sleep;

use super::*;
use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::steps::Progress;
use crate::runbooks::data::timing::ATTEMPT_TIMEOUT;
use crate::runbooks::engine::step_loop::run_steps;
use crate::runbooks::model::samples::location;
use crate::runbooks::procedures::move_cluster::phase::Route;
use crate::runbooks::procedures::move_cluster::state::{Event, MoveState};
use crate::runbooks::procedures::restore::state::RestoreState;

fn state() -> MoveState {
    MoveState::new(new_run(), "destination".to_owned())
}

#[test]
fn a_record_of_another_version_is_refused_with_the_remedy() {
    let own: Value = serde_json::from_str(&encode(&state(), None).unwrap()).unwrap();
    let [mut older, mut newer, mut unknown, mut misplaced] = [(); 4].map(|()| own.clone());
    older.as_object_mut().unwrap().remove("format");
    newer["format"] = 13.into();
    unknown["step"] = "a-later-step".into();
    misplaced["step"] = "stop-destination".into();
    let released = std::fs::read_to_string("tests/data/released/journal/move.tsv").unwrap();
    let released = released.lines().next().unwrap().split_once('\t').unwrap().1;
    let beyond = released.replace("\"done\":0", "\"done\":14");
    for text in [&own.to_string(), released] {
        decode::<MoveState>(text).unwrap();
        assert_eq!(decode::<RestoreState>(text).unwrap_err(), Refusal::OtherRunbook);
    }
    let records = [older, newer, unknown, misplaced].map(|record| record.to_string());
    for text in records.into_iter().chain([beyond, "{".to_owned(), "[]".to_owned()]) {
        let refused = decode::<MoveState>(&text).unwrap_err().describe(&location());
        assert!(refused.to_string().contains("the program that began it"));
    }
}

#[tokio::test]
async fn a_run_survives_lost_answers_slow_steps_and_a_suspension() {
    let env = KubeEnv::builder().start().await.unwrap();
    for namespace in ["lost", "slow", "suspended"] {
        env.create_namespace(namespace).await.unwrap();
    }
    ends_well_though_the_last_answer_is_lost(&env.client()).await;
    tokio::time::pause();
    let client = frozen_clock_client(&env.client());
    a_slow_step_gets_more_time_and_so_do_the_later_ones(&client).await;
    a_suspended_process_looks_at_the_lease_before_it_works(&client).await;
}

async fn ends_well_though_the_last_answer_is_lost(client: &Client) {
    let (client, faults) = faulty_client(client, |call| {
        (call.write == Some(3)).then_some(KubeFault::After(Harm::Lost))
    });
    Journal::take(Claim::new(&client, "lost", &Process::new()), state(), false)
        .await
        .unwrap()
        .close()
        .await
        .unwrap();
    assert_eq!(faults.struck(), 1);
    // A plan that was made during that run must not begin it again.
    assert!(
        Journal::take(Claim::new(&client, "lost", &Process::new()), state(), true).await.is_err()
    );
}

async fn a_slow_step_gets_more_time_and_so_do_the_later_ones(client: &Client) {
    let mut state = state();
    state.phase = state.phase.turned(Route::Early);
    let mut journal =
        Journal::take(Claim::new(client, "slow", &Process::new()), state, false).await.unwrap();
    let mut seen = Vec::new();
    let mut note = |progress: &Progress<'_>| {
        seen.push((progress.number, progress.reason.map(|reason| reason.id)));
    };
    let slow = |_| sleep(3 * ATTEMPT_TIMEOUT).map(|()| Ok(Event::Done)).boxed();
    let connections = Connections::without_store(&[client], location());
    run_steps(&connections, &mut journal, slow, &mut note).await.unwrap();
    assert_eq!(seen, [(1, Some("slow-answers")), (1, None), (2, None), (3, None)]);
}

async fn a_suspended_process_looks_at_the_lease_before_it_works(client: &Client) {
    let mut journal =
        Journal::take(Claim::new(client, "suspended", &Process::new()), state(), false)
            .await
            .unwrap();
    let wakes = Notify::new();
    let mut has_worked = false;
    let work = async {
        wakes.notified().await;
        has_worked = true;
    };
    let suspend = async {
        let other = Patch::Merge(json!({ "spec": { "holderIdentity": "other" } }));
        let leases = Api::<Lease>::namespaced(client.clone(), "suspended");
        leases.patch(JOURNAL_LEASE, &PatchParams::default(), &other).await.unwrap();
        wakes.notify_one();
        tokio::time::advance(LEASE_DURATION).await;
    };
    let (held, ()) = tokio::join!(biased; journal.hold(work), suspend);
    let error = held.unwrap_err().describe(&location()).error;
    assert!(matches!(error, RunbookError::Taken { holder, .. } if holder == "other"));
    assert!(!has_worked);
}
