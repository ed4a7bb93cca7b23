//! Finds targets of different jobs that the rules for remote write may give the same labels.
//!
//! Any query about such a target is at risk, because a receiver can refuse a whole batch with equal series.

use super::harm::stages;
use super::risk::Risk;
use super::scrape::Scrape;
use super::selector::Selector;
use super::undecided::Doubt;
use crate::job::Discovery;
use crate::label::{Labels, METRIC_NAME};
use crate::relabel::{Rules, Verdict};

pub(super) struct MergedJobs<'a> {
    /// The first rule that can change the label `job`.
    rule: usize,
    targets: Vec<&'a Scrape>,
}

/// A target with the labels of its `up` after the rules.
struct SentTarget<'a> {
    scrape: &'a Scrape,
    labels: Labels,
}

impl<'a> MergedJobs<'a> {
    pub(super) fn find(scrapes: impl Iterator<Item = &'a Scrape>, rules: &Rules) -> Option<Self> {
        let rule = rules.steps().iter().position(|step| step.may_change("job"))?;
        let sent: Vec<_> = scrapes.filter_map(|scrape| SentTarget::new(scrape, rules)).collect();
        let merged = sent.iter().filter(|one| sent.iter().any(|other| one.may_merge_with(other)));
        Some(Self { rule, targets: merged.map(|one| one.scrape).collect() })
    }

    pub(super) fn risk(&self, selector: &Selector) -> Option<Risk> {
        let is_meant = self.targets.iter().any(|target| target.is_meant_by(selector));
        is_meant.then(|| Risk::Doubt { rule: self.rule, doubt: Doubt::MayMerge("job".to_owned()) })
    }
}

impl<'a> SentTarget<'a> {
    /// Returns `None` if the rules drop all series of the target.
    fn new(scrape: &'a Scrape, rules: &Rules) -> Option<Self> {
        let mut up: Labels = scrape.target.iter().collect();
        up.set(METRIC_NAME, "up");
        up.set("job", job_of(scrape));
        if let Verdict::Drop(rule) = rules.apply(&mut up.clone())
            && rules.steps()[rule].inputs().all(|label| scrape.fixed(label, None).is_some())
        {
            return None;
        }
        Some(Self { scrape, labels: stages(rules, &up).last()? })
    }

    fn may_merge_with(&self, other: &Self) -> bool {
        job_of(self.scrape) != job_of(other.scrape)
            && self.may_have(&other.labels)
            && other.may_have(&self.labels)
    }

    fn may_have(&self, labels: &Labels) -> bool {
        let is_open = self.scrape.job.discovery != Discovery::Static;
        labels.iter().all(|(name, value)| self.labels.get(name).map_or(is_open, |own| own == value))
    }
}

/// The name of the payload stands for an unknown label `job`.
fn job_of(scrape: &Scrape) -> &str {
    scrape.target.get("job").unwrap_or(&scrape.name)
}
