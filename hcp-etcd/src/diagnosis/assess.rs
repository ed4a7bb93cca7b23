//! [`diagnose`]: turns an observation into a diagnosis.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;

use crate::health::{
    Alarm, AlarmKind, DataState, ExitCause, HashKv, ListedMember, MemberObservation, Observation,
    ProbeErrorKind, ProcessState, Status,
};
use crate::quorum::{Quorum, Role, Seat};
use crate::time::after;
use crate::topology::{MemberId, MemberName, Topology, TopologyMember};

use super::history::{Heard, HighWater, History, Joining, MemberHistory};
use super::identity::Identity;
use super::lineage::{self, LostHistory};
use super::stores::{Comparison, Difference, Store, compare};
use super::{
    ClusterState, Diagnosis, DiagnosisPolicy, Evidence, MemberDiagnosis, MemberState, Membership,
    Stores,
};

/// The silence after which a member counts as dead or cut off. Heartbeats are much more frequent.
const SILENCE: Duration = Duration::from_secs(5);
/// The number of missing entries that show that a member is cut off, and has not only missed a read.
const LEFT_BEHIND: u64 = 100;
/// The number of received bytes that counts as progress. Heartbeats are much smaller.
const MORE_THAN_HEARTBEATS: u64 = 1 << 20;

/// Finds out what is wrong with a cluster and each of its members.
///
/// The same arguments always give the same result. `history` is [`Diagnosis::history`] of the last diagnosis, or
/// `History::default()` the first time. `now` is the time of the decision, normally right after the probe.
///
/// ```
/// use hcp_etcd::health::Observation;
/// use hcp_etcd::{ClusterState, DiagnosisPolicy, History, Topology, TopologyMember, diagnose};
///
/// let topology = Topology::new([TopologyMember::parse("etcd-0", "http://h:2379", "http://h:2380")?])?;
/// let now = "2026-11-01T03:00:00Z".parse().unwrap();
/// let nobody_answered = Observation::new(now, topology, Vec::new());
///
/// let diagnosis =
///     diagnose(&nobody_answered, &History::default(), &DiagnosisPolicy::default(), now);
/// assert_eq!(diagnosis.cluster, ClusterState::QuorumLost);
/// # Ok::<(), hcp_etcd::TopologyError>(())
/// ```
#[must_use]
pub fn diagnose(
    observation: &Observation,
    history: &History,
    policy: &DiagnosisPolicy,
    now: Timestamp,
) -> Diagnosis {
    let observation = &*aligned(observation);
    let history = &*history.as_of(observation.at, policy);
    let identity = Identity::of(observation, history);
    let membership = membership(observation, &identity);
    let listed = membership.as_ref().map_or(&[][..], |m| &m.members);
    let matches = match_listed(listed, observation);
    let mut comparison = compare_stores(observation, history, &identity, &matches, listed);
    let proved = membership.as_ref().is_some_and(|m| m.proved);
    // The silence of one side does not settle a difference. That member may have the only good store.
    let is_missed = |(seen, listed): (&MemberObservation, Option<&ListedMember>)| {
        let has_data = seen.process.as_ref().is_none_or(|it| it.data != DataState::Absent);
        let is_disputed = history.member(&seen.name).is_some_and(|past| past.disputed);
        is_disputed && has_data && listed.is_some() && seen.status.is_err()
    };
    if proved && observation.members.iter().zip(matches.iter().copied()).any(is_missed) {
        comparison.stores = Stores::NoMajority;
    }

    // A member that was removed and added again counts as another one.
    let is_same = |(seen, listed): &(&MemberObservation, Option<&ListedMember>)| {
        let known = history.member(&seen.name).and_then(|past| past.id);
        listed.is_some_and(|listed| known.is_none_or(|id| id == listed.id))
    };
    let in_list = observation.members.iter().zip(matches.iter().copied()).filter(is_same).count();
    let position = lineage::position(observation, &identity, membership.as_ref(), in_list);
    let mark = history.high_water.as_ref();
    let lost_history = position.and_then(|now| lineage::lost_history(history, &now, observation));
    let agree = proved && matches!(comparison.stores, Stores::Agree { .. });
    let overwritten = lineage::overwritten(observation, history).filter(|_| agree);
    let lost_history = lost_history.or(overwritten);
    let split = identity.split || comparison.stores == Stores::NoMajority;
    let is_known_cluster = proved && !split && lost_history.is_none();

    let facts = Facts {
        observation,
        history,
        policy,
        now,
        identity: &identity,
        proved,
        is_known_cluster,
        may_have_forgotten: lineage::may_have_forgotten(observation, history, &matches),
        alarms: alarms(observation, &identity),
        comparison: &comparison,
        committed: furthest_commit(observation, &identity),
        listed,
    };
    let mut members: Vec<_> =
        matches.iter().enumerate().map(|(i, listed)| facts.member(i, *listed)).collect();
    members.extend(strangers(listed, &matches, &observation.topology));

    let quorum = match &membership {
        Some(_) => Quorum::of(members.iter().filter_map(|m| m.seat)),
        // Without a member list, every declared member counts as a failed voter.
        None => Quorum::of(members.iter().map(|_| Seat::new(Role::Voter, true, false))),
    };
    let cluster = match () {
        () if split => ClusterState::Split,
        () if lost_history.is_some() => ClusterState::HistoryLost,
        () => cluster_state(&members, quorum, proved, &facts.alarms),
    };
    let high_water = match (mark, position) {
        (Some(mark), Some(now)) if is_known_cluster => Some(HighWater {
            position: mark.position.furthest(now.position),
            accepted_at: mark.accepted_at,
            ..now
        }),
        (None, Some(now)) if is_known_cluster => Some(now),
        _ => mark.map(|mark| match lost_history {
            Some(LostHistory::WentBack { is, .. }) => HighWater { fell_to: Some(is), ..*mark },
            Some(LostHistory::Overwritten) => HighWater { overwritten: true, ..*mark },
            _ => *mark,
        }),
    };
    // A member that serves adds to its data, so they may no longer be contained.
    let in_use = |id: &&String| {
        let serving = members.iter().filter(|m| m.seat.is_some_and(|seat| seat.healthy));
        serving.filter_map(|m| m.process.as_ref()).any(|process| process.data_id == **id)
    };
    let contained = history.contained.iter().filter(|id| !in_use(id)).cloned().collect();
    Diagnosis {
        at: observation.at,
        made_at: now,
        known_bugs: super::KnownBug::among(observation),
        cluster,
        cluster_id: identity.cluster_id,
        quorum,
        leader: leader(observation, &identity, &members),
        members,
        alarms: facts.alarms,
        stores: comparison.stores,
        lost_history,
        position,
        high_water,
        quorum_lost_since: (!proved).then(|| history.quorum_lost_since.unwrap_or(observation.at)),
        compacted_at: history.compacted_at,
        contained,
        membership,
    }
}

