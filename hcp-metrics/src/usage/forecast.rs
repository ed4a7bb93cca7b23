//! The effect of relabel rules on series that are not in the payload yet, such as those of errors.

use std::collections::BTreeSet;

use regex_syntax::escape;

use super::harm::{Harm, change};
use super::possible::{Languages, Origin, Possible};
use super::risk::Risk;
use super::rule_change::RuleChange;
use super::scrape::{Scrape, first_word};
use super::selector::Selector;
use super::series::Metric;
use super::trace::{Suspicion, Trace, Tracer};
use super::undecided::Doubt;
use super::values::Values;
use crate::job::{Discovery, Target};
use crate::label::{METRIC_NAME, Quoted};
use crate::relabel::{Action, Rules, Step, Verdict};

/// Decides from the rules of one component and a selector.
pub(super) struct Forecast<'a> {
    rules: &'a Rules,
    tracer: Tracer<'a>,
    languages: &'a Languages,
    change: Option<RuleChange<'a>>,
}

impl<'a> Forecast<'a> {
    pub(super) fn new(rules: &'a Rules, languages: &'a Languages) -> Self {
        Self { rules, tracer: Tracer::new(rules), languages, change: None }
    }

    /// Leaves out the risks that these rules of the base have, too.
    pub(super) fn since(self, base: &'a Rules) -> Self {
        Self { change: Some(RuleChange::new(base, self.rules)), ..self }
    }

    /// Returns the worst risk to a selector. `is_elsewhere` is `true` if any payload has its name.
    pub(super) fn risk(
        &self,
        scrape: &Scrape,
        selector: &Selector,
        is_elsewhere: bool,
    ) -> Option<Risk> {
        let is_idle = self.rules.steps().is_empty() && self.change.is_none();
        if is_idle || !scrape.is_meant_by(selector) {
            return None;
        }
        let languages = self.languages;
        let judge =
            |names, metric| self.judge(&Possible { scrape, selector, languages, names, metric });
        let present: Vec<_> = scrape.metrics_of(selector).collect();
        let known =
            present.iter().filter_map(|&(name, metric)| judge(Values::one(name), Some(metric)));
        let later = match selector.name() {
            Some(name) if present.is_empty() && scrape.may_expose(selector, name) => {
                judge(Values::one(name), None).map(|risk| match risk {
                    Risk::Harm { rule, .. } if is_elsewhere && !scrape.is_named_by(selector) => {
                        Risk::Doubt { rule, doubt: Doubt::OtherComponent }
                    }
                    risk => risk,
                })
            }
            Some(_) => None,
            None => judge(self.later_names(scrape, selector), None),
        };
        known.chain(later).min()
    }

    /// Returns the names that a selector without a fixed name can match, apart from the payload's.
    fn later_names(&self, scrape: &Scrape, selector: &Selector) -> Values {
        let any_of =
            |names: BTreeSet<&str>| names.into_iter().map(escape).collect::<Vec<_>>().join("|");
        let mut names = self.languages.values(&selector.matchers_of(METRIC_NAME));
        let present = any_of(scrape.metrics_of(selector).map(|(name, _)| &**name).collect());
        names.in_none.extend(self.languages.of(&present));
        if !scrape.is_named_by(selector) && !scrape.stands_for_all() {
            let words = any_of(scrape.metrics.keys().map(|name| first_word(name)).collect());
            names.in_all.extend(self.languages.of(&format!("({words})(_.*)?")));
            let foreign = scrape.foreign_prefixes();
            if !foreign.is_empty() {
                names.in_none.extend(self.languages.of(&format!("({}).*", foreign.join("|"))));
            }
        }
        names
    }

    fn judge(&self, series: &Possible<'_>) -> Option<Risk> {
        if series.is_empty() {
            return None;
        }
        let mut trace = self.tracer.trace(series);
        let lost =
            self.change.as_ref().and_then(|change| change.keep_new_effects(series, &mut trace));
        let drops = trace.drops.iter().map(|suspicion| self.dropping(series, suspicion));
        let changes = trace.changes.keys().filter_map(|label| self.changing(series, &trace, label));
        drops
            .chain(changes)
            .chain(lost)
            .min()
            .or_else(|| unfollowed(&trace))
            .or_else(|| self.intruding(series))
            .or_else(|| self.comparing(series, &trace))
    }

