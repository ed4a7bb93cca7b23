//! A seeded model of recorders under restores, stalls, clock steps and merges, in virtual time.
//! A ledger of etcd's states decides if a fold is right.

mod world;

use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use futures_util::future::{BoxFuture, join_all};
use jiff::{SignedDuration, Timestamp};
use object_store::memory::InMemory;
use object_store::throttle::{ThrottleConfig, ThrottledStore};
use tokio::time::{Instant, sleep_until, timeout_at};
use tokio_util::sync::CancellationToken;

use self::world::{Shared, State, World, back_up_without_comparison};
use super::Recorder;
use super::etcd::Etcd as _;
use crate::backup::formats::clock_watch::Times;
use crate::backup::{BackupError, BackupStore, Moment};

const PROD: &str = "clusters/prod";
/// The age of the oldest write that a fold may lack, as the manual states it.
const TOLERANCE: Duration = Duration::from_secs(10);
/// The seconds in which a recorder recovers. It waits for a minute between two backups.
const RECOVERY: u64 = 85;

#[derive(Debug, Clone, Copy)]
enum Fault {
    Kill,
    Freeze,
    SlowStore,
    SecondRecorder,
    Compaction,
    Backup,
    Restore,
    /// A restore, after which a compaction leaves the recorder only equal values to compare.
    HiddenRestore,
    NewCluster,
    ClockBack,
    ClockAhead,
}

/// A time at which a fold is tried.
#[derive(Debug, Clone, Copy)]
struct Sample {
    real: Instant,
    shown: Timestamp,
    is_calm: bool,
}

struct Run {
    random: Rng,
    world: Shared,
    objects: Arc<ThrottledStore<InMemory>>,
    store: BackupStore,
    recorders: Vec<BoxFuture<'static, ()>>,
    samples: Vec<Sample>,
    /// The times over which the clock has stepped back.
    stepped: Vec<Times>,
    /// The time without a running recorder. A step within it cannot be dated.
    away: Duration,
    has_lost_data: bool,
}

impl Fault {
    const ALL: [Self; 11] = [
        Self::Kill,
        Self::Freeze,
        Self::SlowStore,
        Self::SecondRecorder,
        Self::Compaction,
        Self::Backup,
        Self::Restore,
        Self::HiddenRestore,
        Self::NewCluster,
        Self::ClockBack,
        Self::ClockAhead,
    ];
}

impl Run {
    fn new(seed: u64) -> Self {
        let objects = Arc::new(ThrottledStore::new(InMemory::new(), ThrottleConfig::default()));
        let (random, world, store) =
            (Rng::with_seed(seed), World::new(), BackupStore::new(objects.clone()));
        let (recorders, samples, stepped, away, has_lost_data) = Default::default();
        world.send_modify(|world| world.write(b'0', Some(0)));
        Self { random, world, objects, store, recorders, samples, stepped, away, has_lost_data }
    }

    fn recorder(&self, world: &Shared) -> Recorder {
        Recorder::of(self.store.clone(), PROD.into(), PROD.into(), world.clone())
    }

    fn start_recorder(&mut self) {
        self.recorders.push(Box::pin(self.recorder(&self.world).run(CancellationToken::new())));
    }

    fn write(&mut self) {
        let (key, value) = (self.random.lowercase().try_into().unwrap(), self.random.u32(..));
        self.world.send_modify(|world| {
            let deletes = value % 3 == 0 && world.state().contains_key(&vec![key]);
            world.write(key, (!deletes).then_some(value));
        });
    }

    async fn idle(&mut self, milliseconds: u64) {
        let end = Instant::now() + Duration::from_millis(milliseconds);
        if self.recorders.is_empty() {
            self.away += Duration::from_millis(milliseconds);
        }
        let _ = timeout_at(end, join_all(&mut self.recorders)).await;
        sleep_until(end).await;
    }

    /// Writes for about this time, and notes one of its moments.
    async fn work(&mut self, seconds: u64, is_calm: bool) {
        let (began, mut moments) = (Instant::now(), Vec::new());
        while began.elapsed().as_secs() < seconds {
            self.write();
            let [first, second] = [(); 2].map(|()| self.random.u64(2..4_000));
            self.idle(first).await;
            moments.push(Sample { real: Instant::now(), shown: self.world.now(), is_calm });
            self.idle(second).await;
        }
        self.samples.extend(self.random.choice(moments));
    }

