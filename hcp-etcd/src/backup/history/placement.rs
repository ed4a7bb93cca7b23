//! [`Past`]: gives a new backup its branch, and its marks of a loss or of a mass deletion.

use super::census::has_recovered;
use super::coverage::Coverage;
use super::survey::{Reference, Surveyed};
use crate::backup::formats::ancestry::{Ancestry, Cause, Continuity, Evidence, Fork};
use crate::backup::formats::chain::{ChainId, SegmentFile};
use crate::backup::formats::run::Run;
use crate::backup::formats::sample::Sample;
use crate::backup::formats::trail::Mark;
use crate::backup::{Backup, Loss, MassDeletion};

/// The indexes of the references.
const PREVIOUS: usize = 0;
const GOOD: usize = 1;

/// The store's knowledge of a cluster. Read it before etcd is asked: etcd then has all of these
/// data, unless it has lost some.
pub(in crate::backup) struct Past {
    pub(in crate::backup) previous: Tip,
    /// The last data from before the loss, if `previous` has an open loss.
    pub(in crate::backup) good: Option<Tip>,
    /// The restore that has followed `previous`.
    pub(in crate::backup) restore: Option<Run>,
    /// The restore whose cluster has no backup yet, and the backup on which its data build. Backups
    /// with an open loss may have followed that restore.
    restored: Option<(Run, Backup)>,
    /// The samples of all backups, if the restored backup has none.
    samples: Vec<Sample>,
}

/// A backup, and the end of the recording that continues it.
pub(in crate::backup) struct Tip {
    pub(in crate::backup) backup: Backup,
    pub(in crate::backup) end: Option<(ChainId, SegmentFile)>,
    /// The marks in the last header of that file. The caller reads them.
    pub(in crate::backup) marks: Vec<Mark>,
}

impl Tip {
    fn new(coverage: &Coverage, backup: &Backup) -> Self {
        let end = coverage.recorded_end(backup).map(|(chain, file)| (chain.id.clone(), file));
        Self { backup: backup.clone(), end, marks: Vec::new() }
    }

    fn loss(&self) -> Loss {
        Loss::after(&self.backup, self.end.as_ref().map(|(_, file)| *file))
    }

    fn reference(&self) -> Reference {
        Reference {
            revision: self.loss().revision,
            marks: self.marks.clone(),
            ..Reference::of(&self.backup)
        }
    }
}

impl Past {
    pub(in crate::backup) fn new(coverage: &Coverage, previous: &Backup) -> Self {
        let restore = coverage.restores.first().filter(|run| !run.precedes(previous));
        let good = previous.open_loss().and_then(|loss| coverage.backup(&loss.last_good));
        let unsaved =
            coverage.restores.first().filter(|run| !run.precedes(good.unwrap_or(previous)));
        let restored = restore
            .or(unsaved)
            .and_then(|run| Some((run.clone(), coverage.source_of(run)?.backup.clone())));
        let lacks_sample = restored.as_ref().is_some_and(|(_, source)| source.sample().is_none());
        let samples = coverage.taken().filter_map(Backup::sample).filter(|_| lacks_sample);
        Self {
            previous: Tip::new(coverage, previous),
            good: good.map(|good| Tip::new(coverage, good)),
            restore: restore.cloned(),
            samples: samples.cloned().collect(),
            restored,
        }
    }

    /// Returns the references for the survey of the new snapshot.
    pub(in crate::backup) fn references(&self) -> Vec<Reference> {
        let mut references = vec![self.previous.reference()];
        if let Some((good, loss)) = self.good.as_ref().zip(self.previous.backup.open_loss()) {
            let known = good.reference();
            references.push(Reference { revision: known.revision.max(loss.revision), ..known });
        }
        references
    }