    fn dropping(&self, series: &Possible<'_>, suspicion: &Suspicion) -> Risk {
        let rule = suspicion.rule;
        let step = &self.rules.steps()[rule];
        let mut read = step.sources.iter().chain([&step.target]).filter(|label| !label.is_empty());
        if !suspicion.is_certain
            && let Some(label) = read.find(|label| series.is_guessed(label))
        {
            return Risk::Doubt { rule, doubt: Doubt::UnknownLabel(label.to_string()) };
        }
        let example = series.example(&suspicion.labels);
        match example.map(|mut labels| self.rules.apply(&mut labels)) {
            Some(Verdict::Drop(actual)) if actual == rule => {
                Risk::Harm { rule, harm: Harm::Dropped, example: describe(series, suspicion) }
            }
            _ => Risk::Doubt { rule, doubt: Doubt::NotFollowed },
        }
    }

    fn changing(&self, series: &Possible<'_>, trace: &Trace, label: &str) -> Option<Risk> {
        let suspicion = &trace.changes[label];
        let doubt = |doubt| Some(Risk::Doubt { rule: suspicion.rule, doubt });
        let origin = series.origin(label);
        let is_removed = trace.written[label].only() == Some("");
        if !series.selector.reads(label) && label != METRIC_NAME {
            let has_it = |metric: &Metric| metric.exposed.contains(label);
            let tells_apart = match origin {
                Origin::Exposed => true,
                Origin::Unknown => series.scrape.metrics.values().any(has_it),
                Origin::Target => tells_targets_apart(series, trace, label),
                Origin::Absent => false,
            };
            let is_added_up = origin != Origin::Target
                && series.selector.reading.adds_up(label)
                && series.scrape.sums_up(series.selector)
                && series.metric.is_none_or(|metric| series.scrape.sums_up_metric(metric))
                && label != "le"
                && !trace.written.contains_key(METRIC_NAME);
            return doubt(Doubt::MayMerge(label.to_owned()))
                .filter(|_| tells_apart && !is_added_up);
        }
        if origin == Origin::Unknown {
            // A new label does no harm, unless the query selects series without it.
            let matchers = series.selector.matchers_of(label);
            let may_be_missing = !matchers.is_empty() && matchers.iter().all(|one| one.matches(""));
            let is_new = series.metric.is_some() && !is_removed && !may_be_missing;
            return doubt(Doubt::MayChange(label.to_owned())).filter(|_| !is_new);
        }
        let confirmed = series.example(&suspicion.labels).and_then(|before| {
            let mut after = before.clone();
            (self.rules.apply(&mut after) == Verdict::Keep).then_some(())?;
            change(self.rules, series.selector, &before, &after, |_| false)
        });
        let is_guessed =
            !suspicion.is_certain && suspicion.labels.keys().any(|label| series.is_guessed(label));
        match confirmed {
            Some((rule, harm)) if !is_guessed && harm == Harm::Changed(label.to_owned()) => {
                Some(Risk::Harm { rule, harm, example: describe(series, suspicion) })
            }
            _ => doubt(Doubt::MayChange(label.to_owned())),
        }
    }

