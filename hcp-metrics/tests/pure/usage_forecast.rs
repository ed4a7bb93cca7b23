//! The series that a healthy payload does not have yet.

#![expect(clippy::unwrap_used, reason = "tests")]

use std::collections::BTreeMap;

use hcp_core::input::Input;
use hcp_metrics::Labels;
use hcp_metrics::relabel::{Rules, Verdict};
use hcp_metrics::sets::{Component, SreConfig};
use hcp_metrics::usage::{Breaks, Scrape, Usage};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{RngAlgorithm, TestRng, TestRunner};
use serde_json::json;

const HEALTHY: &str = r#"web_calls_total{status="200",path="/",reason=""} 1
web_threads 4
etcd_calls_total 2
"#;

fn config(rules: &str) -> SreConfig {
    SreConfig::parse_compatible(&format!("kubeAPIServer: [{rules}]")).unwrap()
}

fn scrape(text: &str) -> Scrape {
    Scrape::parse(Component::KubeApiServer, text.as_bytes()).unwrap()
}

fn breaks(query: &str, rules: &str, scrapes: &[Scrape]) -> Breaks {
    let alerts = json!({ "rules": [{ "alert": "A", "expr": query }] }).to_string();
    Usage::read(&Input::from_text(&alerts)).unwrap().breaks(&config(rules), scrapes).unwrap()
}