    /// `by_hash` is etcd's own answer, which only a previous backup without a sample needs.
    pub(in crate::backup) fn place(
        &self,
        new: &mut Backup,
        surveyed: Surveyed,
        by_hash: Continuity,
    ) {
        let previous = &self.previous.backup;
        let good = self.good.as_ref().map(|good| &good.backup);
        let continuity = self.continuity(new, &surveyed, by_hash);
        let is_back = good.is_some_and(|good| !new.is_reborn_since(good))
            && surveyed.is_from_before_loss(GOOD, PREVIOUS);
        let cause = match continuity {
            _ if new.is_restored_since(previous)
                && good.is_none_or(|good| new.is_restored_since(good)) =>
            {
                Some(Cause::Restore)
            }
            _ if is_back => Some(Cause::Return),
            Continuity::No => Some(Cause::Loss),
            Continuity::Unknown => Some(Cause::Unproved),
            Continuity::Yes(_) => None,
        };
        let inherited = previous.open_loss().cloned();
        let loss = match cause {
            Some(Cause::Restore | Cause::Return) => None,
            Some(Cause::Loss) => {
                self.loss_of_restored().or(inherited).or_else(|| Some(self.previous.loss()))
            }
            Some(Cause::Unproved) | None => inherited,
        };
        let deletion = match cause {
            _ if loss.is_some() => None,
            Some(Cause::Restore) => {
                self.deletion_since_restore(good.unwrap_or(previous), &surveyed)
            }
            Some(Cause::Return) => surveyed.deletion_since(good.unwrap_or(previous)),
            _ => surveyed.deletion_since(previous),
        };
        let fork =
            cause.map(|cause| Fork { cause, after: previous.id().to_owned(), time: previous.time });
        let fork = fork.or_else(|| previous.fork().cloned());
        let is_ordinary =
            matches!(cause, None | Some(Cause::Unproved)) && loss.is_none() && deletion.is_none();
        let decline = surveyed.decline_since(previous, new.time).filter(|_| is_ordinary);
        new.loss = loss.map(Box::new);
        new.mass_deletion = deletion.map(Box::new);
        new.ancestry = Some(Box::new(Ancestry {
            sample: surveyed.sample,
            decline,
            continuity: Some(continuity),
            fork,
        }));
    }

    /// Until a restored cluster has a backup, its last good data are those of the restore.
    fn loss_of_restored(&self) -> Option<Loss> {
        let (_, source) =
            self.restored.as_ref().filter(|(_, source)| source.open_loss().is_none())?;
        let recipe = self.restore.as_ref()?.recipe.as_ref();
        Some(Loss {
            last_good: source.id().to_owned(),
            revision: recipe.map_or(source.revision, |recipe| recipe.revision),
            is_recorded: recipe.is_some(),
            ..self.previous.loss()
        })
    }

    fn deletion_since_restore(
        &self,
        earlier: &Backup,
        surveyed: &Surveyed,
    ) -> Option<MassDeletion> {
        let Some((run, source)) = &self.restored else {
            return surveyed.deletion_since_restore(earlier);
        };
        // A saved survivor has no sample, so the earlier sample with the nearest number of keys stands in.
        let similar = self
            .samples
            .iter()
            .filter(|it| {
                it.revision <= source.revision && has_recovered(it.durable_keys, source.keys)
            })
            .min_by_key(|it| it.durable_keys.abs_diff(source.keys));
        let mut deletion = surveyed.deletion_after(source, source.sample().or(similar))?;
        if source.open_deletion() != Some(&deletion) {
            deletion.revision = deletion.revision.max(run.revision());
            deletion.time = self.previous.backup.time;
        }
        Some(deletion)
    }

    fn continuity(&self, new: &Backup, surveyed: &Surveyed, by_hash: Continuity) -> Continuity {
        let previous = &self.previous.backup;
        let is_sampled = previous.sample().is_some();
        let was_empty = previous.keys == 0 && self.previous.end.is_none();
        let has_restored_keys = self.restore.is_some()
            && self.restored.as_ref().is_some_and(|(_, source)| source.keys > 0);
        match surveyed.continues(PREVIOUS) {
            _ if new.is_reborn_since(previous) || by_hash == Continuity::No => Continuity::No,
            _ if !is_sampled && new.has_older_compaction(previous) => Continuity::No,
            // etcd has neither the restored data nor those from before the restore.
            Continuity::Unknown if self.restore.is_some() => Continuity::No,
            // Any etcd continues an empty one.
            _ if was_empty && has_restored_keys => Continuity::No,
            Continuity::Unknown if was_empty || !is_sampled && previous.born.is_some() => {
                Continuity::Yes(Evidence::Sampled)
            }
            Continuity::Unknown => by_hash,
            verdict => verdict,
        }
    }
}

/// Gives its sample to a backup that could not be compared with any other.
pub(in crate::backup) fn place_first(new: &mut Backup, surveyed: Surveyed) {
    new.ancestry = Some(Box::new(Ancestry {
        sample: surveyed.sample,
        continuity: None,
        fork: None,
        decline: None,
    }));
}
