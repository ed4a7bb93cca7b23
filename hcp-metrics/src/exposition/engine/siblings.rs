//! Filters the lines that have the metric name and the label names of the line before them.
#![expect(clippy::inline_always, reason = "see `scan`")]

use fearless_simd::Simd;

use super::Engine;
use super::run::Run;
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
        let mut has_cuts = None;
        self.followers.has_same_name = false;
        while let Some(line) = self.marks.read(simd, text, run.end, limit) {
            self.quick.follow_marks(run.end, &self.marks);
            let decision = self.decider.decide_quick(text, &line, &self.quick, self.last_kind);
            // A kept sample must first write the metadata that is held back.
            let is_cut = decision == Decision::Rewrite
                && !self.family.holds_any()
                && *has_cuts.get_or_insert_with(|| {
                    self.decider.plan_cuts(&mut self.cuts, &self.quick, &text[run.end..line.series])
                });
            if is_cut {
                self.cut_sample(text, &line, run, out);
            } else if self.filter_sample(text, &line, decision, run, out).is_some() {
                self.line += 1;
            } else {
                break;
            }
        }
    }

    /// Keeps the sample at the end of the run, without the labels that the rules remove.
    #[inline(always)]
    fn cut_sample(&mut self, text: &[u8], line: &QuickLine, run: &mut Run, out: &mut Vec<u8>) {
        let start = run.end;
        let first = out.len() + start - run.kept;
        if self.cuts.change(&self.quick) {
            for cut in self.cuts.places(&self.quick) {
                run.write(text, start + cut.start, out);
                run.kept = start + cut.end;
            }
        }
        if let Some(hasher) = &self.followers.hasher
            && let Some(hash) = self.cuts.hash(hasher, &self.quick, &text[start..])
        {
            let end = out.len() + line.end - run.kept;
            self.followers.add_sibling(first..end, line.name.len(), hash);
        }
        self.count_alike(line.end, (1, 0), run, out);
    }
}
