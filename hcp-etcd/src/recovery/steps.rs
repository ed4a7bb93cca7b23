//! Finds the remaining steps of a replacement in a diagnosis. The steps that were made before are not stored.

use std::time::Duration;

use jiff::Timestamp;

use crate::diagnosis::{Diagnosis, MemberDiagnosis, MemberState};
use crate::health::{DataState, ExitCause, ProcessObservation, ProcessState};
use crate::time::{after, reading_takes};
use crate::topology::MemberName;

use super::plan::{SnapshotRecord, Step};
use super::policy::RecoveryPolicy;

/// The share of the leader's log that a learner must have applied before etcd promotes it.
const CAUGHT_UP_PERCENT: u64 = 90;

/// The stages of a replacement, in the order in which a member passes them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    /// The member list has the member's old id, which must be removed.
    Listed,
    /// The member list lacks the member.
    Unlisted,
    /// The member has an id that has never started. It must start without data.
    Added,
    /// The member is joining.
    Joins,
}

impl Stage {
    pub(super) fn of(
        diagnosis: &Diagnosis,
        member: &MemberDiagnosis,
        policy: &RecoveryPolicy,
        now: Timestamp,
    ) -> Self {
        let Some(seat) = member.seat else { return Self::Unlisted };
        if !member.is_joining() {
            return Self::Listed;
        }
        let process = member.process.as_ref();
        // An exit with data that will be set aside says nothing about the new id.
        if !seat.started && process.is_some_and(|process| member.is_condemned(process)) {
            return Self::Added;
        }
        if member.is_given_up() {
            return if seat.started { Self::Listed } else { Self::Added };
        }
        let exit = process.and_then(|p| p.last_exit.as_ref()).filter(|_| member.history.exits > 0);
        let exit = exit.filter(|_| member.answers_as.is_none()).map(|exit| exit.cause);
        let empty = process.is_some_and(|process| process.data == DataState::Absent);
        let cannot_join = exit.is_some_and(|cause| cause.rules_out_restarts(member.history.exits));
        let lost_its_log =
            exit == Some(ExitCause::LogLost) || seat.started && (empty || cannot_join);
        let advanced_at = member.history.joining.map(|joining| joining.advanced_at);
        let started_at = process.and_then(ProcessObservation::running_since);
        let advanced_at = advanced_at.max(started_at).unwrap_or(now);
        let waits_for_us = member.is_stopped() || is_caught_up(diagnosis, member) == Some(true);
        // A new process is silent for some seconds, even if `replace_after` is zero.
        let patience = policy.replace_after.max(policy.hung_after);
        // When the member has received the whole store, it reads all of it before it answers.
        let patience = patience.saturating_add(reading_store_takes(diagnosis));
        let is_stuck = !waits_for_us && now >= after(advanced_at, patience);
        if lost_its_log || is_stuck {
            return Self::Listed;
        }
        let another_answers = member.answers_as.is_some() && member.answers_as != member.id;
        // If the member got its data for this id, it only needs to be started again.
        let has_old_data = member.is_stopped() && !process.is_some_and(|p| member.has_new_data(p));
        if !seat.started && (another_answers || cannot_join || empty || has_old_data) {
            return Self::Added;
        }
        Self::Joins
    }
}

impl MemberDiagnosis {
    /// Returns `true` if the member is stopped, and a person has asked to replace it.
    pub(super) fn is_given_up(&self) -> bool {
        self.is_stopped() && self.process.as_ref().is_some_and(|process| process.is_given_up)
    }

    /// Returns `true` if a replacement has begun that will set these data aside.
    pub(super) fn is_condemned(&self, process: &ProcessObservation) -> bool {
        self.history.condemned.as_ref() == Some(&process.data_id)
    }

    /// Returns `true` if the member got these data in a replacement that has begun.
    pub(super) fn has_new_data(&self, process: &ProcessObservation) -> bool {
        self.history.condemned.is_some()
            && !self.is_condemned(process)
            && process.data != DataState::Absent
    }

    /// Returns `true` if the supervisor has not yet started the member on its new data. A pod may
    /// wait for its volume, its image, or the DNS record without which its peers refuse it.
    pub(super) fn awaits_first_start(&self) -> bool {
        self.process.as_ref().is_some_and(|process| {
            process.state == ProcessState::Restarting
                && process
                    .last_exit
                    .as_ref()
                    .is_none_or(|exit| exit.cause == ExitCause::PeersUnreachable)
                && self.has_new_data(process)
        })
    }
}

