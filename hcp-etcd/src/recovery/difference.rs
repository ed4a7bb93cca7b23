//! [`Difference`]: members that were proved to differ count as different until they are proved to agree.

use std::collections::BTreeMap;

use crate::health::{HashKv, MemberObservation, Observation};
use crate::topology::MemberId;

/// The hashes of the last comparison that has found a difference. Empty if a later one has refuted it.
#[derive(Debug, Default)]
pub(super) struct Difference(BTreeMap<MemberId, HashKv>);

impl Difference {
    /// Puts the known hashes into an observation that leaves the difference open. This happens if a member has missed a
    /// comparison, or if a compaction came between two hashes.
    pub(super) fn uphold(&mut self, observation: &mut Observation) {
        let id = |member: &MemberObservation| Some(member.status.as_ref().ok()?.member_id);
        let hashed = observation
            .members
            .iter()
            .filter_map(|it| Some((id(it)?, *it.hash.as_ref()?.as_ref().ok()?)));
        let mut new: BTreeMap<_, _> = hashed.collect();
        if differ(new.values().map(|hash| (hash.revision, hash.compact_revision))) {
            new.clear();
        }
        let answering =
            || observation.members.iter().filter_map(|it| self.0.get_key_value(&id(it)?));
        if differ(new.values()) {
            self.0 = new;
        } else if self.0.keys().all(|id| new.contains_key(id))
            || new.len() == observation.members.len()
        {
            self.0.clear();
        } else if differ(answering().map(|(_, hash)| hash))
            && answering().any(|(id, _)| !new.contains_key(id))
        {
            for member in &mut observation.members {
                member.hash = id(member).and_then(|id| self.0.get(&id)).copied().map(Ok);
            }
        }
    }
}

/// Returns `true` if not all values are equal.
pub(super) fn differ<T: PartialEq>(mut values: impl Iterator<Item = T>) -> bool {
    values.next().is_some_and(|first| values.any(|value| value != first))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::recovery::maintenance::tests::look;

    #[test]
    fn only_a_complete_comparison_refutes_a_difference() {
        let mut difference = Difference::default();
        let (good, bad, compacted) =
            (HashKv::new(7, 80, -1), HashKv::new(8, 80, -1), HashKv::new(9, 80, 50));
        for (third, expected) in [
            (Some(bad), Some(bad)),
            (None, Some(bad)),
            (Some(compacted), Some(bad)),
            (Some(good), Some(good)),
            (None, None),
        ] {
            let mut seen = look(&[(9, 9); 3], None);
            for (member, hash) in seen.members.iter_mut().zip([Some(good), Some(good), third]) {
                member.hash = hash.map(Ok);
            }
            difference.uphold(&mut seen);
            assert_eq!(seen.members[2].hash, expected.map(Ok));
        }
    }
}
