//! [`Keyspace`]: the keys at one revision. Makes a sample of them, and compares them with a sample.
//!
//! A compaction keeps the revision at which each key was created, the revision of its last change,
//! and its version. So these numbers are the evidence.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use crate::backup::formats::ancestry::{Continuity, Evidence};
use crate::backup::formats::sample::{Sample, SampledKey};
use crate::snapshot::rows::Row;

/// A sample has this many recent keys, and as many oldest keys, keys from between, and deleted keys.
const GROUP: usize = 8;
/// The smallest number of keys that are evidence although each has another value by now.
const FEWEST_CHANGED: usize = 3;

/// The keys that exist, by the hashes of their names.
#[derive(Default)]
pub(super) struct Keyspace {
    keys: HashMap<u64, Key>,
    durable_keys: u64,
    /// The last deleted keys, the newest first.
    deleted: VecDeque<Key>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    modified: u64,
    created: u64,
    version: u64,
    checksum: u32,
    name_check: u8,
    has_lease: bool,
}

/// The present state of a landmark's key.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Unchanged,
    Changed,
    Gone,
    /// No later writes lead from the landmark to this key.
    Impossible,
}

impl Keyspace {
    pub(super) fn apply(&mut self, row: Row<'_>) {
        let name = BuildHasherDefault::<DefaultHasher>::new().hash_one(row.key());
        let replaced = if row.is_deletion {
            self.keys.remove(&name).inspect(|key| {
                self.deleted.truncate(GROUP - 1);
                self.deleted.push_front(*key);
            })
        } else {
            let numbers = row.numbers();
            self.durable_keys += u64::from(!numbers.has_lease);
            let key = Key {
                modified: row.revision,
                created: numbers.created,
                version: numbers.version,
                checksum: crc32c::crc32c(row.content),
                name_check: low_byte(crc32c::crc32c(row.key())),
                has_lease: numbers.has_lease,
            };
            self.keys.insert(name, key)
        };
        self.durable_keys -= u64::from(replaced.is_some_and(|old| !old.has_lease));
    }

    pub(super) const fn durable_keys(&self) -> u64 {
        self.durable_keys
    }

    pub(super) fn sample(&self, revision: u64) -> Sample {
        let mut keys: Vec<_> = self.keys.values().collect();
        keys.sort_unstable_by_key(|key| key.identity());
        let groups = keys.chunk_by(|a, b| a.identity() == b.identity());
        let mut unique: Vec<_> =
            groups.filter(|group| group.len() == 1).map(|group| group[0]).collect();
        // A key with a lease ends by itself, so its absence says nothing.
        unique.retain(|key| !key.has_lease || self.durable_keys == 0);
        let mut chosen: BTreeSet<_> = unique.iter().take(GROUP).copied().collect();
        unique.sort_unstable_by_key(|key| Reverse(*key));
        chosen.extend(unique.iter().take(GROUP));
        chosen.extend(unique.iter().skip(GROUP).step_by(unique.len() / GROUP + 1));
        let sampled_key = |key: &Key| SampledKey {
            created: key.created,
            modified: key.modified,
            version: key.version,
            name_check: key.name_check,
            row_check: low_byte(key.checksum),
            created_rank: keys.partition_point(|other| other.created <= key.created) as u64,
            modified_rank: self.keys.values().filter(|other| other.modified <= key.modified).count()
                as u64,
        };
        let is_unique =
            |gone: &(u64, u8)| keys.binary_search_by_key(gone, |key| key.identity()).is_err();
        Sample {
            revision,
            keys: keys.len() as u64,
            durable_keys: self.durable_keys,
            digest: self.digest(),
            landmarks: chosen.into_iter().rev().map(sampled_key).collect(),
            deleted: self.deleted.iter().map(Key::identity).filter(is_unique).collect(),
        }
    }

