//! [`StepTracker`]: numbers the steps of a run, and reports their progress.

use tokio::time::Instant;
use tracing::info;

use crate::diagnosis::Diagnosis;
use crate::recovery::plan::{Action, Plan, Step};
use crate::recovery::progress::{Progress, Proof};
use crate::recovery::steps::healthy_others;
use crate::topology::MemberName;

/// The events of a run, for its report. Decisions do not use them.
#[derive(Debug, Default)]
pub(super) struct StepTracker {
    current: Option<(MemberName, Step, Instant)>,
    steps_done: usize,
    replaced: Vec<MemberName>,
    restarted: Vec<MemberName>,
}

impl StepTracker {
    /// Reports that a step begins, unless one is already under way. `rest` has the steps after it.
    pub(super) fn begin(
        &mut self,
        member: &MemberName,
        step: &Step,
        rest: &[Step],
        progress: &mut impl FnMut(&Progress<'_>),
    ) {
        if self.current.is_some() {
            return;
        }
        self.current = Some((member.clone(), step.clone(), Instant::now()));
        // Verifying is not a separate step, but the observation after the last step.
        let remaining = 1 + rest.iter().filter(|step| **step != Step::Verify).count();
        let number = self.steps_done + 1;
        let total = self.steps_done + remaining;
        info!(%member, step = step.name(), "step begins");
        progress(&Progress::Begins { member, step, number, total });
    }

    /// Reports the last step as done, if the plan does not begin with it any more.
    pub(super) fn follow(
        &mut self,
        plan: &Plan,
        progress: &mut (impl FnMut(&Progress<'_>) + Send),
    ) {
        let next = match &plan.action {
            Action::Replace(replacement) => replacement.steps.first(),
            _ => None,
        };
        let Some((member, step, begun)) = &self.current else {
            return;
        };
        if plan.member() == Some(member) && next == Some(step) {
            return;
        }
        let number = self.steps_done + 1;
        let took = begun.elapsed();
        progress(&Progress::Done { member, step, number, took });
        if *step == Step::StartFresh {
            self.replaced.push(member.clone());
        }
        self.steps_done += 1;
        self.current = None;
    }

    pub(super) fn note_restart(
        &mut self,
        member: &MemberName,
        progress: &mut impl FnMut(&Progress<'_>),
    ) {
        if !self.restarted.contains(member) {
            self.restarted.push(member.clone());
        }
        progress(&Progress::Restarted { member });
    }

    pub(super) fn proof(&self, diagnosis: Diagnosis, begun: Instant) -> Proof {
        Proof {
            at: diagnosis.at,
            compared: diagnosis.quorum.voters,
            diagnosis,
            replaced: self.replaced.clone(),
            restarted: self.restarted.clone(),
            took: begun.elapsed(),
        }
    }
}

pub(super) fn report_catching_up(
    member: &MemberName,
    diagnosis: &Diagnosis,
    progress: &mut (impl FnMut(&Progress<'_>) + Send),
) {
    let target = healthy_others(diagnosis, member).filter_map(|m| m.applied_index).max();
    let applied = diagnosis.member(member).and_then(|m| m.applied_index);
    let applied = applied.unwrap_or(0);
    let target = target.unwrap_or(0);
    progress(&Progress::CatchingUp { member, applied, target });
}
