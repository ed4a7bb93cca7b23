//! The series that a component exposes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use serde::Serializer;

use super::error::UsageError;
use super::selector::Selector;
use crate::exposition::{ExpositionError, Format, SampleStream, StreamedSample, samples};
use crate::label::{LabelCompat, Labels, METRIC_NAME};
use crate::sets::Component;

/// The labels that prometheus-operator and HyperShift set, whatever the target exposes.
pub(super) const TARGET_LABELS: [&str; 8] =
    ["job", "instance", "namespace", "service", "pod", "container", "endpoint", "_id"];

/// The beginnings of the names that only etcd has. Its clients also have names with `etcd_`.
const ETCD_PREFIXES: [&str; 8] = [
    "etcd_cluster_",
    "etcd_debugging_",
    "etcd_disk_",
    "etcd_grpc_",
    "etcd_mvcc_",
    "etcd_network_",
    "etcd_server_",
    "etcd_snap_",
];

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
    /// The labels that the component writes, also with empty values.
    pub(super) exposed: BTreeSet<String>,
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
        let format = if has_eof { Format::OpenMetrics } else { Format::Text };
        let mut stream = SampleStream::new(format);
        text.chunks(64 << 10).try_for_each(|chunk| stream.push(chunk, &mut add))?;
        stream.finish(&mut add)?;
        scrape.add_label_names(&String::from_utf8_lossy(text), format);
        Ok(scrape)
    }

    /// Returns the component.
    #[must_use]
    pub const fn component(&self) -> Component {
        self.component
    }

    /// Returns `true` if the payload has no samples.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.metrics.is_empty()
    }

    /// Sets a label that all targets of the component have, such as `job`. Selectors that ask for other values need nothing of it.
    #[must_use]
    pub fn with_label(mut self, name: &str, value: &str) -> Self {
        // An earlier value of the target was not exposed by the component.
        let is_replaced = self.target.get(name).is_some();
        self.target.set(name, value);
        for metric in self.metrics.values_mut() {
            metric.known.insert(name.to_owned());
            for series in &mut metric.series {
                if let Some(exposed) = series.get(name).filter(|_| !is_replaced).map(str::to_owned)
                {
                    series.set(&format!("exported_{name}"), &exposed);
                    metric.exposed.insert(format!("exported_{name}"));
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

    /// Includes empty labels, because they can have a value after an error.
    fn add_label_names(&mut self, text: &str, format: Format) {
        for sample in samples(text, format).flatten() {
            let Some(metric) = self.metrics.get_mut(sample.name()) else { continue };
            for (label, _) in sample.labels() {
                if !metric.exposed.contains(&*label) {
                    let is_taken = TARGET_LABELS.contains(&&*label);
                    metric.exposed.extend(is_taken.then(|| format!("exported_{label}")));
                    metric.exposed.insert(label.into_owned());
                }
            }
        }
    }

    /// Returns the metrics whose names the selector can match.
    pub(super) fn metrics_of<'a>(
        &'a self,
        selector: &'a Selector,
    ) -> impl Iterator<Item = (&'a String, &'a Metric)> {
        let bound = selector.name().map_or(Bound::Unbounded, Bound::Included);
        self.metrics.range::<str, _>((bound, bound)).filter(|(name, _)| selector.admits_name(name))
    }

    /// Returns `true` if a metric that the payload lacks can appear in it later.
    pub(super) fn may_expose(&self, selector: &Selector, name: &str) -> bool {
        if is_of_prometheus(name) {
            return false;
        }
        let word = first_word(name);
        let prefix = format!("{word}_");
        let mut later = self.metrics.range::<str, _>((Bound::Included(&*prefix), Bound::Unbounded));
        let has_word = self.metrics.contains_key(word)
            || later.next().is_some_and(|(known, _)| known.starts_with(&prefix));
        let is_foreign = self.foreign_prefixes().iter().any(|prefix| name.starts_with(prefix));
        self.is_named_by(selector) || (has_word && !is_foreign)
    }

    pub(super) fn foreign_prefixes(&self) -> &'static [&'static str] {
        if self.component == Component::Etcd { &[] } else { &ETCD_PREFIXES }
    }

    /// Returns `true` if the selector asks for the job of this target.
    pub(super) fn is_named_by(&self, selector: &Selector) -> bool {
        self.target.get("job").is_some()
            && selector.requirements("job").next().is_some()
            && self.is_meant_by(selector)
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

/// Returns `true` for a metric that Prometheus writes itself. No rule applies to it.
pub(super) fn is_of_prometheus(name: &str) -> bool {
    ["up", "ALERTS", "ALERTS_FOR_STATE"].contains(&name) || name.starts_with("scrape_")
}

pub(super) fn first_word(name: &str) -> &str {
    name.split_once('_').map_or(name, |(word, _)| word)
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