    fn step_clock(&mut self, seconds: i64) {
        let before = self.world.now();
        self.world.send_modify(|world| world.clock_error += SignedDuration::from_secs(seconds));
        self.stepped.push(self.world.now() - TOLERANCE..=before + TOLERANCE);
    }

    fn compact(&self, margin: u64) {
        self.world.send_modify(|world| {
            world.compacted = world.compacted.max(world.revision().saturating_sub(margin));
        });
    }

    fn delay_store(&self, milliseconds: u64) {
        self.objects
            .config_mut(|delays| delays.wait_put_per_call = Duration::from_millis(milliseconds));
    }

    /// Replaces the last revisions. Both histories have the same change at the stored revision.
    async fn restore(&mut self, ending: Option<u32>) {
        let lost = self.random.usize(1..9);
        let fork = self.world.borrow().history.len();
        let diverge = |run: &mut Self| {
            (0..lost).for_each(|_| run.write());
            for value in [Some(0), ending] {
                run.world.send_modify(|world| world.write(b'L', value));
            }
        };
        diverge(self);
        self.idle(6_000).await;
        self.world.send_modify(|world| {
            world.history.truncate(fork);
            world.restarts += 1;
        });
        diverge(self);
        self.has_lost_data = true;
    }

    async fn strike(&mut self, fault: Fault) {
        let seconds = self.random.u64(3..45);
        match fault {
            Fault::Restore => self.restore(None).await,
            Fault::HiddenRestore => {
                self.restore(Some(1)).await;
                self.compact(1);
            }
            Fault::NewCluster => self.world.send_modify(|world| {
                (world.cluster_id, world.restarts) = (world.cluster_id + 1, world.restarts + 1);
            }),
            Fault::SlowStore => self.delay_store(seconds * 700),
            Fault::SecondRecorder => self.start_recorder(),
            Fault::ClockBack => self.step_clock(-seconds.cast_signed()),
            Fault::ClockAhead => self.step_clock(3_600),
            Fault::Kill | Fault::Freeze | Fault::Compaction | Fault::Backup => {}
        }
        let is_away = match fault {
            Fault::Kill | Fault::Freeze | Fault::Compaction => true,
            _ => self.random.u8(..4) == 0,
        };
        let frozen = if is_away { std::mem::take(&mut self.recorders) } else { Vec::new() };
        self.work(seconds, false).await;
        self.recorders.extend(frozen);
        self.heal(fault).await;
    }

    async fn heal(&mut self, fault: Fault) {
        self.delay_store(20);
        match fault {
            Fault::Compaction => {
                let margin = self.random.u64(..12);
                self.compact(margin);
            }
            Fault::Backup | Fault::HiddenRestore => {
                drop(back_up_without_comparison(&self.world, &self.store, PROD).await);
            }
            Fault::ClockAhead => self.step_clock(-3_600),
            _ => {}
        }
        if matches!((fault, self.random.bool()), (Fault::Kill, _) | (Fault::ClockAhead, true)) {
            self.recorders.clear();
            self.start_recorder();
            // Without a first reading, no process could know the times that the next step repeats.
            self.idle(1).await;
        }
    }

    async fn state_at(&self, moment: Moment) -> Result<State, BackupError> {
        let (index, _) = self.store.index_at(PROD, moment, "").await?;
        Ok(index
            .entries()
            .map(|(key, entry)| (key.to_vec(), index.value(entry).unwrap()))
            .collect())
    }

    fn may_be_repeated(&self, time: Timestamp) -> bool {
        let widen = |times: &Times| *times.start() - self.away..=*times.end() + self.away;
        self.stepped.iter().any(|times| widen(times).contains(&time))
    }

    /// Returns `true` for a right fold, and `false` for a right refusal.
    async fn judge(&self, Sample { real, shown, is_calm }: Sample) -> Result<bool, String> {
        let state = match self.state_at(Moment::Time(shown)).await {
            Ok(state) => state,
            Err(BackupError::RepeatedTime { .. }) if self.may_be_repeated(shown) => {
                return Ok(false);
            }
            Err(error) if is_calm => return Err(format!("refused without a fault: {error}")),
            Err(BackupError::NotRecorded { proved_before: Some(time), .. }) => {
                return match self.state_at(Moment::Time(time)).await {
                    // Only the whole fold shows a wrong hash.
                    Ok(_) | Err(BackupError::Damaged { .. }) => Ok(false),
                    Err(error) => Err(format!("refused although offered: {error}")),
                };
            }
            Err(_) => return Ok(false),
        };
        let ledger = &self.world.borrow().ledger;
        let first = ledger.partition_point(|(at, _)| *at + TOLERANCE <= real).saturating_sub(1);
        if ledger[first..].iter().any(|(at, known)| *at <= real && *known == state) {
            Ok(true)
        } else if ledger.iter().any(|(_, known)| *known == state) {
            Err(format!("wrong time: {shown}"))
        } else {
            Err(format!("joined histories: {shown}"))
        }
    }

