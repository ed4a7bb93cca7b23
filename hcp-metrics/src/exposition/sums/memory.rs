//! Remembers the last value of each input series, so that a total grows exactly as its inputs do.
//!
//! A plain sum falls whenever an input vanishes or resets. Prometheus takes that for a reset of the
//! whole total, and its rate becomes hundreds of times too high.

use std::collections::VecDeque;
use std::fmt;
use std::hash::BuildHasher as _;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use hashbrown::{DefaultHashBuilder, HashMap, HashTable};

use super::Sums;

/// The time for which a vanished input stays remembered. If it returned as a new input, its old
/// value would count again.
const RETENTION: Duration = Duration::from_secs(3600);
/// The precision with which the times of scrapes are remembered.
const TIME_STEP: Duration = Duration::from_secs(60);

/// The memory of the [`Sums`] for one target and one list of rules. All clones share the memory.
///
/// `FilterLayer` and the proxy have such a memory. In another server, use it like this:
///
/// ```
/// use std::time::Instant;
/// use hcp_metrics::exposition::{Filter, FilterOptions, SumMemory, Sums};
/// use hcp_metrics::relabel::{Action, Rule, Rules};
///
/// let rules = Rules::compile(&[Rule::new(Action::LabelDrop).with_regex("path")])?;
/// let memory = SumMemory::new(Sums::of("calls")?);
/// for (value, total) in [(40, "calls 0\n"), (42, "calls 2\n"), (1, "calls 3\n")] {
///     let scrape = memory.begin("", Instant::now()); // before the values are read
///     let text = format!("# TYPE calls counter\ncalls{{path=\"/a\"}} {value}\n");
///     let mut filter = Filter::new(rules.clone(), FilterOptions::default()).with_memory(scrape);
///     let mut kept = Vec::new();
///     filter.push(text.as_bytes(), &mut kept)?;
///     filter.finish(&mut kept)?;
///     assert!(kept.ends_with(total.as_bytes()));
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct SumMemory(Arc<SharedMemory>);

/// A scrape that has begun. Give it to [`Filter::with_memory`](crate::exposition::Filter::with_memory).
#[derive(Debug)]
pub struct SumScrape {
    memory: SumMemory,
    number: ScrapeNumber,
    /// The hash of the query parameters. It is part of the key of each total.
    pub(super) parameters: u64,
    /// `None` for the plain sums of a single payload.
    began: Option<Instant>,
    is_over_limit: bool,
}

/// The value of an input in one scrape.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading {
    pub(super) key: u64,
    pub(super) value: f64,
    /// The index of the total in its family.
    pub(super) total: usize,
}

/// Scrapes are counted from 1, in the order in which they begin.
type ScrapeNumber = u64;

struct SharedMemory {
    sums: Sums,
    hasher: DefaultHashBuilder,
    state: Mutex<MemoryState>,
}

#[derive(Default)]
struct MemoryState {
    /// The scrape that began last.
    latest: ScrapeNumber,
    /// The inputs in the order in which they appeared. Most scrapes have the same order.
    inputs: Vec<StoredInput>,
    /// The indexes of `inputs`, by their keys.
    indexes: HashTable<u32>,
    totals: HashMap<u64, StoredTotal>,
    /// The complete scrapes, by the hash of their query parameters.
    completed: HashMap<u64, CompleteScrapes>,
    /// One scrape of each [`TIME_STEP`], with the time at which it began.
    times: VecDeque<(ScrapeNumber, Instant)>,
}

struct StoredInput {
    key: u64,
    value: f64,
    /// The latest scrape when `value` was stored. Scrapes up to this one can have an older value.
    stored_at: ScrapeNumber,
    /// The latest scrape when the last reset was stored.
    reset_at: ScrapeNumber,
    seen_by: ScrapeNumber,
}

#[derive(Default)]
struct StoredTotal {
    value: f64,
    seen_by: ScrapeNumber,
}

struct CompleteScrapes {
    /// The latest scrape when the first scrape was complete.
    first_at: ScrapeNumber,
    last: ScrapeNumber,
}

impl SumMemory {
    /// Creates an empty memory. Its totals begin at zero.
    #[must_use]
    pub fn new(sums: Sums) -> Self {
        let hasher = DefaultHashBuilder::default();
        Self(Arc::new(SharedMemory { sums, hasher, state: Mutex::default() }))
    }

    /// Begins a scrape. Call this before the target reads its values: the order of these calls
    /// tells a reset from a delayed response.
    ///
    /// `query` has the query parameters, such as `module=a`. Each set of parameters has its own totals.
    #[must_use]
    pub fn begin(&self, query: &str, now: Instant) -> SumScrape {
        let mut parameters: Vec<_> = query.split('&').filter(|pair| !pair.is_empty()).collect();
        parameters.sort_unstable();
        let mut state = self.lock();
        state.latest += 1;
        let number = state.latest;
        if state.times.back().is_none_or(|(_, time)| now.duration_since(*time) >= TIME_STEP) {
            state.times.push_back((number, now));
        }
        SumScrape {
            memory: self.clone(),
            number,
            parameters: self.0.hasher.hash_one(parameters),
            began: Some(now),
            is_over_limit: false,
        }
    }

    pub(crate) fn sums(&self) -> &Sums {
        &self.0.sums
    }

    fn lock(&self) -> MutexGuard<'_, MemoryState> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl SumScrape {
    /// Returns the scrape of a single payload. Each value counts in full.
    pub(in crate::exposition) fn plain(sums: Sums) -> Self {
        let memory = SumMemory::new(sums.with_max_inputs(usize::MAX));
        memory.lock().latest = 1;
        Self { memory, number: 1, parameters: 0, began: None, is_over_limit: false }
    }

