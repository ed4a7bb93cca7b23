//! [`Batch`]: the plain content of a segment.
//!
//! All numbers have 8 bytes, and are little-endian. First come the number of leases, and the id and the time to live
//! of each. Then, for each revision: its number, its arrival in milliseconds of Unix time, and the number of its changes.
//! A change is 1 for a deletion or else 0, the length of its row, and the row.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::trail::Lineage;
use crate::snapshot::rows::Change;
use crate::time::after;

/// Whole revisions that follow each other.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in crate::backup) struct Batch {
    /// The time to live of each lease that a change names, in seconds.
    pub(in crate::backup) leases: BTreeMap<i64, i64>,
    pub(in crate::backup) revisions: Vec<Arrived>,
    /// The header of the segment stores this.
    pub(in crate::backup) backlog: Option<Backlog>,
    /// The header stores this, too.
    pub(in crate::backup) lineage: Option<Lineage>,
}

/// Revisions that were written while no recorder listened. Their arrival does not tell their time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Backlog {
    /// They were all written after this time.
    pub(in crate::backup) since: Timestamp,
    /// The last of them.
    pub(in crate::backup) last: u64,
}

/// A revision, and the time at which it reached the recorder. It was written before that.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::backup) struct Arrived {
    pub(in crate::backup) number: u64,
    pub(in crate::backup) at: Timestamp,
    pub(in crate::backup) changes: Vec<Change>,
}

impl Batch {
    /// Returns the revisions that may have arrived more than `tolerance` after their write. All
    /// revisions of the batch were written after `since`.
    pub(in crate::backup) fn late(&self, since: Timestamp, tolerance: Duration) -> Option<Backlog> {
        let last = self.revisions.iter().rfind(|revision| revision.at > after(since, tolerance))?;
        Some(Backlog { since, last: last.number })
    }

    pub(in crate::backup) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = (self.leases.len() as u64).to_le_bytes().to_vec();
        for (id, seconds) in &self.leases {
            bytes.extend([*id, *seconds].map(i64::to_le_bytes).as_flattened());
        }
        for Arrived { number, at, changes } in &self.revisions {
            let head = [*number, at.as_millisecond().cast_unsigned(), changes.len() as u64];
            bytes.extend(head.map(u64::to_le_bytes).as_flattened());
            for Change { is_deletion, row } in changes {
                bytes.extend(
                    [u64::from(*is_deletion), row.len() as u64]
                        .map(u64::to_le_bytes)
                        .as_flattened(),
                );
                bytes.extend_from_slice(row);
            }
        }
        bytes
    }

    pub(in crate::backup) fn parse(mut bytes: &[u8]) -> Option<Self> {
        let (rest, mut batch) = (&mut bytes, Self::default());
        for _ in 0..number(rest)? {
            batch.leases.insert(number(rest)?.cast_signed(), number(rest)?.cast_signed());
        }
        while !rest.is_empty() {
            let (revision, at, count) = (number(rest)?, number(rest)?, number(rest)?);
            let change = |_| {
                let (is_deletion, length) = (number(rest)? == 1, number(rest)?.try_into().ok()?);
                Some(Change { is_deletion, row: rest.split_off(..length)?.to_vec() })
            };
            let changes = (0..count).map(change).collect::<Option<_>>()?;
            let at = Timestamp::from_millisecond(at.cast_signed()).ok()?;
            batch.revisions.push(Arrived { number: revision, at, changes });
        }
        Some(batch)
    }
}

/// Returns a checksum of the writes of a revision, or of its deletions if it has no write. An old
/// etcd forgets the deletions at the revision of a compaction.
pub(in crate::backup) fn anchor(changes: &[Change]) -> u32 {
    let only_deletes = changes.iter().all(|change| change.is_deletion);
    let counted = changes.iter().filter(|change| only_deletes || !change.is_deletion);
    counted.fold(0, |sum, change| crc32c::crc32c_append(sum, &change.row))
}

fn number(rest: &mut &[u8]) -> Option<u64> {
    Some(u64::from_le_bytes(rest.split_off(..8)?.try_into().ok()?))
}
