//! The series of a payload as the rules of a job see them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::scrape::Scrape;
use super::series::Metric;
use super::series::MetricsBuilder;
use crate::exposition::MetricKind;
use crate::job::{Discovery, Job, LimitAmounts, REPORT_SERIES, Target};
use crate::label::{Labels, METRIC_NAME};
use crate::relabel::{Rules, Verdict};
use crate::sets::Component;

impl Scrape {
    /// Returns the payload once for each target of the job, with the labels of that target.
    pub(super) fn placed(&self, job: &Job) -> Vec<Self> {
        let mut job = job.clone();
        for (name, value) in &self.target {
            job.set_label(name, value);
        }
        let is_open = |label: &&String| job.honor_labels || !self.exposes(label);
        let optional: Vec<_> = job.optional.iter().filter(is_open).cloned().collect();
        job.open.extend(optional);
        let job = Arc::new(job);
        let place = |target: &Target| {
            let mut scrape = Self { target: target.clone(), job: Arc::clone(&job), ..self.clone() };
            scrape.metrics.values_mut().for_each(|metric| metric.place(&job, target));
            scrape
        };
        job.targets.iter().map(place).collect()
    }

    /// Does the same as [`Self::placed`] for the dropped targets, each with the index of its rule.
    pub(super) fn lost(&self, job: &Job) -> Vec<(usize, Self)> {
        let (rules, targets): (Vec<_>, _) = job.dropped.iter().flatten().cloned().unzip();
        rules.into_iter().zip(self.placed(&Job { targets, ..job.clone() })).collect()
    }

    /// Returns the series that a placed scrape offers to remote write after the rules for samples.
    pub(super) fn sent(&self, rules: &Rules, remote: &Job) -> Self {
        let external = remote.labels_of(&remote.targets[0]);
        let mut metrics = MetricsBuilder::default();
        let mut send = |mut series: Labels| {
            let own = series.clone();
            external.merge(&mut series, |label| own.get(label).is_some());
            metrics.add("", MetricKind::Unknown, &series, &[]);
        };
        let mut exposed = BTreeMap::<String, &BTreeSet<String>>::new();
        let mut applier = rules.applier();
        for old in self.metrics.values() {
            for mut series in old.series.iter() {
                if applier.apply(&mut series) == Verdict::Keep {
                    let name = series.get(METRIC_NAME).unwrap_or_default().to_owned();
                    exposed.entry(name).or_insert(&old.exposed);
                    send(series);
                }
            }
        }
        for name in REPORT_SERIES {
            let mut series: Labels = self.target.iter().collect();
            series.set(METRIC_NAME, name);
            send(series);
        }
        let mut metrics = metrics.finish();
        let mut job = Job { limits: LimitAmounts::default(), sums: None, ..Job::clone(&self.job) };
        job.earlier.0.push(rules.clone());
        let is_changed = |label: &str| rules.steps().iter().any(|step| step.may_change(label));
        let mut target = remote.targets[0].clone();
        target.retain(|label, _| !self.exposes(label) && !job.open.contains(label));
        target.extend(self.target.clone());
        target.retain(|label, _| !is_changed(label));
        job.open.extend(remote.open.iter().cloned());
        for (name, metric) in &mut metrics {
            metric.known.retain(|label| !job.open.contains(label));
            metric.exposed = exposed.get(name).copied().cloned().unwrap_or_default();
            let own = metric.known.iter().filter(|label| !target.contains_key(*label));
            metric.exposed.extend(own.cloned());
        }
        Self {
            metrics,
            target,
            job: Arc::new(job),
            name: self.name.clone(),
            compat: self.compat,
            bytes: self.bytes,
            origin: Arc::clone(&self.origin),
            ..Self::empty(self.component)
        }
    }

    /// Returns a stand-in for the series of remote write that are in no payload, such as recorded series.
    pub(super) fn of_all_jobs() -> Self {
        let job = Job { has_unnamed_labels: true, ..Job::discovered(Discovery::Other) };
        Self { job: Arc::new(job), ..Self::empty(Component::Other) }
    }

    /// Returns `true` for [`Self::of_all_jobs`]. Real payloads are never empty.
    pub(super) fn stands_for_all(&self) -> bool {
        self.is_empty()
    }

    pub(super) fn exposes(&self, label: &str) -> bool {
        self.metrics.values().any(|metric| metric.exposed.contains(label))
    }

    /// Returns `true` if the payload's own values of the label count, in this metric or in any metric.
    pub(super) fn honors(&self, label: &str, metric: Option<&Metric>) -> bool {
        (self.job.honor_labels || self.target.get(label).is_some_and(String::is_empty))
            && metric.map_or_else(|| self.exposes(label), |metric| metric.exposed.contains(label))
    }

    /// Returns the value that the target gives to all series of this metric, or of all metrics.
    pub(super) fn fixed(&self, label: &str, metric: Option<&Metric>) -> Option<&str> {
        self.target.get(label).filter(|_| !self.honors(label, metric)).map(String::as_str)
    }

    /// Returns a label of the target that the rule reads, and whose value is not known.
    pub(super) fn unknown_input<'r>(&self, rules: &'r Rules, rule: usize) -> Option<&'r str> {
        let (earlier, rest) = rules.steps().split_at(rule);
        rest[0].inputs().find(|label| {
            if self.job.open.contains(*label) {
                return !self.honors(label, None);
            }
            self.job.has_unnamed_labels
                && !label.starts_with("__")
                && !self.target.contains_key(*label)
                && !self.exposes(label)
                && earlier.iter().all(|step| !step.may_set(label))
        })
    }
}

impl Metric {
    fn place(&mut self, job: &Job, target: &Target) {
        let mut added = job.labels_of(target);
        // A label without a known value still displaces the exposed label.
        added.labels.extend(
            job.open.intersection(&self.exposed).map(|label| (label.clone(), String::new())),
        );
        self.known.retain(|label| job.honor_labels || !job.open.contains(label));
        self.known.extend(target.keys().cloned());
        self.known.retain(|label| !job.open.contains(label) || self.everywhere.contains(label));
        for (label, _) in added.labels.iter().filter(|_| !job.honor_labels) {
            if self.exposed.contains(label) {
                self.exposed.insert(format!("exported_{label}"));
            }
        }
        self.series.added = added;
    }
}
