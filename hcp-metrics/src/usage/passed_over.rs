//! The parts of an input that give no query.

use std::collections::BTreeMap;
use std::fmt;

use hcp_core::input::Place;
use serde::Serialize;

/// A file, or a part of one, that gives no query.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct PassedOver {
    /// The place.
    pub place: Place,
    /// The reason.
    pub reason: PassReason,
}

/// The reason why something is [`PassedOver`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum PassReason {
    /// It is a test for `promtool`.
    RuleTest,
    /// It asks a data source that does not use PromQL, such as Loki.
    OtherSource,
    /// A text in an object mentions a query, but is neither YAML nor JSON.
    OtherFormat,
    /// No query was found in a file of a directory.
    NoQuery,
    /// Some lines of a query log are not queries. The place names the first such line.
    OtherLines,
}

impl fmt::Display for PassReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::RuleTest => "it is a test for promtool",
            Self::OtherSource => "it does not query Prometheus",
            Self::OtherFormat => {
                "this one string value may hold a query, but is neither YAML nor JSON"
            }
            Self::NoQuery => "no query was found",
            Self::OtherLines => {
                "some lines of the log are not queries; only those lines were \
                skipped, and the first is"
            }
        })
    }
}

/// Writes one line for each reason.
pub(super) fn write(f: &mut fmt::Formatter<'_>, all: &[PassedOver]) -> fmt::Result {
    let mut places: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for one in all {
        places.entry(one.reason).or_default().push(one.place.to_string());
    }
    places.into_iter().try_for_each(|(reason, mut places)| {
        places.dedup();
        writeln!(f, "skipped, because {reason}: {}", places.join("; "))
    })
}
