//! Decides which stores have a vote in a comparison, and which doubts remain after it.

use super::facts::Facts;
use crate::diagnosis::Stores;
use crate::diagnosis::history::{History, MemberHistory};
use crate::diagnosis::identity::Identity;
use crate::diagnosis::stores::{Comparison, Store, compare};
use crate::health::{DataState, HashKv, ListedMember, Observation, Status};

/// The number of missing entries that show that a member is cut off, and has not only missed a read.
const LEFT_BEHIND: u64 = 100;

/// The meaning of a comparison for the store of one member.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StoreTrust {
    /// All voters of the known cluster agree. This ends every doubt.
    Confirmed,
    /// A majority has found that other members differ.
    OthersOutvoted,
    /// A majority has found that this member differs.
    Outvoted,
    /// A majority has found that this member differs, but not all of its own contents were compared.
    PartlyOutvoted,
    /// This member's store differs, and no majority agrees on one store.
    Disputed,
    /// The stores of other members differ, and no majority agrees on one store.
    OthersDisputed,
    /// The comparison is incomplete, so earlier doubts remain.
    Unproved,
}

impl StoreTrust {
    pub(super) fn of(facts: &Facts<'_>, index: usize) -> Self {
        let Comparison { stores, different } = facts.comparison;
        let voters = facts.listed.iter().filter(|m| !m.is_learner).count();
        let differs = different.iter().any(|(other, _)| *other == index);
        match stores {
            Stores::Agree { members } if facts.is_known_cluster && *members >= voters => {
                Self::Confirmed
            }
            Stores::MinorityDiffers if differs => Self::Outvoted,
            Stores::MinorityDiffers => Self::OthersOutvoted,
            Stores::PartlyCompared if differs => Self::PartlyOutvoted,
            Stores::NoMajority if differs => Self::Disputed,
            Stores::NoMajority if !different.is_empty() => Self::OthersDisputed,
            Stores::Agree { .. }
            | Stores::PartlyCompared
            | Stores::NoMajority
            | Stores::NotCompared => Self::Unproved,
        }
    }
}

/// Updates the doubts about a member's store.
pub(super) fn update_doubts(facts: &Facts<'_>, index: usize, record: &mut MemberHistory) {
    let seen = &facts.observation.members[index];
    // Earlier verdicts do not apply to another id or other data.
    record.outvoted = record.is_outvoted(seen);
    if !record.is_about(seen) {
        record.copied = true;
        record.undecided = false;
    }
    match StoreTrust::of(facts, index) {
        StoreTrust::Confirmed => {
            record.copied = false;
            record.outvoted = false;
            record.disputed = false;
            record.undecided = false;
        }
        StoreTrust::Outvoted => {
            record.outvoted = true;
            record.disputed = false;
            record.undecided = false;
        }
        StoreTrust::OthersOutvoted => {
            record.disputed = false;
            record.undecided = false;
        }
        StoreTrust::PartlyOutvoted => record.outvoted = true,
        StoreTrust::Disputed => {
            record.disputed = true;
            record.undecided = true;
        }
        StoreTrust::OthersDisputed => record.undecided = true,
        StoreTrust::Unproved => {}
    }
    // After a while without a member, the leader may send it the whole store.
    let is_behind =
        |status: &Status| facts.committed.saturating_sub(status.applied_index) > LEFT_BEHIND;
    let is_away = seen.read.is_err() && seen.status.as_ref().map_or(true, is_behind);
    record.copied |= record.joining.is_some() || (is_away && facts.proved);
}

/// Compares the stores of the voters that answer.
pub(super) fn compare_stores(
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

/// Returns `true` if one side of a difference does not answer. That settles nothing: it may have the only good store.
pub(super) fn is_disputed_member_silent(
    observation: &Observation,
    history: &History,
    matches: &[Option<&ListedMember>],
) -> bool {
    observation.members.iter().zip(matches).any(|(seen, listed)| {
        let has_data =
            seen.process.as_ref().is_none_or(|process| process.data != DataState::Absent);
        let is_disputed = history.member(&seen.name).is_some_and(|past| past.disputed);
        is_disputed && has_data && listed.is_some() && seen.status.is_err()
    })
}
