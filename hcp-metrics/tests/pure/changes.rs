//! With a base, `breaks` finds only new losses. In `hcp-server-tests`, a real Prometheus judges generated changes.
#![expect(clippy::unwrap_used, reason = "tests")]

use hcp_metrics::exposition::Sums;

use crate::whole_jobs::{
    NO_GO, NO_PATH, ONE_TARGET, assert_says, find, job, monitor, scrape, usage,
};

#[track_caller]
fn assert_change(old: &str, new: &str, query: &str, words: &str) {
    let breaks = usage(query).breaks_since(&find(old), &find(new), &[scrape("j")]).unwrap();
    assert_says(&breaks, words, &format!("{old}\n{new}\n{query}"));
}

fn drop_by(labels: &str, regex: &str) -> String {
    format!("{{action: drop, source_labels: [{labels}], regex: '{regex}'}}")
}

#[test]
fn only_new_losses_of_rules_count() {
    let no_a = drop_by("__name__, path", "calls_total;/a");
    let also = |rule: &str| format!("{rule}, {no_a}");
    let team = "{target_label: team, replacement: blue}";
    let rename =
        "{source_labels: [__name__], regex: load, target_label: __name__, replacement: new}";
    let copy = "{source_labels: [code], target_label: status}";
    let no_code = NO_PATH.replace("path", "code");
    let hides_b = "{source_labels: [path], regex: /c, target_label: path, replacement: /a}";
    for (old, new, query, words) in [
        (no_a.clone(), no_a.clone(), "calls_total", ""),
        (no_a.clone(), also(NO_GO), "calls_total", ""),
        (no_a.clone(), also(team), "calls_total", ""),
        (no_a.clone(), String::new(), "calls_total", ""),
        (no_a.clone(), no_a.replace("/a", "/a|load;.*"), "calls_total", ""),
        (no_a.clone(), no_a.replace("/a", "/[ab]"), "calls_total", "drops (1 of 2"),
        (no_a.clone(), no_a.replace("/a", "/[ac]"), "calls_total", "not in the payload yet"),
        (no_a.clone(), also(&drop_by("code", "5..")), "calls_total", "rule 0 of j"),
        (no_a.clone(), also(hides_b), "calls_total{path='/c'}", "rule"),
        (no_a.clone(), also(NO_GO), "go_threads", "drops"),
        (NO_GO.to_owned(), NO_GO.replace("go_.*", "go_.*|x"), "go_threads + go_later", ""),
        (NO_PATH.to_owned(), format!("{NO_GO}, {NO_PATH}"), "load", ""),
        (
            NO_PATH.to_owned(),
            NO_PATH.replace("path", "path|code"),
            "sum by (code) (calls_total)",
            "code",
        ),
        (team.to_owned(), String::new(), "sum by (team) (load)", "differs from the base"),
        (team.to_owned(), team.replace("blue", "red"), "load{team='blue'}", "team"),
        (team.to_owned(), String::new(), "load", ""),
        (format!("{copy}, {no_code}"), no_code, "sum(calls_total)", "two series identical"),
        (rename.to_owned(), String::new(), "new", "differs from the base"),
        (rename.to_owned(), format!("{NO_GO}, {rename}"), "new", ""),
        // Queries about other exporters count only if the change would harm them.
        (String::new(), NO_GO.to_owned(), "node_load1", ""),
        (String::new(), drop_by("__name__", "node_.*"), "node_load1", "other exporters"),
    ] {
        assert_change(&job(ONE_TARGET, &old), &job(ONE_TARGET, &new), query, words);
    }
}

#[test]
fn only_new_losses_of_jobs_count() {
    let with = |settings: &str| job(&format!("{ONE_TARGET} {settings}"), NO_GO);
    let zone =
        |value| with(&format!("relabel_configs: [{{target_label: zone, replacement: {value}}}],"));
    let pods = |source: &str, regex| {
        let rules = format!(
            "{{action: keep, source_labels: [__meta_x], regex: {regex}}}, {{source_labels: [{source}], target_label: zone}}"
        );
        job(&format!("kubernetes_sd_configs: [{{role: pod}}], relabel_configs: [{rules}],"), NO_GO)
    };
    let two = job("static_configs: [{targets: ['a:1', 'b:1']}],", NO_GO);
    let usual = pods("__meta_a", "a");
    for (old, new, query, words) in [
        (with("sample_limit: 3,"), with("sample_limit: 2,"), "load", ""),
        (with("sample_limit: 4,"), with("sample_limit: 3,"), "load", "sample_limit is 3"),
        (with(""), zone("a"), "sum by (zone) (load)", ""),
        (with(""), zone("a"), "go_threads + other", "label zone in the job j differs"),
        (zone("a"), with(""), "sum by (zone) (load)", "label zone in the job j differs"),
        (zone("a"), zone("b"), "load{zone='a'}", "label zone in the job j differs"),
        (zone("a"), zone("b"), "go_threads", ""),
        (with(""), with("sample_limit: 9,"), "load{zone='a'}", ""),
        (two, with(""), "load", "lacks a target"),
        (with(""), "[{job_name: k}, {job_name: l}]".to_owned(), "load", "lacks a target"),
        (usual.clone(), usual.replace("go_.*", "go_.*|x"), "load", ""),
        (usual.clone(), pods("__meta_a", "b"), "load", "not checked"),
        (usual.clone(), usual.replace("role: pod", "role: node"), "load", "not checked"),
        (usual.clone(), pods("__meta_b", "a"), "load{zone='a'}", "may give its label zone"),
        (usual, pods("__meta_b", "a"), "load", ""),
    ] {
        assert_change(&old, &new, query, words);
    }
}

