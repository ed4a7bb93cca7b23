//! Every input is read, passed over for a stated reason, or refused.

use super::{ends, hcpctl};

/// Writes the files, and checks the exit code and some words of each command.
pub(crate) fn run(files: &[(&str, &str)], commands: &[(&str, i32, &str)]) {
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = directory.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    for (line, code, words) in commands {
        let (out, err) = ends(hcpctl(line).current_dir(&directory), *code);
        assert!(out.contains(words) || err.contains(words), "{line}\n{out}{err}");
    }
}

#[test]
fn metrics_account_for_each_file_and_take_the_labels_of_targets() {
    let breaks = |rest| format!("metrics breaks -f drop.yaml --payload etcd=all.prom {rest}");
    run(
        &[
            ("all.prom", "go_threads 9\n"),
            ("drop.yaml", "etcd: [{action: drop, sourceLabels: [__name__], regex: go_.*}]"),
            ("q/alerts.yaml", "rules: [{alert: Busy, expr: 'go_threads{job=\"web\"} > 99'}]"),
            ("q/service.yaml", "kind: Service"),
            ("none.yaml", "etcd: []"),
            ("other.yaml", "rules: [{alert: Load, expr: node_load1 > 9}]"),
            ("typo.yaml", "Etcd: [{action: drop, sourceLabels: [__name__], regex: web_.*}]"),
        ],
        &[
            (&breaks("--queries q"), 1, "because no query was found: q/service.yaml"),
            (
                &breaks("--queries q/alerts.yaml q/service.yaml"),
                3,
                "service.yaml: there is no query",
            ),
            (&breaks("--queries q -f q/service.yaml"), 1, "no relabel rules: q/service.yaml"),
            (&breaks("--queries q --target-label job=etcd"), 0, "affected: 0"),
            (&breaks("--queries q --target-label job=etcd"), 0, "its target has other labels"),
            (&breaks("--queries q --target-label job=etcd --strict"), 1, "not checked"),
            (
                "metrics breaks -f typo.yaml --payload etcd=all.prom --queries q --strict",
                1,
                "unknown-component",
            ),
            (
                "metrics breaks -f none.yaml --payload etcd=all.prom --queries q --strict",
                0,
                "affected: 0",
            ),
            (&breaks("--queries other.yaml"), 0, "other exporters"),
            (&breaks("--queries other.yaml --strict"), 1, "other exporters"),
            (
                "metrics breaks -f typo.yaml --payload etcd=all.prom --queries q",
                0,
                "unknown-component",
            ),
            (
                "metrics breaks -f typo.yaml --payload etcd=all.prom --queries q -o json",
                0,
                r#""warnings": ["#,
            ),
            (&breaks("--queries q --target-label etcd:job=web --target-label job=a"), 1, "Busy"),
            (&breaks("--queries q --target-label cvo:job=etcd"), 2, "give its --payload"),
            (&breaks("--queries q --target-label job"), 2, "NAME=VALUE"),
            ("metrics derive --queries q --payload etcd=all.prom", 0, "q/service.yaml"),
            ("check -f drop.yaml q/service.yaml", 0, "nothing to check: q/service.yaml"),
        ],
    );
}

#[test]
fn metrics_name_the_flags_for_a_list_and_for_a_guess() {
    let derive = "metrics derive --payload etcd=all.prom --queries odd.yaml";
    run(
        &[
            ("all.prom", "go_threads 9\n"),
            ("two.yaml", "etcd: [{action: drop, sourceLabels: [__name__], regex: go_.*}]\ncvo: []"),
            ("odd.yaml", "rules: [{alert: Busy, expr: 'go_threads >>> ('}]"),
        ],
        &[
            ("metrics explain -f two.yaml go_threads", 3, "use --list NAME"),
            ("metrics explain -f two.yaml go_threads --list etcd", 0, "dropped"),
            (derive, 3, "add --guess"),
            (&format!("{derive} --guess"), 0, "go_threads"),
        ],
    );
}

