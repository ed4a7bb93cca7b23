//! [`plan`]: finds the next safe action for a diagnosis. Pure.
//!
//! The order of the checks makes plans safe. First come problems that forbid any action. Then come actions that cannot
//! do harm, such as starting a process with its data. Replacements come last: they need a proved quorum, and there is
//! only one at a time.

use std::time::Duration;

use jiff::Timestamp;

use crate::diagnosis::{
    ClusterState, Diagnosis, Evidence, FailedCheck, MemberDiagnosis, MemberHistory, MemberState,
    Stores,
};
use crate::health::{AlarmKind, DataState, ProcessObservation, ProcessState};
use crate::quorum::{Role, quorum_size};
use crate::snapshot::Comparison;
use crate::time::after;
use crate::topology::MemberName;

use super::plan::{Action, Plan, Replacement, SnapshotRecord, Step};
use super::policy::RecoveryPolicy;
use super::reason::Reason;
use super::steps::{Stage, is_caught_up, needs_snapshot, next_leader, reading_store_takes, steps};
use super::{maintenance, proof};

/// The number of attempts to start a member after which more of them are of no use. An added member can then be removed
/// again to replace another one.
const STARTS_IN_VAIN: u32 = 3;
/// The number of attempts after which a person is called. An API server that is overloaded can spoil a few.
const STARTS_BEFORE_CALL: u32 = 5;
/// The longest pause between two restarts of one process.
const MAX_BACKOFF: Duration = Duration::from_secs(5 * 60);

/// Returns the next action for a diagnosed cluster.
///
/// The same arguments always give the same plan. Steps that are done are left out. So a program that was interrupted
/// can observe, diagnose and plan again, and continues. `snapshot` is the latest verified snapshot, if there is one.
///
/// ```
/// # use hcp_etcd::health::Observation;
/// # use hcp_etcd::{DiagnosisPolicy, History, Topology, TopologyMember, diagnose};
/// use hcp_etcd::recovery::{Action, RecoveryPolicy, plan};
///
/// # let topology = Topology::new([TopologyMember::parse("etcd-0", "http://h:2379", "http://h:2380")?])?;
/// # let now = "2026-11-01T03:00:00Z".parse().unwrap();
/// # let observation = Observation::new(now, topology, Vec::new());
/// let diagnosis = diagnose(&observation, &History::default(), &DiagnosisPolicy::default(), now);
/// let plan = plan(&diagnosis, None, &RecoveryPolicy::default(), now);
/// assert!(matches!(plan.action, Action::WaitUntil(_))); // no member answered yet
/// println!("{plan}");
/// # Ok::<(), hcp_etcd::TopologyError>(())
/// ```
#[must_use]
pub fn plan(
    diagnosis: &Diagnosis,
    snapshot: Option<&SnapshotRecord>,
    policy: &RecoveryPolicy,
    now: Timestamp,
) -> Plan {
    let maintenance = || maintenance::next(diagnosis, policy.maintenance.as_ref()?, now);
    let mistaken = mistaken_supervisor(diagnosis, policy, now);
    if diagnosis.cluster == ClusterState::Healthy && mistaken.is_none() {
        if let Some(plan) = maintenance() {
            return plan;
        }
        let tolerance = diagnosis.quorum.fault_tolerance();
        return Plan::new(Action::Nothing, vec![Reason::AllHealthy { tolerance }]);
    }
    if diagnosis.is_unverified() && mistaken.is_none() {
        return maintenance().unwrap_or_else(|| unverified(diagnosis, FailedCheck::is_denied));
    }
    let mut calls = misplaced(diagnosis);
    calls.extend(mistaken);
    let mut planner = Planner { diagnosis, snapshot, policy, now, waits: Vec::new(), calls };
    let mut blockers = blockers(diagnosis);
    if !blockers.is_empty() {
        let action = planner.a_majority_may_come().map_or(Action::NeedsHuman, Action::WaitUntil);
        // Endpoints that answer as the same member belong to this cluster, so the other reasons would mislead.
        if !matches!(blockers[0], Reason::SameMember { .. }) {
            blockers.append(&mut planner.calls);
        }
        return Plan::new(action, blockers);
    }
    if let Some(plan) =
        planner.restart().or_else(|| maintenance::disarm(diagnosis)).or_else(maintenance)
    {
        return plan;
    }
    if diagnosis.is_quorum_proved() { planner.with_quorum() } else { planner.without_quorum() }
}

/// Returns the next call that frees space, or the reasons against one. It never repairs a member.
#[cfg(feature = "grpc")]
pub(super) fn plan_only_maintenance(
    diagnosis: &Diagnosis,
    policy: &maintenance::MaintenancePolicy,
    now: Timestamp,
) -> Plan {
    let mut reasons = blockers(diagnosis);
    if !reasons.is_empty() {
        return Plan::new(Action::NeedsHuman, reasons);
    }
    if let Some(plan) = maintenance::next(diagnosis, policy, now) {
        return plan;
    }
    if diagnosis.cluster == ClusterState::Healthy {
        let tolerance = diagnosis.quorum.fault_tolerance();
        return Plan::new(Action::Nothing, vec![Reason::AllHealthy { tolerance }]);
    }
    if diagnosis.is_unverified() {
        return unverified(diagnosis, |failure| matches!(failure, FailedCheck::Alarms(_)));
    }
    for member in diagnosis.members.iter().filter(|member| !member.is_healthy_voter()) {
        let name = member.name.clone();
        reasons.push(match member.hidden_by() {
            None => Reason::MemberFailed { member: name, state: member.state },
            kind => Reason::FaultIsOurs { member: name, kind },
        });
    }
    let is_full = diagnosis.alarms.iter().map(|alarm| alarm.kind == AlarmKind::NoSpace).min();
    if reasons.is_empty() && is_full == Some(true) {
        reasons.push(Reason::QuotaTooSmall);
    } else if diagnosis.members.iter().all(MemberDiagnosis::is_checked) {
        reasons.push(Reason::ClusterNotHealthy { state: diagnosis.cluster });
    }
    Plan::new(Action::NeedsHuman, reasons)
}

/// Returns the plan for a cluster that has no known fault, but a failed check.
fn unverified(diagnosis: &Diagnosis, needs_human: fn(&FailedCheck) -> bool) -> Plan {
    let mut action = Action::Nothing;
    let mut reasons = Vec::new();
    for member in &diagnosis.members {
        for failure in member.failed_checks() {
            if needs_human(failure) {
                action = Action::NeedsHuman;
            }
            reasons.push(Reason::CheckFailed {
                member: member.name.clone(),
                failure: failure.clone(),
            });
        }
    }
    Plan::new(action, reasons)
}

