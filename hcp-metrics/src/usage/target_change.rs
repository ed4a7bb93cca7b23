//! Compares the targets of a job with those of its base.

use std::collections::BTreeSet;
use std::time::Duration;

use promql_parser::util::parse_duration;

use super::harm::Harm;
use super::risk::Risk;
use super::scrape::Scrape;
use super::selector::Selector;
use super::undecided::Doubt;
use crate::job::Job;
use crate::relabel::{Rule, Rules, Step};

/// The default of `--query.lookback-delta`: an instant selector ignores older samples.
const LOOKBACK: Duration = Duration::from_secs(5 * 60);

/// Everything that decides the value of a label before the first rule of a list.
#[derive(PartialEq, Eq)]
struct LabelSource<'a> {
    value: Option<&'a str>,
    is_open: bool,
    /// The earlier rules on which an unknown value depends.
    rules: Vec<&'a Rule>,
    /// The `jobLabel` of the monitor, if this is the label `job` and its value is unknown.
    job_label: &'a str,
    /// `true` if the payload has the label, and the label of the target displaces it.
    displaces: bool,
}

impl LabelSource<'_> {
    fn is_absent(&self) -> bool {
        self.value.is_none() && !self.is_open && self.rules.is_empty()
    }

    fn is_unknown(&self) -> bool {
        self.value.is_none() && !self.is_absent()
    }
}

impl Scrape {
    fn source_of(&self, label: &str) -> LabelSource<'_> {
        let value = self.target.get(label).map(String::as_str);
        let mut source = LabelSource {
            value: value.filter(|value| !value.is_empty()),
            is_open: self.job.open.contains(label),
            rules: if value.is_some() { Vec::new() } else { self.job.earlier.writers(label) },
            job_label: if label == "job" && value.is_none() { &self.job.name_source } else { "" },
            displaces: false,
        };
        let may_exist = !source.is_absent() || self.job.has_unnamed_labels;
        source.displaces = may_exist && !self.job.honor_labels && self.exposes(label);
        source
    }

    fn label_names(&self) -> impl Iterator<Item = &str> {
        self.target.keys().chain(&self.job.open).map(String::as_str)
    }

    /// Returns `true` if both lists of rules get the same series from this target and from the
    /// target `old` of the base, apart from labels that cannot matter to the rules.
    pub(super) fn is_like(&self, old: &Self, lists: [&Rules; 2]) -> bool {
        let steps = || lists.into_iter().flat_map(Rules::steps);
        let changes = |label| steps().any(|step| step.may_change(label));
        let keeps_targets_apart = !self.label_names().chain(old.label_names()).any(changes);
        let mut labels =
            self.label_names().chain(old.label_names()).chain(steps().flat_map(Step::inputs));
        self.name == old.name
            && self.job.has_unnamed_labels == old.job.has_unnamed_labels
            // Any label of the payload can meet an unnamed label of the target.
            && (!self.job.has_unnamed_labels || self.job.honor_labels == old.job.honor_labels)
            && labels.all(|label| {
                let was = old.source_of(label);
                // An old label may have been all that told two targets apart.
                let is_idle = || {
                    (keeps_targets_apart || was.is_absent())
                        && !self.exposes(label)
                        && steps().all(|step| step.ignores(label))
                };
                was == self.source_of(label) || is_idle()
            })
    }

    /// Returns a label that the query uses, and that differs from the target `old` of the base.
    fn changed_label<'a>(&'a self, old: &'a Self, selector: &'a Selector) -> Option<&'a str> {
        let matched = selector.matchers.iter().map(|matcher| &matcher.label);
        let mut labels: BTreeSet<_> = matched.chain(&selector.labels).map(String::as_str).collect();
        let exported: Vec<_> =
            labels.iter().filter_map(|one| one.strip_prefix("exported_")).collect();
        labels.extend(exported);
        let comparison = selector.comparison.as_ref();
        let mut compared = comparison.iter().flat_map(|comparison| &comparison.metrics);
        let joins_jobs = compared.any(|name| !old.metrics.contains_key(name));
        if joins_jobs || comparison.is_some_and(|comparison| !comparison.ignored.is_empty()) {
            labels.extend(self.label_names().chain(old.label_names()));
        }
        labels.into_iter().find(|label| {
            let was = old.source_of(label);
            let is = self.source_of(label);
            let matchers = selector.matchers_of(label);
            let still_matches = matchers.iter().all(|matcher| match is.value {
                Some(value) => matcher.matches(value),
                None => !matcher.matches(""),
            });
            let is_harmless_gain =
                was.is_absent() && !was.displaces && !is.displaces && !joins_jobs && still_matches;
            was != is && !is_harmless_gain
        })
    }
}

/// Returns a risk if the query needs a target of the base, and the new job scrapes that target
/// differently or not at all.
pub(super) fn risk(old: &[&Scrape], new: &[&Scrape], selector: &Selector) -> Option<Risk> {
    let serving = old.iter().find(|old| old.may_serve(selector))?;
    let doubt = new.first().and_then(|new| scrape_doubt(&serving.job, &new.job, selector));
    let changed = doubt.map(|doubt| Risk::Doubt { rule: 0, doubt });
    label_risk(old, new, selector).or(changed)
}

/// Returns a doubt if the new job may get other series, or too few samples of them.
fn scrape_doubt(old: &Job, new: &Job, selector: &Selector) -> Option<Doubt> {
    if old.url != new.url {
        return Some(Doubt::OtherUrl);
    }
    // A function such as `rate` needs two samples in its range.
    let longest = selector.reading.range.map_or(LOOKBACK, |range| range / 2);
    let longest = parse_duration(&old.interval).unwrap_or_default().max(longest);
    let is_enough = parse_duration(&new.interval).is_ok_and(|interval| interval <= longest);
    if is_enough || old.interval == new.interval { None } else { Some(Doubt::LongerInterval) }
}

/// Returns a risk if no new target has the labels by which the query reads a target of the base.
fn label_risk(old: &[&Scrape], new: &[&Scrape], selector: &Selector) -> Option<Risk> {
    let mut free = new.to_vec();
    let mut missing = Vec::new();
    for old in old.iter().filter(|old| old.may_serve(selector)) {
        match free.iter().position(|new| new.changed_label(old, selector).is_none()) {
            Some(index) => drop(free.remove(index)),
            None => missing.push(old),
        }
    }
    let harm = |harm| Risk::Harm { rule: 0, harm, example: None };
    let risk = |old: &&Scrape| {
        let same = free.iter().find(|new| new.target.get("instance") == old.target.get("instance"));
        let Some(new) = same.or_else(|| free.first()) else {
            return Some(harm(Harm::TargetRemoved));
        };
        let label = new.changed_label(old, selector)?;
        Some(if new.source_of(label).is_unknown() {
            Risk::Doubt { rule: 0, doubt: Doubt::LabelMayDiffer(label.to_owned()) }
        } else {
            harm(Harm::LabelDiffers(label.to_owned()))
        })
    };
    missing.into_iter().filter_map(risk).min()
}