#[test]
fn wrapped_pools_are_previewed_and_checked() {
    let template = |image: &str, kind: &str| {
        format!(
            "kind: Template\nparameters: [{{name: IMAGE, value: {image}}}, {{name: N, value: '7'}}]\n\
             objects:\n- {{apiVersion: hypershift.openshift.io/v1beta1, kind: NodePool, \
             metadata: {{name: blue, namespace: lab}}, spec: {{clusterName: lab, \
             replicas: '${{{{N}}}}', release: {{image: '${{IMAGE}}'}}, platform: {{type: None}}, \
             management: {{upgradeType: {kind}}}}}}}"
        )
    };
    let old = template("one", "Replace");
    run(
        &[
            ("old.yaml", &old),
            ("new.yaml", &template("two", "Replace")),
            ("in-place.yaml", &template("two", "InPlace")),
            ("box.yaml", &old.replace("Template", "Box")),
        ],
        &[
            ("pool preview old.yaml new.yaml", 0, "rolls 7 nodes of lab/blue"),
            ("pool preview old.yaml in-place.yaml", 1, "refuses to change 7 nodes"),
            ("pool preview old.yaml box.yaml", 3, "this part of Box"),
            ("check -f old.yaml", 0, "tuning"),
            ("check -f box.yaml", 3, "this part of Box"),
        ],
    );
}

#[test]
fn metrics_work_for_any_job() {
    let rule = "{action: keep, source_labels: [job, instance, __name__], regex: 'node;a;node_.*'}";
    let inputs = "--queries q.yaml --payload node=all.prom";
    run(
        &[
            ("all.prom", "node_load1 1\ngo_threads 9\n"),
            ("r/jobs.yaml", &format!("[{{job_name: node, metric_relabel_configs: [{rule}]}}]")),
            ("r/config.alloy", "prometheus.relabel \"a\" {\n}\n"),
            ("q.yaml", "rules: [{alert: Busy, expr: node_load1 > 5}]"),
            ("any.yaml", "rules: [{alert: Any, expr: '{__name__=~\".+\"}'}]"),
        ],
        &[
            ("metrics filter -f r all.prom -", 0, "--target-label instance=VALUE"),
            ("metrics filter -f r all.prom - --target-label instance=a", 0, "node_load1{"),
            (
                "metrics explain -f r go_threads --target-label instance=a",
                0,
                "\"node;a;go_threads\" does not",
            ),
            ("metrics lint -f r --strict", 1, "Alloy"),
            ("metrics lint -f r/config.alloy", 3, "Alloy"),
            (&format!("metrics breaks -f r {inputs}"), 1, "drops by the label instance"),
            (
                &format!("metrics breaks -f r {inputs} --target-label node:instance=a"),
                0,
                "affected: 0",
            ),
            (&format!("metrics derive {inputs}"), 0, "metric_relabel_configs:\n"),
            (&format!("metrics derive {inputs} --rules-for monitor"), 0, "metricRelabelings:\n"),
            (&format!("metrics derive {inputs} --queries any.yaml"), 0, "can read any metric"),
        ],
    );
}

