//! The forms in which people keep queries.

#![expect(clippy::unwrap_used, reason = "tests")]

use hcp_core::input::Input;
use hcp_metrics::sets::{Component, SreConfig};
use hcp_metrics::usage::{Scrape, Usage};

/// Returns the kinds of the queries with their selectors, and the reasons for passing over.
fn summary(text: &str) -> String {
    let text = format!("{text}\n---\nrules: [{{alert: Always, expr: vector(1)}}]");
    let usage = Usage::read(&Input::from_text(&text)).unwrap();
    let nothing = SreConfig::parse("etcd: [{action: keep, sourceLabels: [__name__], regex: x}]");
    let scrapes = [Scrape::parse(Component::Etcd, b"w_a 1\n").unwrap()];
    let breaks = usage.breaks(&nothing.unwrap(), &scrapes).unwrap();
    let read = breaks.broken.iter().map(|one| format!("{:?} {}", one.user.kind, one.selector));
    let unclear = breaks.not_understood.iter().map(|one| format!("{:?}", one.obstacle));
    let passed = breaks.passed_over.iter().map(|one| format!("{:?}", one.reason));
    read.chain(unclear).chain(passed).collect::<Vec<_>>().join(", ")
}

#[test]
fn dashboards_are_read_or_named() {
    for (text, expected) in [
        (
            "kind: PersesDashboard\nspec: {config: {panels: {p: {kind: Panel, spec: {queries: [\
             {spec: {plugin: {kind: PrometheusTimeSeriesQuery, spec: {query: 'w_a{b=\"$b\"}'}}}},\
             {spec: {plugin: {kind: LokiLogQuery, spec: {query: x}}}}]}}}, variables: [\
             {spec: {plugin: {kind: PrometheusLabelValuesVariable, spec: {labelName: b, matchers: [w_b]}}}},\
             {spec: {plugin: {kind: PrometheusPromQLVariable, spec: {labelName: b, expr: w_c}}}}]}}",
            "Panel w_a, Variable w_b, Variable w_c, OtherSource",
        ),
        ("panels: [{libraryPanel: {uid: u}}]", "Missing"),
        ("panels: [{expr: 'w_a{b=\"{{hub .Name hub}}\"}'}]", "Panel w_a"),
        (
            "panels: [{libraryPanel: {uid: u}}]\n---\nresult: {uid: u, model: {targets: [{expr: w_a}]}}",
            "Panel w_a",
        ),
        (
            "panels: [{libraryPanel: {uid: u}}]\n---\n\
             {kind: GrafanaLibraryPanel, spec: {json: '{uid: u, targets: [{expr: w_a}]}'}}",
            "Panel w_a",
        ),
        (
            "templating: {list: [{name: v, type: custom, query: 'First : a, b'}]}\n\
             panels: [{expr: 'w_$v{c=\"$v\"}'}, {expr: '{__name__=\"w_x${v}\"}'}]",
            "Panel w_a, Panel w_b, Panel w_xa, Panel w_xb",
        ),
        (
            "templating: {list: [{name: v, type: interval, auto: true, query: 1m}]}\n\
             panels: [{expr: w_$v}]",
            "VariableMetric",
        ),
        (
            "elements: {a: {kind: DataQuery, group: loki, datasource: {name: l}, spec: {expr: '|'}}}",
            "OtherSource",
        ),
        (
            "panels: [{expr: w_a, alert: {conditions: [{type: query, evaluator: {}, query: {}}]}}]",
            "Panel w_a",
        ),
        (
            "kind: SyncSet\nspec: {resources: [{kind: ConfigMap, data: {a: '{\"panels\": [{\"expr\": \"w_a\"}]}'}}]}",
            "Panel w_a",
        ),
        ("charts: {board: {json: '{\"panels\": [{\"expr\": \"w_a\"}]}'}}", "Panel w_a"),
    ] {
        assert_eq!(summary(text), expected, "{text}");
    }
}

#[test]
fn rules_and_other_queries_are_read_or_named() {
    for (text, expected) in [
        (
            "groups: [{rules: [{title: T, data: [{refId: A, model: {expr: w_a}},\
             {refId: B, datasourceUid: __expr__, model: {expression: A}},\
             {refId: C, model: {datasource: {type: loki}, expr: '|'}}]}]}]",
            "Alert w_a, OtherSource",
        ),
        (
            "rules: [{expr: '', grafana_alert: {data: [{refId: A, model: {expr: w_a}}]}}]",
            "Alert w_a",
        ),
        (
            "data: {groups: [{rules: [{type: recording, name: 'r:a', query: w_a},\
             {type: alerting, name: A, query: 'r:a'}]}]}",
            "Alert w_a, RecordingRule w_a",
        ),
        ("tests: [{input_series: [], promql_expr_test: [{expr: w_a}]}]", "RuleTest"),
        ("scrape_configs: [{params: {'match[]': [w_a, w_b]}}]", "Federation w_a, Federation w_b"),
        (
            "{kind: ServiceLevelObjective, spec: {errors: {metric: 'w_a{b=\"c\"}'}}}",
            "Other w_a{b=\"c\"}",
        ),
        ("sli: {errorQuery: 'rate(w_a{b=\"{{ .b }}\"}[{{.window}}])'}", "Other w_a"),
        ("{kind: ScaledObject, spec: {triggers: [{metadata: {query: sum(w_a)}}]}}", "Other w_a"),
        (
            "{kind: Template, objects: [{rules: [{alert: A, expr: 'w_a{b=\"${B}\"}'}]}]}",
            "Alert w_a",
        ),
        ("{kind: ConfigMap, data: {run: 'query: [', note: 'expr:x'}}", "OtherFormat"),
        ("{apiVersion: loki.grafana.com/v1, rules: [{alert: A, expr: '|'}]}", "OtherSource"),
        ("{kind: Job, spec: {query: SELECT 1, metric: cpu}}", ""),
    ] {
        assert_eq!(summary(text), expected, "{text}");
    }
}
