//! Merges several expositions of the same format into one.
//!
//! Each metric family becomes one block, with its metadata first. Blocks have the order in which the families first appear. Lines are copied unchanged.

pub(super) mod protobuf;

use std::borrow::Cow;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::{Bytes, BytesMut};
use hashbrown::HashMap;

use crate::exposition::lexer::{self, LineKind, SampleTokens, Stop};
use crate::exposition::{Counts, ErrorKind, ExpositionError, Format, MetricKind};

use super::deadline::Deadline;
use super::error::ScrapeError;
use super::limits::Limit;

/// The largest size of the chunks that [`Merged::into_chunks`] returns.
const CHUNK: usize = 32 << 10;

/// A merged exposition. It refers to the texts of the inputs.
#[derive(Debug)]
pub(super) struct Merged {
    inputs: Vec<Bytes>,
    families: Vec<Family>,
    /// `true` if the format ends with `# EOF`.
    has_eof: bool,
    /// The number of `TYPE` lines that contradict an earlier one.
    pub(super) conflicts: u64,
    /// The number of samples that were left out, because an earlier input has the same series.
    pub(super) duplicates: u64,
}

/// The lines of one family.
#[derive(Debug, Default)]
struct Family {
    help: Option<Place>,
    kind: Option<Place>,
    unit: Option<Place>,
    samples: Vec<Place>,
}

/// A range of bytes in one input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Place {
    input: usize,
    start: usize,
    end: usize,
}

/// A line of an input.
enum Line<'a> {
    Metadata(Keyword, Cow<'a, str>),
    Sample {
        name: Cow<'a, str>,
        series: &'a [u8],
    },
    /// A line that is left out, such as a comment.
    Other,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Keyword {
    Help,
    Type(MetricKind),
    Unit,
}

/// The places of families, their types, and the input that owns each series.
#[derive(Default)]
struct Index<'a> {
    families: Vec<Family>,
    by_name: HashMap<Cow<'a, str>, usize>,
    kinds: HashMap<Cow<'a, str>, MetricKind>,
    owners: HashMap<&'a [u8], usize>,
    /// The number of places in all families.
    places: usize,
    /// The bytes of the names that had to be copied, because they contain escapes.
    copied: usize,
    /// The bytes that [`Self::pause`] has taken from the budget.
    taken: usize,
}

/// The memory for one response, in bytes.
pub(super) struct Budget {
    allowed: usize,
    taken: AtomicUsize,
}

/// Merges expositions.
///
/// The first type, help text and unit of a family are used. Samples whose names do not belong to this type get a family without a type. If two inputs have the
/// same series, the first one is used.
///
/// # Errors
///
/// Returns an error for the first malformed line, and if the budget or the deadline is exceeded.
pub(super) async fn merge(
    inputs: Vec<Vec<u8>>,
    format: Format,
    budget: &Budget,
    deadline: Deadline,
) -> Result<Merged, ScrapeError> {
    let inputs: Vec<Bytes> = inputs.into_iter().map(terminated).collect();
    let (mut index, mut conflicts, mut duplicates) = (Index::default(), 0, 0);
    for text in &inputs {
        let mut previous = None;
        for line in Lines::new(text, format) {
            let (line, place) = line.map_err(ScrapeError::Malformed)?;
            if let Line::Metadata(Keyword::Type(kind), name) = line {
                index.copied += copied(&name);
                // OpenMetrics gives a gauge `a` and a counter `a_total` the same name. Go's usual metrics have such a pair.
                let is_pair = previous.replace(name.clone()).is_some_and(|it| it == name);
                conflicts +=
                    u64::from(*index.kinds.entry(name).or_insert(kind) != kind && !is_pair);
            }
            index.pause(&place, budget, deadline).await?;
        }
    }
    for (input, text) in inputs.iter().enumerate() {
        for line in Lines::new(text, format) {
            let (line, place) = line.map_err(ScrapeError::Malformed)?;
            duplicates += u64::from(!index.add(line, Place { input, ..place }));
            index.pause(&place, budget, deadline).await?;
        }
    }
    let families = std::mem::take(&mut index.families);
    drop(index);
    Ok(Merged { inputs, families, has_eof: format == Format::OpenMetrics, conflicts, duplicates })
}

