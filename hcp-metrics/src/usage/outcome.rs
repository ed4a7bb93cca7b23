//! Applies a list of rules to the series of a payload.

use std::collections::BTreeMap;

use super::harm::{Harm, stages};
use super::scrape::Scrape;
use super::series::Metric;
use crate::exposition::{Collisions, Occurrence, Sums, refusal};
use crate::job::{Discovery, ExceededLimit, LimitAmounts, ScrapeLimit};
use crate::label::{LabelCompat, Labels, METRIC_NAME, NameScheme};
use crate::relabel::{Rules, Verdict};

/// A payload after the rules.
pub(super) struct Outcome<'a> {
    pub(super) scrape: &'a Scrape,
    pub(super) rules: &'a Rules,
    /// The fate of each series, by the name of its metric.
    pub(super) fates: BTreeMap<&'a str, Vec<Fate>>,
    /// The old name and the index of each renamed series, by its new name. Dropped series count, too.
    pub(super) renamed: BTreeMap<String, Vec<(&'a str, usize)>>,
    /// The rule that fails the whole scrape, or drops the target.
    pub(super) failure: Option<(usize, Harm)>,
    pub(super) exceeded: Vec<ExceededLimit>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    Unchanged,
    Changed,
    Dropped(usize),
    /// The rule with this index gives the series the labels of another series.
    Merged(usize),
    /// The same, but the series is added to that other series.
    Summed(usize),
}

/// Finds the first series for each result of the rules. Series are numbered across their metrics.
struct FirstSeries<'a> {
    collisions: Collisions<usize>,
    /// Each metric so far, with the number of its first series.
    metrics: Vec<(usize, &'a Scrape, &'a Metric)>,
}

impl<'a> Outcome<'a> {
    /// Applies the rules to scrapes whose series can collide with each other.
    pub(super) fn of_targets(
        scrapes: impl IntoIterator<Item = &'a Scrape>,
        rules: &'a Rules,
    ) -> Vec<Self> {
        let mut first = FirstSeries::new(rules);
        scrapes.into_iter().map(|scrape| Self::new(scrape, rules, &mut first)).collect()
    }

    /// Returns the outcome for a target that a rule for targets drops.
    pub(super) fn of_lost(scrape: &'a Scrape, rules: &'a Rules, rule: usize) -> Self {
        let outcome = Self::new(scrape, rules, &mut FirstSeries::new(rules));
        Self { failure: Some((rule, Harm::TargetDropped)), exceeded: Vec::new(), ..outcome }
    }

    fn new(scrape: &'a Scrape, rules: &'a Rules, first: &mut FirstSeries<'a>) -> Self {
        let mut outcome = Self {
            scrape,
            rules,
            fates: BTreeMap::new(),
            renamed: BTreeMap::new(),
            failure: None,
            exceeded: Vec::new(),
        };
        let mut needed = LimitAmounts::default();
        for (name, metric) in &scrape.metrics {
            first.begin(scrape, metric);
            outcome.apply(name, metric, first, &mut needed);
        }
        let is_stored = |fate: &&Fate| !matches!(fate, Fate::Dropped(_) | Fate::Summed(_));
        let samples = outcome.fates.values().flatten().filter(is_stored).count();
        needed.need(ScrapeLimit::Samples, samples as u64);
        // Sums imply a proxy, whose response is smaller than the payload.
        if scrape.job.sums.is_none() {
            needed.need(ScrapeLimit::BodySize, scrape.bytes);
        }
        if scrape.job.discovery == Discovery::Static {
            needed.need(ScrapeLimit::Targets, scrape.job.targets.len() as u64);
        }
        outcome.exceeded = scrape.job.limits.exceeded_by(&needed);
        if !outcome.exceeded.is_empty() {
            outcome.failure = Some((0, Harm::OverLimit));
        }
        outcome
    }

    fn apply(
        &mut self,
        name: &'a str,
        metric: &Metric,
        first: &mut FirstSeries<'a>,
        needed: &mut LimitAmounts,
    ) {
        let rules = self.rules;
        let mut applier = rules.applier();
        let may_rename = rules.steps().iter().any(|step| step.may_set(METRIC_NAME));
        let is_summed = self.scrape.sums_up_metric(metric);
        let mut fates = Vec::with_capacity(metric.series.len());
        for (index, before) in metric.series.iter().enumerate() {
            let mut after = before.clone();
            let verdict = applier.apply(&mut after);
            if may_rename && verdict != Verdict::Keep {
                after = stages(rules, &before).last().unwrap_or_default();
            }
            if let Some(new) = after.get(METRIC_NAME).filter(|new| may_rename && *new != name) {
                self.renamed.entry(new.to_owned()).or_default().push((name, index));
            }
            if let Verdict::Drop(rule) = verdict {
                fates.push(Fate::Dropped(rule));
                continue;
            }
            if !self.scrape.job.limits.0.is_empty() {
                need_labels(needed, &after);
            }
            if rules.is_filter() {
                fates.push(Fate::Unchanged);
            } else if self.refuses(&before, &after) {
                fates.push(Fate::Changed);
            } else {
                let is_summed = is_summed
                    && Sums::obstacle(&metric.family, metric.kind, &before, &after).is_none();
                fates.push(first.fate(rules, index, [&before, &after], is_summed));
            }
        }
        self.fates.insert(name, fates);
    }

