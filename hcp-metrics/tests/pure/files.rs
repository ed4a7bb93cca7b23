//! Rules and payloads in the files that people have.
#![cfg(feature = "files")]

use std::fs;
use std::io::Read as _;

use hcp_core::Rule as _;
use hcp_core::input::Input;
use hcp_metrics::exposition::FilterOptions;
use hcp_metrics::files::{FileError, Payload, RuleFiles};
use hcp_metrics::relabel::Rule;

const DROP: &str = "[{action: drop, sourceLabels: [__name__], regex: go_.*}]";

fn find(text: &str) -> Result<RuleFiles, FileError> {
    RuleFiles::find(&Input::from_bytes("f", text)?)
}

fn filter(payload: &[u8]) -> Result<Vec<u8>, FileError> {
    let (rules, mut kept) = (find(DROP)?.select(None)?.compile()?, Vec::new());
    Payload::from_reader("p", payload)?.filter(rules, FilterOptions::default(), &mut kept)?;
    Ok(kept)
}

#[test]
fn rules_are_found_where_people_keep_them() {
    for (text, name, line) in [
        ("CAMEL", "rules", 1),
        ("kind: Service\n---\netcd: CAMEL", "etcd", 3),
        ("kind: ConfigMap\ndata:\n  config: |\n    cvo: CAMEL", "cvo", 4),
        (
            "kind: ServiceMonitor\nmetadata: {name: m}\nspec: {endpoints: [{}, {port: web, metricRelabelings: CAMEL}]}",
            "m/web",
            3,
        ),
        (
            "- {kind: PodMonitor, metadata: {name: m, namespace: a}, spec: {podMetricsEndpoints: [{metricRelabelings: CAMEL}]}}",
            "a/m",
            1,
        ),
        (
            "scrape_configs:\n- job_name: node\n  relabel_configs: SNAKE\n  metric_relabel_configs: SNAKE",
            "node",
            4,
        ),
        ("- {job_name: node, metric_relabel_configs: SNAKE}", "node", 1),
        (
            "kind: ConfigMap\ndata:\n  prometheus.yml: |\n    remote_write: [{name: far, write_relabel_configs: SNAKE}]",
            "far",
            4,
        ),
    ] {
        let found =
            find(&text.replace("CAMEL", DROP).replace("SNAKE", &DROP.replace("Labels", "_labels")))
                .unwrap();
        let list = found.select(None).unwrap();
        assert_eq!((&*list.name, list.place().line), (name, line), "{text}");
        assert_eq!(list.rules, [Rule::drop_names("go_.*")]);
    }
    for unusable in
        ["", "etcd: [", "kind: Service", "{kind: ConfigMap, metadata: {name: sre-metric-set}}"]
    {
        assert!(matches!(find(unusable), Err(FileError::Input(_))), "{unusable}");
    }
    let error = find("[]\n---\n[]").unwrap().select(None).unwrap_err();
    assert_eq!(
        error.to_string(),
        "2 lists of rules match, but exactly one is needed; choose a list by one of these names: rules, rules#2"
    );
    let alone = RuleFiles::find_sre(&Input::from_text(DROP)).unwrap();
    let report = alone.lint(&[]).unwrap();
    assert!(alone.select(None).is_ok() && report.to_string().contains("no-component"), "{report}");
}

