//! The table of a runbook's steps, and the position of a run in it.

use std::fmt;
use std::time::Duration;

use hcp_etcd::backup::Backup;
use serde::Serialize;
use serde_json::Value;

use super::location::Location;
use super::reason::Reason;
use super::timing::{ATTEMPT_TIMEOUT, STEP_TIMEOUT};

/// One step in the table of a runbook.
pub(crate) struct Row<Step, Guard: 'static> {
    pub(crate) step: Step,
    pub(crate) name: &'static str,
    /// The check that ends the step, as the plan shows it.
    pub(crate) goal: Option<&'static str>,
    /// The conditions that each attempt checks or brings about first, in this order.
    pub(crate) guards: &'static [Guard],
    /// The time for one attempt.
    pub(crate) timeout: Duration,
}

pub(crate) const fn row<Step, Guard>(
    step: Step,
    name: &'static str,
    guards: &'static [Guard],
) -> Row<Step, Guard> {
    Row { step, name, goal: None, guards, timeout: ATTEMPT_TIMEOUT }
}

impl<Step, Guard> Row<Step, Guard> {
    pub(crate) const fn until(mut self, goal: &'static str) -> Self {
        self.goal = Some(goal);
        self
    }

    /// Marks a step that reads or writes everything at once, or may defragment etcd.
    pub(crate) const fn slow(mut self) -> Self {
        self.timeout = STEP_TIMEOUT;
        self
    }
}

/// The caller's wish for a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Run,
    Undo,
}

/// The state of a run, as the engine and the journal need it.
pub(crate) trait RunState: Clone + Send + Sync + 'static {
    type Step: Copy + PartialEq + Send + Sync + 'static;
    type Guard: Sync + 'static;
    /// The end of a step, with the values that it has found.
    type Event: Send;

    /// The name of the runbook, such as `move`.
    const RUNBOOK: &'static str;

    /// Returns the id that marks everything that the run makes.
    fn run(&self) -> &str;
    fn is_undo(&self) -> bool;
    /// Returns the backup whose data the cluster gets, once there is one.
    fn backup(&self) -> Option<&Backup>;
    /// Returns the steps in the present direction.
    fn rows(&self) -> &'static [Row<Self::Step, Self::Guard>];
    /// Returns the step that comes next. At the end of the run, this step has no row.
    fn step(&self) -> Self::Step;
    /// Notes the values of a finished step, and goes to the next one.
    fn finish_step(&mut self, event: Self::Event);
    /// Goes from the end back to the last step, because success needs a new look at the cluster.
    fn reopen(&mut self);

    /// Returns the cause if this event ends a step that has not reached its goal.
    fn why_given_up(_event: &Self::Event) -> Option<&str> {
        None
    }

    /// Says what is down if the process ends in this state.
    fn situation(&self) -> &'static str {
        "the operation is unfinished: the API of the cluster may be down, and its NodePools may be paused"
    }

    /// Says which writes an undo in this state loses, for the plan of the undo.
    fn loss_of_undo(&self) -> Option<&'static str> {
        None
    }

    /// Returns the number of finished steps.
    fn done(&self) -> usize {
        position(self.rows(), &self.step())
    }

    fn row(&self) -> Option<&'static Row<Self::Step, Self::Guard>> {
        self.rows().get(self.done())
    }

    /// Returns `true` if the run may have done more than pause the cluster.
    fn has_begun(&self) -> bool {
        self.is_undo() || self.done() > 0
    }

    fn listing(&self) -> Steps {
        Steps::of(self.rows(), self.done())
    }

    fn planned(&self, location: &Location, is_continued: bool, details: Value) -> Planned {
        Planned {
            runbook: Self::RUNBOOK,
            cluster: location.target.to_string(),
            is_continued,
            is_undo: self.is_undo(),
            steps: self.listing().steps,
            details,
        }
    }
}

/// A plan as it is serialized.
#[derive(Serialize)]
pub(crate) struct Planned {
    runbook: &'static str,
    cluster: String,
    is_continued: bool,
    is_undo: bool,
    steps: Vec<PlannedStep>,
    /// The fields that only this runbook has.
    #[serde(flatten)]
    details: Value,
}

/// Returns the index of a step, or the number of rows if it has none.
pub(crate) fn position<Step: PartialEq, Guard>(rows: &[Row<Step, Guard>], step: &Step) -> usize {
    rows.iter().position(|row| row.step == *step).unwrap_or(rows.len())
}

/// Returns the number that plans and progress give to a step.
pub(crate) fn number<Step: PartialEq, Guard>(rows: &[Row<Step, Guard>], step: &Step) -> usize {
    position(rows, step) + 1
}

/// The steps of a run or of its undo. Prints as a numbered list.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Steps {
    /// The steps in their order.
    pub steps: Vec<PlannedStep>,
}

/// One of the [`Steps`].
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct PlannedStep {
    /// The number that [`Progress`] reports, from 1.
    pub number: usize,
    /// The name that [`Progress`] reports.
    pub name: &'static str,
    /// The check that ends the step.
    pub goal: Option<&'static str>,
    /// `true` if the run is past this step.
    pub is_done: bool,
}

impl Steps {
    /// Lists a table, and marks the first `done` steps as finished.
    pub(crate) fn of<Step, Guard>(rows: &[Row<Step, Guard>], done: usize) -> Self {
        let steps = rows.iter().enumerate().map(|(index, row)| PlannedStep {
            number: index + 1,
            name: row.name,
            goal: row.goal,
            is_done: index < done,
        });
        Self { steps: steps.collect() }
    }
}

impl fmt::Display for Steps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for PlannedStep { number, name, goal, is_done } in &self.steps {
            writeln!(f, "  {number}. {name}{}", if *is_done { " (done)" } else { "" })?;
            if let Some(goal) = goal {
                writeln!(f, "       until {goal}")?;
            }
        }
        Ok(())
    }
}

/// The state of a step. As for a [`Reason`], `{:#}` leaves out the names of Rust items.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Progress<'a> {
    /// The step, such as "stop the API servers".
    pub step: &'static str,
    /// The number of the step, from 1.
    pub number: usize,
    /// The number of steps.
    pub of: usize,
    /// The part of the goal that is missing, or `None` once the step is done.
    pub missing: Option<&'a str>,

    /// The same as `missing`, as a value.
    pub reason: Option<&'a Reason>,
    /// The state in which an interruption during this step leaves the cluster.
    #[serde(skip)]
    pub unfinished: Option<&'static str>,
}

impl fmt::Display for Progress<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { step, number, of, missing, reason, .. } = self;
        write!(f, "[{number}/{of}] {step}: ")?;
        match reason {
            Some(reason) if f.alternate() => write!(f, "{reason:#}"),
            _ => f.write_str(missing.unwrap_or("done")),
        }
    }
}
