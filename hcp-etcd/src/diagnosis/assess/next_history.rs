//! Updates the history of a member: first with the observation, then with the diagnosis.

use std::collections::BTreeMap;

use super::facts::Facts;
use super::liveness::{Liveness, heard, joining};
use super::store_trust::update_doubts;
use crate::diagnosis::history::MemberHistory;
use crate::diagnosis::{Evidence, MemberDiagnosis, MemberState, Stores};
use crate::health::{ListedMember, MemberObservation};
use crate::time::after;
use crate::topology::MemberName;

/// Returns the history of a member with the new observation in it.
pub(super) fn with_observation(
    facts: &Facts<'_>,
    index: usize,
    listed: Option<&ListedMember>,
) -> MemberHistory {
    let seen = &facts.observation.members[index];
    let id = listed.map(|entry| entry.id);
    let mut record = facts.history.member(&seen.name).cloned().unwrap_or_default();
    let kept_quorum = facts.is_known_cluster && facts.history.quorum_lost_since.is_none();
    record.see_process(seen.process.as_ref(), kept_quorum);
    let is_silent = seen.status.is_err() && seen.read.is_err();
    let silent_since = record.silent_since.unwrap_or(facts.observation.at);
    record.silent_since = is_silent.then_some(silent_since);
    record.may_hold_more |= is_silent && facts.may_have_forgotten;
    // Somebody has forced this member to serve alone. It would tell the others that they were removed.
    let lacks_most = |list: &Vec<ListedMember>| {
        facts.history.high_water.is_some_and(|mark| list.len() * 2 <= mark.listed)
    };
    record.may_hold_more |= seen.read.is_ok() && seen.member_list.as_ref().is_ok_and(lacks_most);
    let was_joining = record.joining;
    record.joining = listed.and_then(|entry| joining(facts, seen, entry, was_joining));
    let has_joined = record.joining.is_none() && was_joining.is_some_and(|j| Some(j.id) == id);
    update_doubts(facts, index, &mut record);
    if has_joined || quorum_is_back(facts) {
        // The member is not to blame for a failure of the whole cluster, or for one of its earlier id.
        record.failing_since = None;
    }
    let silent_id = id.filter(|_| seen.status.is_err());
    record.heard = silent_id.and_then(|id| heard(facts, index, id, record.heard));
    record
}

/// Notes the diagnosis of a member in its history.
pub(super) fn note_diagnosis(
    facts: &Facts<'_>,
    index: usize,
    liveness: &Liveness,
    member: &mut MemberDiagnosis,
) {
    let seen = &facts.observation.members[index];
    let record = &mut member.history;
    if facts.is_known_cluster && member.seat.is_some_and(|seat| seat.healthy) {
        record.id = member.id;
        record.served_with = Some(record.data_id.clone().unwrap_or_default());
        let position = seen.read.as_ref().ok().and_then(|read| read.position);
        record.served_until = position.map_or(0, |position| position.revision);
        record.served_beside = processes_beside(facts, index);
        record.may_hold_more = false;
    }
    record.foreign = match member.evidence.first() {
        Some(Evidence::ForeignCluster { id, .. }) => Some(*id),
        _ => None,
    };
    count_failure_time(facts, seen, member.state, liveness, record);
}

/// Starts, stops or suspends the time for which a member counts as failing.
fn count_failure_time(
    facts: &Facts<'_>,
    seen: &MemberObservation,
    state: MemberState,
    liveness: &Liveness,
    record: &mut MemberHistory,
) {
    // A member whose disk hangs still reports its status.
    let serves = state.serves() && (seen.read.is_ok() || record.joining.is_some());
    // If the whole cluster lacks a working leader, the single member has not failed.
    let only_lacks_leader = matches!(state, MemberState::NoLeader { .. }) || state.serves();
    if facts.proved || serves || !only_lacks_leader {
        record.see_state(serves, facts.observation.at, facts.policy.settle);
    }
    let keeps_exiting = matches!(state, MemberState::CrashLooping { .. });
    // A silent process may serve unseen. This excuse ends with the process, so the next one gets the whole waiting time.
    let may_serve = matches!(state, MemberState::Unreachable { .. }) && liveness.may_serve();
    let is_excused = may_serve
        || facts.comparison.stores == Stores::NoMajority
        || keeps_exiting
        || only_lacks_leader
        || seen.process.is_none();
    // The time between two excused failures does not count either.
    let settles = record.excused_since.is_some() && record.failing_since.is_some();
    record.see_excuse(if serves { settles } else { is_excused }, facts.observation.at);
}

/// Returns the processes of the other members that serve.
fn processes_beside(facts: &Facts<'_>, index: usize) -> BTreeMap<MemberName, String> {
    let members = facts.observation.members.iter().enumerate();
    let others = members.filter(|(other, member)| *other != index && member.read.is_ok());
    let process = |(_, member): (usize, &MemberObservation)| {
        Some((member.name.clone(), member.process.as_ref()?.process_id.clone()))
    };
    others.filter_map(process).collect()
}

/// Returns `true` if linearizable reads have just begun to succeed again, after a long time of failures.
fn quorum_is_back(facts: &Facts<'_>) -> bool {
    let lost_since = facts.history.quorum_lost_since.filter(|_| facts.proved);
    lost_since.is_some_and(|since| facts.observation.at >= after(since, facts.policy.settle))
}
