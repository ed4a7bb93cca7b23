//! Lets backups and segments expire together, so that each default of a restore keeps its files.

use std::collections::BTreeSet;

use jiff::Timestamp;

use super::coverage::Coverage;
use super::head::{Aim, Head};
use super::retention::branch_ends;
use crate::backup::formats::ancestry::Cause;
use crate::backup::formats::chain::{Chain, SegmentFile};

impl Coverage {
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
        let heads = self.needed_states().into_iter().map(|head| head.backup);
        heads.chain(bases).map(crate::backup::Backup::id).collect()
    }

    /// Returns the files that no moment since `oldest` needs. The chain stays whole from the last backup before that time.
    pub(in crate::backup) fn expired(&self, chain: &Chain, oldest: Timestamp) -> Vec<SegmentFile> {
        let is_over = chain.until() < Some(oldest)
            && self.taken().any(|backup| Some(backup.time) > chain.until());
        let bases = self.bases(chain);
        let states = self.needed_states();
        // The retention may have deleted all backups from before `oldest`, or all but a needed backup.
        let is_pinned = |base: &crate::backup::Backup| {
            states.iter().any(|head| head.is_earlier && std::ptr::eq(head.backup, base))
        };
        let first = bases.iter().rfind(|base| base.time <= oldest && !is_pinned(base));
        let first = first.or_else(|| bases.iter().find(|base| !is_pinned(base)));
        let is_needed = |file: &SegmentFile| {
            states.iter().any(|head| {
                head.stretch.as_ref().is_some_and(|stretch| stretch.chain.id == chain.id)
                    && head.backup.revision <= file.last
                    && (file.first <= head.revision || !head.is_earlier)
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
    fn needed_states(&self) -> Vec<Head<'_>> {
        let aims = [Aim::LATEST, Aim::LAST_GOOD, Aim::BEFORE_MISTAKE];
        let mut states: Vec<_> = aims.into_iter().filter_map(|aim| self.head(aim).ok()?).collect();
        let deletions: Vec<_> = states
            .iter()
            .filter_map(|head| {
                head.backup.open_deletion().or_else(|| Some(&head.backup.decline()?.mark))
            })
            .collect();
        states.extend(deletions.into_iter().filter_map(|deletion| self.before_deletion(deletion)));
        // A person may have intended the mass deletion before a loss.
        states.extend(self.before_loss());
        // Only the restored data show that a restore has left out good data.
        if let Some(run) = self.restores.first()
            && states.iter().any(|head| !run.precedes(head.backup))
        {
            states.extend(self.source_of(run));
        }
        let backups = self.in_order();
        let unproved =
            branch_ends(&backups).into_iter().filter(|(_, cause)| *cause == Cause::Unproved);
        // A recording that has gone on past the next backup is its own proof.
        let ends = unproved
            .map(|(index, _)| (self.recorded_after(backups[index], u64::MAX), backups[index - 1]));
        states.extend(ends.filter(|(head, next)| head.time() < next.time).map(|(head, _)| head));
        states
    }
}