/// Brings the members into the order of the topology, and adds missing ones. Only an observation that was read, or
/// created by hand, needs this.
fn aligned(observation: &Observation) -> Cow<'_, Observation> {
    let declared = observation.topology.members().iter().map(|m| &m.name);
    if observation.members.iter().map(|m| &m.name).eq(declared) {
        return Cow::Borrowed(observation);
    }
    let (topology, members) = (&observation.topology, &observation.members);
    Cow::Owned(Observation::new(observation.at, topology.clone(), members.clone()))
}

/// Returns the freshest member list of a member whose status names this cluster. Lists that are proved by a read
/// come first, then those of the members that have applied most.
fn membership(observation: &Observation, identity: &Identity) -> Option<Membership> {
    let best = observation
        .members
        .iter()
        .enumerate()
        .filter(|(index, _)| identity.answers_as_own(observation, *index))
        .filter_map(|(_, member)| Some((member, member.member_list.as_ref().ok()?)))
        .max_by_key(|(member, _)| {
            (member.read.is_ok(), member.status.as_ref().map_or(0, |s| s.applied_index))
        });
    best.map(|(member, list)| Membership {
        source: member.name.clone(),
        proved: member.read.is_ok(),
        members: list.clone(),
    })
}

type Rule<'r> = &'r dyn Fn(&ListedMember, &MemberObservation, &TopologyMember) -> bool;

/// Returns the entry of each declared member in the member list. Searches first by the id and name with which the
/// member answers, then by peer URL, then by name. Each entry belongs to the member with the most certain match.
fn match_listed<'a>(
    list: &'a [ListedMember],
    observation: &Observation,
) -> Vec<Option<&'a ListedMember>> {
    let by_id = |entry: &ListedMember, seen: &MemberObservation, declared: &TopologyMember| {
        let id = seen.status.as_ref().ok().map(|s| s.member_id);
        Some(entry.id) == id && entry.name == declared.name.as_str()
    };
    let by_url = |entry: &ListedMember, _: &MemberObservation, declared: &TopologyMember| {
        let mut urls = entry.peer_urls.iter();
        urls.any(|url| declared.peer_url.is_same_as(url))
    };
    let by_name = |entry: &ListedMember, _: &MemberObservation, declared: &TopologyMember| {
        entry.name == declared.name.as_str()
    };
    let rules: [Rule<'_>; 3] = [&by_id, &by_url, &by_name];

    let declared = observation.topology.members();
    let mut matches: Vec<Option<&ListedMember>> = vec![None; declared.len()];
    for rule in rules {
        for (index, (seen, declared)) in observation.members.iter().zip(declared).enumerate() {
            if matches[index].is_none() {
                let is_free = |e: &&ListedMember| !matches.iter().flatten().any(|m| m.id == e.id);
                let mut free = list.iter().filter(is_free);
                matches[index] = free.find(|entry| rule(entry, seen, declared));
            }
        }
    }
    matches
}

fn compare_stores(
    observation: &Observation,
    history: &History,
    identity: &Identity,
    matches: &[Option<&ListedMember>],
    listed: &[ListedMember],
) -> Comparison {
    let mut stores: Vec<_> = observation
        .members
        .iter()
        .enumerate()
        .filter(|(index, _)| identity.is_own(*index))
        .filter(|(index, _)| matches[*index].is_some_and(|m| m.is_started() && !m.is_learner))
        .filter_map(|(index, member)| {
            let status = member.status.as_ref().ok()?;
            let hash: Option<HashKv> = member.hash.as_ref().and_then(|h| h.as_ref().ok()).copied();
            let past = history.member(&member.name);
            let outvoted = past.is_some_and(|past| past.is_outvoted(member));
            let vouches = !outvoted && past.is_none_or(|past| past.is_original(member));
            Some(Store { index, status, hash, vouches, outvoted })
        })
        .collect();
    stores.sort_by_key(|store| store.outvoted);
    compare(&stores, listed.iter().filter(|m| !m.is_learner).count())
}

/// Returns the alarms that any member of the cluster reports.
fn alarms(observation: &Observation, identity: &Identity) -> Vec<Alarm> {
    let mut alarms: Vec<Alarm> = Vec::new();
    for (index, member) in observation.members.iter().enumerate() {
        for alarm in member.alarms.iter().flatten().filter(|_| identity.is_own(index)) {
            if !alarms.contains(alarm) {
                alarms.push(*alarm);
            }
        }
    }
    alarms
}

