//! Changes the labels of siblings. Their label names are the same, so one plan serves all of them.
//!
//! The result equals that of [`Changer`](super::change::Changer), which reads all labels of each
//! line. Here only the values that rules read are looked at, and the other labels are copied.
#![expect(clippy::inline_always, reason = "a call for each series costs as much as its work")]

use std::ops::Range;

use super::change::Effect;
use super::collisions::LabelHasher;
use super::escape::quote;
use super::quick::{Marks, Quick};
use super::scan::copy;
use crate::relabel::{Output, Program, Runner};

/// The parts of a changed series, for all lines with the same metric name and label names.
///
/// The label with the index `n` in a line has the slot `n + 1` in the program.
#[derive(Debug, Default)]
pub(super) struct Layout {
    /// The length of the metric name.
    name: usize,
    /// The number of labels at the start of a line that stay where they are.
    head: usize,
    parts: Vec<Part>,
    /// The `name=` of each [`Part::Computed`].
    keys: Vec<u8>,
    /// The indices of the labels that the rules remove.
    removed: Vec<usize>,
    /// `true` for each slot of the line whose value the program gets. Empty if no program must run.
    inputs: Vec<bool>,
    /// The values of the slots, and their places in `text`.
    text: String,
    values: Vec<Range<usize>>,
    /// The labels of the result, with the hashes of their names.
    hashed: Vec<(ValueSource, u64)>,
    /// `false` if the check for collisions is off, or must read the lines.
    is_hashed: bool,
}

#[derive(Debug)]
enum Part {
    /// Neighbouring labels, as the line has them. The name of the first begins `lead` bytes before
    /// its value.
    Copied { labels: Range<usize>, lead: usize },
    /// A label with the value of a slot. `label` is the label of the same name in the line.
    Computed { key: Range<usize>, slot: usize, label: Option<usize> },
}

#[derive(Clone, Copy, Debug)]
enum ValueSource {
    Label(usize),
    Slot(usize),
}

impl Layout {
    /// Plans for the siblings of the series that `quick` has read. `bound` is the label that
    /// Prometheus normalises. Returns `false` if the siblings need a `Changer`: if their metric
    /// name has quotes or can change, or if a rule can read their bound.
    pub(super) fn plan(
        &mut self,
        program: &Program,
        (quick, series): (&Quick, &[u8]),
        bound: Option<&str>,
        hasher: Option<&LabelHasher>,
    ) -> bool {
        let count = quick.label_count();
        let keeps_name =
            program.outputs.iter().any(|output| output.slot == 0 && output.is_original);
        let reads_bound = |label: usize| {
            let is_bound = |bound: &str| series[quick.label_name(label)] == *bound.as_bytes();
            bound.is_some_and(is_bound) && program.touches(label + 1)
        };
        if !keeps_name || quick.name().start > 0 || (0..count).any(reads_bound) {
            return false;
        }
        self.name = quick.name().end;
        self.head = 0;
        self.parts.clear();
        self.keys.clear();
        self.hashed.clear();
        self.is_hashed = hasher.is_some();
        self.inputs.clear();
        self.inputs.extend((0..=count).map(|slot| program.touches(slot)));
        for output in program.outputs.iter().filter(|output| output.slot > 0) {
            let name = &program.names[output.name.clone()];
            let source = self.add(output, name, (quick, series));
            // The check for collisions treats `le` apart from the other labels.
            self.is_hashed &= name != "le";
            self.hashed.extend(hasher.map(|hasher| (source, hasher.name(name.as_bytes()))));
        }
        if program.only_removes() && self.keys.is_empty() {
            self.inputs.clear();
        }
        let stays =
            |label: &usize| program.outputs.iter().any(|kept| kept.input == Some(label + 1));
        self.removed.clear();
        self.removed.extend((0..count).filter(|label| !stays(label)));
        true
    }

    /// Appends a label to the parts.
    fn add(
        &mut self,
        output: &Output,
        name: &str,
        (quick, series): (&Quick, &[u8]),
    ) -> ValueSource {
        let label = output.input.map(|slot| slot - 1);
        if output.is_original
            && let Some(label) = label
            && series[quick.label_name(label).end] == b'='
        {
            match self.parts.last_mut() {
                None if label == self.head => self.head += 1,
                Some(Part::Copied { labels, .. }) if labels.end == label => labels.end += 1,
                _ => {
                    self.parts
                        .push(Part::Copied { labels: label..label + 1, lead: name.len() + 2 });
                }
            }
            return ValueSource::Label(label);
        }
        let start = self.keys.len();
        if output.is_plain {
            self.keys.extend_from_slice(name.as_bytes());
        } else {
            quote(name, &mut self.keys);
        }
        self.keys.push(b'=');
        self.parts.push(Part::Computed { key: start..self.keys.len(), slot: output.slot, label });
        if let Some(is_input) = self.inputs.get_mut(output.slot) {
            *is_input = true;
        }
        ValueSource::Slot(output.slot)
    }

