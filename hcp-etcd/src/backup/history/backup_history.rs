//! [`BackupHistory`]: the answers that a hosted restore, a recovery and a salvage need.
//!
//! These choose among the backups alone, unless their caller names a moment.

use super::catalog::{BackupCatalog, EMPTY};
use super::restore_point::RestoreTarget;
use crate::backup::{
    Backup, DataWarning, Divergence, Flaw, Flawed, Loss, Moment, Recorded, RestoreRefusal,
};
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

/// The backups among which a default chooses.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::exhaustive_structs, reason = "only this workspace uses the type")]
pub struct BackupScope<'a> {
    /// Another management cluster may have a cluster of the same name in the store. While a cluster
    /// is being installed, and after etcd has lost its data, backups have no id.
    pub openshift_id: Option<&'a str>,
    /// Only whole backups count.
    pub needs_attachment: bool,
}

/// The reason why a person must name the backup.
#[derive(Debug)]
#[expect(clippy::exhaustive_enums, reason = "only this workspace uses the type")]
pub enum NoDefault<'a> {
    /// This version cannot read the manifest, which may be that of the newest backup.
    NewerFormat(&'a Flawed),
    /// The entry may be newer than the newest backup.
    InDoubt(&'a Flawed),
    /// The store cannot tell which of two clusters is the production.
    Branch(RestoreRefusal),
    /// etcd has lost data before the newest backup.
    LacksData {
        /// The description of a backup from before the loss.
        fuller: String,
        /// The newest backup.
        newest: &'a Backup,
    },
    /// etcd continues an older backup, as after the undo of a restore.
    Undone {
        /// The backup that a running member continues.
        older: &'a Backup,
        /// The newest backup.
        newest: &'a Backup,
    },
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

    /// Returns the newest backup of the data that `latest` means. `running` has the cluster id and
    /// the revision of each member that answers.
    ///
    /// # Errors
    /// [`NoDefault`] if only a person knows which data count.
    pub fn default_backup(
        &self,
        scope: BackupScope<'_>,
        running: &[(ClusterId, u64)],
    ) -> Result<Option<&Backup>, NoDefault<'_>> {
        let mut flawed = self.catalog.flawed.iter();
        if let Some(newer) = flawed.find(|entry| matches!(entry.flaw, Flaw::NewerFormat { .. })) {
            return Err(NoDefault::NewerFormat(newer));
        }
        self.catalog.check_copies().map_err(NoDefault::Branch)?;
        let backups = self.candidates(scope);
        let newest = backups.first().copied();
        if let Some(newest) = newest {
            if let Some(fuller) = fuller_than(newest, &backups) {
                return Err(NoDefault::LacksData { fuller, newest });
            }
            if let Some(older) = self.continued_instead(newest, scope, running) {
                return Err(NoDefault::Undone { older, newest });
            }
        }
        match self.in_doubt(newest).first() {
            Some(entry) => Err(NoDefault::InDoubt(entry)),
            None => Ok(newest),
        }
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
        let counts = |backup: &&Backup| {
            backup.folded.is_none()
                && !backup.is_of_copy()
                && (scope.openshift_id.is_none()
                    || backup.openshift_id.as_deref() == scope.openshift_id)
                && (backup.has_attachment() || !scope.needs_attachment)
        };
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

/// Describes a backup with data that the newest backup lacks. The source of a move, or a restore that
/// was undone, looks the same as a loss.
fn fuller_than(newest: &Backup, backups: &[&Backup]) -> Option<String> {
    let owned: Vec<_> = backups.iter().copied().cloned().collect();
    if let Some(loss) = Loss::among(&owned).filter(|_| newest.imported.is_none()) {
        let good =
            backups.iter().find(|backup| backup.id() == loss.last_good && backup.time <= loss.time);
        return Some(good.map_or(loss.last_good, ToString::to_string));
    }
    // An import belongs to no known history, so it is compared with the newest backup itself.
    let mut others =
        backups.iter().filter(|older| older.imported.is_some() || newest.imported.is_some());
    others.find(|older| newest.lacks_data_of(older)).map(ToString::to_string)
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
        let chosen = history.default_backup(scope, running).map_err(drop)?;
        Ok(chosen.map(|backup| backup.revision))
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
