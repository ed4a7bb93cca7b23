//! The effects of the rules on the current metric family.

use std::collections::BTreeMap;

use super::RuleTally;
use crate::exposition::MetricKind;
use crate::label::{Labels, METRIC_NAME};

/// The current metric family.
#[derive(Debug, Default)]
pub(super) struct Family {
    name: String,
    kind: MetricKind,
    all: Count,
    buckets: Count,
    last_buckets: Count,
    /// The numbers of samples and of buckets that each rule has dropped.
    dropped: BTreeMap<usize, (u64, u64)>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Count {
    samples: u64,
    kept: u64,
}

impl Family {
    pub(super) fn is(&self, name: &str, kind: MetricKind) -> bool {
        self.name == name && self.kind == kind
    }

    pub(super) fn begin(&mut self, name: &str, kind: MetricKind) {
        name.clone_into(&mut self.name);
        self.kind = kind;
    }

    /// Counts a sample of this family, with the labels that it has in the payload.
    pub(super) fn sample(&mut self, labels: &Labels, dropped_by: Option<usize>, stays: bool) {
        self.all.add(stays);
        let name = labels.get(METRIC_NAME).unwrap_or("");
        let is_bucket = self.kind == MetricKind::Histogram && name.ends_with("_bucket");
        if is_bucket {
            self.buckets.add(stays);
            if labels.get("le") == Some("+Inf") {
                self.last_buckets.add(stays);
            }
        }
        if let Some(rule) = dropped_by {
            let (samples, buckets) = self.dropped.entry(rule).or_default();
            *samples += 1;
            *buckets += u64::from(is_bucket);
        }
    }

    /// Adds the effects on this family to the counts of the rules, and starts a new family.
    pub(super) fn close(&mut self, rules: &mut [RuleTally]) {
        let family = std::mem::take(self);
        let most = |of: fn(&(u64, u64)) -> u64| {
            family.dropped.iter().max_by_key(|(_, counts)| of(counts)).map(|(rule, _)| *rule)
        };
        let rule = |of| most(of).and_then(|rule: usize| Some((rule, *family.dropped.get(&rule)?)));
        // The samples of a family without a type can be anywhere in the payload.
        if family.kind == MetricKind::Unknown {
            return;
        }
        if family.all.kept == 0 {
            if let Some((rule, (samples, _))) = rule(|counts| counts.0) {
                rules[rule].emptied.add(&family.name, samples);
            }
            return;
        }
        let Some((rule, (_, buckets))) = rule(|counts| counts.1) else { return };
        let lost = |count: Count| count.samples > 0 && count.kept == 0;
        if lost(family.buckets) {
            rules[rule].without_buckets.add(&family.name, buckets);
        } else if lost(family.last_buckets) {
            rules[rule].without_last_bucket.add(&family.name, buckets);
        }
    }
}

impl Count {
    const fn add(&mut self, kept: bool) {
        self.samples += 1;
        self.kept += kept as u64;
    }
}
