//! [`Target`]: finds the chain and the revision of a moment, or the reason why they are in doubt.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use object_store::path::Path;

use super::BackupStore;
use crate::backup::formats::batch::Arrived;
use crate::backup::formats::chain::{Chain, ChainId, SegmentFile};
use crate::backup::formats::error::not_recorded;
use crate::backup::history::catalog::{BackupCatalog, RecordedRange};
use crate::backup::history::timeline::{self, Arrivals, Cause, Doubt};
use crate::backup::{Backup, BackupError, Moment};
use crate::clock::{Clock as _, SystemClock};

/// The time after which a recording that has not reached a moment counts as stopped.
const ARRIVAL: Duration = Duration::from_secs(120);
/// The number of doubtful intervals that the search for a proved time passes in one direction.
const MOST_DOUBTS: usize = 1000;

/// A revision of a chain, and the backups that a fold of it can use.
pub(super) struct Target<'a> {
    pub(super) chain: Cow<'a, Chain>,
    pub(super) revision: u64,
    /// The backups to build on, the best first.
    pub(super) bases: Vec<&'a Backup>,
    /// The ids of later backups that look like bases, but are from after a loss.
    pub(super) foreign: Vec<String>,
    /// The newest earlier backup with an attachment.
    pub(super) whole: Option<&'a Backup>,
}

/// A search for the revisions of times, which reads each file once.
struct Search<'s, 'a> {
    store: &'s BackupStore,
    catalog: &'a BackupCatalog,
    read: BTreeMap<Path, Vec<Arrivals>>,
}

impl<'a> Target<'a> {
    pub(super) fn new(
        catalog: &'a BackupCatalog,
        recorded_range: &RecordedRange<'a>,
        revision: u64,
    ) -> Self {
        let mut bases = catalog.bases(recorded_range.chain);
        bases.retain(|base| (recorded_range.base.revision..=revision).contains(&base.revision));
        bases.reverse();
        // After a gap, the chain begins with a backup of etcd alone.
        let whole = bases.iter().copied().find(|backup| backup.has_attachment());
        let whole = whole.or_else(|| catalog.whole_backup_for(recorded_range.base));
        let is_foreign = |backup: &&Backup| {
            backup.loss.is_some()
                && recorded_range.chain.has_base(backup)
                && !catalog.is_base(backup, recorded_range.chain)
                && bases
                    .first()
                    .is_some_and(|best| (best.revision..=revision).contains(&backup.revision))
        };
        let foreign =
            catalog.backups.iter().filter(is_foreign).map(|it| it.id().to_owned()).collect();
        Self { chain: Cow::Borrowed(recorded_range.chain), revision, bases, foreign, whole }
    }

    /// Returns the target without any change, which only gives a backup the objects of an earlier one.
    pub(super) fn of_backup(catalog: &'a BackupCatalog, backup: &'a Backup) -> Self {
        Self {
            chain: Cow::Owned(Chain::new(ChainId::of(backup), Vec::new())),
            revision: backup.revision,
            bases: vec![backup],
            foreign: Vec::new(),
            whole: catalog.whole_backup_for(backup),
        }
    }
}

impl BackupStore {
    pub(super) async fn listed_target<'a>(
        &self,
        catalog: &'a BackupCatalog,
        moment: Moment,
    ) -> Result<Target<'a>, BackupError> {
        let revision = match moment {
            Moment::Latest | Moment::LastGood => None,
            Moment::Revision(revision) => Some(revision),
            Moment::Time(time) => {
                let mut search = Search { store: self, catalog, read: BTreeMap::new() };
                match search.revision_at(time).await? {
                    Ok(revision) => Some(revision),
                    Err(doubt) => return Err(search.refusal(time, doubt).await),
                }
            }
        };
        let recorded_range = catalog.find(moment)?;
        self.check_no_rival(catalog, &recorded_range, moment).await?;
        Ok(Target::new(
            catalog,
            &recorded_range,
            revision.unwrap_or(recorded_range.span.last_revision),
        ))
    }

    /// Fails if the moment may mean another cluster that was recorded at the same time.
    pub(super) async fn check_no_rival(
        &self,
        catalog: &BackupCatalog,
        own: &RecordedRange<'_>,
        moment: Moment,
    ) -> Result<(), BackupError> {
        for other in catalog.recorded_ranges() {
            let has_same_ids = other.chain.id.owner == own.chain.id.owner;
            let may_be_meant = match moment {
                Moment::Latest | Moment::LastGood => true,
                Moment::Time(time) => other.span.from <= time,
                Moment::Revision(revision) => !has_same_ids || other.has_revision(revision),
            };
            if may_be_meant
                && catalog.are_simultaneous(own, &other)
                && !(has_same_ids && self.agree(own, &other).await?)
            {
                let folders =
                    [own, &other].map(|recorded_range| recorded_range.folder().to_string());
                return Err(BackupError::TwoClusters { folders });
            }
        }
        Ok(())
    }

    /// Returns `true` if two spans have the same last common revisions, as those of one etcd do.
    async fn agree(
        &self,
        a: &RecordedRange<'_>,
        b: &RecordedRange<'_>,
    ) -> Result<bool, BackupError> {
        let last = a.span.last_revision.min(b.span.last_revision);
        for (earlier, later) in [(a, b), (b, a)] {
            if later.span.first_revision == last {
                return Ok(Box::pin(self.open_base(later.base, earlier.chain)).await?.is_some());
            }
        }
        let of_a = self.revisions_up_to(&a.folder(), a.chain, last).await?;
        let of_b = self.revisions_up_to(&b.folder(), b.chain, last).await?;
        let mut common = of_a.iter().rev().zip(of_b.iter().rev());
        Ok(common.len() > 0 && common.all(|(a, b)| a.changes == b.changes))
    }

    /// Returns the segment with the revision `last`, up to there. It is empty if no file has that.
    pub(super) async fn revisions_up_to(
        &self,
        folder: &Path,
        chain: &Chain,
        last: u64,
    ) -> Result<Vec<Arrived>, BackupError> {
        let file = chain.files.iter().find(|file| (file.first..=file.last).contains(&last));
        let Some(path) = file.map(|file| folder.clone().join(file.name())) else {
            return Ok(Vec::new());
        };
        let (store, folder, bytes) =
            (self.clone(), folder.clone(), self.segment_bytes(&path).await?);
        self.blocking(move || {
            let mut rest = &bytes[..];
            loop {
                let segment = store.next_segment(&folder, &path, &mut rest)?;
                if segment.header.last >= last {
                    let mut revisions = store.open_segment(&path, &segment)?.revisions;
                    revisions.retain(|revision| revision.number <= last);
                    return Ok(revisions);
                }
            }
        })
        .await
    }
}