    /// Applies the rules to the sibling that `marks` has read at the beginning of `line`. `runner`
    /// returns the program of the plan.
    #[inline(always)]
    pub(super) fn apply<'r>(
        &mut self,
        runner: impl FnOnce() -> Option<Runner<'r>>,
        line: &[u8],
        marks: &Marks,
    ) -> Option<Effect> {
        if !self.inputs.is_empty() {
            let effect = self.compute(runner()?, line, marks)?;
            if effect != Effect::Unchanged {
                return Some(effect);
            }
        }
        let removes_any = self.removed.iter().any(|label| !marks.value(*label).is_empty());
        Some(if removes_any { Effect::Changed } else { Effect::Unchanged })
    }

    /// Runs the program. Its effect does not count the removed labels.
    #[inline(never)]
    fn compute(&mut self, mut runner: Runner<'_>, line: &[u8], marks: &Marks) -> Option<Effect> {
        self.text.clear();
        self.values.clear();
        self.values.resize(self.inputs.len(), 0..0);
        for (slot, _) in self.inputs.iter().enumerate().filter(|(_, is_input)| **is_input) {
            let place = if slot == 0 { 0..self.name } else { marks.value(slot - 1) };
            self.values[slot] = self.text.len()..self.text.len() + place.len();
            self.text.push_str(std::str::from_utf8(&line[place]).ok()?);
        }
        if let Some(rule) = runner.run(&mut self.text, &mut self.values) {
            return Some(Effect::Dropped(rule));
        }
        let is_changed = |part: &Part| match *part {
            Part::Copied { .. } => false,
            Part::Computed { slot, label, .. } => {
                *self.value(slot).as_bytes() != line[label.map_or(0..0, |label| marks.value(label))]
            }
        };
        Some(if self.parts.iter().any(is_changed) { Effect::Changed } else { Effect::Unchanged })
    }

    #[inline(always)]
    fn value(&self, slot: usize) -> &str {
        &self.text[self.values[slot].clone()]
    }

    /// Returns the length of the start of a changed line that stays as it is.
    #[inline(always)]
    pub(super) fn head_length(&self, marks: &Marks) -> usize {
        self.head.checked_sub(1).map_or(self.name, |last| marks.value(last).end + 1)
    }

    /// Writes the changed series from [`Self::head_length`] on.
    #[inline(always)]
    pub(super) fn write(&self, line: &[u8], marks: &Marks, out: &mut Vec<u8>) {
        let mut separator = if self.head == 0 { b'{' } else { b',' };
        for part in &self.parts {
            match part {
                Part::Copied { labels, lead } => {
                    let start = marks.value(labels.start).start - lead;
                    out.push(separator);
                    copy(line, start..marks.value(labels.end - 1).end + 1, out);
                }
                Part::Computed { key, slot, label } => {
                    let value = self.value(*slot);
                    let was_empty = |label| *slot == label + 1 && marks.value(label).is_empty();
                    if value.is_empty() && !label.is_some_and(was_empty) {
                        continue;
                    }
                    out.push(separator);
                    out.extend_from_slice(&self.keys[key.clone()]);
                    quote(value, out);
                }
            }
            separator = b',';
        }
        if separator == b',' {
            out.push(b'}');
        }
    }

    /// Returns the hash of the new labels, unless the check for collisions must read the line.
    #[inline(always)]
    pub(super) fn hash(&self, hasher: &LabelHasher, line: &[u8], marks: &Marks) -> Option<u64> {
        if !self.is_hashed {
            return None;
        }
        let mut hash = 0_u64;
        for &(source, name) in &self.hashed {
            let value = match source {
                ValueSource::Label(label) => &line[marks.value(label)],
                ValueSource::Slot(slot) => self.value(slot).as_bytes(),
            };
            hash = hash.wrapping_add(hasher.value(name, value));
        }
        Some(hash)
    }
}
