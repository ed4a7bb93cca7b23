//! Applies `labeldrop` and `labelkeep` to siblings by leaving out parts of their lines.
#![expect(clippy::inline_always, reason = "a call for each series costs as much as its work")]

use std::ops::Range;

use super::collisions::LabelHasher;
use super::quick::Quick;
use crate::relabel::Program;

/// The parts that rules remove from all lines with the same label names.
///
/// The rest of a line equals the text that [`Changer`](super::change::Changer) writes, unless the
/// line has escapes.
#[derive(Debug, Default)]
pub(super) struct Cuts {
    removed: Vec<Cut>,
    /// The indices of the labels that stay.
    kept: Vec<usize>,
    /// `true` if `le` stays. The check for collisions hashes that label apart from the others.
    keeps_le: bool,
}

/// Neighbouring labels that are removed.
#[derive(Debug)]
struct Cut {
    /// The indices of the labels.
    labels: Range<usize>,
    /// `true` if the brace before the labels stays, because a later label needs it.
    keeps_brace: bool,
    /// `true` if the comma or the brace after the labels is removed, too.
    takes_next: bool,
}

impl Cuts {
    /// Plans the cuts for the series that `quick` has read. Returns `false` if the rules do more
    /// than removing labels, or if the remaining text is not yet in the form of a changed series.
    pub(super) fn plan(&mut self, program: &Program, quick: &Quick, series: &[u8]) -> bool {
        let keeps_name = program.outputs.iter().any(|output| output.slot == 0);
        let is_plain = quick.name().start == 0 && series.ends_with(b"\"}");
        if !program.only_removes() || !keeps_name || !is_plain {
            return false;
        }
        self.kept.clear();
        self.kept.extend(program.outputs.iter().filter_map(|output| output.slot.checked_sub(1)));
        let name = |index: &usize| quick.label_name(*index);
        let is_quoted = |index| series[name(index).end] == b'"';
        if !self.kept.is_sorted() || self.kept.iter().any(is_quoted) {
            return false;
        }
        self.keeps_le = self.kept.iter().any(|index| series[name(index)] == *b"le");
        self.removed.clear();
        let mut first = 0;
        for end in self.kept.iter().copied().chain([quick.label_count()]) {
            if first < end {
                let keeps_brace = first == 0 && !self.kept.is_empty();
                self.removed.push(Cut { labels: first..end, keeps_brace, takes_next: first == 0 });
            }
            first = end + 1;
        }
        true
    }

    /// Returns `true` if a removed label has a value. Otherwise the line stays as it is.
    #[inline(always)]
    pub(super) fn change(&self, quick: &Quick) -> bool {
        let has_value = |index| !quick.label_value(index).is_empty();
        self.removed.iter().any(|cut| cut.labels.clone().any(has_value))
    }

    /// Returns the places of the cuts in the line that `quick` has read.
    #[inline(always)]
    pub(super) fn places(&self, quick: &Quick) -> impl Iterator<Item = Range<usize>> {
        self.removed.iter().map(|cut| {
            let start = quick.label_start(cut.labels.start) + usize::from(cut.keeps_brace);
            let quote = quick.label_value(cut.labels.end - 1).end;
            start..quote + 1 + usize::from(cut.takes_next)
        })
    }

    /// Returns the hash of the labels that stay, unless `le` is one of them.
    #[inline(always)]
    pub(super) fn hash(&self, hasher: &LabelHasher, quick: &Quick, line: &[u8]) -> Option<u64> {
        if self.keeps_le {
            return None;
        }
        let mut hash = 0_u64;
        for &index in &self.kept {
            let name = &line[quick.label_name(index)];
            hash = hash.wrapping_add(hasher.label(name, &line[quick.label_value(index)]));
        }
        Some(hash)
    }
}
