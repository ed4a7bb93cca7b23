//! [`Database`]: the rows of an etcd, in the format that etcd stores.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use hcp_testkit::days::{BIRTH_KEY, Change, Contents, Host, Key, LEASED_KEYS};

use crate::backup::history::survey::{Reference, Survey, Surveyed};
use crate::snapshot::rows::{self, Row};
use crate::topology::{EtcdUrl, MemberName};

/// The data of a member, or a snapshot.
#[derive(Clone, Default, PartialEq)]
pub(super) struct Database {
    pub(super) cluster_id: u64,
    pub(super) revision: u64,
    pub(super) compacted: u64,
    /// The revision of the empty row that the last restore has left.
    raised: Option<u64>,
    /// Stands for the ids that a restore gives to the members of a copy.
    pub(super) is_marked_as_copy: bool,
    pub(super) members: Vec<Host>,
    pub(super) users: BTreeSet<usize>,
    rows: Vec<Rc<Write>>,
    keys: BTreeMap<Key, Rc<Write>>,
}

/// One row.
#[derive(PartialEq)]
pub(super) struct Write {
    pub(super) revision: u64,
    pub(super) change: rows::Change,
    key: Key,
    value: Option<usize>,
    created: u64,
    version: u64,
}

impl Database {
    /// The same hosts get the same cluster id again.
    pub(super) fn empty(hosts: &[Host]) -> Self {
        let cluster_id = hosts.iter().map(|host| 1_u64 << host).sum();
        Self { cluster_id, revision: 1, members: hosts.to_vec(), ..Self::default() }
    }

    /// Returns the data of a new cluster with these keys.
    pub(super) fn restored(mut self, hosts: &[Host], cluster_id: u64, revision: u64) -> Self {
        self.compact(revision);
        let (raised, members) = (Some(revision), hosts.to_vec());
        Self { cluster_id, revision, raised, members, is_marked_as_copy: false, ..self }
    }

    pub(super) fn change(&mut self, change: &Change) {
        let next = self.revision + 1;
        match change {
            Change::Put(keys, value) => {
                keys.clone().for_each(|key| self.write(next, key, Some(*value)));
            }
            Change::Delete(keys) => {
                while let Some((key, _)) = self.keys.range(keys.clone()).next() {
                    self.write(next, *key, None);
                }
            }
            Change::Compact(revision) => self.compact(*revision),
            Change::AddUser(user) => self.users.extend([*user]),
            Change::AddMember(host) => self.members.push(*host),
            Change::RemoveMember(host) => self.members.retain(|other| other != host),
        }
    }

    fn write(&mut self, revision: u64, key: Key, value: Option<usize>) {
        let old = self.keys.get(&key);
        let created = old.map_or(revision, |old| old.created);
        let version = old.map_or(1, |old| old.version + 1);
        let name = key.to_string();
        let numbers = [created, revision, version].map(u64::cast_signed);
        let lease = LEASED_KEYS.contains(&key).into();
        let change = match value {
            Some(value) => {
                rows::Change::put(name.as_bytes(), value.to_string().as_bytes(), numbers, lease)
            }
            None => rows::Change::deletion(name.as_bytes()),
        };
        self.apply(&Rc::new(Write { revision, change, key, value, created, version }));
    }

    pub(super) fn apply(&mut self, write: &Rc<Write>) {
        self.revision = write.revision;
        self.rows.push(Rc::clone(write));
        match write.value {
            Some(_) => self.keys.insert(write.key, Rc::clone(write)),
            None => self.keys.remove(&write.key),
        };
    }

    /// As in etcd, a deletion at the revision of the compaction stays.
    pub(super) fn compact(&mut self, revision: u64) {
        self.compacted = self.compacted.max(revision);
        let old = self.rows.iter().take_while(|row| row.revision <= revision);
        let newest: BTreeMap<_, _> = old.map(|row| (row.key, row.revision)).collect();
        self.rows.retain(|row| {
            row.revision >= revision || row.value.is_some() && newest[&row.key] == row.revision
        });
    }

    pub(super) fn rows_after(&self, revision: u64) -> &[Rc<Write>] {
        &self.rows[self.rows.partition_point(|row| row.revision <= revision)..]
    }

    /// Returns `true` if etcd would report the hash of an earlier snapshot for the revision of that snapshot.
    pub(super) fn has_hash_of(&self, earlier: &Self) -> bool {
        self.compacted == earlier.compacted && self.rows.starts_with(&earlier.rows)
    }

    pub(super) fn key_count(&self) -> u64 {
        self.keys.len() as u64
    }

    pub(super) fn born(&self) -> Option<u64> {
        self.keys.get(&BIRTH_KEY).map(|key| key.created)
    }

    pub(super) fn contents(&self) -> Contents {
        let data = self.keys.values().filter_map(|row| Some((row.key, row.value?))).collect();
        Contents { revision: self.revision, data, users: self.users.clone() }
    }

    pub(super) fn survey(&self, references: Vec<Reference>) -> Surveyed {
        let mut survey = Survey::new(self.compacted, references);
        let mut raised = self.raised;
        let raise = |revision| Row { revision, is_deletion: false, content: &[] };
        for write in &self.rows {
            if let Some(revision) = raised.take_if(|revision| *revision < write.revision) {
                survey.add(raise(revision));
            }
            let is_deletion = write.change.is_deletion;
            survey.add(Row { revision: write.revision, is_deletion, content: &write.change.row });
        }
        if let Some(revision) = raised {
            survey.add(raise(revision));
        }
        let mut surveyed = survey.finish();
        surveyed.is_marked_as_copy = self.is_marked_as_copy;
        surveyed
    }
}

pub(super) fn member(host: Host) -> (MemberName, EtcdUrl) {
    (format!("m{host}").parse().unwrap(), format!("http://host-{host}:2380").parse().unwrap())
}
