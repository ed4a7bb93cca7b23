//! [`Runs`]: the work that a controller has under way between two turns.
//!
//! A run is one future. A turn polls it until it rests or the time is over, and then leaves it here.
//! The journal has all that another process needs, so losing this costs only time.

use std::collections::HashMap;
use std::fmt;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Poll;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, join_all};
use hcp_core::jiff::Timestamp;
use hcp_etcd::{Clock as _, SystemClock};
use tokio::time::{Instant, timeout};

use super::planned::{HeldLease, Planned};
use super::run_inputs::{RunInputs, RunSettings};
use super::status::{RunPhase, RunStatus};
use crate::runbooks::adapter::process::Process;
use crate::runbooks::data::error::{Fault, RunbookError, Stopped};
use crate::runbooks::data::steps::Direction;
use crate::runbooks::data::timing::POLL_INTERVAL;
use crate::runbooks::engine::driver::claim;
use crate::runbooks::engine::key::Use;

/// The time without a turn after which work is dropped. Its resource has probably been deleted.
const MAX_GAP: Duration = Duration::from_secs(10 * 60);
/// The pause before a run that has stopped is planned again.
const RETRY_INTERVAL: Duration = Duration::from_secs(15);

/// The runs that this process works on. Keep one in the context of your controller.
///
/// It starts no task: work happens only during [`Once::turn`](crate::runbooks::Once::turn). The runbook, the
/// cluster's name and the key identify a run, so use other keys for other management clusters.
pub struct Runs {
    process: Process,
    slots: Mutex<HashMap<Id, Slot>>,
}

/// The result of [`Once::turn`](crate::runbooks::Once::turn).
#[derive(Clone, Debug)]
#[must_use = "the operation continues only if you call `turn` again"]
pub struct Turn {
    status: RunStatus,
    direction: Direction,
    time: Timestamp,
    again_after: Option<Duration>,
}

