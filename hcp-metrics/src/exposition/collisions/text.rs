//! Hashes the series in the output of a text filter. The output has only whole, valid lines.

use fearless_simd::{Level, Simd};
use memchr::memchr;

use super::Collisions;
use crate::exposition::lexer::{self, LineKind, SampleTokens};
use crate::exposition::scan::{
    Block, Class, is_equal, is_same, skip, skip_escaped, vectorized, with_level,
};
use crate::exposition::{Counts, FilterOptions, Format};
use crate::label::METRIC_NAME;
use crate::relabel::Rules;

#[derive(Debug)]
pub(in crate::exposition) struct TextCollisions {
    collisions: Collisions,
    format: Format,
    tokens: SampleTokens,
    level: Level,
}

/// The number of labels of a series whose hashes the next series can reuse.
const KNOWN_LABELS: usize = 32;

/// The place of an earlier `name="value"` in the text, and its hash. Neighbouring series share most labels.
#[derive(Clone, Copy, Default)]
struct KnownLabel {
    start: usize,
    length: usize,
    hash: u64,
}

/// A series in the plain form `name{a="1",le="2"}`, cut around the value of `le`.
struct Plain<'t> {
    name: &'t [u8],
    /// The hash of all labels but `le`.
    hash: u64,
    before: &'t [u8],
    le: &'t [u8],
    /// Empty if the series has no `le`.
    after: &'t [u8],
    /// All text from `after` on, so that a short `after` can be read as a block.
    rest: &'t [u8],
}

impl TextCollisions {
    pub(in crate::exposition) fn new(rules: &Rules, options: &FilterOptions) -> Option<Self> {
        let collisions = Collisions::new(rules, options)?;
        Some(Self {
            collisions,
            format: options.format,
            tokens: SampleTokens::default(),
            level: Level::new(),
        })
    }

    pub(in crate::exposition) fn check(&mut self, text: &[u8], counts: &mut Counts) {
        with_level!(self.level, simd => vectorized!(simd, self.check_lines(simd, text, counts)));
    }

    #[inline(always)]
    fn check_lines<S: Simd>(&mut self, simd: S, whole: &[u8], counts: &mut Counts) {
        let (mut text, mut known) = (whole, [KnownLabel::default(); KNOWN_LABELS]);
        while !text.is_empty() {
            let Some(series) = self.plain(simd, whole, whole.len() - text.len(), &mut known) else {
                text = self.check_any_line(text, counts);
                continue;
            };
            let mut next = Some(series.le);
            while let Some(le) = next {
                let hash = series.hash.wrapping_add(self.collisions.hash_label(b"le", le));
                self.collisions.add(hash, series.name, 1, counts);
                text = &text[series.before.len() + le.len() + series.after.len()..];
                text = match Block::at(simd, text, 0).find(b'\n') {
                    0 => next_line(text),
                    newlines => &text[newlines.trailing_zeros() as usize + 1..],
                };
                next = series.next_bucket(simd, text);
            }
        }
    }

    /// Reads the series at `start`, unless it has blanks, escapes or quoted names.
    #[inline(always)]
    fn plain<'t, S: Simd>(
        &self,
        simd: S,
        text: &'t [u8],
        start: usize,
        known: &mut [KnownLabel; KNOWN_LABELS],
    ) -> Option<Plain<'t>> {
        let mut at = skip(simd, text, start, Class::MetricName);
        let name = &text[start..at];
        if name.is_empty() || *text.get(at)? != b'{' {
            return None;
        }
        let mut hash = self.collisions.hash_label(METRIC_NAME.as_bytes(), name);
        let (mut index, mut le) = (0, None);
        loop {
            at += 1;
            let label = &mut known[index % KNOWN_LABELS];
            if label.length > 0 && is_equal(simd, (text, label.start), (text, at), label.length) {
                (at, hash, index) = (at + label.length, hash.wrapping_add(label.hash), index + 1);
            } else {
                let equals = skip(simd, text, at, Class::LabelName);
                let (end, has_escapes) = skip_escaped(simd, text, equals + 2, b'"')?;
                if !text[equals..].starts_with(b"=\"") || has_escapes {
                    return None;
                } else if text[at..equals] == *b"le" {
                    le = Some(equals + 2..end);
                } else {
                    let own = self.collisions.hash_label(&text[at..equals], &text[equals + 2..end]);
                    *label = KnownLabel { start: at, length: end + 1 - at, hash: own };
                    (hash, index) = (hash.wrapping_add(own), index + 1);
                }
                at = end + 1;
            }
            match text.get(at)? {
                b',' => {}
                b'}' => break,
                _ => return None,
            }
        }
        let end = at + 1;
        let le = le.unwrap_or(end..end);
        let (before, after) = (&text[start..le.start], &text[le.end..end]);
        Some(Plain { name, hash, before, after, rest: &text[le.end..], le: &text[le] })
    }

    /// Checks the first line with the exact lexer, and returns the other lines.
    #[inline(never)]
    fn check_any_line<'t>(&mut self, text: &'t [u8], counts: &mut Counts) -> &'t [u8] {
        let Ok(line) = lexer::lex(self.format, text, 0, true, &mut self.tokens) else {
            counts.collisions_unchecked += 1;
            return next_line(text);
        };
        match line.kind {
            LineKind::Sample => {
                let labels = self.tokens.pairs(text).map(|(name, value)| {
                    self.collisions.hash_label(name.as_bytes(), value.as_bytes())
                });
                let hash = labels.fold(0, u64::wrapping_add);
                self.collisions.add(hash, self.tokens.name.span.of(text), 1, counts);
            }
            LineKind::Type(..) => self.collisions.end_family(),
            _ => {}
        }
        &text[line.end..]
    }
}

impl Plain<'_> {
    /// Returns the value of `le` if the first series of `text` differs from this series in nothing else.
    #[inline(always)]
    fn next_bucket<'t, S: Simd>(&self, simd: S, text: &'t [u8]) -> Option<&'t [u8]> {
        let (before, rest) = text.split_at_checked(self.before.len())?;
        if self.after.is_empty() || !is_same(simd, self.before, before) {
            return None;
        }
        let (le, rest) = rest.split_at(skip(simd, rest, 0, Class::PlainUntil(b'"')));
        is_equal(simd, (self.rest, 0), (rest, 0), self.after.len()).then_some(le)
    }
}

fn next_line(text: &[u8]) -> &[u8] {
    memchr(b'\n', text).map_or(&[], |newline| &text[newline + 1..])
}
