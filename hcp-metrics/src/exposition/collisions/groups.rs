//! Remembers the series of a histogram in one entry, with a bit for each bound, the sum and the count.

use hashbrown::HashTable;
use hashbrown::hash_table::Entry;

/// The number of groups that are remembered. Their table takes half a MiB.
const MOST_GROUPS: usize = 28_000;
const MOST_BOUNDS: usize = 62;
const SUM: u64 = 1 << MOST_BOUNDS;
const COUNT: u64 = SUM << 1;

/// Series that differ only in `le` and in the suffix of their name. No entry is removed within a family.
/// So a series and its duplicate are either both recorded here, or both by their own hash.
#[derive(Debug, Default)]
pub(super) struct Groups {
    /// The hash of each group, and the bits of its series.
    masks: HashTable<(u64, u64)>,
    /// The bound of each bit.
    bounds: Vec<u64>,
    /// The index of the bound that probably comes next.
    next: usize,
}

impl Groups {
    /// Returns the name without its suffix and the bit of a series, if the series can be part of a group.
    #[inline(always)]
    pub(super) fn member<'n>(&mut self, name: &'n [u8], le: &[u8]) -> Option<(&'n [u8], u64)> {
        if le.is_empty() {
            let sum = name.strip_suffix(b"_sum").map(|stem| (stem, SUM));
            return sum.or_else(|| Some((name.strip_suffix(b"_count")?, COUNT)));
        }
        // A NUL at the end would look like a shorter bound.
        let stem =
            name.strip_suffix(b"_bucket").filter(|_| le.len() <= 8 && le.last() != Some(&0))?;
        Some((stem, self.bit(le.iter().rfold(0, |value, byte| (value << 8) | u64::from(*byte)))?))
    }

    /// Adds the bits of bounds and totals to `mask`. Returns `None` if a bound is repeated, or gets no bit.
    #[inline(always)]
    pub(super) fn extend(
        &mut self,
        mut mask: u64,
        bounds: &[u64],
        [sum, count]: [bool; 2],
    ) -> Option<u64> {
        if self.bounds.get(self.next..self.next + bounds.len()) == Some(bounds) {
            let bits = ((1 << bounds.len()) - 1) << self.next;
            mask |= Some(bits).filter(|bits| mask & bits == 0)?;
        } else {
            for bound in bounds {
                mask |= self.bit(*bound).filter(|bit| mask & bit == 0)?;
            }
        }
        Some(mask | (u64::from(sum) * SUM) | (u64::from(count) * COUNT))
    }

    /// Adds the series in `bits` to the group with this hash. Returns `false` if one of these series was seen before,
    /// and `None` if the table has no room for another group.
    #[inline(always)]
    pub(super) fn insert(&mut self, hash: u64, bits: u64) -> Option<bool> {
        let is_full = self.masks.len() >= MOST_GROUPS;
        match self.masks.entry(hash, |known| known.0 == hash, |known| known.0) {
            Entry::Occupied(known) if known.get().1 & bits != 0 => return Some(false),
            Entry::Occupied(known) => known.into_mut().1 |= bits,
            Entry::Vacant(_) if is_full => return None,
            Entry::Vacant(place) => drop(place.insert((hash, bits))),
        }
        Some(true)
    }

    pub(super) fn clear(&mut self) {
        self.masks.clear();
        self.bounds.clear();
    }

    #[inline(always)]
    fn bit(&mut self, bound: u64) -> Option<u64> {
        if self.bounds.get(self.next) != Some(&bound) {
            let known = self.bounds.iter().position(|known| *known == bound);
            self.next =
                known.or_else(|| Some(self.bounds.len()).filter(|free| *free < MOST_BOUNDS))?;
            self.bounds.extend(known.is_none().then_some(bound));
        }
        self.next += 1;
        Some(1 << (self.next - 1))
    }
}
