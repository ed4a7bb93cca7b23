//! [`BackupCatalog`]: decides from names and manifests what can be folded, merged and deleted.

mod choice;

use std::cmp::{Ordering, Reverse};
use std::time::Duration;

use jiff::Timestamp;
use object_store::path::Path;

use crate::backup::Backup;
use crate::backup::formats::ancestry::{Cause, Fork};
use crate::backup::formats::chain::{Chain, ChainId, SegmentFile};
use crate::backup::formats::clock_watch::SKEW;
use crate::backup::formats::copies::{ChosenClusters, CopyPair};
use crate::backup::formats::last_proof::LastProof;
use crate::backup::formats::listing::{Flaw, Flawed};
use crate::backup::formats::loss::Acceptance;
use crate::backup::formats::moment::{Recorded, Span, Unusable};
use crate::backup::formats::orphan::OrphanSnapshot;
use crate::backup::formats::run::{FoldRecipe, Run};
use crate::backup::formats::step::ClockStep;
use crate::time::after;

/// The revision of an etcd without any write. It has no event, and its snapshot says 0.
pub(in crate::backup) const EMPTY: u64 = 1;
/// Segments of the same ten minutes are merged.
const MERGE_SECONDS: i64 = 10 * 60;
/// The greatest size of a merged file in bytes.
const MERGE_BYTES: u64 = 16 << 20;

/// The backups and the chains of one cluster.
#[derive(Debug, Clone, Default)]
pub(in crate::backup) struct BackupCatalog {
    /// The name in the store.
    pub(in crate::backup) cluster: String,
    pub(in crate::backup) backups: Vec<Backup>,
    pub(in crate::backup) chains: Vec<Chain>,
    pub(in crate::backup) steps: Vec<ClockStep>,
    pub(in crate::backup) last_proof: Option<LastProof>,
    /// The path of a damaged last proof, and a time after its writing.
    pub(in crate::backup) damaged_proof: Option<(String, Timestamp)>,
    pub(in crate::backup) acceptance: Option<Acceptance>,
    /// The last restores that a quorum has finished, the newest first.
    pub(in crate::backup) restores: Vec<Run>,
    pub(in crate::backup) flawed: Vec<Flawed>,
    pub(in crate::backup) orphan_snapshots: Vec<OrphanSnapshot>,
    /// The files that cannot be understood.
    pub(in crate::backup) unknown: Vec<Unusable>,
    pub(in crate::backup) chosen: ChosenClusters,
    /// The pairs that a writer is about to store.
    pub(in crate::backup) assumed: Vec<CopyPair>,
    pub(in crate::backup) chains_of_copies: Vec<Chain>,
    pub(in crate::backup) restores_of_copies: Vec<Run>,
    /// The recordings that have gone on after a move. `chains` has their parts before the move.
    pub(in crate::backup) retired_chains: Vec<Chain>,
}

/// A span, with its chain and its files.
#[derive(Clone)]
pub(in crate::backup) struct RecordedRange<'a> {
    pub(in crate::backup) chain: &'a Chain,
    pub(in crate::backup) base: &'a Backup,
    pub(in crate::backup) files: Vec<SegmentFile>,
    pub(in crate::backup) span: Span,
}

impl RecordedRange<'_> {
    pub(in crate::backup) fn folder(&self) -> Path {
        self.chain.id.directory(&self.base.cluster)
    }

    pub(in crate::backup) fn has_revision(&self, revision: u64) -> bool {
        (self.span.first_revision..=self.span.last_revision).contains(&revision)
    }
}

impl BackupCatalog {
    /// Takes the backups of the cluster. The snapshot of an empty etcd gets its real revision.
    pub(in crate::backup) fn with_backups(mut self, mut backups: Vec<Backup>) -> Self {
        for backup in &mut backups {
            backup.revision = backup.revision.max(EMPTY);
        }
        self.mark(&mut backups, |backup| self.is_from_future(backup));
        self.backups = backups;
        self.set_copies_aside();
        self
    }

