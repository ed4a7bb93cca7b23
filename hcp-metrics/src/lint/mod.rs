//! Finds mistakes in relabel rules that Prometheus accepts.
//!
//! [`lint`] checks the rules alone. [`Evidence`] also checks their effect on a payload. [`lint_sre_text`] checks a whole SRE configuration.
//!
//! ```
//! use hcp_metrics::exposition::Format;
//! use hcp_metrics::lint::{Evidence, Lint, lint};
//! use hcp_metrics::relabel::{Rule, Rules};
//!
//! // YAML turns a line break in quotes into a space.
//! let rules = Rules::compile(&[Rule::drop_names("go_.*| process_.*")])?;
//! let report = lint(&rules);
//! println!("{report}"); // one line for each finding
//! assert!(matches!(report.findings[0].rule, Lint::DeadAlternative { offset: 6, .. }));
//!
//! let mut evidence = Evidence::new(rules, Format::Text);
//! evidence.observe(b"# TYPE up gauge\nup")?;
//! evidence.observe(b" 1\n")?;
//! let report = evidence.finish()?;
//! assert!(report.findings.iter().any(|finding| finding.rule == Lint::Unmatched { samples: 1 }));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! A warning means that a rule does not do what it was probably written for. Only a text that HyperShift cannot read, or that the API server
//! refuses, makes the check fail. For a strict check, also refuse reports whose [`worst`](hcp_core::Report::worst) finding is a warning.
//!
//! Findings about the rules alone are proved with automata for all possible series, under one assumption: metric names and bounds of buckets
//! contain no whitespace and no control characters, although Prometheus 3 allows them. Regexes that are too large for a proof get no findings.

mod alternatives;
mod checks;
mod findings;
pub(crate) mod language;
mod rule;
mod subject;
mod tally;

use hcp_core::Report;

use self::tally::Tally;
use crate::exposition::{ExpositionError, Format, SampleStream};
use crate::relabel::Rules;
use crate::sets::{Component, SreConfig};

#[cfg(feature = "files")]
pub(crate) use checks::stage::lint_stage;
pub use rule::Lint;

/// Checks a list of rules.
pub fn lint(rules: &Rules) -> Report<Lint> {
    checks::all(rules, None, None)
}

/// Checks the rules of a component in an SRE configuration.
pub(crate) fn lint_component(rules: &Rules, component: Component) -> Report<Lint> {
    checks::all(rules, Some(component), None)
}

/// Checks the text of an SRE configuration, including all of its rules.
///
/// Rules are not checked if HyperShift cannot read the text.
pub fn lint_sre_text(text: &str) -> Report<Lint> {
    SreConfig::parse_compatible(text).map_or_else(|error| error.report, |config| config.lint())
}

/// Checks a list of rules together with a payload.
///
/// The payload can come in chunks of any size. Memory use is limited by the longest line and, if rules change labels, by the fingerprints of
/// 262,144 series. The rules see `le` and `quantile` in the form of Prometheus 3, and no labels that a scrape adds, such as `job`.
#[derive(Debug)]
pub struct Evidence {
    component: Option<Component>,
    stream: SampleStream,
    tally: Tally,
}

impl Evidence {
    /// Starts with an empty payload.
    #[must_use]
    pub fn new(rules: Rules, format: Format) -> Self {
        Self { component: None, stream: SampleStream::new(format), tally: Tally::new(rules) }
    }

    /// Names the component to which the rules belong. The findings then use the names of the SRE configuration, as in `etcd[2].sourceLabels`.
    #[must_use]
    pub const fn with_component(mut self, component: Component) -> Self {
        self.component = Some(component);
        self
    }

    /// Shows the labels of a target to the rules.
    #[cfg(feature = "files")]
    pub(crate) fn with_target(mut self, target: crate::exposition::TargetLabels) -> Self {
        self.tally.target = target;
        self
    }

    /// Accepts the collisions that these sums resolve.
    #[cfg(feature = "files")]
    pub(crate) fn with_sums(mut self, sums: Option<crate::exposition::Sums>) -> Self {
        self.tally.sums = sums;
        self
    }

    /// Reads the next chunk of the payload.
    ///
    /// # Errors
    ///
    /// Returns an error if the payload is malformed. Each later call returns the same error.
    pub fn observe(&mut self, chunk: &[u8]) -> Result<(), ExpositionError> {
        let tally = &mut self.tally;
        self.stream.push(chunk, &mut |sample| tally.sample(sample))
    }

    /// Ends the payload, and returns the findings about the rules alone and about their effect on the payload.
    ///
    /// # Errors
    ///
    /// Returns an error if the payload is malformed. `OpenMetrics` has to end with `# EOF`.
    pub fn finish(mut self) -> Result<Report<Lint>, ExpositionError> {
        let tally = &mut self.tally;
        self.stream.finish(&mut |sample| tally.sample(sample))?;
        tally.close_family();
        Ok(checks::all(&self.tally.rules, self.component, Some(&self.tally)))
    }
}
