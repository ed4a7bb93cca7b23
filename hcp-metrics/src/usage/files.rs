//! Takes relabel rules and payloads from files.

use hcp_core::Severity;

use super::breaks::Breaks;
use super::error::UsageError;
use super::query::Usage;
use super::scrape::{Scrape, key};
use crate::LabelCompat;
use crate::exposition::FilterOptions;
use crate::files::{FileError, Payload, RuleFiles};
use crate::relabel::Rules;
use crate::sets::Component;

impl Scrape {
    /// Does the same as [`Self::parse_with`] with a saved payload.
    ///
    /// # Errors
    ///
    /// An error if the payload cannot be read, or is malformed.
    pub fn read(
        component: Component,
        payload: &Payload,
        compat: LabelCompat,
    ) -> Result<Self, UsageError> {
        // The filter explains the usual mistakes in saved payloads.
        let rules = Rules::compile(&[]).map_err(|error| UsageError::Rules(component, error))?;
        let mut text = Vec::new();
        payload.filter(rules, FilterOptions::default(), &mut text)?;
        let malformed = |cause| FileError::Malformed { file: key(component).to_owned(), cause };
        Ok(Self::parse_with(component, &text, compat).map_err(malformed)?)
    }
}

impl Usage {
    /// Does the same as [`Self::breaks`] with the rules in files. A single list that belongs to no component, such as that of a
    /// ServiceMonitor, is applied to all scrapes.
    ///
    /// # Errors
    ///
    /// The errors of [`Self::breaks`], and an error if a list is refused.
    pub fn breaks_in(&self, files: &RuleFiles, scrapes: &[Scrape]) -> Result<Breaks, UsageError> {
        let mut report = files.lint(&[])?;
        let mut warnings = report.findings.clone();
        warnings.retain(|finding| finding.severity == Severity::Warning);
        report.findings.retain(|finding| finding.severity == Severity::Refusal);
        if !report.findings.is_empty() {
            return Err(FileError::Refused(report).into());
        }
        let lists = match &*files.lists {
            [only] if Component::from_config_key(&only.name).is_none() => {
                scrapes.iter().map(|scrape| (key(scrape.component), &*only.rules)).collect()
            }
            lists => lists.iter().map(|list| (&*list.name, &*list.rules)).collect(),
        };
        Ok(Breaks { warnings, ..self.check(lists, scrapes)? })
    }
}
