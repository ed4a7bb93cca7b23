//! Frees space: chooses the next member to defragment, and ends the NOSPACE alarm. Pure.
//!
//! A member does not answer while it is defragmented. So members are defragmented one at a time, the leader last, and
//! only while all others serve.

use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::maintenance_call::Maintenance;
use crate::diagnosis::{Diagnosis, MemberDiagnosis, MemberState};
use crate::health::{Alarm, AlarmKind, Space};
use crate::quorum::Role;
use crate::time::after;

use super::plan::{Action, Plan};
use super::reason::Reason;

/// The share of its quota that every member must have free before the alarm is disarmed, in percent.
const FREE_PERCENT: u64 = 10;
/// The time that members may need to free the space of a compaction.
const COMPACTION_TAKES: Duration = Duration::from_secs(120);
/// The same for a compaction that is so small that members do not report its progress.
const SMALL_COMPACTION_TAKES: Duration = Duration::from_secs(10);
/// The shortest time between two compactions. If the space is full again before, a person must find the cause.
const COMPACT_EVERY: Duration = Duration::from_secs(60 * 60);

/// The limits for freeing space. See [`RecoveryPolicy::maintenance`](super::RecoveryPolicy::maintenance).
///
/// If the NOSPACE alarm is raised, the executor removes the history of all keys, defragments each member, and disarms
/// the alarm. The current values stay. It removes the history at most once an hour; if the space is full again
/// before, a person must find the cause.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct MaintenancePolicy {
    /// The free share of its database file at which a member is defragmented, in percent. Default: 45.
    pub min_free_percent: u8,
    /// The free bytes at which a member is defragmented. Both limits must be reached. Default: 100 MiB.
    pub min_free_bytes: u64,
}

impl Default for MaintenancePolicy {
    /// Returns the limits that HyperShift and OpenShift use for their own etcd.
    fn default() -> Self {
        Self { min_free_percent: 45, min_free_bytes: 100 << 20 }
    }
}

/// Returns the next call that frees space. `None` if no call is needed, or if a member does not serve. While writes are
/// refused, only voters must serve.
pub(super) fn next(
    diagnosis: &Diagnosis,
    policy: &MaintenancePolicy,
    now: Timestamp,
) -> Option<Plan> {
    let serves = |m: &MemberDiagnosis| {
        m.is_healthy_voter() && matches!(m.state, MemberState::Healthy | MemberState::NoSpace)
    };
    let other_alarm = diagnosis.alarms.iter().any(|alarm| alarm.kind != AlarmKind::NoSpace);
    // Clients cannot write while the alarm is raised. This must not last until a dead machine is back.
    let is_needed = |m: &&MemberDiagnosis| {
        diagnosis.alarms.is_empty() || m.seat.is_some_and(|seat| seat.role == Role::Voter)
    };
    let all_serve = diagnosis.members.iter().filter(is_needed).all(serves);
    if !diagnosis.is_quorum_proved() || other_alarm || !all_serve {
        return None;
    }
    match diagnosis.alarms.first() {
        Some(alarm) => relieve(diagnosis, *alarm, now),
        // Defragmenting a single member would interrupt the service.
        None if diagnosis.quorum.fault_tolerance() < 1 => None,
        None => defragment(diagnosis, |_, space| {
            let free = space.free();
            free >= policy.min_free_bytes
                && u128::from(free) * 100
                    >= u128::from(space.size) * u128::from(policy.min_free_percent)
        }),
    }
}

