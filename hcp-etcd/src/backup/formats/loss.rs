//! [`Loss`]: decides whether a backup is from after etcd has lost data. Pure.

use std::collections::BTreeMap;
use std::fmt;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::backup::Backup;
use crate::snapshot::is_restored;

/// A loss of data in etcd. Each later backup has this mark, until a restore or
/// [`BackupStore::accept_loss`](crate::backup::BackupStore::accept_loss). No default chooses such a backup.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    /// The id of the last backup from before the loss.
    pub last_good: String,
    /// The last time at which etcd is known to have had its data.
    pub time: Timestamp,
    /// The revision at that time.
    pub revision: u64,
    /// `true` if a recording has that revision. [`Moment::LastGood`](crate::backup::Moment::LastGood) names it.
    #[serde(default)]
    pub is_recorded: bool,
    /// `true` if a person has accepted the state after the loss.
    #[serde(default)]
    pub is_accepted: bool,
}

/// The stored decision of a person.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Acceptance {
    /// The time of the newest backup at the decision. A loss after that backup is not accepted.
    pub(in crate::backup) until: Timestamp,
    /// The time of the decision.
    pub(in crate::backup) at: Timestamp,
}

impl Loss {
    /// Returns the loss that the first of these backups comes after, unless it is accepted. The
    /// backups must be of one cluster, the newest first.
    #[must_use]
    #[doc(hidden)]
    pub fn among(backups: &[Backup]) -> Option<Self> {
        let (mut previous, mut loss) = (None, None);
        for backup in backups.iter().rev().filter(|backup| backup.imported.is_none()) {
            let derived = previous.and_then(|previous| Self::between(previous, loss, backup));
            loss = backup.loss.as_deref().cloned().or(derived).filter(|loss| !loss.is_accepted);
            previous = Some(backup);
        }
        loss
    }

    /// Returns the loss that a backup inherits from the one before it, or that lies between them.
    pub(in crate::backup) fn between(
        previous: &Backup,
        inherited: Option<Self>,
        next: &Backup,
    ) -> Option<Self> {
        if next.is_restored_since(previous) {
            return None;
        }
        inherited.or_else(|| next.lacks_data_of(previous).then(|| Self::after(previous)))
    }

    pub(in crate::backup) fn after(good: &Backup) -> Self {
        let (last_good, time, revision) = (good.id().to_owned(), good.time, good.revision);
        Self { last_good, time, revision, is_recorded: false, is_accepted: false }
    }
}

impl Backup {
    /// Returns the loss of data that this backup comes after, unless a person has accepted it.
    #[must_use]
    pub fn open_loss(&self) -> Option<&Loss> {
        self.loss.as_deref().filter(|loss| !loss.is_accepted)
    }

    /// Returns `true` if etcd has lost data since an older backup, or has gone back to older data.
    #[must_use]
    #[doc(hidden)]
    pub fn lacks_data_of(&self, older: &Self) -> bool {
        older.revision > self.revision || (older.born.is_some() && older.born != self.born)
    }

    pub(in crate::backup) fn is_restored_since(&self, older: &Self) -> bool {
        is_restored((older.cluster_id, older.revision), (self.cluster_id, self.revision))
    }

    pub(in crate::backup) fn apply(&mut self, acceptance: Option<Acceptance>) {
        if let Some(loss) = &mut self.loss {
            loss.is_accepted = acceptance.is_some_and(|accepted| loss.time < accepted.until);
        }
    }
}

