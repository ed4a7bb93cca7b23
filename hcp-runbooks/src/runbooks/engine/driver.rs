//! The course of every runbook: take the Lease, turn in a direction, run the steps, and end.
//!
//! To add a runbook, give it a table of steps, a [`Stored`] state, and an `impl` of [`Runbook`].

use std::fmt::Display;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp_core::jiff::Timestamp;
use serde::Serialize;
use tokio::time::timeout;
use tracing::{Instrument as _, info_span, warn};

use super::journal::record::Stored;
use super::journal::{Claim, Journal};
use super::key::Key;
use super::step_loop::{self, Listener};
use crate::NextAction;
use crate::causes::causes;
use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::decision::{Decision, Views};
use crate::runbooks::data::effect::joined;
use crate::runbooks::data::error::{Fault, RunbookError, Stopped};
use crate::runbooks::data::outage::Estimate;
use crate::runbooks::data::reason::{Reason, Refusal, Wait};
use crate::runbooks::data::result::RunResult;
use crate::runbooks::data::steps::{Direction, Progress, RunState};

/// The part of a plan that all runbooks have.
pub(crate) struct PlanState<S> {
    pub(crate) connections: Connections,
    pub(crate) state: S,
    /// `true` if another process has begun the run.
    pub(crate) is_continued: bool,
    /// The key that the caller has given.
    pub(crate) key: Option<String>,
    /// The reason why an unfinished run cannot continue now. The run can still be undone.
    pub(crate) obstacle: Option<Box<Stopped>>,
    /// The risks that the forecast has found, the worst first.
    pub(crate) warnings: Vec<Reason>,
}

/// The result of the look at a run before its steps.
pub(crate) enum Opening<S> {
    /// Run the steps from this state.
    Go(S),
    /// The run is over. Close its journal, and tell the caller why.
    Over(Refusal),
}

pub(crate) type Work<'a, T> = BoxFuture<'a, Result<T, Fault>>;

/// The parts in which runbooks differ, in the order in which the driver calls them.
pub(crate) trait Runbook: Display + Serialize + Send + Sync + 'static {
    type State: Stored;
    /// A value from before the Lease was taken, which [`end`](Self::end) needs.
    type Prepared: Send;

    fn plan_state(&self) -> &PlanState<Self::State>;
    fn plan_state_mut(&mut self) -> &mut PlanState<Self::State>;

    /// Returns the choices that the text of the plan offers.
    fn advice(&self) -> Vec<NextAction> {
        Vec::new()
    }

    /// Returns the expected outage, unless it has begun.
    fn estimate(&self) -> Option<Estimate> {
        None
    }

    /// Returns the state in which an undo would begin. Changes nothing.
    fn turned_back(&self, begun: Self::State) -> Work<'_, Self::State>;

    fn prepare(&self, direction: Direction) -> Work<'_, Self::Prepared>;

    /// Returns `true` if this plan takes the place of the state in the journal.
    fn replaces(&self, _found: &Self::State) -> Result<bool, Refusal> {
        Ok(false)
    }

    fn open(&self, direction: Direction, state: Self::State) -> Work<'_, Opening<Self::State>>;

    /// Decides what a step does next. This is pure.
    fn decide(
        &self,
        state: &Self::State,
        views: &Views,
        now: Timestamp,
    ) -> Decision<<Self::State as RunState>::Event>;

    /// Returns the time after which an attempt is cut short, with the reason that it then fails with.
    fn time_left(&self, _state: &Self::State) -> Option<(Duration, Refusal)> {
        None
    }

    /// Returns the state and the cause with which the run goes back by itself after this fault.
    fn retreat(&self, _state: &Self::State, _fault: &Fault) -> Option<(Self::State, String)> {
        None
    }

    /// Completes the result after the last step.
    fn conclude(&self, _state: Self::State, result: RunResult) -> Work<'_, RunResult> {
        std::future::ready(Ok(result)).boxed()
    }

    /// Removes the journal, alone or with its namespace.
    fn end(&self, journal: Journal<Self::State>, _prepared: Self::Prepared) -> Work<'_, ()> {
        journal.close().boxed()
    }

    /// Adds this runbook's way out to an error.
    fn explain(stopped: Stopped) -> Stopped {
        stopped
    }
}

impl<S: Stored> PlanState<S> {
    pub(crate) const fn new(connections: Connections, state: S, is_continued: bool) -> Self {
        Self { connections, state, is_continued, key: None, obstacle: None, warnings: Vec::new() }
    }

    /// Returns the choices that the warnings offer for this run.
    pub(crate) fn choices(&self) -> impl Iterator<Item = NextAction> {
        let offered = self.warnings.iter().flat_map(|warning| &warning.next).copied();
        // The repair comes after the run.
        offered.filter(|action| *action != NextAction::RepairEtcd)
    }