/// Asserts that a change fails also without `--strict`, or that it passes for no words.
#[track_caller]
fn assert_fails(old: &str, new: &str, name: &str, query: &str, words: &str) {
    let breaks = usage(query).breaks_since(&find(old), &find(new), &[scrape(name)]).unwrap();
    assert_says(&breaks, words, &format!("{old}\n{new}\n{query}"));
    assert_eq!(breaks.is_safe(), words.is_empty(), "{old}\n{new}\n{query}");
}

#[test]
fn the_payload_says_nothing_about_another_url() {
    let rule = |label| format!("relabel_configs: [{{target_label: {label}, replacement: x}}],");
    for targets in [ONE_TARGET, "kubernetes_sd_configs: [{role: pod}],"] {
        let with = |settings: &str| job(&format!("{targets} {settings}"), NO_GO);
        for (new, words) in [
            ("metrics_path: /metrics,", ""),
            ("metrics_path: /other,", "another URL"),
            ("params: {'collect[]': [cpu]},", "another URL"),
            (&rule("__metrics_path__"), "another URL"),
            (&rule("__param_module"), "another URL"),
            (&rule("__tmp_unused"), ""),
        ] {
            assert_fails(&with(""), &with(new), "j", "load", words);
        }
    }
    let group = "static_configs: [{targets: ['a:1'], labels: {__metrics_path__: /other}}],";
    assert_fails(&job(ONE_TARGET, NO_GO), &job(group, NO_GO), "j", "load", "another URL");
    let old = monitor("", "{port: p}");
    assert_fails(&old, &monitor("", "{port: p, path: /other}"), "m/p", "load", "another URL");
}

#[test]
fn a_longer_scrape_interval_must_leave_each_query_its_samples() {
    let every = |interval| job(&format!("{ONE_TARGET} scrape_interval: {interval},"), NO_GO);
    let global = format!("global: {{scrape_interval: 3m}}\n{}", job(ONE_TARGET, NO_GO));
    for (new, query, words) in [
        (every("15s"), "rate(calls_total[1m])", ""),
        (every("2m"), "rate(calls_total[5m])", ""),
        (every("3m"), "rate(calls_total[5m])", "scrape interval"),
        (global, "rate(calls_total[5m])", "scrape interval"),
        (every("3m"), "load", ""),
        (every("6m"), "load", "scrape interval"),
        (every("6m"), "max_over_time(load[1h])", ""),
        (every("'${INTERVAL}'"), "load", "scrape interval"),
    ] {
        assert_fails(&job(ONE_TARGET, NO_GO), &new, "j", query, words);
    }
    let slow = monitor("", "{port: p, interval: 1m}");
    assert_fails(&monitor("", "{port: p}"), &slow, "m/p", "rate(calls_total[1m])", "interval");
    assert_fails(&slow, &slow, "m/p", "rate(calls_total[1m])", "");
}

#[test]
fn another_job_label_may_rename_the_job() {
    let old = monitor("jobLabel: app,", "{port: p}");
    let new = monitor("", "{port: p}");
    assert_fails(&old, &new, "m/p", "load{job='node'}", "may give its label job");
    assert_fails(&old, &new, "m/p", "sum(load)", "");
}

#[test]
fn only_new_losses_of_remote_write_count() {
    let sending = |local: &str, remote: &str| {
        let rules = format!("remote_write: [{{write_relabel_configs: [{remote}]}}]");
        format!("{}\n{rules}", job(ONE_TARGET, local))
    };
    let no_a = drop_by("path", "/a");
    let old = sending("", &no_a);
    assert_change(&old, &sending(NO_GO, &no_a), "load", "");
    assert_change(&old, &sending("", &format!("{no_a}, {NO_GO}")), "load", "");
    assert_change(&old, &sending("", &format!("{no_a}, {NO_GO}")), "go_threads", "drops");
    let team = sending("", "{target_label: team, replacement: blue}");
    assert_change(&team, &job(ONE_TARGET, ""), "load{team='blue'}", "differs from the base");
}

#[test]
fn only_changed_jobs_need_a_payload() {
    let both = |rules: &str| {
        format!(
            "[{{job_name: j, {ONE_TARGET}}}, {{job_name: k, metric_relabel_configs: [{rules}]}}]"
        )
    };
    assert_change(&both(NO_GO), &both(NO_GO), "load", "");
    assert_change(&both(NO_GO), &both(NO_PATH), "load", "there is no payload: k");
    assert_change(&both(NO_GO), &job(ONE_TARGET, ""), "load", "there is no payload: k");
}

#[test]
fn the_endpoints_of_a_monitor_are_paired_by_their_paths() {
    let rules = |regex| {
        format!("metricRelabelings: [{{action: drop, sourceLabels: [__name__], regex: {regex}}}]")
    };
    let endpoints = |first: &str| {
        monitor(
            "",
            &format!("{{port: p, path: /a, {first}}}, {{port: p, path: /b, {}}}", rules("load")),
        )
    };
    let old = find(&endpoints(""));
    for (regex, words) in [("go_.*", ""), ("load", "drops")] {
        let new = find(&endpoints(&rules(regex)));
        assert_says(
            &usage("load").breaks_since(&old, &new, &[scrape("m/p")]).unwrap(),
            words,
            regex,
        );
    }
}

#[test]
fn the_loss_of_the_sums_is_new() {
    let plain = find(&job(ONE_TARGET, NO_PATH));
    let mut summed = plain.clone();
    summed.set_sums(&Sums::of("calls").unwrap());
    let usage = usage("sum(rate(calls_total[5m]))");
    for (old, new, words) in
        [(&plain, &summed, ""), (&summed, &summed, ""), (&summed, &plain, "identical")]
    {
        assert_says(&usage.breaks_since(old, new, &[scrape("j")]).unwrap(), words, "sums");
    }
}
