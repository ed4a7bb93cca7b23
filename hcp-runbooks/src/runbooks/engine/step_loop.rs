//! The loop of every runbook: decide, then read or act, until a step is done.

use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp_core::jiff::Timestamp;
use hcp_etcd::{Clock as _, SystemClock};
use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout};
use tracing::{Instrument as _, debug, info, info_span, warn};

use super::journal::Journal;
use super::journal::record::Stored;
use crate::causes::causes;
use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::adapter::failures::Failures;
use crate::runbooks::adapter::{apply, events, observe};
use crate::runbooks::data::decision::{Decision, EngineRequest, ReadState, SiteView, Views};
use crate::runbooks::data::effect::{Effect, Outcome, joined};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::reason::{Reason, Wait};
use crate::runbooks::data::steps::{Progress, Row};
use crate::runbooks::data::timing::{STALL_TIMEOUT, STEP_TIMEOUT};

/// The rounds of effects in one attempt. More mean that somebody works against the run.
const MAX_ROUNDS: usize = 50;

/// The time for which a step waits before each look at the Events.
const EVENTS_INTERVAL: Duration = Duration::from_secs(10);

/// The caller's function for progress.
pub(crate) type Listener<'a> = &'a mut (dyn FnMut(&Progress<'_>) + Send);

/// Makes one attempt: reads and acts as `decide` asks, until it is done, waits or refuses.
pub(crate) fn attempt<'a, T: Send + 'a>(
    connections: &'a Connections,
    run: &'a str,
    decide: impl Fn(&Views, Timestamp) -> Decision<T> + Send + 'a,
) -> BoxFuture<'a, Result<T, Fault>> {
    async move {
        #[cfg(feature = "fake")]
        if let Some(world) = &connections.process.world {
            return world.attempt(&connections.location.target.to_string(), run, decide);
        }
        connections.disconnect_etcd().await;
        let mut views = Views::new(connections.location.clone());
        let mut failures = Failures::default();
        let mut rounds = 0;
        loop {
            match decide(&views, SystemClock.now()) {
                Ok(done) => return Ok(done),
                Err(EngineRequest::Read(side, part)) => {
                    observe::read(connections.to(side, run), part, &mut views, &mut failures).await;
                }
                Err(EngineRequest::Act(side, effects)) if rounds == MAX_ROUNDS => {
                    let change = joined(effects);
                    return Err(Fault::Waiting(Wait::ChangeReverted { side, change }));
                }
                Err(EngineRequest::Act(side, effects)) => {
                    rounds += 1;
                    act(connections, run, side, effects, &mut views, &mut failures).await;
                }
                Err(EngineRequest::Wait(wait)) => return Err(Fault::Waiting(wait)),
                Err(EngineRequest::Refuse(refusals)) => return Err(Fault::Refused(refusals)),
                Err(EngineRequest::Unreachable(failure)) => {
                    return Err(failures.into_fault(&failure));
                }
            }
        }
    }
    .boxed()
}

/// Applies effects until one does not succeed. Forgets the view of a side that has changed.
async fn act(
    connections: &Connections,
    run: &str,
    side: Side,
    effects: Vec<Effect>,
    views: &mut Views,
    failures: &mut Failures,
) {
    for effect in effects {
        let outcome = failures.see(side, apply::apply(connections.to(side, run), &effect).await);
        match &outcome {
            ReadState::Known(Outcome::Changed | Outcome::BackedUp(_) | Outcome::TailSent(_)) => {
                info!(%side, change = %effect, "made this change");
                if !effect.keeps_views() {
                    views.sites[side.index()] = SiteView::default();
                }
            }
            ReadState::Unreachable(failure) => {
                warn!(%side, change = %effect, error = failure.text, "a change to the cluster has failed, and may have been partly applied");
            }
            ReadState::Known(Outcome::Unchanged | Outcome::Declined(_))
            | ReadState::Unread
            | ReadState::Refused(_)
            | ReadState::Pending(_) => {}
        }
        let has_succeeded = matches!(outcome, ReadState::Known(_));
        views.applied[side.index()].push((effect, outcome));
        if !has_succeeded {
            return;
        }
    }
}

/// Runs the steps that are not done yet.
pub(crate) async fn run_steps<'f, S: Stored>(
    connections: &Connections,
    journal: &mut Journal<S>,
    attempt: impl Fn(S) -> BoxFuture<'f, Result<S::Event, Fault>>,
    progress: Listener<'_>,
) -> Result<(), Fault> {
    journal.state.reopen();
    let mut runner = Runner { connections, progress, slowest: Duration::ZERO };
    while let Some(row) = journal.state.row() {
        let state = &journal.state;
        let span =
            info_span!("step", step = row.name, number = state.done() + 1, undo = state.is_undo());
        runner.step(journal, row, &attempt).instrument(span).await?;
    }
    Ok(())
}

