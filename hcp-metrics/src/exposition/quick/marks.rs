//! Reads siblings: lines with the metric name and the label names of the previous line.
//!
//! Searching for the end of each value in turn is slow, because each search waits for the one
//! before it. So all closing quotes of a line are marked first, 64 bytes at a time. The text
//! between the values must then equal that of the previous line, and no comparison waits.
//!
//! This is enough to prove the line valid. It has no backslash, so its quotes open and close in
//! turns. The text before a value ends with an opening quote, so the next mark ends that value.

use std::ops::Range;

use fearless_simd::Simd;

use super::{Quick, QuickLine, skip_sample};
use crate::exposition::scan::{self, Block, Class, WIDTH};

/// The form of a line without its values, and the marks of the sibling that was read last.
#[derive(Debug)]
pub(in crate::exposition) struct Marks {
    pieces: Vec<Piece>,
    /// The number of closing quotes in a line.
    count: u8,
    /// The place of the metric name in a line.
    name: Range<usize>,
    /// The distance from the last mark to the end of the series.
    tail: usize,
    places: Places,
    /// The number of lines whose siblings are not looked for.
    backoff: u8,
}

/// The start of a line, which is 0, and the places of its closing quotes. The rest is scratch space.
type Places = [u16; 256 + WIDTH];

/// Up to a block of the text between two values.
#[derive(Clone, Copy, Debug)]
struct Piece {
    bytes: [u8; WIDTH],
    /// 0xff for each byte that belongs to the piece, and 0 for the others.
    mask: [u8; WIDTH],
    /// The index of the mark before the piece.
    mark: u8,
    /// The distance from that mark.
    offset: u16,
}

/// The number of lines that are read one by one after an attempt without any sibling. Otherwise an
/// exposition with escapes in each line would pay for each line twice.
const BACKOFF_LINES: u8 = 15;

/// Each mask of a [`Piece`] is a part of these bytes.
const MASKS: [[u8; WIDTH]; 2] = [[0xff; WIDTH], [0; WIDTH]];

impl Marks {
    pub(in crate::exposition) const fn new() -> Self {
        let places = [0; 256 + WIDTH];
        Self { pieces: Vec::new(), count: 0, name: 0..0, tail: 0, places, backoff: 0 }
    }

    /// Returns `true` if siblings are worth an attempt.
    #[inline(always)]
    pub(in crate::exposition) const fn is_due(&mut self) -> bool {
        let is_due = self.backoff == 0;
        self.backoff = self.backoff.saturating_sub(1);
        is_due
    }

    /// Delays the next attempt, or ends the delay.
    pub(in crate::exposition) const fn back_off(&mut self, has_failed: bool) {
        self.backoff = if has_failed { BACKOFF_LINES } else { 0 };
    }

    /// Takes the form of the line that `quick` has read last. Returns `None` if that line has no
    /// labels, or too many.
    #[inline(always)]
    pub(in crate::exposition) fn learn<S: Simd>(
        &mut self,
        simd: S,
        quick: &Quick,
        text: &[u8],
    ) -> Option<()> {
        let line = &text[quick.start..];
        let last = quick.labels.last()?;
        self.pieces.clear();
        self.name = quick.name();
        self.count = 0;
        let mut from = 0;
        let mut quoted_names = u8::from(quick.is_quoted());
        for label in &quick.labels {
            self.expect(simd, &line[from..], quick.block + label.value - from)?;
            quoted_names += u8::from(label.quoted);
            self.count = self.count.checked_add(1 + std::mem::take(&mut quoted_names))?;
            from = quick.block + label.end;
        }
        self.tail = if line[quick.block + last.end + 1] == b',' { 3 } else { 2 };
        // The blank after the series is compared, too.
        self.expect(simd, &line[from..], self.tail + 1)
    }

    /// Expects the first `length` bytes of `text` at the mark that was counted last.
    #[inline(always)]
    fn expect<S: Simd>(&mut self, simd: S, text: &[u8], length: usize) -> Option<()> {
        for offset in (0..length).step_by(WIDTH) {
            let unused = WIDTH.saturating_sub(length - offset);
            self.pieces.push(Piece {
                bytes: Block::at(simd, text, offset).bytes(),
                mask: *MASKS.as_flattened()[unused..].first_chunk()?,
                mark: self.count,
                offset: u16::try_from(offset).ok()?,
            });
        }
        Some(())
    }

    /// Reads the line at `start` if it is a sibling of at most `limit` bytes, in plain ASCII.
    #[inline(always)]
    pub(in crate::exposition) fn read<S: Simd>(
        &mut self,
        simd: S,
        text: &[u8],
        start: usize,
        limit: usize,
    ) -> Option<QuickLine> {
        let line = text.get(start..)?;
        let (quotes, newline) = mark(simd, line, &mut self.places)?;
        if quotes != 2 * usize::from(self.count) || newline > limit {
            return None;
        }
        let mut differences = Block::new(simd, &[0; WIDTH]);
        for piece in &self.pieces {
            let at = usize::from(self.places[usize::from(piece.mark)]) + usize::from(piece.offset);
            let found = Block::new(simd, line.get(at..at + WIDTH)?.first_chunk()?);
            let mask = Block::new(simd, &piece.mask);
            differences = differences.add_differences(found, Block::new(simd, &piece.bytes), mask);
        }
        if differences.find(0) != u32::MAX {
            return None;
        }
        let series = usize::from(self.places[usize::from(self.count)]) + self.tail;
        // The sample ends with the first newline, which is already known.
        skip_sample(simd, line, series + 1)?;
        Some(QuickLine {
            name: start + self.name.start..start + self.name.end,
            same_name: true,
            is_likely: false,
            series: start + series,
            end: start + newline + 1,
        })
    }
}