impl Search<'_, '_> {
    /// A backup can have writes from after its time. So only the segments decide about a time.
    async fn revision_at(&mut self, time: Timestamp) -> Result<Result<u64, Doubt>, BackupError> {
        if let Some(doubt) = self.catalog.doubt_at(time) {
            return Ok(Err(doubt));
        }
        let recorded_range = self.catalog.find(Moment::Time(time))?;
        let (files, base) = (&recorded_range.files, recorded_range.base.revision);
        // The two differ only if a clock has stepped back within the chain.
        let first = files
            .iter()
            .position(|file| file.until >= time)
            .unwrap_or_else(|| files.len().saturating_sub(1));
        let last = files.iter().rposition(|file| file.until < time).unwrap_or(0).max(first);
        let mut segments = Vec::new();
        for (index, file) in files.iter().enumerate().take(last + 1).rev() {
            let last_good = file.first.saturating_sub(1).max(base);
            let read = self.arrivals(recorded_range.folder(), *file).await;
            segments.splice(..0, read.map_err(|error| interrupted(error, last_good))?);
            let mut arrivals = segments.iter().flat_map(|segment| &segment.revisions);
            if index <= first && arrivals.any(|(_, at)| *at <= time) {
                break;
            }
        }
        Ok(timeline::revision_at(&segments, base, time))
    }

    async fn arrivals(
        &mut self,
        folder: Path,
        file: SegmentFile,
    ) -> Result<Vec<Arrivals>, BackupError> {
        let path = folder.clone().join(file.name());
        if let Some(known) = self.read.get(&path) {
            return Ok(known.clone());
        }
        let (store, name) = (self.store.clone(), path.clone());
        let bytes = store.segment_bytes(&path).await?;
        let reading = self.store.blocking(move || {
            let mut all = Vec::new();
            // A file that is cut between two segments would give an earlier revision.
            for segment in store.all_segments(&folder, &file, &bytes)? {
                let batch = store.open_segment(&name, &segment)?;
                let revisions = batch.revisions.iter().map(|next| (next.number, next.at)).collect();
                all.push(Arrivals {
                    revisions,
                    until: segment.header.until,
                    backlog: batch.backlog,
                });
            }
            Ok(all)
        });
        let all = reading.await?;
        self.read.insert(path, all.clone());
        Ok(all)
    }

    async fn refusal(&mut self, time: Timestamp, doubt: Doubt) -> BackupError {
        let before = self.nearest(doubt, |doubt| doubt.before).await;
        let after = self.nearest(doubt, |doubt| doubt.after).await;
        let mut refusal = match doubt.cause {
            Cause::Repeated => {
                return BackupError::RepeatedTime {
                    time,
                    proved_before: before,
                    proved_after: after,
                };
            }
            Cause::NoSpan if crate::time::after(time, ARRIVAL) < SystemClock.now() => {
                self.catalog.no_span(Moment::Time(time)).pending(false)
            }
            Cause::NoSpan => self.catalog.no_span(Moment::Time(time)),
            Cause::NotListening { last_good } => not_recorded(
                format!(
                    "no continuous backup was running at {time}, so the etcd revision at that time \
                     is unknown; choose another time, or the last revision recorded before that \
                     gap (the last good revision)"
                ),
                Some(last_good),
            ),
        };
        if let BackupError::NotRecorded { proved_before, proved_after, .. } = &mut refusal {
            (*proved_before, *proved_after) = (before, after);
        }
        refusal
    }

    /// Returns the first time in one direction that is not in doubt.
    async fn nearest(
        &mut self,
        mut doubt: Doubt,
        end: fn(Doubt) -> Option<Timestamp>,
    ) -> Option<Timestamp> {
        for _ in 0..MOST_DOUBTS {
            let time = Timestamp::from_millisecond(end(doubt)?.as_millisecond()).ok()?;
            match self.revision_at(time).await.ok()? {
                Ok(_) => return Some(time),
                Err(next) => doubt = next,
            }
        }
        None
    }
}

/// Names the damage of a segment together with the last revision before it.
pub(super) fn interrupted(error: BackupError, last_good: u64) -> BackupError {
    let problem = match error {
        BackupError::Damaged { object, problem, .. } => format!("{object} {problem}"),
        BackupError::Signature { object, .. } => format!("{object} has no trusted signature"),
        other => return other,
    };
    not_recorded(problem, Some(last_good))
}
