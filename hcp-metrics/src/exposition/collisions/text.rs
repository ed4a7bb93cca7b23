//! Hashes the series in the output of a text filter. The output has only whole, valid lines.

use memchr::{memchr, memchr2};

use super::Collisions;
use crate::exposition::lexer::{self, LineKind, SampleTokens};
use crate::exposition::{Counts, FilterOptions, Format};
use crate::label::METRIC_NAME;
use crate::relabel::Rules;

#[derive(Debug)]
pub(in crate::exposition) struct TextCollisions {
    collisions: Collisions,
    format: Format,
    tokens: SampleTokens,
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
}

impl TextCollisions {
    pub(in crate::exposition) fn new(rules: &Rules, options: &FilterOptions) -> Option<Self> {
        let collisions = Collisions::new(rules, options)?;
        Some(Self { collisions, format: options.format, tokens: SampleTokens::default() })
    }

    pub(in crate::exposition) fn check(&mut self, mut text: &[u8], counts: &mut Counts) {
        while !text.is_empty() {
            let Some(series) = self.plain(text) else {
                text = self.check_any_line(text, counts);
                continue;
            };
            let mut next = Some(series.le);
            while let Some(le) = next {
                let hash = series.hash.wrapping_add(self.collisions.hash_label(b"le", le));
                self.collisions.add(hash, series.name, 1, counts);
                text = next_line(&text[series.before.len() + le.len() + series.after.len()..]);
                next = series.next_bucket(text);
            }
        }
    }

    /// Reads the first series, unless it has blanks, escapes or quoted names.
    fn plain<'t>(&self, text: &'t [u8]) -> Option<Plain<'t>> {
        let name = bare_name(text)?;
        let mut hash = self.collisions.hash_label(METRIC_NAME.as_bytes(), name);
        let (mut rest, mut le) = (text[name.len()..].strip_prefix(b"{")?, None);
        loop {
            let label = bare_name(rest)?;
            rest = rest[label.len()..].strip_prefix(b"=\"")?;
            let value = &rest[..memchr2(b'"', b'\\', rest)?];
            if label == b"le" {
                le = Some((text.len() - rest.len(), value));
            } else {
                hash = hash.wrapping_add(self.collisions.hash_label(label, value));
            }
            match &rest[value.len()..] {
                [b'"', b',', more @ ..] => rest = more,
                [b'"', b'}', more @ ..] => {
                    let end = text.len() - more.len();
                    let (start, le) = le.unwrap_or((end, b""));
                    return Some(Plain {
                        name,
                        hash,
                        before: &text[..start],
                        le,
                        after: &text[start + le.len()..end],
                    });
                }
                _ => return None,
            }
        }
    }

    /// Checks the first line with the exact lexer, and returns the other lines.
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
    #[inline]
    fn next_bucket<'t>(&self, text: &'t [u8]) -> Option<&'t [u8]> {
        let rest = text.strip_prefix(self.before).filter(|_| !self.after.is_empty())?;
        let (le, rest) = rest.split_at(rest.iter().position(|byte| matches!(byte, b'"' | b'\\'))?);
        rest.starts_with(self.after).then_some(le)
    }
}

/// Returns the name at the start of a valid line or label, unless the name has quotes.
fn bare_name(text: &[u8]) -> Option<&[u8]> {
    let end = text.iter().position(|byte| !(b'0'..=b'z').contains(byte) || *byte == b'=')?;
    (end > 0).then(|| &text[..end])
}

fn next_line(text: &[u8]) -> &[u8] {
    memchr(b'\n', text).map_or(&[], |newline| &text[newline + 1..])
}
