//! [`LastProof`]: the end of a recording, and for how long etcd was idle after the last segment.

use jiff::Timestamp;
use object_store::path::Path;
use serde::{Deserialize, Serialize};

use super::chain::{Chain, ChainId};
use crate::backup::Backup;
use crate::backup::formats::manifest::directory;

/// The record that a recorder stores when it stops. An idle etcd causes no segment, so no other
/// file has this time.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(in crate::backup) struct LastProof {
    chain: String,
    /// The last stored revision.
    pub(in crate::backup) revision: u64,
    /// etcd still had this revision at this time.
    pub(in crate::backup) until: Timestamp,
}

impl LastProof {
    pub(in crate::backup) fn new(chain: &ChainId, revision: u64, until: Timestamp) -> Self {
        Self { chain: chain.name(), revision, until }
    }

    pub(in crate::backup) fn path(cluster: &str) -> Path {
        directory(cluster).join("last.proof")
    }

    /// Returns `true` if this chain still has the last stored revision.
    pub(in crate::backup) fn is_reached_by(&self, chain: &Chain) -> bool {
        self.chain == chain.id.name() && chain.last_revision() >= self.revision
    }

    /// Returns `true` if the recording has gone on from this backup.
    pub(in crate::backup) fn continues(&self, backup: &Backup) -> bool {
        let of_backup = ChainId::of(backup);
        ChainId::parse(&self.chain)
            .is_some_and(|own| own.owner == of_backup.owner && own.began <= of_backup.began)
    }

    /// Returns the time of the proof, if it is about this end of a chain.
    pub(in crate::backup) fn at_end_of(&self, chain: &ChainId, revision: u64) -> Option<Timestamp> {
        (self.revision == revision && self.chain == chain.name()).then_some(self.until)
    }
}
