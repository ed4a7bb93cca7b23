//! Plays a plan: the writer, the faults and the probes run side by side.

use std::cell::{Cell, RefCell};
use std::path::Path;
use std::time::Duration;

use etcd_client::Client;
use fastrand::Rng;
use rustix::process::Signal;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::bed::Bed;
use super::ledger::{Ledger, Write};
use super::now;
use super::plan::{Kind, Plan, ProcessFault};
use super::service::{Answer, Service};
use super::store::{Files, Store};

/// The time to become ready. A silent request to a bucket may take more than two minutes to fail.
const PATIENCE: Duration = Duration::from_secs(150);
/// The documented 25 seconds after SIGTERM, and some for a busy machine.
const STOP: Duration = Duration::from_secs(30);
const HEALTHY: Duration = Duration::from_secs(15);
const TICK: Duration = Duration::from_millis(50);
/// The number of writes between two compactions, and of those that stay in the history.
const HISTORY: usize = 60;

/// All that the judge has seen.
#[derive(Default)]
pub(super) struct Played {
    pub(super) ledger: Ledger,
    pub(super) probes: Vec<Probe>,
    /// The time at which the service was first ready.
    pub(super) begun: Option<Duration>,
    /// The time at which the last fault has ended.
    pub(super) healed: Duration,
    /// The faults that need no restore, with their times.
    pub(super) faults: Vec<(Duration, String)>,
    pub(super) events: Vec<(Duration, String)>,
    pub(super) log: String,
}

pub(super) struct Probe {
    pub(super) time: Duration,
    /// The store had a fault.
    pub(super) is_harmed: bool,
    /// `None` if the service was not ready.
    pub(super) promise: Option<Promise>,
}

/// This copy of the store restores each write that was acknowledged before this time.
pub(super) struct Promise {
    pub(super) before: Duration,
    pub(super) copy: Files,
}

struct Stage<'a> {
    plan: &'a Plan,
    // The service ends before its store.
    service: RefCell<Service>,
    store: RefCell<Store>,
    played: RefCell<Played>,
    /// The judge has frozen or ended the process.
    is_stopped: Cell<bool>,
    /// The time of the last signal or start.
    disturbed: Cell<Duration>,
    /// This process has accepted a connection.
    has_listened: Cell<bool>,
    /// This process has not been ready yet, and its store has had a fault.
    may_exit: Cell<bool>,
    thawed: Notify,
    is_over: Cell<bool>,
}

pub(super) async fn play(hcpctl: &Path, plan: &Plan) -> Played {
    let directory = tempfile::Builder::new().prefix("hcp-promise-").tempdir().unwrap();
    let store = Store::start(plan, directory.path()).await;
    let mut bed = Box::pin(Bed::start(plan, &store, directory.path())).await;
    let ledger = Ledger::begin(&mut bed.etcd, plan.deletion.map_or(0, |range| range.keys)).await;
    let service = Service::start(store.command(hcpctl), &bed.arguments, directory.path());
    let stage = Stage {
        plan,
        service: service.into(),
        store: store.into(),
        played: RefCell::default(),
        is_stopped: false.into(),
        disturbed: now().into(),
        has_listened: false.into(),
        may_exit: false.into(),
        thawed: Notify::new(),
        is_over: false.into(),
    };
    let (ledger, (), ()) =
        tokio::join!(Box::pin(stage.write(&mut bed.etcd, ledger)), stage.probe(), stage.direct());
    let log = stage.service.borrow().log();
    Played { ledger, log, ..stage.played.take() }
}

