//! [`Ledger`]: every state that etcd has acknowledged, as a tree.

use std::iter::successors;
use std::ops::Index;

use jiff::Timestamp;

use super::{Change, Contents, Key};

/// The position of a state in the ledger. A later state has a higher position.
pub(super) type StateId = usize;

/// The contents of etcd after one change, an empty start or a restore.
#[derive(Debug)]
pub(super) struct State {
    pub(super) contents: Contents,
    pub(super) acknowledged: Timestamp,
    pub(super) parent: Option<StateId>,
    /// The last state, up to this one, that has changed a key.
    pub(super) last_write: Option<StateId>,
    /// The last empty start or restore, up to this state.
    origin: StateId,
}

/// A time in which etcd has served one line of states.
#[derive(Debug)]
struct Era {
    began: Timestamp,
    head: StateId,
}

/// The states of a day. The ledger computes the keys from the requests, and never copies them from etcd.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    states: Vec<State>,
    eras: Vec<Era>,
}

impl Ledger {
    /// Returns the state that etcd serves, or has served last.
    pub(super) fn head(&self) -> StateId {
        self.eras.last().map_or(0, |era| era.head)
    }

    pub(super) fn present(&self) -> &Contents {
        &self[self.head()].contents
    }

    /// Returns a number that no earlier change has used.
    pub(super) const fn fresh_number(&self) -> usize {
        self.states.len()
    }

    /// Returns `true` if deleting this key would give exactly the keys and the revision of an earlier state.
    /// After a rollback, that deletion brings the lost data back, but the ledger would record a new branch.
    pub(super) fn repeats_deletion(&self, key: Key) -> bool {
        let mut data = self.present().data.clone();
        data.remove(&key);
        let revision = self.present().revision + 1;
        self.find(|known| known.revision == revision && known.data == data).is_some()
    }

    pub(super) fn begin_empty(&mut self, now: Timestamp) {
        self.begin(None, Contents { revision: 1, ..Contents::default() }, now);
    }

    /// Begins an era with a new state that has the keys of `parent`.
    pub(super) fn begin(&mut self, parent: Option<StateId>, contents: Contents, now: Timestamp) {
        let last_write = parent.and_then(|parent| self[parent].last_write);
        let origin = self.states.len();
        self.return_to(origin, now);
        self.states.push(State { contents, acknowledged: now, parent, last_write, origin });
    }

    pub(super) fn return_to(&mut self, head: StateId, now: Timestamp) {
        self.eras.push(Era { began: now, head });
    }

    pub(super) fn record(&mut self, change: &Change, now: Timestamp) {
        let id = self.states.len();
        let mut contents = self.present().clone();
        let mut last_write = self[self.head()].last_write;
        match change {
            Change::Put(keys, value) => contents.data.extend(keys.clone().map(|key| (key, *value))),
            Change::Delete(keys) => contents.data.retain(|key, _| !keys.contains(key)),
            Change::AddUser(user) => contents.users.extend([*user]),
            Change::Compact(_) | Change::AddMember(_) | Change::RemoveMember(_) => return,
        }
        if !matches!(change, Change::AddUser(_)) {
            contents.revision += 1;
            last_write = Some(id);
        }
        let parent = Some(self.head());
        let origin = self[self.head()].origin;
        self.states.push(State { contents, acknowledged: now, parent, last_write, origin });
        if let Some(era) = self.eras.last_mut() {
            era.head = id;
        }
    }

    /// Returns a state and its ancestors, the newest first.
    pub(super) fn line(&self, state: StateId) -> impl Iterator<Item = StateId> {
        successors(Some(state), |state| self[*state].parent)
    }

    /// Returns `true` if all writes that have led to `other` have also led to `state`.
    pub(super) fn includes(&self, state: StateId, other: StateId) -> bool {
        self[other].last_write.is_none_or(|write| self.descends(state, write))
    }

    /// Returns `true` if `state` descends from `ancestor`, and no restore lies between them.
    pub(super) fn is_same_cluster(&self, state: StateId, ancestor: StateId) -> bool {
        // Nothing tells two empty starts apart.
        let is_empty_start = |id: StateId| self[id].parent.is_none();
        is_empty_start(ancestor) && is_empty_start(self[state].origin)
            || self[state].origin == self[ancestor].origin && self.descends(state, ancestor)
    }

    pub(super) fn descends(&self, state: StateId, ancestor: StateId) -> bool {
        self.line(state).find(|id| *id <= ancestor) == Some(ancestor)
    }

    /// Returns the last state of the era that has this time.
    pub(super) fn head_at(&self, time: Timestamp) -> StateId {
        self.eras[self.era_at(time)].head
    }

    fn era_at(&self, time: Timestamp) -> usize {
        self.eras.iter().rposition(|era| era.began <= time).unwrap_or(0)
    }

    /// Returns the state of a file in the store. The time of a file can lie before its revision.
    pub(super) fn locate(&self, time: Timestamp, revision: u64) -> Option<StateId> {
        // The snapshot of an etcd without any write has the revision 0.
        let revision = revision.max(1);
        let heads = self.eras[self.era_at(time)..].iter().map(|era| era.head);
        let continued = heads.clone().filter(|head| self.descends(*head, self.head_at(time)));
        continued.chain(heads).find_map(|head| {
            let line = self.line(head).skip_while(|id| self[*id].contents.revision > revision);
            let same: Vec<_> =
                line.take_while(|id| self[*id].contents.revision == revision).collect();
            same.iter().find(|id| self[**id].acknowledged <= time).or_else(|| same.last()).copied()
        })
    }

    /// Moves on over the users that were added between the time of a backup and its snapshot.
    pub(super) fn with_users(&self, state: StateId, users: usize) -> StateId {
        let fits = |id: &StateId| {
            let contents = &self[*id].contents;
            contents.revision == self[state].contents.revision
                && contents.users.len() == users
                && self.descends(*id, state)
        };
        (state..self.states.len()).find(fits).unwrap_or(state)
    }

    /// Returns the newest state whose contents fit.
    pub(super) fn find(&self, fits: impl Fn(&Contents) -> bool) -> Option<StateId> {
        self.states.iter().rposition(|state| fits(&state.contents))
    }

    pub(super) fn describe(&self, state: StateId) -> String {
        let Contents { revision, data, .. } = &self[state].contents;
        format!("state {state} (revision {revision}, {} keys)", data.len())
    }
}

impl Index<StateId> for Ledger {
    type Output = State;

    fn index(&self, id: StateId) -> &State {
        &self.states[id]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_higher_revision_of_an_emptied_etcd_includes_no_earlier_write() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let mut ledger = Ledger::default();
        ledger.begin_empty(at(0));
        ledger.record(&Change::Put(1..2, 1), at(1));
        let good = ledger.head();
        ledger.begin_empty(at(2));
        ledger.record(&Change::Put(1..2, 2), at(3));
        ledger.record(&Change::Put(1..2, 3), at(4));
        assert!(!ledger.includes(ledger.head(), good));
        assert_eq!(ledger.locate(at(1), 2), Some(good));
        assert_eq!(ledger.locate(at(3), 2), Some(ledger.head() - 1));

        ledger.begin(Some(good), ledger[good].contents.clone(), at(5));
        assert!(ledger.includes(ledger.head(), good) && ledger.includes(good, ledger.head()));
    }
}
