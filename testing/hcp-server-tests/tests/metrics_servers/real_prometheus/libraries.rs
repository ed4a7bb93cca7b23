//! [`FilterLayer`] in front of the output of four metrics libraries, in each of their formats, with common rules.

use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;

use axum::Router;
use axum::routing::get;
use hcp_metrics::LabelCompat;
use hcp_metrics::exposition::FilterOptions;
use hcp_metrics::layer::FilterLayer;
use hcp_metrics::relabel::{Rule, Rules};
use hcp_testkit::Prometheus;
use http::header::CONTENT_TYPE;
use tokio::net::TcpListener;

use super::bench::{self, Bench, Way};
use crate::PROTOBUF;

const TEXT: &str = "text/plain; version=0.0.4";
/// The file, its content type, and whether it has native histograms.
const PAYLOADS: [(&str, &str, bool); 8] = [
    ("prometheus.text", TEXT, false),
    ("prometheus.protobuf", PROTOBUF, false),
    ("prometheus-client.openmetrics", "application/openmetrics-text; version=1.0.0", false),
    ("prometheus-client.protobuf", PROTOBUF, true),
    ("metrics.text", TEXT, false),
    ("metrics.protobuf", PROTOBUF, true),
    ("opentelemetry.text", TEXT, false),
    ("opentelemetry.protobuf", PROTOBUF, false),
];

/// No rule removes all native histograms.
const RULES: [&str; 12] = [
    "[{action: drop, source_labels: [__name__], regex: '.*_bucket'}]",
    "[{action: drop, source_labels: [__name__], regex: '.*_sum'}]",
    "[{action: keep, source_labels: [__name__], regex: '.*_count|native_seconds'}]",
    "[{action: drop, source_labels: [path], regex: /debug}]",
    r"[{action: drop, source_labels: [le], regex: '1|10\.0'}]",
    r"[{action: drop, source_labels: [le, quantile], regex: '\+Inf;|;0\.5|;1\.0'}]",
    "[{action: labeldrop, regex: pod|otel_.*}]",
    "[{action: labelmap, regex: '(p.*)', replacement: 'http_$1'}]",
    "[{source_labels: [__name__], target_label: __name__, replacement: 'app_$1'}]",
    "[{source_labels: [__name__], target_label: __name__, replacement: '${1}_old'}]",
    "[{action: hashmod, source_labels: [path, le], modulus: 3, target_label: shard}]",
    "[{action: uppercase, source_labels: [path], target_label: path}]",
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: cargo xtask test --all"]
async fn real_prometheus_stores_the_same_series_of_four_libraries() {
    let payloads = tempfile::tempdir().unwrap();
    export(payloads.path());
    let mut differences = String::new();
    // Prometheus 2.42 cannot store both forms of a histogram.
    for (major, compat, classic) in [
        (2, LabelCompat::Raw, false),
        (3, LabelCompat::Prometheus3, false),
        (3, LabelCompat::Prometheus3, true),
    ] {
        let mut options = FilterOptions::default().with_compat(compat);
        options.always_scrape_classic_histograms = classic;
        let program = bench::program(major);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (mut routes, mut cases) = (Router::new(), Vec::new());
        let mut config = "global: {scrape_interval: 5s}\nscrape_configs:\n".to_owned();
        let native = if major == 3 {
            format!(", scrape_native_histograms: true, always_scrape_classic_histograms: {classic}")
        } else {
            String::new()
        };
        for (file, content_type, has_native) in PAYLOADS {
            let body = std::fs::read(payloads.path().join(file)).unwrap();
            let handler = get(([(CONTENT_TYPE, content_type)], body));
            for (number, rules) in RULES.into_iter().enumerate() {
                let page = format!("{file}-{number}");
                let compiled = Rules::compile(&Rule::list_from_yaml(rules).unwrap()).unwrap();
                let layer = FilterLayer::new(compiled)
                    .with_path(Way::Proxied.job(&page))
                    .with_options(options.clone());
                for (job, rules) in
                    [(Way::Direct.job(&page), rules), (Way::Proxied.job(&page), "[]")]
                {
                    routes = routes.route(&format!("/{job}"), handler.clone().layer(layer.clone()));
                    writeln!(config, "- {{job_name: {job}, metrics_path: /{job}, metric_relabel_configs: {rules}, static_configs: [{{targets: ['{address}']}}]{native}}}").unwrap();
                }
                cases.push((page, rules, has_native));
            }
        }
        let features = if major == 2 { &["native-histograms"][..] } else { &[] };
        let prometheus =
            Prometheus::start_with_features(&program, &config, features).await.unwrap();
        let bench =
            Bench::beside(prometheus, async { axum::serve(listener, routes).await.unwrap() }).await;
        for (page, rules, has_native) in &cases {
            bench.wait_scraped(page, true).await;
            let (own, ours) =
                (bench.now(page, Way::Direct).await, bench.now(page, Way::Proxied).await);
            assert!(!own.is_empty(), "{major}: {page}");
            assert_eq!(
                own.values().any(|samples| samples[0].1.starts_with('{')),
                *has_native,
                "{major}: {page}"
            );
            for (side, one, other) in [("lacks", &own, &ours), ("adds", &ours, &own)] {
                if let Some(series) =
                    one.iter().find(|(labels, samples)| other.get(*labels) != Some(samples))
                {
                    writeln!(
                        differences,
                        "Prometheus {major}{native}, {page}, {rules}: the layer {side} {series:?}"
                    )
                    .unwrap();
                }
            }
        }
        println!("Prometheus {major}: {} cases compared", cases.len());
    }
    assert!(differences.is_empty(), "{differences}");
}

/// Compiles and runs `tests/exporters`.
fn export(directory: &Path) {
    let status = Command::new(env!("CARGO"))
        .args(["run", "--quiet", "--locked", "--manifest-path"])
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/../../hcp-metrics/tests/exporters/Cargo.toml"))
        .args(["--target-dir", concat!(env!("CARGO_TARGET_TMPDIR"), "/exporters")])
        .current_dir(directory)
        .status();
    assert!(status.expect("cargo starts").success());
}