/// Marks each backup from after a loss, also those that older versions have taken. `backups` has
/// the newest first.
///
/// An emptied etcd has no OpenShift id, so a backup without one follows any earlier backup.
pub(in crate::backup) fn mark(
    backups: &mut [Backup],
    acceptance: Option<Acceptance>,
    has_wrong_time: impl Fn(&Backup) -> bool,
) {
    let (mut last, mut last_of) = (None, BTreeMap::new());
    for index in (0..backups.len()).rev() {
        let backup = &backups[index];
        if backup.imported.is_none() && !has_wrong_time(backup) {
            let id = backup.openshift_id.clone();
            let previous = id.map_or(last, |id| last_of.insert(id, index)).map(|it| &backups[it]);
            let derived =
                previous.and_then(|it| Loss::between(it, it.open_loss().cloned(), backup));
            backups[index].loss = backups[index].loss.take().or_else(|| derived.map(Box::new));
            last = Some(index);
        }
        backups[index].apply(acceptance);
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { last_good, time, revision, .. } = self;
        write!(
            f,
            "etcd has lost data after {time:.3}, when it had revision {revision}; the last good backup is {}",
            last_good.escape_debug()
        )?;
        if self.is_recorded {
            f.write_str(", and the moment `last-good` also has the later recorded changes")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::backup::Retention;
    use crate::backup::history::retention::tests::backup;

    const RAISED: u64 = 3_600_000_000_000;

    /// Takes cluster ids and revisions, the oldest first.
    fn history(states: &[(u64, u64)]) -> Vec<Backup> {
        let of = |(hours, &(id, revision))| Backup { revision, ..backup(hours, id, true) };
        (0..).zip(states.iter().rev()).map(of).collect()
    }

    fn good_revision(mut backups: Vec<Backup>, acceptance: Option<Acceptance>) -> Option<u64> {
        mark(&mut backups, acceptance, |_| false);
        assert_eq!(Loss::among(&backups).as_ref(), backups[0].open_loss());
        backups[0].open_loss().map(|loss| loss.revision)
    }

    #[test]
    fn a_loss_lasts_until_a_restore() {
        for (states, good) in [
            (&[(1, 5), (1, 5), (1, 201)][..], None),
            (&[(1, 5), (1, 201), (1, 2)], Some(201)),
            (&[(1, 201), (2, 2)], Some(201)),
            (&[(1, 201), (1, 2), (1, 9_000)], Some(201)),
            (&[(1, 201), (1, 50), (1, 2)], Some(201)),
            (&[(1, 201), (1, 2), (2, RAISED)], None),
            (&[(1, 201), (1, 2), (1, 1_000_000_201)], None),
            (&[(2, RAISED), (1, 2)], Some(RAISED)),
            (&[(2, RAISED), (1, 2), (3, RAISED + 9)], None),
        ] {
            assert_eq!(good_revision(history(states), None), good, "{states:?}");
        }
    }

    #[test]
    fn an_acceptance_covers_no_later_loss() {
        let backups = history(&[(1, 201), (1, 2), (1, 50), (1, 3)]);
        let acceptance = Some(Acceptance { until: backups[1].time, at: backups[0].time });
        assert_eq!(good_revision(backups[1..].to_vec(), acceptance), None);
        assert_eq!(good_revision(backups, acceptance), Some(50));
    }

    #[test]
    fn a_namesake_is_no_loss() {
        let mut backups = history(&[(1, 201), (2, 7), (1, 300)]);
        for (backup, id) in backups.iter_mut().zip(["ours", "theirs", "ours"]) {
            backup.openshift_id = Some(id.to_owned());
        }
        mark(&mut backups, None, |_| false);
        assert!(backups.iter().all(|backup| backup.loss.is_none()));
    }

    proptest! {
        #[test]
        fn retention_forgets_no_loss(states in prop::collection::vec((1_u64..3, 1_u64..9), 1..12)) {
            let mut backups = history(&states);
            let good = good_revision(backups.clone(), None);
            let none = Retention { last: 0, hourly: 0, daily: 0, weekly: 0, monthly: 0 };
            let expired: Vec<_> = none.expired(&backups, Timestamp::MAX).into_iter().cloned().collect();
            backups.retain(|backup| !expired.contains(backup));
            prop_assert_eq!(good_revision(backups, None), good);
        }
    }
}
