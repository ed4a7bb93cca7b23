//! Names what a choice of data leaves out, or cannot prove.

use super::catalog::{BackupCatalog, EMPTY};
use super::restore_point::{RestorePoint, RestoreTarget};
use crate::backup::formats::ancestry::Cause;
use crate::backup::{Backup, DataWarning, Moment};

impl BackupCatalog {
    /// Returns the warnings about a backup or a fold. `restore_target` is `None` if a person has named these data.
    pub(in crate::backup) fn warnings(
        &self,
        chosen: &Backup,
        restore_target: Option<RestoreTarget>,
    ) -> Vec<DataWarning> {
        let mut warnings = Vec::from_iter(self.later_data(chosen));
        warnings.extend(self.unproved(chosen));
        if self.backup(chosen.id()).is_some_and(Backup::is_of_copy) {
            warnings.push(DataWarning::OfCopy);
        }
        let Some(restore_target) = restore_target else { return warnings };
        warnings.extend(self.living_copies());
        for orphan in self.orphan_snapshots.iter().filter(|it| it.may_be_newer_than(chosen)) {
            warnings.push(DataWarning::LaterSnapshot { snapshot: orphan.clone() });
        }
        if let Some(restore_point) = self.before_loss()
            && restore_point.revision > chosen.revision
            && self.restores.first().is_none_or(|run| run.precedes(restore_point.backup))
        {
            warnings.push(DataWarning::BeforeDeletion {
                backup: restore_point.backup.id().to_owned(),
                time: restore_point.recorded_range.as_ref().map(|_| restore_point.time()),
            });
        }
        let newest = self.in_order().first().copied();
        let good_revision = newest.filter(|_| restore_target.last_good).and_then(|newest| {
            let of_loss = newest.open_loss().map(|loss| loss.revision);
            of_loss.or_else(|| Some(newest.open_deletion()?.revision))
        });
        let is_missing = |good: &u64| {
            *good > chosen.revision
                && !self
                    .recorded_ranges()
                    .iter()
                    .any(|it| it.base.open_loss().is_none() && it.has_revision(*good))
                && !self.taken().any(|it| it.open_loss().is_none() && it.revision == *good)
        };
        warnings.extend(
            good_revision
                .filter(is_missing)
                .map(|revision| DataWarning::LastGoodNotStored { revision }),
        );
        if let Some(run) = self.restores.first() {
            let began = run.began;
            let is_left = |revision: &u64| {
                *revision != chosen.revision
                    && *revision < run.revision()
                    && self.source_of(run).is_some_and(|source| source.revision < *revision)
            };
            let before = self
                .restore_point(RestoreTarget::BEFORE_MISTAKE)
                .ok()
                .flatten()
                .filter(|restore_point| restore_point.time() <= run.time());
            warnings.extend(
                before
                    .map(|restore_point| restore_point.revision)
                    .filter(is_left)
                    .map(|revision| DataWarning::LeftByRestore { began, revision }),
            );
            if !run.precedes(chosen) && self.source_of(run).is_none() {
                warnings.push(DataWarning::RestoredDataGone { began });
            }
        }
        warnings
    }

    fn unproved(&self, chosen: &Backup) -> Option<DataWarning> {
        // A saved survivor has no branch of its own, and inherits the doubt about the backup before it.
        let placed = match chosen.imported.as_ref().filter(|_| chosen.sample().is_none()) {
            Some(imported) => self
                .in_order()
                .into_iter()
                .find(|it| it.time < imported.at)
                .filter(|it| it.revision <= chosen.revision)?,
            None => chosen,
        };
        let fork = placed.fork().filter(|fork| {
            fork.cause == Cause::Unproved
                && self.acceptance.is_none_or(|accepted| fork.time >= accepted.until)
        })?;
        let recorded = self.backup(&fork.after).and_then(|older| self.end_of_recording(older));
        Some(DataWarning::Unproved { backup: fork.after.clone(), recorded })
    }

    /// Returns the last recorded moment that continues this backup.
    fn end_of_recording(&self, backup: &Backup) -> Option<Moment> {
        let range = self.recorded_ranges().into_iter().find(|range| {
            range.span.last_revision > backup.revision && self.is_base(backup, range.chain)
        })?;
        let revision = range.span.last_revision;
        self.moment_of(&RestorePoint {
            recorded_range: Some(range),
            revision,
            ..RestorePoint::at(backup)
        })
    }

    fn later_data(&self, chosen: &Backup) -> Option<DataWarning> {
        let backups = self.taken().map(|backup| (backup.time, backup.revision, backup));
        let spans = self
            .recorded_ranges()
            .into_iter()
            .map(|it| (it.span.until, it.span.last_revision, it.base));
        // A saved survivor has no time, and belongs to the history since its restore.
        let survivors = self.restores.iter().filter_map(|run| {
            let source = self.backup(&run.backup).filter(|source| source.imported.is_some())?;
            Some((run.time(), source.revision, source))
        });
        let later = backups.chain(spans).chain(survivors).filter(|(time, revision, base)| {
            let is_other_branch = base.loss != chosen.loss && *revision > EMPTY;
            let is_later =
                *time >= chosen.time || base.fork() == chosen.fork() && chosen.sample().is_some();
            is_later
                && (*revision > chosen.revision.max(EMPTY)
                    || is_other_branch && base.time > chosen.time)
        });
        // Good writes that the chosen data lack matter more than the writes of an emptied etcd.
        let is_after_loss = |base: &Backup| base.open_loss().is_some() && base.loss != chosen.loss;
        let (time, revision, base) =
            later.max_by_key(|(time, revision, base)| (!is_after_loss(base), *time, *revision))?;
        Some(DataWarning::LaterData { time, revision, is_after_loss: is_after_loss(base) })
    }
}
