//! Applies the rules to label names, and records the work that remains for values.

use std::collections::{BTreeMap, BTreeSet};

use super::{Operation, Output, Program};
use crate::label::NameScheme;
use crate::relabel::{Action, Step};

/// The maximum number of slots. Each `labelmap` can double them.
pub(super) const MOST_SLOTS: usize = 256;

struct Compiler {
    /// The slots of the labels that can exist after the steps so far.
    live: BTreeMap<String, usize>,
    /// A slot that is always empty.
    missing: usize,
    slots: usize,
    operations: Vec<Operation>,
}

impl Program {
    /// Returns `None` if the steps must be applied one by one: if names are repeated, empty or too many, if a new name depends on a
    /// value, or if the result depends on the order of labels.
    pub(super) fn compile(steps: &[Step], inputs: &[&str]) -> Option<Self> {
        let live: BTreeMap<_, _> = inputs.iter().map(|name| (*name).to_owned()).zip(0..).collect();
        if live.len() < inputs.len() {
            return None;
        }
        let mut compiler = Compiler {
            live,
            missing: inputs.len(),
            slots: inputs.len() + 1,
            operations: Vec::new(),
        };
        for (index, step) in
            steps.iter().enumerate().skip_while(|(_, step)| step.action.is_filter())
        {
            compiler.add(index, step)?;
        }
        (!compiler.live.contains_key("")).then(|| compiler.finish(inputs))
    }

    /// Returns about the memory that the program takes.
    pub(super) fn bytes(&self) -> usize {
        self.names.len() + size_of_val(&*self.outputs) + 2 * size_of_val(&*self.operations)
    }
}

impl Compiler {
    fn add(&mut self, index: usize, step: &Step) -> Option<()> {
        match step.action {
            Action::LabelDrop => self.live.retain(|name, _| !step.matches(name)),
            Action::LabelKeep => self.live.retain(|name, _| step.matches(name)),
            Action::LabelMap => self.map_names(step)?,
            _ if step.has_target_template() => return None,
            action => {
                let sources: Box<[_]> = step.sources.iter().map(|name| self.source(name)).collect();
                let target = if action.is_filter() {
                    self.source(&step.target)
                } else {
                    self.target(&step.target)
                };
                self.operations.push(match *sources {
                    [from] if step.copies => Operation::Copy { from, to: target },
                    _ => Operation::Step { index, sources, target },
                });
            }
        }
        (self.slots <= MOST_SLOTS).then_some(())
    }

    fn map_names(&mut self, step: &Step) -> Option<()> {
        let matching = self.live.iter().filter(|(name, _)| step.matches(name));
        let copies: Vec<_> = matching.map(|(name, slot)| (*slot, step.renamed(name))).collect();
        let mut used: BTreeSet<_> = copies.iter().map(|(from, _)| *from).collect();
        for (from, name) in copies {
            let to = self.target(&name);
            if to != from && !used.insert(to) {
                return None;
            }
            self.operations.push(Operation::Map { from, to });
        }
        Some(())
    }

    fn source(&self, name: &str) -> usize {
        self.live.get(name).copied().unwrap_or(self.missing)
    }

    fn target(&mut self, name: &str) -> usize {
        *self.live.entry(name.to_owned()).or_insert_with(|| {
            self.slots += 1;
            self.slots - 1
        })
    }

    fn finish(self, inputs: &[&str]) -> Program {
        let Self { live, slots, operations, .. } = self;
        let mut names = String::new();
        let output = |(name, slot): (String, usize)| {
            names.push_str(&name);
            Output {
                name: names.len() - name.len()..names.len(),
                is_plain: NameScheme::Legacy.allows_label(&name),
                slot,
                input: inputs.iter().position(|input| *input == name),
                is_original: operations.iter().all(|operation| operation.target() != slot),
                is_untouched: !operations.iter().any(|operation| operation.touches(slot)),
            }
        };
        let outputs = live.into_iter().map(output).collect();
        Program { slots, operations, outputs, names }
    }
}

impl Operation {
    const fn target(&self) -> usize {
        let (Self::Copy { to, .. } | Self::Map { to, .. } | Self::Step { target: to, .. }) = self;
        *to
    }

    pub(super) fn touches(&self, slot: usize) -> bool {
        match self {
            Self::Copy { from, to } | Self::Map { from, to } => *from == slot || *to == slot,
            Self::Step { sources, target, .. } => sources.contains(&slot) || *target == slot,
        }
    }
}
