//! Skips lines that have the metric name and the label names of the previous line.
//!
//! The place of each label depends on the one before it, so the processor often waits. Checking two lines at once fills that time.

use fearless_simd::Simd;

use super::{Label, Quick, skip_sample};
use crate::exposition::scan::{Block, WIDTH, is_equal, plain_line_length};

/// A line without escapes, whose labels are being checked.
struct Sibling<'t> {
    /// The text from the next label on.
    rest: &'t [u8],
    /// The place after the newline.
    end: usize,
}

impl Quick {
    /// Skips such lines from `start` on, if they have at most `limit` bytes. Returns their end and their number. Their labels cannot be
    /// read afterwards.
    #[inline(always)]
    pub(in crate::exposition) fn skip_siblings<S: Simd>(
        &self,
        simd: S,
        text: &[u8],
        start: usize,
        limit: usize,
    ) -> (usize, u64) {
        let mut skipped = (start, 0);
        let has_short_names = self.labels.iter().all(|label| label.value - label.start < WIDTH);
        if has_short_names && !self.labels.is_empty() {
            while self.skip_pair(simd, text, limit, &mut skipped).is_some() {}
        }
        skipped
    }

    /// Returns `None` if it has skipped fewer than two lines.
    #[inline(always)]
    fn skip_pair<S: Simd>(
        &self,
        simd: S,
        text: &[u8],
        limit: usize,
        (start, count): &mut (usize, u64),
    ) -> Option<()> {
        let mut first = self.sibling(simd, text, *start, limit)?;
        // Without a second line, the first one is checked twice.
        let mut second = self.sibling(simd, text, first.end, limit).unwrap_or(Sibling { ..first });
        for label in &self.labels {
            first.skip(simd, label)?;
            second.skip(simd, label)?;
        }
        first.finish(simd, text)?;
        (*start, *count) = (first.end, *count + 1);
        second.finish(simd, text).filter(|()| second.end > first.end)?;
        (*start, *count) = (second.end, *count + 1);
        Some(())
    }

    #[inline(always)]
    fn sibling<'t, S: Simd>(
        &self,
        simd: S,
        text: &'t [u8],
        start: usize,
        limit: usize,
    ) -> Option<Sibling<'t>> {
        if !is_equal(simd, (text, self.start), (text, start), self.block) {
            return None;
        }
        let rest = text.get(start + self.block..)?;
        let length = self.block + plain_line_length(simd, rest)?;
        (length - 1 <= limit).then_some(Sibling { rest, end: start + length })
    }
}

impl Sibling<'_> {
    /// Skips a label whose value has at most the length of a block.
    #[inline(always)]
    fn skip<S: Simd>(&mut self, simd: S, label: &Label) -> Option<()> {
        let window = self.rest.first_chunk::<{ 2 * WIDTH }>()?;
        // The remainder only saves a bounds check.
        let key = (label.value - label.start) % WIDTH;
        let differences =
            Block::new(simd, &label.key).differences(Block::new(simd, window.first_chunk()?));
        if differences & ((1 << key) - 1) != 0 {
            return None;
        }
        let quotes = Block::new(simd, window[key..].first_chunk()?).find(b'"');
        let end = key + quotes.trailing_zeros() as usize;
        self.rest = &self.rest[end + 1..];
        (quotes != 0 || window[end] == b'"').then_some(())
    }

    /// Checks the sample after the last label, and that no label has the newline in its value.
    #[inline(always)]
    fn finish<S: Simd>(&self, simd: S, text: &[u8]) -> Option<()> {
        let value = text.len() - self.rest.strip_prefix(b"} ")?.len();
        skip_sample(simd, text, value)?;
        (value < self.end).then_some(())
    }
}
