//! Checks identity providers, feature sets, tuning and metric rules in files, for example before a merge.
//!
//! ```no_run
//! let input = hcp::core::input::Input::read(["clusters/"])?;
//! let checks = hcp::check::check_all(&input)?;
//! print!("{checks}");
//! assert!(checks.is_allowed());
//! # Ok::<(), hcp::core::input::InputError>(())
//! ```

use std::error::Error;
use std::{fmt, iter};

use hcp_core::input::{Document, Input, InputError, InputRule};
use hcp_core::{Finding, FindingRow, Rule, Severity, features, oauth};
use hcp_metrics::files::{FileError, RuleFiles};
use hcp_nodepool::{Manifests, check_tuning};
use serde::Serialize;

/// The result of [`check_all`]. Prints one line for each finding.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Checks {
    /// The subjects that the input has, such as `tuning`.
    pub checked: Vec<&'static str>,
    /// The findings of all subjects.
    pub findings: Vec<FindingRow>,
    /// The parts that could not be checked, each with its place and the cause.
    pub unreadable: Vec<String>,
    /// The names of the files that have nothing to check.
    pub passed_over: Vec<String>,
}

/// The kinds that a check reads, apart from those with metric rules.
const KINDS: [&str; 8] = [
    "HostedCluster",
    "HostedControlPlane",
    "OAuth",
    "NodePool",
    "ConfigMap",
    "Secret",
    "ExternalSecret",
    "SealedSecret",
];

type Outcome = Result<(), Box<dyn Error>>;

/// Runs each check for which the input has objects. An unreadable object does not stop the other checks.
///
/// # Errors
/// [`InputError`] if the input has nothing to check.
pub fn check_all(input: &Input) -> Result<Checks, InputError> {
    let objects: Vec<_> = input.objects().flatten().collect();
    let mut checks = Checks::default();
    let mut outcomes = vec![checks.providers(input)];
    outcomes.extend(objects.iter().map(|object| checks.feature_set(object)));
    outcomes.extend([checks.tuning(input, &objects), checks.metric_rules(input)]);
    for error in outcomes.into_iter().filter_map(Result::err) {
        let causes = iter::successors(Some(&*error), |&error| error.source());
        checks.unreadable.push(causes.map(ToString::to_string).collect::<Vec<_>>().join(": "));
    }
    checks.unreadable.dedup();
    checks.checked.dedup();
    if checks.checked.is_empty() && checks.unreadable.is_empty() {
        return Err(input.lacks("HostedCluster, OAuth, NodePool or list of metric rules"));
    }
    checks.passed_over =
        input.files().filter(has_nothing).map(|file| file.name().to_owned()).collect();
    Ok(checks)
}

fn has_nothing(file: &Input) -> bool {
    file.objects().all(|object| object.is_ok_and(|object| !KINDS.contains(&object.kind())))
        && matches!(
            RuleFiles::find(file),
            Err(FileError::Input(error)) if matches!(error.rule, InputRule::Nothing { .. })
        )
}

impl Checks {
    /// Returns the highest severity of a finding.
    #[must_use]
    pub fn worst(&self) -> Option<Severity> {
        self.findings.iter().map(|row| row.severity).max()
    }

    /// Returns `true` if everything could be read, and nothing is refused.
    #[must_use]
    pub fn is_allowed(&self) -> bool {
        self.unreadable.is_empty() && self.worst() < Some(Severity::Refusal)
    }

    fn add<R: Rule>(
        &mut self,
        subject: &'static str,
        findings: impl IntoIterator<Item = Finding<R>>,
    ) {
        self.checked.push(subject);
        self.findings.extend(findings.into_iter().map(|finding| finding.row()));
    }

    fn providers(&mut self, input: &Input) -> Outcome {
        let checks = match oauth::check_input(input, None) {
            Err(error) if matches!(error.rule, InputRule::Nothing { .. }) => return Ok(()),
            other => other?,
        };
        self.unreadable.extend(checks.unreadable.iter().map(ToString::to_string));
        for check in checks.objects {
            self.add("identity providers", check.findings.findings);
        }
        Ok(())
    }

    fn feature_set(&mut self, object: &Document) -> Outcome {
        if !matches!(object.kind(), "HostedCluster" | "HostedControlPlane") {
            return Ok(());
        }
        let json = object.to_json_lossy();
        if let Some(spec) =
            json.pointer("/spec/configuration/featureGate").filter(|spec| !spec.is_null())
        {
            let place = object.place().to_string();
            let spec = serde_json::from_value(spec.clone()).map_err(|error| {
                format!("{place}: correct spec.configuration.featureGate: {error}")
            })?;
            self.add(
                "feature sets",
                features::check(&spec).findings.into_iter().map(|finding| finding.of(&place)),
            );
        }
        Ok(())
    }

    fn tuning(&mut self, input: &Input, objects: &[Document]) -> Outcome {
        if objects.iter().any(|object| object.kind() == "NodePool") {
            let manifests = Manifests::from_input(input)?;
            self.unreadable.extend(manifests.unreadable.iter().map(ToString::to_string));
            self.add(
                "tuning",
                check_tuning(&manifests)?.into_iter().flat_map(|pool| pool.findings),
            );
        }
        Ok(())
    }

    fn metric_rules(&mut self, input: &Input) -> Outcome {
        match RuleFiles::find(input) {
            Err(FileError::Input(error)) if matches!(error.rule, InputRule::Nothing { .. }) => {}
            rules => self.add("metric rules", rules?.lint(&[])?.findings),
        }
        Ok(())
    }
}

impl fmt::Display for Checks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.findings.iter().try_for_each(|finding| writeln!(f, "{finding}"))
    }
}