#[test]
fn the_lint_reads_as_hypershift_does_and_names_the_line() {
    let regex = |regex| format!("etcd:\n- action: drop\n  sourceLabels: [code]\n  regex: {regex}");
    for (text, expected) in [
        (regex("404"), ""),
        (regex("true"), ""),
        (regex("go_.*|10*|[a-z_*]"), ""),
        (
            regex("1.0"),
            "warning unquoted: f, line 4: etcd[0].regex: HyperShift reads this as \"1\"",
        ),
        (
            regex("1e6"),
            "warning unquoted: f, line 4: etcd[0].regex: HyperShift reads this as \"1e+06\"",
        ),
        (regex("go_*"), "warning shell-pattern: f, line 4: etcd[0].regex: "),
        (regex("(up|kube*)"), "warning shell-pattern: "),
        (format!("etcd: []\netcd: {DROP}"), "warning repeated-key: f, line 2: etcd: "),
        (
            "metricRelabelings:\n- source_labels: [a]".into(),
            "refusal unreadable-rules: f, line 2: metricRelabelings[0].source_labels: ",
        ),
        ("- action: drop\n  regex: (".into(), "refusal refused: f, line 2: [0].regex: "),
    ] {
        let said = find(&text).unwrap().lint(&[]).unwrap().to_string();
        assert!(
            said.starts_with(expected) && said.lines().count() == expected.lines().count(),
            "{text}\n{said}"
        );
    }
}

#[test]
fn a_payload_is_used_or_refused() {
    let payload =
        Payload::from_reader("p", &b"jobs{queue=\"a\"} 1\njobs{queue=\"b\"} 2\n"[..]).unwrap();
    let rules = find("etcd: [{action: labeldrop, regex: queue}]").unwrap();
    for name in [None, Some("etcd")] {
        assert_eq!(
            rules.lint(&[(name, &payload)]).unwrap().findings[0].rule.id(),
            "series-collide"
        );
    }
    assert!(matches!(rules.lint(&[(Some("cvo"), &payload)]), Err(FileError::Choice { .. })));
}

#[test]
fn the_content_shows_the_form_of_a_payload() {
    for kept in ["a 1\n", "# TYPE a counter\na_total 1 # {trace=\"x\"} 1\n# EOF\n"] {
        let (text, mut gzip) = (format!("go_a 1\n{kept}"), Vec::new());
        flate2::read::GzEncoder::new(text.as_bytes(), <_>::default())
            .read_to_end(&mut gzip)
            .unwrap();
        assert_eq!(
            [filter(text.as_bytes()).unwrap(), filter(&gzip).unwrap()],
            [kept.as_bytes(); 2]
        );
        assert!(matches!(filter(&gzip[..gzip.len() - 4]), Err(FileError::Io { .. })));
    }
    for (bytes, words) in [
        (&b""[..], "empty"),
        (b"\xef\xbb\xbfa 1\n", "BOM"),
        (b"\xff\xfea\0 \x001\0\n\0", "UTF-16"),
        (b"a 1\r\n", "CRLF"),
        (b"# HELP a b\ra 1\r", "or CR"),
        (b"a_total 1 # {b=\"c\"} 1\n# EOF\n\n", "after # EOF"),
        (b"HTTP/1.1 200 OK\r\n", "headers"),
        (b"<html>\n", "HTML"),
        (b"{\n \"kind\": \"Status\"}\n", "JSON"),
        (b"\x12\n\x01a\x18\x01", "protobuf"),
        (b"{\"a\"} 1\nb\n", "line 2"),
    ] {
        let said = filter(bytes).unwrap_err().to_string();
        assert!(said.starts_with("p: ") && said.contains(words), "{said}");
    }
}

#[test]
fn filtering_destroys_no_file() {
    let folder = tempfile::tempdir().unwrap();
    let [rules, good, link, bad, out] =
        ["rules", "good", "link", "bad", "out"].map(|name| folder.path().join(name));
    for (path, text) in [(&rules, DROP), (&good, "go_a 1\na 1\n"), (&bad, "b 1\nc\n")] {
        fs::write(path, text).unwrap();
    }
    fs::hard_link(&good, &link).unwrap();
    let found = RuleFiles::find(&Input::read([&rules]).unwrap()).unwrap();
    let run = |from, to| {
        found.lists[0].filter_to_file(&Payload::open(from).unwrap(), FilterOptions::default(), to)
    };
    for input in [&good, &link, &rules] {
        assert!(matches!(run(&good, input), Err(FileError::SameFile { .. })));
    }
    assert!(run(&good, &out).is_ok() && run(&bad, &out).is_err());
    assert_eq!(fs::read(&out).unwrap(), b"a 1\n");
}
