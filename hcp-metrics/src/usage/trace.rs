//! Follows all possible series of a selector through the rules at once.
//!
//! A trace may suspect too much, but misses nothing. The rules themselves confirm each suspicion.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use super::possible::Possible;
use super::values::{Answers, Sources, Values, answers};
use crate::label::Labels;
use crate::lint::language::Language;
use crate::relabel::{Action, Rules, Scratch, Step};

/// Rules, and the languages of their regexes.
pub(super) struct Tracer<'a> {
    rules: &'a Rules,
    languages: Vec<OnceCell<Option<Language>>>,
}

/// The possible effects of the rules on the series.
#[derive(Debug, Default)]
pub(super) struct Trace {
    pub(super) drops: Vec<Suspicion>,
    /// The first rule that may change each label.
    pub(super) changes: BTreeMap<String, Suspicion>,
    /// Each rule that may change a label, with that label.
    pub(super) writes: Vec<(usize, String)>,
    /// The rules whose effect cannot be followed.
    pub(super) unfollowed: Vec<usize>,
    /// `true` for each rule whose effects the base has, too. Empty without a base.
    known: Vec<bool>,
    /// The values of the changed labels.
    pub(super) written: BTreeMap<String, Values>,
}

/// A rule that may act on a series.
#[derive(Clone, Debug)]
pub(super) struct Suspicion {
    pub(super) rule: usize,
    /// Labels with which it may act.
    pub(super) labels: BTreeMap<String, String>,
    /// `true` if it acts whatever the labels are.
    pub(super) is_certain: bool,
}

impl<'a> Tracer<'a> {
    pub(super) fn new(rules: &'a Rules) -> Self {
        Self { rules, languages: vec![OnceCell::new(); rules.steps().len()] }
    }

    pub(super) fn language(&self, rule: usize) -> Option<&Language> {
        let pattern = &self.rules.steps()[rule].pattern;
        self.languages[rule].get_or_init(|| Language::of_large(pattern)).as_ref()
    }

    pub(super) fn trace(&self, series: &Possible<'_>) -> Trace {
        let mut trace = Trace::default();
        for (rule, step) in self.rules.steps().iter().enumerate() {
            let sources: Vec<_> =
                step.sources.iter().map(|label| trace.values(series, label)).collect();
            match step.action {
                Action::Keep | Action::Drop | Action::Replace => {
                    match answers(step, &sources, || self.language(rule)) {
                        Some(answers) => trace.follow_regex(series, rule, step, answers),
                        None => trace.give_up(rule),
                    }
                }
                Action::KeepEqual | Action::DropEqual => trace.compare(series, rule, step),
                Action::HashMod | Action::Lowercase | Action::Uppercase => {
                    trace.set_target(series, step, &Suspicion::of(rule));
                }
                Action::LabelDrop | Action::LabelKeep | Action::LabelMap => {
                    trace.follow_names(series, rule, step);
                }
            }
        }
        trace
    }
}

impl Suspicion {
    const fn of(rule: usize) -> Self {
        Self { rule, labels: BTreeMap::new(), is_certain: false }
    }
}

impl Trace {
    /// Removes the effects of the rules for which `known` is `true`.
    pub(super) fn forget(&mut self, known: Vec<bool>) {
        self.drops.retain(|suspicion| !known[suspicion.rule]);
        self.changes.retain(|_, suspicion| !known[suspicion.rule]);
        self.unfollowed.retain(|rule| !known[*rule]);
        self.known = known;
    }

    pub(super) fn is_known(&self, rule: usize) -> bool {
        self.known.get(rule) == Some(&true)
    }

    fn values(&self, series: &Possible<'_>, label: &str) -> Values {
        self.written.get(label).cloned().unwrap_or_else(|| series.values(label))
    }

    fn give_up(&mut self, rule: usize) {
        self.unfollowed.push(rule);
    }

    fn follow_regex(&mut self, series: &Possible<'_>, rule: usize, step: &Step, answers: Answers) {
        let (acting, passing) = match step.action {
            Action::Keep => (answers.other, answers.matching),
            _ => (answers.matching, answers.other),
        };
        let Some(example): Option<Sources> = acting else { return };
        let labels = step.sources.iter().map(ToString::to_string).zip(example);
        let suspicion = Suspicion {
            rule,
            labels: labels.filter(|(label, _)| !self.written.contains_key(label)).collect(),
            is_certain: passing.is_none(),
        };
        if step.action.is_filter() {
            self.drops.push(suspicion);
        } else if step.has_target_template() {
            self.give_up(rule);
        } else {
            self.set_target(series, step, &suspicion);
        }
    }

    /// Returns the labels that a rule reads, if each has only one value.
    fn inputs(&self, series: &Possible<'_>, step: &Step, with_target: bool) -> Option<Labels> {
        let mut labels = Labels::new();
        for label in step.sources.iter().chain(with_target.then_some(&step.target)) {
            labels.set(label, self.values(series, label).only()?);
        }
        Some(labels)
    }

    fn compare(&mut self, series: &Possible<'_>, rule: usize, step: &Step) {
        let inputs = self.inputs(series, step, true);
        if !inputs.is_some_and(|mut labels| step.apply(&mut labels, &mut Scratch::default())) {
            self.drops.push(Suspicion::of(rule));
        }
    }

    fn set_target(&mut self, series: &Possible<'_>, step: &Step, suspicion: &Suspicion) {
        let values = match self.inputs(series, step, false) {
            Some(mut labels) => {
                step.apply(&mut labels, &mut Scratch::default());
                labels.settle();
                Values::one(labels.get(&step.target).unwrap_or_default())
            }
            None => series.languages.values(&[]),
        };
        self.write(series, &step.target, values, suspicion);
    }

    fn follow_names(&mut self, series: &Possible<'_>, rule: usize, step: &Step) {
        if series.metric.is_none() {
            self.give_up(rule);
        }
        let known = series.labels().into_iter().map(str::to_owned);
        let labels: Vec<_> = known.chain(self.written.keys().cloned()).collect();
        for label in labels {
            // The rule shows on a single label what it does to that name.
            let mut probe = Labels::new();
            probe.set(&label, "x");
            step.apply(&mut probe, &mut Scratch::default());
            probe.settle();
            if probe.get(&label).is_none() {
                self.write(series, &label, Values::one(""), &Suspicion::of(rule));
            }
            for (copy, _) in probe.iter().filter(|(copy, _)| *copy != label) {
                self.write(series, copy, series.languages.values(&[]), &Suspicion::of(rule));
            }
        }
    }

    fn write(&mut self, series: &Possible<'_>, label: &str, values: Values, by: &Suspicion) {
        if values.only().is_none() || values.only() != self.values(series, label).only() {
            self.changes.entry(label.to_owned()).or_insert_with(|| by.clone());
            self.writes.push((by.rule, label.to_owned()));
            self.written.insert(label.to_owned(), values);
        }
    }
}
