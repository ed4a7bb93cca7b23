//! The types of metric families, and the names of their samples.

use std::fmt;

use super::Format;
use crate::label::is_same;

/// The type of a metric family, from its `TYPE` line.
///
/// Source: Prometheus, `exposition_formats`; `OpenMetrics` 1.0, "Metric Types".
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum MetricKind {
    /// `counter`
    Counter,
    /// `gauge`
    Gauge,
    /// `histogram`
    Histogram,
    /// `gaugehistogram`, in `OpenMetrics` only.
    GaugeHistogram,
    /// `summary`
    Summary,
    /// `info`, in `OpenMetrics` only.
    Info,
    /// `stateset`, in `OpenMetrics` only.
    StateSet,
    /// `untyped` in text, `unknown` in `OpenMetrics`, and every family without a `TYPE` line.
    #[default]
    Unknown,
}

impl MetricKind {
    const ALL: [Self; 8] = [
        Self::Counter,
        Self::Gauge,
        Self::Histogram,
        Self::GaugeHistogram,
        Self::Summary,
        Self::Info,
        Self::StateSet,
        Self::Unknown,
    ];

    /// Returns the word that a `TYPE` line of `OpenMetrics` uses. The text format has `untyped` instead of `unknown`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Counter => "counter",
            Self::Gauge => "gauge",
            Self::Histogram => "histogram",
            Self::GaugeHistogram => "gaugehistogram",
            Self::Summary => "summary",
            Self::Info => "info",
            Self::StateSet => "stateset",
            Self::Unknown => "unknown",
        }
    }

    /// Parses the word in a `TYPE` line. It must be exactly one of the words that the format has.
    pub(crate) fn from_word(format: Format, word: &[u8]) -> Option<Self> {
        let kind = Self::ALL.into_iter().find(|kind| kind.name().as_bytes() == word);
        match format {
            Format::OpenMetrics => kind,
            Format::Text if word == b"untyped" => Some(Self::Unknown),
            Format::Text => kind.filter(|kind| {
                matches!(kind, Self::Counter | Self::Gauge | Self::Histogram | Self::Summary)
            }),
        }
    }

    /// Returns the suffixes that samples can have after the name of the family. Samples can also have the name without a suffix.
    pub(crate) const fn suffixes(self) -> &'static [&'static str] {
        match self {
            Self::Counter => &["_total", "_created"],
            Self::Histogram => &["_bucket", "_count", "_sum", "_created"],
            Self::GaugeHistogram => &["_bucket", "_gcount", "_gsum"],
            Self::Summary => &["_count", "_sum", "_created"],
            Self::Info => &["_info"],
            Self::Gauge | Self::StateSet | Self::Unknown => &[],
        }
    }

    /// Returns `true` if a sample called `sample` belongs to the family called `family`.
    pub(crate) fn has_sample(self, family: &[u8], sample: &[u8]) -> bool {
        let Some((name, suffix)) = sample.split_at_checked(family.len()) else { return false };
        let is_known = match (self, suffix) {
            // Constants are compared faster than the entries of a list.
            (_, b"") | (Self::Histogram, b"_bucket" | b"_sum" | b"_count") => true,
            _ => self.suffixes().iter().any(|known| known.as_bytes() == suffix),
        };
        is_known && is_same(name, family)
    }

    /// Returns the suffixes of the samples that every family of this type has. "" stands for the name without a suffix.
    pub(crate) const fn main_suffixes(self, format: Format) -> &'static [&'static str] {
        match (self, format) {
            (Self::Counter, Format::OpenMetrics) => &["_total"],
            (Self::Histogram, _) => &["_bucket", "_count", "_sum"],
            (Self::GaugeHistogram, _) => &["_bucket", "_gcount", "_gsum"],
            (Self::Summary, _) => &["", "_count", "_sum"],
            (Self::Info, _) => &["_info"],
            (Self::Counter | Self::Gauge | Self::StateSet | Self::Unknown, _) => &[""],
        }
    }
}

impl fmt::Display for MetricKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
