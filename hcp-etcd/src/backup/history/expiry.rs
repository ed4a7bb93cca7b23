//! Lets backups and segments expire together, so that each default of a restore keeps its files.

use std::collections::BTreeSet;
use std::time::Duration;

use jiff::Timestamp;

use super::catalog::BackupCatalog;
use super::restore_point::{RestorePoint, RestoreTarget};
use super::retention::branch_ends;
use crate::backup::formats::ancestry::Cause;
use crate::backup::formats::chain::{Chain, SegmentFile};
use crate::time::before;

/// The shortest time without a stored file that may be the jump of a clock.
const SUSPECT_SILENCE: Duration = Duration::from_secs(15 * 60);

impl BackupCatalog {
    /// Returns the oldest moment that a recording must keep.
    ///
    /// A clock that jumps ahead leaves a silence between the times of the files, and the store may
    /// have the same clock. So the longest silence in the window does not count towards `keep`.
    pub(in crate::backup) fn window_start(&self, now: Timestamp, keep: Duration) -> Timestamp {
        let segments = self.chains.iter().flat_map(|chain| &chain.files).map(|file| file.until);
        let stored = segments.chain(self.taken().map(|backup| backup.time));
        let mut times: Vec<_> = stored.filter(|time| *time < now).chain([now]).collect();
        times.sort_unstable();
        let start = before(now, keep);
        let in_window = times.windows(2).filter(|pair| pair[1] > start);
        let silences = in_window.map(|pair| pair[1].duration_since(pair[0]).unsigned_abs());
        before(
            start,
            silences.filter(|silence| *silence > SUSPECT_SILENCE).max().unwrap_or_default(),
        )
    }

    /// Returns the ids of the backups that stay, whatever the retention says.
    pub(in crate::backup) fn needed_backups(&self) -> BTreeSet<String> {
        let copies = self.copies().into_iter();
        let views: Vec<_> =
            copies.filter_map(|copy| self.seen_from_copy(copy.backup.cluster_id)).collect();
        let needed = views.iter().chain([self]).flat_map(Self::needed_by_one_cluster);
        needed.map(str::to_owned).collect()
    }

    fn needed_by_one_cluster(&self) -> BTreeSet<&str> {
        // Each recording keeps a backup to build on, until its segments have expired.
        let bases = self.chains.iter().filter_map(|chain| {
            self.bases(chain).into_iter().rfind(|base| base.revision < chain.last_revision())
        });
        let restore_points =
            self.needed_states().into_iter().map(|restore_point| restore_point.backup);
        restore_points.chain(bases).map(crate::backup::Backup::id).collect()
    }

    /// Returns the files that no moment since `oldest` needs. The chain stays whole from the last backup before that time.
    pub(in crate::backup) fn expired(&self, chain: &Chain, oldest: Timestamp) -> Vec<SegmentFile> {
        let is_over = chain.until() < Some(oldest)
            && self.taken().any(|backup| Some(backup.time) > chain.until());
        let bases = self.bases(chain);
        let states = self.needed_states();
        // The retention may have deleted all backups from before `oldest`, or all but a needed backup.
        let is_pinned = |base: &crate::backup::Backup| {
            states.iter().any(|restore_point| {
                restore_point.is_earlier && std::ptr::eq(restore_point.backup, base)
            })
        };
        let first = bases.iter().rfind(|base| base.time <= oldest && !is_pinned(base));
        let first = first.or_else(|| bases.iter().find(|base| !is_pinned(base)));
        let is_needed = |file: &SegmentFile| {
            states.iter().any(|restore_point| {
                restore_point
                    .recorded_range
                    .as_ref()
                    .is_some_and(|recorded_range| recorded_range.chain.id == chain.id)
                    && restore_point.backup.revision <= file.last
                    && (file.first <= restore_point.revision || !restore_point.is_earlier)
            })
        };
        // The file with the revision of a backup shows that the backup has the same history.
        let is_old = |file: &SegmentFile| {
            is_over
                || first.is_some_and(|base| {
                    file.last < base.revision && file.until.min(base.time) <= oldest
                })
        };
        chain.files.iter().filter(|file| is_old(file) && !is_needed(file)).copied().collect()
    }

    /// Returns each state that a default can mean, and the last state that is known to be good.
    fn needed_states(&self) -> Vec<RestorePoint<'_>> {
        let aims = [RestoreTarget::LATEST, RestoreTarget::LAST_GOOD, RestoreTarget::BEFORE_MISTAKE];
        let mut states: Vec<_> = aims
            .into_iter()
            .filter_map(|restore_target| self.restore_point(restore_target).ok()?)
            .collect();
        let deletions: Vec<_> = states
            .iter()
            .filter_map(|restore_point| {
                restore_point
                    .backup
                    .open_deletion()
                    .or_else(|| Some(&restore_point.backup.decline()?.mark))
            })
            .collect();
        states.extend(deletions.into_iter().filter_map(|deletion| self.before_deletion(deletion)));
        // A person may have intended the mass deletion before a loss.
        states.extend(self.before_loss());
        // Only the restored data show that a restore has left out good data.
        if let Some(run) = self.restores.first()
            && states.iter().any(|restore_point| !run.precedes(restore_point.backup))
        {
            states.extend(self.source_of(run));
        }
        let backups = self.in_order();
        let unproved =
            branch_ends(&backups).into_iter().filter(|(_, cause)| *cause == Cause::Unproved);
        // A recording that has gone on past the next backup is its own proof.
        let ends = unproved
            .map(|(index, _)| (self.recorded_after(backups[index], u64::MAX), backups[index - 1]));
        states.extend(
            ends.filter(|(restore_point, next)| restore_point.time() < next.time)
                .map(|(restore_point, _)| restore_point),
        );
        states
    }
}
