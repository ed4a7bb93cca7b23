//! [`classify`]: chooses the state of a member. It changes no history.

use jiff::Timestamp;

use super::facts::Facts;
use super::liveness::Liveness;
use super::membership::has_undeclared_name;
use super::unverified::unverified;
use crate::diagnosis::history::MemberHistory;
use crate::diagnosis::stores::Difference;
use crate::diagnosis::{Evidence, MemberState};
use crate::health::{
    AlarmKind, DataState, ExitCause, ListedMember, MemberObservation, ProbeError, ProbeErrorKind,
};
use crate::topology::{MemberId, TopologyMember};

/// One member, and the evidence about it so far.
struct Classifier<'a> {
    facts: &'a Facts<'a>,
    index: usize,
    seen: &'a MemberObservation,
    record: &'a MemberHistory,
    liveness: &'a Liveness,
    evidence: Vec<Evidence>,
}

/// Returns the state of a member, and the evidence for it.
pub(super) fn classify(
    facts: &Facts<'_>,
    index: usize,
    listed: Option<&ListedMember>,
    record: &MemberHistory,
    liveness: &Liveness,
) -> (MemberState, Vec<Evidence>) {
    let seen = &facts.observation.members[index];
    let mut classifier = Classifier { facts, index, seen, record, liveness, evidence: Vec::new() };
    let state = classifier.state(listed);
    classifier.add_context(state);
    if let Some(listed) = listed.filter(|listed| has_undeclared_name(listed, facts.observation)) {
        classifier.evidence.push(Evidence::NameDiffers { listed: listed.name.clone() });
    }
    classifier.add_connection(listed);
    if liveness.serves_unseen {
        classifier.evidence.push(Evidence::ConnectedToPeers);
    }
    classifier.evidence.extend(unverified(facts, index, listed));
    (state, classifier.evidence)
}

fn silence(error: &ProbeError) -> Evidence {
    match error.kind {
        ProbeErrorKind::OutOfReach => Evidence::NotChecked { why: error.message.clone() },
        _ if error.is_isolated => Evidence::Isolated { why: error.message.clone() },
        kind => Evidence::NoAnswer { kind },
    }
}