    /// Returns `true` if Prometheus refuses the labels after the rules, and records the failure.
    fn refuses(&mut self, before: &Labels, after: &Labels) -> bool {
        let Self { scrape, rules, .. } = *self;
        let is_legacy = |labels: &Labels| {
            NameScheme::Legacy.allows_metric(labels.get(METRIC_NAME).unwrap_or_default())
        };
        let is_refused = |labels: &Labels| {
            refusal(labels).is_some()
                || (scrape.compat == LabelCompat::Raw && is_legacy(before) && !is_legacy(labels))
        };
        if !is_refused(after) {
            return false;
        }
        // Prometheus silently drops a series without any label.
        if self.failure.is_none() && !(after.is_empty() && removes_open_labels(scrape, rules)) {
            let valid = stages(rules, before).enumerate().filter(|(_, labels)| !is_refused(labels));
            self.failure = Some((valid.last().map_or(0, |(rule, _)| rule + 1), Harm::ScrapeFails));
        }
        true
    }

    /// Returns the labels of a series after the rules, or `None` if the rules drop the series.
    pub(super) fn after(&self, before: &Labels, fate: Fate) -> Option<Labels> {
        let mut after = before.clone();
        match fate {
            Fate::Unchanged => Some(after),
            Fate::Dropped(_) => None,
            _ => (self.rules.apply(&mut after) == Verdict::Keep).then_some(after),
        }
    }

    /// Returns `true` if a rule for targets drops the target.
    pub(super) const fn is_lost(&self) -> bool {
        matches!(self.failure, Some((_, Harm::TargetDropped)))
    }

    /// Returns `true` if the target is lost, whatever its unknown labels are.
    pub(super) fn surely_fails(&self) -> bool {
        let is_known = |rule| self.scrape.unknown_input(self.rules, rule).is_none();
        match &self.failure {
            Some((_, Harm::TargetDropped)) => true,
            Some(_) => (0..self.rules.steps().len()).all(is_known),
            None => false,
        }
    }
}

impl<'a> FirstSeries<'a> {
    fn new(rules: &Rules) -> Self {
        Self { collisions: Collisions::with_limit(rules, usize::MAX), metrics: Vec::new() }
    }

    fn begin(&mut self, scrape: &'a Scrape, metric: &'a Metric) {
        let start = self.metrics.last().map_or(0, |(start, _, last)| start + last.series.len());
        self.metrics.push((start, scrape, metric));
    }

    /// Returns the fate of the kept series with this index in the current metric.
    fn fate(
        &mut self,
        rules: &Rules,
        index: usize,
        [before, after]: [&Labels; 2],
        is_summed: bool,
    ) -> Fate {
        let alone = if before == after { Fate::Unchanged } else { Fate::Changed };
        let Some(&(start, scrape, metric)) = self.metrics.last() else { return alone };
        let hash = self.collisions.hash(after.iter());
        let Occurrence::Repeated(&number) = self.collisions.record(hash, || start + index) else {
            return alone;
        };
        let place = self.metrics.partition_point(|(start, ..)| *start <= number) - 1;
        let (first_start, first_scrape, first_metric) = self.metrics[place];
        let first = first_metric.series.get(number - first_start);
        let mut pairs = stages(rules, before).zip(stages(rules, &first));
        let rule = pairs.position(|(one, other)| one == other).filter(|_| first != *before);
        // The proxy adds up only the series of one target.
        let is_sibling = std::ptr::eq(scrape, first_scrape) && std::ptr::eq(metric, first_metric);
        match rule {
            Some(rule) if is_summed && is_sibling => Fate::Summed(rule),
            Some(rule) => Fate::Merged(rule),
            None => alone,
        }
    }
}

fn need_labels(needed: &mut LimitAmounts, labels: &Labels) {
    needed.need(ScrapeLimit::Labels, labels.len() as u64);
    for (name, value) in labels.iter() {
        needed.need(ScrapeLimit::LabelNameLength, name.len() as u64);
        needed.need(ScrapeLimit::LabelValueLength, value.len() as u64);
    }
}

fn removes_open_labels(scrape: &Scrape, rules: &Rules) -> bool {
    scrape.job.open.iter().all(|label| rules.steps().iter().any(|step| !step.ignores(label)))
}
