//! A fast lexer for sample lines in the form that exporters usually write.
//!
//! Neighbouring lines of an exposition are nearly equal: the buckets of a histogram differ only in `le` and in their value. The lexer
//! compares each line with the previous one, and reads on from the first label that differs. It expects the labels after that one to
//! have the same names as before.
//!
//! The lexer knows only a part of the grammar that both formats share: no blanks between tokens, no escapes in names, no exemplars, no
//! numbers that could overflow, and no repeated labels. For every other line it returns [`None`], and the exact lexer reads that line
//! from its start. The quick lexer therefore never reports an error.

use std::borrow::Cow;
use std::ops::Range;

use super::MetricKind;
use super::escape::unescape;
use super::scan::{Block, common_prefix, is_equal, skip};
use crate::label::METRIC_NAME;

/// The places of the parts of a sample line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct QuickLine {
    pub(super) name: Range<usize>,
    /// `true` if the previous line is known to have the same metric name.
    pub(super) same_name: bool,
    /// `true` if the line has the name that the caller has expected.
    pub(super) is_likely: bool,
    /// The end of the series: of the name, or of the labels with their braces.
    pub(super) series: usize,
    /// The place after the newline.
    pub(super) end: usize,
}

/// A line that differs from the previous one only in its value and in the value of the last label. That label's value has at most
/// eight bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Alike {
    /// The value of the last label. Its first byte is the lowest one.
    pub(super) value: u64,
    /// See [`QuickLine::series`].
    pub(super) series: usize,
    /// See [`QuickLine::end`].
    pub(super) end: usize,
}

/// A `HELP` or `TYPE` line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct QuickMetadata {
    pub(super) name: Range<usize>,
    /// `true` if the line has the name that the caller has expected.
    pub(super) is_likely: bool,
    /// The type in a `TYPE` line, or `None` for a `HELP` line.
    pub(super) kind: Option<MetricKind>,
    /// The place after the newline.
    pub(super) end: usize,
}

/// A label of a line. Its places are counted from [`Quick::block`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Label {
    /// The brace or comma before the name.
    start: usize,
    /// The first byte of the value.
    value: usize,
    /// The quote that closes the value.
    end: usize,
    /// `true` if the name is in quotes.
    quoted: bool,
    escaped: bool,
    /// One bit for each name up to this one; see [`bit`].
    names: u64,
}

impl Label {
    const fn name(self) -> Range<usize> {
        let quote = self.quoted as usize;
        self.start + 1 + quote..self.value - 2 - quote
    }

    const fn value(self) -> Range<usize> {
        self.value..self.end
    }
}

/// The lexer, with the line that it read last.
#[derive(Debug, Default)]
pub(super) struct Quick {
    /// The beginning of the line. The next two places are counted from here.
    start: usize,
    /// The metric name without its quotes. Empty if there is no previous line.
    name: Range<usize>,
    /// The place after the metric name and its closing quote.
    block: usize,
    labels: Vec<Label>,
    /// The names of labels that only the exact lexer can handle.
    reserved: Vec<String>,
}

/// If a series has this many labels, another one whose bit is taken is left to the exact lexer. A series therefore has at most twice
/// as many labels here.
const MOST_LABELS: usize = 64;

/// Returns a bit for a name. Names of one series rarely have the same bit.
#[inline]
fn bit(name: &[u8]) -> u64 {
    let (last, before) = match *name {
        [.., before, last] => (usize::from(last), usize::from(before)),
        [last] => (usize::from(last), 0),
        [] => (0, 0),
    };
    1 << ((last + 10 * before + 5 * name.len()) % 64)
}

/// Returns a part of the text, or "" if it is not UTF-8. The lexer accepts only UTF-8.
fn str_at(text: &[u8], range: Range<usize>) -> &str {
    text.get(range).and_then(|part| std::str::from_utf8(part).ok()).unwrap_or_default()
}

