//! The names of the metric sets, and the choice of a set for a hosted cluster.

use std::fmt;
use std::str::FromStr;

/// The environment variable with the default set of the operator.
///
/// Source: HyperShift, `support/metrics/sets.go`.
pub const METRICS_SET: &str = "METRICS_SET";

/// A metric set.
///
/// Source: HyperShift, `support/metrics/sets.go`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum MetricsSet {
    /// The metrics for remote health monitoring. This is the smallest set, and the default.
    #[default]
    Telemetry,
    /// The metrics that the ConfigMap `sre-metric-set` selects.
    ///
    /// This set does not include [`Self::Telemetry`], although a comment in HyperShift's API says so.
    Sre,
    /// The metrics that a stand-alone cluster collects. Rules still drop some metrics of eight components.
    All,
}

impl MetricsSet {
    /// All metric sets.
    pub const ALL: [Self; 3] = [Self::Telemetry, Self::Sre, Self::All];

    /// Returns the name that HyperShift's API uses.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Telemetry => "Telemetry",
            Self::Sre => "SRE",
            Self::All => "All",
        }
    }

    /// Parses the field `metricsSet` of a `HostedCluster`.
    ///
    /// # Errors
    ///
    /// Returns an error if the value is not exactly one of the three names.
    pub fn from_crd(value: &str) -> Result<Self, UnknownSet> {
        Self::ALL
            .into_iter()
            .find(|set| set.name() == value)
            .ok_or_else(|| UnknownSet(value.to_owned()))
    }
}

impl fmt::Display for MetricsSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// An unknown name of a metric set. The message is the one of HyperShift.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid metrics set: {0}")]
pub struct UnknownSet(pub(crate) String);

impl FromStr for MetricsSet {
    type Err = UnknownSet;

    /// Parses the value of [`METRICS_SET`] or `--metrics-set`, in upper or lower case. An empty value means [`Self::Telemetry`].
    ///
    /// HyperShift's metrics-proxy does not check the value, and treats an unknown set as [`Self::All`].
    fn from_str(value: &str) -> Result<Self, UnknownSet> {
        if value.is_empty() {
            return Ok(Self::default());
        }
        Self::ALL
            .into_iter()
            .find(|set| equal_fold(set.name(), value))
            .ok_or_else(|| UnknownSet(value.to_owned()))
    }
}

/// Compares names as Go's `strings.EqualFold` does, for which `ſ` is a form of `s`. `name` must be ASCII without `k`.
fn equal_fold(name: &str, value: &str) -> bool {
    let fold = |c: char| if c == 'ſ' { 's' } else { c.to_ascii_lowercase() };
    name.chars().map(fold).eq(value.chars().map(fold))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_in_any_case_and_written_canonically() {
        for (text, set) in [
            ("", MetricsSet::Telemetry),
            ("telemetry", MetricsSet::Telemetry),
            ("sre", MetricsSet::Sre),
            ("ſRe", MetricsSet::Sre),
            ("aLL", MetricsSet::All),
        ] {
            assert_eq!(text.parse(), Ok(set), "{text:?}");
        }
        assert_eq!(MetricsSet::ALL.map(|set| set.to_string()), ["Telemetry", "SRE", "All"]);
    }

    #[test]
    fn unknown_names_are_refused_in_upstreams_words() {
        for text in ["Everything", " All", "All ", "SR", "ALLE"] {
            let error = text.parse::<MetricsSet>().unwrap_err();
            assert_eq!(error.to_string(), format!("invalid metrics set: {text}"));
        }
    }

    #[test]
    fn the_crd_knows_exact_names_only() {
        assert_eq!(MetricsSet::from_crd("SRE"), Ok(MetricsSet::Sre));
        for text in ["", "sre", "Sre", "telemetry"] {
            assert_eq!(MetricsSet::from_crd(text), Err(UnknownSet(text.to_owned())));
        }
    }
}
