//! Keys and turns: the real driver and journal on the model.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use k8s_openapi::api::coordination::v1::Lease;
use kube::ResourceExt as _;
use kube::api::{Api, DeleteParams, PostParams};
use kube::client::Body;
use serde_json::{Value, from_str, json};

use super::FakeCluster;
use crate::NextAction;
use crate::runbooks::data::options::RestoreChoices;
use crate::runbooks::model::world::SOURCE;
use crate::runbooks::requests::request::{Once, Request};
use crate::runbooks::requests::request::{move_cluster, recover, restore};
use crate::runbooks::requests::runs::Runs;
use crate::runbooks::requests::status::RunPhase::{
    Finished, Refused, Running, Stuck, Undone, Waiting,
};
use crate::runbooks::requests::status::RunStatus;
use crate::runbooks::tasks::recover::SourceIsOff;

const PROD: &str = "clusters/prod";
const TIME: Duration = Duration::from_secs(10);

fn fake() -> FakeCluster {
    FakeCluster::new(PROD).unwrap()
}

fn request(fake: &FakeCluster) -> Request<RestoreChoices> {
    restore(&fake.client(), PROD, &fake.store())
}

fn anew(fake: &FakeCluster, key: &str) -> Once {
    request(fake).choices(RestoreChoices { anew: true, backup: fake.backup(), at: None }).once(key)
}

/// Takes turns until the run no longer runs, or has done this many steps.
async fn until(steps: i32, runs: &Runs, request: impl Fn() -> Once) -> RunStatus {
    for _ in 0..1000 {
        let status = request().turn(runs, TIME).await.unwrap().status(None);
        if status.phase != Running || status.steps_done >= steps {
            return status;
        }
    }
    panic!("the run does not end");
}

async fn end(fake: &FakeCluster, request: impl Fn() -> Once) -> RunStatus {
    until(i32::MAX, &fake.runs(), request).await
}

fn ids(status: &RunStatus) -> Vec<&str> {
    status.reasons.iter().map(|reason| reason.id.as_str()).collect()
}

fn true_condition(status: &RunStatus) -> Vec<(&str, &str)> {
    let found = status.conditions.iter().filter(|condition| condition.status == "True");
    found.map(|condition| (&*condition.type_, &*condition.reason)).collect()
}

fn journals(fake: &FakeCluster) -> Api<Lease> {
    Api::namespaced(fake.client(), "clusters-prod")
}

async fn holder(fake: &FakeCluster) -> Option<String> {
    journals(fake).get("hcp-runbook").await.unwrap().spec?.holder_identity
}

/// Returns the request of a runbook, or of its undo.
type Ask = fn(&FakeCluster, bool) -> Once;

/// Returns the request for each runbook, in the world that it needs.
fn runbooks() -> [(FakeCluster, Ask); 3] {
    let lost = fake();
    lost.lose_management_cluster();
    [
        (fake(), |fake, undo| request(fake).undo(undo).once("a")),
        (fake(), |fake, undo| {
            move_cluster(&fake.client(), &fake.destination(), PROD, &fake.store())
                .undo(undo)
                .once("a")
        }),
        (lost, |fake, undo| {
            recover(&fake.destination(), PROD, &fake.store(), SourceIsOff).undo(undo).once("a")
        }),
    ]
}