impl Quick {
    /// Creates a lexer that leaves lines with one of the `reserved` labels to the exact lexer.
    pub(super) fn new(reserved: impl IntoIterator<Item = String>) -> Self {
        Self { reserved: reserved.into_iter().collect(), ..Self::default() }
    }

    /// Forgets the previous line. This is necessary if that line has moved within the text.
    pub(super) fn reset(&mut self) {
        self.start = 0;
        self.name = 0..0;
        self.block = 0;
        self.labels.clear();
    }

    /// Returns `true` if the metric name is in quotes, and within the braces.
    const fn is_quoted(&self) -> bool {
        self.block > self.name.end
    }

    /// Reads the line that begins at `start`. It must not begin before the previous line. `likely` is a valid metric name, or empty.
    #[inline]
    pub(super) fn lex(&mut self, text: &[u8], start: usize, likely: &[u8]) -> Option<QuickLine> {
        let line = self.read(text, start, likely);
        if line.is_none() {
            self.reset();
        }
        line
    }

    /// Returns the line up to the value of its last label, for [`alike`].
    #[inline]
    pub(super) fn head<'t>(&self, text: &'t [u8]) -> Option<&'t [u8]> {
        text.get(self.start..)?.get(..self.block + self.labels.last()?.value)
    }

    /// Moves on to an [`Alike`] line that begins at `start`, so that its labels can be read.
    pub(super) fn follow(&mut self, start: usize, line: Alike) -> Option<&Self> {
        let last = self.labels.last_mut()?;
        last.end = line.series - 2 - start - self.block;
        last.escaped = false;
        self.start = start;
        Some(self)
    }

    #[inline]
    fn read(&mut self, text: &[u8], start: usize, likely: &[u8]) -> Option<QuickLine> {
        let before = self.start + self.block;
        let is_likely = !likely.is_empty()
            && !self.is_quoted()
            && matches!(text[start..].strip_prefix(likely), Some([b'{' | b' ', ..]));
        let (same_name, common) = if is_likely {
            (self.name, self.block) = (0..likely.len(), likely.len());
            (false, 0)
        } else {
            self.compare(text, start)?
        };
        self.start = start;
        let block = start + self.block;
        let series = match text.get(block)? {
            b' ' if !self.is_quoted() => {
                self.labels.clear();
                block
            }
            _ => block + self.lex_labels(text.get(block..)?, text.get(before..)?, common)?,
        };
        if *text.get(series)? != b' ' {
            return None;
        }
        let digits = skip_digits(text, series + 1);
        let is_whole = *text.get(digits)? == b'\n' && (1..DIGITS).contains(&(digits - series - 1));
        let end = if is_whole { digits + 1 } else { skip_rest(text, series + 1)? };
        let name = start + self.name.start..start + self.name.end;
        Some(QuickLine { name, same_name, is_likely, series, end })
    }

    /// Reads the metric name. Returns `true` if the previous line has the same name, and the number of equal bytes after the two names.
    #[inline]
    fn compare(&mut self, text: &[u8], start: usize) -> Option<(bool, usize)> {
        let quoted = *text.get(start)? == b'{';
        if quoted && *text.get(start + 1)? != b'"' {
            return None;
        }
        let labels = self.labels.last().map_or(0, |label| label.end + 1);
        // After a quoted name the brace is already open, so the same bytes have another meaning.
        let same_form = quoted == self.is_quoted();
        if !self.name.is_empty() && same_form {
            let common =
                common_prefix(&text[self.start..], &text[start..], self.block + labels.max(1));
            if common > self.block {
                return Some((true, common - self.block));
            }
        }
        let before = self.start + self.block;
        let name = start + if quoted { 2 } else { 0 };
        let end = if quoted { skip_quoted(text, name)? } else { skip_name(text, name, true)? };
        self.name = name - start..end - start;
        self.block = end + usize::from(quoted) - start;
        if !same_form {
            self.labels.clear();
            return Some((false, 0));
        }
        Some((false, common_prefix(&text[before..], &text[start + self.block..], labels)))
    }

    /// Returns the name of the last label.
    pub(super) fn last_name<'t>(&self, text: &'t [u8]) -> &'t [u8] {
        let block = text.get(self.start + self.block..).unwrap_or_default();
        self.labels.last().and_then(|label| block.get(label.name())).unwrap_or_default()
    }

    /// Returns the unescaped value of the label `name`, or "" if the line has no such label.
    pub(super) fn value<'t>(&self, text: &'t [u8], name: &str) -> Cow<'t, str> {
        if name == METRIC_NAME {
            return Cow::Borrowed(str_at(
                text.get(self.start..).unwrap_or_default(),
                self.name.clone(),
            ));
        }
        let block = text.get(self.start + self.block..).unwrap_or_default();
        let is_named = |label: &&Label| {
            label.name().len() == name.len() && block[label.name()] == *name.as_bytes()
        };
        match self.labels.iter().find(is_named) {
            Some(label) if label.escaped => unescape(str_at(block, label.value())),
            Some(label) => Cow::Borrowed(str_at(block, label.value())),
            None => Cow::Borrowed(""),
        }
    }

    /// Reads the labels at the beginning of `block` and returns the end of the series. `before` begins with the labels of the previous
    /// line. The first `common` bytes of both are equal.
    #[inline]
    fn lex_labels(&mut self, block: &[u8], before: &[u8], common: usize) -> Option<usize> {
        let is_read = |label: &Label| label.end < common;
        let mut count = self.labels.iter().rposition(is_read).map_or(0, |last| last + 1);
        let mut at = count.checked_sub(1).map_or(0, |last| self.labels[last].end + 1);
        // The other labels of the previous line probably follow, with other values.
        for label in &mut self.labels[count..] {
            let length = label.value - label.start;
            if !is_equal((before, label.start), (block, at), length) {
                break;
            }
            (label.start, label.value) = (at, at + length);
            (label.end, label.escaped) = skip_value(block, label.value)?;
            (at, count) = (label.end + 1, count + 1);
        }
        self.labels.truncate(count);
        loop {
            let is_open = at > 0 || self.is_quoted();
            at = match block.get(at..)? {
                [b'}', ..] if is_open => return Some(at + 1),
                [b',', b'}', ..] if is_open => return Some(at + 2),
                _ => self.add_label(block, at)?,
            };
        }
    }

    /// Reads a brace or comma and a label at `at`. Returns the place after the label.
    #[inline(never)]
    fn add_label(&mut self, block: &[u8], at: usize) -> Option<usize> {
        let separator = if at == 0 && !self.is_quoted() { b'{' } else { b',' };
        if *block.get(at)? != separator {
            return None;
        }
        let quoted = *block.get(at + 1)? == b'"';
        let (start, end) = if quoted {
            (at + 2, skip_quoted(block, at + 2)?)
        } else {
            (at + 1, skip_name(block, at + 1, false)?)
        };
        let (name, equals) = (&block[start..end], end + usize::from(quoted));
        // `__name__` would be a second metric name.
        if name == METRIC_NAME.as_bytes() || block.get(equals..equals + 2)? != b"=\"" {
            return None;
        }
        let names = self.labels.last().map_or_else(|| self.reserved_bits(), |label| label.names);
        if names & bit(name) != 0 && !self.is_new(block, name) {
            return None;
        }
        let (value, names) = (equals + 2, names | bit(name));
        let (end, escaped) = skip_value(block, value)?;
        self.labels.push(Label { start: at, value, end, quoted, escaped, names });
        Some(end + 1)
    }

    fn reserved_bits(&self) -> u64 {
        self.reserved.iter().fold(0, |bits, name| bits | bit(name.as_bytes()))
    }

    /// Returns `true` if no label has this name yet, and the name is not reserved.
    fn is_new(&self, block: &[u8], name: &[u8]) -> bool {
        self.labels.len() < MOST_LABELS
            && self.labels.iter().all(|label| &block[label.name()] != name)
            && self.reserved.iter().all(|reserved| reserved.as_bytes() != name)
    }
}