fn furthest_commit(observation: &Observation, identity: &Identity) -> u64 {
    let own = observation.members.iter().enumerate().filter(|(index, _)| identity.is_own(*index));
    own.filter_map(|(_, m)| m.status.as_ref().ok()).map(|s| s.raft_index).max().unwrap_or(0)
}

fn leader(
    observation: &Observation,
    identity: &Identity,
    members: &[MemberDiagnosis],
) -> Option<MemberName> {
    // Members may disagree during an election. The one with the highest term is right.
    let statuses = observation.members.iter().enumerate();
    let own = statuses.filter(|(index, _)| identity.is_own(*index));
    let newest = own.filter_map(|(_, m)| m.status.as_ref().ok()).max_by_key(|s| s.raft_term)?;
    let id = newest.leader?;
    members.iter().find(|m| m.id == Some(id)).map(|m| m.name.clone())
}

fn strangers(
    listed: &[ListedMember],
    matches: &[Option<&ListedMember>],
    topology: &Topology,
) -> impl Iterator<Item = MemberDiagnosis> {
    let unmatched =
        listed.iter().filter(|entry| !matches.iter().flatten().any(|m| m.id == entry.id));
    unmatched.map(|entry| {
        let role = if entry.is_learner { Role::Learner } else { Role::Voter };
        // An undeclared member must not get the name of a declared one.
        let name = MemberName::new(&entry.name).ok();
        let name = name
            .filter(|name| topology.member(name).is_none())
            .or_else(|| MemberName::new(&entry.id.to_string()).ok())
            .expect("a hexadecimal id is a valid name");
        MemberDiagnosis {
            name,
            id: Some(entry.id),
            seat: Some(Seat::new(role, entry.is_started(), false)),
            state: MemberState::UnknownMember,
            evidence: vec![Evidence::NotDeclared {
                id: entry.id,
                peer_url: entry.peer_urls.first().cloned().unwrap_or_default(),
            }],
            answers_as: None,
            connected: None,
            fault_is_ours: false,
            revision: None,
            applied_index: None,
            space: None,
            process: None,
            history: MemberHistory::default(),
        }
    })
}

fn cluster_state(
    members: &[MemberDiagnosis],
    quorum: Quorum,
    proved: bool,
    alarms: &[Alarm],
) -> ClusterState {
    let well = |m: &MemberDiagnosis| m.state == MemberState::Healthy && m.is_healthy_voter();
    let hidden = members.iter().filter(|member| member.is_behind_broken_tunnel()).count();
    if !proved && hidden >= quorum.size() {
        ClusterState::Unknown
    } else if !proved {
        ClusterState::QuorumLost
    } else if members.iter().all(well) && alarms.is_empty() {
        // Followers that cannot reach each other may fail to elect the next leader.
        let is_apart = |m: &MemberDiagnosis| m.evidence.contains(&Evidence::PeersCannotConnect);
        if members.iter().any(is_apart) { ClusterState::AtRisk } else { ClusterState::Healthy }
    } else if quorum.fault_tolerance() <= 0 {
        ClusterState::AtRisk
    } else {
        ClusterState::Degraded
    }
}

/// The facts on which the diagnosis of each member depends.
struct Facts<'a> {
    observation: &'a Observation,
    history: &'a History,
    policy: &'a DiagnosisPolicy,
    now: Timestamp,
    identity: &'a Identity,
    proved: bool,
    /// `true` if the quorum is proved, and nothing says that the cluster is another one than before.
    is_known_cluster: bool,
    /// `true` if the members that serve may lack something that was acknowledged before.
    may_have_forgotten: bool,
    alarms: Vec<Alarm>,
    comparison: &'a Comparison,
    committed: u64,
    listed: &'a [ListedMember],
}