/// The runbook, the cluster and the key.
type Id = (&'static str, String, Option<String>);

struct Slot {
    last_turn: Instant,
    run: Arc<tokio::sync::Mutex<Option<Run>>>,
}

struct Run {
    settings: RunSettings,
    process: Process,
    /// `None` if the name of the cluster is wrong.
    lease: Option<HeldLease>,
    status: Arc<Mutex<RunStatus>>,
    /// `None` once the status is the last one of this attempt.
    work: Option<BoxFuture<'static, Result<(), Stopped>>>,
    /// The earliest time for more work. Each change of a status calls `reconcile` again at once.
    due: Instant,
}

impl Runs {
    /// Creates the state of a new process.
    #[must_use]
    pub fn new() -> Self {
        Self::of(Process::new())
    }

    pub(super) fn of(process: Process) -> Self {
        Self { process, slots: Mutex::default() }
    }

    /// Drops all work, and gives each Lease back, so that the next process resumes at once. Call
    /// this after your controller has shut down. **A cluster may be paused or down until then.**
    ///
    /// # Errors
    /// [`Stopped`] if a Lease cannot be written. It then ends by itself after 30 seconds.
    pub async fn stop(&self) -> Result<(), Stopped> {
        let slots = std::mem::take(&mut *lock(&self.slots));
        let stops = slots.into_values().map(|slot| async move {
            let lease = slot.run.lock().await.take().and_then(|run| run.lease);
            match lease {
                Some(lease) => lease.give_back().await,
                None => Ok(()),
            }
        });
        join_all(stops).await.into_iter().collect()
    }

    pub(super) async fn turn(&self, inputs: RunInputs, time: Duration) -> Result<Turn, Stopped> {
        let begun = Instant::now();
        let id = (inputs.settings.task.runbook(), inputs.cluster.clone(), inputs.key.clone());
        let slot = self.slot(&id);
        let mut slot = slot.lock().await;
        let kept = slot.take().filter(|run| run.settings == inputs.settings && !run.is_over());
        let run = match kept {
            Some(run) => slot.insert(run),
            None => slot.insert(Run::new(inputs, self.process.for_run(&id))),
        };
        if let Err(stopped) = run.advance(time.saturating_sub(begun.elapsed())).await {
            *slot = None;
            return Err(stopped);
        }
        Ok(run.report())
    }

    fn slot(&self, id: &Id) -> Arc<tokio::sync::Mutex<Option<Run>>> {
        let mut slots = lock(&self.slots);
        slots.retain(|_, slot| slot.last_turn.elapsed() < MAX_GAP || slot.run.try_lock().is_err());
        let now = Instant::now();
        let empty = || Slot { last_turn: now, run: Arc::default() };
        let slot = slots.entry(id.clone()).or_insert_with(empty);
        slot.last_turn = now;
        slot.run.clone()
    }
}

impl Run {
    fn new(inputs: RunInputs, process: Process) -> Self {
        let lease = inputs.connect(&process).ok().map(|connections| HeldLease {
            claim: claim(&connections),
            location: connections.location,
        });
        let status = Arc::new(Mutex::new(RunStatus::planning()));
        Self {
            settings: inputs.settings.clone(),
            lease,
            work: Some(work(inputs, process.clone(), status.clone()).boxed()),
            process,
            status,
            due: Instant::now(),
        }
    }

    fn is_over(&self) -> bool {
        self.work.is_none() && self.due <= Instant::now()
    }

    async fn advance(&mut self, time: Duration) -> Result<(), Stopped> {
        let Some(work) = self.work.as_mut().filter(|_| self.due <= Instant::now()) else {
            return Ok(());
        };
        let until_rest = poll_fn(|context| match work.as_mut().poll(context) {
            Poll::Pending if self.process.has_begun_rest() => Poll::Ready(None),
            polled => polled.map(Some),
        });
        let pause = match timeout(time, until_rest).await {
            Err(_time_is_over) => Duration::ZERO,
            Ok(None) => POLL_INTERVAL,
            Ok(Some(ended)) => {
                self.work = None;
                ended?;
                RETRY_INTERVAL
            }
        };
        self.due = Instant::now() + self.process.delay(pause);
        Ok(())
    }

    fn report(&self) -> Turn {
        let status = lock(&self.status).clone();
        let again_after = match status.phase {
            RunPhase::Running | RunPhase::Waiting | RunPhase::Stuck => {
                Some(self.due.saturating_duration_since(Instant::now()))
            }
            RunPhase::Refused | RunPhase::Finished | RunPhase::Undone => None,
        };
        Turn { status, direction: self.settings.direction, time: SystemClock.now(), again_after }
    }
}

/// Plans and runs, and keeps the status up to date. Fails only if the state of the run is unknown.
async fn work(
    inputs: RunInputs,
    process: Process,
    status: Arc<Mutex<RunStatus>>,
) -> Result<(), Stopped> {
    let ended = match inputs.plan(&process).boxed().await {
        Ok(Planned::Ended(result)) => Ok(*result),
        Ok(Planned::Ready(plan)) => {
            lock(&status).note_plan(&plan);
            let status = status.clone();
            plan.run(move |progress| lock(&status).note_progress(progress)).await
        }
        Err(stopped) => Err(stopped),
    };
    match ended {
        Ok(result) => *lock(&status) = RunStatus::ended(inputs.settings.task.runbook(), result),
        Err(stopped) => {
            let Some(phase) = phase_after(&inputs, &process, &stopped).await else {
                return Err(stopped);
            };
            lock(&status).note_stop(phase, &stopped);
        }
    }
    Ok(())
}

/// Returns `None` if a request has failed that says nothing about the run.
async fn phase_after(inputs: &RunInputs, process: &Process, stopped: &Stopped) -> Option<RunPhase> {
    if stopped.is_retryable() {
        let is_taken = matches!(stopped.error, RunbookError::Taken { .. });
        return (is_taken || !stopped.reasons.is_empty()).then_some(RunPhase::Waiting);
    }
    let Ok(connections) = inputs.connect(process) else { return Some(RunPhase::Refused) };
    match inputs.key_use(&connections).await {
        Ok(Use::Running) => Some(RunPhase::Stuck),
        // Another process has ended the run just now. The next turn finds the result.
        Ok(Use::Ended(_)) => Some(RunPhase::Waiting),
        Ok(Use::Unused { .. }) | Err(Fault::Refused(_)) => Some(RunPhase::Refused),
        Err(_) => None,
    }
}

impl Turn {
    /// Returns the status. Give it the `previous` one of your resource, so that its conditions keep
    /// their times. Otherwise, each turn changes the resource, and so causes the next turn.
    #[must_use]
    pub fn status(&self, previous: Option<&RunStatus>) -> RunStatus {
        let previous = previous.map_or(&[][..], |status| &status.conditions);
        self.status.clone().with_conditions(self.direction, previous, self.time)
    }

    /// Returns the time until the next turn is due, or `None` if the run has ended or is refused.
    #[must_use]
    pub const fn again_after(&self) -> Option<Duration> {
        self.again_after
    }
}

impl Default for Runs {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for Runs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(lock(&self.slots).keys()).finish()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