/// A turn without time ends at the next request, so the kills come between any two of them.
#[tokio::test]
async fn each_runbook_happens_once_wherever_its_process_is_killed() {
    for index in 0..3 {
        let mut kills = BTreeSet::new();
        for polls in 1.. {
            let (fake, request) = runbooks().into_iter().nth(index).unwrap();
            let runs = fake.runs();
            let mut last = RunStatus::default();
            for _ in 0..polls {
                let polled = futures_util::poll!(Box::pin(request(&fake, false).turn(&runs, TIME)));
                if let std::task::Poll::Ready(turn) = polled {
                    last = turn.unwrap().status(None);
                }
                tokio::task::yield_now().await;
            }
            drop(runs);
            kills.insert(last.steps_done);
            for _ in 0..2 {
                let status = end(&fake, || request(&fake, false)).await;
                assert_eq!((status.phase, fake.restores()), (Finished, 1), "{polls}: {status:?}");
                assert_eq!(status.recovered.is_some(), index == 2);
                assert!(fake.serves() && status.backup.is_some());
            }
            assert!(journals(&fake).get_opt("hcp-runbook").await.unwrap().is_none());
            if last.phase == Finished {
                break;
            }
        }
        assert!(kills.len() > 3, "{kills:?}");
    }
}

#[tokio::test]
async fn an_undo_is_the_result_of_its_key_and_a_finished_run_has_none() {
    for (fake, request) in runbooks() {
        let nothing = end(&fake, || request(&fake, true)).await;
        assert_eq!((nothing.phase, ids(&nothing)), (Refused, vec!["nothing-to-undo"]));
        // The same process gets other settings.
        let runs = fake.runs();
        assert_eq!(until(2, &runs, || request(&fake, false)).await.phase, Running);
        let undone = until(i32::MAX, &runs, || request(&fake, true)).await;
        assert_eq!((undone.phase, true_condition(&undone)), (Undone, vec![("Complete", "Undone")]));
        let again = end(&fake, || request(&fake, false)).await;
        assert_eq!((true_condition(&again), fake.restores()), (vec![("Failed", "Undone")], 0));
    }
    for (fake, request) in runbooks() {
        assert_eq!(end(&fake, || request(&fake, false)).await.phase, Finished);
        assert_eq!(ids(&end(&fake, || request(&fake, true)).await), ["nothing-to-undo"]);
    }
}

#[tokio::test]
async fn another_key_waits_for_the_end_and_then_restores_again() {
    let fake = fake();
    until(3, &fake.runs(), || request(&fake).once("a")).await;
    let waiting = end(&fake, || request(&fake).once("b")).await;
    assert_eq!((waiting.phase, ids(&waiting)), (Waiting, vec!["another-key"]));
    for (key, restores) in [("a", 1), ("b", 2), ("a", 2), ("b", 2)] {
        assert_eq!(end(&fake, || request(&fake).once(key)).await.phase, Finished);
        assert_eq!(fake.restores(), restores);
    }
}

