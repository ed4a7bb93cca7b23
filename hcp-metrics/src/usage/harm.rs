//! The effect of relabel rules on the series of one selector.

use std::collections::BTreeMap;

use serde::Serialize;

use super::scrape::{Metric, Scrape};
use super::selector::Selector;
use crate::label::{Labels, METRIC_NAME};
use crate::relabel::{Rules, Scratch, Verdict};

/// The effect of a relabel rule on series that a query needs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case", tag = "kind", content = "label")]
#[non_exhaustive]
pub enum Harm {
    /// The rule drops them.
    Dropped,
    /// The rule changes or removes this label, which the query reads.
    Changed(String),
    /// The rule makes different series identical. Prometheus then keeps only one of them.
    Merged,
}

/// The harm that rules do to one selector.
#[derive(Debug, Default)]
pub(super) struct Damage {
    /// The number of series that the selector matches.
    pub(super) selected: usize,
    /// The number of harmed series, by the index of the rule.
    pub(super) harmed: BTreeMap<(usize, Harm), usize>,
}

/// A payload after the rules.
pub(super) struct Outcome<'a> {
    scrape: &'a Scrape,
    rules: &'a Rules,
    /// The fate of each series, by the name of its metric.
    fates: BTreeMap<&'a str, Vec<Fate>>,
    /// The old name and the index of each renamed series, by its new name. Dropped series count, too.
    renamed: BTreeMap<String, Vec<(&'a str, usize)>>,
}

enum Fate {
    Unchanged,
    Changed(Labels),
    Lost(usize, Harm),
}

impl<'a> Outcome<'a> {
    pub(super) fn new(scrape: &'a Scrape, rules: &'a Rules) -> Self {
        let mut owners = BTreeMap::new();
        let mut renamed = BTreeMap::<_, Vec<_>>::new();
        for (name, metric) in scrape.metrics.iter().filter(|_| !rules.keeps_names()) {
            for (index, series) in metric.series.iter().enumerate() {
                let after = stages(rules, series).last().unwrap_or_default();
                if let Some(new) = after.get(METRIC_NAME).filter(|new| new != name) {
                    renamed.entry(new.to_owned()).or_default().push((&**name, index));
                }
            }
        }
        Self {
            renamed,
            scrape,
            rules,
            fates: scrape
                .metrics
                .iter()
                .map(|(name, metric)| (&**name, fates(metric, rules, &mut owners)))
                .collect(),
        }
    }

    /// Adds the harm to series that the selector matches only by their new name.
    fn assess_renamed(&self, selector: &Selector, damage: &mut Damage) {
        for (new, series) in self.renamed.iter().filter(|(new, _)| selector.admits_name(new)) {
            for &(old, index) in series.iter().filter(|(old, _)| !selector.admits_name(old)) {
                let metric = &self.scrape.metrics[old];
                let before = &metric.series[index];
                let mut expected = before.clone();
                expected.set(METRIC_NAME, new);
                if !metric.selects(selector, &expected) {
                    continue;
                }
                let harm = match &self.fates[old][index] {
                    Fate::Lost(rule, harm) => Some((*rule, harm.clone())),
                    Fate::Changed(after) => {
                        // The query expects the rename, so only other changes can harm the query.
                        let mut after = after.clone();
                        after.set(METRIC_NAME, old);
                        change(self.rules, selector, before, &after)
                    }
                    Fate::Unchanged => None,
                };
                damage.selected += 1;
                if let Some(harm) = harm {
                    *damage.harmed.entry(harm).or_default() += 1;
                }
            }
        }
    }

    /// Adds the harm to a selector.
    pub(super) fn assess(&self, selector: &Selector, damage: &mut Damage) {
        self.assess_renamed(selector, damage);
        for (name, metric) in self.scrape.metrics_of(selector) {
            for (before, fate) in metric.series.iter().zip(&self.fates[&**name]) {
                let is_selected = metric.selects(selector, before);
                let harm = match fate {
                    Fate::Lost(rule, harm) if is_selected => Some((*rule, harm.clone())),
                    Fate::Changed(after) if is_selected || metric.selects(selector, after) => {
                        change(self.rules, selector, before, after)
                    }
                    _ => None,
                };
                damage.selected += usize::from(is_selected || harm.is_some());
                if let Some(harm) = harm {
                    *damage.harmed.entry(harm).or_default() += 1;
                }
            }
        }
    }
}

/// Finds a label of the series that the query reads, and the rule that changes it.
/// New labels do no harm.
pub(super) fn change(
    rules: &Rules,
    selector: &Selector,
    before: &Labels,
    after: &Labels,
) -> Option<(usize, Harm)> {
    let (label, value) = before.iter().find(|&(label, old)| {
        let new = after.get(label).unwrap_or_default();
        let mut matchers = selector.matchers.iter().filter(|matcher| matcher.label == label);
        old != new
            && (selector.labels.contains(label)
                || matchers.any(|matcher| matcher.matches(old) != matcher.matches(new)))
    })?;
    let rule = stages(rules, before).position(|labels| labels.get(label) != Some(value))?;
    Some((rule, Harm::Changed(label.to_owned())))
}

/// `owners` has the first series of the payload for each result of the rules.
fn fates<'a>(
    metric: &'a Metric,
    rules: &Rules,
    owners: &mut BTreeMap<String, &'a Labels>,
) -> Vec<Fate> {
    let mut applier = rules.applier();
    let fate = |before| {
        let mut after = Labels::clone(before);
        if let Verdict::Drop(rule) = applier.apply(&mut after) {
            return Fate::Lost(rule, Harm::Dropped);
        }
        if rules.is_filter() {
            return Fate::Unchanged;
        }
        let owner: &Labels = owners.entry(after.to_string()).or_insert(before);
        if owner != before
            && after.get(METRIC_NAME).is_some()
            && let Some(rule) = stages(rules, before)
                .zip(stages(rules, owner))
                .position(|(one, other)| one == other)
        {
            return Fate::Lost(rule, Harm::Merged);
        }
        Fate::Changed(after)
    };
    metric.series.iter().map(fate).collect()
}

/// Returns the labels of a kept series after each rule.
fn stages(rules: &Rules, series: &Labels) -> impl Iterator<Item = Labels> {
    let (mut labels, mut scratch) = (series.clone(), Scratch::default());
    rules.steps().iter().map(move |step| {
        step.apply(&mut labels, &mut scratch);
        let mut stage = labels.clone();
        stage.settle();
        stage
    })
}
