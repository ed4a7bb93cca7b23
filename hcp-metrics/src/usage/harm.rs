//! The effect of relabel rules on the series of one selector.

use serde::Serialize;

use super::selector::Selector;
use crate::label::Labels;
use crate::relabel::{Rules, Scratch};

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
    /// The rule leaves some series without a valid name, so Prometheus refuses all samples of the target.
    ScrapeFails,
    /// The rule drops a whole target. The index of the rule refers to `relabel_configs`.
    TargetDropped,
    /// The payload exceeds a limit of the job, so Prometheus refuses all samples of the target.
    OverLimit,
    /// The selector needs this label, which neither the metric nor its targets can have.
    MissingLabel(String),
    /// The query needs more than the rates of a summed family, whose totals begin at zero.
    Summed,
    /// This label, which the query reads, has other values than with the base.
    LabelDiffers(String),
    /// A job or a static target of the base is gone.
    TargetRemoved,
}

impl Harm {
    /// Returns `false` if the job as a whole does the harm, and not one of its rules.
    pub(super) const fn has_rule(&self) -> bool {
        matches!(
            self,
            Self::Dropped
                | Self::Changed(_)
                | Self::Merged
                | Self::ScrapeFails
                | Self::TargetDropped
        )
    }
}

/// Finds a label of the series that the query reads, and the rule that changes it.
/// New labels do no harm.
pub(super) fn change(
    rules: &Rules,
    selector: &Selector,
    before: &Labels,
    after: &Labels,
    is_known: impl Fn(&str) -> bool,
) -> Option<(usize, Harm)> {
    // Series of one metric may differ in their label names, so a missing label can be filled in.
    let missing = after.iter().filter(|(label, _)| before.get(label).is_none() && is_known(label));
    let (label, value) =
        before.iter().chain(missing.map(|(label, _)| (label, ""))).find(|&(label, old)| {
            let new = after.get(label).unwrap_or_default();
            let mut matchers = selector.matchers.iter().filter(|matcher| matcher.label == label);
            old != new
                && (selector.labels.contains(label)
                    || matchers.any(|matcher| matcher.matches(old) != matcher.matches(new)))
        })?;
    let rule =
        stages(rules, before).position(|labels| labels.get(label).unwrap_or_default() != value)?;
    Some((rule, Harm::Changed(label.to_owned())))
}

/// Returns the labels of a kept series after each rule.
pub(super) fn stages(rules: &Rules, series: &Labels) -> impl Iterator<Item = Labels> {
    let (mut labels, mut scratch) = (series.clone(), Scratch::default());
    rules.steps().iter().map(move |step| {
        step.apply(&mut labels, &mut scratch);
        let mut stage = labels.clone();
        stage.settle();
        stage
    })
}