    /// Makes one attempt at a decision about this state.
    pub(crate) fn attempt<'a, T: Send + 'a>(
        &'a self,
        state: S,
        decide: impl Fn(&S, &Views, Timestamp) -> Decision<T> + Send + 'a,
    ) -> Work<'a, T> {
        step_loop::attempt(&self.connections, self.state.run(), move |views, now| {
            decide(&state, views, now)
        })
    }

    pub(crate) fn describe(&self, fault: Fault) -> Stopped {
        fault.describe(&self.connections.location)
    }

    async fn begun(&self) -> Result<S, Fault> {
        let begun = claim(&self.connections).unfinished().await?;
        Ok(begun.ok_or(Refusal::NothingToUndo { runbook: S::RUNBOOK })?.state)
    }
}

/// Returns the place of the journal.
pub(crate) fn claim(connections: &Connections) -> Claim {
    Claim::new(connections.home_client(), &connections.location.namespace, &connections.process)
}

/// Returns the state in which an undo would begin. Changes nothing.
pub(crate) async fn undo_state<R: Runbook>(runbook: &R) -> Result<R::State, Stopped> {
    let plan_state = runbook.plan_state();
    let turned = async { runbook.turned_back(plan_state.begun().await?).await };
    turned.await.map_err(|fault| plan_state.describe(fault))
}

/// Does the work of one process in the span of its run, and describes a fault for the caller.
pub(crate) fn drive<'a, R: Runbook>(
    mut runbook: R,
    direction: Direction,
    mut progress: impl FnMut(&Progress<'_>) + Send + 'a,
) -> BoxFuture<'a, Result<RunResult, Stopped>> {
    async move {
        if let (Direction::Run, Some(obstacle)) = (direction, runbook.plan_state_mut().obstacle.take()) {
            return Err(Stopped { unfinished: Some(runbook.plan_state().state.situation()), ..*obstacle });
        }
        let plan_state = runbook.plan_state();
        let cluster = &plan_state.connections.location.target;
        let span = info_span!("runbook", runbook = R::State::RUNBOOK, hosted_cluster = %cluster, run = plan_state.state.run());
        let mut unfinished = plan_state.is_continued.then(|| plan_state.state.situation());
        let ended = work(&runbook, direction, &mut progress, &mut unfinished).boxed().instrument(span.clone()).await;
        let ended = match ended {
            Err(fault) => result_of_other_process(plan_state, direction, fault).await,
            result => result,
        };
        ended.map_err(|fault| {
            let mut stopped = R::explain(plan_state.describe(fault));
            let is_of_others = matches!(stopped.error, RunbookError::Taken { .. }) || stopped.has("run-ended");
            stopped.unfinished = unfinished.filter(|_| !is_of_others);
            let reasons = joined(stopped.reasons.iter().map(|reason| reason.id));
            warn!(parent: &span, reasons, error = causes(&stopped), "stopped");
            stopped
        })
    }
    .boxed()
}

/// `unfinished` gets the state in which an error leaves the cluster.
async fn work<R: Runbook>(
    runbook: &R,
    direction: Direction,
    progress: Listener<'_>,
    unfinished: &mut Option<&'static str>,
) -> Result<RunResult, Fault> {
    let plan_state = runbook.plan_state();
    if direction == Direction::Undo {
        plan_state.begun().await?;
    }
    let prepared = runbook.prepare(direction).await?;
    let planned = plan_state.state.clone();
    let mut journal =
        Journal::take(claim(&plan_state.connections), planned, plan_state.is_continued).await?;
    *unfinished = None;
    let ended = match open(runbook, direction, &mut journal).await {
        Ok(None) => run_or_retreat(runbook, &mut journal, progress).await,
        Ok(Some(over)) => return close(plan_state, journal, over).await,
        // No process has touched the cluster, so nothing is left to continue or to undo.
        Err(fault) if !plan_state.is_continued && !journal.state.has_begun() => {
            return journal.close().await.and(Err(fault));
        }
        Err(fault) => Err(fault),
    };
    match ended {
        // The caller has asked for a move, so an undo is an error.
        Ok(result) if result.is_undone && direction == Direction::Run => {
            runbook.end(journal, prepared).await?;
            Err(Refusal::WentBack { cause: result.notes.join("; ") }.into())
        }
        Ok(result) => runbook.end(journal, prepared).await.map(|()| result),
        Err(fault) => {
            *unfinished = Some(journal.state.situation());
            journal.release().await;
            Err(fault)
        }
    }
}