    pub(super) fn is_from_future(&self, backup: &Backup) -> bool {
        let mut flawed = self.flawed.iter();
        flawed.any(|entry| entry.flaw == Flaw::FromFuture && entry.time == Some(backup.time))
    }

    pub(in crate::backup) fn recorded(&self, cluster: &str) -> Recorded {
        let orphans =
            self.orphans().map(|chain| Unusable::NoBackup(chain.id.directory(cluster).to_string()));
        let all = self.recorded_ranges();
        let mixed = all.iter().filter(|own| {
            let mut others = all.iter().filter(|other| other.chain.id.owner != own.chain.id.owner);
            others.any(|other| self.are_simultaneous(own, other))
        });
        let mixed =
            mixed.map(|recorded_range| Unusable::TwoClusters(recorded_range.folder().to_string()));
        let unusable = orphans.chain(self.unknown.iter().cloned()).chain(mixed).collect();
        Recorded {
            spans: all.into_iter().map(|recorded_range| recorded_range.span).collect(),
            unusable,
        }
    }

    /// Returns the chains without a base, unless a later backup of their history has all their writes.
    fn orphans(&self) -> impl Iterator<Item = &Chain> {
        let is_replaced = |chain: &Chain| {
            self.taken().any(|backup| {
                ChainId::of(backup).owner == chain.id.owner
                    && backup.revision >= chain.last_revision()
                    && self.is_after(backup, chain)
                    && backup.open_loss().is_none_or(|loss| loss.time < chain.id.began)
            })
        };
        self.chains.iter().filter(move |chain| {
            !chain.files.is_empty() && self.bases(chain).is_empty() && !is_replaced(chain)
        })
    }

