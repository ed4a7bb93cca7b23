//! Decides whether a member or an import has writes that a restore of the newest data must not drop.

use super::catalog::{BackupCatalog, EMPTY};
use super::restore_point::RestoreTarget;
use super::survey::{Reference, Surveyed};
use crate::backup::formats::ancestry::Continuity;
use crate::backup::formats::sample::Sample;
use crate::backup::{Backup, Divergence};
use crate::snapshot::restore::BUMP;

/// The indexes of the references.
const CHOSEN: usize = 0;
const LOST: usize = 1;

/// The relation of a database to the chosen data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::backup) enum SurvivorStatus {
    /// The database has no later write.
    Behind,
    /// The database continues the chosen data.
    Survivor,
    /// The database has a higher revision, and no evidence says more.
    Unknown,
    /// The later writes follow a loss, a mass deletion, or a restore that the choice goes back behind.
    OtherBranch(Divergence),
}

impl BackupCatalog {
    /// Returns the references for the survey of a database that may be a survivor.
    pub(in crate::backup) fn survivor_references(&self, chosen: &Sample) -> Vec<Reference> {
        let mut references = vec![Reference::of_sample(chosen.clone())];
        references.extend(self.after_loss().map(Reference::of));
        references
    }

    pub(in crate::backup) fn survivor_status(
        &self,
        chosen: &Sample,
        restore_target: RestoreTarget,
        database: &Surveyed,
    ) -> SurvivorStatus {
        if database.last_write <= chosen.revision {
            return SurvivorStatus::Behind;
        }
        let is_restored = database.sample.revision - chosen.revision >= BUMP;
        let restore = self
            .restores
            .iter()
            .find(|run| (chosen.revision + 1..=database.sample.revision).contains(&run.revision()));
        let has_other_source = restore
            .and_then(|run| self.source_of(run))
            .is_some_and(|source| source.revision < chosen.revision);
        let is_deleted = database.before_deletion(Some(chosen)).is_some();
        if restore_target.last_good && is_deleted {
            return SurvivorStatus::OtherBranch(Divergence::MassDeletion);
        } else if restore_target.revokes && has_other_source {
            return SurvivorStatus::OtherBranch(Divergence::Restore);
        }
        match database.continues(CHOSEN) {
            _ if database.is_from_before_loss(CHOSEN, LOST) => SurvivorStatus::Survivor,
            // The store may not know the restore, whose branch is the newest then.
            _ if (is_restored || restore.is_some()) && !restore_target.revokes => {
                SurvivorStatus::Unknown
            }
            Continuity::Unknown if self.after_loss().is_none() => SurvivorStatus::Unknown,
            _ if is_restored || restore.is_some() => {
                SurvivorStatus::OtherBranch(Divergence::Restore)
            }
            _ if database.continues(LOST).is_yes() => SurvivorStatus::OtherBranch(Divergence::Loss),
            verdict => SurvivorStatus::OtherBranch(divergence_of(verdict)),
        }
    }

    /// Returns the imports that may be saved survivors, the highest revision first. A later restore
    /// has decided about an import.
    pub(in crate::backup) fn later_imports(&self, chosen: &Backup) -> Vec<&Backup> {
        let since = self.restores.first().map_or(chosen.time, |run| run.time().max(chosen.time));
        let is_later = |backup: &&Backup| {
            backup.folded.is_none()
                && backup.revision > chosen.revision.max(1)
                && backup.imported.as_ref().is_some_and(|imported| imported.at > since)
        };
        let mut imports: Vec<_> = self.backups.iter().filter(is_later).collect();
        imports.sort_by_key(|backup| std::cmp::Reverse(backup.revision));
        imports
    }

    /// Returns the newest backup if it has an open loss.
    fn after_loss(&self) -> Option<&Backup> {
        self.in_order().first().copied().filter(|newest| newest.open_loss().is_some())
    }
}

#[cfg(feature = "kube")]
impl Surveyed {
    /// Returns `true` if the database has another history than its only reference, or has had a mass
    /// deletion since. The deletion of all keys counts, however few they were.
    pub(in crate::backup) fn has_lost(&self, reference: &Sample) -> bool {
        self.continues(CHOSEN) == Continuity::No
            || self.before_deletion(Some(reference)).is_some()
            || self.sample.durable_keys == 0 && reference.durable_keys > 0
    }
}

/// Returns the standing of a database without a higher revision. `chosen` is the survey of the chosen
/// data, with the sample of that database as its reference.
pub(in crate::backup) fn status_of_older(database: &Surveyed, chosen: &Surveyed) -> SurvivorStatus {
    if database.sample.revision <= EMPTY || chosen.has_last_write_of(0) {
        SurvivorStatus::Behind
    } else {
        SurvivorStatus::OtherBranch(divergence_of(chosen.continues(0)))
    }
}

const fn divergence_of(verdict: Continuity) -> Divergence {
    match verdict {
        Continuity::No => Divergence::Loss,
        Continuity::Yes(_) | Continuity::Unknown => Divergence::Unproved,
    }
}

/// Returns the reference for [`standing_of_older`] if a database only seems to be behind: a restore has
/// raised its revision, and its keys are not the chosen keys. Its writes may be of another branch.
pub(in crate::backup) fn before_raise(database: &Surveyed, chosen: &Sample) -> Option<Reference> {
    let Surveyed { sample, last_write, .. } = database;
    let has_other_keys = sample.keys != chosen.keys || sample.digest != chosen.digest;
    (has_other_keys && (EMPTY + 1..=chosen.revision).contains(last_write))
        .then(|| Reference::of_sample(Sample { revision: *last_write, ..sample.clone() }))
}
