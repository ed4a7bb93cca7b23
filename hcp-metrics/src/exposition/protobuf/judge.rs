//! Applies the rules to each series of a metric, and checks that the results are one metric again.
//!
//! Source of the series: Prometheus, `model/textparse/protobufparse.go`.

use hashbrown::HashMap;

use super::ProtobufErrorKind as Error;
use super::metric::{Forms, Metric};
use crate::exposition::decide::{Decider, Decision};
use crate::exposition::number::format_openmetrics;
use crate::exposition::{Counts, FilterOptions, MetricKind};
use crate::label::{LabelCompat, Labels, METRIC_NAME};
use crate::relabel::{Part, Rules};

/// The maximum number of bounds that are remembered.
const MOST_BOUNDS: usize = 1024;

/// The kinds of series of a metric.
#[derive(Clone, Copy, Debug)]
enum Series {
    /// A counter, a gauge, a quantile or a native histogram.
    Plain,
    Count,
    Sum,
    Bucket,
}

/// The suffix of each of [`Series`].
const SUFFIXES: [&str; 4] = ["", "_count", "_sum", "_bucket"];

/// The name and labels that the kept series of a metric share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Identity {
    /// No series is kept yet.
    Open,
    Unchanged,
    /// They are in [`Judge::changed`].
    Changed,
}

#[derive(Debug)]
pub(super) struct Judge {
    pub(super) decider: Decider,
    pub(super) counts: Counts,
    compat: LabelCompat,
    always_classic: bool,
    kind: MetricKind,
    /// The name of each of [`Series`] in the current family, and the decision if the name settles it.
    names: [(String, Option<Decision>); 4],
    /// The role of `le` or `quantile` in the decisions about the current family.
    part_of_bound: Part,
    /// The decisions about the current family that depend only on a bound, by its bits.
    by_bound: HashMap<u64, Decision>,
    /// The texts of bounds, by their bits.
    texts: HashMap<u64, String>,
    /// `true` if the current metric certainly has no label twice, even with those that are added.
    is_regular: bool,
    identity: Identity,
    changed: Labels,
    scratch: Labels,
}

impl Judge {
    pub(super) fn new(rules: Rules, options: &FilterOptions) -> Self {
        Self {
            counts: Counts { dropped_by_rule: vec![0; rules.rules().len()], ..Counts::default() },
            decider: Decider::new(rules, options),
            compat: options.compat,
            always_classic: options.always_scrape_classic_histograms,
            kind: MetricKind::Unknown,
            names: Default::default(),
            part_of_bound: Part::Shared,
            by_bound: HashMap::new(),
            texts: HashMap::new(),
            is_regular: false,
            identity: Identity::Open,
            changed: Labels::new(),
            scratch: Labels::new(),
        }
    }

    /// Begins a family. Returns `false` if the rules drop every name that its series can have.
    pub(super) fn begin(&mut self, family: &str, kind: MetricKind) -> bool {
        self.kind = kind;
        let count = match self.bounded() {
            None => 1,
            Some((Series::Plain, _)) => 3,
            Some(_) => 4,
        };
        for ((name, settled), suffix) in self.names[..count].iter_mut().zip(SUFFIXES) {
            family.clone_into(name);
            name.push_str(suffix);
            *settled = self.decider.decide_name(name);
        }
        if let Some((series, label)) = self.bounded() {
            self.part_of_bound = self.decider.part(&self.names[series as usize].0, label);
            self.by_bound.clear();
        }
        !self.names[..count].iter().all(|(_, settled)| matches!(settled, Some(Decision::Drop(_))))
    }

    /// Returns the kept forms of the metric, if any, and marks the dropped bounds.
    pub(super) fn judge(&mut self, metric: &mut Metric<'_>) -> Result<Option<Forms>, Error> {
        let bounded = self.bounded();
        let is_exposed = |name: &str| metric.labels.iter().any(|label| label.0 == name.as_bytes());
        let has_added = is_exposed(METRIC_NAME)
            || self.decider.target_names().any(is_exposed)
            || bounded.is_some_and(|(_, label)| {
                is_exposed(label) || self.decider.target().get(label).is_some()
            });
        self.is_regular =
            !has_added && metric.labels.is_sorted_by(|one, next| one.0.iter().lt(next.0));
        self.identity = Identity::Open;
        let Some((series, label)) = bounded else {
            return Ok(self.keeps(metric, Series::Plain)?.then_some(Forms::Classic));
        };
        let has_classic = !metric.is_native || (self.always_classic && !metric.bounds.is_empty());
        let native = metric.is_native && self.keeps(metric, Series::Plain)?;
        let classic = has_classic && self.keeps_classic(metric, series, label)?;
        Ok(match (native, classic) {
            (true, true) => Some(Forms::Both),
            (true, false) => Some(Forms::Native),
            (false, true) => Some(Forms::Classic),
            (false, false) => None,
        })
    }

    /// Returns the labels of the last metric if the rules have changed them. `__name__` is the name of its family.
    pub(super) fn changed(&self) -> Option<&Labels> {
        (self.identity == Identity::Changed).then_some(&self.changed)
    }

    /// Returns the series of this family that have a bound, and the label for it.
    const fn bounded(&self) -> Option<(Series, &'static str)> {
        match self.kind {
            MetricKind::Summary => Some((Series::Plain, "quantile")),
            MetricKind::Histogram | MetricKind::GaugeHistogram => Some((Series::Bucket, "le")),
            _ => None,
        }
    }