/// Returns the place of the quote that closes a label value, and `true` if the value has escapes.
#[inline]
fn skip_value(text: &[u8], start: usize) -> Option<(usize, bool)> {
    let end = skip(text, start, |block| block.plain(b'"'));
    if *text.get(end)? == b'"' { Some((end, false)) } else { skip_unusual(text, end, b'"') }
}

/// Returns the place of `end` after a text with escapes or with characters that are not ASCII, and `true` if it has escapes.
#[inline(never)]
fn skip_unusual(text: &[u8], start: usize, end: u8) -> Option<(usize, bool)> {
    let (mut at, mut escaped, mut bits) = (start, false, 0);
    while *text.get(at)? != end {
        if text[at] == b'\\' {
            (at, escaped) = (at + 1, true);
        }
        bits |= *text.get(at).filter(|byte| **byte >= b' ')?;
        at += 1;
    }
    (bits.is_ascii() || std::str::from_utf8(&text[start..at]).is_ok()).then_some((at, escaped))
}

/// Reads the line that begins at `start` if it is [`Alike`]. `head` comes from [`Quick::head`].
#[inline]
pub(super) fn alike(head: &[u8], text: &[u8], start: usize) -> Option<Alike> {
    let (begin, rest) = text.get(start..)?.split_at_checked(head.len())?;
    let rest: &[u8; 32] = rest.first_chunk()?;
    if begin != head {
        return None;
    }
    let (first, second) = (Block::at(rest, 0), Block::at(rest, 16));
    // The end does not depend on the checks below, so the processor can already begin with the next line.
    let end = (first.newlines() | second.newlines() << 16).trailing_zeros() as usize;
    let length = first.plain(b'"').trailing_ones() as usize;
    if length > 8 || rest[length..length + 3] != *b"\"} " {
        return None;
    }
    let digits = Block::at(rest, length + 3).digits().trailing_ones() as usize;
    if digits == 0 || length + 3 + digits < end {
        return None;
    }
    let mask = (u64::MAX << (4 * length)) << (4 * length);
    let (value, at) = (u64::from_le_bytes(*rest.first_chunk()?) & !mask, start + head.len());
    Some(Alike { value, series: at + length + 2, end: at + end + 1 })
}