impl Classifier<'_> {
    /// Returns the most important finding. The checks are in the order of their importance.
    fn state(&mut self, listed: Option<&ListedMember>) -> MemberState {
        let since = self.record.failing_since.unwrap_or(self.facts.observation.at);
        if let Some(foreign) = &self.facts.identity.foreign[self.index] {
            self.evidence.push(foreign.clone());
            return MemberState::WrongCluster;
        }
        let Some(listed) = listed else {
            return self.unlisted(since);
        };
        if let Some(name) = self.answered_by_another(listed) {
            self.evidence.push(Evidence::AnsweredByAnother { name });
            return MemberState::UnknownMember;
        }
        if !listed.is_started() {
            self.evidence.push(Evidence::NeverStarted { id: listed.id });
            return MemberState::Unstarted;
        }
        let finding =
            self.data_finding().or_else(|| self.store_finding()).or_else(|| self.exit_finding());
        if let Some(state) = finding {
            return state;
        }
        if let (Err(error), Err(_)) = (&self.seen.status, &self.seen.read)
            && !(listed.is_learner && error.kind == ProbeErrorKind::IsLearner)
        {
            return self.without_status(error, since);
        }
        if listed.is_learner {
            self.evidence.push(Evidence::IsLearner { id: listed.id });
            if self.seen.status.as_ref().is_ok_and(|s| s.leader.is_none()) {
                self.evidence.push(Evidence::FollowsNoLeader);
                return self.no_leader(since);
            }
            return MemberState::Learner;
        }
        self.serving_finding(listed.id, since)
    }

    fn without_status(&mut self, error: &ProbeError, since: Timestamp) -> MemberState {
        self.evidence.push(silence(error));
        if error.kind == ProbeErrorKind::LoginNeedsQuorum {
            return self.no_leader(since);
        }
        MemberState::Unreachable { since: self.record.silent_since.unwrap_or(since) }
    }

    fn unlisted(&mut self, since: Timestamp) -> MemberState {
        if self.facts.proved {
            self.evidence.push(Evidence::NotListed);
            return MemberState::Removed;
        }
        if let Some(state) = self.unlisted_finding() {
            return state;
        }
        if let Err(error) = &self.seen.status {
            return self.without_status(error, since);
        }
        self.evidence.push(match (&self.seen.status, &self.seen.read) {
            (Ok(status), Err(error)) if status.leader.is_some() && error.kind.denies_access() => {
                Evidence::ReadFailed { kind: error.kind }
            }
            _ => Evidence::FollowsNoLeader,
        });
        self.no_leader(since)
    }

    /// Returns the finding from process and data, while nobody knows if the member is in the member list.
    fn unlisted_finding(&mut self) -> Option<MemberState> {
        let process = self.seen.process.as_ref()?;
        // If the cluster has refused a member, this says nothing about its data. An empty directory says nothing if the
        // cluster was never formed.
        let is_conclusive = match (&process.last_exit, process.data) {
            (_, DataState::Absent) => self.facts.history.high_water.is_some(),
            (Some(exit), _) => exit.cause.is_damage() || exit.cause == ExitCause::LogLost,
            _ => false,
        };
        let found = if is_conclusive { self.data_finding() } else { None };
        found.or_else(|| self.exit_finding())
    }

    /// Returns the state of a member without a leader. If the quorum is lost, the problem is at least as old as that
    /// loss.
    fn no_leader(&self, since: Timestamp) -> MemberState {
        let lost_since = self.facts.history.quorum_lost_since.filter(|_| !self.facts.proved);
        MemberState::NoLeader { since: lost_since.map_or(since, |lost| lost.min(since)) }
    }

    /// Returns the name of the member that answers at this member's URL, if it is another one.
    fn answered_by_another(&self, listed: &ListedMember) -> Option<String> {
        let id = self.seen.status.as_ref().ok()?.member_id;
        let entry = self.facts.listed.iter().find(|m| m.id == id)?;
        let is_misnamed =
            entry.id == listed.id && has_undeclared_name(entry, self.facts.observation);
        if !entry.name.is_empty() && entry.name != self.seen.name.as_str() && !is_misnamed {
            return Some(entry.name.clone());
        }
        // A member with the data directory of another one has the other's entry in the member list, with its peer URL.
        let has = |member: &&TopologyMember| {
            listed.peer_urls.iter().any(|url| member.peer_url.is_same_as(url))
        };
        let owner = self.facts.observation.topology.members().iter().find(has)?;
        (owner.name != self.seen.name).then(|| owner.name.to_string())
    }

    /// Returns a finding if the process and the data directory prove that the data of a started member are gone or damaged.
    fn data_finding(&mut self) -> Option<MemberState> {
        let process = self.seen.process.as_ref()?;
        if process.data == DataState::Absent && self.seen.status.is_err() {
            self.evidence.push(Evidence::DataDirectoryGone);
            return Some(MemberState::DataLost);
        }
        let exit = process.last_exit.as_ref()?;
        // If an exit was seen before these data existed, it says nothing about them.
        if self.seen.status.is_ok() || !exit.cause.rules_out_restarts(self.liveness.exits) {
            return None;
        }
        self.evidence.push(Evidence::Exited { cause: exit.cause, exits: self.liveness.exits });
        Some(if exit.cause.is_damage() { MemberState::Corrupt } else { MemberState::DataLost })
    }

    fn store_finding(&mut self) -> Option<MemberState> {
        let (_, difference) =
            self.facts.comparison.different.iter().find(|(i, _)| *i == self.index)?;
        let members = &self.facts.observation.members;
        let own = &members[self.index];
        let status = own.status.as_ref().ok()?;
        match *difference {
            Difference::Revision { other } => {
                let other_status = members[other].status.as_ref().ok()?;
                self.evidence.push(Evidence::RevisionDiffers {
                    revision: status.revision,
                    applied: status.applied_index,
                    other: members[other].name.clone(),
                    other_revision: other_status.revision,
                    other_applied: other_status.applied_index,
                });
                Some(MemberState::Divergent)
            }
            Difference::Hash { other, agreeing } => {
                let hash =
                    |i: usize| members[i].hash.as_ref().and_then(|h| h.as_ref().ok()).copied();
                let own = hash(self.index)?;
                let majority = hash(other)?;
                self.evidence.push(Evidence::HashDiffers {
                    hash: own.hash,
                    majority: majority.hash,
                    revision: own.revision,
                    agreeing,
                });
                Some(MemberState::Corrupt)
            }
        }
    }

    fn exit_finding(&mut self) -> Option<MemberState> {
        let process = self.seen.process.as_ref()?;
        let exit = process.last_exit.as_ref()?;
        let exits = self.liveness.exits;
        if self.seen.status.is_ok() || exits < self.facts.policy.crash_loop_exits {
            return None;
        }
        self.evidence.push(Evidence::Exited { cause: exit.cause, exits });
        Some(MemberState::CrashLooping { exits })
    }

    fn serving_finding(&mut self, id: MemberId, since: Timestamp) -> MemberState {
        let status = self.seen.status.as_ref().ok();
        if let Err(error) = &self.seen.read {
            self.evidence.push(Evidence::ReadFailed { kind: error.kind });
            if status.is_none_or(|s| s.leader.is_none()) {
                self.evidence.push(Evidence::FollowsNoLeader);
                return self.no_leader(since);
            }
        }
        // A CORRUPT alarm may accuse the wrong member: a corrupt leader accuses the good followers.
        for alarm in self.facts.alarms.iter().filter(|a| a.member_id == id) {
            self.evidence.push(Evidence::Alarmed { kind: alarm.kind });
            if alarm.kind == AlarmKind::NoSpace {
                return MemberState::NoSpace;
            }
        }
        let applied = status.map_or(self.facts.committed, |s| s.applied_index);
        let behind = self.facts.committed.saturating_sub(applied);
        if behind > self.facts.policy.lag_entries {
            self.evidence.push(Evidence::Behind { applied, committed: self.facts.committed });
        } else if self.seen.read.is_ok() {
            return MemberState::Healthy;
        }
        MemberState::Lagging { behind }
    }

    /// Adds facts that are not part of the finding.
    fn add_context(&mut self, state: MemberState) {
        if state == MemberState::Healthy {
            if let Some(failing_since) = self.record.failing_since
                && failing_since < self.facts.now
            {
                self.evidence.push(Evidence::Settling { failing_since });
            }
            return;
        }
        let Some(process) = &self.seen.process else { return };
        if process.running_since().is_none() {
            let is_mentioned = self.evidence.iter().any(|e| matches!(e, Evidence::Exited { .. }));
            match &process.last_exit {
                Some(_) if is_mentioned => {}
                Some(exit) => {
                    self.evidence
                        .push(Evidence::Exited { cause: exit.cause, exits: self.record.exits });
                }
                None => self.evidence.push(Evidence::NotRunning),
            }
        }
    }

    /// Adds evidence if the others cannot connect to a serving member, or may not find it after its next start.
    fn add_connection(&mut self, listed: Option<&ListedMember>) {
        let Some(listed) = listed.filter(|listed| listed.is_started()) else { return };
        let declared = &self.facts.observation.topology.members()[self.index].peer_url;
        if !listed.peer_urls.iter().any(|url| declared.is_same_as(url)) {
            let listed = listed.peer_urls.first().cloned().unwrap_or_default();
            self.evidence.push(Evidence::PeerUrlDiffers { listed });
        }
        let members = &self.facts.observation.members;
        let others = members.iter().enumerate().filter(|(other, _)| *other != self.index);
        let mut reports = others.filter_map(|(_, member)| {
            member.peers.as_ref().filter(|_| member.read.is_ok())?.connected.as_ref()
        });
        if members[self.index].read.is_ok()
            && reports.any(|connected| !connected.contains(&listed.id))
        {
            self.evidence.push(Evidence::PeersCannotConnect);
        }
    }
}
