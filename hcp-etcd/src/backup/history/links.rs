//! Says what lies between two stored backups. Derives the answer for those of older versions.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::catalog::BackupCatalog;
use super::census::has_recovered;
use crate::backup::formats::ancestry::Cause;
use crate::backup::formats::chain::SegmentFile;
use crate::backup::formats::sample::Sample;
use crate::backup::{Backup, Loss};
use crate::snapshot::is_restored;
use crate::topology::ClusterId;

impl Backup {
    /// Returns `true` if etcd has lost data since an older backup, or has gone back to older data.
    #[must_use]
    pub fn lacks_data_of(&self, older: &Self) -> bool {
        older.revision > self.revision
            || self.is_reborn_since(older)
            || self
                .open_loss()
                .is_some_and(|loss| loss.last_good == older.id() && older.time <= loss.time)
    }

    /// Returns `true` if this backup has an open loss, and has passed the revision of the lost data, and a
    /// member at this position may continue the backup. That member's revision then proves no newer data.
    #[must_use]
    #[cfg_attr(not(feature = "kube"), expect(dead_code, reason = "only the runbooks ask"))]
    pub(crate) fn loss_explains(&self, cluster_id: ClusterId, revision: u64) -> bool {
        self.cluster_id == cluster_id
            && self
                .open_loss()
                .is_some_and(|loss| (loss.revision..=revision).contains(&self.revision))
    }

    /// Returns the event between the next older backup and this backup, or `None` within one branch.
    pub(in crate::backup) fn cause_since(&self, older: &Self) -> Option<Cause> {
        if self.is_placed_after(older) {
            return self.fork().filter(|own| older.fork() != Some(own)).map(|fork| fork.cause);
        }
        let is_unrelated = self.sample().is_some_and(|own| older.is_unrelated_to(own));
        if self.is_restored_since(older) {
            Some(Cause::Restore)
        } else if self.lacks_data_of(older) || self.has_older_compaction(older) {
            Some(Cause::Loss)
        } else {
            (is_unrelated || self.cluster_id != older.cluster_id).then_some(Cause::Unproved)
        }
    }

    /// Returns `true` if this backup has keys, and its sample shares no key with the other sample.
    pub(super) fn is_unrelated_to(&self, other: &Sample) -> bool {
        self.sample().is_some_and(|own| own.keys > 0 && own.shared_with(other).next().is_none())
    }

    /// Returns `true` if two manifests alone suggest that this backup continues the older backup.
    pub(super) fn seems_to_continue(&self, older: &Self) -> bool {
        let Some((own, other)) = self.sample().zip(older.sample()) else { return false };
        let has_same_row = own.shared_with(other).any(|(new, old)| {
            (new.modified, new.version, new.row_check) == (old.modified, old.version, old.row_check)
        });
        has_same_row
            && own.shared_with(other).all(|(new, old)| new.version >= old.version)
            && self.revision >= older.revision
            && !self.is_reborn_since(older)
            && !self.has_older_compaction(older)
    }

    /// Returns `true` if the writer of this manifest has decided how the backup follows `older`.
    pub(super) fn is_placed_after(&self, older: &Self) -> bool {
        self.continuity().is_some()
            && (self.fork() == older.fork()
                || self.fork().is_some_and(|fork| fork.time >= older.time))
    }

    pub(super) fn is_restored_since(&self, older: &Self) -> bool {
        is_restored((older.cluster_id, older.revision), (self.cluster_id, self.revision))
    }

    pub(super) fn is_reborn_since(&self, older: &Self) -> bool {
        older.born.is_some() && older.born != self.born
    }

    /// Returns `true` if a compaction is undone, which never happens within one history.
    pub(super) fn has_older_compaction(&self, older: &Self) -> bool {
        self.source().hash.zip(older.source().hash).is_some_and(|(new, old)| {
            // For the revision of a compaction, etcd may report the compaction before.
            new.compact_revision < old.compact_revision
                && u64::try_from(old.compact_revision)
                    .is_ok_and(|compacted| (1..new.revision).contains(&compacted))
        })
    }
}

impl Loss {
    /// `end` is the last file of the recording that continues the good backup.
    pub(in crate::backup) fn after(good: &Backup, end: Option<SegmentFile>) -> Self {
        Self {
            last_good: good.id().to_owned(),
            time: end.map_or(good.time, |end| end.until.max(good.time)),
            revision: end.map_or(good.revision, |end| end.last),
            is_recorded: end.is_some(),
            is_accepted: false,
            earlier_deletion: None,
        }
    }
}

