//! Makes the mark of a mass deletion, also if backups were taken in the middle of the deletion.

use std::time::Duration;

use jiff::Timestamp;

use super::census::{KeyCount, PAUSE, has_recovered, is_decline, is_mass_deletion};
use super::survey::Surveyed;
use crate::backup::formats::ancestry::Decline;
use crate::backup::formats::sample::Sample;
use crate::backup::{Backup, MassDeletion};
use crate::time::after;

/// The time after which the lower number of keys counts as normal.
const LONGEST: Duration = Duration::from_secs(24 * 60 * 60);

impl Surveyed {
    /// Returns the state before a mass deletion since the reference with this sample.
    pub(super) fn before_deletion(&self, earlier: Option<&Sample>) -> Option<KeyCount> {
        let sampled = earlier.map(|it| KeyCount { revision: it.revision, keys: it.durable_keys });
        let sampled =
            sampled.filter(|before| is_mass_deletion(before.keys, self.sample.durable_keys));
        // A compaction may have removed the first part of the deletion.
        let counted = self.before_deletion.filter(|counted| {
            earlier.is_none_or(|earlier| counted.revision >= earlier.revision)
                && sampled.is_none_or(|before| has_recovered(before.keys, counted.keys))
        });
        counted.or(sampled)
    }

    /// Returns the mass deletion that the database inherits from an earlier backup, or has had since.
    pub(in crate::backup) fn deletion_since(&self, earlier: &Backup) -> Option<MassDeletion> {
        self.deletion_after(earlier, earlier.sample())
    }

    /// Does the same with a sample that stands in for that of `earlier`.
    pub(super) fn deletion_after(
        &self,
        earlier: &Backup,
        sample: Option<&Sample>,
    ) -> Option<MassDeletion> {
        let own = self.before_deletion(sample).map(|before| {
            let is_exact = self.before_deletion == Some(before);
            let last_candidate = if is_exact { before.revision } else { self.sample.revision - 1 };
            MassDeletion { last_candidate, ..before.deleted_after(earlier) }
        });
        // The keys may have come back before a second deletion.
        let is_open =
            |old: &MassDeletion| own.as_ref().is_none_or(|new| !has_recovered(old.keys, new.keys));
        let inherited = self.inherited_deletion(earlier).filter(is_open);
        inherited.or_else(|| self.completed_decline(earlier, own.as_ref())).or(own)
    }

    fn inherited_deletion(&self, earlier: &Backup) -> Option<MassDeletion> {
        earlier
            .open_deletion()
            .filter(|open| !has_recovered(open.keys, self.sample.durable_keys))
            .cloned()
    }

    /// Does the same as [`deletion_since`](Self::deletion_since) after a restore of unknown data, which
    /// may have had few keys from the start.
    pub(super) fn deletion_since_restore(&self, earlier: &Backup) -> Option<MassDeletion> {
        self.inherited_deletion(earlier)
            .or_else(|| Some(self.before_deletion?.deleted_after(earlier)))
    }

    /// Returns the decline for a new backup without a mass deletion.
    pub(super) fn decline_since(&self, earlier: &Backup, now: Timestamp) -> Option<Decline> {
        let sample = earlier.sample()?;
        let keys = self.sample.durable_keys;
        let counted = self.series.filter(|start| {
            is_decline(start.keys, keys) && !is_decline(sample.durable_keys, start.keys)
        });
        let sampled = KeyCount { revision: sample.revision, keys: sample.durable_keys };
        let own = counted.or_else(|| is_decline(sampled.keys, keys).then_some(sampled));
        let continued = earlier.decline().filter(|old| {
            let is_large = sample.durable_keys <= old.mark.keys / 4 * 3;
            now < after(old.since, LONGEST)
                && is_decline(old.mark.keys, keys)
                && (is_large
                    || old.goes_on_at(own.map_or(self.sample.revision, |start| start.revision)))
        });
        // A compaction may have removed the deletions.
        let last_deletion = if own.is_some() && self.last_deletion == 0 {
            self.sample.revision
        } else {
            self.last_deletion
        };
        match continued {
            Some(old) => {
                Some(Decline { last_deletion: last_deletion.max(old.last_deletion), ..old.clone() })
            }
            None => Some(Decline { mark: own?.deleted_after(earlier), since: now, last_deletion }),
        }
    }

    /// Returns the mark if the decline of an earlier backup has become a mass deletion. `own` is the
    /// mass deletion since that backup, which wins if ordinary work lies between both.
    fn completed_decline(
        &self,
        earlier: &Backup,
        own: Option<&MassDeletion>,
    ) -> Option<MassDeletion> {
        let decline = earlier.decline().filter(|decline| {
            is_mass_deletion(decline.mark.keys, self.sample.durable_keys)
                && own.is_none_or(|own| {
                    decline.goes_on_at(own.revision) && is_decline(decline.mark.keys, own.keys)
                })
        })?;
        Some(MassDeletion { time: earlier.time, ..decline.mark.clone() })
    }
}

impl Decline {
    const fn goes_on_at(&self, revision: u64) -> bool {
        revision.saturating_sub(self.last_deletion) <= PAUSE
    }
}
