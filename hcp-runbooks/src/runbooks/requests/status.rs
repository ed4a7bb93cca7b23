//! [`RunStatus`]: the state of a run, for the status of a custom resource.

use hcp_core::jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use serde::{Deserialize, Serialize};

use super::planned::Plan;
use crate::NextAction;
use crate::causes::causes;
use crate::conditions::{self, Standing};
use crate::runbooks::data::error::Stopped;
use crate::runbooks::data::reason::Reason;
use crate::runbooks::data::recovered::Recovered;
use crate::runbooks::data::result::RunResult;
use crate::runbooks::data::steps::{Direction, Progress};

/// The state of a restore, a move or a recovery. Use it as the status of a custom resource, or as a part of it.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(default, rename_all = "camelCase")]
pub struct RunStatus {
    /// The state in one word.
    pub phase: RunPhase,
    /// The state for a person, with the remedy if there is one.
    pub message: String,
    /// The number of steps that are done.
    pub steps_done: i32,
    /// The number of steps, or 0 before the plan and after the end.
    pub steps: i32,
    /// The id of the backup, once it is known.
    pub backup: Option<String>,
    /// The reasons why the run waits or has stopped.
    pub reasons: Vec<StatusReason>,
    /// The report of a finished recovery.
    pub recovered: Option<Recovered>,
    /// The conditions `Complete`, `Progressing` and `Failed`. Exactly one of them is true.
    pub conditions: Vec<Condition>,
}

/// The state of a run in one word.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub enum RunPhase {
    /// The run or its undo is being planned, or is under way.
    #[default]
    Running,
    /// Something is in the way that usually ends by itself, such as a rollout or another run.
    Waiting,
    /// No run of this key is unfinished, and a person must act. Each later turn tries again.
    Refused,
    /// The run has begun, and needs a person. The cluster may be paused or down.
    Stuck,
    /// All steps are done.
    Finished,
    /// The run was taken back.
    Undone,
}

/// A [`Reason`] in a status.
#[non_exhaustive]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct StatusReason {
    /// The kind of reason, such as `no-backup`. Ids stay the same in later releases.
    pub id: String,
    /// The object to look at.
    pub place: String,
    /// The cause.
    pub problem: String,
    /// The way out.
    pub remedy: Option<String>,
    /// The choices that the remedy offers.
    // A later release may have more of them, which an installed CRD must accept.
    #[cfg_attr(feature = "schemars", schemars(with = "Vec<String>"))]
    pub next: Vec<NextAction>,
}

impl RunStatus {
    pub(super) fn planning() -> Self {
        Self { message: "checking the cluster and the backup".to_owned(), ..Self::default() }
    }

    pub(super) fn note_plan(&mut self, plan: &Plan) {
        let steps = &plan.steps().steps;
        self.steps = count(steps.len());
        self.steps_done = count(steps.iter().filter(|step| step.is_done).count());
        self.backup = plan.backup().map(|backup| backup.id().to_owned());
        let message = if plan.is_continued() {
            "taking over the unfinished operation; the Lease of a killed process lasts 30 seconds"
        } else {
            "beginning the run"
        };
        message.clone_into(&mut self.message);
    }

    pub(super) fn note_progress(&mut self, progress: &Progress<'_>) {
        self.steps = count(progress.of);
        self.steps_done = count(progress.number - usize::from(progress.missing.is_some()));
        self.reasons = progress.reason.into_iter().map(StatusReason::of).collect();
        // The message is often a column of `kubectl get`. The reasons have the details.
        format!("{progress:#}").lines().next().unwrap_or_default().clone_into(&mut self.message);
    }

    pub(super) fn note_stop(&mut self, phase: RunPhase, stopped: &Stopped) {
        self.phase = phase;
        self.reasons = stopped.reasons.iter().map(StatusReason::of).collect();
        let text = if self.reasons.is_empty() { causes(stopped) } else { format!("{stopped:#}") };
        text.trim_end().clone_into(&mut self.message);
        self.message.extend(stopped.unfinished.into_iter().flat_map(|state| ["\n", state]));
    }

    /// Returns the same status in each turn and process, so it has no numbers of steps.
    pub(super) fn ended(runbook: &str, result: RunResult) -> Self {
        let (phase, end) = if result.is_undone {
            (RunPhase::Undone, "undone")
        } else {
            (RunPhase::Finished, "finished")
        };
        let outage =
            result.outage_seconds.map(|seconds| format!("the API was down for {seconds} s"));
        let has_no_node = result.recovered.as_ref().is_some_and(Recovered::has_no_node);
        let ended = if has_no_node {
            "the recovery has ended, and waits no longer: the control plane runs, but no node has \
             sent a heartbeat; check that the nodes run and can reach the API"
                .to_owned()
        } else {
            format!("the {runbook} is {end}")
        };
        Self {
            phase,
            message: [vec![ended], Vec::from_iter(outage), result.notes].concat().join("; "),
            backup: result.backup,
            recovered: result.recovered,
            ..Self::default()
        }
    }

    pub(super) fn with_conditions(
        mut self,
        direction: Direction,
        previous: &[Condition],
        now: Timestamp,
    ) -> Self {
        let (standing, id) = match (self.phase, direction) {
            (RunPhase::Running, _) => (Standing::Progressing, "running"),
            (RunPhase::Waiting, _) => (Standing::Progressing, "waiting"),
            (RunPhase::Refused, _) => (Standing::Failed, "refused"),
            (RunPhase::Stuck, _) => (Standing::Failed, "stuck"),
            (RunPhase::Finished, _)
                if self.recovered.as_ref().is_some_and(Recovered::has_no_node) =>
            {
                (Standing::Failed, "no-node-reports")
            }
            (RunPhase::Finished, _) => (Standing::Complete, "finished"),
            (RunPhase::Undone, Direction::Undo) => (Standing::Complete, "undone"),
            (RunPhase::Undone, Direction::Run) => (Standing::Failed, "undone"),
        };
        let id = self.reasons.first().map_or(id, |reason| &reason.id);
        self.conditions = conditions::of(standing, id, &self.message, previous, now);
        self
    }
}

impl StatusReason {
    fn of(reason: &Reason) -> Self {
        let Reason { id, place, problem, remedy, next, .. } = reason.clone();
        Self { id: id.to_owned(), place, problem, remedy, next }
    }
}

fn count(number: usize) -> i32 {
    number.try_into().unwrap_or(i32::MAX)
}
