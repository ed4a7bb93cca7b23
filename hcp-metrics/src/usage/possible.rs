//! The series that a selector could match one day, whether or not a payload has them.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use regex_syntax::escape;

use super::scrape::Scrape;
use super::selector::{Matcher, Selector};
use super::series::Metric;
use super::values::Values;
use crate::label::{Labels, METRIC_NAME};
use crate::lint::language::Language;
use crate::relabel::Pattern;

/// The languages of regexes, each built once.
#[derive(Default)]
pub(super) struct Languages(RefCell<BTreeMap<String, Option<Rc<Language>>>>);

/// All series of one metric that a selector can match, or those of all metrics in no payload.
#[derive(Clone)]
pub(super) struct Possible<'a> {
    pub(super) scrape: &'a Scrape,
    pub(super) selector: &'a Selector,
    pub(super) languages: &'a Languages,
    pub(super) names: Values,
    /// The metric in the payload, which shows the names of its labels.
    pub(super) metric: Option<&'a Metric>,
}

/// The place that a label comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// The component writes it.
    Exposed,
    /// Prometheus adds it before the rules.
    Target,
    /// The series may have it.
    Unknown,
    /// The series do not have it.
    Absent,
}

impl Languages {
    pub(super) fn of(&self, regex: &str) -> Option<Rc<Language>> {
        let build = || Language::of_large(&Pattern::anchored(regex).ok()?).map(Rc::new);
        self.0.borrow_mut().entry(regex.to_owned()).or_insert_with(build).clone()
    }

    /// Returns the values that satisfy the matchers, or more if a regex is too large.
    pub(super) fn values(&self, matchers: &[&Matcher]) -> Values {
        if let Some(fixed) = matchers.iter().find(|matcher| matcher.is_equality()) {
            let fits = matchers.iter().all(|matcher| matcher.matches(&fixed.value));
            return if fits { Values::one(&fixed.value) } else { Values::default() };
        }
        let mut values = Values::default();
        values.in_all.extend(self.of(".*"));
        for matcher in matchers {
            let is_regex = matcher.pattern.is_some();
            let regex = if is_regex { matcher.value.clone() } else { escape(&matcher.value) };
            let list = if matcher.is_negated { &mut values.in_none } else { &mut values.in_all };
            list.extend(self.of(&regex));
        }
        values
    }
}

impl Possible<'_> {
    pub(super) fn origin(&self, label: &str) -> Origin {
        if label == METRIC_NAME {
            return Origin::Exposed;
        }
        if self.scrape.target.contains_key(label) || self.scrape.job.open.contains(label) {
            return if self.scrape.honors(label, self.metric) {
                Origin::Exposed
            } else {
                Origin::Target
            };
        }
        match (self.metric, self.names.only()) {
            (Some(metric), _) if metric.exposed.contains(label) => Origin::Exposed,
            (Some(_), _) if self.selector.reads(label) => Origin::Unknown,
            (Some(_), _) if self.scrape.job.has_unnamed_labels && !is_reserved(label) => {
                Origin::Unknown
            }
            (Some(_), _) => Origin::Absent,
            (None, _) if !self.selector.matchers_of(label).is_empty() => Origin::Exposed,
            (None, Some(name)) if label == "le" => {
                if name.ends_with("_bucket") {
                    Origin::Exposed
                } else {
                    Origin::Absent
                }
            }
            (None, _) => Origin::Unknown,
        }
    }

    /// Returns the values that a label can have before the first rule.
    pub(super) fn values(&self, label: &str) -> Values {
        if label == METRIC_NAME {
            return self.names.clone();
        }
        if let Some(value) = self.scrape.fixed(label, self.metric) {
            return Values::one(value);
        }
        let matching = || self.languages.values(&self.selector.matchers_of(label));
        match self.origin(label) {
            Origin::Exposed | Origin::Target => matching(),
            Origin::Absent => Values::one(""),
            // Prometheus can add the label after the rules, as an external label.
            Origin::Unknown => {
                let mut values = matching();
                values.listed.push(String::new());
                values
            }
        }
    }

    /// Returns `true` if [`Self::values`] may have values that never occur in the label.
    pub(super) fn is_guessed(&self, label: &str) -> bool {
        match self.origin(label) {
            Origin::Absent => false,
            Origin::Exposed if !self.scrape.job.open.contains(label) => false,
            // A series without an honoured label gets the value of the target.
            Origin::Exposed | Origin::Target => self.values(label).only().is_none(),
            Origin::Unknown => true,
        }
    }

    /// Returns the names of the labels that the series are known to have, or that the query reads.
    pub(super) fn labels(&self) -> BTreeSet<&str> {
        let exposed = self.metric.iter().flat_map(|metric| &metric.exposed);
        let matched = self.selector.matchers.iter().map(|matcher| &matcher.label);
        let named = exposed.chain(matched).chain(&self.selector.labels).map(String::as_str);
        let given = self.scrape.target.keys().chain(&self.scrape.job.open).map(String::as_str);
        named.chain(given).chain([METRIC_NAME]).collect()
    }

    /// Returns `true` if the matchers contradict each other.
    pub(super) fn is_empty(&self) -> bool {
        let mut matchers = self.selector.matchers.iter();
        self.names.is_empty() || matchers.any(|matcher| self.values(&matcher.label).is_empty())
    }

    /// Returns a series with the chosen labels, unless the selector rejects it.
    pub(super) fn example(&self, chosen: &BTreeMap<String, String>) -> Option<Labels> {
        let not_empty = self.languages.of(".+");
        let mut series = Labels::new();
        for label in self.labels() {
            series.set(label, &self.values(label).example(not_empty.as_deref()));
        }
        for (label, value) in chosen {
            series.set(label, value);
        }
        let value = |label: &str| {
            series.get(label).or_else(|| (self.origin(label) != Origin::Unknown).then_some(""))
        };
        self.selector.admits(value).then_some(series)
    }
}

/// Returns `true` for a name that no label of a target has.
fn is_reserved(label: &str) -> bool {
    label.starts_with("__") || ["le", "quantile"].contains(&label)
}