    /// Compares the keys at the revision of the sample, or at a later compaction, with the sample.
    pub(super) fn continues(&self, sample: &Sample, is_compacted: bool) -> Continuity {
        if self.keys.len() as u64 == sample.keys && self.digest() == sample.digest {
            return Continuity::Yes(Evidence::Exact);
        } else if !is_compacted {
            return Continuity::No;
        }
        let fates: Vec<_> =
            sample.landmarks.iter().map(|mark| self.fate(mark, sample.revision)).collect();
        let marks = || sample.landmarks.iter().zip(&fates);
        let created =
            marks().map(|(mark, fate)| (mark.created, mark.created_rank, *fate == Fate::Gone));
        let modified = marks()
            .map(|(mark, fate)| (mark.modified, mark.modified_rank, *fate != Fate::Unchanged));
        if fates.contains(&Fate::Impossible)
            || self.keys.values().any(|key| sample.deleted.contains(&key.identity()))
            || self.has_foreign_key(sample, created, |key| key.created)
            || self.has_foreign_key(sample, modified, |key| key.modified)
        {
            return Continuity::No;
        }
        // An application writes its first keys again into an empty etcd, and a disk that has gone
        // back still has the old keys. So neither a few keys nor the old keys alone are evidence.
        let remains = |fate: &&Fate| **fate != Fate::Gone;
        let has_recent_key = fates.iter().take(GROUP).any(|fate| remains(&fate));
        let remaining = fates.iter().filter(remains).count();
        // If old rows remain, one of them must be known.
        let has_old_row =
            self.keys.values().any(|key| !key.has_lease && key.modified <= sample.revision);
        let is_distinct =
            fates.contains(&Fate::Unchanged) || remaining >= FEWEST_CHANGED && !has_old_row;
        if has_recent_key && is_distinct && remaining * 3 >= fates.len() {
            Continuity::Yes(Evidence::Sampled)
        } else {
            Continuity::Unknown
        }
    }

    /// Returns the position of the newest landmark whose row is still there.
    pub(super) fn first_unchanged(&self, sample: &Sample) -> Option<usize> {
        sample.landmarks.iter().position(|mark| self.fate(mark, sample.revision) == Fate::Unchanged)
    }

    fn digest(&self) -> u32 {
        self.keys.values().fold(0, |sum, key| sum.wrapping_add(key.checksum))
    }

    fn fate(&self, mark: &SampledKey, sampled_at: u64) -> Fate {
        let mut keys = self.keys.values();
        let Some(key) = keys.find(|key| key.identity() == (mark.created, mark.name_check)) else {
            return Fate::Gone;
        };
        // One revision writes a key at most once.
        let possible_writes = 1..=key.modified.saturating_sub(sampled_at);
        if (key.modified, key.version, low_byte(key.checksum))
            == (mark.modified, mark.version, mark.row_check)
        {
            Fate::Unchanged
        } else if possible_writes.contains(&key.version.saturating_sub(mark.version)) {
            Fate::Changed
        } else {
            Fate::Impossible
        }
    }

    /// Returns `true` if a range of past revisions has gained a key, which no later write can cause.
    /// Each of `bounds` has the revision and the rank of a landmark, and whether its key has left that revision.
    fn has_foreign_key(
        &self,
        sample: &Sample,
        bounds: impl Iterator<Item = (u64, u64, bool)>,
        revision_of: fn(&Key) -> u64,
    ) -> bool {
        let mut ranges = BTreeMap::from([(sample.revision, (sample.keys, 0))]);
        for (revision, rank, has_left) in bounds {
            let (_, count) = ranges.entry(revision).or_insert((rank, 0));
            *count += u64::from(has_left);
        }
        for key in self.keys.values() {
            if let Some((_, (_, count))) = ranges.range_mut(revision_of(key)..).next() {
                *count += 1;
            }
        }
        let mut below = 0;
        ranges
            .into_values()
            .any(|(rank, count)| count > rank.saturating_sub(std::mem::replace(&mut below, rank)))
    }
}

impl Key {
    const fn identity(&self) -> (u64, u8) {
        (self.created, self.name_check)
    }
}

const fn low_byte(checksum: u32) -> u8 {
    checksum.to_le_bytes()[0]
}
