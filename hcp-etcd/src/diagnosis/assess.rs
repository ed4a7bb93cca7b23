//! [`diagnose`]: turns an observation into a diagnosis.
//!
//! The facts about the whole cluster come first. Each member then passes through `liveness`, `classify` and `next_history`.

mod classify;
mod facts;
mod liveness;
mod member;
mod membership;
mod next_history;
mod store_trust;
#[cfg(test)]
mod tests;
mod unverified;

use std::borrow::Cow;

use jiff::Timestamp;

use self::facts::Facts;
use self::member::diagnose_member;
use self::membership::{count_unchanged_members, match_listed, membership, strangers};
use self::store_trust::{compare_stores, is_disputed_member_silent};
use super::history::{HighWater, History};
use super::identity::Identity;
use super::lineage::{self, LostHistory};
use super::{
    ClusterState, Diagnosis, DiagnosisPolicy, Evidence, MemberDiagnosis, MemberState, Stores,
};
use crate::health::{Alarm, Observation};
use crate::quorum::{Quorum, Role, Seat};
use crate::topology::MemberName;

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
/// let nobody_was_asked = Observation::new(now, topology, Vec::new());
///
/// let diagnosis =
///     diagnose(&nobody_was_asked, &History::default(), &DiagnosisPolicy::default(), now);
/// assert_eq!(diagnosis.cluster, ClusterState::Unknown);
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
    if proved && is_disputed_member_silent(observation, history, &matches) {
        comparison.stores = Stores::NoMajority;
    }

    let in_list = count_unchanged_members(observation, history, &matches);
    let position = lineage::position(observation, &identity, membership.as_ref(), in_list);
    let lost_history =
        position.and_then(|now| lineage::lost_history(history, &now, observation, listed));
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
    let mut members: Vec<_> = matches
        .iter()
        .enumerate()
        .map(|(index, listed)| diagnose_member(&facts, index, *listed))
        .collect();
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
    let high_water =
        next_high_water(history, position.filter(|_| is_known_cluster), lost_history.as_ref());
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
        performance: super::Performance::default(),
        warnings: Vec::new(),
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
    let topology = &observation.topology;
    let members = &observation.members;
    Cow::Owned(Observation::new(observation.at, topology.clone(), members.clone()))
}

/// Moves the mark to the `position` that the known cluster has proved. Without one, notes in the mark how history was lost.
fn next_high_water(
    history: &History,
    position: Option<HighWater>,
    lost_history: Option<&LostHistory>,
) -> Option<HighWater> {
    let Some(mark) = history.high_water else { return position };
    Some(match (position, lost_history) {
        (Some(now), _) => HighWater {
            position: mark.position.furthest(now.position),
            accepted_at: mark.accepted_at,
            ..now
        },
        (None, Some(LostHistory::WentBack { is, .. })) => HighWater { fell_to: Some(*is), ..mark },
        (None, Some(LostHistory::Overwritten)) => HighWater { overwritten: true, ..mark },
        (None, _) => mark,
    })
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

fn cluster_state(
    members: &[MemberDiagnosis],
    quorum: Quorum,
    proved: bool,
    alarms: &[Alarm],
) -> ClusterState {
    let well = |m: &MemberDiagnosis| m.state == MemberState::Healthy && m.is_healthy_voter();
    let hidden = members.iter().filter_map(MemberDiagnosis::hidden_by).count();
    let unchecked = || members.iter().filter(|member| !member.is_checked());
    let unchecked_voters = unchecked().filter(|member| !member.is_learner()).count();
    // A member that was not checked is not known to be down.
    let at_best = Quorum { healthy: quorum.healthy + unchecked_voters, ..quorum };
    if !proved && hidden >= quorum.size() {
        ClusterState::Unknown
    } else if !proved {
        ClusterState::QuorumLost
    } else if members.iter().all(well) && alarms.is_empty() {
        // Followers that cannot reach each other may fail to elect the next leader.
        let is_apart = |m: &MemberDiagnosis| m.evidence.contains(&Evidence::PeersCannotConnect);
        if members.iter().any(is_apart) {
            ClusterState::AtRisk
        } else if members.iter().any(MemberDiagnosis::has_failed_check) {
            ClusterState::Unknown
        } else {
            ClusterState::Healthy
        }
    } else if members.iter().all(|m| well(m) || !m.is_checked()) && alarms.is_empty() {
        ClusterState::Unknown
    } else if at_best.fault_tolerance() <= 0 {
        ClusterState::AtRisk
    } else {
        ClusterState::Degraded
    }
}
