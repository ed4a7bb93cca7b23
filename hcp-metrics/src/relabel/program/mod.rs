//! The rules, specialised for series with the same label names.
//!
//! Most work of rules that change labels depends only on names: finding the sources, `labelmap`, `labeldrop`, and sorting the result.
//! A [`Program`] has done this work once. Each label has a slot, and only operations on the values of slots remain.

mod cache;
mod compile;

use std::ops::Range;

pub(super) use cache::Programs;

use super::step::{Scratch, Step};
use crate::label::Labels;

/// The steps from the first one that changes labels on, for one list of label names.
///
/// The first slots are those of the list, in its order. An empty value stands for a missing label.
#[derive(Debug)]
pub(crate) struct Program {
    slots: usize,
    operations: Vec<Operation>,
    /// The labels that can remain, sorted by name.
    pub(crate) outputs: Vec<Output>,
    /// The names of the outputs.
    pub(crate) names: String,
}

#[derive(Debug)]
enum Operation {
    /// Sets a slot to the value of another one.
    Copy { from: usize, to: usize },
    /// Does the same unless the value is empty, as `labelmap` does.
    Map { from: usize, to: usize },
    /// Applies the step with this index.
    Step { index: usize, sources: Box<[usize]>, target: usize },
}

/// A label after the rules.
#[derive(Debug)]
pub(crate) struct Output {
    /// The place of the name in [`Program::names`].
    pub(crate) name: Range<usize>,
    /// `true` if the name needs no quotes.
    pub(crate) is_plain: bool,
    pub(crate) slot: usize,
    /// The slot of the input with the same name.
    pub(crate) input: Option<usize>,
    /// `true` if this is an input that no operation writes.
    pub(crate) is_original: bool,
    /// `true` if this is an input that no operation reads or writes.
    pub(crate) is_untouched: bool,
}

/// A program with everything that it needs to run.
pub(crate) struct Runner<'a> {
    pub(crate) program: &'a Program,
    pub(super) steps: &'a [Step],
    pub(super) scratch: &'a mut Scratch,
}

impl Program {
    /// Returns `true` if the steps do nothing but remove labels by their names.
    pub(crate) const fn only_removes(&self) -> bool {
        self.operations.is_empty()
    }

    /// Returns `true` if an operation reads or writes the slot.
    pub(crate) fn touches(&self, slot: usize) -> bool {
        self.operations.iter().any(|operation| operation.touches(slot))
    }
}

impl Runner<'_> {
    /// Changes `values`, the places of the slots' values in `text`. New values are appended to the text. Returns the index of the step
    /// that drops the series.
    pub(crate) fn run(
        &mut self,
        text: &mut String,
        values: &mut Vec<Range<usize>>,
    ) -> Option<usize> {
        values.resize(self.program.slots, 0..0);
        for operation in &self.program.operations {
            match *operation {
                Operation::Map { from, .. } if values[from].is_empty() => {}
                Operation::Copy { from, to } | Operation::Map { from, to } => {
                    values[to] = values[from].clone();
                }
                Operation::Step { index, ref sources, target } => {
                    let (step, Scratch { joined, value: out, engines, .. }) =
                        (&self.steps[index], &mut *self.scratch);
                    let of = |slot: &usize| &text[values[*slot].clone()];
                    let value = step.join(sources.iter().map(of), joined);
                    if step.action.is_filter() {
                        if step.drops_value(value, || of(&target) == value) {
                            return Some(index);
                        }
                    } else if let ([source], Some(part)) = (&**sources, step.part(value)) {
                        if step.matches(value) {
                            let start = values[*source].start;
                            values[target] = start + part.start..start + part.end;
                        }
                    } else if let Some(result) = step.result(value, out, engines) {
                        values[target] = text.len()..text.len() + result.len();
                        text.push_str(result);
                    }
                }
            }
        }
        None
    }

    /// Does the same with labels that have the names of the program. `values` is scratch space.
    pub(super) fn run_on(
        &mut self,
        labels: &mut Labels,
        values: &mut Vec<Range<usize>>,
    ) -> Option<usize> {
        let dropped = self.run(labels.lend(values), values);
        let label = |output: &Output| (output.name.clone(), values[output.slot].clone());
        labels.rebuild(&self.program.names, self.program.outputs.iter().map(label));
        dropped
    }
}