/// Returns the problems that forbid any action until a person has looked at them.
fn blockers(diagnosis: &Diagnosis) -> Vec<Reason> {
    let split = (diagnosis.cluster == ClusterState::Split).then(|| Reason::split(diagnosis));
    let lost = diagnosis.lost_history.as_ref();
    let lost = lost.map(|how| Reason::HistoryLost { how: how.clone() });
    let is_unknown = diagnosis.cluster == ClusterState::Unknown;
    let hidden = diagnosis.members.iter().filter(|_| is_unknown).filter_map(|member| {
        // An overload ends without a person.
        let kind =
            member.hidden_by().filter(|kind| *kind != crate::health::ProbeErrorKind::NotProbed)?;
        Some(Reason::FaultIsOurs { member: member.name.clone(), kind: Some(kind) })
    });
    split.into_iter().chain(lost).chain(hidden).collect()
}

/// Returns the members that are not where the topology says. No member is replaced until a person has corrected this.
fn misplaced(diagnosis: &Diagnosis) -> Vec<Reason> {
    let mut reasons = Vec::new();
    for member in &diagnosis.members {
        let name = || member.name.clone();
        match member.state {
            MemberState::WrongCluster => reasons.push(Reason::ForeignMember { member: name() }),
            MemberState::UnknownMember => {
                // The id of an undeclared member tells a person which one to remove. At a declared URL, the id would
                // mislead.
                let undeclared = member.answers_as.is_none();
                let id = member.id.filter(|_| undeclared);
                reasons.push(Reason::UndeclaredMember { member: name(), id });
            }
            _ if member.has_other_name() => {
                reasons.push(Reason::UndeclaredMember { member: name(), id: None });
            }
            _ => {}
        }
    }
    reasons
}

/// Finds a member that serves, but does not run or has no data according to its supervisor. Such a supervisor looks at
/// the wrong process, and would end the wrong one.
///
/// A supervisor that starts processes by itself may only be late, for example a kubelet without a connection to its API
/// server. It is mistaken only if it also says that a silent member runs, because it has then exchanged the members.
fn mistaken_supervisor(
    diagnosis: &Diagnosis,
    policy: &RecoveryPolicy,
    now: Timestamp,
) -> Option<Reason> {
    let runs = |m: &MemberDiagnosis| m.process.as_ref()?.running_since();
    let exchanges = diagnosis.members.iter().any(|m| m.answers_as.is_none() && runs(m).is_some());
    let denies = |process: &ProcessObservation| match process.state {
        _ if process.data == DataState::Absent => true,
        ProcessState::Running { .. } => false,
        ProcessState::Restarting => exchanges,
        ProcessState::Stopped => true,
    };
    let is_denied = |m: &&MemberDiagnosis| {
        // The supervisor may not have seen a member that has just started.
        let since = m.history.good_since.filter(|_| m.answers_as.is_some());
        m.process.as_ref().is_some_and(denies)
            && since.is_some_and(|at| now >= after(at, policy.restart_after))
    };
    let member = diagnosis.members.iter().find(is_denied)?.name.clone();
    Some(Reason::SupervisorMistaken { member })
}

struct Planner<'a> {
    diagnosis: &'a Diagnosis,
    snapshot: Option<&'a SnapshotRecord>,
    policy: &'a RecoveryPolicy,
    now: Timestamp,
    /// Problems that may pass by themselves, each with the end of its waiting time.
    waits: Vec<(Timestamp, Reason)>,
    /// Problems that only a person can solve.
    calls: Vec<Reason>,
}

impl<'a> Planner<'a> {
    /// Returns the time until which to wait for more voters, which may show which of two stores is the good one.
    fn a_majority_may_come(&self) -> Option<Timestamp> {
        let is_open =
            self.diagnosis.stores == Stores::NoMajority && self.diagnosis.lost_history.is_none();
        let away =
            self.voters().filter(|m| is_open && matches!(m.state, MemberState::Unreachable { .. }));
        away.map(|member| self.patience_ends(member)).max().filter(|until| self.now < *until)
    }

    /// Finds a process to start again with its data. This is safe for the data even without a quorum.
    fn restart(&mut self) -> Option<Plan> {
        // If a member answers at the URL of another one, a silent URL does not show whose process is silent.
        let is_another = |m: &MemberDiagnosis| {
            (m.state == MemberState::UnknownMember || m.has_other_name()) && m.answers_as.is_some()
        };
        let is_mistaken = |reason: &Reason| matches!(reason, Reason::SupervisorMistaken { .. });
        if self.diagnosis.members.iter().any(is_another) || self.calls.iter().any(is_mistaken) {
            return None;
        }
        for member in &self.diagnosis.members {
            let Some(due) = self.restart_due(member) else { continue };
            let due = self.others_elect_by(member).map_or(due, |by| due.max(by));
            if self.now >= due && !self.is_beyond_restarts(member) {
                let why = Reason::MemberFailed { member: member.name.clone(), state: member.state };
                return Some(Plan::new(Action::Restart(member.name.clone()), vec![why]));
            }
            if self.now < self.patience_ends(member) {
                self.wait(member, due);
            }
        }
        None
    }

    /// Returns `true` if restarts have not helped, and the member can be replaced now. If its supervisor lets it join, the
    /// replacement waits for the same time as the next restart, and must go first.
    fn is_beyond_restarts(&self, member: &MemberDiagnosis) -> bool {
        member.history.restarts > 0
            && member.process.as_ref().is_some_and(|process| process.joins_by_itself)
            && self.now >= self.patience_ends(member)
            && self.diagnosis.is_quorum_proved()
            && self.calls.is_empty()
            && self.candidates().iter().any(|candidate| candidate.name == member.name)
            && self.replace(member, self.stage(member)).is_ok()
    }

    fn restart_due(&self, member: &MemberDiagnosis) -> Option<Timestamp> {
        let failing_since = self.failing_since(member);
        let since = match member.state {
            MemberState::Unreachable { since } => since.max(failing_since),
            MemberState::CrashLooping { .. } => failing_since,
            MemberState::Unstarted if member.is_stopped() && self.stage(member) == Stage::Joins => {
                failing_since
            }
            _ => return None,
        };
        let process = member.process.as_ref()?;
        let is_replaced = self.diagnosis.is_quorum_proved() && member.is_condemned(process);
        if is_replaced || member.is_given_up() || self.holds_more(member).is_some() {
            return None;
        }
        let due = match process.state {
            ProcessState::Restarting => return None,
            // If the volume is missing, etcd would start without data.
            ProcessState::Stopped if process.data != DataState::Present => return None,
            ProcessState::Stopped => after(failing_since, self.policy.restart_after),
            ProcessState::Running { .. }
                if member.connected == Some(true) || self.out_of_sight(member).is_some() =>
            {
                return None;
            }
            ProcessState::Running { since: started } => {
                after(since, self.policy.hung_after).max(after(started, self.starting_takes()))
            }
        };
        Some(due.max(backoff_ends(&member.history, self.policy)))
    }

