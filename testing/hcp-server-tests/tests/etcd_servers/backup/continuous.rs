//! Records real members, and compares folds with them.

mod faults;
mod histories;
mod last_writes;
mod limits;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use etcd_client::{DeleteOptions, GetOptions, PutOptions, Txn, TxnOp};
use hcp_etcd::backup::{
    BackupError, BackupStore, Identities, Moment, Recorder, Recording, SigningKey, TrustedKeys,
};
use hcp_etcd::snapshot::RestoreMember;
use hcp_etcd::{Client, Clock as _, SystemClock};
use hcp_testkit::KubeFault::Before;
use hcp_testkit::{EtcdCluster, Harm, S3Server, eventually};
use jiff::Timestamp;
use tokio::sync::watch::Receiver;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{PATIENCE, PROD, connect, files, single};

const KEYS: &str = "../../hcp-etcd/tests/data/released/store-signed/test";
const PERIOD: Duration = Duration::from_millis(300);

type State = BTreeMap<Vec<u8>, Vec<u8>>;

/// A recorder that is killed when the value is dropped.
struct Running {
    state: Receiver<Recording>,
    _task: JoinSet<()>,
}

impl Running {
    fn start(store: &BackupStore, client: &Client) -> Self {
        let recorder = Recorder::new(store.clone(), PROD, client.clone());
        Self::of(recorder.with_period(PERIOD).with_hash_period(PERIOD))
    }

    fn of(recorder: Recorder) -> Self {
        let state = recorder.subscribe();
        Self { state, _task: JoinSet::from_iter([recorder.run(CancellationToken::new())]) }
    }

    /// Waits until all earlier writes are in the store.
    async fn caught_up(&self) -> u64 {
        let now = Some(SystemClock.now());
        let proved = async || Some(self.state.borrow().clone()).filter(|state| state.proved > now);
        let found = eventually("the recovery point", PATIENCE, proved).await;
        assert!(found.is_ok(), "{:?}", self.state.borrow());
        found.unwrap().revision
    }
}

/// Returns the revision of a hash that proves more than the base.
fn later_proof(fold: &hcp_etcd::backup::Folded) -> Option<u64> {
    fold.proved_revision.filter(|revision| *revision > fold.base_revision)
}

fn protected(store: BackupStore) -> BackupStore {
    let identities =
        Identities::read("../../hcp-etcd/tests/data/released/store-2/test-key.txt").unwrap();
    store
        .with_compression()
        .with_recipients(identities.recipients())
        .with_identities(identities)
        .with_signing_key(SigningKey::read(format!("{KEYS}.key")).unwrap())
        .with_trusted_keys(TrustedKeys::read(format!("{KEYS}.pub")).unwrap())
}

/// Writes as Kubernetes does, with short leases, deletions of ranges and compactions. Returns some of the states that it has read.
async fn write(
    cluster: &EtcdCluster,
    member: usize,
    rounds: usize,
    random: &mut fastrand::Rng,
) -> Vec<(u64, State)> {
    let (mut etcd, mut states) = (cluster.client(member).await.unwrap(), Vec::new());
    let lease = PutOptions::new().with_lease(etcd.lease_grant(5, None).await.unwrap().id());
    for round in 0..rounds {
        let key = |random: &mut fastrand::Rng| format!("/{}/{}", random.u8(..4), random.u8(..40));
        let value = vec![random.u8(..); random.choice([0, 10, 300, 9_000]).unwrap()];
        match random.u8(..20) {
            0 => drop(
                etcd.delete(&key(random)[..3], Some(DeleteOptions::new().with_prefix()))
                    .await
                    .unwrap(),
            ),
            // The lease may have ended.
            1..4 => drop(etcd.put(key(random), value, Some(lease.clone())).await),
            4 => {
                let both =
                    [TxnOp::put("compact_rev_key", "", None), TxnOp::delete(key(random), None)];
                etcd.txn(Txn::new().and_then(both)).await.unwrap();
            }
            _ => drop(etcd.put(key(random), value, None).await.unwrap()),
        }
        if round % 40 == 39 {
            let all = etcd.get("", Some(GetOptions::new().with_all_keys())).await.unwrap();
            let state = all.kvs().iter().map(|kv| (kv.key().to_vec(), kv.value().to_vec()));
            states.push((all.header().unwrap().revision().unsigned_abs(), state.collect()));
            sleep(PERIOD).await;
        }
    }
    states
}