/// Brings the journal into the state in which the steps begin. Returns a refusal if the run is over.
async fn open<R: Runbook>(
    runbook: &R,
    direction: Direction,
    journal: &mut Journal<R::State>,
) -> Result<Option<Refusal>, Fault> {
    let plan_state = runbook.plan_state();
    if runbook.replaces(&journal.state)? {
        journal.state = plan_state.state.clone();
        journal.key = plan_state.key.clone().or_else(|| journal.key.take());
        journal.save().await?;
    }
    if let (Some(ours), Some(key)) = (&plan_state.key, &journal.key)
        && ours != key
    {
        return Err(Refusal::AnotherKey { key: key.clone() }.into());
    }
    let state = match journal.hold(runbook.open(direction, journal.state.clone())).await?? {
        Opening::Go(state) => state,
        Opening::Over(refusal) => return Ok(Some(refusal)),
    };
    if journal.key.is_none() && plan_state.key.is_some() {
        journal.key.clone_from(&plan_state.key);
        journal.save().await?;
    }
    if !record(plan_state, journal, None).await? {
        journal.key = None;
        return Err(Refusal::RunEnded.into());
    }
    if state.is_undo() || journal.state.is_undo() {
        journal.state = state;
        journal.save().await?;
    }
    Ok(None)
}

/// Runs the steps. If the runbook gives up, runs those of its undo.
async fn run_or_retreat<R: Runbook>(
    runbook: &R,
    journal: &mut Journal<R::State>,
    progress: Listener<'_>,
) -> Result<RunResult, Fault> {
    let fault = match run(runbook, journal, progress).await {
        Err(fault) => fault,
        ended => return ended,
    };
    let Some((state, cause)) = runbook.retreat(&journal.state, &fault) else { return Err(fault) };
    let turned = journal.hold(runbook.open(Direction::Undo, state)).await?;
    let state = match (turned, fault) {
        (Ok(Opening::Go(state)), _) => state,
        (Err(Fault::Refused(obstacles)), Fault::Refused(refusals)) => {
            return Err(Fault::Refused([refusals, obstacles].concat()));
        }
        (Err(obstacle), _) => return Err(obstacle),
        (Ok(Opening::Over(_)), fault) => return Err(fault),
    };
    let reason = Wait::GoingBack { cause }.describe(&runbook.plan_state().connections.location);
    progress(&Progress {
        step: journal.state.row().map_or("", |row| row.name),
        number: journal.state.done() + 1,
        of: journal.state.rows().len(),
        unfinished: None,
        missing: Some(&reason.to_string()),
        reason: Some(&reason),
    });
    journal.state = state;
    journal.save().await?;
    run(runbook, journal, progress).await
}

async fn run<R: Runbook>(
    runbook: &R,
    journal: &mut Journal<R::State>,
    progress: Listener<'_>,
) -> Result<RunResult, Fault> {
    let plan_state = runbook.plan_state();
    let attempt = |state| {
        let limit = runbook.time_left(&state);
        let work = plan_state.attempt(state, |state, views, now| runbook.decide(state, views, now));
        let Some((time, late)) = limit else { return work };
        timeout(time, work).map(|ended| ended.unwrap_or_else(|_| Err(late.into()))).boxed()
    };
    step_loop::run_steps(&plan_state.connections, journal, attempt, progress).await?;
    let concluded = runbook.conclude(journal.state.clone(), result_of(&journal.state));
    let result = journal.hold(concluded).await??;
    record(plan_state, journal, Some(&result)).await?;
    Ok(result)
}

/// Closes the journal of a run that is over. Its key gets a result only if all steps were done.
async fn close<S: Stored>(
    plan_state: &PlanState<S>,
    mut journal: Journal<S>,
    over: Refusal,
) -> Result<RunResult, Fault> {
    if journal.state.row().is_none() {
        let result = result_of(&journal.state);
        record(plan_state, &mut journal, Some(&result)).await?;
    }
    journal.close().await?;
    Err(over.into())
}

/// Writes the record of the journal's key. Returns `false` if another run has used that key.
async fn record<S: Stored>(
    plan_state: &PlanState<S>,
    journal: &mut Journal<S>,
    result: Option<&RunResult>,
) -> Result<bool, Fault> {
    let Some(text) = journal.key.clone() else { return Ok(true) };
    let key = Key::new::<S>(&plan_state.connections, &text)?;
    journal.hold(key.record(plan_state.state.run(), result)).await?
}

/// Turns a refusal into a success if the run of the caller's key has ended as the caller wants.
async fn result_of_other_process<S: Stored>(
    plan_state: &PlanState<S>,
    direction: Direction,
    fault: Fault,
) -> Result<RunResult, Fault> {
    let (Some(text), Fault::Refused(refusals)) = (&plan_state.key, &fault) else {
        return Err(fault);
    };
    let is_over = matches!(
        refusals.as_slice(),
        [Refusal::RunEnded
            | Refusal::EtcdChanged
            | Refusal::JournalGone
            | Refusal::NothingToUndo { .. }
            | Refusal::RestoreClosed { .. }]
    );
    if !is_over {
        return Err(fault);
    }
    let result = Key::new::<S>(&plan_state.connections, text)?.result().await?;
    result.filter(|result| result.is_undone == (direction == Direction::Undo)).ok_or(fault)
}

fn result_of<S: Stored>(state: &S) -> RunResult {
    let backup = state.backup().map(|backup| backup.id().to_owned());
    RunResult { is_undone: state.is_undo(), backup, ..RunResult::default() }
}
