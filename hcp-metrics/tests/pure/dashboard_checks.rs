//! Templates that the console cannot show, the setting, and the dashboards of a fleet.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeMap;

use hcp_core::{Report, Rule as _};
use hcp_metrics::HostedClusterRef;
use hcp_metrics::dashboards::{
    DashboardRule, Existing, KEY, Setting, Template, TemplateSource, check_dashboards,
    check_install_flags,
};
use serde_json::Value;

const GOOD: &str = r#"{"title": "__NAME__", "rows": [{"panels": [{"type": "graph"}]}]}"#;

fn ids(report: &Report<DashboardRule>) -> Vec<&'static str> {
    report.findings.iter().map(|finding| finding.rule.id()).collect()
}

fn panels(template: &Template) -> Vec<Value> {
    let text = template.fill(&HostedClusterRef::new("a", "b", "c"));
    let mut model: Value = serde_json::from_str(&text).unwrap();
    serde_json::from_value(model["panels"].take()).unwrap()
}

#[test]
fn the_console_draws_the_shipped_panels_only_after_their_conversion() {
    let shipped = Template::shipped();
    assert_eq!(ids(&shipped.check()), ["dashboard-panels-hidden"]);
    let converted = shipped.for_console();
    assert_eq!(ids(&converted.check()), [""; 0]);
    assert_eq!(panels(&shipped).len(), panels(&converted).len());
    for (old, new) in panels(&shipped).iter().zip(panels(&converted)) {
        assert_eq!(old["targets"], new["targets"]);
        assert_eq!(old["fieldConfig"]["defaults"]["unit"], new["yaxes"][0]["format"]);
    }
}

#[test]
fn each_mistake_of_a_template_is_found() {
    for (text, expected) in [
        (GOOD, &[][..]),
        ("{", &["dashboard-template-invalid"]),
        ("[]", &["dashboard-template-invalid"]),
        (&format!(r#"{{"dashboard": {GOOD}}}"#), &["dashboard-without-panels"]),
        (&GOOD.replace("graph", "stat"), &["dashboard-panels-hidden"]),
        (&GOOD.replace("__NAME__", "prod"), &["dashboard-without-placeholder"]),
        (&GOOD.replace("__NAME__", "__NAME__ __ID__"), &["dashboard-placeholder-unknown"]),
    ] {
        assert_eq!(ids(&TemplateSource::Text(text).check()), expected, "{text}");
    }
}

#[test]
fn the_variable_decides_and_the_flags_only_ask() {
    const ADD: &str = "installFlagsToAdd";
    for (key, flags, setting, mistake) in [
        (ADD, "--other x --monitoring-dashboards", Setting::Pending, None),
        (ADD, "--monitoring-dashboards=false", Setting::Off, None),
        (ADD, "--monitoring-dashboard", Setting::Off, Some("dashboards-flag-misspelt")),
        (ADD, "monitoring-dashboards", Setting::Off, Some("dashboards-flag-misspelt")),
        ("flagsToAdd", "--monitoring-dashboards", Setting::Off, Some("install-flags-key-unknown")),
    ] {
        let data = BTreeMap::from([(key.to_owned(), flags.to_owned())]);
        assert_eq!(Setting::of(Some("true"), &data), setting, "{flags}");
        assert_eq!(Setting::of(Some("1"), &data), Setting::On);
        assert_eq!(ids(&check_install_flags(&data)), Vec::from_iter(mistake), "{flags}");
    }
}

#[test]
fn one_cause_of_missing_dashboards_is_one_finding() {
    let clusters = [HostedClusterRef::new("a", "b-c", ""), HostedClusterRef::new("a", "d", "")];
    let existing = ["hc-a-b-c", "hc-a-d", "hc-a-gone"].map(|name| Existing::new(name, [KEY]));
    let good = TemplateSource::Text(GOOD);
    for (setting, template, count, expected, is_allowed) in [
        (Setting::On, good, 2, &[][..], true),
        (Setting::On, good, 1, &["dashboard-missing"], false),
        (Setting::On, good, 3, &["dashboard-orphan"], true),
        (Setting::On, TemplateSource::NoConfigMap, 0, &["dashboard-template-missing"], false),
        (Setting::Pending, good, 0, &["dashboards-pending"], false),
        (Setting::Off, TemplateSource::NoConfigMap, 0, &["dashboards-off"], false),
        (Setting::Off, good, 2, &["dashboards-off"], true),
    ] {
        let report = check_dashboards(setting, template, &clusters, &existing[..count]);
        assert_eq!((&*ids(&report), report.is_allowed()), (expected, is_allowed), "{report}");
    }
    let twins = [HostedClusterRef::new("a", "b-c", ""), HostedClusterRef::new("a-b", "c", "")];
    let report = check_dashboards(Setting::On, good, &twins, &existing[..1]);
    assert_eq!(ids(&report), ["dashboard-collision"]);
}