/// Returns the next call after a NOSPACE alarm, or `None` if calls do not help.
fn relieve(diagnosis: &Diagnosis, alarm: Alarm, now: Timestamp) -> Option<Plan> {
    let compacted_at = diagnosis.compacted_at.filter(|at| *at <= now);
    let Some(compacted_at) = compacted_at.filter(|at| now < after(*at, COMPACT_EVERY)) else {
        let revision = diagnosis.position?.position.revision;
        return maintain(diagnosis.snapshot_source()?, Maintenance::Compact { revision });
    };
    let spaces = || diagnosis.members.iter().filter_map(|member| member.space);
    if spaces().all(|space| space.has_room(space.size)) {
        return maintain(diagnosis.snapshot_source()?, Maintenance::Disarm(alarm));
    }
    // etcd counts the pages that a compaction frees only with the next write, but refuses writes now. So a member may
    // report its old size in use for ever, and only a defragmentation shows the real one.
    let settled = now >= after(compacted_at, SMALL_COMPACTION_TAKES);
    let may_shrink = |m: &MemberDiagnosis| {
        settled && m.history.defragmented_at.is_none_or(|at| at < compacted_at)
    };
    if let Some(plan) = defragment(diagnosis, |m, space| {
        // A file always has a few free pages.
        let helps = space.has_room(space.in_use) && space.free() > space.size / 100;
        !space.has_room(space.size) && (helps || may_shrink(m))
    }) {
        return Some(plan);
    }
    if diagnosis
        .members
        .iter()
        .all(|it| it.is_learner() || it.space.is_none_or(|space| space.has_room(space.size)))
    {
        // The learner must become a voter first.
        return None;
    }
    let takes = if settled { COMPACTION_TAKES } else { SMALL_COMPACTION_TAKES };
    let until = after(compacted_at, takes);
    let member = diagnosis.members.iter().find(|m| m.id == Some(alarm.member_id));
    let reason = Reason::SpaceExhausted { member: member.map(|m| m.name.clone()) };
    (now < until).then(|| Plan::new(Action::WaitUntil(until), vec![reason]))
}

/// Disarms the CORRUPT alarm after a member was replaced, if every member serves. The executor first compares their
/// stores.
pub(super) fn disarm(diagnosis: &Diagnosis) -> Option<Plan> {
    let alarm = diagnosis.alarms.iter().find(|alarm| alarm.kind == AlarmKind::Corrupt)?;
    let was_replaced = diagnosis.members.iter().any(|m| !m.history.replaced.is_empty());
    let all_serve = diagnosis.members.iter().all(MemberDiagnosis::is_healthy_voter);
    let via = diagnosis.snapshot_source().filter(|_| was_replaced && all_serve)?;
    let action = Action::Maintain(via.name.clone(), Maintenance::Disarm(*alarm));
    Some(Plan::new(action, vec![Reason::CorruptionRepaired]))
}

/// Chooses the next member to defragment. Followers come first, because a leader may lose its leadership meanwhile.
fn defragment(
    diagnosis: &Diagnosis,
    needs_it: impl Fn(&MemberDiagnosis, &Space) -> bool,
) -> Option<Plan> {
    // A learner refuses the call.
    let members = diagnosis.members.iter().filter(|member| !member.is_learner());
    let members = members.filter(|m| m.space.as_ref().is_some_and(|space| needs_it(m, space)));
    let next = members.min_by_key(|m| diagnosis.leader.as_ref() == Some(&m.name));
    maintain(next?, Maintenance::Defragment)
}

fn maintain(member: &MemberDiagnosis, call: Maintenance) -> Option<Plan> {
    let (member, space) = (member.name.clone(), member.space?);
    let why = Reason::SpaceToFree { member: member.clone(), space };
    Some(Plan::new(Action::Maintain(member, call), vec![why]))
}

