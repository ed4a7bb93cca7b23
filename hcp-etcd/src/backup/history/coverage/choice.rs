//! Chooses the span of a moment. Never chooses an earlier or another state in silence.

use std::cmp::Ordering;

use jiff::Timestamp;

use super::{Coverage, Stretch};
use crate::backup::formats::chain::{Chain, ChainId};
use crate::backup::formats::error::not_recorded;
use crate::backup::history::timeline::{Cause, Doubt};
use crate::backup::{Backup, BackupError, Loss, Moment, Span, Unusable};

impl Coverage {
    /// Returns the span that has a moment.
    pub(in crate::backup) fn find(&self, moment: Moment) -> Result<Stretch<'_>, BackupError> {
        let found = self.find_stretch(moment);
        let is_good = found.as_ref().is_ok_and(|found| found.base.open_loss().is_none());
        match self.open_loss().filter(|_| moment == Moment::Latest && !is_good) {
            Some(loss) => Err(not_recorded(loss.to_string(), None)),
            None => found,
        }
    }

    fn find_stretch(&self, moment: Moment) -> Result<Stretch<'_>, BackupError> {
        let has = |stretch: &Stretch<'_>| match moment {
            Moment::Latest | Moment::LastGood => true,
            Moment::Time(time) => has_time(&stretch.span, time),
            Moment::Revision(revision) => stretch.has_revision(revision),
        };

        let found = self.stretches().into_iter().find(has).ok_or_else(|| self.no_span(moment))?;
        let lost_step = self.unknown.iter().find(|file| matches!(file, Unusable::Unreadable(_)));
        match (moment, lost_step) {
            (Moment::Time(_), None) => {}
            (Moment::Time(_), Some(file)) => return Err(not_recorded(file.to_string(), None)),
            (Moment::Revision(_), _) => self.check_no_loss(&found)?,
            (Moment::Latest | Moment::LastGood, _) => {
                self.check_end(&found)?;
                self.check_no_newer_backup(&found)?;
                self.check_no_loss(&found)?;
            }
        }
        Ok(found)
    }

    fn open_loss(&self) -> Option<&Loss> {
        self.taken().next()?.open_loss()
    }

    /// Leaves out everything from after the loss, if the moment asks for that.
    pub(in crate::backup) fn for_moment(mut self, moment: Moment) -> Self {
        if moment == Moment::LastGood
            && let Some(loss) = self.open_loss().cloned()
        {
            let is_later =
                |backup: &Backup| backup.time > loss.time && backup.open_loss().is_some();
            let first =
                self.taken().filter(|it| is_later(it)).map(|it| ChainId::of(it).began).min();
            self.chains.retain(|chain| first.is_none_or(|first| chain.id.began < first));
            self.backups.retain(|backup| !is_later(backup));
        }
        self
    }

    /// Returns the doubt about a time that needs no look into the segments.
    pub(in crate::backup) fn doubt_at(&self, time: Timestamp) -> Option<Doubt> {
        let mut repeated = self.steps.iter().flat_map(|step| &step.repeated);
        if let Some(times) = repeated.find(|times| times.contains(&time)) {
            return Some(Doubt::repeated(times));
        }
        let all = self.stretches();
        let spans = || all.iter().map(|stretch| &stretch.span);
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
        match self.stretches().into_iter().map(|stretch| stretch.span).find(is_earlier) {
            Some(span) => not_recorded(
                format!("{moment} is not recorded; the span before it is {span}"),
                Some(span.last_revision),
            ),
            None => not_recorded(
                format!("{moment} is not recorded; list the spans and the backups"),
                None,
            ),
        }
    }

    /// Fails if files that cannot be used may have later revisions.
    pub(in crate::backup) fn check_end(&self, found: &Stretch<'_>) -> Result<(), BackupError> {
        let end = found.span.last_revision;
        let is_later =
            |chain: &&Chain| chain.until() > Some(found.span.until) && !self.is_superseded(chain);
        let problem = if found.span.breaks_off {
            format!("the segment with revision {} is missing", end + 1)
        } else if let Some(file) = self.unknown.first() {
            file.to_string()
        } else if let Some(chain) = self.orphans().find(is_later) {
            Unusable::NoBackup(chain.id.directory(&found.base.cluster).to_string()).to_string()
        } else {
            return Ok(());
        };
        Err(not_recorded(problem, Some(end)))
    }

    fn check_no_newer_backup(&self, found: &Stretch<'_>) -> Result<(), BackupError> {
        let Span { until, last_revision: end, .. } = found.span;
        let is_newer = |backup: &&Backup| {
            self.stepped_order(backup, found.chain).map_or(backup.time > until, Ordering::is_gt)
                && (backup.revision != end || ChainId::of(backup).owner != found.chain.id.owner)
        };
        let is_misdated =
            |backup: &&Backup| self.steps.iter().any(|step| step.follows_backup(backup));
        let Some(newer) = self.taken().filter(is_newer).min_by_key(is_misdated) else {
            return Ok(());
        };
        let id = newer.id();
        Err(if newer.cluster_id == found.base.cluster_id && newer.revision < end {
            let problem =
                format!("etcd has lost data after {until:.3}, and the backup {id} lacks them");
            not_recorded(problem, Some(end))
        } else {
            not_recorded(
                format!(
                    "the backup {id} is newer than all that is recorded; choose that backup by its id"
                ),
                None,
            )
        })
    }

    /// After a loss, one revision stands for two states, and the newest may be an empty etcd.
    fn check_no_loss(&self, found: &Stretch<'_>) -> Result<(), BackupError> {
        let Stretch { base, chain, .. } = *found;
        let is_accepted = |time| self.acceptance.is_some_and(|accepted| time < accepted.until);
        let fuller_span = self.stretches().into_iter().find(|other| {
            let is_earlier = self.has_step_between(other.chain, chain)
                || other.span.until < base.time && !self.has_step_between(chain, other.chain);
            is_earlier
                && !is_accepted(other.span.until)
                && other.base.cluster_id == base.cluster_id
                && other.span.last_revision > base.revision
        });
        let fuller_backup = self.taken().find(|other| {
            self.stepped_order(other, chain).map_or(other.time < base.time, Ordering::is_lt)
                && !is_accepted(other.time)
                && other.cluster_id == base.cluster_id
                && other.revision > base.revision
        });
        let of_backup = fuller_backup.map(|backup| backup.time);
        let Some(time) = fuller_span.map(|other| other.span.until).or(of_backup) else {
            return Ok(());
        };
        let problem = format!(
            "etcd has lost data after {time:.3}, so its revisions have begun again; choose a time instead of a revision"
        );
        Err(not_recorded(problem, None))
    }
}

fn has_time(span: &Span, time: Timestamp) -> bool {
    span.from.as_millisecond() <= time.as_millisecond() && time <= span.until
}