/// Returns the steps that remain for a member at this stage.
pub(super) fn steps(
    diagnosis: &Diagnosis,
    member: &MemberDiagnosis,
    stage: Stage,
    snapshot: Option<&SnapshotRecord>,
    now: Timestamp,
) -> Vec<Step> {
    let by_itself = member.process.as_ref().is_some_and(|process| process.joins_by_itself);
    let mut steps = Vec::with_capacity(8);
    if stage != Stage::Joins
        && needs_snapshot(diagnosis, member, snapshot, now)
        && let Some(from) = diagnosis.snapshot_source_among(|name| *name != member.name)
        && from.is_healthy_voter()
    {
        steps.push(Step::Snapshot { from: from.name.clone() });
    }
    if stage == Stage::Listed {
        if diagnosis.leader.as_ref() == Some(&member.name)
            && let Some(to) = next_leader(diagnosis, &member.name)
        {
            steps.push(Step::MoveLeader { to });
        }
        if let Some(id) = member.id.filter(|_| !by_itself) {
            steps.push(Step::Remove { id });
        }
    }
    if stage == Stage::Unlisted || stage == Stage::Listed && !by_itself {
        steps.push(Step::AddLearner);
    }
    if stage != Stage::Joins {
        steps.push(Step::StartFresh);
    }
    // A learner that does not report its progress is promoted without this check. etcd refuses while it is behind.
    if stage != Stage::Joins || is_caught_up(diagnosis, member) == Some(false) {
        steps.push(Step::CatchUp);
    }
    // A pod that has joined as a learner does not promote itself.
    if (!by_itself || stage == Stage::Joins) && (member.is_learner() || stage < Stage::Added) {
        steps.push(Step::Promote);
    }
    steps.push(Step::Verify);
    steps
}

/// Returns `true` if a recent snapshot is missing, or was not compared with the member's data.
pub(super) fn needs_snapshot(
    diagnosis: &Diagnosis,
    member: &MemberDiagnosis,
    snapshot: Option<&SnapshotRecord>,
    now: Timestamp,
) -> bool {
    let Some(snapshot) = snapshot.filter(|s| s.is_fresh(diagnosis.cluster_id, now)) else {
        return true;
    };
    let data = member.process.as_ref().filter(|process| process.data != DataState::Absent);
    data.is_some_and(|process| {
        let is_late = !snapshot.covers(member.history.silent_since);
        is_late && !member.is_condemned(process)
            || !snapshot.contents.contains_key(&process.data_id)
    })
}

/// Returns the time that a member may need to read its whole store.
pub(super) fn reading_store_takes(diagnosis: &Diagnosis) -> Duration {
    let sizes = diagnosis.members.iter().filter_map(|m| m.space).map(|space| space.size);
    reading_takes(sizes.max().unwrap_or(0))
}

pub(super) fn next_leader(diagnosis: &Diagnosis, without: &MemberName) -> Option<MemberName> {
    healthy_others(diagnosis, without).max_by_key(|m| m.applied_index).map(|m| m.name.clone())
}

/// Returns the healthy voters other than this member.
pub(super) fn healthy_others<'a>(
    diagnosis: &'a Diagnosis,
    without: &MemberName,
) -> impl Iterator<Item = &'a MemberDiagnosis> {
    diagnosis.members.iter().filter(move |m| m.name != *without && m.is_healthy_voter())
}

/// Returns `true` if a learner has nearly everything that the voters have applied, or `None` if it does not report its
/// progress.
pub(super) fn is_caught_up(diagnosis: &Diagnosis, member: &MemberDiagnosis) -> Option<bool> {
    // A voter that is cut off would raise the size of the quorum, but not vote.
    if member.state != MemberState::Learner {
        return Some(false);
    }
    let applied = member.applied_index?;
    let voters = diagnosis.members.iter().filter(|m| m.is_healthy_voter());
    let furthest = voters.filter_map(|m| m.applied_index).max().unwrap_or(0);
    Some(u128::from(applied) * 100 >= u128::from(furthest) * u128::from(CAUGHT_UP_PERCENT))
}
