//! The example operator, on real servers and on the fake.

#[expect(dead_code, reason = "the tests call `reconcile` themselves")]
#[path = "../../../../examples/restore_operator.rs"]
mod example;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::{FutureExt as _, StreamExt as _};
use hcp::etcd::backup::BackupStore;
use hcp::runbooks::{FakeCluster, RunPhase, Runs};
use hcp_testkit::{Harm, KubeCall, KubeFault, eventually, faulty_client};
use k8s_openapi::api::coordination::v1::Lease;
use kube::api::{Api, DeleteParams, PostParams};
use kube::runtime::controller::{Action, Controller};
use kube::{Client, CustomResourceExt as _, ResourceExt as _};
use serde_json::{Value, from_value, json};
use tokio::sync::Notify;
use tokio::time::Instant;

use self::example::{Context, Restore, reconcile};
use super::{Found, NAMESPACE, PROD, World};
use crate::{forget_the_dead, keys};

const PATIENCE: Duration = Duration::from_secs(180);

async fn create(client: &Client) -> Api<Restore> {
    let jobs = Api::namespaced(client.clone(), "clusters");
    let job = json!({ "metadata": { "name": "job" }, "spec": { "cluster": "prod" } });
    jobs.create(&PostParams::default(), &from_value::<Restore>(job).unwrap()).await.unwrap();
    jobs
}

async fn phase(jobs: &Api<Restore>) -> Option<RunPhase> {
    jobs.get("job").await.unwrap().status.map(|status| status.phase)
}

/// Runs one process of the operator, and notes its longest call of `reconcile`.
async fn operate(client: Client, store: &BackupStore, longest: &Arc<Mutex<Duration>>) {
    let cx = Arc::new(Context { client: client.clone(), store: store.clone(), runs: Runs::new() });
    let timed = |job, cx| {
        let longest = longest.clone();
        async move {
            let begun = Instant::now();
            let action = reconcile(job, cx).await;
            let mut longest = longest.lock().unwrap();
            *longest = longest.max(begun.elapsed());
            action
        }
    };
    Controller::new(Api::all(client), kube::runtime::watcher::Config::default())
        .run(timed, |_, _, _| Action::requeue(Duration::from_millis(200)), cx)
        .for_each(async |_| ())
        .await;
}

/// Returns the next step in the journal.
async fn step(world: &World) -> String {
    let leases = Api::<Lease>::namespaced(world.env.client(), NAMESPACE);
    let Some(lease) = leases.get_opt("hcp-runbook").await.unwrap() else { return "-".to_owned() };
    let record: Value = serde_json::from_str(&lease.annotations()["hcp/runbook"]).unwrap();
    record["step"].as_str().unwrap().to_owned()
}

