//! [`Liveness`]: the signs of life of a member, apart from its own answers.

use std::time::Duration;

use super::facts::Facts;
use crate::diagnosis::history::{Heard, Joining, MemberHistory};
use crate::health::{ListedMember, MemberObservation, ProcessState, Status};
use crate::time::after;
use crate::topology::MemberId;

/// The silence after which a member counts as dead or cut off. Heartbeats are much more frequent.
const SILENCE: Duration = Duration::from_secs(5);
/// The number of received bytes that counts as progress. Heartbeats are much smaller.
const MORE_THAN_HEARTBEATS: u64 = 1 << 20;

/// The view of the supervisor and of the other members.
pub(super) struct Liveness {
    /// `true` if the others still hear a member that does not answer us, and `None` if this is not known.
    pub(super) connected: Option<bool>,
    /// `true` if the supervisor reports a running process.
    pub(super) is_running: bool,
    /// The number of exits that count against the member. Earlier exits say nothing about a process that works for others.
    pub(super) exits: u32,
    /// `true` if the member serves its peers, and only we cannot reach it.
    pub(super) serves_unseen: bool,
    /// `true` if the cause of the failed probes is on our side.
    pub(super) fault_is_ours: bool,
}

impl Liveness {
    pub(super) fn of(facts: &Facts<'_>, seen: &MemberObservation, record: &MemberHistory) -> Self {
        let is_stopped = seen.process.as_ref().is_some_and(|p| p.state == ProcessState::Stopped);
        let connected = record.heard.and_then(|heard| {
            let is_silent = is_stopped || facts.observation.at >= after(heard.at, SILENCE);
            // The first number proves nothing. If it grows, the member is alive.
            let has_grown = record.silent_since.is_none_or(|since| heard.at > since);
            (is_silent || has_grown).then_some(!is_silent)
        });
        let running = seen.process.as_ref().filter(|process| process.running_since().is_some());
        let works = running.is_some_and(|process| process.ready || connected == Some(true));
        let serves_unseen =
            seen.status.is_err() && connected == Some(true) && record.joining.is_none();
        Self {
            connected,
            is_running: running.is_some(),
            exits: if works { 0 } else { record.exits },
            serves_unseen,
            fault_is_ours: serves_unseen || is_fault_ours(seen),
        }
    }

    /// Returns `true` if a member that does not answer may serve nevertheless.
    pub(super) fn may_serve(&self) -> bool {
        self.is_running && (self.fault_is_ours || self.connected != Some(false))
    }
}

/// Returns the number of bytes that members of the quorum have received from the member with this id.
///
/// Followers receive only from the leader. So only the leader can report about a follower, but all followers can
/// report about the leader. Members without a quorum do not count, because they may be cut off together with us.
pub(super) fn heard(
    facts: &Facts<'_>,
    index: usize,
    id: MemberId,
    past: Option<Heard>,
) -> Option<Heard> {
    let members = facts.observation.members.iter().enumerate();
    let hears = |status: &Status| {
        status.leader.is_some_and(|leader| leader == id || leader == status.member_id)
    };
    let others = members.filter(|(other, member)| {
        let is_witness = member.read.is_ok() && member.status.as_ref().is_ok_and(hears);
        *other != index && is_witness && facts.identity.is_own(*other)
    });
    let reports = others.filter_map(|(_, member)| member.peers.as_ref());
    let bytes = reports.map(|peers| peers.received.get(&id).copied().unwrap_or(0));
    let bytes = bytes.reduce(u64::saturating_add)?;
    let now = Heard { bytes, at: facts.observation.at };
    Some(past.filter(|past| past.bytes == bytes).unwrap_or(now))
}

/// Returns the progress of a member that is not a voter yet.
pub(super) fn joining(
    facts: &Facts<'_>,
    seen: &MemberObservation,
    listed: &ListedMember,
    past: Option<Joining>,
) -> Option<Joining> {
    if listed.is_started() && !listed.is_learner {
        return None;
    }
    let applied = seen.status.as_ref().map_or(0, |s| s.applied_index);
    // A joining member does not answer while it receives its data, which takes minutes over a slow link.
    let peers = || facts.observation.members.iter().filter_map(|m| m.peers.as_ref());
    let gets_snapshot = peers().any(|peers| peers.receiving_snapshot.contains(&listed.id));
    let received = peers().filter_map(|peers| peers.sent.get(&listed.id)).copied().max();
    let received = received.unwrap_or(0);
    let at = facts.observation.at;
    let now = Joining { id: listed.id, applied, received, advanced_at: at, stalled_since: None };
    let Some(past) = past.filter(|past| past.id == listed.id && past.applied >= applied) else {
        return Some(now);
    };
    if received < past.received.saturating_add(MORE_THAN_HEARTBEATS) && !gets_snapshot {
        return Some(past);
    }
    Some(Joining { applied: past.applied, stalled_since: past.stalled_since.or(Some(at)), ..now })
}

fn is_fault_ours(seen: &MemberObservation) -> bool {
    match (&seen.status, &seen.read) {
        (Err(status), Err(read)) => status.kind.is_ours() || read.kind.is_ours(),
        _ => false,
    }
}