/// Reads a `HELP` or `TYPE` line. `likely` is a valid metric name, or empty.
#[inline]
pub(super) fn metadata(text: &[u8], start: usize, likely: &[u8]) -> Option<QuickMetadata> {
    let (keyword, rest) = text.get(start..)?.split_first_chunk::<7>()?;
    let is_likely =
        !likely.is_empty() && rest.get(likely.len()) == Some(&b' ') && rest.starts_with(likely);
    let name = if is_likely { likely.len() } else { skip_name(rest, 0, true)? };
    let rest = rest[name..].strip_prefix(b" ")?;
    let (kind, length) = if keyword == b"# HELP " {
        let plain = skip(rest, 0, |block| block.plain(b'\n'));
        // A backslash has different meanings in the two formats.
        let unusual = || skip_unusual(rest, plain, b'\n').filter(|(_, escaped)| !escaped);
        (None, if *rest.get(plain)? == b'\n' { plain } else { unusual()?.0 })
    } else if keyword == b"# TYPE " {
        let kind = match rest {
            _ if rest.starts_with(b"counter\n") => MetricKind::Counter,
            _ if rest.starts_with(b"gauge\n") => MetricKind::Gauge,
            _ if rest.starts_with(b"histogram\n") => MetricKind::Histogram,
            _ if rest.starts_with(b"summary\n") => MetricKind::Summary,
            _ => return None,
        };
        (Some(kind), kind.name().len())
    } else {
        return None;
    };
    let name = start + 7..start + 7 + name;
    Some(QuickMetadata { end: name.end + 1 + length + 1, name, is_likely, kind })
}

/// Returns the end of a quoted name. The name must not be empty, and must not contain escapes.
#[inline]
fn skip_quoted(text: &[u8], start: usize) -> Option<usize> {
    let (end, escaped) = skip_value(text, start)?;
    (!escaped && end > start).then_some(end)
}