    pub(super) fn sums(&self) -> &Sums {
        self.memory.sums()
    }

    pub(super) fn hasher(&self) -> DefaultHashBuilder {
        self.memory.0.hasher.clone()
    }

    /// Returns `true` if an input has found no room, so that the totals are incomplete.
    pub(super) const fn is_over_limit(&self) -> bool {
        self.is_over_limit
    }

    /// Stores values, and adds their growth to the totals. `keys` has the key of each total.
    pub(super) fn store(&mut self, readings: &[Reading], keys: &[u64]) {
        let max_inputs = self.sums().max_inputs;
        let mut state = self.memory.lock();
        // Until a scrape is complete, an unknown input can be of any age.
        let completed = state.completed.get(&self.parameters);
        let counts_first_values = completed.is_some_and(|scrapes| scrapes.first_at < self.number);
        let mut next = 0;
        for reading in readings {
            let growth = if let Some(index) = state.find(reading.key, next) {
                next = index + 1;
                let latest = state.latest;
                state.inputs[index].update(reading.value, self.number, latest)
            } else if !state.insert(reading, self.number, max_inputs) {
                self.is_over_limit = true;
                continue;
            } else if self.began.is_none() {
                reading.value
            } else if counts_first_values {
                reading.value.max(0.0)
            } else {
                0.0
            };
            if growth != 0.0 {
                let total = state.totals.entry(keys[reading.total]).or_default();
                total.value += growth;
                total.seen_by = total.seen_by.max(self.number);
            }
        }
    }

    /// Returns the values of totals, all at the same moment.
    pub(super) fn read(&self, keys: &[u64]) -> Vec<f64> {
        let mut state = self.memory.lock();
        let mut read = |key: &u64| {
            let Some(total) = state.totals.get_mut(key) else { return 0.0 };
            total.seen_by = total.seen_by.max(self.number);
            total.value
        };
        keys.iter().map(&mut read).collect()
    }

    /// Ends a scrape that has read the whole exposition. Only such a scrape shows which inputs have vanished.
    pub(super) fn complete(&mut self) {
        let Some(began) = self.began else { return };
        let mut state = self.memory.lock();
        state.forget_vanished(began);
        let is_new = !state.completed.contains_key(&self.parameters);
        self.is_over_limit |= is_new && state.completed.len() >= self.sums().max_inputs;
        if !self.is_over_limit {
            let first = CompleteScrapes { first_at: state.latest, last: 0 };
            let scrapes = state.completed.entry(self.parameters).or_insert(first);
            scrapes.last = scrapes.last.max(self.number);
        }
    }
}

impl MemoryState {
    /// Returns the index of an input. `likely` is tried first.
    #[inline]
    fn find(&self, key: u64, likely: usize) -> Option<usize> {
        if self.inputs.get(likely).is_some_and(|input| input.key == key) {
            return Some(likely);
        }
        let index = self.indexes.find(key, |index| self.inputs[*index as usize].key == key)?;
        Some(*index as usize)
    }

    /// Adds an input. Returns `false` if the memory is full.
    fn insert(&mut self, reading: &Reading, scrape: ScrapeNumber, max_inputs: usize) -> bool {
        let count = self.inputs.len();
        let Ok(index) = u32::try_from(count) else { return false };
        if count >= max_inputs {
            return false;
        }
        if count == self.inputs.capacity() {
            // Doubling would waste up to half of the memory.
            self.inputs.reserve_exact(count / 8 + 16);
        }
        let Reading { key, value, .. } = *reading;
        let stored_at = self.latest;
        self.inputs.push(StoredInput { key, value, stored_at, reset_at: 0, seen_by: scrape });
        self.indexes.insert_unique(key, index, |index| self.inputs[*index as usize].key);
        true
    }

    /// Forgets what no scrape has seen within [`RETENTION`].
    fn forget_vanished(&mut self, now: Instant) {
        let mut last_old = None;
        while let Some(&(scrape, time)) = self.times.front()
            && now.duration_since(time) >= RETENTION + TIME_STEP
        {
            self.times.pop_front();
            last_old = Some(self.times.front().map_or(scrape, |(next, _)| next - 1));
        }
        let Some(last_old) = last_old else { return };
        self.completed.retain(|_, scrapes| scrapes.last > last_old);
        self.totals.retain(|_, total| total.seen_by > last_old);
        self.inputs.retain(|input| input.seen_by > last_old);
        if self.inputs.len() < self.indexes.len() {
            self.inputs.shrink_to_fit();
            self.indexes = HashTable::with_capacity(self.inputs.len());
            for (index, input) in (0..).zip(&self.inputs) {
                self.indexes.insert_unique(input.key, index, |at| self.inputs[*at as usize].key);
            }
        }
    }
}

impl StoredInput {
    /// Takes the value that `scrape` has read, and returns the growth of the input.
    #[inline]
    fn update(&mut self, value: f64, scrape: ScrapeNumber, latest: ScrapeNumber) -> f64 {
        // Prometheus also takes only the first sample of a repeated series.
        let is_repeated = self.seen_by == scrape;
        self.seen_by = self.seen_by.max(scrape);
        // A scrape that began before a reset was stored can have a value from before that reset.
        if is_repeated || scrape <= self.reset_at {
            return 0.0;
        }
        let growth = if value > self.value {
            value - self.value
        } else if value < self.value && scrape > self.stored_at {
            self.reset_at = latest;
            value.max(0.0)
        } else {
            return 0.0;
        };
        self.value = value;
        self.stored_at = latest;
        growth
    }
}

impl fmt::Debug for SumMemory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SumMemory").field("sums", self.sums()).finish_non_exhaustive()
    }
}
