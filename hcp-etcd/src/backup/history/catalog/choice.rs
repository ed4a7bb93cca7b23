//! Chooses the span of a moment. Never chooses an earlier or another state in silence.

use std::cmp::Ordering;

use jiff::Timestamp;

use super::{BackupCatalog, RecordedRange};
use crate::backup::formats::chain::{Chain, ChainId};
use crate::backup::formats::error::not_recorded;
use crate::backup::history::restore_point::{RestorePoint, RestoreTarget};
use crate::backup::history::timeline::{Cause, Doubt};
use crate::backup::{Backup, BackupError, Flawed, Loss, Moment, Span, Unusable};

impl BackupCatalog {
    /// Returns the data of a restore, or `None` if the store has no backup. Fails if they are in doubt.
    /// A recording can have a mass deletion, so pass the opened data to `check_deletion`.
    pub(in crate::backup) fn choose(
        &self,
        restore_target: RestoreTarget,
    ) -> Result<Option<RestorePoint<'_>>, BackupError> {
        self.check_copies()?;
        let restore_point = self.restore_point(restore_target);
        // The time of an imported backup comes from the user.
        let import = self.backups.first().filter(|first| {
            first.imported.is_some()
                && restore_point.as_ref().ok().and_then(Option::as_ref).is_none_or(
                    |restore_point| {
                        restore_point.time() < first.time
                            && self.restores.first().is_none_or(|run| run.time() < first.time)
                    },
                )
        });
        if let (Some(import), Ok(Some(taken))) = (import, &restore_point) {
            self.check_import(import, taken)?;
        }
        let restore_point =
            import.map_or(restore_point, |import| Ok(Some(RestorePoint::at(import))));
        let newest = match &restore_point {
            Ok(Some(restore_point))
                if restore_point.backup.imported.is_none() && self.restores.is_empty() =>
            {
                Some(restore_point.backup)
            }
            _ => self.backups.first(),
        };
        if let Some(entry) =
            self.flawed.iter().find(|entry| newest.is_none_or(|it| entry.may_be_newer_than(it)))
        {
            let recorded = restore_point.ok().flatten().and_then(|it| self.moment_of(&it));
            return Err(BackupError::NewestInDoubt(Box::new(Flawed { recorded, ..entry.clone() })));
        }
        let restore_point =
            restore_point.map_err(|loss| BackupError::DataLost(Box::new(self.explained(loss))))?;
        restore_point.iter().try_for_each(|restore_point| self.check_end(restore_point))?;
        Ok(restore_point)
    }

    /// Adds a mass deletion before the loss, and the exact name of the data between both events.
    fn explained(&self, loss: &Loss) -> Loss {
        let Some(restore_point) = self.before_loss() else { return loss.clone() };
        loss.with_deletion_in(restore_point.backup, self.moment_of(&restore_point))
    }

    /// Returns the span that has a moment. For `latest` and `last-good`, the span ends with that moment.
    pub(in crate::backup) fn find(&self, moment: Moment) -> Result<RecordedRange<'_>, BackupError> {
        let mut recorded_ranges = self.recorded_ranges().into_iter();
        match moment {
            Moment::Latest => self.find_restore_point(moment, RestoreTarget::LATEST),
            Moment::LastGood => self.find_restore_point(moment, RestoreTarget::LAST_GOOD),
            Moment::Time(time) => {
                let found = recorded_ranges
                    .find(|it| has_time(&it.span, time))
                    .ok_or_else(|| self.no_span(moment))?;
                let lost_step =
                    self.unknown.iter().find(|file| matches!(file, Unusable::Unreadable(_)));
                lost_step.map_or(Ok(found), |file| Err(not_recorded(file.to_string(), None)))
            }
            Moment::Revision(revision) => {
                let found = recorded_ranges
                    .find(|it| it.has_revision(revision))
                    .ok_or_else(|| self.no_span(moment))?;
                self.check_no_loss(&found).map(|()| found)
            }
        }
    }

    fn find_restore_point(
        &self,
        moment: Moment,
        restore_target: RestoreTarget,
    ) -> Result<RecordedRange<'_>, BackupError> {
        self.check_copies()?;
        let restore_point = self.restore_point(restore_target).map_err(|loss| {
            not_recorded(
                format!("{loss}; the newest backup lacks the lost data"),
                loss.is_recorded.then_some(loss.revision),
            )
        })?;
        let recorded_ranges = self.recorded_ranges();
        let restore_point = restore_point
            .filter(|_| !recorded_ranges.is_empty())
            .ok_or_else(|| self.no_span(moment))?;
        self.check_end(&restore_point)?;
        // A quiet etcd has the same state in a backup and at the end of its recording.
        let has_same_state = |recorded_range: &RecordedRange<'_>| {
            recorded_range.has_revision(restore_point.revision)
                && recorded_range.chain.id.owner == ChainId::of(restore_point.backup).owner
                && recorded_range.base.time <= restore_point.backup.time
                && restore_point.backup.cause_since(recorded_range.base).is_none()
        };
        let found = restore_point
            .recorded_range
            .clone()
            .or_else(|| recorded_ranges.into_iter().find(has_same_state));
        let mut found = found.ok_or_else(|| {
            let id = restore_point.backup.id();
            not_recorded(
                format!(
                    "the backup {id} is newer than all recorded changes, so there are no changes \
     to add to it; restore or read that backup directly, by its id"
                ),
                None,
            )
        })?;
        found.span.last_revision = restore_point.revision;
        Ok(found)
    }

    /// Returns the doubt about a time that needs no look into the segments.
    pub(in crate::backup) fn doubt_at(&self, time: Timestamp) -> Option<Doubt> {
        let mut repeated = self.steps.iter().flat_map(|step| &step.repeated);
        if let Some(times) = repeated.find(|times| times.contains(&time)) {
            return Some(Doubt::repeated(times));
        }
        let all = self.recorded_ranges();
        let spans = || all.iter().map(|recorded_range| &recorded_range.span);
        spans().all(|span| !has_time(span, time)).then(|| Doubt {
            cause: Cause::NoSpan,
            before: spans().map(|span| span.until).filter(|until| *until < time).max(),
            after: spans().map(|span| span.from).filter(|from| *from > time).min(),
        })
    }

    pub(in crate::backup) fn no_span(&self, moment: Moment) -> BackupError {
        let is_earlier = |span: &Span| match moment {
            Moment::Time(time) => span.until < time,
            Moment::Revision(revision) => span.last_revision < revision,
            Moment::Latest | Moment::LastGood => false,
        };
        let spans: Vec<_> = self.recorded_ranges().into_iter().map(|it| it.span).collect();
        if let Some(span) = spans.iter().find(|span| is_earlier(span)) {
            let problem = format!(
                "the requested restore point {moment} is not recorded; the last usable range of \
                 the continuous backup before that point was {span}"
            );
            let is_pending = !span.breaks_off && spans.iter().all(is_earlier);
            return not_recorded(problem, Some(span.last_revision)).pending(is_pending);
        }
        let Some(nearest) = self.nearest_backup(moment) else {
            let orphan = self.orphan_snapshots.first().cloned().map(Box::new);
            return BackupError::NoBackups { cluster: self.cluster.clone(), orphan };
        };
        let problem = format!(
            "the requested restore point {moment} is not recorded; the nearest backup is {}, with \
             revision {} from {:.0}",
            nearest.id().escape_debug(),
            nearest.revision,
            nearest.time
        );
        not_recorded(problem, None)
    }

    /// Returns the last backup up to a moment, or else the oldest backup.
    fn nearest_backup(&self, moment: Moment) -> Option<&Backup> {
        let is_earlier = |backup: &&Backup| match moment {
            Moment::Time(time) => backup.time <= time,
            Moment::Revision(revision) => backup.revision <= revision && backup.loss.is_none(),
            Moment::Latest | Moment::LastGood => backup.open_loss().is_none(),
        };
        self.taken().find(is_earlier).or_else(|| self.taken().last())
    }

    /// Fails if files that cannot be used may have later revisions.
    fn check_end(&self, restore_point: &RestorePoint<'_>) -> Result<(), BackupError> {
        let end = restore_point.revision;
        let is_later = |chain: &&Chain| {
            chain.until() > Some(restore_point.time())
                && !self.is_superseded(chain)
                && !restore_point.is_earlier
        };
        let breaks_off = restore_point
            .recorded_range
            .as_ref()
            .is_some_and(|it| it.span.breaks_off && it.span.last_revision == end);
        let problem = if breaks_off {
            format!("the segment (file of recorded changes) with revision {} is missing", end + 1)
        } else if let Some(file) = self.unknown.first() {
            file.to_string()
        } else if let Some(chain) = self.orphans().find(is_later) {
            Unusable::NoBackup(chain.id.directory(&restore_point.backup.cluster).to_string())
                .to_string()
        } else if let Some((path, written)) = &self.damaged_proof
            && *written > restore_point.time()
            && !restore_point.is_earlier
        {
            format!(
                "{path} is damaged, so nothing shows whether the newest recorded changes are missing"
            )
        } else {
            return Ok(self.check_last_proof(restore_point)?);
        };
        Err(not_recorded(problem, Some(end)))
    }

    /// After a loss, one revision stands for two states, and the newest may be an empty etcd.
    fn check_no_loss(&self, found: &RecordedRange<'_>) -> Result<(), BackupError> {
        let RecordedRange { base, chain, .. } = *found;
        let is_accepted = |time| self.acceptance.is_some_and(|accepted| time < accepted.until);
        let fuller_span = self.recorded_ranges().into_iter().find(|other| {
            let is_earlier = self.has_step_between(other.chain, chain)
                || other.span.until < base.time && !self.has_step_between(chain, other.chain);
            is_earlier
                && other.base.open_loss().is_none()
                && !is_accepted(other.span.until)
                && other.base.cluster_id == base.cluster_id
                && other.span.last_revision > base.revision
        });
        let fuller_backup = self.taken().find(|other| {
            self.stepped_order(other, chain).map_or(other.time < base.time, Ordering::is_lt)
                && other.open_loss().is_none()
                && !is_accepted(other.time)
                && other.cluster_id == base.cluster_id
                && other.revision > base.revision
        });
        let of_backup = fuller_backup.map(|backup| backup.time);
        let Some(time) = fuller_span.map(|other| other.span.until).or(of_backup) else {
            return Ok(());
        };
        let problem = format!(
            "etcd has lost data after {time:.3}, so its revisions have restarted from a lower number; choose a time instead of a revision"
        );
        Err(not_recorded(problem, None))
    }
}

fn has_time(span: &Span, time: Timestamp) -> bool {
    span.from.as_millisecond() <= time.as_millisecond() && time <= span.until
}
