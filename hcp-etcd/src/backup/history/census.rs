//! [`Census`]: finds a mass deletion in the numbers of keys at successive revisions.

use crate::backup::{Backup, MassDeletion};

/// The smallest number of keys in a mass deletion.
const FEWEST: u64 = 10;
/// The number of revisions without a deletion that ends a series of deletions.
pub(super) const PAUSE: u64 = 100;

/// The number of keys at one revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) struct KeyCount {
    pub(in crate::backup) revision: u64,
    pub(in crate::backup) keys: u64,
}

#[derive(Default)]
pub(super) struct Census {
    keys: u64,
    /// The state before the present series of deletions.
    pub(super) series: Option<KeyCount>,
    pub(super) last_deletion: u64,
    /// The state before a mass deletion from which etcd has not recovered.
    pub(super) before_deletion: Option<KeyCount>,
}

impl Census {
    pub(super) fn observe(&mut self, revision: u64, keys: u64) {
        let earlier = std::mem::replace(&mut self.keys, keys);
        // A few deletions before a creation, or before one large deletion, are ordinary work.
        let is_turning_point = keys > earlier || is_decline(earlier, keys);
        self.series.take_if(|start| {
            revision > self.last_deletion + PAUSE
                || is_turning_point && !is_decline(start.keys, earlier)
        });
        self.before_deletion.take_if(|before| has_recovered(before.keys, keys));
        if keys < earlier {
            let start =
                *self.series.get_or_insert(KeyCount { revision: revision - 1, keys: earlier });
            self.last_deletion = revision;
            if is_mass_deletion(start.keys, keys) {
                self.before_deletion.get_or_insert(start);
            }
        }
    }
}

impl KeyCount {
    /// Returns the mark of a mass deletion that has followed this state. `good` is the last earlier backup.
    pub(super) fn deleted_after(self, good: &Backup) -> MassDeletion {
        let Self { revision, keys } = self;
        MassDeletion {
            last_good: good.id().to_owned(),
            time: good.time,
            revision,
            keys,
            last_candidate: revision,
            is_accepted: false,
        }
    }
}

pub(in crate::backup) const fn is_mass_deletion(before: u64, after: u64) -> bool {
    before.saturating_sub(after) >= FEWEST && after <= before / 5
}

pub(in crate::backup) const fn has_recovered(before: u64, now: u64) -> bool {
    now >= before / 2
}

/// Returns `true` if more keys are gone than ordinary work explains.
pub(super) fn is_decline(before: u64, after: u64) -> bool {
    before.saturating_sub(after) >= FEWEST.max(before / 20)
}

/// Returns `false` if so few deletions since a backup cannot be a mass deletion. This saves a survey.
pub(in crate::backup) fn may_be_mass_deletion(base: &Backup, deletions: u64) -> bool {
    base.decline().is_some() && deletions > 0
        || deletions
            >= FEWEST.max(base.sample().map_or(base.keys, |sample| sample.durable_keys) / 2)
}