/// Runs all steps of a runbook that needs no journal.
pub(crate) async fn run_rows<'f, Step: Copy>(
    connections: &Connections,
    rows: &[Row<Step, ()>],
    attempt: impl Fn(Step) -> BoxFuture<'f, Result<(), Fault>>,
    progress: Listener<'_>,
) -> Result<(), Fault> {
    let mut runner = Runner { connections, progress, slowest: Duration::ZERO };
    for (index, row) in rows.iter().enumerate() {
        let mut waits = Waits::new(row.name, index, rows.len());
        while runner
            .judge(timeout(runner.limit(row), attempt(row.step)).await, row, &mut waits)?
            .is_none()
        {
            connections.process.rest().await;
        }
        (runner.progress)(&waits.done);
    }
    Ok(())
}

struct Runner<'a> {
    connections: &'a Connections,
    progress: Listener<'a>,
    /// The time that attempts get since one has needed more than its row allows.
    slowest: Duration,
}

/// The waits of one step so far.
struct Waits {
    /// The report for the end of the step.
    done: Progress<'static>,
    begun: Instant,
    last_news: Instant,
    last: Option<Wait>,
    events_read: Instant,
    /// The Warning event that the last report has quoted.
    event: Option<String>,
}

impl Waits {
    fn new(step: &'static str, index: usize, of: usize) -> Self {
        let done =
            Progress { step, number: index + 1, of, missing: None, reason: None, unfinished: None };
        let begun = Instant::now();
        Self { done, begun, last_news: begun, last: None, events_read: begun, event: None }
    }
}

impl Runner<'_> {
    /// Repeats attempts until the step is done, and saves that.
    async fn step<'f, S: Stored>(
        &mut self,
        journal: &mut Journal<S>,
        row: &Row<S::Step, S::Guard>,
        attempt: &impl Fn(S) -> BoxFuture<'f, Result<S::Event, Fault>>,
    ) -> Result<(), Fault> {
        let state = journal.state.clone();
        let mut waits = Waits::new(row.name, state.done(), state.rows().len());
        waits.done.unfinished = Some(state.situation());
        let event = loop {
            let ended = journal.hold(timeout(self.limit(row), attempt(state.clone()))).await?;
            if let Some(event) = self.judge(ended, row, &mut waits)? {
                break event;
            }
            journal.hold(self.quote_event(&mut waits)).await?;
            journal.rest().await?;
        };
        let given_up =
            S::why_given_up(&event).map(|cause| Wait::StepGivenUp { cause: cause.to_owned() });
        journal.state.finish_step(event);
        journal.save().await?;
        if let Some(given_up) = given_up {
            self.report(&given_up.describe(&self.connections.location), &waits);
        } else {
            info!("done");
            (self.progress)(&waits.done);
        }
        Ok(())
    }

    /// Repeats the last report if its workload has a new Warning event. Such an event is no progress.
    async fn quote_event(&mut self, waits: &mut Waits) {
        let Some(wait) =
            waits.last.as_ref().filter(|_| waits.events_read.elapsed() >= EVENTS_INTERVAL)
        else {
            return;
        };
        let since = SystemClock.now() - waits.begun.elapsed() - EVENTS_INTERVAL;
        let event = events::explain(self.connections, wait, since).boxed().await;
        if event.is_some() && event != waits.event {
            let mut reason = wait.describe(&self.connections.location);
            reason.details = Some(
                reason.details.into_iter().chain(event.clone()).collect::<Vec<_>>().join("\n"),
            );
            self.report(&reason, waits);
        }
        (waits.event, waits.events_read) = (event, Instant::now());
    }

    fn report(&mut self, reason: &Reason, waits: &Waits) {
        (self.progress)(&Progress {
            missing: Some(&reason.to_string()),
            reason: Some(reason),
            ..waits.done
        });
    }

    fn limit<Step, Guard>(&self, row: &Row<Step, Guard>) -> Duration {
        row.timeout.max(self.slowest)
    }

    /// Returns the result of an attempt, or `None` if the step waits. Reports each new wait.
    fn judge<T, Step, Guard>(
        &mut self,
        ended: Result<Result<T, Fault>, Elapsed>,
        row: &Row<Step, Guard>,
        waits: &mut Waits,
    ) -> Result<Option<T>, Fault> {
        let wait = match ended {
            Ok(Ok(done)) => return Ok(Some(done)),
            Ok(Err(Fault::Waiting(wait))) => wait,
            Ok(Err(ref fault @ Fault::Failed(ref error, _))) if !fault.is_final() => {
                Wait::RequestFailed { cause: causes(&**error) }
            }
            Ok(Err(fault)) => return Err(fault),
            Err(_elapsed) => {
                self.slowest = (2 * self.limit(row)).min(STALL_TIMEOUT);
                Wait::SlowAnswers
            }
        };
        let is_news = waits.last.as_ref() != Some(&wait);
        let has_stalled = !is_news && waits.last_news.elapsed() > STALL_TIMEOUT;
        if has_stalled || waits.begun.elapsed() > STEP_TIMEOUT {
            return Err(Fault::Stuck(row.name, wait));
        }
        if is_news {
            let reason = wait.describe(&self.connections.location);
            debug!(reason = reason.id, place = reason.place, "waiting");
            self.report(&reason, waits);
            waits.event = None;
            waits.last_news = Instant::now();
            waits.last = Some(wait);
        }
        Ok(None)
    }
}
