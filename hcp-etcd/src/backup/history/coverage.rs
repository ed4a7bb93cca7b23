//! [`Coverage`]: decides from names and manifests what can be folded, merged and deleted.

mod choice;

use std::cmp::{Ordering, Reverse};
use std::time::Duration;

use jiff::Timestamp;
use object_store::path::Path;

use crate::backup::Backup;
use crate::backup::formats::chain::{Chain, ChainId, SegmentFile};
use crate::backup::formats::clock_watch::SKEW;
use crate::backup::formats::last_proof::LastProof;
use crate::backup::formats::loss::Acceptance;
use crate::backup::formats::moment::{Recorded, Span, Unusable};
use crate::backup::formats::step::ClockStep;
use crate::time::after;

/// The revision of an etcd without any write. It has no event, and its snapshot says 0.
pub(in crate::backup) const EMPTY: u64 = 1;
/// Segments of the same ten minutes are merged.
const MERGE_SECONDS: i64 = 10 * 60;
/// The greatest size of a merged file in bytes.
const MERGE_BYTES: u64 = 16 << 20;

/// The backups and the chains of one cluster.
#[derive(Default)]
pub(in crate::backup) struct Coverage {
    pub(in crate::backup) backups: Vec<Backup>,
    pub(in crate::backup) chains: Vec<Chain>,
    pub(in crate::backup) steps: Vec<ClockStep>,
    pub(in crate::backup) last_proof: Option<LastProof>,
    pub(in crate::backup) acceptance: Option<Acceptance>,
    /// The files that cannot be understood.
    pub(in crate::backup) unknown: Vec<Unusable>,
}

/// A span, with its chain and its files.
pub(in crate::backup) struct Stretch<'a> {
    pub(in crate::backup) chain: &'a Chain,
    pub(in crate::backup) base: &'a Backup,
    pub(in crate::backup) files: Vec<SegmentFile>,
    pub(in crate::backup) span: Span,
}

impl Stretch<'_> {
    pub(in crate::backup) fn folder(&self) -> Path {
        self.chain.id.directory(&self.base.cluster)
    }

    pub(in crate::backup) fn has_revision(&self, revision: u64) -> bool {
        (self.span.first_revision..=self.span.last_revision).contains(&revision)
    }
}

impl Coverage {
    /// Takes the backups of the cluster. The snapshot of an empty etcd gets its real revision.
    pub(in crate::backup) fn with_backups(mut self, backups: Vec<Backup>) -> Self {
        self.backups = backups;
        for backup in &mut self.backups {
            backup.revision = backup.revision.max(EMPTY);
        }
        self
    }

    pub(in crate::backup) fn recorded(&self, cluster: &str) -> Recorded {
        let orphans =
            self.orphans().map(|chain| Unusable::NoBackup(chain.id.directory(cluster).to_string()));
        let all = self.stretches();
        let mixed = all.iter().filter(|own| {
            let mut others = all.iter().filter(|other| other.chain.id.owner != own.chain.id.owner);
            others.any(|other| self.are_simultaneous(own, other))
        });
        let mixed = mixed.map(|stretch| Unusable::TwoClusters(stretch.folder().to_string()));
        let unusable = orphans.chain(self.unknown.iter().cloned()).chain(mixed).collect();
        Recorded { spans: all.into_iter().map(|stretch| stretch.span).collect(), unusable }
    }

    fn orphans(&self) -> impl Iterator<Item = &Chain> {
        self.chains.iter().filter(|chain| !chain.files.is_empty() && self.bases(chain).is_empty())
    }

    /// Returns all spans, the one that ends last first.
    pub(in crate::backup) fn stretches(&self) -> Vec<Stretch<'_>> {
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
                    breaks_off: Some(last) < highest,
                };
                covered = last;
                all.push(Stretch { chain, base, files, span });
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
                all.push(Stretch { chain, base, files: Vec::new(), span });
            }
        }
        all.sort_by_cached_key(|Stretch { chain, span, .. }| {
            (self.is_superseded(chain), Reverse((span.until, span.last_revision)))
        });
        all
    }

    /// Returns the backups that were taken of a running etcd.
    pub(in crate::backup) fn taken(&self) -> impl Iterator<Item = &Backup> {
        self.backups.iter().filter(|backup| backup.imported.is_none())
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
            && self.stretches().iter().all(|stretch| step.end() < stretch.span.from)
            && !self.taken().any(|backup| step.follows_backup(backup))
    }

    fn has_step_between(&self, earlier: &Chain, later: &Chain) -> bool {
        self.steps.iter().any(|step| step.begins(later) && step.follows_chain(earlier))
    }

    /// Returns `true` if two spans of different chains were recorded at the same time.
    pub(in crate::backup) fn are_simultaneous(&self, a: &Stretch<'_>, b: &Stretch<'_>) -> bool {
        // Two recorders of one etcd can overlap for a moment when one begins a new chain.
        let slack = if a.chain.id.owner == b.chain.id.owner { SKEW } else { Duration::ZERO };
        a.chain.id != b.chain.id
            && after(a.span.from.max(b.span.from), slack) < a.span.until.min(b.span.until)
            && !self.has_step_between(a.chain, b.chain)
            && !self.has_step_between(b.chain, a.chain)
    }

    /// Returns the backups on which the segments of a chain can build, the lowest revision first.
    pub(in crate::backup) fn bases(&self, chain: &Chain) -> Vec<&Backup> {
        let is_base = |backup: &&Backup| {
            chain.has_base(backup) && self.stepped_order(backup, chain).is_none()
        };
        let mut bases: Vec<_> = self.backups.iter().filter(is_base).collect();
        bases.sort_by_key(|base| (base.revision, base.time));
        bases
    }

    /// Returns the files that no moment since `oldest` needs. The chain stays whole from the last backup before that time.
    pub(in crate::backup) fn expired(&self, chain: &Chain, oldest: Timestamp) -> Vec<SegmentFile> {
        let is_ended = chain.files.iter().all(|file| file.until < oldest);
        // Even an old end of the newest chain is the newest state that exists.
        let is_replaced = self.backups.iter().any(|it| {
            it.imported.is_none()
                && chain.files.iter().all(|file| file.until < it.time)
                && (it.cluster_id.to_string()
                    != chain.id.owner.split('-').next().unwrap_or_default()
                    || chain.files.iter().all(|file| file.last <= it.revision))
        });
        let bases = self.bases(chain);
        let base = bases.iter().rfind(|base| base.time <= oldest);
        // The file with the revision of that backup shows that it has the same history.
        let needless = |file: &&SegmentFile| {
            is_ended && is_replaced || base.is_some_and(|base| file.last < base.revision)
        };
        chain.files.iter().filter(needless).copied().collect()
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
