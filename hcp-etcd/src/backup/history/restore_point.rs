//! [`RestorePoint`]: the data that `latest` and `last-good` mean.

use std::time::Duration;

use jiff::Timestamp;

use super::catalog::{BackupCatalog, RecordedRange};
use crate::backup::formats::run::Run;
use crate::backup::{Backup, Loss, MassDeletion, Moment};
use crate::time::after;

/// A restore can count as a mistake until the store has data from this long after it.
const REVOCABLE: Duration = Duration::from_secs(24 * 60 * 60);

/// The data that a caller wants who names no backup, time or revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) struct RestoreTarget {
    /// Goes back behind an open loss or mass deletion.
    pub(in crate::backup) last_good: bool,
    /// Goes back behind the last restore, if that has left out good data.
    pub(in crate::backup) revokes: bool,
}

/// A state that the store has.
#[derive(Clone)]
pub(in crate::backup) struct RestorePoint<'a> {
    /// The backup with this state, or the last backup before it.
    pub(in crate::backup) backup: &'a Backup,
    /// The recording that leads from the backup to this state.
    pub(in crate::backup) recorded_range: Option<RecordedRange<'a>>,
    pub(in crate::backup) revision: u64,
    /// `true` if later stored data were passed over on purpose.
    pub(in crate::backup) is_earlier: bool,
}

/// The part of a history up to some event. Both lists have the newest first.
#[derive(Clone, Copy)]
struct Prefix<'a, 'l> {
    catalog: &'a BackupCatalog,
    backups: &'l [&'a Backup],
    restores: &'a [Run],
}

impl RestoreTarget {
    pub(in crate::backup) const LATEST: Self = Self { last_good: false, revokes: false };
    pub(in crate::backup) const LAST_GOOD: Self = Self { last_good: true, revokes: false };
    pub(super) const BEFORE_MISTAKE: Self = Self { last_good: true, revokes: true };

    pub(in crate::backup) const fn of(moment: Moment) -> Option<Self> {
        match moment {
            Moment::Latest => Some(Self::LATEST),
            Moment::LastGood => Some(Self::LAST_GOOD),
            Moment::Time(_) | Moment::Revision(_) => None,
        }
    }

    /// A new restore of `last-good` also goes back behind a restore that was a mistake.
    pub(in crate::backup) const fn begun_anew(self, is_anew: bool) -> Self {
        Self { revokes: self.revokes || is_anew && self.last_good, ..self }
    }
}

impl<'a> RestorePoint<'a> {
    pub(super) const fn at(backup: &'a Backup) -> Self {
        Self { backup, recorded_range: None, revision: backup.revision, is_earlier: false }
    }

    /// Returns the time of the backup, or the end of the recording.
    pub(super) fn time(&self) -> Timestamp {
        let until = self.recorded_range.as_ref().map(|recorded_range| recorded_range.span.until);
        until.map_or(self.backup.time, |until| until.max(self.backup.time))
    }

    fn earlier(self) -> Self {
        Self { is_earlier: true, ..self }
    }
}

