//! [`Holdings`]: the states of the ledger that the files of a store can give back.

use std::collections::{BTreeMap, BTreeSet};

use super::ledger::{Ledger, StateId};
use super::{Inventory, StoredBackup};

#[derive(Debug, Default)]
pub(super) struct Holdings {
    pub(super) backups: Vec<(StoredBackup, StateId)>,
    /// The last write of each state that a backup has, or that segments reach from a backup.
    pub(super) writes: BTreeSet<StateId>,
}

impl Holdings {
    /// `survivors` has the state of each saved survivor. An error names a file that fits no state.
    pub(super) fn of(
        inventory: &Inventory,
        ledger: &Ledger,
        survivors: &BTreeMap<String, StateId>,
    ) -> Result<Self, String> {
        let mut holdings = Self::default();
        for backup in inventory.backups.iter().filter(|backup| !backup.is_of_spare_host) {
            let state = survivors.get(&backup.id).copied();
            let state = state.or_else(|| ledger.locate(backup.time?, backup.revision));
            let state = state.ok_or_else(|| format!("{backup:?}"))?;
            let state = backup.users.map_or(state, |users| ledger.with_users(state, users));
            holdings.backups.push((backup.clone(), state));
            holdings.writes.extend(ledger[state].last_write);
        }
        let mut recorded = BTreeSet::new();
        for segment in &inventory.segments {
            let end = ledger.locate(segment.time, segment.last);
            let line = ledger.line(end.ok_or_else(|| format!("{segment:?}"))?);
            let states = line.take_while(|id| ledger[*id].contents.revision >= segment.first);
            recorded.extend(states.filter(|id| ledger[*id].last_write == Some(*id)));
        }
        for write in recorded {
            let Some(parent) = ledger[write].parent else { continue };
            let has_base = match ledger[parent].last_write {
                Some(previous) => holdings.writes.contains(&previous),
                None => {
                    holdings.backups.iter().any(|(_, state)| ledger[*state].last_write.is_none())
                }
            };
            holdings.writes.extend(has_base.then_some(write));
        }
        Ok(holdings)
    }

    /// Returns the newest stored write among a state and its ancestors.
    pub(super) fn newest_towards(&self, state: StateId, ledger: &Ledger) -> Option<StateId> {
        ledger.line(state).find(|id| self.writes.contains(id))
    }

    pub(super) fn has(&self, state: StateId, ledger: &Ledger) -> bool {
        ledger[state].last_write.is_none_or(|write| self.writes.contains(&write))
    }

    /// Returns `true` if a backup has the user of the ledger's last change.
    pub(super) fn has_last_user(&self, sent: jiff::Timestamp, ledger: &Ledger) -> bool {
        self.backups.iter().any(|(backup, state)| match backup.users {
            Some(users) => *state == ledger.head() && users == ledger.present().users.len(),
            None => backup.time >= Some(sent),
        })
    }

    /// Returns `true` if the newest backup has the last change of the voters. A backup that has begun
    /// before the change may have read the voters after the change.
    pub(super) fn has_last_voters(&self, sent: jiff::Timestamp) -> bool {
        let newest = self.backups.iter().map(|(backup, _)| backup).max_by_key(|backup| backup.time);
        newest.is_some_and(|backup| backup.has_present_voters || backup.time >= Some(sent))
    }

    /// Returns the time of the newest backup of a running etcd.
    pub(super) fn last_taken(&self) -> Option<jiff::Timestamp> {
        self.backups.iter().filter_map(|(backup, _)| backup.time).max()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::days::Change;

    #[test]
    fn the_contents_of_a_backup_say_whether_it_has_a_user() {
        let at = |second| jiff::Timestamp::from_second(second).unwrap();
        let mut ledger = Ledger::default();
        ledger.begin_empty(at(0));
        ledger.record(&Change::AddUser(1), at(4));
        for (second, users, expected) in
            [(1, 1, true), (1, 0, false), (3, 0, false), (5, 0, false), (5, 1, true)]
        {
            let backup = StoredBackup {
                id: String::new(),
                time: Some(at(second)),
                revision: 1,
                users: Some(users),
                has_present_voters: true,
                is_of_spare_host: false,
            };
            let inventory = Inventory { backups: vec![backup], ..Inventory::default() };
            let holdings = Holdings::of(&inventory, &ledger, &BTreeMap::new()).unwrap();
            assert_eq!(holdings.has_last_user(at(2), &ledger), expected, "{second} {users}");
        }
    }
}
