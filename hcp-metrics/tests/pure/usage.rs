//! Rules from usage. The module `real_prometheus` of `hcp-server-tests` checks derived sets on a real Prometheus.

use hcp_core::input::Input;
use hcp_metrics::exposition::{FilterOptions, filter};
use hcp_metrics::relabel::Rules;
use hcp_metrics::sets::{Component, SreConfig};
use hcp_metrics::usage::{Obstacle, Scrape, Usage, UsageError};
use proptest::prelude::*;
use serde_json::{Value, json};

const PAYLOAD: &str = r#"# TYPE e_h histogram
e_h_bucket{le="1"} 1
e_h_bucket{le="+Inf"} 2
e_h_count 3
e_total{code="200",verb="GET"} 4
e_total{code="500",verb="GET"} 5
go_threads{namespace="own"} 6
"#;

fn scrapes(text: &str) -> [Scrape; 1] {
    [Scrape::parse(Component::Etcd, text.as_bytes()).expect("a valid payload")]
}

fn read(document: &Value) -> Usage {
    Usage::read(&Input::from_text(&document.to_string())).expect("queries")
}

fn panel(query: &str) -> Usage {
    let variables = json!([{ "name": "n", "type": "custom", "query": "5, 10" }]);
    read(
        &json!({ "templating": { "list": variables }, "panels": [{ "targets": [{ "expr": query }] }] }),
    )
}

fn derive(usage: &Usage, scrapes: &[Scrape]) -> SreConfig {
    let text = usage.smallest_set(scrapes).expect("a set").config_map("hypershift").expect("YAML");
    let object = Input::from_text(&text).single().expect("a ConfigMap");
    SreConfig::parse(object.text_at("data.config").expect("a key")).expect("a valid set")
}

/// Returns the values of the samples that the configuration keeps.
fn kept(config: &SreConfig, payload: &str) -> String {
    let rules = Rules::compile(config.rules(Component::Etcd)).expect("valid rules");
    let (out, _) = filter(&rules, &FilterOptions::default(), payload.as_bytes()).expect("valid");
    String::from_utf8_lossy(&out)
        .lines()
        .filter_map(|line| line.chars().last().filter(char::is_ascii_digit))
        .collect()
}

fn config(rule: &str) -> SreConfig {
    SreConfig::parse_compatible(&format!("etcd: [{{action: labeldrop, regex: none}}, {{{rule}}}]"))
        .expect("a valid set")
}