/// Chooses the write at which a process dies. `visits` counts the earlier kills before this step.
///
/// The first process in a step dies at its first change, and the others when they save the journal
/// or the key. After the last step, each process gets one write further.
fn is_last_write(step: &str, visits: usize) -> impl FnMut(&KubeCall) -> bool + Send + use<> {
    let is_early = visits == 1;
    // Each process first takes the Lease.
    let mut spared = if step == "end" { visits } else { 1 };
    move |call| {
        let is_ours = call.path.contains("/restores/") || call.path.contains("accessreviews");
        let is_record = call.path.contains("/leases") && !call.path.ends_with("/hcp-etcd");
        if call.write.is_none() || is_ours || !(is_early || is_record) {
            return false;
        }
        spared.checked_sub(1).map(|left| spared = left).is_none()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_operator_restores_once_though_it_is_killed_in_each_step_and_after_the_last() {
    let world = World::new().await;
    world.env.install_crds(&[Restore::crd()]).await.unwrap();
    let directory = tempfile::tempdir().unwrap();
    let store = BackupStore::directory(directory.path()).unwrap().with_compression();
    let _kubelet = world.etcd.hide_pods().await.unwrap();
    world.put("before").await;
    let found = Found::of_namespace(&world.env.client(), NAMESPACE).await.unwrap();
    store.take(PROD, &found.client().unwrap()).await.unwrap();
    world.put("after").await;
    let jobs = create(&world.env.client()).await;

    let longest = Arc::default();
    let mut killed_in = BTreeMap::new();
    let mut late_keys = Vec::new();
    let test = async {
        let mut is_last = Some(is_last_write("-", 0));
        while phase(&jobs).await != Some(RunPhase::Finished) {
            let dies = Arc::new(Notify::new());
            let mut dies_at = is_last.take().unwrap();
            let death = dies.clone();
            let (client, _) = faulty_client(&world.env.client(), move |call| {
                dies_at(call).then(|| death.notify_one()).map(|()| KubeFault::After(Harm::Hang))
            });
            let finished = async || (phase(&jobs).await == Some(RunPhase::Finished)).then_some(());
            tokio::select! {
                () = operate(client, &store, &longest).boxed_local() => unreachable!("it never ends"),
                // The last write must have arrived.
                () = dies.notified().then(|()| tokio::time::sleep(Duration::from_millis(300))) => {}
                finished = eventually("the end", PATIENCE, finished) => finished.unwrap(),
            }
            forget_the_dead(&world.env).await;
            let step = step(&world).await;
            println!("killed before {step}");
            // A second restore would lose these writes.
            if step == "end" || (step == "-" && !killed_in.is_empty()) {
                late_keys.push(format!("late-{}", late_keys.len()));
                world.put(late_keys.last().unwrap()).await;
            }
            let visits = killed_in.entry(step.clone()).or_default();
            *visits += 1;
            assert!(*visits < 30, "the operator does not get past {step}");
            is_last = Some(is_last_write(&step, *visits));
        }
    };
    world.with_operators(test.boxed_local()).await;
    assert_eq!(killed_in.len(), 12, "ten steps, the end, and no journal: {killed_in:?}");
    assert!(late_keys.len() >= 3, "{late_keys:?}");
    assert_eq!(keys(&world.etcd).await, [vec!["before".to_owned()], late_keys].concat());
    world.is_as_before().await;
    println!("the longest call of reconcile took {:?}", longest.lock().unwrap());
    world.with_operators(transfers_outlast_their_turns(&world, &store).boxed_local()).await;
}

/// No request fits into one of these turns. A clean stop in the middle lets the next process go on.
async fn transfers_outlast_their_turns(world: &World, store: &BackupStore) {
    let client = world.env.client();
    let until = async |runs: &Runs, steps| loop {
        let request = hcp::restore(&client, PROD, store).once("short turns");
        let turn = request.turn(runs, Duration::from_millis(1)).await.unwrap();
        let status = turn.status(None);
        match turn.again_after() {
            Some(pause) if status.steps_done < steps => tokio::time::sleep(pause).await,
            _ => return status,
        }
        assert_eq!(status.phase, RunPhase::Running, "{status:?}");
    };
    let first = Runs::new();
    until(&first, 4).await;
    first.stop().await.unwrap();
    let journal = Api::<Lease>::namespaced(client.clone(), NAMESPACE).get("hcp-runbook").await;
    assert_eq!(journal.unwrap().spec.unwrap().holder_identity, None);
    assert_eq!(until(&Runs::new(), i32::MAX).await.phase, RunPhase::Finished);
    assert_eq!(keys(&world.etcd).await, ["before"]);
}

/// A host tests its own `reconcile` in this way.
#[tokio::test]
async fn deleting_a_restore_undoes_it_only_if_it_is_not_finished() {
    for (is_deleted_while_down, restores) in [(true, 0), (false, 1)] {
        let fake = FakeCluster::new(PROD).unwrap();
        let jobs = create(&fake.client()).await;
        let cx =
            Arc::new(Context { client: fake.client(), store: fake.store(), runs: fake.runs() });
        for _ in 0..100 {
            if fake.serves() || !is_deleted_while_down {
                reconcile(Arc::new(jobs.get("job").await.unwrap()), cx.clone()).await.unwrap();
            }
        }
        assert_eq!(fake.serves(), !is_deleted_while_down);

        let mut job = jobs.get("job").await.unwrap();
        job.metadata.deletion_timestamp = Some(from_value("2026-01-01T00:00:00Z".into()).unwrap());
        job.metadata.generation = Some(2);
        jobs.replace("job", &PostParams::default(), &job).await.unwrap();
        for _ in 0..100 {
            reconcile(Arc::new(jobs.get("job").await.unwrap()), cx.clone()).await.unwrap();
        }
        assert!(
            jobs.delete("job", &DeleteParams::default())
                .await
                .unwrap()
                .unwrap_left()
                .finalizers()
                .is_empty()
        );
        assert_eq!((fake.restores(), fake.serves()), (restores, true));
    }
}