#[tokio::test]
async fn a_new_key_continues_a_run_without_a_key_but_does_not_undo_it() {
    let fake = fake();
    until(3, &fake.runs(), || request(&fake).once("a")).await;
    let undo = async || end(&fake, || request(&fake).undo(true).once("b")).await;
    assert_eq!(ids(&undo().await), ["nothing-to-undo"]);

    let mut journal = journals(&fake).get("hcp-runbook").await.unwrap();
    let record = journal.annotations_mut().get_mut("hcp/runbook").unwrap();
    *record = record.replace(r#""key":"a""#, r#""key":null"#);
    journals(&fake).replace("hcp-runbook", &PostParams::default(), &journal).await.unwrap();
    assert_eq!(ids(&undo().await), ["nothing-to-undo"]);
    for _ in 0..2 {
        let status = end(&fake, || request(&fake).once("b")).await;
        assert_eq!((status.phase, fake.restores()), (Finished, 1));
    }
}

#[tokio::test]
async fn a_stuck_run_is_replaced_once_and_its_key_stays_used() {
    let fake = fake();
    until(8, &fake.runs(), || request(&fake).once("a")).await;
    fake.destroy_data();
    // The key of a run never replaces it.
    let stuck = end(&fake, || anew(&fake, "a")).await;
    assert_eq!((stuck.phase, true_condition(&stuck)), (Stuck, vec![("Failed", "DataLost")]));
    assert_eq!(stuck.reasons[0].next, [NextAction::RestoreAnew]);
    assert!(!stuck.message.contains("::anew"), "{}", stuck.message);

    until(6, &fake.runs(), || anew(&fake, "b")).await;
    for _ in 0..2 {
        assert_eq!((end(&fake, || anew(&fake, "b")).await.phase, fake.restores()), (Finished, 1));
    }
    assert_eq!(ids(&end(&fake, || request(&fake).once("a")).await), ["result-unknown"]);
}

#[tokio::test]
async fn a_key_whose_journal_was_deleted_does_not_begin_again() {
    let fake = fake();
    until(2, &fake.runs(), || request(&fake).once("a")).await;
    journals(&fake).delete("hcp-runbook", &DeleteParams::default()).await.unwrap();
    let status = end(&fake, || request(&fake).once("a")).await;
    assert_eq!((status.phase, ids(&status), fake.restores()), (Refused, vec!["result-unknown"], 0));
}

#[tokio::test]
async fn a_plan_that_another_process_has_overtaken_does_not_restore_again() {
    let fake = fake();
    let late = fake.runs();
    let poll = async || {
        tokio::task::yield_now().await;
        let _ = futures_util::poll!(Box::pin(request(&fake).once("a").turn(&late, TIME)));
    };
    // The first process has found the key unused, and has not taken the Lease yet.
    poll().await;
    poll().await;
    assert_eq!(end(&fake, || request(&fake).once("a")).await.phase, Finished);
    assert_eq!(until(i32::MAX, &late, || request(&fake).once("a")).await.phase, Finished);
    assert_eq!(fake.restores(), 1);
    assert!(journals(&fake).get_opt("hcp-runbook").await.unwrap().is_none());
}

#[tokio::test]
async fn only_what_can_pass_by_itself_gets_another_turn() {
    let fake = fake();
    let turn = async |request: Once| request.turn(&fake.runs(), TIME).await;
    fake.set_reachable(false);
    assert!(turn(request(&fake).once("a")).await.unwrap_err().is_retryable());
    fake.set_reachable(true);

    fake.set_rolling_out(true);
    let waiting = turn(request(&fake).once("a")).await.unwrap();
    assert!(waiting.again_after().is_some());
    assert_eq!(true_condition(&waiting.status(None)), [("Progressing", "WorkloadRollsOut")]);
    fake.set_rolling_out(false);

    let unknown = RestoreChoices { backup: Some("x".to_owned()), ..RestoreChoices::default() };
    fake.delete_backup();
    for (request, id) in [
        (request(&fake).once("a"), "no-backup"),
        (request(&fake).choices(unknown).once("a"), "unknown-backup"),
        (request(&fake).once(""), "bad-key"),
        (restore(&fake.client(), "prod", &fake.store()).once("a"), "bad-cluster-name"),
    ] {
        let refused = turn(request).await.unwrap();
        let status = refused.status(None);
        assert_eq!((status.phase, ids(&status), refused.again_after()), (Refused, vec![id], None));
    }
}

#[tokio::test]
async fn a_clean_stop_gives_the_lease_back_and_leaves_that_of_another_process() {
    let fake = fake();
    let first = fake.runs();
    until(3, &first, || request(&fake).once("a")).await;
    let second = fake.runs();
    until(5, &second, || request(&fake).once("a")).await;
    first.stop().await.unwrap();
    assert!(holder(&fake).await.is_some());
    second.stop().await.unwrap();
    assert_eq!(holder(&fake).await, None);
}

#[tokio::test]
async fn a_running_message_is_one_line_and_names_its_pods() {
    let fake = fake();
    let runs = fake.runs();
    let mut messages = BTreeSet::new();
    loop {
        let status = request(&fake).once("a").turn(&runs, TIME).await.unwrap().status(None);
        if status.phase != Running {
            break;
        }
        messages.insert(status.message);
    }
    assert!(messages.iter().all(|message| !message.contains('\n')), "{messages:#?}");
    let names_pods = |message: &String| message.contains("etcd-0, etcd-1, etcd-2 must terminate");
    assert!(messages.iter().any(names_pods), "{messages:#?}");
}

/// The name and the record were written by the first version with keys. Never change them.
#[tokio::test]
async fn a_key_of_format_1_stays_used() {
    let fake = fake();
    let text = std::fs::read_to_string("tests/data/formats/key-1.json").unwrap();
    let mut lease: Lease = from_str(&text).unwrap();
    let keys = Api::<Lease>::namespaced(fake.client(), "clusters");
    keys.create(&PostParams::default(), &lease).await.unwrap();
    let again = || request(&fake).once("95ada965-aa63-404b-8ae8-e2ad9df1579d");
    let status = end(&fake, again).await;
    assert_eq!((status.phase, fake.restores()), (Finished, 0));
    assert_eq!(status.backup.as_deref(), Some("20261229T134336.420Z-4fb779777e362a1b"));

    let record = lease.annotations_mut().get_mut("hcp/once").unwrap();
    let mut newer: Value = from_str(record).unwrap();
    newer["format"] = 2.into();
    *record = newer.to_string();
    keys.replace(&lease.name_any(), &PostParams::default(), &lease).await.unwrap();
    assert_eq!(ids(&end(&fake, again).await), ["key-unreadable"]);
}

#[tokio::test]
async fn a_run_whose_namespace_is_gone_neither_succeeds_nor_begins_again() {
    for (fake, request) in runbooks().into_iter().take(2) {
        assert_eq!(until(2, &fake.runs(), || request(&fake, false)).await.phase, Running);
        fake.world.lock().delete_namespace(SOURCE);
        for undo in [false, true] {
            let status = end(&fake, || request(&fake, undo)).await;
            assert_eq!((status.phase, ids(&status)), (Refused, vec!["result-unknown"]));
            assert!(journals(&fake).get_opt("hcp-runbook").await.unwrap().is_none());
        }
    }
}

/// Returns a client that gets the answer 401 while the flag is set. Each such answer takes a second.
fn with_expiring_login(client: kube::Client, has_expired: Arc<AtomicBool>) -> kube::Client {
    let service = tower::service_fn(move |request: http::Request<Body>| {
        let client = client.clone();
        let has_expired = has_expired.load(Ordering::Relaxed);
        async move {
            if !has_expired {
                return client.send(request).await;
            }
            tokio::time::advance(Duration::from_secs(1)).await;
            let status = json!({ "status": "Failure", "code": 401, "reason": "Unauthorized" });
            let body = Body::from(status.to_string().into_bytes());
            Ok(http::Response::builder().status(401).body(body).unwrap())
        }
    });
    kube::Client::new(service, "default")
}

#[tokio::test(start_paused = true)]
async fn a_login_that_expires_during_the_outage_is_named_and_a_new_login_resumes() {
    let fake = fake();
    let runs = fake.runs();
    let has_expired = Arc::new(AtomicBool::new(false));
    let client = with_expiring_login(fake.client(), has_expired.clone());
    let request = || restore(&client, PROD, &fake.store()).once("a");
    until(5, &runs, request).await;
    assert!(!fake.serves());

    has_expired.store(true, Ordering::Relaxed);
    let mut failure = None;
    for _ in 0..100 {
        match request().turn(&runs, TIME).await {
            Ok(turn) => assert_eq!(turn.status(None).phase, Running, "{:?}", turn.status(None)),
            Err(error) => {
                failure = Some(NextAction::of_error(&error));
                break;
            }
        }
    }
    assert_eq!(failure, Some(vec![NextAction::LogInAgain]));

    has_expired.store(false, Ordering::Relaxed);
    assert_eq!(until(i32::MAX, &runs, request).await.phase, Finished);
    assert_eq!((fake.restores(), fake.serves()), (1, true));
}