impl BackupCatalog {
    /// Returns the state for this aim, or `None` if no backup was taken and nothing was restored.
    /// Fails for the latest state while a loss is open.
    pub(in crate::backup) fn restore_point(
        &self,
        restore_target: RestoreTarget,
    ) -> Result<Option<RestorePoint<'_>>, &Loss> {
        Prefix { catalog: self, backups: &self.in_order(), restores: &self.restores }
            .restore_point(restore_target)
    }

    /// Returns the last state before an open loss, even if that state follows a mass deletion.
    pub(super) fn before_loss(&self) -> Option<RestorePoint<'_>> {
        let all = Prefix { catalog: self, backups: &self.in_order(), restores: &self.restores };
        all.open_loss()?;
        all.without_loss().newest().map(RestorePoint::earlier)
    }

    /// Returns the highest revision that a backup, a recording or a restored cluster has had.
    pub(in crate::backup) fn highest_revision(&self) -> u64 {
        let backups = self.backups.iter().map(|backup| backup.revision);
        let recorded = self
            .recorded_ranges()
            .into_iter()
            .map(|recorded_range| recorded_range.span.last_revision);
        backups.chain(recorded).chain(self.restores.iter().map(Run::revision)).max().unwrap_or(0)
    }

    /// Returns the backups that were taken of a running etcd, the newest first.
    pub(in crate::backup) fn in_order(&self) -> Vec<&Backup> {
        let mut backups: Vec<_> = self.taken().collect();
        backups.sort_by_key(|backup| self.is_misdated(backup));
        backups
    }

    /// Returns the data that a restore has used, if the store still has them.
    pub(super) fn source_of(&self, run: &Run) -> Option<RestorePoint<'_>> {
        let Some(recipe) = &run.recipe else {
            return self.backup(&run.backup).map(RestorePoint::at);
        };
        let Some(recorded_range) = self.recorded_range_of(recipe) else {
            return self.unchanged_base_of(recipe).map(RestorePoint::at);
        };
        let backup = self
            .bases(recorded_range.chain)
            .into_iter()
            .rfind(|base| base.revision <= recipe.revision)?;
        Some(RestorePoint {
            backup,
            recorded_range: Some(recorded_range),
            revision: recipe.revision,
            is_earlier: true,
        })
    }

    /// Returns the last stored state that may be from before a mass deletion. Its fold shows the exact revision.
    pub(in crate::backup) fn before_deletion(
        &self,
        deletion: &MassDeletion,
    ) -> Option<RestorePoint<'_>> {
        let good = self.backup(&deletion.last_good)?;
        let restore = self
            .restores
            .iter()
            .find(|run| (good.revision + 1..=deletion.revision).contains(&run.revision()));
        let restored = restore.and_then(|run| self.source_of(run)).map(RestorePoint::earlier);
        restored.or_else(|| Some(self.recorded_after(good, deletion.last_candidate)))
    }

    /// Returns the state before a mass deletion that only the fold of `restore_point` has shown, if
    /// the target asks for it.
    pub(in crate::backup) fn before_recorded_deletion(
        &self,
        restore_target: RestoreTarget,
        restore_point: &RestorePoint<'_>,
        fold: &Backup,
    ) -> Option<RestorePoint<'_>> {
        let is_wanted = restore_target.last_good && restore_point.backup.open_deletion().is_none();
        self.before_deletion(self.unaccepted_deletion(fold).filter(|_| is_wanted)?)
    }

    /// Returns a backup with its recorded changes, up to the revision `last`.
    pub(super) fn recorded_after<'a>(&'a self, backup: &'a Backup, last: u64) -> RestorePoint<'a> {
        let recorded_range = self.recorded_ranges().into_iter().find(|recorded_range| {
            self.is_base(backup, recorded_range.chain)
                && (recorded_range.span.first_revision..recorded_range.span.last_revision.min(last))
                    .contains(&backup.revision)
        });
        let revision =
            recorded_range.as_ref().map_or(backup.revision, |it| it.span.last_revision.min(last));
        RestorePoint { backup, recorded_range, revision, is_earlier: true }
    }
}

