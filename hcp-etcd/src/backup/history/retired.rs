//! Sets aside what an old cluster stores after a restore has moved etcd to other addresses.
//!
//! The restored cluster stays the main branch, so its losses are still noticed. But the restore may
//! have been a rehearsal behind a firewall, so a default is refused until a person decides.

use jiff::Timestamp;

use super::catalog::BackupCatalog;
use crate::backup::formats::chain::Chain;
use crate::backup::formats::clock_watch::SKEW;
use crate::backup::formats::copies::CopyReason;
use crate::backup::formats::run::Run;
use crate::backup::{Backup, RestoreRefusal};
use crate::time::after;
use crate::topology::ClusterId;

impl BackupCatalog {
    /// Returns the reason why this backup is set aside, unless its cluster was accepted as the production.
    pub(super) fn retirement_of(&self, backup: &Backup) -> Option<CopyReason> {
        let began = backup.ancestry.as_ref()?.outlives?;
        if self.chosen.restores_of_rivals.contains(&began) {
            return None;
        }
        let is_decided = self.chosen.retired.contains(&backup.cluster_id);
        Some(if is_decided { CopyReason::Rejected } else { CopyReason::Retired })
    }

    /// Returns the first restore that has moved etcd away from the cluster of this backup.
    pub(super) fn move_after(&self, backup: &Backup) -> Option<&Run> {
        let mut runs = self.restores.iter().rev();
        runs.find(|run| !run.precedes(backup) && run.is_beside(backup))
    }

    /// Cuts each recording at the move that has retired its cluster. The whole recording is set aside.
    pub(super) fn cut_retired_chains(&mut self) {
        for index in 0..self.chains.len() {
            let chain = &self.chains[index];
            let bases = self.bases(chain);
            let Some(run) = bases.iter().rev().find_map(|base| self.move_after(base)) else {
                continue;
            };
            // A merged file can have the restored revision, and later changes, too.
            let restored = run.recipe.as_ref().map_or(0, |recipe| recipe.revision);
            let moved = after(run.time(), SKEW);
            if chain.until() <= Some(moved) {
                continue;
            }
            let mut files = chain.files.clone();
            files.retain(|file| file.until <= moved || file.first <= restored);
            let before = Chain::new(chain.id.clone(), files);
            self.retired_chains.push(std::mem::replace(&mut self.chains[index], before));
        }
    }

    /// Returns each cluster that has stored data after its move, with the time of these data.
    pub(super) fn retired(&self) -> impl Iterator<Item = (ClusterId, Timestamp)> {
        let backups = self.backups.iter().filter(|backup| self.retirement_of(backup).is_some());
        let recorded = |chain: &Chain| chain.id.cluster_id().zip(chain.until());
        let chains = self.retired_chains.iter().filter_map(recorded);
        backups.map(|backup| (backup.cluster_id, backup.time)).chain(chains)
    }

    /// Refuses a default if a retired cluster has stored data since the last restore.
    pub(super) fn check_retired(&self) -> Result<(), RestoreRefusal> {
        let last_restore = self.restores.first();
        let undecided = self.retired().filter(|(cluster, time)| {
            !self.chosen.retired.contains(cluster)
                && last_restore.is_none_or(|run| run.time() < *time)
        });
        let Some((cluster, time)) = undecided.max_by_key(|(_, time)| *time) else { return Ok(()) };
        let own = self.backups.iter().filter(|backup| backup.cluster_id == cluster);
        let old = own.filter(|backup| backup.imported.is_none()).max_by_key(|backup| backup.time);
        let (Some(old), Some(newest)) = (old, self.in_order().first().copied()) else {
            return Ok(());
        };
        Err(match last_restore.filter(|run| !run.precedes(newest)) {
            Some(run) => self.outlived(run, old),
            None => RestoreRefusal::TwoBranches {
                original: old.id().to_owned(),
                original_time: time,
                copy: newest.id().to_owned(),
                copy_time: newest.time,
            },
        })
    }

    /// Returns the refusal for a restore whose cluster has no backup. `old` is of the old cluster.
    pub(super) fn outlived(&self, run: &Run, old: &Backup) -> RestoreRefusal {
        RestoreRefusal::RestoreOutlived {
            began: run.began,
            original: old.id().to_owned(),
            restored: self.source_of(run).map(|source| self.name_of(&source)),
        }
    }
}