async fn compact(cluster: &EtcdCluster, member: usize, revision: u64) {
    cluster.client(member).await.unwrap().compact(revision.cast_signed(), None).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn folds_equal_their_source_whatever_is_killed() {
    let cluster = EtcdCluster::builder().members(3).start().await.unwrap();
    let (server, is_down) = (S3Server::start().await.unwrap(), Arc::new(AtomicBool::new(false)));
    let switch = Arc::clone(&is_down);
    server.harm(move |_| switch.load(Ordering::SeqCst).then_some(Before(Harm::Lost)));
    let store = protected(server.store());
    let store = store.with_programs(cluster.assets().etcd.parent().unwrap());
    let (client, random) = (connect(&cluster), &mut fastrand::Rng::with_seed(1));
    write(&cluster, 0, 60, random).await;

    let first = Running::start(&store, &client);
    first.caught_up().await;
    let mut states = write(&cluster, 0, 120, random).await;
    // A revision of 3 MB exceeds the largest request.
    let mut etcd = cluster.client(0).await.unwrap();
    for part in 0..3 {
        let keys = (0..100).map(|key| TxnOp::put(format!("/big/{part}{key:010000}"), "", None));
        etcd.txn(Txn::new().and_then(keys.collect::<Vec<_>>())).await.unwrap();
    }
    etcd.delete("/big/", Some(DeleteOptions::new().with_prefix())).await.unwrap();
    compact(&cluster, 0, first.caught_up().await - 9).await;

    let second = Running::start(&store, &client);
    states.extend(write(&cluster, 0, 80, random).await);
    drop((first, second));
    states.extend(write(&cluster, 0, 40, random).await);
    let third = Running::start(&store, &client);
    compact(&cluster, 0, third.caught_up().await).await;
    store.take(PROD, &client).await.unwrap();

    is_down.store(true, Ordering::SeqCst);
    let before = SystemClock.now();
    states.extend(write(&cluster, 0, 80, random).await);
    assert!(third.state.borrow().revision < states.last().unwrap().0);
    is_down.store(false, Ordering::SeqCst);

    let leader = cluster.leader().await.unwrap();
    cluster.control().stop(cluster.name(leader)).await.unwrap();
    third.caught_up().await;
    let other = (leader + 1) % 3;
    states.extend(write(&cluster, other, 120, random).await);
    let mut etcd = cluster.client(other).await.unwrap();
    let long = etcd.lease_grant(900, None).await.unwrap().id();
    etcd.put("/leased", "a", Some(PutOptions::new().with_lease(long))).await.unwrap();
    third.caught_up().await;
    assert_eq!(spans(&store).await.len(), 1, "one chain has outlasted all of this");

    let mut proved = 0;
    for (revision, state) in &states {
        let backup = store.fold(PROD, Moment::Revision(*revision)).await.unwrap();
        assert!(store.read(&backup, "").await.unwrap() == *state, "{backup}");
        proved += usize::from(later_proof(&backup.folded.unwrap()).is_some());
    }
    assert!(proved >= 3, "only {proved} folds had a hash");
    let earlier = match store.index_at(PROD, Moment::Time(before), "").await {
        Err(BackupError::NotRecorded { last_good, .. }) => last_good.unwrap(),
        found => found.unwrap().1.revision,
    };
    assert!(earlier <= states[6].0);
    for file in files(&server.bucket()) {
        let bytes = std::fs::read(file).unwrap();
        assert!(!bytes.windows(7).any(|name| name == b"/leased"));
    }

    // A real etcd serves the fold, and a recorder follows the new cluster without a word about the old one.
    drop((third, etcd));
    let latest = store.fold(PROD, Moment::Latest).await.unwrap();
    let member = |index| {
        let declared = cluster.declared(index);
        RestoreMember::new(
            declared.name.as_str(),
            &declared.peer_url.to_string(),
            cluster.data_dir(index),
        )
        .unwrap()
    };
    for index in [other, (other + 1) % 3] {
        cluster.control().stop(cluster.name(index)).await.unwrap();
    }
    store.restore(&latest, &[0, 1, 2].map(member)).await.unwrap();
    for index in 0..3 {
        cluster.control().start(cluster.name(index)).await.unwrap();
    }
    let fourth = Running::start(&store, &connect(&cluster));
    fourth.caught_up().await;
    let lease = cluster
        .client(0)
        .await
        .unwrap()
        .lease_time_to_live(long, Some(etcd_client::LeaseTimeToLiveOptions::new().with_keys()))
        .await
        .unwrap();
    assert_eq!((lease.granted_ttl(), lease.keys()), (900, &[b"/leased".to_vec()][..]));
    let has_proof = async || {
        let (revision, state) =
            write(&cluster, 0, 40, &mut fastrand::Rng::with_seed(2)).await.remove(0);
        fourth.caught_up().await;
        let backup = store.fold(PROD, Moment::Revision(revision)).await.unwrap();
        assert!(store.read(&backup, "").await.unwrap() == state);
        later_proof(&backup.folded.unwrap())
    };
    eventually("a hash of the restored cluster", PATIENCE, has_proof).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_etcd_is_proved_but_a_gap_a_loss_or_a_dead_etcd_is_not_idle() {
    let (cluster, client) = single().await;
    let store = BackupStore::directory(cluster.dir().join("backups")).unwrap();
    let random = &mut fastrand::Rng::with_seed(1);
    let recorder = Running::start(&store, &client);
    recorder.caught_up().await;
    recorder.caught_up().await;
    assert_eq!(files(&cluster.dir().join("backups")).len(), 2, "an idle etcd has no segments");

    let mut etcd = cluster.client(0).await.unwrap();
    etcd.put("a", "1", None).await.unwrap();
    recorder.caught_up().await;
    drop(recorder);
    let (compacted, _) = write(&cluster, 0, 40, random).await.remove(0);
    compact(&cluster, 0, compacted).await;
    let recorder = Running::start(&store, &client);
    recorder.caught_up().await;
    assert_eq!(store.list(PROD).await.unwrap().len(), 2, "a gap needs a new base");
    write(&cluster, 0, 40, random).await;
    recorder.caught_up().await;
    let error = store.fold(PROD, Moment::Revision(compacted - 1)).await.unwrap_err();
    assert!(error.to_string().ends_with("the last good revision is 3"), "{error}");

    cluster.control().stop(cluster.name(0)).await.unwrap();
    let stopped = SystemClock.now();
    let fails = async || recorder.state.borrow().problem.clone();
    eventually("the problem", PATIENCE, fails).await.unwrap();
    assert!(recorder.state.borrow().proved < Some(stopped));
    drop(recorder);

    // The new etcd has the same id, and passes the old revision before anybody looks.
    std::fs::remove_dir_all(cluster.data_dir(0).join("member")).unwrap();
    cluster.control().start_new(cluster.name(0)).await.unwrap();
    cluster.leader().await.unwrap();
    let old = spans(&store).await.remove(0);
    write(&cluster, 0, 120, &mut fastrand::Rng::with_seed(9)).await;
    Running::start(&store, &client).caught_up().await;
    assert_eq!((spans(&store).await.remove(0), store.list(PROD).await.unwrap().len()), (old, 3));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_etcd_is_recorded_from_before_its_first_write() {
    let cluster = EtcdCluster::builder().members(1).start().await.unwrap();
    let store = BackupStore::directory(cluster.dir().join("backups")).unwrap();
    let recorder = Running::start(&store, &connect(&cluster));
    assert_eq!(recorder.caught_up().await, 1);
    cluster.client(0).await.unwrap().put("a", "1", None).await.unwrap();
    recorder.caught_up().await;
    assert_eq!(store.list(PROD).await.unwrap().len(), 1);
    for (revision, keys) in [(1, 0), (2, 1)] {
        assert_eq!(store.fold(PROD, Moment::Revision(revision)).await.unwrap().keys, keys);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_write_has_the_time_of_its_arrival_and_not_that_of_its_segment() {
    let (cluster, client) = single().await;
    let mut etcd = cluster.client(0).await.unwrap();
    let store = BackupStore::directory(cluster.dir().join("backups")).unwrap();
    let recorder = Recorder::new(store.clone(), PROD, client).with_period(Duration::from_secs(12));
    let mut state = recorder.subscribe();
    let _task = JoinSet::from_iter([recorder.run(CancellationToken::new())]);
    state.changed().await.unwrap();
    etcd.put("a", "1", None).await.unwrap();
    drop(state.wait_for(|state| state.revision == 3).await.unwrap());
    let changes = store.changes(PROD, |_| Some(())).await.unwrap();
    assert!(changes.list[0].time < changes.spans[0].until, "{changes:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn at_most_ten_seconds_of_writes_are_lost_with_all_members() {
    let cluster = EtcdCluster::builder().members(3).start().await.unwrap();
    let store = protected(BackupStore::directory(cluster.dir().join("backups")).unwrap());
    let recorder = Recorder::new(store.clone(), PROD, connect(&cluster));
    let (mut state, acknowledged) =
        (recorder.subscribe(), Mutex::new(Vec::<(i64, Timestamp)>::new()));
    let mut etcd = cluster.client(0).await.unwrap();
    let writing = async {
        while let Ok(written) = etcd.put("a", "b", None).await {
            acknowledged
                .lock()
                .unwrap()
                .push((written.header().unwrap().revision(), SystemClock.now()));
            sleep(Duration::from_millis(20)).await;
        }
        std::future::pending::<()>().await;
    };
    let disaster = async {
        for _ in 0..3 {
            state.changed().await.unwrap();
        }
        // The worst moment is shortly before the next segment.
        sleep(Duration::from_millis(4_500)).await;
        for index in 0..3 {
            cluster.kill(index).await.unwrap();
        }
    };
    tokio::select! {
        () = recorder.run(CancellationToken::new()) => unreachable!(),
        () = writing => unreachable!(),
        () = disaster => {}
    }
    let latest = store.fold(PROD, Moment::Latest).await.unwrap();
    let acknowledged = acknowledged.into_inner().unwrap();
    let lost: Vec<_> = acknowledged
        .iter()
        .filter(|(it, _)| it.unsigned_abs() > latest.revision)
        .map(|(_, at)| *at)
        .collect();
    let seconds = lost
        .first()
        .zip(lost.last())
        .map(|(first, last)| last.duration_since(*first).as_secs_f64());
    println!("{} of {} writes are lost, those of {seconds:?} s", lost.len(), acknowledged.len());
    assert!(lost.iter().all(|at| Some(*at) >= state.borrow().proved && *at >= latest.time));
    assert!(seconds < Some(10.0) && lost.len() < acknowledged.len() / 2);
}

async fn spans(store: &BackupStore) -> Vec<hcp_etcd::backup::Span> {
    store.recorded(PROD, &store.list(PROD).await.unwrap()).await.unwrap().spans
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_recorder_stores_the_last_write_and_the_time_without_it_is_refused() {
    let (cluster, client) = single().await;
    let plain = BackupStore::directory(cluster.dir().join("backups")).unwrap();
    let store = protected(plain.clone());
    let mut etcd = cluster.client(0).await.unwrap();
    let recorder = Recorder::new(store.clone(), PROD, client.clone()).with_period(PATIENCE);
    let (mut state, stop) = (recorder.subscribe(), CancellationToken::new());
    let writing = async {
        state.wait_for(|state| state.proved.is_some()).await.unwrap();
        let written = etcd.put("last", "", None).await.unwrap();
        stop.cancel();
        written.header().unwrap().revision().unsigned_abs()
    };
    let ((), last) = tokio::join!(recorder.run(stop.clone()), writing);
    assert_eq!(spans(&store).await[0].last_revision, last);

    etcd.put("unseen", "", None).await.unwrap();
    let during = SystemClock.now();
    let unencrypted = Running::start(&plain, &client);
    let refused =
        eventually("the refusal", PATIENCE, async || unencrypted.state.borrow().problem.clone());
    assert!(refused.await.unwrap().needs_recipients());
    drop(unencrypted);
    Running::start(&store, &client).caught_up().await;
    let refused = store.fold(PROD, Moment::Time(during)).await.unwrap_err().to_string();
    assert!(
        refused.contains("no continuous backup was running")
            && refused.ends_with(&format!("is {last}")),
        "{refused}"
    );
}
