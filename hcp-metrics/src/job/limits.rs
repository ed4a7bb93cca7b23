//! The limits of a job. Prometheus discards a whole scrape that exceeds a limit.
//!
//! Source: Prometheus, `scrape/scrape.go`: `limitAppender`, `verifyLabelLimits`, `refreshTargetLimitErr`.

use std::collections::BTreeMap;
use std::fmt;

use serde::Serialize;

/// A limit of a scrape job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[non_exhaustive]
pub enum ScrapeLimit {
    /// The samples of a scrape, after the rules.
    #[serde(rename = "sample_limit")]
    Samples,
    /// The labels of a series, with its name and the labels of its target.
    #[serde(rename = "label_limit")]
    Labels,
    /// The bytes of a label's name.
    #[serde(rename = "label_name_length_limit")]
    LabelNameLength,
    /// The bytes of a label's value, or of a metric name.
    #[serde(rename = "label_value_length_limit")]
    LabelValueLength,
    /// The bytes of a response, after decompression.
    #[serde(rename = "body_size_limit")]
    BodySize,
    /// The targets of the job.
    #[serde(rename = "target_limit")]
    Targets,
}

/// A limit that a payload exceeds. Every scrape of such a target fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct ExceededLimit {
    /// The limit.
    pub limit: ScrapeLimit,
    /// The value of the limit.
    pub allowed: u64,
    /// The amount in the payload.
    pub found: u64,
}

/// An amount for each limit: what a job allows, or what a scrape needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LimitAmounts(pub(crate) BTreeMap<ScrapeLimit, u64>);

impl ScrapeLimit {
    pub(crate) const ALL: [Self; 6] = [
        Self::Samples,
        Self::Labels,
        Self::LabelNameLength,
        Self::LabelValueLength,
        Self::BodySize,
        Self::Targets,
    ];

    /// Returns the keys in Prometheus and in prometheus-operator.
    pub(crate) const fn keys(self) -> [&'static str; 2] {
        match self {
            Self::Samples => ["sample_limit", "sampleLimit"],
            Self::Labels => ["label_limit", "labelLimit"],
            Self::LabelNameLength => ["label_name_length_limit", "labelNameLengthLimit"],
            Self::LabelValueLength => ["label_value_length_limit", "labelValueLengthLimit"],
            Self::BodySize => ["body_size_limit", "bodySizeLimit"],
            Self::Targets => ["target_limit", "targetLimit"],
        }
    }
}

impl ExceededLimit {
    /// Returns an instruction for the user.
    #[must_use]
    pub const fn remedy(&self) -> &'static str {
        match self.limit {
            ScrapeLimit::Samples => {
                "drop more series with relabel rules, or raise the limit \
                on samples per scrape"
            }
            ScrapeLimit::BodySize | ScrapeLimit::Targets => "raise the limit",
            _ => "drop labels, or raise the limit",
        }
    }
}

impl LimitAmounts {
    /// Records that a scrape needs at least this amount.
    pub(crate) fn need(&mut self, limit: ScrapeLimit, amount: u64) {
        let needed = self.0.entry(limit).or_default();
        *needed = amount.max(*needed);
    }

    /// Returns the limits of a job that the amounts of a scrape exceed.
    pub(crate) fn exceeded_by(&self, needed: &Self) -> Vec<ExceededLimit> {
        let mut exceeded = Vec::new();
        for (&limit, &found) in &needed.0 {
            if let Some(&allowed) = self.0.get(&limit)
                && found > allowed
            {
                exceeded.push(ExceededLimit { limit, allowed, found });
            }
        }
        exceeded
    }
}

impl fmt::Display for ScrapeLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.keys()[0])
    }
}

impl fmt::Display for ExceededLimit {
    /// Writes the problem without its remedy.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { limit, allowed, found } = self;
        write!(f, "every scrape fails, because {limit} is {allowed}, and the scrape needs {found}")
    }
}
