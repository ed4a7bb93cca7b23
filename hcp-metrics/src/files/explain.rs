//! Follows one series through the rules of a job.

use std::fmt;

use super::error::FileError;
use super::list::RuleList;
use super::payload::Payload;
use crate::exposition::{ExpositionError, Format, SampleStream, StreamedSample, refusal};
use crate::job::{REPORT_SERIES, Stage};
use crate::label::{LabelCompat, Labels, METRIC_NAME};
use crate::relabel::{Explanation, Verdict};

/// The answer of [`RuleList::explain`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SeriesExplanation {
    /// The effect of each rule.
    pub explanation: Explanation,
    /// `true` if the rules leave the series without a valid name.
    pub fails_scrape: bool,
    /// The metric name, such as `up`, if Prometheus adds a series of this name after the rules.
    pub added_later: Option<&'static str>,
}

impl RuleList {
    /// Explains what each rule does to a series of the job's first target, such as `calls{code="200"}`. A value may follow.
    /// A series with `le` counts as part of a histogram, and a series with `quantile` as part of a summary.
    ///
    /// # Errors
    ///
    /// Returns an error if the series is malformed, or if Prometheus refuses a rule.
    pub fn explain(
        &self,
        series: &str,
        compat: LabelCompat,
    ) -> Result<SeriesExplanation, FileError> {
        let series = series.trim();
        let has_value = !series.ends_with('}') && series.contains(' ');
        let line = format!("{series}{}\n", if has_value { "" } else { " 0" });
        let payload = Payload::from_reader("the series", line.as_bytes())?;
        let read = |text: &str| self.seen(text, compat).map_err(|cause| payload.malformed(cause));
        let kind = if read(&line)?.get("le").is_some() { "histogram" } else { "summary" };
        let mut labels = read(&format!("# TYPE any {kind}\n{line}"))?;

        let rules = self.compile()?;
        let explanation = rules.explain(&labels);
        let is_scrape = self.job.stage == Stage::Samples;
        let added_later = REPORT_SERIES
            .into_iter()
            .find(|name| is_scrape && labels.get(METRIC_NAME) == Some(name));
        let fails_scrape =
            is_scrape && rules.apply(&mut labels) == Verdict::Keep && refusal(&labels).is_some();
        Ok(SeriesExplanation { explanation, fails_scrape, added_later })
    }

    /// Returns the labels of a sample as the first rule sees them.
    fn seen(&self, text: &str, compat: LabelCompat) -> Result<Labels, ExpositionError> {
        let target = self.job.labels_of(&self.job.targets[0]);
        let mut labels = Labels::new();
        let mut show = |sample: &StreamedSample<'_>| sample.show(compat, &target, &mut labels);
        let mut stream = SampleStream::new(Format::Text);
        stream.push(text.as_bytes(), &mut show)?;
        stream.finish(&mut show)?;
        Ok(labels)
    }
}

impl fmt::Display for SeriesExplanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.explanation.fmt(f)?;
        if self.fails_scrape {
            writeln!(f, "the series has no valid name, so Prometheus refuses the whole scrape")?;
        } else if self.explanation.verdict == Verdict::Keep {
            writeln!(f, "no rule drops the series")?;
        }
        self.added_later.iter().try_for_each(|name| {
            writeln!(
                f,
                "Prometheus generates its own series {name} after it has applied these rules, so \
                 the rules do not affect the generated series"
            )
        })
    }
}
