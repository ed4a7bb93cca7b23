//! The invariants of the store: it keeps the last good data, stays bounded, and shows no secrets.

use super::Judge;
use crate::days::holdings::Holdings;
use crate::days::ledger::StateId;
use crate::days::{Fault, FaultKind, Host, Inventory, LEASED_KEYS, Settings};

/// The backups that may stay beside those of the rules: the bases of a recording, and one that is in doubt.
const SPARE_BACKUPS: usize = 3;
/// The backups that a disaster may add: the last one before it, a base of its recording, and the first one after it.
const BACKUPS_PER_DISASTER: usize = 3;
/// With this number of keys, the deletion of all but two is a mass deletion.
const MANY_KEYS: usize = 15;

impl Judge {
    pub(in crate::days) fn check_store(&mut self, inventory: &Inventory) -> Result<(), Fault> {
        if let Some(file) = inventory.leaks.first() {
            self.report(
                FaultKind::PlainData,
                format!("{file} shows the name or the value of a key"),
            );
        }
        self.holdings = Holdings::of(inventory, &self.ledger, &self.survivors).map_err(|file| {
            FaultKind::SetUp.because(format!("the ledger has no state for {file}"))
        })?;
        if let Some(secured) = self.secured {
            let mut later = self.holdings.writes.range(secured..);
            if !later.any(|id| self.ledger.includes(*id, secured) && !self.is_after_deletion(*id)) {
                let text = format!("the store has lost {}", self.ledger.describe(secured));
                self.report(FaultKind::GoodDataDeleted, text);
            }
        }
        self.secured = self.secured.max(self.holdings.newest_towards(self.good(), &self.ledger));
        Ok(())
    }

    /// Call this after a week of pruning.
    pub(in crate::days) fn check_size(&mut self, settings: &Settings) {
        let by_rules = settings.keep_last + settings.keep_daily;
        let limit = by_rules + SPARE_BACKUPS + BACKUPS_PER_DISASTER * self.disasters;
        let taken =
            self.holdings.backups.iter().filter(|(backup, _)| backup.time.is_some()).count();
        if taken > limit {
            self.report(
                FaultKind::UnboundedStore,
                format!("{taken} backups stay; the limit is {limit}"),
            );
        }
    }

    /// Notes the state of the backup that `--save-survivor` has just made.
    pub(in crate::days) fn add_survivor(&mut self, host: Host, inventory: &Inventory) {
        for backup in inventory.backups.iter().filter(|backup| backup.time.is_none()) {
            let disk = self.disks.get(&host).copied().unwrap_or_else(|| self.ledger.head());
            let mut line = self.ledger.line(disk);
            if let Some(state) =
                line.find(|id| self.ledger[*id].contents.revision == backup.revision)
            {
                self.survivors.entry(backup.id.clone()).or_insert(state);
            }
        }
    }

    /// Returns `true` if the store has the present keys, and its newest backup is of the present line.
    pub(in crate::days) fn is_present_stored(&self) -> bool {
        let head = self.ledger.head();
        let newest = self.holdings.backups.iter().max_by_key(|(backup, _)| backup.time);
        self.holdings.has(head, &self.ledger)
            && newest.is_some_and(|(_, state)| self.ledger.is_same_cluster(head, *state))
    }

    pub(in crate::days) fn has_many_stored_keys(&self) -> bool {
        self.secured.is_some_and(|state| self.has_many_keys(state))
            && self.has_many_keys(self.ledger.head())
    }

    pub(super) fn has_many_keys(&self, state: StateId) -> bool {
        self.ledger[state].contents.data.range(..LEASED_KEYS.start).count() >= MANY_KEYS
    }

    /// Returns the ids of the good backups that lack stored writes.
    pub(in crate::days) fn outdated_backups(&self) -> Vec<String> {
        let Some(best) = self.holdings.newest_towards(self.good(), &self.ledger) else {
            return Vec::new();
        };
        let outdated = self.holdings.backups.iter().filter(|(_, state)| {
            self.ledger.descends(best, *state) && !self.ledger.includes(*state, best)
        });
        outdated.map(|(backup, _)| backup.id.clone()).collect()
    }
}