    /// Returns the time until which the others can elect a leader, if this member may have another history. If somebody
    /// has forced it to serve alone, it does not need them, and would tell them that they were removed.
    fn others_elect_by(&self, member: &MemberDiagnosis) -> Option<Timestamp> {
        let lost_since = self.diagnosis.quorum_lost_since;
        let lost_since = lost_since.filter(|_| member.history.may_hold_more)?;
        let starts = |other: &MemberDiagnosis| {
            let runs = other.process.as_ref().and_then(ProcessObservation::running_since);
            runs.max(self.restart_due(other))
        };
        let others = self.voters().filter(|other| !other.history.may_hold_more);
        let starts: Vec<_> = others.filter_map(starts).collect();
        let last = starts.iter().max().filter(|_| starts.len() >= self.diagnosis.quorum.size())?;
        let patience_ends = after(lost_since, self.policy.replace_after);
        Some(after(*last, self.starting_takes()).min(patience_ends))
    }

    fn stage(&self, member: &MemberDiagnosis) -> Stage {
        Stage::of(self.diagnosis, member, self.policy, self.now)
    }

    /// Returns the time that a started process may need to answer, because it reads its whole database first.
    fn starting_takes(&self) -> Duration {
        self.policy.hung_after.saturating_add(reading_store_takes(self.diagnosis))
    }

    /// Returns the reason to leave a silent member alone, if it may vote although we cannot see it.
    fn out_of_sight(&self, member: &MemberDiagnosis) -> Option<Reason> {
        let name = || member.name.clone();
        match member.connected {
            _ if member.fault_is_ours => {
                let kind = member.evidence.iter().find_map(|evidence| match evidence {
                    Evidence::NoAnswer { kind } if kind.is_ours() => Some(*kind),
                    _ => None,
                });
                Some(Reason::FaultIsOurs { member: name(), kind })
            }
            None if member.process.as_ref().is_some_and(|process| process.ready) => {
                Some(Reason::FaultIsOurs { member: name(), kind: None })
            }
            None if self.may_serve_unseen() || self.is_restarted_in_vain(member) => {
                Some(Reason::NoWitness { member: name() })
            }
            _ => None,
        }
    }

    /// Returns `true` if another restart of the only voter would not help. If it has never answered us, or stays silent
    /// after several restarts, it may serve everybody but us.
    fn is_restarted_in_vain(&self, member: &MemberDiagnosis) -> bool {
        let has_served = member.history.served_with.is_some();
        self.voters().all(|voter| voter.name == member.name)
            && (!has_served || member.history.restarts >= STARTS_IN_VAIN)
    }

    /// Returns `true` if the voters that are not known to be idle could form a quorum.
    fn may_serve_unseen(&self) -> bool {
        let is_idle =
            |m: &MemberDiagnosis| m.is_stopped() || matches!(m.state, MemberState::NoLeader { .. });
        let unseen = self.voters().filter(|m| !is_idle(m)).count();
        // A single member has nobody to vote with.
        let may_be_quorum =
            self.diagnosis.membership.is_none() || unseen >= self.diagnosis.quorum.size();
        may_be_quorum && self.voters().count() > 1
    }

