//! Rules for an ordinary job are derived from a real Prometheus, and pasted into its configuration.

use std::time::Duration;

use hcp_testkit::{Prometheus, PrometheusProgram};

use crate::{ends, hcpctl};

const PATIENCE: Duration = Duration::from_secs(300);

#[tokio::test(flavor = "multi_thread")]
async fn the_derived_rules_of_a_job_keep_its_alert() {
    let program = PrometheusProgram::find(2).unwrap();
    let exporter = Prometheus::start(&program, "{}").await.unwrap();
    let alerts = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&alerts, "groups: [{name: a, rules: [{alert: A, expr: go_threads > 0}]}]")
        .unwrap();
    let start = async |rules: &str| {
        let config = [
            "global: {scrape_interval: 2s, evaluation_interval: 1s}",
            &format!("rule_files: [{}]", alerts.path().display()),
            "scrape_configs:\n- job_name: own",
            &format!(
                "  static_configs: [{{targets: ['{}']}}]",
                exporter.url().replace("http://", "")
            ),
            &rules.replace('\n', "\n  "),
        ];
        let server = Prometheus::start(&program, &config.join("\n")).await.unwrap();
        server.wait_for("ALERTS", PATIENCE, |firing| firing.len() == 1).await.unwrap();
        server
    };
    let before = start("").await;
    let derive = |job| hcpctl(&format!("metrics derive --prometheus {} --job {job}", before.url()));
    assert!(ends(&mut derive("other"), 3).1.contains("[\"own\"]"));
    let (rules, notes) = ends(&mut derive("own"), 0);
    assert!(notes.contains("own: keeps 1 of") && notes.contains("no dashboard"), "{notes}");
    let kept = "scrape_samples_post_metric_relabeling == 1";
    start(&rules).await.wait_for(kept, PATIENCE, |found| found.len() == 1).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_derived_rules_of_a_federation_keep_the_series_of_other_jobs() {
    let program = PrometheusProgram::find(2).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let start = async |name: &str, rules: &str, jobs: &str| {
        let file = directory.path().join(name);
        std::fs::write(&file, format!("groups: [{{name: a, rules: [{rules}]}}]")).unwrap();
        let global = "global: {scrape_interval: 2s, evaluation_interval: 1s}";
        let config = format!("{global}\nrule_files: [{}]\n{jobs}", file.display());
        Prometheus::start(&program, &config).await.unwrap()
    };
    let recorded = "{record: lag, expr: '1', labels: {job: kafka}}, {record: unused, expr: '1'}";
    let source = start("source", recorded, "").await;
    let federate = async |rules: &str| {
        let job = format!(
            "job_name: all\nhonor_labels: true\nmetrics_path: /federate\n\
             params: {{'match[]': [lag, unused]}}\nstatic_configs: [{{targets: ['{}']}}]\n{rules}",
            source.url().replace("http://", "")
        );
        let jobs = format!("scrape_configs:\n- {}", job.replace('\n', "\n  "));
        let server = start("alerts", r#"{alert: A, expr: 'lag{job="kafka"}'}"#, &jobs).await;
        let scraped = "scrape_samples_scraped == 2";
        server.wait_for(scraped, PATIENCE, |found| found.len() == 1).await.unwrap();
        server
    };
    let before = federate("").await;
    let line = format!("metrics derive --prometheus {} --job all", before.url());
    let after = federate(&ends(&mut hcpctl(&line), 0).0).await;
    assert_eq!(after.query("lag").await.unwrap().len(), 1);
    assert_eq!(after.query("unused").await.unwrap().len(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn prometheus_counts_the_series_of_a_job_without_its_own_records() {
    let program = PrometheusProgram::find(2).unwrap();
    let directory = tempfile::tempdir().unwrap();
    let start = async |name: &str, rules: &[&str], jobs: &str| {
        let file = directory.path().join(name);
        let groups = format!("groups: [{{name: a, rules: [{}]}}]", rules.join(", "));
        std::fs::write(&file, groups).unwrap();
        let global = "global: {scrape_interval: 2s, evaluation_interval: 1s}";
        let config = format!("{global}\nrule_files: [{}]\n{jobs}", file.display());
        Prometheus::start(&program, &config).await.unwrap()
    };
    let exposed = [
        "{record: 'vllm:calls', expr: '1', labels: {code: '200', path: a}}",
        "{record: 'vllm:calls', expr: '1', labels: {code: '500', path: a}}",
        "{record: 'vllm:calls', expr: '1', labels: {code: '500', path: b}}",
        "{record: 'vllm:unused', expr: '1'}",
    ];
    let exporter = start("exporter", &exposed, "").await;
    let jobs = format!(
        "scrape_configs: [{{job_name: llm, metrics_path: /federate, \
         params: {{'match[]': ['vllm:calls', 'vllm:unused']}}, static_configs: [{{targets: ['{}']}}]}}]",
        exporter.url().replace("http://", "")
    );
    let recorded = r#"{record: 'job:errors', expr: 'sum by (job) (vllm:calls{code="500"})'}"#;
    let server = start("server", &[recorded], &jobs).await;
    let is_ready = "scrape_samples_scraped == 4 and on (job) job:errors";
    server.wait_for(is_ready, PATIENCE, |found| found.len() == 1).await.unwrap();
    let line = format!("metrics derive --prometheus {} --job llm", server.url());
    let (_, notes) = ends(&mut hcpctl(&line), 0);
    assert!(notes.contains("keeps 2 of 4 series") && notes.contains("vllm:unused"), "{notes}");
}
