//! [`Turn`], and the conclusions that the executor draws from it.

use crate::diagnosis::{ClusterState, Diagnosis, MemberDiagnosis};
use crate::health::{DataState, Observation, ProcessObservation};
use crate::recovery::control::{ControlAction, ControlError};
use crate::recovery::plan::{Action, Plan, Replacement, Step};
use crate::recovery::progress::RecoveryError;

/// One observation of the cluster, and the action that followed.
#[non_exhaustive]
#[derive(Debug)]
pub struct Turn {
    /// The observation. While the cluster is healthy, the reports of the supervisors can be ten minutes old.
    pub observation: Observation,
    /// The diagnosis.
    pub diagnosis: Diagnosis,
    /// The plan. Its first step was carried out if `acted` is `true`.
    pub plan: Plan,
    /// `true` if something was changed.
    pub acted: bool,
    /// An error of the supervisor, of the logbook, or of the first step in the plan.
    pub problem: Option<RecoveryError>,
}

impl Turn {
    /// Returns `true` if the next step needs a comparison of the members' contents that is missing. No member is
    /// removed while the good store is unknown, and no member is added while it could copy a bad store.
    pub(super) fn needs_comparison(&self) -> bool {
        let waits = match &self.plan.action {
            Action::Replace(Replacement { steps, .. }) => {
                matches!(steps.first(), Some(Step::CatchUp | Step::Verify) | None)
            }
            Action::Maintain(_, call) => !call.needs_equal_stores(),
            _ => true,
        };
        let is_known =
            self.diagnosis.all_stores_agree() || self.diagnosis.stores.minority_is_known();
        // A member that has differed must not look healthy only because nobody has compared it since.
        let is_unchecked = |member: &MemberDiagnosis| {
            (member.history.outvoted || member.history.disputed)
                && member.is_healthy_voter()
                && self
                    .observation
                    .member(&member.name)
                    .is_some_and(|seen| !matches!(seen.hash, Some(Ok(_))))
        };
        (!waits && !is_known) || self.diagnosis.members.iter().any(is_unchecked)
    }

    /// Returns `true` if the next step of a repair is due at once, and not only after another replica or cluster has finished
    /// its own.
    pub(crate) fn goes_on(&self) -> bool {
        use RecoveryError::{AnotherActs, TooManyReplacements};
        let waits = matches!(self.problem, Some(AnotherActs { .. } | TooManyReplacements));
        self.plan.member().is_some() && !waits
    }

    /// Returns `true` if a member is replaced, or the next action begins to replace one.
    pub(super) fn is_replacing(&self) -> bool {
        let mut members = self.diagnosis.members.iter();
        matches!(self.plan.action, Action::Replace(_))
            || members.any(|member| member.history.condemned.is_some())
    }

    /// Returns the reports of the supervisors about all members. `None` if something is wrong, or was a short while ago.
    pub(super) fn reports(&self) -> Option<Vec<ProcessObservation>> {
        let members = &self.diagnosis.members;
        let all_work = members.iter().all(|member| member.history.failing_since.is_none());
        let reports = members.iter().map(|member| member.process.clone());
        let reports: Option<Vec<_>> = reports.collect();
        reports.filter(|_| all_work && self.plan.action == Action::Nothing)
    }

    /// Returns `true` if the repair cannot go on because of the problem. It can if a supervisor only does not report about a
    /// healthy member, or about another one than the one that is repaired.
    pub(super) fn is_hindered(&self) -> bool {
        match &self.problem {
            Some(RecoveryError::Control(ControlError { action, member, .. })) => {
                let silent = self.diagnosis.member(member);
                let is_other = self.plan.member().is_some_and(|repaired| repaired != member);
                let is_harmless = is_other || silent.is_some_and(MemberDiagnosis::is_healthy_voter);
                *action != ControlAction::Inspect || !is_harmless
            }
            problem => problem.is_some(),
        }
    }

    /// Returns `true` if the plan is a refusal that no other program is about to settle. Nobody repairs a cluster without a quorum.
    pub(super) fn needs_a_person(&self) -> bool {
        let is_busy =
            matches!(&self.problem, Some(RecoveryError::Control(error)) if error.is_busy());
        let can_heal =
            matches!(self.diagnosis.cluster, ClusterState::Degraded | ClusterState::AtRisk);
        self.plan.is_refusal() && !(is_busy && can_heal)
    }

    /// Returns `true` if the plan has no action, and all members have the same data.
    pub(super) fn proves_health(&self) -> bool {
        let mut reports = self.diagnosis.members.iter().flat_map(|member| &member.process);
        let is_healthy = reports.all(|process| process.data != DataState::Absent)
            && self.plan.action == Action::Nothing
            && !self.diagnosis.is_unverified()
            && self.diagnosis.all_stores_agree();
        // Only the logbook shows that a cluster has lost its history.
        is_healthy && !matches!(self.problem, Some(RecoveryError::Logbook(_)))
    }

    /// Returns `true` if all members are healthy, but their contents are not proved to agree.
    pub(super) fn is_unproved_health(&self) -> bool {
        (self.plan.action == Action::Nothing || self.diagnosis.is_unverified())
            && !self.diagnosis.all_stores_agree()
    }
}