impl BackupCatalog {
    /// Marks each backup from after a loss, also those that older versions have taken. `backups` has
    /// the newest first.
    ///
    /// An emptied etcd has no OpenShift id, so a backup without one follows any earlier backup.
    pub(in crate::backup) fn mark(
        &self,
        backups: &mut [Backup],
        is_from_future: impl Fn(&Backup) -> bool,
    ) {
        self.sort_out_copies(backups);
        let counts = |backup: &Backup| {
            backup.imported.is_none()
                && !backup.is_of_copy()
                && !is_from_future(backup)
                && !self.is_misdated(backup)
        };
        // Within one branch, the revisions give the order, whatever the clocks have said.
        let is_one_branch = |a: &Backup, b: &Backup| {
            counts(a)
                && counts(b)
                && a.openshift_id == b.openshift_id
                && b.sample().is_some()
                && a.is_placed_after(b)
                && a.fork() == b.fork()
        };
        for branch in backups.chunk_by_mut(is_one_branch) {
            branch.sort_by_key(|backup| Reverse(backup.sample().map(|sample| sample.revision)));
        }
        let mut last = None;
        let mut last_of = BTreeMap::new();
        for index in (0..backups.len()).rev() {
            let backup = &backups[index];
            if counts(backup) {
                let id = backup.openshift_id.clone();
                let previous =
                    id.map_or(last, |id| last_of.insert(id, index)).map(|it| &backups[it]);
                let derived =
                    previous.and_then(|it| self.derived_loss(it, it.open_loss().cloned(), backup));
                // An older version passes on a loss, but knows no mass deletion.
                let deletion = previous.and_then(Backup::open_deletion).filter(|open| {
                    backup.continuity().is_none() && !has_recovered(open.keys, backup.keys)
                });
                if let Some(deletion) = deletion.cloned() {
                    backups[index].mass_deletion = Some(Box::new(deletion));
                }
                backups[index].loss = backups[index].loss.take().or_else(|| derived.map(Box::new));
                last = Some(index);
            }
            backups[index].apply(self.acceptance);
        }
    }

    /// Returns the loss that a backup inherits from the previous backup, or that lies between both.
    fn derived_loss(
        &self,
        previous: &Backup,
        inherited: Option<Loss>,
        next: &Backup,
    ) -> Option<Loss> {
        let cause = next.cause_since(previous);
        if matches!(cause, Some(Cause::Restore | Cause::Return)) {
            return None;
        } else if next.is_placed_after(previous) {
            // The writer has not seen a loss that only the recording of an older version shows. The
            // backup that has ended a stored mark may have expired.
            return inherited.filter(|_| cause.is_none() && previous.fork().is_none());
        }
        let end = self
            .recorded_end(previous)
            .filter(|(chain, _)| self.is_after(next, chain))
            .map(|(_, file)| file);
        let is_lost = cause == Some(Cause::Loss) || end.is_some_and(|end| end.last > next.revision);
        inherited.or_else(|| is_lost.then(|| Loss::after(previous, end)))
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;
    use proptest::prelude::*;

    use super::*;
    use crate::backup::Retention;
    use crate::backup::formats::loss::Acceptance;
    use crate::backup::history::retention::tests::backup;

    const RAISED: u64 = 3_600_000_000_000;

    /// Takes cluster ids and revisions, the oldest first.
    fn history(states: &[(u64, u64)]) -> Vec<Backup> {
        let of = |(hours, &(id, revision))| Backup { revision, ..backup(hours, id, true) };
        (0..).zip(states.iter().rev()).map(of).collect()
    }

    fn good_revision(mut backups: Vec<Backup>, acceptance: Option<Acceptance>) -> Option<u64> {
        BackupCatalog { acceptance, ..BackupCatalog::default() }.mark(&mut backups, |_| false);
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
        let acceptance =
            Some(Acceptance { until: backups[1].time, at: backups[0].time, recorded: None });
        assert_eq!(good_revision(backups[1..].to_vec(), acceptance), None);
        assert_eq!(good_revision(backups, acceptance), Some(50));
    }

    #[test]
    fn a_namesake_is_no_loss() {
        let mut backups = history(&[(1, 201), (2, 7), (1, 300)]);
        for (backup, id) in backups.iter_mut().zip(["ours", "theirs", "ours"]) {
            backup.openshift_id = Some(id.to_owned());
        }
        BackupCatalog::default().mark(&mut backups, |_| false);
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