    /// Finds a rule that may change a label in only some of the series that the query compares.
    fn comparing(&self, series: &Possible<'_>, trace: &Trace) -> Option<Risk> {
        let comparison = series.selector.comparison.as_ref()?;
        let scrape = series.scrape;
        let is_one_metric = comparison.metrics.len() == 1 && !comparison.metrics.contains("");
        let is_one_job = is_one_metric
            || comparison.metrics.iter().all(|name| scrape.metrics.contains_key(name));
        // Series that are compared with each other agree in such a label.
        let is_shared = |label: &str| match label {
            METRIC_NAME => is_one_metric,
            _ => {
                label != "le"
                    && !comparison.ignored.contains(label)
                    && self
                        .rules
                        .steps()
                        .iter()
                        .all(|step| !step.may_set(label) || step.inputs().eq([label]))
            }
        };
        let is_even = |step: &Step| step.action != Action::LabelMap && step.inputs().all(is_shared);
        let ignores_target =
            comparison.ignored.iter().any(|label| series.origin(label) == Origin::Target);
        let by_names = |(rule, step): (usize, &Step)| {
            !trace.is_known(rule)
                && matches!(step.action, Action::LabelDrop | Action::LabelKeep | Action::LabelMap)
        };
        if scrape.job.has_unnamed_labels
            && (!is_one_job || ignores_target)
            && let Some(rule) = self.rules.steps().iter().enumerate().position(by_names)
        {
            return Some(Risk::Doubt { rule, doubt: Doubt::NotFollowed });
        }
        let (label, by) = trace.changes.iter().find(|(label, _)| {
            let may_join_groups = ignores_target && series.origin(label) != Origin::Absent;
            let mut writers = self.rules.steps().iter().filter(|step| step.may_set(label));
            !is_one_job || may_join_groups || !writers.all(is_even)
        })?;
        Some(Risk::Doubt { rule: by.rule, doubt: Doubt::MayChange(label.clone()) })
    }

    /// Finds a rule that may change other series of the metric, so that the selector matches them.
    fn intruding(&self, series: &Possible<'_>) -> Option<Risk> {
        if self.rules.is_filter() {
            return None;
        }
        let mut whole_metric = series.selector.clone();
        whole_metric.matchers.retain(|matcher| matcher.label == METRIC_NAME);
        let whole_metric = Possible { selector: &whole_metric, ..series.clone() };
        let mut trace = self.tracer.trace(&whole_metric);
        if let Some(change) = &self.change {
            change.keep_new_effects(&whole_metric, &mut trace);
        }
        let opaque = unfollowed(&trace);
        let changed = trace.changes.into_iter().find(|(label, _)| {
            series.origin(label) == Origin::Exposed
                && !series.selector.matchers_of(label).is_empty()
        });
        changed
            .map(|(label, by)| Risk::Doubt { rule: by.rule, doubt: Doubt::MayChange(label) })
            .or(opaque)
    }
}

fn unfollowed(trace: &Trace) -> Option<Risk> {
    Some(Risk::Doubt { rule: *trace.unfollowed.first()?, doubt: Doubt::NotFollowed })
}

/// Returns `true` if the change of a target's label may give two targets the same series.
fn tells_targets_apart(series: &Possible<'_>, trace: &Trace, label: &str) -> bool {
    let Scrape { job, target, .. } = series.scrape;
    let is_changed = |label: &str| trace.changes.contains_key(label);
    let is_selected =
        |metric: &Metric| metric.series.iter().any(|one| metric.selects(series.selector, &one));
    let distinct: &[&str] = match job.discovery {
        Discovery::Pods => &["instance", "pod"],
        Discovery::Other => &["instance"],
        // If all series of the metric get one value, the payload has shown each merge.
        Discovery::Static
            if series.metric.is_some_and(is_selected) && trace.written[label].only().is_some() =>
        {
            return false;
        }
        Discovery::Static => {
            let is_twin = |other: &Target| {
                other.get(label) != target.get(label)
                    && other
                        .iter()
                        .all(|(name, value)| is_changed(name) || target.get(name) == Some(value))
            };
            return job.targets.iter().any(is_twin);
        }
    };
    series.metric.is_some_and(|metric| metric.exposed.contains(label))
        || (distinct.contains(&label) && distinct.iter().all(|label| is_changed(label)))
}

/// Writes the labels of an example that the selector does not show.
fn describe(series: &Possible<'_>, suspicion: &Suspicion) -> Option<String> {
    let chosen = suspicion.labels.iter().filter(|(label, _)| series.values(label).only().is_none());
    let labels: Vec<_> =
        chosen.map(|(label, value)| format!("{label}={}", Quoted(value))).collect();
    (!suspicion.is_certain && !labels.is_empty()).then(|| format!("{{{}}}", labels.join(",")))
}
