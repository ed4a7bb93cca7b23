//! [`BackupHistory`]: the history, for the pure decisions of a hosted restore, a recovery and a salvage.

use super::catalog::{BackupCatalog, EMPTY};
use super::restore_point::RestoreTarget;
use super::scope::BackupScope;
use crate::backup::{Backup, BackupError, DataWarning, Divergence, Flaw, Flawed, Moment, Recorded};
use crate::topology::ClusterId;

/// All that a store has about a cluster besides its backups: recordings, restores and decisions.
#[derive(Debug, Clone, Default)]
pub struct HistoryRecords(pub(in crate::backup) BackupCatalog);

/// The backups of a cluster, with its records.
#[derive(Debug)]
pub struct BackupHistory<'a> {
    catalog: BackupCatalog,
    /// The manifests as they are stored. The catalog corrects the revision of an empty etcd.
    listed: &'a [Backup],
    is_anew: bool,
}

/// The data that `latest` means.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::exhaustive_enums, reason = "only this workspace uses the type")]
pub enum Latest<'a> {
    /// This backup has the data.
    Backup(&'a Backup),
    /// The data are a fold, which begins with this backup.
    Fold(&'a Backup),
}

impl<'a> BackupHistory<'a> {
    /// Joins the records with a listing, which has the newest backup first.
    #[must_use]
    pub fn new(records: &HistoryRecords, backups: &'a [Backup], flawed: &[Flawed]) -> Self {
        let catalog = BackupCatalog { flawed: flawed.to_vec(), ..records.0.clone() };
        Self { catalog: catalog.with_backups(backups.to_vec()), listed: backups, is_anew: false }
    }

    /// Judges a restore that begins anew, and may revoke the last restore.
    #[must_use]
    pub const fn with_anew(mut self, is_anew: bool) -> Self {
        self.is_anew = is_anew;
        self
    }

    /// Returns the data that `latest` means, as [`BackupStore::choose`](crate::backup::BackupStore::choose)
    /// finds them, or `None` if the scope has no backup.
    ///
    /// # Errors
    /// The doubt, if only a person knows which data count.
    pub fn latest(&self, scope: BackupScope<'_>) -> Result<Option<Latest<'a>>, BackupError> {
        // A later release may have changed the meaning of this cluster's other manifests, too.
        let is_newer = |entry: &&Flawed| matches!(entry.flaw, Flaw::NewerFormat { .. });
        if let Some(newer) = self.catalog.flawed.iter().find(is_newer) {
            return Err(BackupError::NewestInDoubt(Box::new(newer.clone())));
        }
        let catalog = self.catalog.clone().within(scope);
        let Some(latest) = catalog.choose(RestoreTarget::LATEST)? else { return Ok(None) };
        let lacks_objects = scope.needs_attachment && !latest.backup.has_attachment();
        if lacks_objects && catalog.whole_backup_for(latest.backup).is_none() {
            return Ok(None);
        }
        let listed = self.listed.iter().find(|backup| backup.file == latest.backup.file);
        if lacks_objects || latest.recorded_range.is_some() {
            return Ok(listed.map(Latest::Fold));
        }
        catalog.check_deletion(RestoreTarget::LATEST, latest.backup)?;
        Ok(listed.map(Latest::Backup))
    }

    /// Returns an import that may be a salvaged member with later writes than the chosen data.
    #[must_use]
    pub fn later_import(&self, chosen: &Backup) -> Option<&Backup> {
        let mut imports = self.catalog.later_imports(chosen).into_iter();
        imports.find(|import| import.may_be_of(chosen.openshift_id.as_deref()))
    }

    /// Returns an older backup that a `running` member continues, if the chosen data are from another
    /// etcd cluster: a copy, or a restore that was undone.
    #[must_use]
    pub fn continued_instead(
        &self,
        chosen: &Backup,
        scope: BackupScope<'_>,
        running: &[(ClusterId, u64)],
    ) -> Option<&'a Backup> {
        let is_continued = |backup: &&Backup| {
            running.iter().any(|(id, now)| *id == backup.cluster_id && *now >= backup.revision)
        };
        let continued = self.candidates(scope).into_iter().find(is_continued);
        continued.filter(|older| older.cluster_id != chosen.cluster_id && older.time <= chosen.time)
    }

    /// Returns the newest backup from before an open loss, with which a salvage compares the members.
    #[must_use]
    pub fn good_backup(&self, scope: BackupScope<'_>) -> Option<&'a Backup> {
        self.candidates(scope).into_iter().find(|backup| backup.open_loss().is_none())
    }

    /// Returns the flawed entries that may be newer than the chosen backup, or all without a backup.
    #[must_use]
    pub fn in_doubt(&self, chosen: Option<&Backup>) -> Vec<&Flawed> {
        let flawed = self.catalog.flawed.iter();
        flawed.filter(|entry| chosen.is_none_or(|chosen| entry.may_be_newer_than(chosen))).collect()
    }

    /// Returns `true` if a member may have only the data from after an open loss, so that its revision
    /// proves no newer data. A member that is down tells no cluster id.
    #[must_use]
    pub fn may_follow_loss(&self, cluster_id: Option<ClusterId>, revision: u64) -> bool {
        self.catalog.taken().next().is_some_and(|newest| {
            newest.loss_explains(cluster_id.unwrap_or(newest.cluster_id), revision)
        })
    }

    /// Returns the recordings.
    #[must_use]
    pub fn recorded(&self, cluster: &str) -> Recorded {
        self.catalog.recorded(cluster)
    }

    /// Returns the highest revision that a backup, a recording or a restored cluster has had.
    #[must_use]
    pub fn highest_revision(&self) -> u64 {
        self.catalog.highest_revision()
    }

    /// Returns what a choice leaves out, or cannot prove. `moment` is `None` for a named backup.
    #[must_use]
    pub fn warnings(&self, chosen: &Backup, moment: Option<Moment>) -> Vec<DataWarning> {
        let chosen = Backup { revision: chosen.revision.max(EMPTY), ..chosen.clone() };
        let target = moment.and_then(RestoreTarget::of).map(|it| it.begun_anew(self.is_anew));
        let mut warnings = self.catalog.warnings(&chosen, target);
        for import in self.catalog.later_imports(&chosen) {
            warnings.push(DataWarning::OtherData {
                holder: import.id().to_owned(),
                revision: import.revision,
                cause: Divergence::Unproved,
            });
        }
        warnings
    }

    /// Returns the backups in the scope, the newest first, without those that the last restore has discarded.
    fn candidates(&self, scope: BackupScope<'_>) -> Vec<&'a Backup> {
        // A fold has a moment that somebody has chosen.
        let counts =
            |backup: &&Backup| backup.folded.is_none() && !backup.is_of_copy() && scope.has(backup);
        let mut backups: Vec<_> = self.listed.iter().filter(counts).collect();
        let discarded = self.count_discarded(&backups).unwrap_or(0);
        backups.split_off(discarded)
    }

    /// A restored cluster has the data of its restore until its first backup. Returns `None` if no
    /// older backup among these stands for the restored data.
    fn count_discarded(&self, backups: &[&Backup]) -> Option<usize> {
        let run = self.catalog.restores.first()?;
        if run.precedes(backups.first()?) {
            return None;
        }
        let latest = self.catalog.restore_point(RestoreTarget::LATEST).ok()??;
        let source = latest.is_earlier.then_some(latest.backup)?;
        backups.iter().position(|backup| {
            backup.id() == source.id() || source.has_time() && backup.time <= source.time
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::backup::history::retention::tests::backup;

    /// Takes cluster ids and revisions, the newest first.
    fn backups(states: &[(u64, u64)]) -> Vec<Backup> {
        let of = |(hours, &(id, revision))| Backup { revision, ..backup(hours, id, true) };
        (0..).zip(states).map(of).collect()
    }

    /// Returns the revision of the default, or `Err` for a refusal.
    fn default_of(
        backups: &[Backup],
        openshift_id: Option<&str>,
        running: &[(ClusterId, u64)],
    ) -> Result<Option<u64>, ()> {
        let history = BackupHistory::new(&HistoryRecords::default(), backups, &[]);
        let scope = BackupScope { openshift_id, needs_attachment: false };
        match history.latest(scope).map_err(drop)? {
            Some(Latest::Backup(chosen)) => match history.continued_instead(chosen, scope, running)
            {
                Some(_) => Err(()),
                None => Ok(Some(chosen.revision)),
            },
            Some(Latest::Fold(_)) => panic!("nothing is recorded"),
            None => Ok(None),
        }
    }

    #[test]
    fn the_backup_of_an_emptied_etcd_is_not_restored_by_default() {
        assert_eq!(default_of(&[], None, &[]), Ok(None));
        assert_eq!(default_of(&backups(&[(1, 9), (1, 9), (1, 3)]), None, &[]), Ok(Some(9)));
        assert_eq!(default_of(&backups(&[(1, 4), (1, 3), (1, 9)]), None, &[]), Err(()));
        let mut reborn = backups(&[(1, 9), (1, 4)]);
        (reborn[0].born, reborn[1].born) = (Some(6), Some(3));
        assert_eq!(default_of(&reborn, None, &[]), Err(()));
    }

    #[test]
    fn a_backup_of_data_that_the_cluster_has_left_is_not_restored_by_default() {
        assert_eq!(default_of(&backups(&[(1, 9), (2, 1_000), (1, 9)]), None, &[]), Err(()));
        // After an undo, the members have the first data again. An emptied member has their id, too.
        for (id, revision, is_refused) in [(1, 12, true), (1, 1, false), (2, 1_001, false)] {
            let running = [(ClusterId::new(id), revision)];
            let chosen = default_of(&backups(&[(2, 1_000), (1, 9)]), None, &running);
            assert_eq!(chosen.is_err(), is_refused);
        }
    }

    #[test]
    fn the_running_original_is_named_beside_the_newer_backup_of_its_copy() {
        let stored = backups(&[(2, 12), (1, 9)]);
        let history = BackupHistory::new(&HistoryRecords::default(), &stored, &[]);
        let instead = |chosen: usize, id, revision| {
            let running = [(ClusterId::new(id), revision)];
            history.continued_instead(&stored[chosen], BackupScope::default(), &running)
        };
        assert_eq!(instead(0, 1, 10), Some(&stored[1]));
        assert_eq!(instead(0, 2, 12), None);
        assert_eq!(instead(1, 2, 12), None);
    }

    #[test]
    fn the_backup_of_another_cluster_of_that_name_is_not_restored_by_default() {
        for (states, revision) in [
            (&[(Some("theirs"), 9), (Some("ours"), 5), (Some("theirs"), 8)][..], Some(5)),
            (&[(Some("theirs"), 9)], None),
            (&[(None, 6), (Some("ours"), 5)], Some(5)),
        ] {
            let mut stored = backups(&states.iter().map(|it| (1, it.1)).collect::<Vec<_>>());
            for (backup, (id, _)) in stored.iter_mut().zip(states) {
                backup.openshift_id = id.map(str::to_owned);
            }
            assert_eq!(default_of(&stored, Some("ours"), &[]), Ok(revision));
        }
    }

    #[test]
    fn a_member_that_is_down_may_follow_a_loss_too() {
        let stored = backups(&[(1, 90), (1, 2), (1, 50)]);
        let history = BackupHistory::new(&HistoryRecords::default(), &stored, &[]);
        assert!(history.may_follow_loss(None, 95));
        assert!(!history.may_follow_loss(None, 60));
        assert!(!history.may_follow_loss(Some(ClusterId::new(2)), 95));
    }
}