/// Returns the end of a name without quotes. Only metric names can contain colons.
#[inline]
fn skip_name(text: &[u8], start: usize, colons: bool) -> Option<usize> {
    let end = skip(text, start, |block| block.name(colons));
    (end > start && !text[start].is_ascii_digit()).then_some(end)
}

#[inline]
fn skip_digits(text: &[u8], at: usize) -> usize {
    skip(text, at, Block::digits)
}

/// The maximum length of a number. Longer ones are left to the exact lexer, which checks whether they overflow.
const DIGITS: usize = 200;

/// Returns the place after a value, its timestamp if it has one, and the newline.
#[inline(never)]
fn skip_rest(text: &[u8], start: usize) -> Option<usize> {
    let at = skip_number(text, start)?;
    match text.get(at)? {
        b'\n' => Some(at + 1),
        b' ' => skip_timestamp(text, at + 1),
        _ => None,
    }
}

/// Returns the end of a number that is certainly a finite `float64`, or of `NaN`, `+Inf` or `-Inf`.
#[inline]
fn skip_number(text: &[u8], start: usize) -> Option<usize> {
    let unsigned = start + usize::from(matches!(text.get(start)?, b'-' | b'+'));
    let mut at = skip_digits(text, unsigned);
    if at == unsigned {
        return skip_not_finite(text, start);
    }
    if *text.get(at)? == b'.' {
        at = skip_digits(text, at + 1);
    }
    if at - start > DIGITS {
        return None;
    }
    if matches!(text.get(at)?, b'e' | b'E') {
        let exponent = at + 1 + usize::from(matches!(text.get(at + 1)?, b'-' | b'+'));
        at = skip_digits(text, exponent);
        if !(1..=2).contains(&(at - exponent)) {
            return None;
        }
    }
    Some(at)
}

fn skip_not_finite(text: &[u8], start: usize) -> Option<usize> {
    let rest = text.get(start..)?;
    ["NaN", "+Inf", "-Inf"]
        .into_iter()
        .find(|word| rest.starts_with(word.as_bytes()))
        .map(|word| start + word.len())
}

