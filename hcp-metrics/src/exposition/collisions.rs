//! Finds the series that rules have made equal. Prometheus stores only the first of such series.
#![expect(clippy::inline_always, reason = "a call for each series costs as much as its work")]

mod groups;
mod text;

use std::hash::{BuildHasher as _, Hasher as _};

use hashbrown::hash_table::Entry;
use hashbrown::{DefaultHashBuilder, HashTable};

pub(super) use self::text::TextCollisions;
use super::{Counts, FilterOptions};
use crate::relabel::Rules;

/// The number of series that are remembered. Their table takes 9 MiB.
const MOST_SERIES: usize = 900_000;

/// Hashes labels. Its seed is random, and its clones share the seed.
#[derive(Clone, Debug, Default)]
pub(super) struct LabelHasher(DefaultHashBuilder);

/// The hashes of the kept series.
#[derive(Debug)]
pub(super) struct Collisions {
    hasher: LabelHasher,
    seen: HashTable<u64>,
    keeps_names: bool,
}

impl LabelHasher {
    /// Returns the hash of a label. An empty value counts as a missing label.
    #[inline(always)]
    pub(super) fn label(&self, name: &[u8], value: &[u8]) -> u64 {
        match (name, value) {
            (_, b"") => 0,
            // Most series are buckets, and only this label is hashed for each of them.
            (b"le", _) => self.0.hash_one(value),
            _ => self.value(self.name(name), value),
        }
    }

    /// Returns the part of a label's hash that depends only on its name, which must not be `le`.
    #[inline(always)]
    pub(super) fn name(&self, name: &[u8]) -> u64 {
        self.0.hash_one(name)
    }

    /// Does the same as [`Self::label`] with the result of [`Self::name`].
    #[inline(always)]
    pub(super) fn value(&self, name: u64, value: &[u8]) -> u64 {
        if value.is_empty() {
            return 0;
        }
        let mut hasher = self.0.build_hasher();
        hasher.write_u64(name);
        hasher.write_usize(value.len());
        hasher.write(value);
        hasher.finish()
    }
}

impl Collisions {
    /// Returns `None` if the check is off, or if the rules change no label.
    pub(super) fn new(rules: &Rules, options: &FilterOptions) -> Option<Self> {
        (options.check_collisions && !rules.is_filter()).then(|| Self {
            hasher: LabelHasher::default(),
            seen: HashTable::new(),
            keeps_names: rules.keeps_names(),
        })
    }

    /// Returns the hash of a series. It is a sum, because the order of labels has no meaning.
    pub(super) fn hash<T: AsRef<[u8]>>(&self, labels: impl Iterator<Item = (T, T)>) -> u64 {
        labels
            .map(|(name, value)| self.hasher.label(name.as_ref(), value.as_ref()))
            .fold(0, u64::wrapping_add)
    }

    /// Records a metric with this number of samples, and counts the samples if its hash is known.
    #[inline(always)]
    pub(super) fn add(&mut self, hash: u64, name: &[u8], samples: u64, counts: &mut Counts) {
        let is_full = self.seen.len() >= MOST_SERIES;
        match self.seen.entry(hash, |known| *known == hash, |known| *known) {
            Entry::Occupied(_) => count_collision(name, samples, counts),
            Entry::Vacant(_) if is_full => counts.collisions_unchecked += samples,
            Entry::Vacant(place) => drop(place.insert(hash)),
        }
    }

    pub(super) fn end_family(&mut self) {
        // Clearing takes time in proportion to the capacity, so small families share one clearing.
        if self.keeps_names && self.seen.len() > self.seen.capacity() / 16 {
            self.seen.clear();
        }
    }
}

#[cold]
fn count_collision(name: &[u8], samples: u64, counts: &mut Counts) {
    counts.collisions += samples;
    counts.name_collision(&String::from_utf8_lossy(&name[..name.len().min(200)]));
}