impl<'a> Prefix<'a, '_> {
    fn restore_point(
        self,
        restore_target: RestoreTarget,
    ) -> Result<Option<RestorePoint<'a>>, &'a Loss> {
        match self.before_mistake(restore_target) {
            Some(restore_point) => Ok(Some(restore_point.earlier())),
            None => self.point_of_last_restore(restore_target),
        }
    }

    /// Returns the state for this aim, without going back behind a restore.
    fn point_of_last_restore(
        self,
        restore_target: RestoreTarget,
    ) -> Result<Option<RestorePoint<'a>>, &'a Loss> {
        let mut newest = self.without_loss().newest();
        if let Some(loss) = self.open_loss() {
            newest = Some(newest.filter(|_| restore_target.last_good).ok_or(loss)?.earlier());
        }
        let deletion = newest
            .as_ref()
            .and_then(|restore_point| restore_point.backup.open_deletion())
            .filter(|_| restore_target.last_good);
        Ok(deletion.and_then(|deletion| self.catalog.before_deletion(deletion)).or(newest))
    }

    /// Returns the loss of the newest backup, unless a restore or a good recording has followed.
    fn open_loss(self) -> Option<&'a Loss> {
        let newest = self.backups.first()?;
        let loss = newest.open_loss()?;
        let is_restored = self.restores.first().is_some_and(|run| !run.precedes(newest));
        let is_back = self
            .without_loss()
            .tip()
            .and_then(|tip| tip.recorded_range)
            .is_some_and(|recorded_range| !self.catalog.is_after(newest, recorded_range.chain));
        (!is_restored && !is_back).then_some(loss)
    }

    fn without_loss(self) -> Self {
        let marked = self.backups.iter().take_while(|backup| backup.open_loss().is_some()).count();
        Self { backups: &self.backups[marked..], ..self }
    }

    /// A restored cluster has the data of its restore until its first backup.
    fn newest(self) -> Option<RestorePoint<'a>> {
        let tip = self.tip();
        let is_newest = |run: &&Run| {
            tip.as_ref().is_none_or(|tip| {
                !run.precedes(tip.backup) && (tip.time() <= run.time() || run.is_beside(tip.backup))
            })
        };
        let restored =
            self.restores.first().filter(is_newest).and_then(|run| self.catalog.source_of(run));
        restored.map(RestorePoint::earlier).or(tip)
    }

    /// Returns the newest backup, or the end of a recording that has later changes.
    fn tip(self) -> Option<RestorePoint<'a>> {
        let catalog = self.catalog;
        let backup = *self.backups.first()?;
        let is_included = |recorded_range: &RecordedRange<'_>| {
            self.backups.iter().any(|it| std::ptr::eq(*it, recorded_range.base))
        };
        let recorded_range = catalog.recorded_ranges().into_iter().find(is_included).filter(
            |RecordedRange { chain, span, .. }| {
                if catalog.is_base(backup, chain) {
                    span.last_revision + u64::from(span.breaks_off) > backup.revision
                } else {
                    !catalog.is_after(backup, chain)
                }
            },
        );
        let revision = recorded_range
            .as_ref()
            .map_or(backup.revision, |recorded_range| recorded_range.span.last_revision);
        Some(RestorePoint { backup, recorded_range, revision, is_earlier: false })
    }

    /// Returns the good data that the last restore has left out, if the aim asks for them.
    fn before_mistake(self, restore_target: RestoreTarget) -> Option<RestorePoint<'a>> {
        let (run, restores) = self.restores.split_first()?;
        let later = self.backups.iter().take_while(|backup| run.precedes(backup)).count();
        let before = Self { backups: &self.backups[later..], restores, ..self };
        let tip = self.tip()?;
        let has_writes = self.has_writes_since_restore();
        let is_wanted = if restore_target.last_good {
            // A restore of too old data has not repaired the loss.
            restore_target.revokes || before.open_loss().is_some() && !has_writes
        } else {
            restore_target.revokes && !has_writes
        };
        let has_later_deletion =
            tip.backup.open_deletion().is_some_and(|it| it.revision >= run.revision());
        // An accepted loss has ended the restored branch, too.
        let has_later_loss =
            self.open_loss().is_some() || tip.backup.loss.is_some() && run.precedes(tip.backup);
        // Only a fold shows a recorded mass deletion, so the writes after `last-good` can look good here.
        if !is_wanted
            || run.is_of_last_good()
            || has_later_loss
            || has_later_deletion
            || tip.time() > after(run.time(), REVOCABLE)
        {
            return None;
        }
        let source = self.catalog.source_of(run)?;
        let good = match before.before_mistake(RestoreTarget::BEFORE_MISTAKE) {
            // This restore has corrected a mistake, or a person has tried several backups in a row.
            Some(good)
                if good.revision == source.revision || !before.has_writes_since_restore() =>
            {
                good
            }
            _ => before.point_of_last_restore(RestoreTarget::LAST_GOOD).ok()??,
        };
        (source.backup.open_loss().is_some() || source.revision < good.revision).then_some(good)
    }

    fn has_writes_since_restore(self) -> bool {
        self.tip()
            .zip(self.restores.first())
            .is_some_and(|(tip, run)| tip.revision > run.revision())
    }
}