    /// A reader always derives `_count`, `_sum` and the bucket `+Inf` from a metric, so no series can be kept without them.
    fn keeps_classic(
        &mut self,
        metric: &mut Metric<'_>,
        series: Series,
        label: &str,
    ) -> Result<bool, Error> {
        let is_kept = self.keeps(metric, Series::Count)?;
        let mut is_torn = is_kept != self.keeps(metric, Series::Sum)?;
        let is_histogram = matches!(series, Series::Bucket);
        let implies_last =
            is_histogram && metric.bounds.last().is_none_or(|last| last.value != f64::INFINITY);
        let mut common = None;
        for index in 0..metric.bounds.len() + usize::from(implies_last) {
            let value = metric.bounds.get(index).map_or(f64::INFINITY, |bound| bound.value);
            let decision = match common {
                Some(decision) => decision,
                None => self.decide_bound(metric, series, (label, value))?,
            };
            common = (self.is_regular && self.part_of_bound == Part::None).then_some(decision);
            let keeps_bound = self.count(decision)?;
            let is_necessary = is_histogram && value == f64::INFINITY;
            is_torn |= keeps_bound != is_kept && (keeps_bound || is_necessary);
            if let Some(bound) = metric.bounds.get_mut(index) {
                bound.is_kept = keeps_bound;
            }
        }
        if is_torn { Err(self.needs_text()) } else { Ok(is_kept) }
    }

    fn keeps(&mut self, metric: &Metric<'_>, series: Series) -> Result<bool, Error> {
        let decision = self.decide(metric, series, None)?;
        self.count(decision)
    }

    fn decide_bound(
        &mut self,
        metric: &Metric<'_>,
        series: Series,
        (label, value): (&str, f64),
    ) -> Result<Decision, Error> {
        let is_sole = self.is_regular && self.part_of_bound == Part::Sole;
        if is_sole && let Some(decision) = self.by_bound.get(&value.to_bits()) {
            return Ok(*decision);
        }
        if self.texts.len() >= MOST_BOUNDS {
            self.texts.clear();
            self.by_bound.clear();
        }
        let text = self.texts.remove(&value.to_bits()).unwrap_or_else(|| format_openmetrics(value));
        // The raw form is the one that a Go target writes in text.
        let shown =
            text.strip_suffix(".0").filter(|_| self.compat == LabelCompat::Raw).unwrap_or(&text);
        let decision = self.decide(metric, series, Some((label, shown)))?;
        self.texts.insert(value.to_bits(), text);
        if is_sole {
            self.by_bound.insert(value.to_bits(), decision);
        }
        Ok(decision)
    }

    fn decide(
        &mut self,
        metric: &Metric<'_>,
        series: Series,
        bound: Option<(&str, &str)>,
    ) -> Result<Decision, Error> {
        let (name, settled) = &self.names[series as usize];
        if self.is_regular {
            let value = |label: &str| match bound {
                Some((name, value)) if name == label => value.as_bytes(),
                _ => metric.label(label),
            };
            let decision = settled.unwrap_or_else(|| self.decider.decide_by(name, value));
            if decision != Decision::Rewrite {
                return Ok(decision);
            }
        }
        let text = |bytes| std::str::from_utf8(bytes).unwrap_or_default();
        let labels = metric.labels.iter().map(|(name, value)| (text(name), text(value)));
        let decision = self.decider.decide_pairs(name, &labels.chain(bound));
        if decision == Decision::Rewrite && self.adopt(series, bound).is_none() {
            return Err(self.needs_text());
        }
        Ok(decision)
    }

    /// Takes the labels that the rules have just made as those of the metric. Returns `None` if that is not possible.
    fn adopt(&mut self, series: Series, bound: Option<(&str, &str)>) -> Option<()> {
        let labels = self.decider.labels();
        let family = labels
            .get(METRIC_NAME)?
            .strip_suffix(SUFFIXES[series as usize])
            .filter(|family| !family.is_empty())?;
        self.scratch.clone_from(labels);
        self.scratch.set(METRIC_NAME, family);
        if let Some((_, label)) = self.bounded() {
            if labels.get(label) != bound.map(|(_, value)| value) {
                return None;
            }
            self.scratch.remove(label);
        }
        if self.identity == Identity::Open {
            self.identity = Identity::Changed;
            std::mem::swap(&mut self.changed, &mut self.scratch);
            return Some(());
        }
        (self.changed() == Some(&self.scratch)).then_some(())
    }

    /// Counts a series. Returns `true` if it is kept.
    #[inline]
    fn count(&mut self, decision: Decision) -> Result<bool, Error> {
        match decision {
            Decision::Invalid(kind) => return Err(Error::Invalid(kind)),
            Decision::Keep if self.identity == Identity::Changed => return Err(self.needs_text()),
            Decision::Keep => self.identity = Identity::Unchanged,
            Decision::Rewrite => {}
            Decision::Drop(rule) => self.counts.dropped_by_rule[rule] += 1,
            Decision::NoLabels => self.counts.dropped_without_labels += 1,
        }
        let is_kept = matches!(decision, Decision::Keep | Decision::Rewrite);
        self.counts.samples_in += 1;
        self.counts.samples_kept += u64::from(is_kept);
        Ok(is_kept)
    }

    #[cold]
    fn needs_text(&self) -> Error {
        Error::NeedsText {
            family: self.names[Series::Plain as usize].0.chars().take(200).collect(),
        }
    }
}
