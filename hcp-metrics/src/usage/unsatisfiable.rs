//! Finds the selectors that need a label which no series can have.

use super::effects::Trial;
use super::scrape::Scrape;
use super::selector::Selector;
use super::trials::Trials;
use crate::job::{Job, REPORT_SERIES};
use crate::label::METRIC_NAME;

/// A label that a selector needs, and that no payload with its metric can have.
pub(super) struct MissingLabel<'a> {
    pub(super) trial: &'a Trial,
    pub(super) label: &'a str,
    /// `false` if another job can have the metric with that label.
    pub(super) is_proved: bool,
}

impl Trials<'_> {
    pub(super) fn missing_label<'a>(&'a self, selector: &'a Selector) -> Option<MissingLabel<'a>> {
        let name = selector.name()?;
        let is_report = REPORT_SERIES.contains(&name);
        let mut found = None;
        let mut is_proved = true;
        for trial in &self.local {
            let is_set = |label: &str| {
                !is_report && trial.rules.steps().iter().any(|step| step.may_set(label))
            };
            for scrape in trial.scrapes().filter(|scrape| scrape.may_serve(selector)) {
                let metric = scrape.metrics.get(name);
                let is_exposed = |label: &str| match metric {
                    Some(metric) => metric.exposed.contains(label),
                    None => !is_report,
                };
                let missing = self.needed_labels(selector).find(|label| {
                    lacks(&scrape.job, label) && !is_exposed(label) && !is_set(label)
                });
                match missing {
                    Some(label) if metric.is_some() || has_this_up(scrape, selector) => {
                        found = Some((trial, label));
                    }
                    Some(_) => {}
                    None if metric.is_some() || is_report => return None,
                    None => is_proved = false,
                }
            }
        }
        let (trial, label) = found?;
        for list in self.without_payload.values() {
            let is_meant = list
                .job
                .targets
                .iter()
                .any(|target| selector.admits(|label| target.get(label).map(String::as_str)));
            is_proved &= !is_meant || lacks(&list.job, label);
        }
        Some(MissingLabel { trial, label, is_proved })
    }

    /// Returns the labels that must have a value, apart from those that the server can add later.
    fn needed_labels<'a>(&'a self, selector: &'a Selector) -> impl Iterator<Item = &'a str> {
        let needed = selector.matchers.iter().filter(|matcher| !matcher.matches(""));
        needed.map(|matcher| &*matcher.label).filter(|label| {
            let mut remote_steps = self.remote.iter().flat_map(|trial| trial.rules.steps());
            *label != METRIC_NAME
                && !self.external_labels.contains(*label)
                && !remote_steps.any(|step| step.may_set(label))
        })
    }
}

/// Returns `true` if no target of the job can have the label.
fn lacks(job: &Job, label: &str) -> bool {
    job.is_defined
        && !job.has_unnamed_labels
        && !job.open.contains(label)
        && !job.optional.contains(label)
        && job.targets.iter().all(|target| !target.contains_key(label))
}

/// Every job has `up`, so a selector that names a job may mean a job that is not in the files.
fn has_this_up(scrape: &Scrape, selector: &Selector) -> bool {
    scrape.is_named_by(selector) || selector.requirements("job").next().is_none()
}