#[test]
fn a_selector_for_another_job_is_named_if_a_payload_has_its_metric() {
    let scrapes = [scrape(HEALTHY).with_label("job", "web")];
    for (query, is_named) in [
        (r#"web_threads{job="api"}"#, true),
        (r#"web_threads{job="web"}"#, false),
        (r#"disk_threads{job="api"}"#, false),
    ] {
        let alerts = json!({ "rules": [{ "alert": "A", "expr": query }] }).to_string();
        let set = Usage::read(&Input::from_text(&alerts)).unwrap().smallest_set(&scrapes).unwrap();
        for text in [set.to_string(), breaks(query, "", &scrapes).to_string()] {
            assert_eq!(text.contains(&format!("other labels:\n  {query}\n")), is_named, "{text}");
        }
    }
}

#[test]
fn rules_and_selectors_decide_without_samples() {
    let only_good =
        "{action: keep, sourceLabels: [__name__, status], regex: 'web_calls_total;2..'}";
    let by_reason = "{action: drop, sourceLabels: [reason], regex: timeout}";
    let by_pod = "{action: drop, sourceLabels: [pod], regex: canary}";
    let few_labels = "{action: labelkeep, regex: '__name__|status|path|reason|pod'}";
    let hide = "{sourceLabels: [status], regex: '5..', targetLabel: status, replacement: bad}";
    let by_name = "{action: drop, sourceLabels: [__name__], regex: '.*_errors_total'}";
    for (query, rules, is_safe, words) in [
        (r#"web_calls_total{status=~"5.."}"#, only_good, false, "drops (not in the payload yet)"),
        (r#"web_calls_total{status=~"2..|503"}"#, only_good, false, r#"such as {status="503"}"#),
        (r#"web_calls_total{status!="200"}"#, only_good, false, "drops"),
        (r#"web_calls_total{status=~"20."}"#, only_good, true, ""),
        ("web_calls_total", by_reason, false, r#"such as {reason="timeout"}"#),
        ("web_threads", by_reason, true, ""),
        ("web_errors_total", by_reason, false, "drops by the label reason"),
        ("web_threads", by_pod, false, "drops by the label pod"),
        (r#"web_threads{pod!="canary"}"#, by_pod, true, ""),
        (r#"web_threads{job="web"}"#, few_labels, false, "whose label job rule 0"),
        ("sum by (namespace) (web_threads)", few_labels, false, "whose label namespace rule 0"),
        ("sum(web_threads)", few_labels, true, ""),
        ("sum(web_threads)", "{action: labelkeep, regex: __name__}", false, "series identical"),
        ("sum(web_calls_total)", "{action: labeldrop, regex: path}", false, "series identical"),
        (r#"web_calls_total{status=~"5.."}"#, hide, false, "whose label status rule 0"),
        ("web_threads", hide, true, ""),
        ("web_calls_total", "{targetLabel: tier, replacement: gold}", true, ""),
        ("etcd_call_errors_total", by_name, false, "drops"),
        (r#"{__name__=~"web_.*"}"#, by_name, false, r#"{__name__="web_errors_total"}"#),
        (r#"{__name__=~"disk_.*"}"#, by_name, true, ""),
        ("disk_errors_total", by_name, true, "other exporters: disk_errors_total"),
    ] {
        let breaks = breaks(query, rules, &[scrape(HEALTHY)]);
        assert!(breaks.is_safe() == is_safe, "{query} {rules}\n{breaks}");
        assert!(breaks.to_string().contains(words), "{query} {rules}\n{breaks}");
    }
}

#[test]
fn the_job_says_which_component_has_a_metric() {
    let rules = "{action: keep, sourceLabels: [__name__], regex: web_threads}";
    let etcd = Scrape::parse(Component::Etcd, b"web_retries_total 1\n").unwrap();
    let unlabelled = breaks("web_retries_total", rules, &[scrape(HEALTHY), etcd.clone()]);
    assert_eq!((unlabelled.broken.len(), unlabelled.undecided.len()), (0, 1));
    let scrapes = [scrape(HEALTHY).with_label("job", "web"), etcd];
    for (query, is_safe) in [
        (r#"web_retries_total{job="etcd"}"#, true),
        (r#"web_retries_total{job="web"}"#, false),
        (r#"disk_errors_total{job="web"}"#, false),
        (r#"up{job="web"}"#, true),
    ] {
        let breaks = breaks(query, rules, &scrapes);
        assert_eq!((breaks.is_safe(), breaks.broken.is_empty()), (is_safe, is_safe), "{breaks}");
    }
}

const VALUES: [&str; 5] = ["", "x", "y", "X", "x;y"];

/// Matchers, each with the [`VALUES`] that it accepts.
const MATCHERS: [(&str, &[&str]); 7] = [
    (r#"="x""#, &["x"]),
    (r#"="""#, &[""]),
    (r#"!="x""#, &["", "y", "X", "x;y"]),
    (r#"=~"x|y""#, &["x", "y"]),
    (r#"=~"x.+""#, &["x;y"]),
    (r#"!~"x.*""#, &["", "y", "X"]),
    (r#"=~"(?i)x""#, &["x", "X"]),
];

fn rule() -> impl Strategy<Value = String> {
    let sources = select(&["a", "b", "job", "c", "__name__", "a, b", "__name__, a", "b, b"][..]);
    let regex = select(
        &["x", "y", "x|y", ".*", ".+", "", "x;.*", ".*;y", "m_old", "m_.*", "m_new;x", "(.)"][..],
    );
    let target = select(&["a", "b", "c", "job", "__name__"][..]);
    let names = select(&["a", "b", "c", "job", "(a|c)", "__name__|a|b|pod"][..]);
    (0..12, sources, regex, target, names).prop_map(|(action, sources, regex, target, names)| {
        let from = format!("sourceLabels: [{sources}]");
        let replace = format!("{from}, regex: '{regex}', targetLabel: {target}");
        let fields = match action {
            0 | 1 => format!("action: keep, {from}, regex: '{regex}'"),
            2..=4 => format!("action: drop, {from}, regex: '{regex}'"),
            5 => format!("{replace}, replacement: x"),
            6 => replace,
            7 => format!("action: labeldrop, regex: '{names}'"),
            8 => format!("action: labelkeep, regex: '{names}'"),
            9 => format!("action: labelmap, regex: '{names}', replacement: {target}"),
            10 => format!("action: lowercase, {from}, targetLabel: {target}"),
            _ => format!("action: dropequal, {from}, targetLabel: {target}"),
        };
        format!("{{{fields}}}")
    })
}

/// All series that a metric can have on one target.
fn all_series(name: &str, job: &str) -> Vec<Labels> {
    let pairs = VALUES.iter().flat_map(|a| VALUES.map(|b| (*a, b)));
    let series = pairs.map(|(a, b)| {
        let mut labels = Labels::new();
        for (label, value) in [("__name__", name), ("a", a), ("b", b), ("job", job)] {
            labels.set(label, value);
        }
        labels
    });
    series.collect()
}

#[test]
fn if_nothing_breaks_no_series_that_a_query_could_select_is_harmed() {
    let labels = select(&["a", "b", "job"][..]);
    let names = select(&[("=", "m_old"), ("=", "m_new"), ("=~", "m_old|m_new")][..]);
    let case = (
        names,
        prop::collection::vec((labels.clone(), select(&MATCHERS[..])), 0..3),
        prop::option::of(labels),
        prop::collection::vec(rule(), 1..4),
        any::<bool>(),
    );
    let cases = crate::repeats(600, 6_000);
    let options = ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(cases) };
    let mut runner =
        TestRunner::new_with_rng(options, TestRng::deterministic_rng(RngAlgorithm::ChaCha));
    let safe = std::cell::Cell::new(0);
    let result = runner.run(&case, |((operator, names), matchers, by, rules, has_job)| {
        let written = matchers.iter().map(|(label, (text, _))| [*label, *text, ","].concat());
        let selector = format!("{{{}__name__{operator}\"{names}\"}}", written.collect::<String>());
        let query = format!("sum by ({}) ({selector})", by.unwrap_or_default());
        let payload = scrape("m_old{a=\"x\",b=\"\"} 1\n");
        let payload = if has_job { payload.with_label("job", "x") } else { payload };
        let rules = rules.join(", ");
        if !breaks(&query, &rules, &[payload]).is_safe() {
            return Ok(());
        }
        safe.set(safe.get() + 1);
        let compiled = Rules::compile(config(&rules).rules(Component::KubeApiServer)).unwrap();
        let read = matchers.iter().map(|(label, _)| *label).chain(by).chain(["__name__"]);
        let jobs = if has_job { &VALUES[1..2] } else { &VALUES[1..] };
        for (name, job) in names.split('|').flat_map(|name| jobs.iter().map(move |job| (name, job)))
        {
            let mut owners = BTreeMap::new();
            for before in all_series(name, job) {
                let is_selected = matchers.iter().all(|(label, (_, accepted))| {
                    accepted.contains(&before.get(label).unwrap_or_default())
                });
                let mut after = before.clone();
                let is_kept = compiled.apply(&mut after) == Verdict::Keep;
                let is_same = read.clone().all(|label| before.get(label) == after.get(label));
                prop_assert!(!is_selected || (is_kept && is_same), "{query} {rules} {before}");
                if is_kept && let Some(other) = owners.insert(after.to_string(), is_selected) {
                    prop_assert!(!is_selected && !other, "{query} {rules} merges {before}");
                }
            }
        }
        Ok(())
    });
    result.unwrap();
    assert!(safe.get() > cases / 10, "only {} cases were safe", safe.get());
}

#[test]
fn a_corrected_label_of_the_target_is_not_exported() {
    let payload = scrape("web_threads 4\n").with_label("job", "found").with_label("job", "web");
    let rule = "{action: drop, sourceLabels: [exported_job], regex: .+}";
    assert!(breaks(r#"web_threads{job="web"}"#, rule, &[payload]).is_safe());
}