impl Space {
    /// Returns `true` if a file of `size` bytes leaves a part of the quota free. Returns `false` if the quota is
    /// unknown.
    fn has_room(&self, size: u64) -> bool {
        let quota = u128::from(self.quota.unwrap_or(0));
        u128::from(size) * 100 < quota * u128::from(100 - FREE_PERCENT)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::health::{
        DataState, LinearizableRead, ListedMember, MemberObservation, Observation, Position,
        ProbeError, ProbeErrorKind, ProcessObservation, ProcessState, Status,
    };
    use crate::recovery::{RecoveryPolicy, plan};
    use crate::topology::{ClusterId, MemberId, Topology, TopologyMember};
    use crate::{DiagnosisPolicy, History, diagnose};

    const MB: u64 = 1 << 20;
    const NOW: Timestamp = Timestamp::UNIX_EPOCH;

    /// Returns an observation of members that serve. The first one leads. `spaces` has the size and the size in use of
    /// each, in MiB. The quota is 1,000 MiB.
    pub(crate) fn look(spaces: &[(u64, u64)], alarm: Option<AlarmKind>) -> Observation {
        let url = |i: usize, port: u16| format!("http://10.0.0.{i}:{port}");
        let members = (0..spaces.len()).map(|i| {
            TopologyMember::parse(&format!("etcd-{i}"), &url(i, 2379), &url(i, 2380)).unwrap()
        });
        let id = |i: usize| MemberId::new(i as u64 + 1);
        let list: Vec<_> = (0..spaces.len())
            .map(|i| ListedMember::new(id(i), &format!("etcd-{i}"), &url(i, 2380), false))
            .collect();
        let topology = Topology::new(members).unwrap();
        let answers = spaces.iter().enumerate().map(|(i, (size, in_use))| {
            let name = topology.members()[i].name.clone();
            let unasked = ProbeError::new(ProbeErrorKind::NotProbed, "");
            let mut seen = MemberObservation::unanswered(name, &unasked);
            let mut status = Status::new(ClusterId::new(7), id(i), 90, 80);
            (status.db_size, status.db_size_in_use) = (size * MB, in_use * MB);
            (status.db_size_quota, status.leader) = (Some(1000 * MB), Some(id(0)));
            seen.status = Ok(status);
            seen.read = Ok(LinearizableRead::new(Duration::ZERO, Some(Position::new(80, 1))));
            seen.member_list = Ok(list.clone());
            seen.alarms = Ok(alarm.map(|kind| Alarm::new(id(1), kind)).into_iter().collect());
            seen
        });
        let answers = answers.collect();
        Observation::new(NOW, topology, answers)
    }

    /// Returns the plan `since` seconds after the last compaction.
    fn planned(seen: &Observation, since: Option<i64>) -> String {
        let history = History { compacted_at: since.map(ago), ..History::default() };
        match planned_with(seen, &history) {
            Action::Maintain(member, call) => format!("{member} {}", call.name()),
            other => other.name().to_owned(),
        }
    }

    fn planned_with(seen: &Observation, history: &History) -> Action {
        let maintenance = Some(MaintenancePolicy::default());
        let policy = RecoveryPolicy { maintenance, ..RecoveryPolicy::default() };
        let diagnosis = diagnose(seen, history, &DiagnosisPolicy::default(), NOW);
        plan(&diagnosis, None, &policy, NOW).action
    }

    fn ago(seconds: i64) -> Timestamp {
        Timestamp::from_second(-seconds).unwrap()
    }

    #[test]
    fn followers_are_defragmented_before_the_leader_and_only_if_it_pays() {
        for (spaces, expected) in [
            (&[(900, 100), (900, 100), (900, 100)][..], "etcd-1 defragment"),
            (&[(900, 100), (100, 100), (900, 100)], "etcd-2 defragment"),
            (&[(900, 100), (100, 100), (100, 100)], "etcd-0 defragment"),
            (&[(900, 600), (900, 600), (900, 600)], "nothing"),
            (&[(90, 1), (90, 1), (90, 1)], "nothing"),
            // Without this member, nobody would serve.
            (&[(900, 100)], "nothing"),
        ] {
            assert_eq!(planned(&look(spaces, None), None), expected, "{spaces:?}");
        }
    }

    #[test]
    fn a_member_that_does_not_serve_forbids_it() {
        let mut seen = look(&[(900, 100); 3], None);
        seen.members[2].read = Err(ProbeError::new(ProbeErrorKind::Timeout, ""));
        assert_eq!(planned(&seen, None), "wait-until");
        assert_eq!(planned(&look(&[(900, 100); 3], Some(AlarmKind::Corrupt)), None), "needs-human");
    }

    #[test]
    fn a_full_cluster_is_compacted_defragmented_and_released() {
        for (spaces, since, expected) in [
            ([(999, 999), (999, 999), (999, 999)], None, "etcd-2 compact"),
            ([(999, 999), (999, 999), (999, 999)], Some(9), "wait-until"),
            ([(999, 100), (999, 100), (999, 999)], Some(10), "etcd-1 defragment"),
            ([(999, 100), (100, 100), (100, 100)], Some(10), "etcd-0 defragment"),
            ([(100, 100), (100, 100), (100, 100)], Some(10), "etcd-2 disarm"),
            // An idle member still reports its size in use from before the compaction.
            ([(999, 950), (999, 950), (999, 950)], Some(10), "etcd-1 defragment"),
            ([(999, 950), (999, 950), (999, 950)], Some(4000), "etcd-2 compact"),
        ] {
            let seen = look(&spaces, Some(AlarmKind::NoSpace));
            assert_eq!(planned(&seen, since), expected, "{spaces:?}");
        }
    }

    #[test]
    fn a_full_cluster_does_not_wait_for_a_member_without_a_vote() {
        for (alarm, expected) in
            [(Some(AlarmKind::NoSpace), "etcd-1 compact"), (None, "needs-human")]
        {
            let mut seen = look(&[(999, 100); 3], alarm);
            let unasked = ProbeError::new(ProbeErrorKind::Timeout, "");
            seen.members[2] = MemberObservation::unanswered(seen.members[2].name.clone(), &unasked);
            for member in &mut seen.members[..2] {
                let learner = &mut member.member_list.as_mut().unwrap()[2];
                (learner.is_learner, learner.name) = (true, String::new());
            }
            assert_eq!(planned(&seen, None), expected);
        }
    }

    #[test]
    fn a_cluster_that_is_still_full_once_defragmented_needs_a_person() {
        let seen = look(&[(999, 950); 3], Some(AlarmKind::NoSpace));
        let mut history = History { compacted_at: Some(ago(200)), ..History::default() };
        let mut planned = || {
            let action = planned_with(&seen, &history);
            if let Action::Maintain(member, _) = &action {
                history.members.entry(member.clone()).or_default().defragmented_at = Some(NOW);
            }
            action.name()
        };
        let actions: Vec<_> = (0..4).map(|_| planned()).collect();
        assert_eq!(actions, ["maintain", "maintain", "maintain", "needs-human"]);
    }

    #[test]
    fn a_full_learner_is_promoted_before_it_is_defragmented() {
        let mut seen = look(&[(100, 100), (100, 100), (999, 100)], Some(AlarmKind::NoSpace));
        let runs = ProcessState::Running { since: NOW };
        for member in &mut seen.members {
            member.member_list.as_mut().unwrap()[2].is_learner = true;
            member.process = Some(ProcessObservation::new(runs, DataState::Present, "1", "data"));
        }
        seen.members[2].status.as_mut().unwrap().is_learner = true;
        assert_eq!(planned(&seen, Some(10)), "replace");
    }

    #[test]
    #[cfg(feature = "grpc")]
    fn maintenance_on_request_says_why_it_cannot_help() {
        let alarm = Some(AlarmKind::NoSpace);
        for (silence, expected) in [
            (None, vec!["quota-too-small"]),
            (Some(ProbeErrorKind::Timeout), vec!["member-failed", "cluster-not-healthy"]),
            (Some(ProbeErrorKind::OutOfReach), vec!["fault-is-ours"]),
        ] {
            let mut seen = look(&[(990, 990); 3], alarm);
            if let Some(kind) = silence {
                let name = seen.members[2].name.clone();
                seen.members[2] = MemberObservation::unanswered(name, &ProbeError::new(kind, ""));
            }
            let mut found = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), NOW);
            found.compacted_at = Some(NOW);
            found.members.iter_mut().for_each(|member| member.history.defragmented_at = Some(NOW));
            let later = after(NOW, COMPACTION_TAKES);
            let policy = MaintenancePolicy::default();
            let plan = crate::recovery::planner::plan_only_maintenance(&found, &policy, later);
            assert_eq!(plan.action, Action::NeedsHuman);
            assert_eq!(plan.reasons.iter().map(Reason::rule).collect::<Vec<_>>(), expected);
        }
    }
}