impl Stage<'_> {
    async fn direct(&self) {
        if let Some(begun) = self.ready_after(now(), "the service does not become ready").await {
            self.played.borrow_mut().begun = Some(begun);
            let least = self.plan.deletion.map_or(Duration::ZERO, |deletion| deletion.at);
            let least = if self.plan.is_healthy() { HEALTHY } else { least };
            tokio::join!(self.harm_store(begun), self.harm_process(begun), until(begun + least));
            let healed = now();
            self.played.borrow_mut().healed = healed;
            // From then on, the promise covers all writes during the faults.
            let covered = healed + self.plan.limit() + Duration::from_secs(1);
            self.ready_after(covered, "the service is not ready again after the faults").await;
        }
        self.is_over.set(true);
    }

    /// Returns the time of the first ready probe after `time`.
    async fn ready_after(&self, time: Duration, failure: &str) -> Option<Duration> {
        while now() < time + PATIENCE && !self.is_over.get() {
            sleep(TICK).await;
            let played = self.played.borrow();
            let mut later = played.probes.iter().rev().take_while(|probe| probe.time > time);
            if let Some(probe) = later.find(|probe| probe.promise.is_some()) {
                return Some(probe.time);
            }
        }
        self.fault(now(), failure.to_owned());
        None
    }

    async fn harm_store(&self, begun: Duration) {
        for timed in &self.plan.store_faults {
            until(begun + timed.at).await;
            self.store.borrow_mut().harm(timed.fault);
            self.note(format!("the store is {:?}", timed.fault));
            sleep(timed.lasts).await;
            self.store.borrow_mut().heal();
            self.note("the store is healthy".to_owned());
        }
    }

    async fn harm_process(&self, begun: Duration) {
        for timed in &self.plan.process_faults {
            until(begun + timed.at).await;
            self.is_stopped.set(true);
            if timed.fault == ProcessFault::Frozen {
                self.signal(Signal::STOP, "SIGSTOP");
                sleep(timed.lasts).await;
                self.signal(Signal::CONT, "SIGCONT");
            } else {
                self.signal(Signal::TERM, "SIGTERM");
                tokio::join!(self.await_exit(), sleep(timed.lasts));
                self.start_again();
            }
            self.is_stopped.set(false);
            self.thawed.notify_one();
        }
    }

    async fn await_exit(&self) {
        let latest = now() + STOP;
        while self.service.borrow_mut().ended().is_none() {
            if now() > latest {
                return self.fault(latest, "SIGTERM does not end the service".to_owned());
            }
            sleep(TICK).await;
        }
    }

    fn signal(&self, signal: Signal, name: &str) {
        self.disturbed.set(now());
        self.service.borrow_mut().signal(signal);
        self.note(name.to_owned());
    }

    fn start_again(&self) {
        self.disturbed.set(now());
        self.has_listened.set(false);
        self.may_exit.set(self.store.borrow().is_harmed());
        self.service.borrow_mut().start_again();
        self.note("the service is started".to_owned());
    }

    async fn write(&self, etcd: &mut Client, mut ledger: Ledger) -> Ledger {
        let (mut random, mut deletion) = (Rng::with_seed(self.plan.seed), self.plan.deletion);
        while !self.is_over.get() {
            let begun = self.played.borrow().begun;
            if deletion.take_if(|range| begun.is_some_and(|at| now() > at + range.at)).is_some() {
                ledger.write(etcd, Write::DeleteRange).await;
                self.note("the range is deleted".to_owned());
            } else {
                ledger.write(etcd, Write::small(&mut random)).await;
            }
            let count = ledger.writes.len();
            if self.plan.compacts && count.is_multiple_of(HISTORY) {
                etcd.compact(ledger.writes[count - HISTORY].revision, None).await.unwrap();
            }
            sleep(Duration::from_millis(random.u64(20..120))).await;
        }
        ledger
    }

    async fn probe(&self) {
        let (mut random, mut last) = (Rng::with_seed(!self.plan.seed), String::new());
        let port = self.service.borrow().port;
        while !self.is_over.get() {
            // A process that was frozen is asked before it can think again.
            let pause = Duration::from_millis(random.u64(50..500));
            let _ = timeout(pause, self.thawed.notified()).await;
            if self.is_stopped.get() {
                continue;
            }
            let began = now();
            let get = |path| Answer::get(port, path);
            let (ready, metrics, live) =
                tokio::join!(get("/readyz"), get("/metrics"), get("/livez"));
            let before = self.promised(&ready, &metrics);
            let promise =
                before.map(|before| Promise { before, copy: self.store.borrow_mut().copy() });
            let is_harmed = self.store.borrow().is_harmed();
            self.played.borrow_mut().probes.push(Probe { time: ready.asked, is_harmed, promise });
            let state = format!("ready: {}; /readyz: {:?}", before.is_some(), ready.result);
            if state != last {
                self.note(state.clone());
                last = state;
            }
            if self.disturbed.get() < began {
                self.check_process(before.is_some(), [&ready, &metrics, &live]).await;
            }
        }
    }

    /// Returns the time before which all writes are promised, if the service is ready.
    fn promised(&self, ready: &Answer, metrics: &Answer) -> Option<Duration> {
        let point = metrics.recovery_point();
        if self.plan.service == Kind::Serve {
            // Its `/readyz` is about the process. Only the recovery point is about the cluster.
            return point.filter(|point| *point + self.plan.limit() > metrics.asked);
        }
        let old = ready.asked.saturating_sub(self.plan.limit());
        ready.is_ok().then(|| old.max(point.unwrap_or_default()))
    }

    /// Checks the answers of a process that the judge has left alone meanwhile.
    async fn check_process(&self, is_ready: bool, answers: [&Answer; 3]) {
        if is_ready {
            self.may_exit.set(false);
        } else if !self.has_listened.get() && self.store.borrow().is_harmed() {
            self.may_exit.set(true);
        }
        let had_listened = self.has_listened.get();
        self.has_listened.set(had_listened || !answers.iter().all(|answer| answer.is_refused()));
        let judged = answers.into_iter().filter(|answer| had_listened || !answer.is_refused());
        let flaws: Vec<_> =
            judged.filter_map(|answer| Some((answer.asked, answer.flaw()?))).collect();
        if self.may_exit.get() && answers.iter().any(|answer| answer.result.is_err()) {
            // A process closes its port before it ends.
            sleep(Duration::from_millis(500)).await;
        }
        let ended = self.service.borrow_mut().ended();
        match ended {
            _ if self.is_stopped.get() => {}
            // A service may refuse to start without its store. systemd would start it again.
            Some(status) if self.may_exit.get() && status.code() == Some(3) => self.start_again(),
            Some(status) => {
                self.fault(now(), format!("the service has ended by itself, with {status}"));
                self.is_over.set(true);
            }
            None => self.played.borrow_mut().faults.extend(flaws),
        }
    }

    fn fault(&self, time: Duration, text: String) {
        self.played.borrow_mut().faults.push((time, text));
    }

    fn note(&self, text: String) {
        self.played.borrow_mut().events.push((now(), text));
    }
}

async fn until(time: Duration) {
    sleep(time.saturating_sub(now())).await;
}