#[test]
fn metrics_take_sums_a_base_and_the_limits_of_a_job() {
    let payload = "# TYPE calls counter\ncalls{path=\"a\"} 1\ncalls{path=\"b\"} 2\ngo_threads 9\n";
    let no_path = "{action: labeldrop, regex: path}";
    let job = |limit, rules: &str| {
        format!("[{{job_name: j, sample_limit: {limit}, metric_relabel_configs: [{rules}]}}]")
    };
    let breaks =
        |flags| format!("metrics breaks --strict --queries q.yaml --payload j=all.prom {flags}");
    run(
        &[
            ("all.prom", payload),
            ("r.yaml", &format!("[{no_path}]")),
            ("old.yaml", &job(3, no_path)),
            (
                "new.yaml",
                &job(
                    3,
                    &format!(
                        "{no_path}, {{action: drop, source_labels: [__name__], regex: go_.*}}"
                    ),
                ),
            ),
            ("small.yaml", &job(2, "")),
            ("bare.yaml", "[{job_name: j}]"),
            ("q.yaml", "rules: [{alert: Busy, expr: 'sum(rate(calls[5m])) > 5'}]"),
        ],
        &[
            ("metrics lint -f r.yaml --payload all.prom --strict", 1, "with --sum calls"),
            (
                "metrics lint -f r.yaml --payload all.prom --strict --sum calls",
                0,
                "sums-need-proxy",
            ),
            ("metrics lint -f r.yaml --payload all.prom --sum go_.*", 1, "cannot-sum"),
            ("metrics lint -f r.yaml --sum (", 2, "write a regular expression"),
            ("metrics filter -f r.yaml all.prom - --sum x --sum calls", 0, "\ncalls 3\n"),
            ("metrics filter -f r.yaml all.prom out", 0, "families:\n         2  calls\n"),
            ("metrics filter -f r.yaml all.prom out -o json", 0, "largest_families"),
            ("metrics filter -f small.yaml all.prom out", 0, "sample_limit is 2"),
            (&breaks("-f old.yaml"), 1, "makes identical"),
            (&breaks("-f old.yaml --sum calls"), 0, "affected: 0"),
            (&breaks("-f new.yaml --base old.yaml"), 0, "affected: 0"),
            (&breaks("-f new.yaml --base bare.yaml"), 1, "makes identical"),
            (&breaks("-f new.yaml --base old.yaml --base-sum calls"), 1, "makes identical"),
            (&breaks("-f small.yaml"), 1, "raise the limit"),
            (&breaks("-f bare.yaml"), 0, "affected: 0"),
        ],
    );
}

#[test]
fn metrics_doubt_a_change_of_honor_labels_if_the_targets_are_unknown() {
    let job = |honor| {
        let rule = "{action: drop, source_labels: [exported_zone], regex: a}";
        format!(
            "[{{job_name: j, file_sd_configs: [], honor_labels: {honor}, metric_relabel_configs: [{rule}]}}]"
        )
    };
    let line = "metrics breaks --base old.yaml -f new.yaml --queries q.yaml --payload j=all.prom";
    run(
        &[
            ("all.prom", "m{zone=\"a\"} 1\n"),
            ("old.yaml", &job(true)),
            ("new.yaml", &job(false)),
            ("q.yaml", "rules: [{alert: A, expr: m}]"),
        ],
        &[(line, 1, "not decided: 1")],
    );
}

#[test]
fn metrics_explain_and_proxy_see_a_series_as_prometheus_does() {
    let rule = "{action: drop, source_labels: [instance, le], regex: 'a:1;3?'}";
    let job = format!(
        "[{{job_name: j, static_configs: [{{targets: ['a:1', 'b:1']}}], metric_relabel_configs: [{rule}]}}]"
    );
    // The missing file ends the command if the rules are accepted.
    let proxy = "metrics proxy -f job.yaml http://127.0.0.1:1/ --target-token-file missing";
    run(
        &[("job.yaml", &job), ("nameless.yaml", "[{action: labelkeep, regex: a}]")],
        &[
            ("metrics explain -f job.yaml h_bucket{le=\"3\"}", 0, "no rule drops"),
            ("metrics explain -f job.yaml h_bucket{le=\"3\"} --prometheus2", 0, ": dropped"),
            ("metrics explain -f job.yaml up", 0, "generates its own series up after"),
            ("metrics explain -f nameless.yaml m{a=\"1\"}", 0, "refuses the whole scrape"),
            (proxy, 2, "differ in the label instance"),
            (&format!("{proxy} --target-label instance=b:1"), 3, "--target-token-file"),
        ],
    );
}