    /// Returns all spans, the one that ends last first.
    pub(in crate::backup) fn recorded_ranges(&self) -> Vec<RecordedRange<'_>> {
        let mut all = Vec::new();
        for chain in &self.chains {
            let (mut covered, highest) = (0, chain.files.iter().map(|file| file.last).max());
            for base in self.bases(chain) {
                let files =
                    if base.revision < covered { Vec::new() } else { chain.after(base.revision) };
                let Some(&SegmentFile { last, until, .. }) = files.last() else { continue };
                let idle =
                    self.last_proof.as_ref().and_then(|proof| proof.at_end_of(&chain.id, last));
                let until = idle.map_or(until, |idle| idle.max(until));
                let span = Span {
                    from: base.time,
                    until,
                    first_revision: base.revision,
                    last_revision: last,
                    breaks_off: Some(last) < highest
                        && !self.is_kept_alone(chain, base.revision, last),
                };
                covered = last;
                all.push(RecordedRange { chain, base, files, span });
            }
            // The first segment after the newest base is missing.
            if let Some(base) = self
                .bases(chain)
                .pop()
                .filter(|it| it.revision > covered && Some(it.revision) < highest)
            {
                let (from, revision) = (base.time, base.revision);
                let span = Span {
                    from,
                    until: from,
                    first_revision: revision,
                    last_revision: revision,
                    breaks_off: true,
                };
                all.push(RecordedRange { chain, base, files: Vec::new(), span });
            }
        }
        all.sort_by_cached_key(|RecordedRange { chain, span, .. }| {
            (self.is_superseded(chain), Reverse((span.until, span.last_revision)))
        });
        all
    }

    /// Returns the backups that were taken of a running etcd, without those of copies.
    pub(in crate::backup) fn taken(&self) -> impl Iterator<Item = &Backup> {
        self.backups.iter().filter(|backup| backup.imported.is_none() && !backup.is_of_copy())
    }

    /// Returns `true` if a chain with earlier times has followed this one.
    pub(in crate::backup) fn is_superseded(&self, chain: &Chain) -> bool {
        self.steps.iter().any(|step| step.follows_chain(chain))
    }

    /// Compares a backup with a chain, if a step of the clock lies between them.
    fn stepped_order(&self, backup: &Backup, chain: &Chain) -> Option<Ordering> {
        let steps = || self.steps.iter();
        if steps().any(|step| step.begins(chain) && step.follows_backup(backup)) {
            return Some(Ordering::Less);
        }
        let is_later = ChainId::of(backup) != chain.id
            && steps().any(|step| step.follows_chain(chain) && step.precedes_backup(backup));
        is_later.then_some(Ordering::Greater)
    }

    /// Returns `true` if a backup has a time after `now`, and no record puts it before this chain.
    pub(in crate::backup) fn has_future_backup(&self, chain: &Chain, now: Timestamp) -> bool {
        let mut future = self.taken().filter(|backup| backup.time > after(now, SKEW));
        future.any(|backup| self.stepped_order(backup, chain).is_none())
    }

    /// Returns `true` if the store has nothing left to which the record of this step applies.
    pub(in crate::backup) fn is_needless(&self, step: &ClockStep, oldest: Timestamp) -> bool {
        step.end() < oldest
            && self
                .recorded_ranges()
                .iter()
                .all(|recorded_range| step.end() < recorded_range.span.from)
            && !self.taken().any(|backup| step.follows_backup(backup))
    }

    fn has_step_between(&self, earlier: &Chain, later: &Chain) -> bool {
        self.steps.iter().any(|step| step.begins(later) && step.follows_chain(earlier))
    }

    /// Returns `true` if two spans of different chains were recorded at the same time.
    pub(in crate::backup) fn are_simultaneous(
        &self,
        a: &RecordedRange<'_>,
        b: &RecordedRange<'_>,
    ) -> bool {
        // Two recorders of one etcd can overlap for a moment when one begins a new chain.
        let slack = if a.chain.id.owner == b.chain.id.owner { SKEW } else { Duration::ZERO };
        a.chain.id != b.chain.id
            && after(a.span.from.max(b.span.from), slack) < a.span.until.min(b.span.until)
            && !self.has_step_between(a.chain, b.chain)
            && !self.has_step_between(b.chain, a.chain)
    }

    /// Returns the backups on which the segments of a chain can build, the lowest revision first.
    pub(in crate::backup) fn bases(&self, chain: &Chain) -> Vec<&Backup> {
        let mut bases: Vec<_> =
            self.backups.iter().filter(|backup| self.is_base(backup, chain)).collect();
        bases.sort_by_key(|base| (base.revision, base.time));
        bases
    }

    /// A chain can outlast a loss if the data come back. The backups from between are not its bases.
    pub(in crate::backup) fn is_base(&self, backup: &Backup, chain: &Chain) -> bool {
        let is_after_loss = backup.loss.as_ref().is_some_and(|loss| loss.time >= chain.id.began)
            && backup.continuity().is_some()
            && ChainId::of(backup) != chain.id;
        (chain.has_base(backup) || self.outlasts(chain, backup))
            && !is_after_loss
            && self.stepped_order(backup, chain).is_none()
    }

    /// Returns `true` if the chain has later revisions than a backup of its branch, although its last proof is
    /// older than that backup. The recorder has then stored the last writes of an etcd that failed.
    fn outlasts(&self, chain: &Chain, backup: &Backup) -> bool {
        // A chain continues in a later branch if lost data have come back.
        let is_of_branch = |fork: &Fork| {
            fork.time < chain.id.began
                || fork.cause != Cause::Loss
                    && self.taken().any(|base| base.fork() == Some(fork) && chain.has_base(base))
        };
        backup.imported.is_none()
            && backup.continuity().is_some()
            && backup.time > chain.id.began
            && backup.revision < chain.last_revision()
            && Some(backup.time) > chain.until()
            && ChainId::of(backup).owner == chain.id.owner
            && backup.fork().is_none_or(is_of_branch)
    }

    /// Returns `true` if the backup was taken after the last segment of the chain.
    pub(super) fn is_after(&self, backup: &Backup, chain: &Chain) -> bool {
        self.stepped_order(backup, chain).map_or_else(
            || Some(backup.time) > chain.until() && !self.outlasts(chain, backup),
            Ordering::is_gt,
        )
    }

    /// Returns `true` if the clock has stepped back behind the time of this backup.
    pub(in crate::backup) fn is_misdated(&self, backup: &Backup) -> bool {
        self.steps.iter().any(|step| step.follows_backup(backup))
    }

    pub(in crate::backup) fn backup(&self, id: &str) -> Option<&Backup> {
        self.backups.iter().find(|backup| backup.id() == id)
    }

    /// Returns the last backup of each branch, if it has writes that follow the end of this recording.
    /// A recorder may go on at that end only if etcd still has these writes.
    pub(in crate::backup) fn backups_beyond(
        &self,
        recorded_range: &RecordedRange<'_>,
    ) -> Vec<&Backup> {
        let mut backups: Vec<_> = self.taken().collect();
        backups.dedup_by(|older, newer| older.fork() == newer.fork());
        backups.retain(|backup| {
            backup.revision > recorded_range.span.last_revision
                && backup.time >= recorded_range.base.time
                && !self.is_misdated(backup)
                && ChainId::of(backup).owner == recorded_range.chain.id.owner
        });
        backups
    }

    /// Returns the last file of the recording that continues a backup.
    pub(super) fn recorded_end(&self, backup: &Backup) -> Option<(&Chain, SegmentFile)> {
        let own = self.chains.iter().filter(|chain| self.is_base(backup, chain));
        let files = own.flat_map(|chain| chain.files.iter().map(move |file| (chain, *file)));
        files.filter(|(_, file)| file.last > backup.revision).max_by_key(|(_, file)| file.last)
    }

    pub(in crate::backup) fn recorded_range_of(
        &self,
        recipe: &FoldRecipe,
    ) -> Option<RecordedRange<'_>> {
        self.recorded_ranges().into_iter().find(|recorded_range| {
            recorded_range.chain.id.name() == recipe.chain
                && recorded_range.has_revision(recipe.revision)
        })
    }

    /// Returns the base of a fold that adds no change to its base.
    pub(in crate::backup) fn unchanged_base_of(&self, recipe: &FoldRecipe) -> Option<&Backup> {
        self.backup(&recipe.base).filter(|base| base.revision == recipe.revision)
    }

    /// Returns `true` if these revisions have outlived the next segments because a restore may need them.
    fn is_kept_alone(&self, chain: &Chain, first: u64, last: u64) -> bool {
        let marks = self
            .taken()
            .filter_map(|it| it.mass_deletion.as_deref().or_else(|| Some(&it.decline()?.mark)));
        let deletions = marks.map(|mark| mark.last_candidate);
        let restored = self.restores.iter().filter_map(|run| Some(run.recipe.as_ref()?.revision));
        deletions.chain(restored).any(|revision| (first..=last).contains(&revision))
            && self.bases(chain).last().is_some_and(|base| base.revision > last)
    }
}

/// Returns the number of the ten minutes that have this time.
pub(in crate::backup) fn slot(time: Timestamp) -> i64 {
    time.as_second().div_euclid(MERGE_SECONDS)
}

/// Returns the groups of files to merge: those that follow each other within ten minutes that are over.
pub(in crate::backup) fn to_merge(chain: &Chain, now: Timestamp) -> Vec<Vec<SegmentFile>> {
    let mut groups: Vec<Vec<SegmentFile>> = Vec::new();
    let mut reached = 0;
    while let Some(start) = chain.files.iter().find(|file| file.last > reached) {
        let cover = chain.after(start.first.saturating_sub(1).max(reached));
        groups.push(Vec::new());
        for file in cover {
            reached = file.last;
            let fits = |group: &&mut Vec<SegmentFile>| {
                group.first().is_none_or(|first| slot(first.until) == slot(file.until))
                    && group.iter().map(|it| it.size).sum::<u64>() + file.size <= MERGE_BYTES
            };
            match groups.last_mut().filter(fits) {
                Some(group) => group.push(file),
                None => groups.push(vec![file]),
            }
        }
    }
    groups.retain(|group| group.len() > 1 && slot(group[0].until) < slot(now));
    groups
}

#[cfg(test)]
mod tests;
