//! Checks a template, and the dashboards of a management cluster.

use std::collections::{BTreeMap, BTreeSet};

use hcp_core::{Finding, JsonPath, OPERATOR_NAMESPACE, Report, Severity};

use super::console::{DRAWN, count_panels};
use super::{
    DashboardRule, Existing, KEY, NAMESPACE, NameStyle, Setting, Template, TemplateError,
    TemplateSource, collisions, orphans,
};
use crate::HostedClusterRef;

impl Template {
    /// Finds misspelt placeholders, and panels that the console of OpenShift does not draw.
    pub fn check(&self) -> Report<DashboardRule> {
        let warning = |rule| Finding::warning(JsonPath::root(), rule);
        let mut findings = Vec::new();
        for name in self.unknown_placeholders() {
            findings.push(warning(DashboardRule::UnknownPlaceholder { name }));
        }
        let filled = |name: &str| self.fill(&HostedClusterRef::new(name, name, name));
        if filled("a") == filled("b") {
            findings.push(warning(DashboardRule::NoPlaceholder));
        }
        let model = self.model();
        let mut counts = BTreeMap::new();
        count_panels(&model, &mut counts);
        if counts.is_empty() {
            findings.push(Finding::refusal(JsonPath::root(), DashboardRule::NoPanels));
        }
        for (kind, count) in counts.into_iter().filter(|(kind, _)| !DRAWN.contains(kind)) {
            findings.push(warning(DashboardRule::PanelsHidden { kind: kind.to_owned(), count }));
        }
        findings.into()
    }
}

impl TemplateSource<'_> {
    /// Does the same as [`Template::check`]. A template that cannot be read is a refusal.
    pub fn check(self) -> Report<DashboardRule> {
        let invalid = |cause: &str| DashboardRule::TemplateInvalid { cause: cause.to_owned() };
        let rule = match self.read() {
            Ok(template) => return template.check(),
            Err(TemplateError::NoConfigMap) => DashboardRule::NoTemplate,
            Err(TemplateError::NoKey) => invalid("the key template has no text"),
            Err(TemplateError::NotAnObject) => invalid("the template is not a JSON object"),
            Err(TemplateError::Json { line, column, message }) => invalid(&format!(
                "the template is not JSON at its line {line}, column {column}: {message}"
            )),
        };
        vec![Finding::refusal(JsonPath::root(), rule)].into()
    }
}

/// Checks that each cluster has a dashboard of its own, and that each dashboard has a cluster.
///
/// `clusters` are all hosted clusters, and `existing` are the ConfigMaps of [`NAMESPACE`]. If the
/// setting or the template explains why dashboards are missing, only that is reported.
pub fn check_dashboards(
    setting: Setting,
    template: TemplateSource<'_>,
    clusters: &[HostedClusterRef],
    existing: &[Existing],
) -> Report<DashboardRule> {
    let style = NameStyle::Deployed;
    let present: BTreeSet<_> =
        existing.iter().filter(|map| map.keys.contains(KEY)).map(|map| &map.name).collect();
    let lacking: Vec<_> =
        clusters.iter().filter(|cluster| !present.contains(&style.name(cluster))).collect();
    let id = |cluster: &HostedClusterRef| format!("{}/{}", cluster.namespace, cluster.name);
    // Dashboards that were rendered by hand need no operator.
    let severity = if lacking.is_empty() { Severity::Warning } else { Severity::Refusal };
    let of_operator = |rule| {
        let operator = format!("Deployment {OPERATOR_NAMESPACE}/operator");
        vec![Finding::new(severity, JsonPath::root(), rule).of(operator)]
    };
    let mut findings = match setting {
        Setting::Off => of_operator(DashboardRule::SwitchedOff),
        Setting::Pending => of_operator(DashboardRule::Pending),
        Setting::On => {
            let object = format!("ConfigMap {OPERATOR_NAMESPACE}/{}", TemplateSource::CONFIG_MAP);
            template.check().findings.into_iter().map(|finding| finding.of(&object)).collect()
        }
    };
    if setting == Setting::On && template != TemplateSource::NoConfigMap {
        for cluster in lacking {
            let rule = DashboardRule::Missing { name: style.name(cluster) };
            let object = format!("HostedCluster {}", id(cluster));
            findings.push(Finding::refusal(JsonPath::root(), rule).of(object));
        }
    }
    let of_map = |name: &str, rule| {
        Finding::warning(JsonPath::root(), rule).of(format!("ConfigMap {NAMESPACE}/{name}"))
    };
    for collision in collisions(clusters) {
        let clusters = collision.clusters.iter().map(id).collect::<Vec<_>>().join(" and ");
        let name = format!("hc-{}", collision.name);
        findings.push(of_map(&name, DashboardRule::Collision { clusters }));
    }
    for orphan in orphans(existing, clusters, style, true) {
        findings.push(of_map(&orphan.name, DashboardRule::Orphan));
    }
    findings.into()
}
