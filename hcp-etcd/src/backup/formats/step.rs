//! [`ClockStep`]: the true order of chains and backups, where their timestamps mislead.

use std::collections::BTreeMap;

use jiff::Timestamp;
use object_store::path::Path;
use serde::{Deserialize, Serialize};

use super::chain::{Chain, ChainId};
use super::clock_watch::Times;
use crate::backup::Backup;
use crate::backup::formats::manifest::directory;

/// The extension of its file. That is beside the manifests, where older versions ignore it.
pub(in crate::backup) const EXTENSION: &str = "clock-step";

/// The record of a chain that began after a clock had stepped back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct ClockStep {
    chain: String,
    began: Timestamp,
    /// The earlier chains with later times, and their last revisions.
    earlier_chains: BTreeMap<String, u64>,
    /// The ids of the earlier backups with later times.
    earlier_backups: Vec<String>,
    /// The times that occurred twice.
    pub(in crate::backup) repeated: Vec<Times>,
}

impl ClockStep {
    /// Returns the record that the chain of `base` needs, if any. `chains` and `taken` precede it.
    pub(in crate::backup) fn of<'a>(
        base: &Backup,
        chains: &[Chain],
        taken: impl Iterator<Item = &'a Backup>,
        mut repeated: Vec<Times>,
    ) -> Option<Self> {
        let (id, mut earlier_chains) = (ChainId::of(base), BTreeMap::new());
        for chain in chains.iter().filter(|chain| chain.id != id) {
            if let Some(until) = chain.until().filter(|until| *until > base.time) {
                earlier_chains.insert(chain.id.name(), chain.last_revision());
                repeated.push(chain.id.began.max(id.began)..=until);
            }
        }
        let backups = taken.filter(|backup| backup.time > base.time);
        let earlier_backups: Vec<_> = backups.map(|backup| backup.id().to_owned()).collect();
        let is_needed = !repeated.is_empty() || !earlier_backups.is_empty();
        let (chain, began) = (id.name(), id.began);
        is_needed.then_some(Self { chain, began, earlier_chains, earlier_backups, repeated })
    }

    pub(in crate::backup) fn path(&self, cluster: &str) -> Path {
        directory(cluster).join(format!("{}.{EXTENSION}", self.chain))
    }

    pub(in crate::backup) fn begins(&self, chain: &Chain) -> bool {
        self.chain == chain.id.name()
    }

    /// A chain that has grown since is not earlier, but simultaneous.
    pub(in crate::backup) fn follows_chain(&self, chain: &Chain) -> bool {
        self.earlier_chains.get(&chain.id.name()) >= Some(&chain.last_revision())
    }

    pub(in crate::backup) fn follows_backup(&self, backup: &Backup) -> bool {
        self.earlier_backups.iter().any(|id| id == backup.id())
    }

    pub(in crate::backup) fn precedes_backup(&self, backup: &Backup) -> bool {
        self.began <= backup.time && !self.follows_backup(backup)
    }

    /// Returns the last time to which this record applies.
    pub(in crate::backup) fn end(&self) -> Timestamp {
        self.repeated.iter().map(|times| *times.end()).fold(self.began, Timestamp::max)
    }
}
