//! The series that a component exposes.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serializer;

use super::error::UsageError;
use super::selector::Selector;
use crate::exposition::{ExpositionError, Format, SampleStream, StreamedSample};
use crate::label::{LabelCompat, Labels, METRIC_NAME};
use crate::sets::Component;

/// The labels that prometheus-operator and HyperShift set, whatever the target exposes.
const TARGET_LABELS: [&str; 8] =
    ["job", "instance", "namespace", "service", "pod", "container", "endpoint", "_id"];

/// The series of one scrape of a component, before any rule.
///
/// Labels that Prometheus adds later, such as `job` and `cluster`, are not known. Every matcher for them counts as satisfied, unless
/// you set them with [`Self::with_label`].
#[derive(Clone, Debug)]
pub struct Scrape {
    pub(super) component: Component,
    pub(super) metrics: BTreeMap<String, Metric>,
    pub(super) target: Labels,
}

/// The series with the same name.
#[derive(Clone, Debug, Default)]
pub(super) struct Metric {
    pub(super) family: String,
    /// The labels whose values are known.
    pub(super) known: BTreeSet<String>,
    pub(super) series: Vec<Labels>,
}

impl Scrape {
    /// Reads the text format or OpenMetrics, as Prometheus 3 does.
    ///
    /// # Errors
    ///
    /// An error if a line is malformed.
    pub fn parse(component: Component, text: &[u8]) -> Result<Self, ExpositionError> {
        Self::parse_with(component, text, LabelCompat::default())
    }

    /// Does the same as [`Self::parse`], with `le` and `quantile` in the form that your Prometheus stores.
    ///
    /// # Errors
    ///
    /// An error if a line is malformed.
    pub fn parse_with(
        component: Component,
        text: &[u8],
        compat: LabelCompat,
    ) -> Result<Self, ExpositionError> {
        let mut scrape = Self { component, metrics: BTreeMap::new(), target: Labels::new() };
        let mut add = |sample: &StreamedSample<'_>| scrape.add(sample, compat);
        let has_eof = text.trim_ascii_end().ends_with(b"\n# EOF");
        let mut stream =
            SampleStream::new(if has_eof { Format::OpenMetrics } else { Format::Text });
        text.chunks(64 << 10).try_for_each(|chunk| stream.push(chunk, &mut add))?;
        stream.finish(&mut add)?;
        Ok(scrape)
    }

    /// Sets a label that all targets of the component have, such as `job`. Selectors that ask for other values need nothing of it.
    #[must_use]
    pub fn with_label(mut self, name: &str, value: &str) -> Self {
        self.target.set(name, value);
        for metric in self.metrics.values_mut() {
            metric.known.insert(name.to_owned());
            for series in &mut metric.series {
                if let Some(exposed) = series.get(name).map(str::to_owned) {
                    series.set(&format!("exported_{name}"), &exposed);
                }
                series.set(name, value);
            }
        }
        self
    }

    fn add(&mut self, sample: &StreamedSample<'_>, compat: LabelCompat) {
        let mut labels = sample.labels.clone();
        if let (Some((bound, form)), LabelCompat::Prometheus3) = (sample.form, compat) {
            labels.set(bound, form);
        }
        let metric =
            self.metrics.entry(labels.get(METRIC_NAME).unwrap_or_default().to_owned()).or_default();
        sample.family.clone_into(&mut metric.family);
        for (name, _) in labels.iter() {
            if !metric.known.contains(name) && !TARGET_LABELS.contains(&name) {
                metric.known.insert(name.to_owned());
            }
        }
        metric.series.push(labels);
    }

    /// Returns `false` if the selector asks for other targets.
    pub(super) fn is_meant_by(&self, selector: &Selector) -> bool {
        selector.admits(|label| self.target.get(label))
    }
}

impl Metric {
    /// Returns `true` if the selector can match a series of this metric.
    pub(super) fn selects(&self, selector: &Selector, series: &Labels) -> bool {
        selector.admits(|label| {
            self.known.contains(label).then(|| series.get(label).unwrap_or_default())
        })
    }
}

/// Checks the payloads, and groups them by their component.
pub(super) fn by_component(
    scrapes: &[Scrape],
) -> Result<BTreeMap<Component, Vec<&Scrape>>, UsageError> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for scrape in scrapes {
        if !scrape.component.is_configurable() {
            return Err(UsageError::NotConfigurable(scrape.component));
        }
        if scrape.metrics.is_empty() {
            return Err(UsageError::EmptyPayload(scrape.component));
        }
        groups.entry(scrape.component).or_default().push(scrape);
    }
    if groups.is_empty() { Err(UsageError::NoPayload) } else { Ok(groups) }
}

/// Returns the key of a component in the SRE configuration.
pub(super) fn key(component: Component) -> &'static str {
    component.config_key().unwrap_or_else(|| component.name())
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
pub(super) fn as_key<S: Serializer>(
    component: &Component,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(key(*component))
}
