//! Finds rules that were written for Prometheus, where series have the labels of their target. Pure.

use crate::exposition::{Counts, FilterOptions};
use crate::relabel::Rule;

/// The labels that Prometheus gives every target, and that a server seldom exposes itself.
const TARGET_LABELS: [&str; 2] = ["job", "instance"];

/// A sign that the rules need labels which the series do not have yet.
#[derive(Debug, thiserror::Error)]
pub(super) enum Warning {
    #[error("a rule reads the label `{0}`, which Prometheus adds only after this filter")]
    TargetLabel(&'static str),
    #[error("the rules drop all {0} samples")]
    NothingKept(u64),
}

impl Warning {
    pub(super) const REMEDY: &str = "remove target labels from the rules, or give them with `FilterOptions::with_target_labels`";

    pub(super) fn of(rules: &[Rule], options: &FilterOptions, counts: &Counts) -> Option<Self> {
        let is_missing = |label: &&str| {
            let mut given = options.target_labels.iter().flat_map(|target| &target.labels);
            let reads = |rule: &Rule| rule.source_labels.iter().flatten().any(|name| name == label);
            let first_use = rules.iter().find(|rule| reads(rule) || rule.target_label == *label);
            first_use.is_some_and(reads) && !given.any(|(name, _)| name == label)
        };
        let drops_all = counts.samples_in > 0 && counts.samples_kept == 0;
        let missing = TARGET_LABELS.into_iter().find(is_missing).map(Self::TargetLabel);
        missing.or_else(|| drops_all.then_some(Self::NothingKept(counts.samples_in)))
    }
}
