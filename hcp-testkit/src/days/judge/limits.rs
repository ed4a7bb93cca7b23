//! The situations in which a compaction leaves the product no evidence. The manual lists them as limits.

use super::Judge;
use crate::days::{Event, LEASED_KEYS};

impl Judge {
    /// Returns `true` if most keys of the last good backup are gone. After a compaction, nothing shows
    /// that late volumes have the data of that backup.
    pub(in crate::days) fn has_outgrown_backup(&self) -> bool {
        let ledger = &self.ledger;
        let taken = self.holdings.backups.iter().filter(|(backup, _)| backup.time.is_some());
        let good =
            taken.map(|(_, state)| *state).filter(|state| ledger.descends(ledger.head(), *state));
        good.max().is_some_and(|state| {
            let keys = ledger[state].contents.data.range(..LEASED_KEYS.start);
            let remaining = keys.clone().filter(|(key, _)| ledger.present().data.contains_key(key));
            remaining.count() * 2 < keys.count()
        })
    }

    /// Returns the revision that a compaction must spare, because its row is the only evidence of a
    /// disk that has gone back: no backup has a lost write, and no key still has that row.
    pub(in crate::days) fn last_evidence(&self) -> Option<u64> {
        let ledger = &self.ledger;
        let loss = self.loss.filter(|loss| loss.cause == Event::RolledBack && !loss.is_reported)?;
        let is_lost =
            |state| ledger.descends(loss.good, state) && !ledger.includes(ledger.head(), state);
        let revision = ledger[self.secured.filter(|state| is_lost(*state))?].contents.revision;
        // The value of a key is the state that has written it.
        let has_row = ledger
            .present()
            .data
            .values()
            .any(|state| ledger[*state].contents.revision == revision);
        let has_backup = self.holdings.backups.iter().any(|(_, state)| is_lost(*state));
        (!has_row && !has_backup).then_some(revision)
    }
}