    /// Returns the numbers of refusals and of folds.
    async fn play(&mut self, faults: &[Fault]) -> Result<[u32; 2], String> {
        self.delay_store(20);
        self.start_recorder();
        self.work(20, false).await;
        for &fault in faults {
            self.strike(fault).await;
            // The next fault may come before the recorder has recovered.
            if !matches!(fault, Fault::ClockBack) && self.random.bool() {
                continue;
            }
            self.work(RECOVERY, false).await;
            self.work(10, true).await;
            self.work(15, false).await;
        }
        self.work(RECOVERY * 2, false).await;
        self.idle(6_000).await;
        let mut counts = [0; 2];
        for sample in self.samples.clone() {
            counts[usize::from(self.judge(sample).await?)] += 1;
        }
        match self.state_at(Moment::Latest).await {
            Ok(state) if state == self.world.borrow().state() => Ok(counts),
            Ok(_) => Err("wrong latest: it is not the last state".to_owned()),
            Err(BackupError::NotRecorded { .. }) if self.has_lost_data => Ok(counts),
            Err(error) => Err(format!("refused latest: {error}")),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn each_fold_equals_the_ledger_or_is_refused_within_a_fault() {
    let (mut refused, mut passed, mut findings) = (0, 0, Vec::new());
    let scratch = tempfile::tempdir().unwrap();
    // Seed 2679: a compaction after a restore leaves only an equal deletion.
    // Seeds 35 and 4644: the clock steps just after a backup, which then seems to lack recorded writes.
    // Seed 2266: the cluster id changes while a recorder starts.
    for seed in [2_679, 35, 4_644, 2_266].into_iter().chain(0..hcp_testkit::repeats(25, 5_000)) {
        let mut run = Run::new(seed);
        run.store.scratch = scratch.path().to_owned();
        let faults = [(); 3].map(|()| run.random.choice(Fault::ALL).unwrap());
        match run.play(&faults).await {
            Ok([refusals, folds]) => (refused, passed) = (refused + refusals, passed + folds),
            Err(finding) => findings.push(format!("seed {seed}, {faults:?}: {finding}")),
        }
    }
    println!("{passed} folds equal the ledger, and {refused} are refused");
    assert!(findings.is_empty(), "{}", findings.join("\n"));
    assert!(refused > 10 && passed > refused);
}

#[tokio::test(start_paused = true)]
async fn a_copy_is_not_recorded_under_the_name_of_a_running_cluster() {
    for cluster_id in [1, 2] {
        let (mut run, staging) = (Run::new(1), World::new());
        run.start_recorder();
        // Unlike `work`, this leaves no period without a segment.
        let busy = async |run: &mut Run| {
            for _ in 0..60 {
                run.write();
                run.idle(1_000).await;
            }
        };
        busy(&mut run).await;
        staging.send_modify(|world| {
            (world.cluster_id, world.began) = (cluster_id, run.world.borrow().began);
            (0..500).for_each(|value| world.write(b'S', Some(value)));
        });
        let second = run.recorder(&staging);
        let state = second.subscribe();
        run.recorders.push(Box::pin(second.run(CancellationToken::new())));
        busy(&mut run).await;
        assert_eq!(run.store.list(PROD).await.unwrap().len(), 1);
        let problem = state.borrow().problem.clone().unwrap();
        assert!(matches!(*problem, BackupError::NameInUse { .. }), "{problem}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_last_recorded_time_has_a_write_that_arrives_after_the_stop() {
    let (mut run, stop) = (Run::new(1), CancellationToken::new());
    let recorder = run.recorder(&run.world);
    let state = recorder.subscribe();
    run.recorders.push(Box::pin(recorder.run(stop.clone())));
    run.work(20, true).await;
    run.world.send_modify(|world| {
        world.lag = Some(Duration::from_millis(50));
        world.write(b'L', Some(1));
    });
    stop.cancel();
    run.idle(5_000).await;
    let end = state.borrow().proved.unwrap();
    let folded = run.state_at(Moment::Time(end)).await.unwrap();
    assert_eq!(folded, run.world.borrow().state());
}