    /// Returns the voters. Without a member list, every declared member counts.
    fn voters(&self) -> impl Iterator<Item = &'a MemberDiagnosis> {
        let no_list = self.diagnosis.membership.is_none();
        let votes =
            move |m: &&MemberDiagnosis| m.seat.map_or(no_list, |seat| seat.role == Role::Voter);
        self.diagnosis.members.iter().filter(votes)
    }

    /// Returns the reason not to start a member that may have data that the cluster lacks. If its log is longer, the
    /// others would follow it, and lose their own history. If nobody can compare the data of an unknown member, it is
    /// not started either.
    fn holds_more(&self, member: &MemberDiagnosis) -> Option<Reason> {
        let reason = proof::contains(self.diagnosis, member, self.snapshot).err()?;
        let process = member.process.as_ref().filter(|p| p.state == ProcessState::Stopped);
        let contents = process.and_then(|p| self.snapshot?.contents.get(&p.data_id));
        let may_hold_more = match reason {
            Reason::NeverSeen { .. } => {
                contents == Some(&Comparison::NotCompared) && self.diagnosis.is_quorum_proved()
            }
            _ => true,
        };
        may_hold_more.then_some(reason)
    }

    fn failing_since(&self, member: &MemberDiagnosis) -> Timestamp {
        member.history.failing_since.unwrap_or(self.diagnosis.at)
    }

    /// Returns the time at which a failing member is replaced, or a person is called.
    fn patience_ends(&self, member: &MemberDiagnosis) -> Timestamp {
        if member.is_given_up() {
            return self.failing_since(member);
        }
        let has_begun = member.process.as_ref().is_some_and(|p| member.is_condemned(p));
        let replaced = member.history.replaced.last().copied().filter(|_| !has_begun);
        let since = Some(self.failing_since(member)).max(replaced).unwrap_or(self.diagnosis.at);
        let ends = after(since, self.policy.replace_after);
        if member.awaits_first_start() {
            return ends.max(after(since, self.policy.first_start_within));
        }
        // A process that was just started may only need more time.
        let started = member.process.as_ref().and_then(ProcessObservation::running_since);
        match (member.state, started) {
            (MemberState::Unreachable { .. }, Some(started)) => {
                ends.max(after(started, self.starting_takes()))
            }
            _ => ends,
        }
    }

    fn waits_for(&self, name: &MemberName) -> bool {
        let mut reasons = self.waits.iter().map(|(_, reason)| reason);
        reasons.any(|reason| matches!(reason, Reason::Grace { member, .. } if member == name))
    }

    fn wait(&mut self, member: &MemberDiagnosis, until: Timestamp) {
        if self.waits_for(&member.name) {
            return;
        }
        let (state, member) = (member.state, member.name.clone());
        self.waits.push((until, Reason::Grace { member, state, until }));
    }

    fn without_quorum(mut self) -> Plan {
        let diagnosis = self.diagnosis;
        let since = diagnosis.quorum_lost_since.unwrap_or(diagnosis.at);
        let lost = Reason::QuorumLost { since };
        let bad: Vec<_> = self.voters().filter(|m| m.state.is_data_bad()).collect();
        let voters = diagnosis.quorum.voters;
        let (intact, quorum) = (voters.saturating_sub(bad.len()), quorum_size(voters));
        if intact < quorum {
            let beyond = Reason::DataLostBeyondQuorum { intact, voters, quorum };
            let mut reasons = vec![lost, beyond];
            reasons.extend(self.failures());
            // A volume may only be late.
            let ends = bad.iter().map(|m| self.patience_ends(m)).max().unwrap_or(self.now);
            let action =
                if self.now < ends { Action::WaitUntil(ends) } else { Action::NeedsRestore };
            return Plan::new(action, reasons);
        }
        self.call();
        let elect_by = after(since, self.policy.hung_after);
        let mut reasons = vec![lost];
        if self.waits.is_empty() && self.calls.is_empty() {
            if self.now >= elect_by {
                self.calls.push(Reason::NoElection { since });
            } else {
                return Plan::new(Action::WaitUntil(elect_by), reasons);
            }
        }
        let mut failures = self.failures();
        failures.retain(
            |r| !matches!(r, Reason::MemberFailed { member, .. } if self.waits_for(member)),
        );
        let rest = self.finish();
        reasons.extend(rest.reasons);
        reasons.extend(failures);
        Plan::new(rest.action, reasons)
    }

    fn with_quorum(mut self) -> Plan {
        let candidates = if self.calls.is_empty() { self.candidates() } else { Vec::new() };
        for member in candidates {
            let stage = self.stage(member);
            if let Some(plan) = self.make_way(member, stage) {
                return plan;
            }
            let has_begun = stage != Stage::Listed
                && member.process.as_ref().is_some_and(|p| member.is_condemned(p));
            // The process is started again with its data. If that does not help, new data would not help either, and
            // `call` asks a person.
            if stage == Stage::Joins && member.keeps_ending() {
                continue;
            }
            let due = self.patience_ends(member);
            if stage != Stage::Joins && !has_begun && self.now < due {
                if let Some(plan) = self.step_down(member) {
                    return plan;
                }
                self.wait(member, due);
                continue;
            }
            let by_itself = member.process.as_ref().is_some_and(|p| p.joins_by_itself);
            let starts = stage == Stage::Added || stage == Stage::Listed && by_itself;
            let backoff = backoff_ends(&member.history, self.policy);
            if starts && self.now < backoff {
                if member.history.restarts < STARTS_BEFORE_CALL {
                    self.wait(member, backoff);
                } else {
                    // The executor still tries to start it.
                    self.calls.push(does_not_run(member));
                }
                continue;
            }
            match self.replace(member, stage) {
                Ok(plan) => return plan,
                Err(objections) => self.calls.extend(objections),
            }
            if let Some(plan) = self.step_down(member) {
                return plan;
            }
        }
        self.call();
        if self.waits.is_empty() && self.calls.is_empty() {
            // Slow or lagging members need no action.
            let until = after(self.now, self.policy.restart_after);
            let apart =
                self.voters().filter(|m| m.evidence.contains(&Evidence::PeersCannotConnect));
            let apart = apart.map(|m| Reason::VoterDisconnected { member: m.name.clone() });
            return Plan::new(
                Action::WaitUntil(until),
                self.failures().into_iter().chain(apart).collect(),
            );
        }
        self.finish()
    }

    /// Takes the leadership from a member with a bad store, even if it cannot be replaced yet. A leader
    /// sends its store to every member that falls behind.
    fn step_down(&self, member: &MemberDiagnosis) -> Option<Plan> {
        let is_bad = matches!(member.state, MemberState::Corrupt | MemberState::Divergent);
        let leads = self.diagnosis.leader.as_ref() == Some(&member.name);
        let to = next_leader(self.diagnosis, &member.name).filter(|_| is_bad && leads)?;
        let replacement = Replacement::new(member.name.clone(), vec![Step::MoveLeader { to }]);
        Some(Plan::new(Action::Replace(replacement), self.failures()))
    }

    /// Removes an added member that cannot be started, if another one could then be replaced, because members join one
    /// at a time. The removed member is added again after the other one.
    fn make_way(&self, member: &MemberDiagnosis, stage: Stage) -> Option<Plan> {
        let by_itself = member.process.as_ref().is_some_and(|p| p.joins_by_itself);
        let does_not_start =
            stage == Stage::Added || stage == Stage::Joins && member.keeps_ending();
        if !does_not_start || by_itself || member.history.restarts < STARTS_IN_VAIN {
            return None;
        }
        let is_in_the_way = |reason: &Reason| match reason {
            Reason::AnotherJoins { member: other } => *other == member.name,
            Reason::MemberFailed { .. } => true,
            _ => false,
        };
        let waits = |other: &&MemberDiagnosis| {
            let stage = self.stage(other);
            let is_due = stage == Stage::Listed && self.now >= self.patience_ends(other);
            is_due && self.replace(other, stage).is_err_and(|why| why.iter().all(is_in_the_way))
        };
        let other = self.candidates().into_iter().find(waits)?;
        let mut plan = self.replace(member, Stage::Listed).ok()?;
        if let Action::Replace(replacement) = &mut plan.action {
            replacement
                .steps
                .retain(|step| matches!(step, Step::Snapshot { .. } | Step::Remove { .. }));
        }
        let (member, other) = (member.name.clone(), other.name.clone());
        plan.reasons.push(Reason::MakesWay { member, other });
        Some(plan)
    }

    /// Waits if a problem may pass by itself. Otherwise, calls a person.
    fn finish(&mut self) -> Plan {
        let until = self.waits.iter().map(|(until, _)| *until).min();
        let action = until.map_or(Action::NeedsHuman, Action::WaitUntil);
        let mut reasons: Vec<_> = self.waits.drain(..).map(|(_, reason)| reason).collect();
        reasons.append(&mut self.calls);
        Plan::new(action, reasons)
    }

    /// Returns the members to replace, most urgent first: those that are joining, then those with bad data, then those
    /// that do not answer. Removed members come last, because etcd adds no member while a voter is not connected, and
    /// because they could copy the data of a bad leader. Of several removed members, the one with the fewest failed
    /// starts comes first.
    fn candidates(&self) -> Vec<&'a MemberDiagnosis> {
        let rank = |m: &MemberDiagnosis| match m.state {
            MemberState::UnknownMember | MemberState::WrongCluster => None,
            _ if m.is_joining() => Some(0),
            state if state.is_data_bad() => Some(1),
            MemberState::Unreachable { .. } => Some(2),
            MemberState::Removed => Some(3),
            _ => None,
        };
        let members = self.diagnosis.members.iter();
        let mut ranked: Vec<_> = members.filter_map(|m| Some((rank(m)?, m))).collect();
        let in_vain = |m: &MemberDiagnosis| {
            if m.state == MemberState::Removed { m.history.restarts } else { 0 }
        };
        ranked.sort_by_key(|(rank, member)| (*rank, in_vain(member)));
        ranked.into_iter().map(|(_, member)| member).collect()
    }

    fn replace(&self, member: &MemberDiagnosis, stage: Stage) -> Result<Plan, Vec<Reason>> {
        let failed = Reason::MemberFailed { member: member.name.clone(), state: member.state };
        let mut objections = self.objections(member, stage);
        if stage != Stage::Joins {
            objections.extend(proof::objections(self.diagnosis, member));
            if !needs_snapshot(self.diagnosis, member, self.snapshot, self.now) {
                objections.extend(proof::contains(self.diagnosis, member, self.snapshot).err());
            }
        }
        // A learner that may not tell its progress must still get the attempts to promote it.
        if is_caught_up(self.diagnosis, member) == Some(false) {
            objections.extend(self.stalled(member, stage, self.policy.advance_within));
        }
        if !objections.is_empty() {
            objections.insert(0, failed);
            return Err(objections);
        }
        let rest = self.diagnosis.after_removing(&member.name);
        let (healthy, voters, quorum) = (rest.healthy, rest.voters, rest.size());
        let without =
            Reason::QuorumWithout { member: member.name.clone(), healthy, voters, quorum };
        let steps = steps(self.diagnosis, member, stage, self.snapshot, self.now);
        let replacement = Replacement::new(member.name.clone(), steps);
        let mut reasons = vec![failed, without];
        reasons.extend(self.stalled(member, stage, self.starting_takes()));
        Ok(Plan::new(Action::Replace(replacement), reasons))
    }

    /// Returns a reason if a joining member has received data for this time without advancing.
    /// Replacing it again would only send the same data over the same link.
    fn stalled(&self, member: &MemberDiagnosis, stage: Stage, time: Duration) -> Option<Reason> {
        let since = member.history.joining?.stalled_since?;
        let is_behind = stage == Stage::Joins && is_caught_up(self.diagnosis, member) != Some(true);
        (is_behind && self.now >= after(since, time))
            .then(|| Reason::JoinStalled { member: member.name.clone(), since })
    }

    fn objections(&self, member: &MemberDiagnosis, stage: Stage) -> Vec<Reason> {
        let name = || member.name.clone();
        let mut objections = Vec::new();
        let Some(process) = &member.process else {
            return vec![Reason::NoSupervisor { member: name() }];
        };
        let unreachable = matches!(member.state, MemberState::Unreachable { .. });
        if unreachable && !member.is_stopped() && stage != Stage::Joins {
            objections.extend(self.out_of_sight(member));
        }
        let times = u32::try_from(member.history.replaced.len()).unwrap_or(u32::MAX);
        if times >= self.policy.max_replacements
            && !member.is_condemned(process)
            && stage != Stage::Joins
            && process.data != DataState::Absent
        {
            objections.push(Reason::ReplacedTooOften { member: name(), times });
        }
        if stage <= Stage::Unlisted
            && let Some(other) = self.disconnected_voter(member)
        {
            objections.push(Reason::VoterDisconnected { member: other.name.clone() });
        }
        let comes_in = member.is_joining() || member.state == MemberState::Removed;
        match self.bad_store() {
            Some(bad) if comes_in => {
                objections.push(Reason::WouldCopyBadStore { member: bad.name.clone() });
            }
            // The bad store must go first. So it does not matter that another member is joining.
            Some(bad) if bad.name == member.name => {}
            _ => {
                let mut members = self.diagnosis.members.iter();
                let first = members.find(|m| m.is_joining());
                if let Some(other) = first.filter(|other| other.name != member.name) {
                    objections.push(Reason::AnotherJoins { member: other.name.clone() });
                }
            }
        }
        objections
    }

    /// Returns a voter that is certainly not connected to its peers, so that etcd would add no member. A voter that has
    /// failed counts only if `member` is already removed. Otherwise the two would wait for each other.
    fn disconnected_voter(&self, member: &MemberDiagnosis) -> Option<&MemberDiagnosis> {
        let is_removed = member.state == MemberState::Removed;
        let fails =
            |m: &MemberDiagnosis| m.is_stopped() || matches!(m.state, MemberState::NoLeader { .. });
        let is_apart = |m: &MemberDiagnosis| {
            m.is_healthy_voter() && m.evidence.contains(&Evidence::PeersCannotConnect)
        };
        let others = self.diagnosis.members.iter().filter(|m| m.name != member.name);
        let mut voters = others.filter(|m| m.seat.is_some() && !m.is_learner());
        // A voter that is cut off may be too far behind for a comparison. More attempts would only burden the others.
        let is_uncompared = matches!(self.diagnosis.stores, Stores::Agree { .. })
            && !self.diagnosis.all_stores_agree();
        voters.find(|m| {
            is_apart(m) || fails(m) && (is_removed || is_uncompared && m.answers_as.is_some())
        })
    }

    /// Returns a voter that serves with a bad store. If it leads, joining members copy its data.
    fn bad_store(&self) -> Option<&MemberDiagnosis> {
        let serves = |m: &&MemberDiagnosis| m.answers_as.is_some() && !m.is_learner();
        let mut members = self.diagnosis.members.iter();
        members.find(|m| m.state.is_data_bad() && serves(m))
    }

    /// Adds the problems that only a person can solve, if their waiting time is over.
    fn call(&mut self) {
        for member in &self.diagnosis.members {
            let name = || member.name.clone();
            let reason = match member.state {
                MemberState::NoLeader { .. } if self.diagnosis.is_quorum_proved() => {
                    Some(Reason::CutOff { member: name() })
                }
                MemberState::Lagging { .. }
                    if self.diagnosis.is_quorum_proved() && !member.is_healthy_voter() =>
                {
                    Some(Reason::ReadsFail { member: name() })
                }
                MemberState::Unreachable { .. } if member.process.is_none() => {
                    Some(Reason::NoSupervisor { member: name() })
                }
                MemberState::Unreachable { .. } if !member.is_stopped() => {
                    self.out_of_sight(member)
                }
                MemberState::Unreachable { .. } | MemberState::CrashLooping { .. } => {
                    self.holds_more(member).or_else(|| Some(does_not_run(member)))
                }
                MemberState::Unstarted if member.is_stopped() => Some(does_not_run(member)),
                _ => None,
            };
            let Some(reason) = reason else { continue };
            let due = self.patience_ends(member);
            if self.now < due {
                self.wait(member, due);
            } else if !self.calls.contains(&reason) {
                self.calls.push(reason);
            }
        }
        for alarm in &self.diagnosis.alarms {
            let accused = self.diagnosis.members.iter().find(|m| m.id == Some(alarm.member_id));
            match alarm.kind {
                AlarmKind::NoSpace => {
                    let member = accused.map(|m| m.name.clone());
                    self.calls.push(Reason::SpaceExhausted { member });
                }
                AlarmKind::Corrupt if self.calls.contains(&Reason::CorruptAlarmUnexplained) => {}
                AlarmKind::Corrupt => self.calls.push(Reason::CorruptAlarmUnexplained),
                AlarmKind::Other(_) => {}
            }
        }
    }

    fn failures(&self) -> Vec<Reason> {
        let failed = self.diagnosis.members.iter().filter(|m| m.state != MemberState::Healthy);
        failed.map(|m| Reason::MemberFailed { member: m.name.clone(), state: m.state }).collect()
    }
}