#[test]
fn the_derived_set_keeps_what_a_query_reads() {
    for (query, expected) in [
        ("vector(1)", ""),
        (r#"e_h_bucket{le="1.0"} / e_h_count"#, "13"),
        (r#"e_h_bucket{le="+Inf"}"#, "2"),
        (r#"e_total{code=~"5..",job="x",cluster="y"}"#, "5"),
        (r#"e_total{code=~"5.."} / e_total"#, "45"),
        (r#"e_total{code=~"^5..$"}"#, "45"),
        (r#"e_total{code!="200"}"#, "45"),
        (r#"go_threads{namespace="of-the-target"}"#, "6"),
        (r#"{__name__=~"e_h.*"}"#, "123"),
        (r#"{"go_threads"}"#, "6"),
        (r#"{job="x"}"#, "123456"),
        ("topk(scalar(go_threads), max_over_time((-e_h_count)[1h:]))", "36"),
        (r#"rate(e_total{code=~"${code:regex}",verb="[[verb]]"}[$__rate_interval])"#, "45"),
        ("topk($n, sum by ($label) (go_threads offset $shift)) / $__range_s", "6"),
        ("# it's\nrate(go_threads[${minutes}m:[[step]]])", "6"),
    ] {
        assert_eq!(kept(&derive(&panel(query), &scrapes(PAYLOAD)), PAYLOAD), expected, "{query}");
    }
    let usage = panel(r#"go_threads{job="other"} + e_errors_total{job="etcd"}"#);
    let config = derive(&usage, &scrapes(PAYLOAD).map(|scrape| scrape.with_label("job", "etcd")));
    assert_eq!(kept(&config, "go_threads 1\ne_errors_total 2\n"), "2");
}

#[test]
fn a_break_names_the_selector_and_the_rule() {
    let by_name = "action: drop, sourceLabels: [__name__], regex: '.*_total'";
    let by_bound = "action: drop, sourceLabels: [le], regex: '1.0'";
    let (no_verb, no_code) = ("action: labeldrop, regex: verb", "action: labeldrop, regex: code");
    for (query, rule, expected) in [
        ("e_h_bucket", by_bound, "e_h_bucket, which rule 1 of etcd drops (1 of 2 series)"),
        (r#"e_h_bucket{le="+Inf"}"#, by_bound, ""),
        (
            r#"e_total{job="x"}"#,
            by_name,
            r#"e_total{job="x"}, which rule 1 of etcd drops (2 of 2 series)"#,
        ),
        (
            "e_new_total",
            by_name,
            "e_new_total, which rule 1 of etcd drops (not in the payload yet)",
        ),
        (
            r#"e_total{code="503"}"#,
            by_name,
            r#"e_total{code="503"}, which rule 1 of etcd drops (not in the payload yet)"#,
        ),
        (
            r#"e_total{code="503"}"#,
            "action: drop, sourceLabels: [code], regex: '5..'",
            r#"e_total{code="503"}, which rule 1 of etcd drops (not in the payload yet)"#,
        ),
        (r#"e_total{code=~"4.."}"#, "action: keep, sourceLabels: [code], regex: '4..'", ""),
        ("node_total", by_name, ""),
        ("sum(e_h_count)", no_verb, ""),
        (
            "sum by (verb) (e_total)",
            no_verb,
            "e_total, whose label verb rule 1 of etcd changes (2 of 2 series)",
        ),
        (
            "sum(e_total)",
            no_code,
            "e_total, whose series rule 1 of etcd makes identical (1 of 2 series)",
        ),
        (
            "go_threads",
            "targetLabel: __name__, replacement: x",
            "go_threads, whose label __name__ rule 1 of etcd changes (1 of 1 series)",
        ),
    ] {
        let breaks = panel(query).breaks(&config(rule), &scrapes(PAYLOAD)).unwrap();
        let text: String = breaks.broken.iter().map(ToString::to_string).collect();
        assert_eq!(text.split_once(" needs ").unwrap_or_default().1, expected, "{query}");
        assert_eq!(breaks.is_safe(), expected.is_empty());
    }
}

#[test]
fn metrics_of_etcd_are_not_expected_from_an_api_server() {
    let config = SreConfig::parse(
        "kubeAPIServer: [{action: drop, sourceLabels: [__name__], regex: etcd_.*}]",
    )
    .unwrap();
    let scrapes = [Scrape::parse(Component::KubeApiServer, b"etcd_requests_total 1\n").unwrap()];
    for (query, is_safe) in [("etcd_server_has_leader", true), ("etcd_requests_total", false)] {
        assert_eq!(panel(query).breaks(&config, &scrapes).unwrap().is_safe(), is_safe, "{query}");
    }
}

#[test]
fn breaks_follow_recording_rules_even_in_a_circle() {
    let usage = read(&json!({ "groups": [{ "rules": [
        { "record": "a:x", "expr": "go_threads or b:x", "labels": { "of": "go" } },
        { "record": "a:x", "expr": "e_total", "labels": { "of": "e" } },
        { "record": "b:x", "expr": "a:x" },
        { "alert": "Broken", "expr": "b:x" },
        { "alert": "Fine", "expr": "a:x{of='e'}" },
    ] }] }));
    let config = config("action: drop, sourceLabels: [__name__], regex: go_.*");
    let breaks = usage.breaks(&config, &scrapes(PAYLOAD)).unwrap();
    let names: Vec<_> = breaks.broken.iter().map(|one| &one.user.name).collect();
    assert_eq!(names, ["Broken", "a:x", "b:x"]);
    assert_eq!(json!(breaks)["broken"][0]["through"], json!(["b:x", "a:x"]));

    let other = Scrape::parse(Component::KubeApiServer, b"up 1\n").unwrap();
    assert!(!usage.breaks(&config, &[other]).unwrap().is_safe(), "etcd was not checked");
}

#[test]
fn a_query_that_is_not_understood_never_uses_nothing() {
    let deep = format!("go_threads{}", "+1".repeat(5000));
    for query in [
        "sum(go_threads",
        "go_threads + e_${kind}",
        "go_threads > $limit",
        "go_threads{a='1' or a='2'}",
        &deep,
    ] {
        let (usage, scrapes) = (panel(query), scrapes(PAYLOAD));
        assert!(
            matches!(usage.smallest_set(&scrapes), Err(UsageError::NotUnderstood(_))),
            "{query}"
        );
        assert!(!usage.breaks(&SreConfig::unfiltered(), &scrapes).unwrap().is_safe());
        let usage = usage.with_guesses();
        assert_eq!(kept(&derive(&usage, &scrapes), PAYLOAD), "6");
        assert_eq!(usage.smallest_set(&scrapes).unwrap().guessed.len(), 1);
    }
    assert_eq!(panel(&format!("go_threads{}", "+1".repeat(500))).not_understood(), []);
    let library = read(&json!({ "panels": [{ "libraryPanel": { "uid": "x" } }] }));
    assert_eq!(library.not_understood()[0].obstacle, Obstacle::Missing);
}

#[test]
fn queries_are_found_in_all_wrappers() {
    let dashboard = json!({
        "rows": [{ "panels": [{ "datasource": { "type": "loki" }, "targets": [{ "expr": "{a=`b`} |= `c`" }] }] }],
        "annotations": { "list": [{ "expr": "e_h_count" }] },
        "templating": { "list": [{ "type": "query", "query": { "query": "label_values(go_threads{a='b',c='d'}, job)" } }] },
    });
    let rules =
        json!({ "groups": [{ "rules": [{ "alert": "A", "expr": "e_h_count > go_threads" }] }] });
    let config_map = |file: &Value| json!({ "kind": "ConfigMap", "data": { "a": file.to_string(), "b": "{ text" } });
    for document in [
        json!({ "dashboard": dashboard }),
        json!({ "kind": "GrafanaDashboard", "spec": { "json": dashboard.to_string() } }),
        json!({ "kind": "List", "items": [config_map(&dashboard)] }),
        json!({ "kind": "PrometheusRule", "spec": rules }),
        json!({ "templating": [{ "name": "v", "type": "Query", "query": "e_h_count or go_threads" }] }),
        config_map(&rules),
    ] {
        assert_eq!(kept(&derive(&read(&document), &scrapes(PAYLOAD)), PAYLOAD), "36", "{document}");
    }
    for (text, expected) in [
        ("kind: Service", "there is no query"),
        ("rules: [{alert: A, expr: a}, {alret: B, expr: b}]", "belongs to no alert"),
        ("rules: [{alert: A, expr: a, alert: B, expr: b}]", "is repeated"),
    ] {
        let error = Usage::read(&Input::from_text(text)).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[cfg(feature = "files")]
#[test]
fn rules_and_payloads_can_come_from_files() {
    use hcp_metrics::LabelCompat;
    use hcp_metrics::files::{Payload, RuleFiles};

    let payload = Payload::from_reader("etcd.prom", PAYLOAD.as_bytes()).unwrap();
    let scrapes = [Scrape::read(Component::Etcd, &payload, LabelCompat::Raw).unwrap()];
    for (text, expected) in [
        ("LIST", Some((1, 0))),
        ("{etcd: LIST, olm: LIST}", Some((1, 1))),
        (
            "{kind: PodMonitor, spec: {podMetricsEndpoints: [{metricRelabelings: LIST}]}}",
            Some((1, 0)),
        ),
        ("{etcd: [{action: drip}]}", None),
    ] {
        let text = text.replace("LIST", "[{action: drop, sourceLabels: [le], regex: '1'}]");
        let files = RuleFiles::find(&Input::from_text(&text)).unwrap();
        let breaks = panel("e_h_bucket").breaks_in(&files, &scrapes).ok();
        assert_eq!(
            breaks.map(|breaks| (breaks.broken.len(), breaks.without_payload.len())),
            expected,
            "{text}"
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(crate::repeats(50, 2000)))]

    #[test]
    fn a_derived_set_breaks_nothing_on_another_payload(
        selectors in prop::collection::vec(r#"[mn]\{([ab](=|=|!=|=~|!~)"(|x|y|x;|x\|y|\.\+|\^x|\(\?i\)X)",){0,3}\}"#, 1..4),
        payloads in prop::array::uniform2(r#"([mno]\{a="[xy;]{0,2}",b="[xy;]{0,2}"\} 1\n){1,20}"#),
    ) {
        let usage = panel(&selectors.join(" + "));
        let config = derive(&usage, &scrapes(&payloads[0]));
        let breaks = usage.breaks(&config, &scrapes(&payloads[1])).unwrap();
        prop_assert!(breaks.is_safe(), "{}", breaks);
    }
}

#[test]
fn a_query_for_a_new_name_is_checked_against_the_renamed_series() {
    let rename =
        "sourceLabels: [__name__], regex: 'e_(.*)', targetLabel: __name__, replacement: 'new_$1'";
    for (next, query, is_broken) in [
        ("action: labeldrop, regex: verb", "sum(new_total)", false),
        ("action: labeldrop, regex: verb", "sum by (verb) (new_total)", true),
        ("action: labeldrop, regex: code", "sum(new_total)", true),
        ("action: drop, sourceLabels: [code], regex: '500'", "new_total", true),
        ("action: drop, sourceLabels: [code], regex: '500'", "new_total{code='200'}", false),
    ] {
        let rules = config(&format!("{rename}}}, {{{next}"));
        let found = panel(query).breaks(&rules, &scrapes(PAYLOAD)).unwrap();
        assert_eq!(!found.broken.is_empty(), is_broken, "{next}; {query}: {found}");
    }
    let found = panel("new_a").breaks(&config(rename), &scrapes("e_a 1\nnew_a 2\n")).unwrap();
    assert!(found.to_string().contains("makes identical"), "{found}");
}
