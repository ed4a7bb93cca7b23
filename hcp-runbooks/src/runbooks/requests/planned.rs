//! [`Plan`]: a runbook of any kind that is ready to run.

use std::fmt;
use std::pin::Pin;
use std::sync::{Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use hcp_etcd::backup::Backup;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use crate::NextAction;
use crate::runbooks::data::error::Stopped;
use crate::runbooks::data::location::Location;
use crate::runbooks::data::outage::Estimate;
use crate::runbooks::data::reason::Reason;
use crate::runbooks::data::result::RunResult;
use crate::runbooks::data::steps::{Direction, Progress, RunState as _, Steps};
use crate::runbooks::engine::driver::{self, Runbook, claim, drive};
use crate::runbooks::engine::journal::Claim;

/// The result of planning a [`Request`](crate::runbooks::Request).
#[derive(Debug)]
#[expect(clippy::exhaustive_enums, reason = "a run has ended, or it has not")]
pub enum Planned {
    /// The run or its undo can begin or resume.
    Ready(Box<Plan>),
    /// The run of this key has ended, or the cluster has moved already.
    /// **Check [`RunResult::is_undone`]:** somebody may have taken the run back.
    Ended(Box<RunResult>),
}

/// A restore, a move, a recovery or an undo that is ready to run.
///
/// It prints every step, and what is lost. As for a [`Reason`](crate::runbooks::Reason), `{:#}` leaves out the
/// names of Rust items.
pub struct Plan {
    text: String,
    plain_text: String,
    json: Value,
    next: Vec<NextAction>,
    is_continued: bool,
    steps: Steps,
    backup: Option<Backup>,
    outage: Option<Duration>,
    warnings: Vec<Reason>,
    lease: HeldLease,
    start: Box<dyn FnOnce(Listener) -> Work + Send + Sync>,
}

/// A run that is under way. Await it, or [`stop`](Self::stop) it.
///
/// Dropping it is as safe as a kill, but the next process then waits 30 seconds for the Lease.
#[must_use = "a run does nothing unless you await it"]
pub struct Running {
    work: Work,
    lease: HeldLease,
}

/// The Lease that a process may hold.
#[derive(Clone)]
pub(super) struct HeldLease {
    pub(super) claim: Claim,
    pub(super) location: Location,
}

type Listener = Box<dyn FnMut(&Progress<'_>) + Send>;
type Work = BoxFuture<'static, Result<RunResult, Stopped>>;

impl Plan {
    pub(super) async fn new<R: Runbook>(runbook: R, direction: Direction) -> Result<Self, Stopped> {
        let plan_state = runbook.plan_state();
        let location = plan_state.connections.location.clone();
        let (text, plain_text, json, steps, next) = match direction {
            Direction::Run => {
                let plain = format!("{runbook:#}");
                (
                    runbook.to_string(),
                    plain,
                    json!(runbook),
                    plan_state.state.listing(),
                    runbook.advice().into_iter().chain(plan_state.choices()).collect(),
                )
            }
            Direction::Undo => {
                let state = driver::undo_state(&runbook).await?;
                let steps = state.listing();
                let loss = state.loss_of_undo();
                let name = R::State::RUNBOOK;
                let cluster = location.target.to_string();
                let text = format!(
                    "Undo the {name} of {cluster}. Steps that are not needed count as done.\n{steps}{}",
                    loss.unwrap_or_default()
                );
                let json = json!({
                    "runbook": name, "cluster": cluster, "is_continued": true, "is_undo": true,
                    "steps": steps.steps, "undo": cluster, "loss": loss,
                });
                (text.clone(), text, json, steps, Vec::new())
            }
        };
        let is_forward = direction == Direction::Run;
        Ok(Self {
            text,
            plain_text,
            json,
            next,
            is_continued: plan_state.is_continued,
            steps,
            backup: plan_state.state.backup().cloned(),
            outage: runbook.estimate().filter(|_| is_forward).map(Estimate::duration),
            warnings: if is_forward { plan_state.warnings.clone() } else { Vec::new() },
            lease: HeldLease { claim: claim(&plan_state.connections), location },
            start: Box::new(move |progress| drive(runbook, direction, progress)),
        })
    }

    /// Lets the run begin with work that ends in another plan.
    pub(super) fn replan_with(&mut self, planning: BoxFuture<'static, Result<Planned, Stopped>>) {
        // A plan is `Sync`, and a future is not.
        let planning = Mutex::new(planning);
        self.start = Box::new(|progress| {
            Box::pin(async {
                match planning.into_inner().unwrap_or_else(PoisonError::into_inner).await? {
                    Planned::Ready(plan) => (plan.start)(progress).await,
                    Planned::Ended(result) => Ok(*result),
                }
            })
        });
    }

    /// Returns the steps, also those that are done.
    #[must_use]
    pub const fn steps(&self) -> &Steps {
        &self.steps
    }

    /// Returns the backup that the members get. A new move has none yet.
    #[must_use]
    pub const fn backup(&self) -> Option<&Backup> {
        self.backup.as_ref()
    }

    /// Returns the expected downtime of the API. `None` for a recovery or an undo, and after the stop.
    #[must_use]
    pub const fn outage(&self) -> Option<Duration> {
        self.outage
    }

    /// Returns what the run may do to the cluster, and what could not be checked. The worst is first.
    #[must_use]
    pub fn warnings(&self) -> &[Reason] {
        &self.warnings
    }

    /// Returns `true` if another process has begun the run.
    #[must_use]
    pub const fn is_continued(&self) -> bool {
        self.is_continued
    }

    /// Returns the choices that the text of the plan offers.
    #[must_use]
    pub fn next_actions(&self) -> &[NextAction] {
        &self.next
    }

    /// Runs the steps. After a stop or a kill, plan and run again to resume.
    pub fn run(self, progress: impl FnMut(&Progress<'_>) + Send + 'static) -> Running {
        Running { work: (self.start)(Box::new(progress)), lease: self.lease }
    }
}

impl Running {
    /// Stops at once, and gives the Lease back, so that the next process need not wait. The cluster
    /// stays as it is: **it may be paused or down.**
    ///
    /// # Errors
    /// [`Stopped`] if the Lease cannot be written. It then ends by itself after 30 seconds.
    pub async fn stop(self) -> Result<(), Stopped> {
        drop(self.work);
        self.lease.give_back().await
    }
}

impl HeldLease {
    pub(super) async fn give_back(&self) -> Result<(), Stopped> {
        self.claim.give_back().await.map_err(|fault| fault.describe(&self.location))
    }
}

impl Future for Running {
    type Output = Result<RunResult, Stopped>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.work.as_mut().poll(context)
    }
}

impl Serialize for Plan {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        self.json.serialize(to)
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if f.alternate() { &self.plain_text } else { &self.text })
    }
}

impl fmt::Debug for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Plan").field("steps", &self.steps).finish_non_exhaustive()
    }
}

impl fmt::Debug for Running {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Running").field("location", &self.lease.location).finish_non_exhaustive()
    }
}
