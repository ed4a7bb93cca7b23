//! Filters the lines that have the metric name and the label names of the line before them.
#![expect(clippy::inline_always, reason = "see `scan`")]

use fearless_simd::Simd;

use super::Engine;
use super::run::Run;
use crate::exposition::change::Effect;
use crate::exposition::decide::Decision;
use crate::exposition::quick::QuickLine;
use crate::exposition::scan::vectorized;

impl Engine {
    /// Filters the siblings at the end of the run. `settled` is the decision about all of them, if
    /// their labels do not matter.
    #[inline(always)]
    pub(super) fn quick_siblings<S: Simd>(
        &mut self,
        simd: S,
        text: &[u8],
        settled: Option<Decision>,
        run: &mut Run,
        out: &mut Vec<u8>,
    ) {
        let start = run.end;
        if !self.quick.has_name_at(simd, text, start) || !self.marks.is_due() {
            return;
        }
        if vectorized!(simd, self.marks.learn(simd, &self.quick, text)).is_some() {
            if let Some(decision) = settled {
                let skipped = vectorized!(simd, self.skip_siblings(simd, text, start));
                self.count_skipped(skipped, decision, run, out);
            } else {
                vectorized!(simd, self.filter_siblings(simd, text, run, out));
            }
        }
        self.marks.back_off(run.end == start);
    }

    /// Returns the end of the siblings from `start` on, and their number.
    #[inline(always)]
    fn skip_siblings<S: Simd>(&mut self, simd: S, text: &[u8], mut start: usize) -> (usize, u64) {
        let limit = self.options.max_line_bytes;
        let mut count = 0;
        while let Some(line) = self.marks.read(simd, text, start, limit) {
            start = line.end;
            count += 1;
        }
        (start, count)
    }

    #[inline(always)]
    fn filter_siblings<S: Simd>(&mut self, simd: S, text: &[u8], run: &mut Run, out: &mut Vec<u8>) {
        let limit = self.options.max_line_bytes;
        let mut has_layout = None;
        self.followers.has_same_name = false;
        let by_last_byte = self.decider.by_last_byte(text, &self.quick, self.last_kind);
        while let Some(line) = self.marks.read(simd, text, run.end, limit) {
            let start = run.end;
            let known = by_last_byte.as_ref().and_then(|last| last.of(&text[start..], &self.marks));
            let decision = known.unwrap_or_else(|| {
                self.decider.decide_sibling((text, start), &self.quick, &self.marks, self.last_kind)
            });
            if decision == Decision::Rewrite {
                // A kept sample must first write the metadata that is held back.
                if !self.family.holds_any()
                    && *has_layout.get_or_insert_with(|| self.plan_layout(text, start, line.series))
                    && self.change_sibling(text, &line, run, out).is_some()
                {
                    continue;
                }
                self.quick.follow_marks(start, &self.marks);
            }
            if self.filter_sample(text, &line, decision, run, out).is_none() {
                break;
            }
            self.line += 1;
        }
    }

    /// Plans the layout by the series that the marks have just read. Returns `false` on failure.
    #[inline(never)]
    fn plan_layout(&mut self, text: &[u8], start: usize, end: usize) -> bool {
        self.quick.follow_marks(start, &self.marks);
        let series = (&self.quick, &text[start..end]);
        let hasher = self.followers.hasher.as_ref();
        self.decider.plan_layout(&mut self.layout, series, self.last_kind, hasher)
    }

    /// Filters the sample at the end of the run by the layout.
    #[inline(always)]
    fn change_sibling(
        &mut self,
        text: &[u8],
        line: &QuickLine,
        run: &mut Run,
        out: &mut Vec<u8>,
    ) -> Option<()> {
        let start = run.end;
        let rest = &text[start..];
        let first = out.len() + start - run.kept;
        match self.layout.apply(|| self.decider.layout_runner(), rest, &self.marks)? {
            Effect::Unchanged => {}
            Effect::Changed => {
                run.write(text, start + self.layout.head_length(&self.marks), out);
                self.layout.write(rest, &self.marks, out);
                run.kept = line.series;
            }
            Effect::Dropped(rule) => {
                run.write(text, start, out);
                self.count_skipped((line.end, 1), Decision::Drop(rule), run, out);
                return Some(());
            }
        }
        if let Some(hasher) = &self.followers.hasher
            && let Some(hash) = self.layout.hash(hasher, rest, &self.marks)
        {
            let end = out.len() + line.end - run.kept;
            self.followers.add_sibling(first..end, line.name.len(), hash);
        }
        self.count_alike(line.end, (1, 0), run, out);
        Some(())
    }
}