impl Facts<'_> {
    fn member(&self, index: usize, listed: Option<&ListedMember>) -> MemberDiagnosis {
        let seen = &self.observation.members[index];
        let id = listed.map(|entry| entry.id);
        let mut record = self.history.member(&seen.name).cloned().unwrap_or_default();
        let kept_quorum = self.is_known_cluster && self.history.quorum_lost_since.is_none();
        record.see_process(seen.process.as_ref(), kept_quorum);
        let is_silent = seen.status.is_err() && seen.read.is_err();
        let silent_since = record.silent_since.unwrap_or(self.observation.at);
        record.silent_since = is_silent.then_some(silent_since);
        record.may_hold_more |= is_silent && self.may_have_forgotten;
        // Somebody has forced this member to serve alone. It would tell the others that they were removed.
        let lacks_most = |list: &Vec<ListedMember>| {
            self.history.high_water.is_some_and(|mark| list.len() * 2 <= mark.listed)
        };
        record.may_hold_more |=
            seen.read.is_ok() && seen.member_list.as_ref().is_ok_and(lacks_most);
        let was_joining = record.joining;
        record.joining = listed.and_then(|entry| self.joining(seen, entry, was_joining));
        let has_joined = record.joining.is_none() && was_joining.is_some_and(|j| Some(j.id) == id);
        self.note_store(index, &mut record);
        if has_joined || self.quorum_is_back() {
            // The member is not to blame for a failure of the whole cluster, or for one of its earlier id.
            record.failing_since = None;
        }

        let silent_id = id.filter(|_| seen.status.is_err());
        record.heard = silent_id.and_then(|id| self.heard(index, id, record.heard));
        let is_stopped = seen.process.as_ref().is_some_and(|p| p.state == ProcessState::Stopped);
        let connected = record.heard.and_then(|heard| {
            let is_silent = is_stopped || self.observation.at >= after(heard.at, SILENCE);
            // The first number proves nothing. If it grows, the member is alive.
            let has_grown = record.silent_since.is_none_or(|since| heard.at > since);
            (is_silent || has_grown).then_some(!is_silent)
        });
        let mut evidence = Vec::new();
        // Earlier exits say nothing about a process that works for others.
        let runs = seen.process.as_ref().filter(|it| it.running_since().is_some());
        let exits = record.exits;
        if runs.is_some_and(|it| it.ready || connected == Some(true)) {
            record.exits = 0;
        }
        let state = self.state(index, seen, listed, &record, &mut evidence);
        record.exits = exits;
        self.add_context(seen, state, &record, &mut evidence);
        self.add_connection(index, listed, &mut evidence);
        let serves_nobody_yet = record.joining.is_some();
        let only_we_cannot = seen.status.is_err() && connected == Some(true) && !serves_nobody_yet;
        if only_we_cannot {
            evidence.push(Evidence::ConnectedToPeers);
        }

        let status = seen.status.as_ref().ok();
        // Without a status, it is unknown which member answers, and if its store fits.
        let answers_as = status.map(|s| s.member_id);
        let reads = seen.read.is_ok() && self.identity.is_own(index);
        let seat = listed.map(|entry| {
            let role = if entry.is_learner { Role::Learner } else { Role::Voter };
            let healthy = role == Role::Voter && reads && state.serves() && answers_as == id;
            Seat::new(role, entry.is_started(), healthy)
        });
        if self.is_known_cluster && seat.is_some_and(|seat| seat.healthy) {
            record.id = id;
            record.served_with = Some(record.data_id.clone().unwrap_or_default());
            let position = seen.read.as_ref().ok().and_then(|read| read.position);
            record.served_until = position.map_or(0, |position| position.revision);
            record.served_beside = self.processes_beside(index);
            record.may_hold_more = false;
        }
        record.foreign = match evidence.first() {
            Some(Evidence::ForeignCluster { id, .. }) => Some(*id),
            _ => None,
        };
        // A member whose disk hangs still reports its status.
        let serves = state.serves() && (seen.read.is_ok() || record.joining.is_some());
        // If the whole cluster lacks a working leader, the single member has not failed.
        let only_lacks_leader = matches!(state, MemberState::NoLeader { .. }) || state.serves();
        if self.proved || serves || !only_lacks_leader {
            record.see_state(serves, self.observation.at, self.policy.settle);
        }
        let fault_is_ours = only_we_cannot || is_fault_ours(seen);
        let keeps_exiting = matches!(state, MemberState::CrashLooping { .. });
        // A silent process may serve unseen. This excuse ends with the process, so the next one gets the whole waiting time.
        let may_serve = matches!(state, MemberState::Unreachable { .. })
            && runs.is_some()
            && (fault_is_ours || connected != Some(false));
        let is_excused = may_serve
            || self.comparison.stores == Stores::NoMajority
            || keeps_exiting
            || only_lacks_leader
            || seen.process.is_none();
        // The time between two excused failures does not count either.
        let settles = record.excused_since.is_some() && record.failing_since.is_some();
        record.see_excuse(if serves { settles } else { is_excused }, self.observation.at);
        MemberDiagnosis {
            name: seen.name.clone(),
            id,
            seat,
            state,
            evidence,
            answers_as,
            connected,
            fault_is_ours,
            revision: status.map(|s| s.revision),
            applied_index: status.map(|s| s.applied_index),
            space: status.map(Status::space),
            process: seen.process.clone(),
            history: record,
        }
    }

    /// Updates the doubts about a member's store.
    fn note_store(&self, index: usize, record: &mut MemberHistory) {
        let seen = &self.observation.members[index];
        let Comparison { stores, different } = self.comparison;
        let voters = self.listed.iter().filter(|m| !m.is_learner).count();
        let all_agree = self.is_known_cluster
            && matches!(stores, Stores::Agree { members } if *members >= voters);
        // After a while without a member, the leader may send it the whole store.
        let is_behind = |it: &Status| self.committed.saturating_sub(it.applied_index) > LEFT_BEHIND;
        let is_away = seen.read.is_err() && seen.status.as_ref().map_or(true, is_behind);
        let may_get_copy = record.joining.is_some() || is_away && self.proved;
        record.copied = may_get_copy || (record.copied || !record.is_about(seen)) && !all_agree;
        let is_split = *stores == Stores::NoMajority;
        let is_open = !all_agree && *stores != Stores::MinorityDiffers;
        let differs = different.iter().any(|(other, _)| *other == index);
        record.disputed = is_split && differs || record.disputed && is_open;
        record.undecided = is_split && !different.is_empty()
            || record.undecided && is_open && record.is_about(seen);
        record.outvoted = differs && !is_split || record.is_outvoted(seen) && !all_agree;
    }

    /// Returns the processes of the other members that serve.
    fn processes_beside(&self, index: usize) -> BTreeMap<MemberName, String> {
        let members = self.observation.members.iter().enumerate();
        let others = members.filter(|(other, member)| *other != index && member.read.is_ok());
        let process = |(_, member): (usize, &MemberObservation)| {
            Some((member.name.clone(), member.process.as_ref()?.process_id.clone()))
        };
        others.filter_map(process).collect()
    }

    /// Returns `true` if linearizable reads have just begun to succeed again, after a long time of failures.
    fn quorum_is_back(&self) -> bool {
        let lost_since = self.history.quorum_lost_since.filter(|_| self.proved);
        lost_since.is_some_and(|since| self.observation.at >= after(since, self.policy.settle))
    }

    /// Returns the number of bytes that members of the quorum have received from the member with this id.
    ///
    /// Followers receive only from the leader. So only the leader can report about a follower, but all followers can
    /// report about the leader. Members without a quorum do not count, because they may be cut off together with us.
    fn heard(&self, index: usize, id: MemberId, past: Option<Heard>) -> Option<Heard> {
        let members = self.observation.members.iter().enumerate();
        let hears = |status: &Status| {
            status.leader.is_some_and(|leader| leader == id || leader == status.member_id)
        };
        let others = members.filter(|(other, member)| {
            let is_witness = member.read.is_ok() && member.status.as_ref().is_ok_and(hears);
            *other != index && is_witness && self.identity.is_own(*other)
        });
        let told = others.filter_map(|(_, member)| member.peers.as_ref());
        let bytes = told.map(|peers| peers.received.get(&id).copied().unwrap_or(0));
        let bytes = bytes.reduce(u64::saturating_add)?;
        let now = Heard { bytes, at: self.observation.at };
        Some(past.filter(|past| past.bytes == bytes).unwrap_or(now))
    }

    /// Returns the most important finding. The checks are in the order of their importance.
    fn state(
        &self,
        index: usize,
        seen: &MemberObservation,
        listed: Option<&ListedMember>,
        record: &MemberHistory,
        evidence: &mut Vec<Evidence>,
    ) -> MemberState {
        let since = record.failing_since.unwrap_or(self.observation.at);
        if let Some(foreign) = &self.identity.foreign[index] {
            evidence.push(foreign.clone());
            return MemberState::WrongCluster;
        }
        let Some(listed) = listed else {
            return self.unlisted(seen, since, record, evidence);
        };
        if let Some(name) = self.answered_by_another(seen, listed) {
            evidence.push(Evidence::AnsweredByAnother { name });
            return MemberState::UnknownMember;
        }
        if !listed.is_started() {
            evidence.push(Evidence::NeverStarted { id: listed.id });
            return MemberState::Unstarted;
        }
        if let Some(state) = data_finding(seen, record, evidence) {
            return state;
        }
        if let Some(state) = self.store_finding(index, evidence) {
            return state;
        }
        if let Some(state) = self.exit_finding(seen, record, evidence) {
            return state;
        }
        if let (Err(error), Err(_)) = (&seen.status, &seen.read)
            && !(listed.is_learner && error.kind == ProbeErrorKind::IsLearner)
        {
            evidence.push(Evidence::NoAnswer { kind: error.kind });
            return MemberState::Unreachable { since: record.silent_since.unwrap_or(since) };
        }
        if listed.is_learner {
            evidence.push(Evidence::IsLearner { id: listed.id });
            if seen.status.as_ref().is_ok_and(|s| s.leader.is_none()) {
                evidence.push(Evidence::FollowsNoLeader);
                return self.no_leader(since);
            }
            return MemberState::Learner;
        }
        self.serving_finding(seen, listed.id, since, evidence)
    }

    fn unlisted(
        &self,
        seen: &MemberObservation,
        since: Timestamp,
        record: &MemberHistory,
        evidence: &mut Vec<Evidence>,
    ) -> MemberState {
        if self.proved {
            evidence.push(Evidence::NotListed);
            return MemberState::Removed;
        }
        if let Some(state) = self.unlisted_finding(seen, record, evidence) {
            return state;
        }
        if let Err(error) = &seen.status {
            evidence.push(Evidence::NoAnswer { kind: error.kind });
            return MemberState::Unreachable { since: record.silent_since.unwrap_or(since) };
        }
        evidence.push(Evidence::FollowsNoLeader);
        self.no_leader(since)
    }

    /// Returns the finding from process and data, while nobody knows if the member is in the member list.
    fn unlisted_finding(
        &self,
        seen: &MemberObservation,
        record: &MemberHistory,
        evidence: &mut Vec<Evidence>,
    ) -> Option<MemberState> {
        let process = seen.process.as_ref()?;
        // If the cluster has refused a member, this says nothing about its data. An empty directory says nothing if the
        // cluster was never formed.
        let telling = match (&process.last_exit, process.data) {
            (_, DataState::Absent) => self.history.high_water.is_some(),
            (Some(exit), _) => exit.cause.is_damage() || exit.cause == ExitCause::LogLost,
            _ => false,
        };
        let found = if telling { data_finding(seen, record, evidence) } else { None };
        found.or_else(|| self.exit_finding(seen, record, evidence))
    }

    /// Returns the state of a member without a leader. If the quorum is lost, the problem is at least as old as that
    /// loss.
    fn no_leader(&self, since: Timestamp) -> MemberState {
        let lost_since = self.history.quorum_lost_since.filter(|_| !self.proved);
        MemberState::NoLeader { since: lost_since.map_or(since, |lost| lost.min(since)) }
    }

    /// Returns the name of the member that answers at this member's URL, if it is another one.
    fn answered_by_another(
        &self,
        seen: &MemberObservation,
        listed: &ListedMember,
    ) -> Option<String> {
        let id = seen.status.as_ref().ok()?.member_id;
        let entry = self.listed.iter().find(|m| m.id == id)?;
        if !entry.name.is_empty() && entry.name != seen.name.as_str() {
            return Some(entry.name.clone());
        }
        // A member with the data directory of another one has the other's entry in the member list, with its peer URL.
        let has = |member: &&TopologyMember| {
            listed.peer_urls.iter().any(|url| member.peer_url.is_same_as(url))
        };
        let owner = self.observation.topology.members().iter().find(has)?;
        (owner.name != seen.name).then(|| owner.name.to_string())
    }

    fn store_finding(&self, index: usize, evidence: &mut Vec<Evidence>) -> Option<MemberState> {
        let (_, difference) = self.comparison.different.iter().find(|(i, _)| *i == index)?;
        let members = &self.observation.members;
        let own = &members[index];
        let status = own.status.as_ref().ok()?;
        match *difference {
            Difference::Revision { other } => {
                let other_status = members[other].status.as_ref().ok()?;
                evidence.push(Evidence::RevisionDiffers {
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
                let (own, majority) = (hash(index)?, hash(other)?);
                evidence.push(Evidence::HashDiffers {
                    hash: own.hash,
                    majority: majority.hash,
                    revision: own.revision,
                    agreeing,
                });
                Some(MemberState::Corrupt)
            }
        }
    }

    fn exit_finding(
        &self,
        seen: &MemberObservation,
        record: &MemberHistory,
        evidence: &mut Vec<Evidence>,
    ) -> Option<MemberState> {
        let process = seen.process.as_ref()?;
        let exit = process.last_exit.as_ref()?;
        let exits = record.exits;
        if seen.status.is_ok() || exits < self.policy.crash_loop_exits {
            return None;
        }
        evidence.push(Evidence::Exited { cause: exit.cause, exits });
        Some(MemberState::CrashLooping { exits })
    }

    fn serving_finding(
        &self,
        seen: &MemberObservation,
        id: MemberId,
        since: Timestamp,
        evidence: &mut Vec<Evidence>,
    ) -> MemberState {
        let status = seen.status.as_ref().ok();
        if let Err(error) = &seen.read {
            evidence.push(Evidence::ReadFailed { kind: error.kind });
            if status.is_none_or(|s| s.leader.is_none()) {
                evidence.push(Evidence::FollowsNoLeader);
                return self.no_leader(since);
            }
        }
        // A CORRUPT alarm may accuse the wrong member: a corrupt leader accuses the good followers.
        for alarm in self.alarms.iter().filter(|a| a.member_id == id) {
            evidence.push(Evidence::Alarmed { kind: alarm.kind });
            if alarm.kind == AlarmKind::NoSpace {
                return MemberState::NoSpace;
            }
        }
        let applied = status.map_or(self.committed, |s| s.applied_index);
        let behind = self.committed.saturating_sub(applied);
        if behind > self.policy.lag_entries {
            evidence.push(Evidence::Behind { applied, committed: self.committed });
        } else if seen.read.is_ok() {
            return MemberState::Healthy;
        }
        MemberState::Lagging { behind }
    }

    /// Adds facts that are not part of the finding.
    fn add_context(
        &self,
        seen: &MemberObservation,
        state: MemberState,
        record: &MemberHistory,
        evidence: &mut Vec<Evidence>,
    ) {
        if state == MemberState::Healthy {
            if let Some(failing_since) = record.failing_since
                && failing_since < self.now
            {
                evidence.push(Evidence::Settling { failing_since });
            }
            return;
        }
        let Some(process) = &seen.process else { return };
        if process.running_since().is_none() {
            let told = evidence.iter().any(|e| matches!(e, Evidence::Exited { .. }));
            match &process.last_exit {
                Some(_) if told => {}
                Some(exit) => {
                    evidence.push(Evidence::Exited { cause: exit.cause, exits: record.exits });
                }
                None => evidence.push(Evidence::NotRunning),
            }
        }
    }

    /// Adds evidence if the others cannot connect to a serving member, or may not find it after its next start.
    fn add_connection(
        &self,
        index: usize,
        listed: Option<&ListedMember>,
        evidence: &mut Vec<Evidence>,
    ) {
        let Some(listed) = listed.filter(|listed| listed.is_started()) else { return };
        let declared = &self.observation.topology.members()[index].peer_url;
        if !listed.peer_urls.iter().any(|url| declared.is_same_as(url)) {
            let listed = listed.peer_urls.first().cloned().unwrap_or_default();
            evidence.push(Evidence::PeerUrlDiffers { listed });
        }
        let members = &self.observation.members;
        let others = members.iter().enumerate().filter(|(other, _)| *other != index);
        let mut told = others.filter_map(|(_, member)| {
            member.peers.as_ref().filter(|_| member.read.is_ok())?.connected.as_ref()
        });
        if members[index].read.is_ok() && told.any(|connected| !connected.contains(&listed.id)) {
            evidence.push(Evidence::PeersCannotConnect);
        }
    }

    fn joining(
        &self,
        seen: &MemberObservation,
        listed: &ListedMember,
        past: Option<Joining>,
    ) -> Option<Joining> {
        if listed.is_started() && !listed.is_learner {
            return None;
        }
        let applied = seen.status.as_ref().map_or(0, |s| s.applied_index);
        // A joining member does not answer while it receives its data, which takes minutes over a slow link.
        let peers = || self.observation.members.iter().filter_map(|m| m.peers.as_ref());
        let gets_snapshot = peers().any(|peers| peers.receiving_snapshot.contains(&listed.id));
        let received = peers().filter_map(|peers| peers.sent.get(&listed.id)).copied().max();
        let received = received.unwrap_or(0);
        let is_stuck = |past: &Joining| {
            past.id == listed.id
                && past.applied >= applied
                && received < past.received.saturating_add(MORE_THAN_HEARTBEATS)
                && !gets_snapshot
        };
        let now = Joining { id: listed.id, applied, received, advanced_at: self.observation.at };
        Some(past.filter(is_stuck).unwrap_or(now))
    }
}

/// Returns a finding if the process and the data directory prove that the data of a started member are gone or damaged.
fn data_finding(
    seen: &MemberObservation,
    record: &MemberHistory,
    evidence: &mut Vec<Evidence>,
) -> Option<MemberState> {
    let process = seen.process.as_ref()?;
    if process.data == DataState::Absent && seen.status.is_err() {
        evidence.push(Evidence::DataDirectoryGone);
        return Some(MemberState::DataLost);
    }
    let exit = process.last_exit.as_ref()?;
    // If an exit was seen before these data existed, it says nothing about them.
    if seen.status.is_ok() || record.exits == 0 || !exit.cause.needs_new_data() {
        return None;
    }
    evidence.push(Evidence::Exited { cause: exit.cause, exits: record.exits });
    Some(if exit.cause.is_damage() { MemberState::Corrupt } else { MemberState::DataLost })
}

fn is_fault_ours(seen: &MemberObservation) -> bool {
    match (&seen.status, &seen.read) {
        (Err(status), Err(read)) => status.kind.is_ours() || read.kind.is_ours(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health::{ExitCause, LastExit, Peers, ProbeError, ProcessObservation};
    use crate::recovery::look;

    #[test]
    fn a_member_that_was_forced_to_serve_alone_may_hold_more() {
        let text = include_str!("../../tests/data/one-member-lost.json");
        let mut seen: Observation = serde_json::from_str(text).unwrap();
        let (policy, name) = (DiagnosisPolicy::default(), seen.members[1].name.clone());
        let history = diagnose(&seen, &History::default(), &policy, seen.at).history();
        assert!(history.members[&name].is_known());
        let list = seen.members[1].member_list.as_mut().unwrap();
        list.retain(|listed| listed.name == name.as_str());
        let history = diagnose(&seen, &history, &policy, seen.at).history();
        assert!(!history.members[&name].is_known());
        assert!(history.members[&seen.members[0].name].is_known());
    }

    #[test]
    fn a_silent_member_lives_if_others_hear_more_and_more_of_it() {
        let text = include_str!("../../tests/data/one-member-lost.json");
        let mut seen: Observation = serde_json::from_str(text).unwrap();
        let (begun, policy) = (seen.at, DiagnosisPolicy::default());
        seen.members[2].process = None;
        let list = seen.members[0].member_list.as_ref().unwrap();
        let id = list.iter().find(|m| m.name == seen.members[2].name.as_str()).unwrap().id;
        let mut history = History::default();
        let mut connected = |seconds, bytes| {
            seen.at = after(begun, Duration::from_secs(seconds));
            for member in &mut seen.members[..2] {
                let received = [(id, bytes)].into();
                member.peers = Some(Peers { received, ..Peers::default() });
            }
            let diagnosis = diagnose(&seen, &history, &policy, seen.at);
            history = diagnosis.history();
            diagnosis.members[2].connected
        };
        let found =
            [(0, 7), (1, 7), (2, 8), (3, 8), (7, 8)].map(|(at, heard)| connected(at, heard));
        assert_eq!(found, [None, None, Some(true), Some(true), Some(false)]);
    }

    #[test]
    fn a_member_that_is_cut_off_may_get_a_copy_of_the_leader() {
        for missed in [0, 6000] {
            let mut seen = look(&[(9, 9); 3], None);
            for status in seen.members[..2].iter_mut().flat_map(|it| &mut it.status) {
                status.applied_index += missed;
                status.raft_index += missed;
            }
            seen.members[2].read = Err(ProbeError::new(ProbeErrorKind::NoLeader, ""));
            let found = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
            assert_eq!(found.members[2].history.copied, missed > 0);
        }
    }

    #[test]
    fn the_time_of_a_crash_loop_does_not_count_against_the_next_pod() {
        let (mut seen, mut history) = (look(&[(9, 9); 3], None), History::default());
        let (name, error) =
            (seen.members[2].name.clone(), ProbeError::new(ProbeErrorKind::UnknownHost, ""));
        seen.members[2] = MemberObservation::unanswered(name.clone(), &error);
        for turn in 0..=100 {
            seen.at = after(seen.at, Duration::from_secs(10));
            let mut process = ProcessObservation::new(
                ProcessState::Restarting,
                DataState::Unknown,
                turn.to_string(),
                "data",
            );
            process.last_exit =
                (turn < 100).then(|| LastExit::new(ExitCause::OutOfMemory, seen.at));
            seen.members[2].process = Some(process);
            history = diagnose(&seen, &history, &DiagnosisPolicy::default(), seen.at).history();
        }
        assert!(
            seen.at.duration_since(history.members[&name].failing_since.unwrap()).as_secs() < 60
        );
    }

    #[test]
    fn a_split_lasts_while_one_side_is_silent() {
        let (mut seen, policy) = (look(&[(9, 9); 3], None), DiagnosisPolicy::default());
        for (member, hash) in seen.members.iter_mut().zip([8, 8, 7]) {
            member.hash = Some(Ok(HashKv::new(hash, 80, -1)));
        }
        let mut history = History::default();
        history.members.entry(seen.members[1].name.clone()).or_default().copied = true;
        let history = diagnose(&seen, &history, &policy, seen.at).history();
        let error = ProbeError::new(ProbeErrorKind::ConnectionRefused, "");
        seen.members[2] = MemberObservation::unanswered(seen.members[2].name.clone(), &error);
        let silent = diagnose(&seen, &history, &policy, seen.at);
        assert_eq!(silent.cluster, ClusterState::Split);
        assert_eq!(
            diagnose(&seen, &silent.accepted().unwrap(), &policy, seen.at).cluster,
            ClusterState::AtRisk
        );
    }

    #[test]
    fn other_data_are_remembered_while_no_supervisor_reports() {
        let (mut seen, mut history) = (look(&[(9, 9); 3], None), History::default());
        let runs = ProcessState::Running { since: seen.at };
        for data in [Some("first"), Some("other"), None, Some("other")] {
            for member in &mut seen.members {
                member.process =
                    data.map(|id| ProcessObservation::new(runs, DataState::Present, "1", id));
            }
            let found = diagnose(&seen, &history, &DiagnosisPolicy::default(), seen.at);
            assert_eq!(found.lost_history.is_none(), data == Some("first"));
            history = found.history();
        }
    }

    #[test]
    fn the_time_of_a_flaky_network_does_not_count_against_a_restart() {
        let (mut seen, mut history) = (look(&[(9, 9); 3], None), History::default());
        let (good, error) = (seen.members[2].clone(), ProbeError::new(ProbeErrorKind::Timeout, ""));
        for turn in 0..=100 {
            seen.at = after(seen.at, Duration::from_secs(10));
            seen.members[2] = good.clone();
            if turn == 100 {
                seen.members[2] = MemberObservation::unanswered(good.name.clone(), &error);
            } else if turn % 2 == 0 {
                seen.members[2].read = Err(error.clone());
            }
            seen.members[2].process = Some(ProcessObservation::new(
                ProcessState::Restarting,
                DataState::Unknown,
                "1",
                "data",
            ));
            history = diagnose(&seen, &history, &DiagnosisPolicy::default(), seen.at).history();
        }
        assert_eq!(history.members[&good.name].failing_since, Some(seen.at));
    }

    /// Diagnoses three members once for each row of hashes. A member with the hash 0 is silent, and one with 1 is not hashed.
    fn after_hashes(rows: &[[u32; 3]]) -> (Observation, Diagnosis) {
        let (mut history, mut last) = (History::default(), None);
        for hashes in rows {
            let mut seen = look(&[(9, 9); 3], None);
            for (member, hash) in seen.members.iter_mut().zip(*hashes) {
                member.hash = (hash > 1).then(|| Ok(HashKv::new(hash, 80, -1)));
                if hash == 0 {
                    let error = ProbeError::new(ProbeErrorKind::ConnectionRefused, "");
                    *member = MemberObservation::unanswered(member.name.clone(), &error);
                }
            }
            let found = diagnose(&seen, &history, &DiagnosisPolicy::default(), seen.at);
            history = found.history();
            last = Some((seen, found));
        }
        last.unwrap()
    }

    #[test]
    fn a_verdict_stands_while_good_members_restart() {
        let rows = [[7, 8, 8], [7, 0, 8], [7, 8, 8], [7, 8, 0], [7, 8, 8]];
        for count in 1..=rows.len() {
            let (_, found) = after_hashes(&rows[..count]);
            assert_eq!(found.cluster, ClusterState::AtRisk, "{found}");
            assert!(found.members.iter().map(|it| it.state.is_data_bad()).eq([true, false, false]));
        }
    }

    #[test]
    fn copies_of_a_bad_store_do_not_make_it_good() {
        let (seen, found) = after_hashes(&[[7, 8, 8], [7, 0, 8], [7, 7, 0], [7, 7, 7], [7, 7, 7]]);
        assert_eq!(found.cluster, ClusterState::HistoryLost);
        let accepted =
            diagnose(&seen, &found.accepted().unwrap(), &DiagnosisPolicy::default(), seen.at);
        assert_eq!(accepted.cluster, ClusterState::Healthy);
        let undecided = [[7, 0, 8], [7, 1, 0], [7, 7, 7], [7, 7, 7]];
        assert_eq!(after_hashes(&undecided).1.cluster, ClusterState::HistoryLost);
        assert_eq!(after_hashes(&[[7, 8, 8], [7, 7, 8]]).1.cluster, ClusterState::Split);
        assert_eq!(
            after_hashes(&[[7, 8, 8], [0, 8, 8], [8, 8, 8]]).1.cluster,
            ClusterState::Healthy
        );
    }

    #[test]
    fn a_member_that_has_restarted_unseen_does_not_confirm_its_leader() {
        let (mut seen, policy) = (look(&[(9, 9); 3], None), DiagnosisPolicy::default());
        let runs = ProcessState::Running { since: seen.at };
        let process = |id| Some(ProcessObservation::new(runs, DataState::Present, id, "data"));
        for member in &mut seen.members {
            member.process = process("first");
        }
        let history = diagnose(&seen, &History::default(), &policy, seen.at).history();
        for (member, hash) in seen.members.iter_mut().zip([7, 7, 8]) {
            member.hash = Some(Ok(HashKv::new(hash, 80, -1)));
        }
        assert_eq!(diagnose(&seen, &history, &policy, seen.at).stores, Stores::MinorityDiffers);
        seen.members[1].process = process("second");
        assert_eq!(diagnose(&seen, &history, &policy, seen.at).stores, Stores::NoMajority);
    }

    #[test]
    fn an_old_exit_says_nothing_about_a_ready_process() {
        let mut seen = look(&[(9, 9); 3], None);
        let error = ProbeError::new(ProbeErrorKind::UnknownHost, "");
        seen.members[2] = MemberObservation::unanswered(seen.members[2].name.clone(), &error);
        for ready in [false, true] {
            let mut process = ProcessObservation::new(
                ProcessState::Running { since: seen.at },
                DataState::Unknown,
                "1",
                "data",
            );
            (process.ready, process.last_exit) =
                (ready, Some(LastExit::new(ExitCause::BackendCorrupt, seen.at)));
            seen.members[2].process = Some(process);
            let found = diagnose(&seen, &History::default(), &DiagnosisPolicy::default(), seen.at);
            assert_eq!(found.members[2].state.is_data_bad(), !ready);
        }
    }
}