/// Returns the place after a timestamp in whole units and its newline.
fn skip_timestamp(text: &[u8], start: usize) -> Option<usize> {
    let at = skip_digits(text, start);
    let short = (1..=18).contains(&(at - start));
    (short && *text.get(at)? == b'\n').then_some(at + 1)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{Quick, common_prefix, metadata};
    use crate::exposition::Format;
    use crate::exposition::lexer::{self, Line, LineKind, SampleTokens};

    /// Returns the name and the end of each line, or `None` for a line that is left to the exact lexer.
    fn lex(text: &str) -> Vec<Option<(&str, usize)>> {
        let mut quick = Quick::default();
        let mut start = 0;
        text.split_inclusive('\n')
            .map(|line| {
                let found = quick.lex(text.as_bytes(), start, b"");
                start += line.len();
                found.map(|line| (&text[line.name], line.end))
            })
            .collect()
    }

    #[test]
    fn lines_as_exporters_write_them_are_read() {
        for line in [
            "a 1\n",
            "a:b_c9 -1.5e-05 1700000000000\n",
            "a{b=\"c\"} NaN\n",
            "a{b=\"\",_c=\"x y,}{=\"} +Inf\n",
            "a{b=\"\\\"\\\\\\n\"} 1.\n",
            "a{b=\"c\",} 1\n",
            "a{\"b.c\"=\"d\",e=\"f\"} 1\n",
            "a{\"{,}= \"=\"d\"} 1\n",
        ] {
            let name = line.split(['{', ' ']).next().unwrap();
            assert_eq!(lex(line), [Some((name, line.len()))], "{line}");
        }
    }

    #[test]
    fn every_other_line_is_left_to_the_exact_lexer() {
        for line in [
            "a",
            "a 1",
            "a{b=\"c\"} 1",
            "\n",
            " a 1\n",
            "a  1\n",
            "1a 1\n",
            "a{} 1\n",
            "a{b=\"c\",,} 1\n",
            "a{,} 1\n",
            "a{\"b\"} 1\n",
            "a{\"\"=\"b\"} 1\n",
            "a{\"b\\\\\"=\"c\"} 1\n",
            "a{\"__name__\"=\"c\"} 1\n",
            "{\"\"} 1\n",
            "{\"a\\n\"} 1\n",
            "{\"a\"{b=\"c\"}} 1\n",
            "{b=\"c\",\"a\"} 1\n",
            "{\"a\" } 1\n",
            "{\"a\" 1\n",
            "a{b:c=\"d\"} 1\n",
            "a{b=\"c\"}1\n",
            "a {b=\"c\"} 1\n",
            "a{b = \"c\"} 1\n",
            "a{b=\"c\n\"} 1\n",
            "a{b=\"c\" d=\"e\"} 1\n",
            "a 0x1p3\n",
            "a 1e400\n",
            "a 1 -5\n",
            "a 1 1.5\n",
            "a 1 \n",
            "a +\n",
            "a 1e\n",
            "a 1 2 3\n",
            "a{b=\"c\"} 1 # {} 1\n",
            "a 1\r\n",
            "a{b=\"\\\n\"} 1\n",
        ] {
            assert_eq!(lex(line)[0], None, "{line:?}");
        }
    }

    #[test]
    fn only_equal_bytes_of_the_previous_line_are_reused() {
        let text = "a_bucket{b=\"c\",le=\"1\"} 1\n\
                    a_bucket{b=\"c\",le=\"10\"} 1\n\
                    a_sum{b=\"c\"} 1\n\
                    a_count{b=\"c\",le=\"1\"} 1\n\
                    b{b=\"c\",le=\"1} 1\n\
                    b 1\n\
                    b{b=\"cc\"} 1\n";
        let mut quick = Quick::default();
        let mut start = 0;
        let mut seen = Vec::new();
        for line in text.split_inclusive('\n') {
            let read = quick.lex(text.as_bytes(), start, b"").is_some();
            let value = |name| quick.value(text.as_bytes(), name).into_owned();
            seen.push((read, value("b"), value("le")));
            start += line.len();
        }
        let expected = [
            (true, "c", "1"),
            (true, "c", "10"),
            (true, "c", ""),
            (true, "c", "1"),
            (false, "", ""),
            (true, "", ""),
            (true, "cc", ""),
        ];
        let seen: Vec<_> = seen.iter().map(|(read, b, le)| (*read, &**b, &**le)).collect();
        assert_eq!(seen, expected);
    }

    #[test]
    fn repeated_and_reserved_labels_are_left_to_the_exact_lexer() {
        let mut quick = Quick::new(["pod".to_owned()]);
        for (line, read) in [
            ("a{b=\"1\",c=\"1\",b=\"1\"} 1\n", false),
            ("a{b=\"1\",c=\"1\",d=\"1\"} 1\n", true),
            ("a{pod=\"1\"} 1\n", false),
            ("a{pods=\"1\"} 1\n", true),
        ] {
            assert_eq!(quick.lex(line.as_bytes(), 0, b"").is_some(), read, "{line}");
            quick.reset();
        }
        let many: Vec<_> = (0..=2 * super::MOST_LABELS).map(|i| format!("l{i}=\"\",")).collect();
        let many = many.concat();
        assert_eq!(quick.lex(format!("a{{{many}}} 1\n").as_bytes(), 0, b""), None);
    }

    #[test]
    fn a_value_that_is_not_utf8_is_left_to_the_exact_lexer() {
        for before in 0..20 {
            for bad in [&b"\xff"[..], b"\\\xff", b"\xc3", b"\\\xc3x"] {
                let line = [b"a{b=\"", &*b"x".repeat(before), bad, b"\"} 1\n"].concat();
                assert_eq!(Quick::default().lex(&line, 0, b""), None, "{}", line.escape_ascii());
            }
        }
    }

    #[test]
    fn names_in_quotes_are_read() {
        let text = "{\"a.b\"} 1\n\
                    {\"a.b\",} 1\n\
                    {\"a.b\",\"c.d\"=\"e\\n\"} 1\n\
                    {\"a.b\",\"c.d\"=\"e\",f=\"g\",} 1\n\
                    a{\"c.d\"=\"e\",f=\"h\"} 1\n\
                    {\"a\",\"c.d\"=\"e\",f=\"h\"} 1\n\
                    {\"c.d\",f=\"h\"} 1\n";
        let mut quick = Quick::default();
        let mut start = 0;
        let mut seen = Vec::new();
        for line in text.split_inclusive('\n') {
            let read = quick.lex(text.as_bytes(), start, b"").unwrap();
            assert_eq!(read.end, start + line.len());
            let value = |name| quick.value(text.as_bytes(), name);
            seen.push((&text[read.name], value("c.d"), value("f")));
            start = read.end;
        }
        let expected = [
            ("a.b", "", ""),
            ("a.b", "", ""),
            ("a.b", "e\n", ""),
            ("a.b", "e", "g"),
            ("a", "e", "h"),
            ("a", "e", "h"),
            ("c.d", "", "h"),
        ];
        let seen: Vec<_> = seen.iter().map(|(name, value, f)| (*name, &**value, &**f)).collect();
        assert_eq!(seen, expected);
    }

    #[test]
    fn labels_are_not_reused_if_only_one_of_the_names_is_quoted() {
        let read = |text| lex(text).into_iter().map(|line| line.is_some()).collect::<Vec<_>>();
        assert_eq!(read("t{a=\"\"} 1\n{\"b\"{a=\"\"} 1\n"), [true, false]);
        assert_eq!(read("{\"b\",a=\"\"} 1\nt,a=\"\"} 1\n"), [true, false]);
        assert_eq!(read("{\"b\",a=\"\"} 1\nt{a=\"\"} 1\n{\"b\",a=\"\"} 1\n"), [true, true, true]);
    }

    const LINES: &[&str] = &[
        "# HELP a_bucket What it is.\n",
        "# TYPE a_bucket histogram\n",
        "# TYPE a counter\n",
        "{\"a.b\",\"c.d\"=\"e\",f=\"g\\\"h\"} 1\n",
        "{\"a.b\",\"c.d\"=\"ef\",f=\"g\",} 1\n",
        "{\"a\"} 1.5 7\n",
        "a_bucket{b=\"c\",le=\"0.5\"} 12\n",
        "a_bucket{b=\"c\",le=\"+Inf\"} 12\n",
        "a_sum{b=\"c\"} 1.5e-05\n",
        "a{b=\"c\\\\d\\\"\"} NaN 1700000000000\n",
        "a:b +Inf\n",
        "a{b=\"\",c=\"\u{e9}\"} -12 5\n",
    ];
    const PIECES: &[&str] = &[
        " ",
        "\"",
        "\\",
        "\n",
        "{",
        "}",
        ",",
        "=",
        "#",
        "\0",
        "1",
        ".",
        "e",
        "-",
        "_",
        "a",
        ":",
        "\t",
        "\u{e9}",
        "__name__=\"x\",",
        "\\\n",
        ",b=\"x\"",
        "999999999999999999999",
        " # {} 1",
    ];

    /// Checks each line: if the quick lexer reads it, the exact lexer must read the same.
    fn agree(format: Format, text: &str) -> Result<(), TestCaseError> {
        let mut quick = Quick::default();
        let mut tokens = SampleTokens::default();
        let mut start = 0;
        while start < text.len() {
            let exact = lexer::lex(format, text.as_bytes(), start, true, &mut tokens);
            if let Some(line) = metadata(text.as_bytes(), start, b"a") {
                let Ok(Line { kind, end }) = exact else { panic!("{exact:?}") };
                let (name, found) = match kind {
                    LineKind::About(name) => (name, None),
                    LineKind::Type(name, kind) => (name, Some(kind)),
                    _ => panic!("{kind:?}"),
                };
                prop_assert_eq!((end, found), (line.end, line.kind));
                prop_assert_eq!(&name.text(text.as_bytes()), &text[line.name]);
            }
            let head = quick.head(text.as_bytes());
            let alike = head.and_then(|head| super::alike(head, text.as_bytes(), start));
            prop_assert!(alike.is_none_or(|line| quick.follow(start, line).is_some()));
            let last = quick.labels.last().copied();
            let found = quick.lex(text.as_bytes(), start, if alike.is_some() { b"" } else { b"a" });
            if let Some(alike) = alike {
                let found = found.as_ref().expect("a line that is alike is a line");
                prop_assert!(found.same_name);
                prop_assert_eq!((alike.series, alike.end), (found.series, found.end));
                prop_assert_eq!(last, quick.labels.last().copied());
                let value =
                    &text.as_bytes()[quick.start + quick.block..][last.expect("a label").value()];
                let bytes = value.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte));
                prop_assert_eq!(alike.value, bytes);
            }
            if let Some(line) = &found {
                prop_assert_eq!(line.series, tokens.series.end);
                prop_assert_eq!(exact, Ok(Line { kind: LineKind::Sample, end: line.end }));
                prop_assert_eq!(&tokens.name.text(text.as_bytes()), &text[line.name.clone()]);
                prop_assert_eq!(quick.labels.len(), tokens.labels.len());
                for (label, token) in quick.labels.iter().zip(&tokens.labels) {
                    let value = &text[quick.start + quick.block..][label.value()];
                    let name = &text[quick.start + quick.block..][label.name()];
                    prop_assert_eq!(name, token.name.text(text.as_bytes()));
                    prop_assert_eq!(value.as_bytes(), token.value.span.of(text.as_bytes()));
                    prop_assert_eq!(label.escaped, token.value.escaped);
                }
            }
            start = exact.map_or_else(
                |_| text[start..].find('\n').map_or(text.len(), |at| start + at + 1),
                |line| line.end,
            );
        }
        Ok(())
    }

    proptest! {
        #![proptest_config(crate::test_size::sized(4000))]

        #[test]
        fn common_prefixes_are_exact(a in "[ab]{0,70}", cut in 0_usize..70, tail in "[ab]{0,40}") {
            let b = format!("{}{tail}", &a[..cut.min(a.len())]);
            let text = format!("{a}{b}");
            let rest = text.bytes().zip(b.bytes()).take(a.len());
            let expected = rest.take_while(|(x, y)| x == y).count();
            prop_assert_eq!(common_prefix(text.as_bytes(), b.as_bytes(), a.len()), expected);
        }

        #[test]
        fn the_quick_lexer_agrees_with_the_exact_one(
            lines in prop::collection::vec(
                prop::sample::select(LINES).prop_flat_map(|line| {
                    (Just(line), 0..line.len(), prop::sample::select(PIECES), any::<bool>())
                }),
                1..6,
            )
        ) {
            let mut text = String::new();
            for (line, at, piece, change) in lines {
                let at = line.floor_char_boundary(at);
                text.push_str(&line[..at]);
                text.push_str(if change { piece } else { "" });
                text.push_str(&line[at..]);
            }
            for format in [Format::Text, Format::OpenMetrics] {
                agree(format, &text)?;
            }
        }

        #[test]
        fn the_previous_lines_do_not_change_the_result(
            lines in prop::collection::vec("([ab]_?(\\{([ab]=\"[ab\\\\\"]{0,3}\",?){0,3}\\})?|\\{\"[ab]\"(,\"?[ab]\"?=\"[ab]{0,3}\"){0,2},?\\}) [01.]{1,2}\n", 1..8)
        ) {
            let text = lines.concat();
            let together = lex(&text);
            let mut start = 0;
            for (line, found) in lines.iter().zip(together) {
                let alone = Quick::default().lex(text.as_bytes(), start, b"");
                prop_assert_eq!(found.map(|(_, end)| end), alone.map(|found| found.end), "{}", line);
                start += line.len();
            }
        }
    }
}
