//! Changes the labels of a line that the quick lexer has read, without sorting or searching them.

use std::ops::Range;

use super::escape::{quote, unescape};
use super::number;
use super::quick::{Quick, Shape};
use super::rename::Rename;
use crate::label::{METRIC_NAME, NameScheme};
use crate::relabel::{Applier, Output, Program};

/// The effect of the rules on a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    Unchanged,
    /// The new series is in [`Changer::series`].
    Changed,
    /// The rule with this index drops the line.
    Dropped(usize),
}

/// Runs programs on lines, and reuses its memory. The inputs are the metric name, the labels of the line, and those of the target.
#[derive(Debug, Default)]
pub(super) struct Changer {
    /// The series as it was read, followed by values that it does not contain.
    text: String,
    /// The length of the series in `text`. Values within it need no escapes.
    verbatim: usize,
    /// The places of the values before and after the rules.
    inputs: Vec<Range<usize>>,
    values: Vec<Range<usize>>,
    form: String,
    /// The slot of the metric name after the rules.
    name: usize,
    pub(super) series: Vec<u8>,
    /// The place in `series` of the value that was the last one of the line.
    last: Range<usize>,
    /// The length of the metric name in `series`, if the rules have ignored it and it has no quotes.
    reusable: Option<usize>,
    /// The label that was normalised for `series`.
    bound: Option<&'static str>,
    /// The effect on lines that differ only in the value of the last label, if that value does not matter and is not empty.
    pub(super) repeated: Option<Effect>,
    /// The roles of the inputs of the applier's last program.
    roles: Option<Roles>,
    pub(super) rename: Rename,
}

/// The roles of the inputs in a program. Lines with the same label names share them.
#[derive(Clone, Copy, Debug)]
struct Roles {
    /// The names of the labels, and the label that Prometheus normalises.
    key: (Shape, Option<&'static str>),
    is_name_untouched: bool,
    is_last_untouched: bool,
    /// The input whose normal form the rules must see, or a renamed series must have.
    normalised: Option<usize>,
}

impl Changer {
    /// Applies the rules after the leading filters. `bound` is the label that Prometheus normalises. Returns `None` if the line needs
    /// a full decision.
    pub(super) fn change(
        &mut self,
        applier: &mut Applier,
        (quick, series): (&Quick, &[u8]),
        target: &[(String, String)],
        bound: Option<&'static str>,
    ) -> Option<Effect> {
        if self.rename_previous(quick.name(), series, bound).is_some() {
            return Some(Effect::Changed);
        }
        self.reusable = None;
        let last = quick.label_count();
        let name = |input: usize| match input {
            0 => METRIC_NAME.as_bytes(),
            _ if input <= last => &series[quick.label_name(input - 1)],
            _ => target[input - last - 1].0.as_bytes(),
        };
        let key = (quick.shape(), bound);
        let known = self.roles.take().filter(|roles| roles.key == key);
        let mut runner = match known {
            Some(_) => applier.same_runner()?,
            None => applier.runner(1 + last + target.len(), name)?,
        };
        let program = runner.program;
        let is_untouched = |input| {
            program.outputs.iter().any(|output| output.slot == input && output.is_untouched)
        };
        let roles = *self.roles.insert(known.unwrap_or_else(|| {
            Roles {
                key,
                is_name_untouched: is_untouched(0),
                is_last_untouched: is_untouched(last),
                normalised: bound
                    .and_then(|bound| (1..=last).rfind(|input| name(*input) == bound.as_bytes()))
                    .filter(|input| !is_untouched(*input) || !is_untouched(0)),
            }
        }));
        self.read(quick, std::str::from_utf8(series).ok()?, target);
        let original = roles.normalised.and_then(|input| Some((input, self.normalise(input)?)));
        self.values.clone_from(&self.inputs);
        let effect = match runner.run(&mut self.text, &mut self.values) {
            Some(rule) => Effect::Dropped(rule),
            None if self.is_unchanged(program) => Effect::Unchanged,
            None => {
                self.name = program.outputs.iter().find(|output| output.input == Some(0))?.slot;
                if let Some((input, value)) = original
                    && self
                        .new_name()
                        .is_none_or(|new| self.rename.keeps_type(&self.text[quick.name()], new))
                    && let Some(output) =
                        program.outputs.iter().find(|output| output.input == Some(input))
                    && self.has_same_value(output)
                {
                    self.values[output.slot] = value;
                }
                self.write(program, last)?;
                let name = quick.name();
                (self.reusable, self.bound) =
                    ((name.start == 0 && roles.is_name_untouched).then_some(name.end), bound);
                Effect::Changed
            }
        };
        let is_renamed = effect == Effect::Changed && self.new_name().is_some();
        self.repeated = (!is_renamed && !self.inputs[last].is_empty() && roles.is_last_untouched)
            .then_some(effect);
        Some(effect)
    }

    /// Must be called before the applier gets a series from elsewhere.
    pub(super) const fn forget_names(&mut self) {
        self.roles = None;
    }

    /// Reuses the previous result for a series that differs only in its name, as `_count` differs from `_sum`.
    fn rename_previous(
        &mut self,
        name: Range<usize>,
        series: &[u8],
        bound: Option<&str>,
    ) -> Option<()> {
        let old = self.reusable?;
        let labels = &self.text.as_bytes()[self.inputs[0].end..self.verbatim];
        if name.start != 0 || series[name.end..] != *labels || bound != self.bound {
            return None;
        }
        let length = self.series.len();
        self.series.resize(length + name.end, 0);
        self.series.copy_within(old..length, name.end);
        self.series.truncate(length + name.end - old);
        self.series[..name.end].copy_from_slice(&series[..name.end]);
        (self.reusable, self.repeated) = (Some(name.end), None);
        Some(())
    }