impl Quick {
    /// Returns `true` if the line at `start` begins with the metric name of the previous line.
    #[inline(always)]
    pub(in crate::exposition) fn has_name_at<S: Simd>(
        &self,
        simd: S,
        text: &[u8],
        start: usize,
    ) -> bool {
        scan::is_equal(simd, (text, self.start), (text, start), self.block + 1)
    }

    /// Moves on to the sibling that `marks` has read at `start`, so that its labels can be read.
    #[inline(always)]
    pub(in crate::exposition) fn follow_marks(&mut self, start: usize, marks: &Marks) {
        let mut mark = u8::from(self.is_quoted());
        let mut at = 0;
        for label in &mut self.labels {
            mark += 1 + u8::from(label.quoted);
            label.value = at + label.value - label.start;
            label.start = at;
            label.end = usize::from(marks.places[usize::from(mark)]) - self.block;
            label.escaped = false;
            at = label.end + 1;
        }
        self.start = start;
    }
}

/// Marks every second quote of the first line. Returns the number of all its quotes, and the place
/// of its newline.
///
/// Returns `None` if the line has a backslash, a control character or a byte beyond ASCII, or if it
/// does not end within a whole block.
#[inline(always)]
#[expect(clippy::cast_possible_truncation, reason = "a place in a block is at most 64")]
fn mark<S: Simd>(simd: S, text: &[u8], places: &mut Places) -> Option<(usize, usize)> {
    const UNUSUAL: Class = Class::PlainUntil(b'\\');
    let mut quotes = 0;
    let mut base = 0_u16;
    for bytes in text.as_chunks::<{ 2 * WIDTH }>().0 {
        let next_base = base.checked_add(2 * WIDTH as u16)?;
        let low = Block::new(simd, bytes.first_chunk()?);
        let high = Block::new(simd, bytes.last_chunk()?);
        let stops = join(low.outside(UNUSUAL), high.outside(UNUSUAL));
        let all = join(low.find(b'"'), high.find(b'"')) & stops.wrapping_sub(1) & !stops;
        // After an even number of quotes, the next quote opens a text.
        let mut closing = all & all.wrapping_sub(u64::from(quotes % 2 == 0));
        let free: &mut [u16; WIDTH] = places.get_mut(1 + quotes / 2..)?.first_chunk_mut()?;
        // Four places are written whether they exist or not, so that few blocks need a branch.
        for four in free.as_chunks_mut::<4>().0 {
            for place in four {
                *place = base + closing.trailing_zeros() as u16;
                closing &= closing.wrapping_sub(1);
                closing &= closing.wrapping_sub(1);
            }
            if closing == 0 {
                break;
            }
        }
        quotes += all.count_ones() as usize;
        if stops != 0 {
            let stop = stops.trailing_zeros() as usize;
            return (bytes[stop] == b'\n').then_some((quotes, usize::from(base) + stop));
        }
        base = next_base;
    }
    None
}

/// Joins the bits of two neighbouring blocks.
#[inline(always)]
fn join(low: u32, high: u32) -> u64 {
    u64::from(low) | u64::from(high) << WIDTH
}

#[cfg(test)]
mod tests {
    use fearless_simd::{Level, Simd};

    use super::{Marks, Quick};
    use crate::exposition::scan::with_level;

    /// Returns the values of the second line, if the marks take it for a sibling of the first.
    fn values(simd: impl Simd, first: &str, second: &str) -> Option<Vec<String>> {
        let text = format!("{first}\n{second}\n{}", " ".repeat(64));
        let start = first.len() + 1;
        let mut quick = Quick::default();
        let mut marks = Marks::new();
        quick.lex(simd, text.as_bytes(), 0, b"").unwrap();
        marks.learn(simd, &quick, text.as_bytes()).unwrap();
        let line = marks.read(simd, text.as_bytes(), start, usize::MAX)?;
        assert_eq!(line.end, start + second.len() + 1);
        quick.follow_marks(start, &marks);
        Some(quick.label_values().map(|(value, _)| second[value].to_owned()).collect())
    }

    #[test]
    fn siblings_are_read_wherever_their_quotes_lie_in_a_block() {
        for form in [
            r#"g{a="A",b="B"} 1"#,
            r#"g{a="A",b="B",} -1.5e+09 1700000000000"#,
            r#"{"g.h","a.b"="A",a_label_whose_name_is_longer_than_a_block="B"} NaN"#,
        ] {
            for length in 0..200 {
                let long = "=".repeat(length);
                let second = form.replace('A', &long).replace('B', "");
                for level in [Level::baseline(), Level::new()] {
                    let found = with_level!(level, simd => values(simd, form, &second));
                    assert_eq!(found, Some(vec![long.clone(), String::new()]), "{second}");
                }
            }
        }
    }

    #[test]
    fn other_lines_are_no_siblings() {
        let too_long = format!(r#"g{{a="{}",b=""}} 1"#, "x".repeat(1 << 16));
        let too_many_quotes = format!(r#"g{{a={},b=""}} 1"#, "\"".repeat(600));
        for second in [
            r#"h{a="",b=""} 1"#,
            r#"g{a="",c=""} 1"#,
            r#"g{a=""} 1"#,
            r#"g{a="",b="",c=""} 1"#,
            r#"g{a="\"",b="\""} 1"#,
            r#"g{a="é",b=""} 1"#,
            r#"g{a="",b=""} x"#,
            r#"g{a="",b=""} 1 # {a=""} 1"#,
            "g{a=\"\n\",b=\"\"} 1",
            &too_long,
            &too_many_quotes,
        ] {
            let first = r#"g{a="",b=""} 1"#;
            assert_eq!(with_level!(Level::new(), simd => values(simd, first, second)), None);
        }
    }
}
