//! [`LastProof`]: for how long etcd was idle after the last segment.

use jiff::Timestamp;
use object_store::path::Path;
use serde::{Deserialize, Serialize};

use super::chain::ChainId;
use super::resume::Cursor;
use crate::backup::manifest::directory;

/// The record that a recorder stores when it stops. An idle etcd causes no segment, so no other
/// file has this time.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::backup) struct LastProof {
    chain: String,
    revision: u64,
    /// etcd still had this revision at this time.
    until: Timestamp,
}

impl LastProof {
    pub(super) fn of(cursor: &Cursor) -> Self {
        Self { chain: cursor.chain.name(), revision: cursor.revision(), until: cursor.proved }
    }

    pub(in crate::backup) fn path(cluster: &str) -> Path {
        directory(cluster).join("last.proof")
    }

    /// Returns the time of the proof, if it is about this end of a chain.
    pub(super) fn at_end_of(&self, chain: &ChainId, revision: u64) -> Option<Timestamp> {
        (self.revision == revision && self.chain == chain.name()).then_some(self.until)
    }
}
