//! `hcpctl check`

use std::path::PathBuf;

use anyhow::{Context as _, Result};
use hcp::core::input::{Document, Input, InputRule};
use hcp::core::{Finding, FindingRow, Rule, features, oauth};
use hcp::nodepool::{Manifests, check_tuning};
use hcp_metrics::files::{FileError, RuleFiles};
use serde::Serialize;

use crate::exit::{Exit, Strictness};
use crate::output::{Output, lines, note};

#[derive(clap::Args)]
pub(crate) struct Check {
    /// Files, directories, or - for standard input
    #[arg(long, short, required = true, num_args = 1.., value_name = "FILE")]
    filename: Vec<PathBuf>,
    #[command(flatten)]
    strictness: Strictness,
}

#[derive(Default, Serialize)]
struct Results {
    checked: Vec<&'static str>,
    findings: Vec<FindingRow>,
    unreadable: Vec<String>,
}

impl Check {
    pub(crate) fn run(self, output: Output) -> Result<Exit> {
        let input = Input::read(&self.filename)?;
        let objects: Vec<_> = input.objects().flatten().collect();
        let mut results = Results::default();
        let outcomes = [
            results.providers(&input),
            objects.iter().try_for_each(|object| results.feature_set(object)),
            results.tuning(&input, &objects),
            results.metric_rules(&input),
        ];
        results
            .unreadable
            .extend(outcomes.into_iter().filter_map(Result::err).map(|error| format!("{error:#}")));
        results.unreadable.dedup();
        results.checked.dedup();
        if results.checked.is_empty() && results.unreadable.is_empty() {
            return Err(input
                .lacks("HostedCluster, OAuth, NodePool or list of metric rules")
                .into());
        }
        output.either(lines(&results.findings), &results)?;
        if !results.unreadable.is_empty() {
            return Err(Exit::Failed.because(lines(&results.unreadable)));
        }
        note(format!(
            "checked: {}; findings: {}",
            results.checked.join(", "),
            results.findings.len()
        ));
        Ok(self.strictness.judge(results.findings.iter().map(|row| row.severity).max()))
    }
}

impl Results {
    fn add<R: Rule>(
        &mut self,
        subject: &'static str,
        findings: impl IntoIterator<Item = Finding<R>>,
    ) {
        self.checked.push(subject);
        self.findings.extend(findings.into_iter().map(|finding| finding.row()));
    }

    fn providers(&mut self, input: &Input) -> Result<()> {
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

    fn feature_set(&mut self, object: &Document) -> Result<()> {
        if !matches!(object.kind(), "HostedCluster" | "HostedControlPlane") {
            return Ok(());
        }
        let json = object.to_json_lossy();
        if let Some(spec) =
            json.pointer("/spec/configuration/featureGate").filter(|it| !it.is_null())
        {
            let place = object.place().to_string();
            let spec = serde_json::from_value(spec.clone())
                .with_context(|| format!("{place}: correct spec.configuration.featureGate"))?;
            self.add(
                "feature sets",
                features::check(&spec).findings.into_iter().map(|it| it.of(&place)),
            );
        }
        Ok(())
    }

    fn tuning(&mut self, input: &Input, objects: &[Document]) -> Result<()> {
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

    fn metric_rules(&mut self, input: &Input) -> Result<()> {
        match RuleFiles::find(input) {
            Err(FileError::Input(error)) if matches!(error.rule, InputRule::Nothing { .. }) => {}
            rules => self.add("metric rules", rules?.lint(&[])?.findings),
        }
        Ok(())
    }
}
