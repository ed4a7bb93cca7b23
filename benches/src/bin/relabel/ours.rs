//! Our side of the benchmark: passes over all series of a workload.

use std::borrow::Cow;
use std::hint::black_box;

use hcp_benches::Workload;
use hcp_metrics::exposition::{Filter, FilterOptions, Format, ProtobufFilter, samples};
use hcp_metrics::relabel::{Rules, Verdict};
use hcp_metrics::{LabelCompat, Labels, LabelsView};
use serde::Deserialize;

use crate::Failure;

/// The size of the input chunks of a filter. `VictoriaMetrics` reads a long scrape in chunks of this size.
pub(crate) const CHUNK: usize = 64 << 10;

/// The number of kept and dropped series.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
pub(crate) struct Tally {
    pub(crate) kept: u64,
    pub(crate) dropped: u64,
}

/// A pass over all series, which can be repeated.
pub(crate) type Pass<'a> = Box<dyn FnMut() -> Result<Tally, Failure> + 'a>;

/// The names and values of the labels of a series.
type Pairs<'a> = Vec<(Cow<'a, str>, Cow<'a, str>)>;

impl Tally {
    pub(crate) const fn series(self) -> u64 {
        self.kept + self.dropped
    }

    const fn count(&mut self, kept: bool) {
        if kept {
            self.kept += 1;
        } else {
            self.dropped += 1;
        }
    }
}

/// Returns a pass that decides about existing label sets.
pub(crate) fn decide<'a>(rules: &'a Rules, sets: &'a [Pairs<'_>]) -> Pass<'a> {
    let sets: Vec<Vec<_>> = sets
        .iter()
        .map(|set| set.iter().map(|(name, value)| (&**name, &**value)).collect())
        .collect();
    let mut applier = rules.applier();
    Box::new(move || {
        let mut tally = Tally::default();
        for set in &sets {
            tally.count(applier.keep(&LabelsView::from(set.as_slice())));
        }
        Ok(tally)
    })
}

/// Returns a pass that applies rules to copies of existing label sets.
pub(crate) fn change<'a>(rules: &'a Rules, sets: &'a [Labels]) -> Pass<'a> {
    let (mut applier, mut labels) = (rules.applier(), Labels::new());
    Box::new(move || {
        let mut tally = Tally::default();
        for set in sets {
            labels.clone_from(set);
            tally.count(applier.apply(&mut labels) == Verdict::Keep);
            black_box(&labels);
        }
        Ok(tally)
    })
}

/// Returns a pass that filters an exposition in chunks, into one buffer.
pub(crate) fn filter<'a>(rules: &'a Rules, payload: &'a [u8], compat: LabelCompat) -> Pass<'a> {
    filter_with(rules, payload, FilterOptions::default().with_compat(compat))
}

/// Like [`filter`], with all options.
pub(crate) fn filter_with<'a>(
    rules: &'a Rules,
    payload: &'a [u8],
    options: FilterOptions,
) -> Pass<'a> {
    let mut out = Vec::new();
    Box::new(move || {
        let mut filter = Filter::new(rules.clone(), options.clone());
        for chunk in payload.chunks(CHUNK) {
            out.clear();
            filter.push(chunk, &mut out)?;
            black_box(&out);
        }
        let counts = filter.finish(&mut out)?;
        Ok(Tally { kept: counts.samples_kept, dropped: counts.samples_dropped() })
    })
}

/// Like [`filter`], for protobuf.
pub(crate) fn filter_protobuf<'a>(rules: &'a Rules, payload: &'a [u8]) -> Pass<'a> {
    let mut out = Vec::new();
    Box::new(move || {
        let mut filter = ProtobufFilter::new(rules.clone(), &FilterOptions::default());
        for chunk in payload.chunks(CHUNK) {
            out.clear();
            filter.push(chunk, &mut out)?;
            black_box(&out);
        }
        let counts = filter.finish()?;
        Ok(Tally { kept: counts.samples_kept, dropped: counts.samples_dropped() })
    })
}

/// Returns the same exposition with rules that change every series.
pub(crate) fn rewriting(workload: &Workload) -> Workload {
    let mut workload = workload.clone();
    workload.name = "labeldrop and replace, every series of kube-apiserver";
    workload.rules = include_str!("../../../rules/rewrite-labels.yaml").into();
    workload
}

/// Returns the same exposition with one rule. `VictoriaMetrics` applies each rule to each series,
/// so our lead grows with the number of rules.
pub(crate) fn three_families(workload: &Workload) -> Workload {
    let rules = include_str!("../../../rules/three-families.yaml");
    Workload::new("one rule, kube-apiserver", rules.into(), workload.payload.clone())
}

/// Returns the generated cAdvisor with rules that also remove its longest labels.
pub(crate) fn cadvisor_with_labeldrop() -> Workload {
    let rules = include_str!("../../../rules/cadvisor-labeldrop.yaml");
    Workload::new("labeldrop, generated cAdvisor", rules.into(), Workload::cadvisor().payload)
}

/// Returns the same exposition with a rule that drops all buckets.
pub(crate) fn without_buckets(workload: &Workload) -> Workload {
    let mut workload = workload.clone();
    workload.name = "kube-apiserver without buckets";
    workload.rules =
        String::from("- {action: drop, source_labels: [__name__], regex: .*_bucket}\n");
    workload
}

/// Returns the label sets of an exposition. They borrow from its text, as those of `VictoriaMetrics` do.
pub(crate) fn label_sets(workload: &Workload) -> Result<Vec<Pairs<'_>>, Failure> {
    let text = std::str::from_utf8(&workload.payload)?;
    let mut sets = Vec::new();
    for sample in samples(text, Format::Text) {
        let sample = sample?;
        let name = Cow::Borrowed(&sample.line()[..sample.name().len()]);
        sets.push([("__name__".into(), name)].into_iter().chain(sample.labels()).collect());
    }
    Ok(sets)
}