impl MemberDiagnosis {
    /// Returns `true` if the process has ended, or ends again and again.
    fn keeps_ending(&self) -> bool {
        self.is_stopped() || matches!(self.state, MemberState::CrashLooping { .. })
    }
}

/// Returns the reason why a member does not run, although it was started again.
fn does_not_run(member: &MemberDiagnosis) -> Reason {
    let exit = member.process.as_ref().and_then(|process| process.last_exit.as_ref());
    let (member, exits) = (member.name.clone(), member.history.exits);
    match exit.filter(|_| exits > 0) {
        Some(exit) => Reason::KeepsExiting { member, exits, cause: exit.cause },
        None => Reason::NotStarted { member },
    }
}

/// Returns the time until which the process is not started again. The pause doubles with each restart that did not
/// help.
fn backoff_ends(history: &MemberHistory, policy: &RecoveryPolicy) -> Timestamp {
    let Some(restarted_at) = history.restarted_at.filter(|_| history.restarts > 0) else {
        return Timestamp::MIN;
    };
    let doublings = history.restarts.min(16);
    after(restarted_at, policy.restart_after.saturating_mul(1 << doublings).min(MAX_BACKOFF))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::diagnosis::Joining;
    use crate::health::{
        ExitCause, LastExit, MemberObservation, Peers, ProbeError, ProbeErrorKind,
    };
    use crate::recovery::maintenance::tests::look;
    use crate::{DiagnosisPolicy, History, Observation, diagnose};

    /// The times in these tests are chosen for a wait of five minutes.
    fn short_wait() -> RecoveryPolicy {
        RecoveryPolicy { replace_after: Duration::from_secs(300), ..RecoveryPolicy::default() }
    }

    /// Returns an observation of three members. The data directory of etcd-2 is gone, and its process has ended.
    fn one_lost() -> Observation {
        serde_json::from_str(include_str!("../../tests/data/one-member-lost.json")).unwrap()
    }

    fn process(seen: &mut Observation, member: usize) -> &mut ProcessObservation {
        seen.members[member].process.as_mut().unwrap()
    }

    /// Returns the plan after ten minutes in which nothing has changed.
    fn planned(seen: &Observation, contents: Option<Comparison>) -> Plan {
        let (policy, mut seen) = (DiagnosisPolicy::default(), seen.clone());
        let mut history = History::default();
        for _ in 0..20 {
            history = diagnose(&seen, &history, &policy, seen.at).history();
            seen.at = after(seen.at, Duration::from_secs(30));
        }
        let diagnosis = diagnose(&seen, &history, &policy, seen.at);
        let snapshot = contents.zip(diagnosis.cluster_id).map(|(contents, id)| {
            let data = seen.members[2].process.as_ref().unwrap().data_id.clone();
            let contents = BTreeMap::from([(data, contents)]);
            SnapshotRecord { contents, ..SnapshotRecord::new(id, seen.at, seen.at) }
        });
        plan(&diagnosis, snapshot.as_ref(), &short_wait(), seen.at)
    }

    /// Returns the plan for a learner that has received data for some minutes. `applied` gives its
    /// index in each minute, or `None` if it refuses to tell. The voters have 90.
    fn receiving(minutes: u64, applied: fn(u64) -> Option<u64>) -> String {
        let mut seen = look(&[(9, 9); 3], None);
        let refused = ProbeError::new(ProbeErrorKind::IsLearner, "");
        for member in &mut seen.members {
            member.member_list.as_mut().unwrap()[2].is_learner = true;
            let runs = ProcessState::Running { since: seen.at };
            member.process = Some(ProcessObservation::new(runs, DataState::Present, "1", "1"));
        }
        seen.members[2].read = Err(refused.clone());
        let mut status = seen.members[2].status.clone().unwrap();
        let (policy, mut history) = (DiagnosisPolicy::default(), History::default());
        for minute in 0..minutes {
            seen.at = after(seen.at, Duration::from_secs(60));
            let sent = [(status.member_id, minute << 24)].into();
            seen.members[0].peers = Some(Peers { sent, ..Peers::default() });
            status.applied_index = applied(minute).unwrap_or(0);
            seen.members[2].status =
                applied(minute).map(|_| status.clone()).ok_or_else(|| refused.clone());
            history = diagnose(&seen, &history, &policy, seen.at).history();
        }
        let diagnosis = diagnose(&seen, &history, &policy, seen.at);
        let plan = plan(&diagnosis, None, &short_wait(), seen.at);
        let next = match &plan.action {
            Action::Replace(replacement) => replacement.steps[0].name(),
            other => other.name(),
        };
        format!("{next} {}", plan.reasons.last().unwrap().rule())
    }

    #[test]
    fn a_learner_that_receives_data_without_advancing_is_reported() {
        assert_eq!(receiving(2, |_| Some(5)), "catch-up quorum-without");
        assert_eq!(receiving(30, |_| Some(5)), "catch-up join-stalled");
        assert_eq!(receiving(70, |_| Some(5)), "needs-human join-stalled");
        assert_eq!(receiving(70, Some), "catch-up quorum-without");
        assert_eq!(receiving(70, |_| None), "promote join-stalled");
        let late = |minute| Some(if minute < 65 { 5 } else { 90 });
        assert_eq!(receiving(70, late), "promote quorum-without");
    }

    #[test]
    fn nothing_is_done_through_a_supervisor_that_denies_a_member_that_serves() {
        let seen = one_lost();
        assert_eq!(planned(&seen, None).action.name(), "replace");
        let (mut stopped, mut without_data) = (seen.clone(), seen);
        process(&mut stopped, 1).state = ProcessState::Stopped;
        process(&mut without_data, 1).data = DataState::Absent;
        for seen in [stopped, without_data] {
            let plan = planned(&seen, None);
            assert_eq!(plan.action, Action::NeedsHuman);
            let member = seen.members[1].name.clone();
            assert_eq!(plan.reasons[0], Reason::SupervisorMistaken { member });
        }
    }

    #[test]
    fn a_supervisor_that_starts_members_by_itself_may_be_late() {
        let mut seen = one_lost();
        process(&mut seen, 1).state = ProcessState::Restarting;
        assert_eq!(planned(&seen, None).action.name(), "replace");
        // Now it says of each of the two members what is true of the other.
        let runs = ProcessState::Running { since: seen.at };
        *process(&mut seen, 2) = ProcessObservation::new(runs, DataState::Present, "2", "2");
        assert_eq!(planned(&seen, None).reasons[0].rule(), "supervisor-mistaken");
    }

    #[test]
    fn a_member_that_nobody_has_seen_is_started_only_if_somebody_can_compare_its_data() {
        let mut seen = one_lost();
        process(&mut seen, 2).data = DataState::Present;
        for (contents, expected) in [
            (None, "restart"), // It compares the data first.
            (Some(Comparison::Contained), "restart"),
            (Some(Comparison::Missing), "needs-human"),
            (Some(Comparison::NotCompared), "needs-human"),
            // etcd itself finds the damage.
            (Some(Comparison::Unreadable), "restart"),
        ] {
            assert_eq!(planned(&seen, contents).action.name(), expected, "{contents:?}");
        }
        // Without a quorum, the member cannot disturb the others.
        let error = ProbeError::new(ProbeErrorKind::NoLeader, "");
        seen.members[..2].iter_mut().for_each(|member| member.read = Err(error.clone()));
        assert_eq!(planned(&seen, Some(Comparison::NotCompared)).action.name(), "restart");
    }

    /// Returns the plan for a member that was added as a learner, and has ended. `data` has the ids of its data, and of
    /// the data that its replacement sets aside. The member was started `restarts` times, the last time `seconds` ago.
    fn joining(data: [&str; 2], exit: ExitCause, restarts: u32, seconds: u64) -> Plan {
        let mut seen = one_lost();
        for member in &mut seen.members[..2] {
            let list = member.member_list.as_mut().unwrap().iter_mut();
            list.filter(|m| m.name == "etcd-2").for_each(|m| {
                (m.is_learner, m.name, m.client_urls) = (true, String::new(), Vec::new());
            });
        }
        let [data, condemned] = data.map(|data| Some(data.to_owned()));
        let at = seen.at;
        let ended = process(&mut seen, 2);
        (ended.data, ended.data_id) = (DataState::Present, data.clone().unwrap());
        ended.last_exit = Some(LastExit::new(exit, at));
        let mut history = History { seen_at: Some(at), ..History::default() };
        let past = history.members.entry(seen.members[2].name.clone()).or_default();
        (past.data_id, past.condemned, past.exits, past.exited_at) = (data, condemned, 1, Some(at));
        let ago = |seconds| at.checked_sub(Duration::from_secs(seconds)).unwrap();
        (past.restarts, past.restarted_at) = (restarts, Some(ago(seconds)));
        (past.replaced, past.failing_since) = (vec![ago(250 + seconds)], Some(ago(1000)));
        let diagnosis = diagnose(&seen, &history, &DiagnosisPolicy::default(), at);
        plan(&diagnosis, None, &short_wait(), at)
    }

    #[test]
    fn a_member_whose_disk_is_full_while_it_joins_is_started_again_on_its_new_data() {
        let full =
            |restarts, seconds| joining(["new", "old"], ExitCause::DiskFull, restarts, seconds);
        assert_eq!(full(1, 19).action.name(), "wait-until");
        assert_eq!(full(1, 20).action.name(), "restart");
        let plan = full(5, 60);
        assert_eq!(plan.action, Action::NeedsHuman);
        assert!(
            plan.to_string().contains("as its disk is full: free space on that disk"),
            "{plan}"
        );
        assert_eq!(full(5, 300).action.name(), "restart");
        // Only new data help after this exit.
        let removed = joining(["new", "old"], ExitCause::RemovedFromCluster, 1, 60);
        assert_eq!(removed.action.name(), "replace");
    }

    #[test]
    fn one_mismatch_of_the_initial_cluster_may_come_from_a_peer_that_lags() {
        let plan = joining(["new", "old"], ExitCause::InitialClusterMismatch, 1, 60);
        assert_eq!(plan.action.name(), "restart", "{plan}");
    }

    #[test]
    fn a_new_pod_that_has_never_started_gets_its_own_wait() {
        let no_peers =
            Some(ExitCause::from_log("cannot fetch cluster info from peer urls: could not"));
        for (seconds, exit, expected) in [
            (400, None, "wait-until"),
            (900, None, "replace"),
            (400, Some(ExitCause::Unknown), "replace"),
            (400, no_peers, "wait-until"),
            (900, no_peers, "replace"),
        ] {
            let mut seen = one_lost();
            let at = seen.at;
            let then = at.checked_sub(Duration::from_secs(seconds)).unwrap();
            let pod = process(&mut seen, 2);
            *pod =
                ProcessObservation::new(ProcessState::Restarting, DataState::Unknown, "2", "new");
            pod.joins_by_itself = true;
            pod.last_exit = exit.map(|cause| LastExit::new(cause, then));
            let mut history = History { seen_at: Some(at), ..History::default() };
            let past = history.members.entry(seen.members[2].name.clone()).or_default();
            (past.data_id, past.condemned) = (Some("new".to_owned()), Some("old".to_owned()));
            (past.replaced, past.failing_since) = (vec![then], Some(then));
            let diagnosis = diagnose(&seen, &history, &DiagnosisPolicy::default(), at);
            let plan = plan(&diagnosis, None, &short_wait(), at);
            assert_eq!(plan.action.name(), expected, "{seconds} s: {plan}");
        }
    }

    #[test]
    fn somebody_is_called_for_a_member_that_cannot_be_started() {
        let planned = |restarts, seconds| {
            joining(["old", "old"], ExitCause::Unknown, restarts, seconds).action.name()
        };
        assert_eq!(planned(4, 159), "wait-until");
        assert_eq!(planned(5, 299), "needs-human");
        assert_eq!(planned(5, 300), "replace");
    }

    #[test]
    fn a_joining_member_gets_the_time_to_start_and_to_read_a_large_store() {
        for (gigabytes, replace_after, silent, expected) in [
            (0_u64, 300, 400, "snapshot"),
            (8, 300, 400, "catch-up"),
            // Somebody wants a failed member replaced at once. Its successor must still be able to start.
            (0, 0, 59, "catch-up"),
            (0, 0, 61, "snapshot"),
        ] {
            let mut seen = one_lost();
            let (at, name) = (seen.at, seen.members[2].name.clone());
            let ago = |seconds| at.checked_sub(Duration::from_secs(seconds)).unwrap();
            let runs = ProcessState::Running { since: ago(silent) };
            *process(&mut seen, 2) = ProcessObservation::new(runs, DataState::Present, "2", "new");
            let mut history = History { seen_at: Some(at), ..History::default() };
            let past = history.members.entry(name.clone()).or_default();
            past.failing_since = Some(ago(1000));
            for member in &mut seen.members[..2] {
                member.status.as_mut().unwrap().db_size = gigabytes << 30;
                let list = member.member_list.as_mut().unwrap();
                let added = list.iter_mut().find(|m| m.name == name.as_str()).unwrap();
                (added.is_learner, added.name, added.client_urls) = (true, String::new(), vec![]);
                let (id, advanced_at) = (added.id, ago(silent));
                past.joining =
                    Some(Joining { id, applied: 0, received: 0, advanced_at, stalled_since: None });
            }
            let diagnosis = diagnose(&seen, &history, &DiagnosisPolicy::default(), at);
            let replace_after = Duration::from_secs(replace_after);
            let policy = RecoveryPolicy { replace_after, ..RecoveryPolicy::default() };
            let plan = plan(&diagnosis, None, &policy, at);
            let Action::Replace(replacement) = plan.action else { panic!("{plan}") };
            assert_eq!(replacement.steps[0].name(), expected, "{gigabytes} GiB, {silent} s");
        }
    }

    #[test]
    fn a_learner_that_refuses_a_login_is_promoted() {
        let mut seen = one_lost();
        let refusal = ProbeError::new(ProbeErrorKind::IsLearner, "");
        let (name, running) = (seen.members[2].name.clone(), seen.members[1].process.clone());
        seen.members[2] = MemberObservation::unanswered(name.clone(), &refusal);
        seen.members[2].process = running;
        for member in &mut seen.members[..2] {
            let list = member.member_list.as_mut().unwrap();
            list.iter_mut().filter(|m| m.name == name.as_str()).for_each(|m| m.is_learner = true);
        }
        let diagnosis = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
        let plan = plan(&diagnosis, None, &short_wait(), seen.at);
        let Action::Replace(replacement) = plan.action else { panic!("{plan}") };
        assert_eq!(replacement.steps, [Step::Promote, Step::Verify]);
    }

    #[test]
    fn a_member_that_was_forced_to_serve_alone_does_not_start_before_the_others() {
        let mut seen = one_lost();
        let (at, refusal) = (seen.at, ProbeError::new(ProbeErrorKind::ConnectionRefused, ""));
        let since = at.checked_sub(Duration::from_secs(20)).unwrap();
        let mut history = History { seen_at: Some(at), ..History::default() };
        history.quorum_lost_since = Some(since);
        for member in &mut seen.members {
            *member = MemberObservation::unanswered(member.name.clone(), &refusal);
            let stopped = ProcessState::Stopped;
            member.process =
                Some(ProcessObservation::new(stopped, DataState::Present, "1", "data"));
            let past = history.members.entry(member.name.clone()).or_default();
            (past.failing_since, past.data_id) = (Some(since), Some("data".to_owned()));
            (past.served_with, past.may_hold_more) = (past.data_id.clone(), false);
        }
        let names: Vec<_> = seen.members.iter().map(|member| member.name.clone()).collect();
        history.members.get_mut(&names[0]).unwrap().may_hold_more = true;
        let planned = |seen: &Observation, seconds| {
            let diagnosis = diagnose(seen, &history, &DiagnosisPolicy::default(), at);
            let now = after(at, Duration::from_secs(seconds));
            plan(&diagnosis, None, &short_wait(), now).action
        };
        assert_eq!(planned(&seen, 0), Action::Restart(names[1].clone()));
        for member in 1..3 {
            process(&mut seen, member).state = ProcessState::Running { since: at };
        }
        assert_eq!(planned(&seen, 59).name(), "wait-until");
        assert_eq!(planned(&seen, 60), Action::Restart(names[0].clone()));
        // The others cannot elect a leader without it.
        process(&mut seen, 2).state = ProcessState::Restarting;
        assert_eq!(planned(&seen, 0), Action::Restart(names[0].clone()));
    }

    #[test]
    fn the_only_member_is_left_alone_if_only_we_may_be_unable_to_reach_it() {
        let served = look(&[(9, 9)], None);
        let (name, policy) = (served.members[0].name.clone(), DiagnosisPolicy::default());
        let silence = ProbeError::new(ProbeErrorKind::Timeout, "");
        for (has_served, restarts, ready, expected) in [
            (true, 0, false, "restart"),
            (true, 2, false, "restart"),
            (true, 3, false, "needs-human"),
            (false, 0, false, "needs-human"),
            (true, 0, true, "needs-human"),
        ] {
            let mut history = History::default();
            if has_served {
                history = diagnose(&served, &history, &policy, served.at).history();
            }
            history.members.entry(name.clone()).or_default().restarts = restarts;
            let mut seen = served.clone();
            seen.members[0] = MemberObservation::unanswered(name.clone(), &silence);
            let runs = ProcessState::Running { since: seen.at };
            let mut process = ProcessObservation::new(runs, DataState::Unknown, "1", "data");
            process.ready = ready;
            seen.members[0].process = Some(process);
            let diagnosis = diagnose(&seen, &history, &policy, seen.at);
            let now = after(seen.at, Duration::from_secs(600));
            let plan = plan(&diagnosis, None, &short_wait(), now);
            assert_eq!(plan.action.name(), expected, "{has_served} {restarts} {ready}: {plan}");
        }
    }

    #[test]
    fn a_missing_user_and_a_copied_data_directory_are_named() {
        let mut seen = one_lost();
        let refusal = ProbeError::new(ProbeErrorKind::Unauthorized, "");
        for member in &mut seen.members {
            let process = member.process.take();
            *member = MemberObservation::unanswered(member.name.clone(), &refusal);
            member.process = process;
        }
        let text = planned(&seen, None).to_string();
        assert!(text.contains("etcd-0 cannot be asked: not authorized; give a user"), "{text}");

        let mut seen = one_lost();
        let (name, mut third) = (seen.members[2].name.clone(), seen.members[1].clone());
        let list = third.member_list.as_ref().unwrap();
        let id = list.iter().find(|listed| listed.name == name.as_str()).unwrap().id;
        third.status.as_mut().unwrap().member_id = id;
        seen.members[2] = MemberObservation { name, ..third };
        seen.members[1].status = seen.members[0].status.clone();
        let (member, other) = (seen.members[0].name.clone(), seen.members[1].name.clone());
        assert_eq!(planned(&seen, None).reasons, [Reason::SameMember { member, other }]);
    }

    #[test]
    fn a_member_that_could_not_start_gets_its_time_when_it_can() {
        let (policy, mut seen) = (DiagnosisPolicy::default(), one_lost());
        let reported = seen.members[2].process.take();
        let mut history = History::default();
        let mut actions = Vec::new();
        for turn in 0..40 {
            seen.members[2].process = reported.clone().filter(|_| turn >= 20);
            let diagnosis = diagnose(&seen, &history, &policy, seen.at);
            actions.push(plan(&diagnosis, None, &short_wait(), seen.at).action);
            (history, seen.at) = (diagnosis.history(), after(seen.at, Duration::from_secs(30)));
        }
        assert_eq!(actions[19], Action::NeedsHuman);
        assert!(matches!((&actions[20], &actions[39]), (Action::WaitUntil(_), Action::Replace(_))));
    }
}
