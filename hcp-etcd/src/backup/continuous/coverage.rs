//! [`Coverage`]: decides from names and manifests what can be folded, merged and deleted.

use jiff::Timestamp;

use super::chain::{Chain, ChainId, SegmentFile};
use super::moment::{Moment, Recorded, Span, Unusable};
use crate::backup::{Backup, BackupError};

/// The revision of an etcd without any write. It has no event, and its snapshot says 0.
pub(in crate::backup) const EMPTY: u64 = 1;
/// Segments of the same ten minutes are merged.
const MERGE_SECONDS: i64 = 10 * 60;
/// The greatest size of a merged file in bytes.
const MERGE_BYTES: u64 = 16 << 20;

/// The backups and the chains of one cluster.
pub(in crate::backup) struct Coverage {
    pub(in crate::backup) backups: Vec<Backup>,
    pub(in crate::backup) chains: Vec<Chain>,
    /// The paths whose names are not those of chains or segments.
    pub(in crate::backup) unknown: Vec<String>,
}

/// A span, with its chain and its files.
pub(in crate::backup) struct Stretch<'a> {
    pub(in crate::backup) chain: &'a Chain,
    pub(in crate::backup) base: &'a Backup,
    pub(in crate::backup) files: Vec<SegmentFile>,
    pub(in crate::backup) span: Span,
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
        let unknown = self.unknown.iter().cloned().map(Unusable::UnknownName);
        Recorded {
            spans: self.stretches().into_iter().map(|stretch| stretch.span).collect(),
            unusable: orphans.chain(unknown).collect(),
        }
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
        all.sort_by_key(|it| std::cmp::Reverse((it.span.until, it.span.last_revision)));
        all
    }

    /// Returns the span that has a moment. Never chooses an earlier state in silence.
    pub(in crate::backup) fn find(&self, moment: Moment) -> Result<Stretch<'_>, BackupError> {
        let mut all = self.stretches();
        let refuse = |problem, last_good| Err(BackupError::NotRecorded { problem, last_good });
        let has = |Stretch { span, .. }: &Stretch<'_>| match moment {
            Moment::Latest => true,
            Moment::Time(time) => {
                span.from.as_millisecond() <= time.as_millisecond() && time <= span.until
            }
            Moment::Revision(it) => (span.first_revision..=span.last_revision).contains(&it),
        };
        let Some(found) = all.iter().position(has).map(|index| all.remove(index)) else {
            let is_earlier = |span: &&Span| match moment {
                Moment::Time(time) => span.until < time,
                Moment::Revision(revision) => span.last_revision < revision,
                Moment::Latest => false,
            };
            return match all.iter().map(|it| &it.span).find(is_earlier) {
                Some(span) => refuse(
                    format!("{moment} is not recorded; the span before it is {span}"),
                    Some(span.last_revision),
                ),
                None => refuse(
                    format!("{moment} is not recorded; list the spans and the backups"),
                    None,
                ),
            };
        };
        let end = found.span.last_revision;
        if moment == Moment::Latest && found.span.breaks_off {
            return refuse(format!("the segment with revision {} is missing", end + 1), Some(end));
        }
        if let (Moment::Latest, Some(path)) = (moment, self.unknown.first()) {
            return refuse(Unusable::UnknownName(path.clone()).to_string(), Some(end));
        }
        let is_later =
            |chain: &&Chain| chain.files.iter().any(|file| file.until > found.span.until);
        if let (Moment::Latest, Some(chain)) = (moment, self.orphans().find(is_later)) {
            let folder = chain.id.directory(&found.base.cluster).to_string();
            return refuse(Unusable::NoBackup(folder).to_string(), Some(end));
        }
        let mut taken = self.backups.iter().filter(|backup| backup.imported.is_none());
        let is_newer = |it: &&Backup| {
            it.time > found.span.until
                && (it.revision != end || ChainId::of(it).owner != found.chain.id.owner)
        };
        if let (Moment::Latest, Some(newer)) = (moment, taken.clone().find(is_newer)) {
            if newer.cluster_id == found.base.cluster_id && newer.revision < end {
                let problem = format!(
                    "etcd has lost data after {:.3}, and the backup {} lacks them",
                    found.span.until,
                    newer.id()
                );
                return refuse(problem, Some(end));
            }
            return refuse(
                format!("the backup {} is newer than all that is recorded; name it", newer.id()),
                None,
            );
        }
        // The same revision then stands for two states, and the newest data may be those of an empty etcd.
        let is_fuller = |it: &&Backup| {
            it.time < found.base.time
                && it.cluster_id == found.base.cluster_id
                && it.revision > found.base.revision
        };
        let spans = all.iter().filter(|it| it.base.cluster_id == found.base.cluster_id);
        let mut spans = spans.filter(|it| {
            it.span.until < found.base.time && it.span.last_revision > found.base.revision
        });
        let loss = spans
            .next()
            .map(|it| it.span.until)
            .or_else(|| taken.find(is_fuller).map(|it| it.time));
        match (loss, moment) {
            (None, _) | (_, Moment::Time(_)) => Ok(found),
            (Some(time), _) => refuse(
                format!(
                    "etcd has lost data after {time:.3}, so its revisions have begun again; name a time"
                ),
                None,
            ),
        }
    }

    /// Returns the backups on which the segments of a chain can build, the lowest revision first.
    pub(in crate::backup) fn bases(&self, chain: &Chain) -> Vec<&Backup> {
        let mut bases: Vec<_> = self.backups.iter().filter(|it| chain.has_base(it)).collect();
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
        let needless = |file: &&SegmentFile| {
            is_ended && is_replaced || base.is_some_and(|base| file.last <= base.revision)
        };
        chain.files.iter().filter(needless).copied().collect()
    }
}

/// Returns the groups of files to merge: those that follow each other within ten minutes that are over.
pub(in crate::backup) fn to_merge(chain: &Chain, now: Timestamp) -> Vec<Vec<SegmentFile>> {
    let slot = |time: Timestamp| time.as_second().div_euclid(MERGE_SECONDS);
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
