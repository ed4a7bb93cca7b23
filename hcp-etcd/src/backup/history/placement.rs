//! Gives a new backup its branch, and its marks of a loss or of a mass deletion.

use super::census::has_recovered;
use super::past::Past;
use super::survey::Surveyed;
use crate::backup::formats::ancestry::{Ancestry, Cause, Continuity, Evidence, Fork};
use crate::backup::formats::copies::{CopyPair, CopyReason};
use crate::backup::formats::run::Run;
use crate::backup::{Backup, Loss, MassDeletion};
use crate::snapshot::copy_mark::FIRST_REVISION_BY_TIME;

/// The indexes of the references.
const PREVIOUS: usize = 0;
const GOOD: usize = 1;
/// The greatest number of pairs that a manifest passes on.
const MOST_PAIRS: usize = 8;

impl Past {
    /// Returns the other past if etcd is not proved to continue this branch. Survey the snapshot again for that past.
    pub(in crate::backup) fn fallback_for(&self, surveyed: &Surveyed) -> Option<&Self> {
        let is_restored = surveyed.last_raise > Some(self.previous.loss().revision);
        self.fallback.as_deref().filter(|_| is_restored || !surveyed.continues(PREVIOUS).is_yes())
    }

    /// Returns the restore whose cluster this etcd should be, unless etcd has stayed where it was,
    /// and the restore has gone to other addresses.
    pub(in crate::backup) fn expected_restore(&self, new: &Backup) -> Option<&Run> {
        let previous = &self.previous.backup;
        let has_stayed =
            new.cluster_id == previous.cluster_id && new.members() == previous.members();
        let is_beside =
            |run: &Run| has_stayed && new.is_elsewhere_than(Some(run.members_checksum()));
        self.restore.as_ref().filter(|run| !is_beside(run))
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
        let mut continuity = self.continuity(new, &surveyed, by_hash);
        self.note_copies(new, &surveyed);
        let restored = self.restore_since(new, &surveyed, continuity);
        if restored == Some(Cause::Unproved) {
            continuity = Continuity::Unknown;
        }
        let is_back = good.is_some_and(|good| !new.is_reborn_since(good))
            && surveyed.is_from_before_loss(GOOD, PREVIOUS);
        let cause = match continuity {
            _ if restored.is_some() => restored,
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
            _ if loss.is_some() || self.is_new_copy(new) => None,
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
        new.apply(self.acceptance);
        let outlived = self.moved.as_ref().filter(|run| {
            new.cluster_id == previous.cluster_id && !new.is_of_copy() && run.is_outlived_by(new)
        });
        new.copy_reason = new.copy_reason.or_else(|| outlived.map(|_| CopyReason::Retired));
        new.ancestry = Some(Box::new(Ancestry {
            sample: surveyed.sample,
            decline,
            continuity: Some(continuity),
            fork,
            outlives: outlived.map(|run| run.began),
        }));
    }

    /// Passes on the known pairs, and adds a pair for the first backup of an etcd that runs beside the previous one.
    fn note_copies(&self, new: &mut Backup, surveyed: &Surveyed) {
        let previous = &self.previous.backup;
        let mut pairs = self.copies.clone().unwrap_or_default();
        new.copy_reason = self.copy_reason;
        // A copy that is refreshed in its place, under a name of its own, is an ordinary restore.
        let is_in_place = new.members().is_some() && new.members() == previous.members();
        if self.is_first_of_cluster && !is_in_place && surveyed.is_marked_as_copy {
            pairs.push(CopyPair { is_declared: true, ..CopyPair::between(previous, new) });
            new.copy_reason = Some(CopyReason::Declared);
        } else if !is_in_place && self.outlived_restore.is_some_and(|first| new.revision >= first) {
            pairs.push(CopyPair::between(previous, new));
            new.copy_reason = Some(CopyReason::Undecided);
        }
        for old in previous.copy_pairs() {
            if pairs.iter().all(|pair| (pair.original, pair.copy) != (old.original, old.copy)) {
                pairs.push(*old);
            }
        }
        pairs.truncate(MOST_PAIRS);
        if !pairs.is_empty() || self.copies.is_some() {
            new.copies = Some(
                pairs.into_iter().map(|pair| CopyPair { is_derived: false, ..pair }).collect(),
            );
        }
    }

    const fn is_new_copy(&self, new: &Backup) -> bool {
        self.is_first_of_cluster && new.is_of_copy()
    }

    /// Returns [`Cause::Restore`] if a restore lies before the new backup, and [`Cause::Unproved`] if
    /// the restored data may be those of a stranger.
    fn restore_since(
        &self,
        new: &Backup,
        surveyed: &Surveyed,
        continuity: Continuity,
    ) -> Option<Cause> {
        if self.is_new_copy(new) {
            return Some(Cause::Restore);
        }
        let previous = &self.previous.backup;
        let last_good = self.good.as_ref().unwrap_or(&self.previous);
        let good = &last_good.backup;
        let known = last_good.loss().revision.max(previous.open_loss().map_or(0, |it| it.revision));
        // Version 0.1.4 has marked the backups after a restore with `etcdutl` as a loss.
        let has_new_raise = surveyed.last_raise.is_some_and(|raise| {
            let is_higher =
                raise > known && (raise > self.previous.loss().revision || continuity.is_yes());
            // Our own restores exceed all known revisions, but `etcdutl` adds a number to its snapshot.
            // A volume of an earlier restore would come back at the same addresses.
            let is_foreign =
                raise < FIRST_REVISION_BY_TIME || new.is_elsewhere_than(previous.members());
            is_higher || self.is_first_of_cluster && is_foreign
        });
        let has_raised_numbers = new.is_restored_since(previous) && new.is_restored_since(good);
        let recorded = self.restore.as_ref().or_else(|| Some(&self.restored.as_ref()?.0));
        let is_expected = recorded.is_some_and(|run| new.revision >= run.revision())
            || !new.is_elsewhere_than(good.members());
        if has_new_raise && (is_expected || !good.is_unrelated_to(&surveyed.sample))
            || has_raised_numbers && is_expected
        {
            return Some(Cause::Restore);
        }
        has_new_raise.then_some(Cause::Unproved).filter(|_| !continuity.is_yes())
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
        let mut sample = source.sample().or(similar).cloned();
        // The recorded changes may have had a mass deletion, which must not be reported again.
        if let Some((sample, keys)) = sample.as_mut().zip(surveyed.restored_keys)
            && let Some((accepted, fold)) = self.acceptance.zip(run.recipe.as_ref())
            && accepted.covers_changes(source.time, fold.revision)
        {
            sample.durable_keys = keys;
        }
        let mut deletion = surveyed.deletion_after(source, sample.as_ref())?;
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
        let is_restored = self.expected_restore(new).is_some();
        let has_restored_keys =
            is_restored && self.restored.as_ref().is_some_and(|(_, source)| source.keys > 0);
        match surveyed.continues(PREVIOUS) {
            _ if new.is_reborn_since(previous) || by_hash == Continuity::No => Continuity::No,
            _ if !is_sampled && new.has_older_compaction(previous) => Continuity::No,
            // etcd has neither the restored data nor those from before the restore.
            Continuity::Unknown if is_restored => Continuity::No,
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
        outlives: None,
    }));
}