/// Returns the bytes that an input and its part of the index can take, if their tables have just doubled.
pub(super) const fn memory_for(text: &[u8], counts: &Counts) -> u64 {
    text.len() as u64 + 400 * counts.families_kept + 80 * counts.samples_kept
}

/// Returns the bytes that a name takes outside its input.
#[expect(clippy::ptr_arg, reason = "only an owned name counts")]
const fn copied(name: &Cow<'_, str>) -> usize {
    if let Cow::Owned(name) = name { name.capacity() } else { 0 }
}

fn terminated(mut text: Vec<u8>) -> Bytes {
    if text.last().is_some_and(|last| *last != b'\n') {
        text.push(b'\n');
    }
    text.into()
}

impl Budget {
    pub(super) fn new(allowed: usize) -> Self {
        Self { allowed, taken: AtomicUsize::new(0) }
    }

    pub(super) fn take(&self, bytes: usize) -> Result<(), ScrapeError> {
        let before = self.taken.fetch_add(bytes, Ordering::Relaxed);
        if before + bytes > self.allowed {
            self.give_back(bytes);
            let allowed = self.allowed as u64;
            return Err(ScrapeError::Limit { limit: Limit::KeptBytes, allowed });
        }
        Ok(())
    }

    pub(super) fn give_back(&self, bytes: usize) {
        self.taken.fetch_sub(bytes, Ordering::Relaxed);
    }
}

impl Merged {
    /// Returns the text in chunks.
    pub(super) fn into_chunks(self) -> impl Iterator<Item = Bytes> {
        let Self { inputs, families, has_eof, .. } = self;
        let places = families.into_iter().flat_map(|family| {
            let metadata = [family.help, family.kind, family.unit].into_iter().flatten();
            metadata.chain(family.samples)
        });
        let slices = move |place: Place| {
            let input = inputs[place.input].clone();
            let starts = (place.start..place.end).step_by(CHUNK);
            starts.map(move |start| input.slice(start..place.end.min(start + CHUNK)))
        };
        let end = has_eof.then(|| Bytes::from_static(b"# EOF\n"));
        gather(places.flat_map(slices).chain(end))
    }
}

/// Joins short pieces, to send fewer of them.
fn gather(pieces: impl Iterator<Item = Bytes>) -> impl Iterator<Item = Bytes> {
    let mut pieces = pieces.peekable();
    std::iter::from_fn(move || {
        let first = pieces.next()?;
        if first.len() == CHUNK {
            return Some(first);
        }
        let mut chunk = BytesMut::with_capacity(CHUNK);
        chunk.extend_from_slice(&first);
        while let Some(piece) = pieces.next_if(|piece| chunk.len() + piece.len() <= CHUNK) {
            chunk.extend_from_slice(&piece);
        }
        Some(chunk.freeze())
    })
}

impl Family {
    fn metadata(&mut self, keyword: Keyword) -> &mut Option<Place> {
        match keyword {
            Keyword::Help => &mut self.help,
            Keyword::Type(_) => &mut self.kind,
            Keyword::Unit => &mut self.unit,
        }
    }

    /// Adds a sample. Returns `false` if it directly follows the previous one, so that both share a place.
    fn push(&mut self, place: Place) -> bool {
        match self.samples.last_mut() {
            Some(last) if (last.input, last.end) == (place.input, place.start) => {
                last.end = place.end;
                false
            }
            _ => {
                self.samples.push(place);
                true
            }
        }
    }
}

impl<'a> Index<'a> {
    /// Adds a line to its family. Returns `false` if an earlier input has the same series.
    fn add(&mut self, line: Line<'a>, place: Place) -> bool {
        match line {
            Line::Other => {}
            Line::Metadata(keyword, name) => {
                self.family(name).metadata(keyword).get_or_insert(place);
            }
            Line::Sample { series, .. }
                if *self.owners.entry(series).or_insert(place.input) != place.input =>
            {
                return false;
            }
            Line::Sample { name, .. } => {
                let name = self.family_of(name);
                self.places += usize::from(self.family(name).push(place));
            }
        }
        true
    }

