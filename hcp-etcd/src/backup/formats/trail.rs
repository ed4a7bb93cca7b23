//! [`Trail`]: a running checksum of all revisions of a chain, which tells histories apart.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use crate::health::HashKv;
use crate::snapshot::rows::Change;

/// The greatest number of revisions that a recorder compares with etcd before it resumes.
const LONGEST: usize = 1024;
/// The distances of the stored marks from the end. etcd may have compacted the earlier ones.
const DISTANCES: [usize; 6] = [LONGEST, 256, 32, 4, 1, 0];

/// A revision, and the checksum of its chain up to there.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Mark(pub(in crate::backup) u64, pub(in crate::backup) u32);

/// The marks of the last revisions. It is never empty.
pub(in crate::backup) struct Trail(VecDeque<Mark>);

/// The part of a segment's header that ties it to one history. Version 0.1.1 has stored none.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Lineage {
    /// The mark of the revision before the segment.
    pub(in crate::backup) follows: Mark,
    /// Some marks, up to that of its last revision.
    pub(in crate::backup) marks: Vec<Mark>,
    pub(in crate::backup) seam: Seam,
}

/// The place where a recorder has begun to watch. One watch shows only one history.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::backup) struct Seam {
    /// The last revision that was stored before.
    pub(in crate::backup) revision: u64,
    /// The hash of the watched member at that revision. `None` if the user may not ask for it.
    pub(in crate::backup) hash: Option<HashKv>,
}

impl Mark {
    /// Returns the mark of the next revision.
    pub(in crate::backup) fn then(self, changes: &[Change]) -> Self {
        let sum = changes.iter().fold(self.1, |sum, next| crc32c::crc32c_append(sum, &next.row));
        Self(self.0.saturating_add(1), sum)
    }
}

impl Trail {
    pub(in crate::backup) fn new(start: Mark) -> Self {
        Self([start].into())
    }

    pub(in crate::backup) fn end(&self) -> Mark {
        self.before_end(0)
    }

    pub(in crate::backup) fn push(&mut self, changes: &[Change]) {
        self.0.push_back(self.end().then(changes));
        if self.0.len() > LONGEST + 1 {
            self.0.pop_front();
        }
    }

    /// Returns the marks to store, the oldest first.
    pub(in crate::backup) fn marks(&self) -> Vec<Mark> {
        let mut marks = DISTANCES.map(|distance| self.before_end(distance)).to_vec();
        marks.dedup();
        marks
    }

    fn before_end(&self, distance: usize) -> Mark {
        self.0[self.0.len().saturating_sub(distance + 1)]
    }
}