    /// Returns the metric name of a changed series if a rule has set it.
    pub(super) fn new_name(&self) -> Option<&str> {
        let name = &self.values[self.name];
        (*name != self.inputs[0]).then(|| &self.text[name.clone()])
    }

    /// Returns the changed series before and after the value of the line's last label; see [`Self::repeated`].
    pub(super) fn around_last(&self) -> (&[u8], &[u8]) {
        (&self.series[..self.last.start], &self.series[self.last.end..])
    }

    /// Returns the changed labels of a bucket with their braces, before and after `le`. That must
    /// be the line's last label. Returns `None` if `le` or the metric name matter to the rules.
    pub(super) fn labels_without_le(&self) -> Option<(&[u8], &[u8])> {
        let name = self.reusable.filter(|_| self.repeated == Some(Effect::Changed))?;
        let (before, after) = self.around_last();
        let before = before.get(name..)?.strip_suffix(b"le=\"")?;
        match before.strip_suffix(b",") {
            Some(before) => Some((before, after.strip_prefix(b"\"")?)),
            None => Some((before, after.strip_prefix(b"\",")?)),
        }
    }

    fn read(&mut self, quick: &Quick, series: &str, target: &[(String, String)]) {
        self.text.clear();
        self.text.push_str(series);
        self.verbatim = series.len();
        self.inputs.clear();
        self.inputs.push(quick.name());
        self.inputs.extend(quick.label_values().map(|(value, escaped)| {
            if escaped { append(&mut self.text, &unescape(&series[value])) } else { value }
        }));
        self.inputs.extend(target.iter().map(|(_, value)| append(&mut self.text, value)));
    }

    /// Replaces the value of an input by its normal form, and returns the original.
    fn normalise(&mut self, input: usize) -> Option<Range<usize>> {
        number::normalise(&self.text[self.inputs[input].clone()], &mut self.form)?;
        // The form stays empty if the value is already normal.
        let form = (!self.form.is_empty()).then(|| append(&mut self.text, &self.form))?;
        Some(std::mem::replace(&mut self.inputs[input], form))
    }

    fn has_same_value(&self, output: &Output) -> bool {
        let (before, after) = (
            output.input.map_or(0..0, |input| self.inputs[input].clone()),
            self.values[output.slot].clone(),
        );
        before == after || self.text.as_bytes()[before] == self.text.as_bytes()[after]
    }

    fn is_unchanged(&self, program: &Program) -> bool {
        let remaining =
            program.outputs.iter().filter(|output| !self.values[output.slot].is_empty());
        program.outputs.iter().all(|output| self.has_same_value(output))
            && remaining.count()
                == self.inputs.iter().filter(|value| value.start < value.end).count()
    }

    /// Writes the series as [`rewrite`](super::rewrite::rewrite) does. Returns `None` if it has no name.
    fn write(&mut self, program: &Program, last: usize) -> Option<()> {
        let place = self.values[self.name].clone();
        let name = self.text.get(place.clone()).filter(|name| !name.is_empty())?;
        let out = &mut self.series;
        out.clear();
        // A name at the start of the line had no quotes.
        let mut separator = if place.start == 0 || NameScheme::Legacy.allows_metric(name) {
            out.extend_from_slice(name.as_bytes());
            b'{'
        } else {
            out.push(b'{');
            quote(name, out);
            b','
        };
        // Labels that stay as they were written, and next to each other, are copied together.
        let (line, mut pending) = (&self.text.as_bytes()[..self.verbatim], 0..0);
        for output in &program.outputs {
            let value = self.values[output.slot].clone();
            let was_empty =
                (1..=last).contains(&output.slot) && self.inputs[output.slot].is_empty();
            if (value.is_empty() && !was_empty) || output.slot == self.name {
                continue;
            }
            let separator = std::mem::replace(&mut separator, b',');
            let length = match written(line, output, &value) {
                Some(label) if label.start == pending.end + 1 && !pending.is_empty() => {
                    pending.end = label.end;
                    value.len()
                }
                label => {
                    out.extend_from_slice(&line[pending]);
                    out.push(separator);
                    pending = label.unwrap_or_default();
                    if pending.is_empty() {
                        write_label(program, output, &self.text[value], out)
                    } else {
                        value.len()
                    }
                }
            };
            if output.slot == last {
                let end = out.len() + pending.len() - 1;
                self.last = end - length..end;
            }
        }
        out.extend_from_slice(&line[pending]);
        if separator == b',' {
            out.push(b'}');
        }
        Some(())
    }
}

/// Returns the place of `name="value"` in the line, if the label is unchanged and has this form there.
fn written(line: &[u8], output: &Output, value: &Range<usize>) -> Option<Range<usize>> {
    let is_plain = output.is_original && value.end < line.len() && line[value.start - 3] != b'"';
    is_plain.then(|| value.start - 2 - output.name.len()..value.end + 1)
}

/// Writes a label. Returns the length of its value with escapes.
fn write_label(program: &Program, output: &Output, value: &str, out: &mut Vec<u8>) -> usize {
    let name = &program.names[output.name.clone()];
    if output.is_plain {
        out.extend_from_slice(name.as_bytes());
    } else {
        quote(name, out);
    }
    out.push(b'=');
    let start = out.len();
    quote(value, out);
    out.len() - start - 2
}

fn append(text: &mut String, value: &str) -> Range<usize> {
    text.push_str(value);
    text.len() - value.len()..text.len()
}