    /// Takes the memory of the index from the budget, checks the deadline, and lets other tasks run. Does this once for each chunk of input.
    async fn pause(
        &mut self,
        line: &Place,
        budget: &Budget,
        deadline: Deadline,
    ) -> Result<(), ScrapeError> {
        if line.start / CHUNK == line.end / CHUNK {
            return Ok(());
        }
        let bytes = self.families.capacity() * size_of::<Family>()
            + self.places * size_of::<Place>()
            + self.copied
            + self.by_name.allocation_size()
            + self.kinds.allocation_size()
            + self.owners.allocation_size();
        budget.take(bytes - self.taken)?;
        self.taken = bytes;
        deadline.check().await
    }

    /// Returns the name of the sample's family, without a suffix such as `_bucket` if the type of the family has it.
    fn family_of(&self, sample: Cow<'a, str>) -> Cow<'a, str> {
        let owner = sample.rfind('_').filter(|_| !self.kinds.contains_key(&sample));
        let owner = owner.filter(|at| {
            let (family, suffix) = sample.split_at(*at);
            self.kinds.get(family).is_some_and(|kind| kind.suffixes().contains(&suffix))
        });
        match (owner, sample) {
            (None, sample) => sample,
            (Some(at), Cow::Borrowed(sample)) => Cow::Borrowed(&sample[..at]),
            (Some(at), Cow::Owned(mut sample)) => {
                sample.truncate(at);
                Cow::Owned(sample)
            }
        }
    }

    fn family(&mut self, name: Cow<'a, str>) -> &mut Family {
        let bytes = copied(&name);
        let at = *self.by_name.entry(name).or_insert(self.families.len());
        if at == self.families.len() {
            self.families.push(Family::default());
            self.copied += bytes;
        }
        &mut self.families[at]
    }
}

/// An iterator over all lines.
struct Lines<'a> {
    text: &'a [u8],
    format: Format,
    at: usize,
    tokens: SampleTokens,
}

impl<'a> Lines<'a> {
    fn new(text: &'a [u8], format: Format) -> Self {
        Self { text, format, at: 0, tokens: SampleTokens::default() }
    }
}

impl<'a> Iterator for Lines<'a> {
    type Item = Result<(Line<'a>, Place), ExpositionError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.at >= self.text.len() {
            return None;
        }
        let start = self.at;
        let found = match lexer::lex(self.format, self.text, start, true, &mut self.tokens) {
            Ok(found) => found,
            Err(stop) => {
                let (at, kind) = match stop {
                    Stop::Malformed { at, kind, .. } => (at, kind),
                    Stop::NeedMore => (start, ErrorKind::ExpectedLineEnd),
                };
                self.at = self.text.len();
                return Some(Err(ExpositionError::at(self.text, at, 1, kind)));
            }
        };
        self.at = found.end;
        let line = match found.kind {
            LineKind::Sample => Line::Sample {
                name: self.tokens.name.text(self.text),
                series: self.tokens.series.of(self.text),
            },
            LineKind::Type(name, kind) => Line::Metadata(Keyword::Type(kind), name.text(self.text)),
            LineKind::About(name) => {
                Line::Metadata(keyword(&self.text[start..]), name.text(self.text))
            }
            LineKind::Comment | LineKind::Blank | LineKind::Eof => Line::Other,
        };
        Some(Ok((line, Place { input: 0, start, end: self.at })))
    }
}

/// Returns the keyword of a `HELP` or `UNIT` line.
fn keyword(line: &[u8]) -> Keyword {
    let word = line.iter().find(|byte| !b"# \t".contains(byte));
    if word == Some(&b'U') { Keyword::Unit } else { Keyword::Help }
}

#[cfg(test)]
mod tests;
