//! Jobs whose rules a proxy applies, with sums.

use std::fmt::Write as _;
use std::net::SocketAddr;

use fastrand::Rng;
use hcp_metrics::LabelCompat;
use hcp_metrics::exposition::Sums;
use hcp_metrics::proxy::{Endpoint, Limits, ProxyConfig, Target};
use hcp_metrics::relabel::{Rule, Rules};
use serde_json::{Value, json};

use super::generated_job::{GeneratedJob, pick};

/// `@` stands for the matcher of the case. `<…>` stands for the increase of a selector.
const QUERIES: [&str; 18] = [
    "sum(<app_calls_total{@}>)",
    "sum by (code) (<app_calls_total{@}>)",
    "sum by (instance) (<app_calls_total{@,code=~'5..'}>)",
    "sum by (path) (<app_calls_total{@}>)",
    "sum(<app_calls_total{@,path!='/b'}>)",
    "sum without (path) (<app_calls_total{@}>)",
    "sum without (code) (<app_calls_total{@}>)",
    "avg(<app_calls_total{@}>)",
    "count(<app_calls_total{@}>)",
    "max(<app_calls_total{@}>)",
    "sum(topk(1, <app_calls_total{@}>))",
    "<app_calls_total{@}>",
    "sum(app_calls_total{@})",
    "histogram_quantile(0.5, sum by (le) (<app_seconds_bucket{@}>))",
    "sum(<app_seconds_sum{@}>) / sum(<app_seconds_count{@}>)",
    "avg(<app_seconds_sum{@}> / <app_seconds_count{@}>)",
    "sum(app_load{@})",
    "up{@}",
];

/// Returns the payload after so many steps of growth. Only a payload with `errors` has the code 500.
pub(super) fn payload(steps: u32, errors: bool) -> String {
    let mut text = "# TYPE app_calls_total counter\n".to_owned();
    let calls =
        [(200, "/a", 11), (200, "/b", 13), (404, "/a", 17), (500, "/a", 19), (500, "/b", 23)];
    for (code, path, growth) in calls.into_iter().filter(|(code, ..)| errors || *code < 500) {
        let value = growth * (100 + steps);
        writeln!(text, "app_calls_total{{code=\"{code}\",path=\"{path}\"}} {value}")
            .expect("memory");
    }
    text += "# TYPE app_seconds histogram\n";
    for (path, growth) in [("/a", [2, 9, 10, 29]), ("/b", [7, 8, 12, 31])] {
        let [low, middle, all, sum] = growth.map(|growth| growth * (100 + steps));
        for (le, value) in [("0.5", low), ("2.5", middle), ("+Inf", all)] {
            writeln!(text, "app_seconds_bucket{{path=\"{path}\",le=\"{le}\"}} {value}")
                .expect("memory");
        }
        writeln!(text, "app_seconds_sum{{path=\"{path}\"}} {sum}").expect("memory");
        writeln!(text, "app_seconds_count{{path=\"{path}\"}} {all}").expect("memory");
    }
    text + "# TYPE app_load gauge\napp_load{path=\"/a\"} 3\napp_load{path=\"/b\"} 5\n"
}

pub(super) fn job(seed: u64, address: SocketAddr) -> GeneratedJob {
    let mut rng = Rng::with_seed(seed);
    let name = format!("s{seed}");
    let group =
        |host| json!({ "targets": [address], "labels": { "instance": host, "case": name } });
    let plain = json!({ "job_name": name, "metrics_path": "/counters", "static_configs": (["a", "b"].map(group)) });
    let replace = |source, regex, target, replacement| json!({ "source_labels": [source], "regex": regex, "target_label": target, "replacement": replacement });
    let rules = [
        json!({ "action": "labeldrop", "regex": "path" }),
        json!({ "action": "labeldrop", "regex": "path" }),
        json!({ "action": "labeldrop", "regex": "code" }),
        json!({ "action": "drop", "source_labels": ["code"], "regex": "404" }),
        replace("__name__", "app_calls_total", "path", ""),
        replace("__name__", "app_seconds_.*", "path", ""),
        replace("code", "[45]..", "code", "error"),
    ];
    let mut with_rules = plain.clone();
    with_rules["metric_relabel_configs"] =
        (0..rng.usize(1..=2)).map(|_| rules[rng.usize(..rules.len())].clone()).collect();
    let query = |_| pick(&mut rng, &QUERIES).replace('@', &format!("case='{name}'"));
    let queries = (0..4).map(query).collect();
    let sums = pick(&mut rng, &["app_calls", "app_seconds", "app_calls|app_seconds", "app_.*"]);
    GeneratedJob { sums: Some(sums), queries, with_rules, ..GeneratedJob::plain(name, plain) }
}

/// Returns a proxy with the rules and the sums of each job.
pub(super) fn proxy(jobs: &[&GeneratedJob], address: SocketAddr) -> ProxyConfig {
    let mut limits = Limits::default();
    limits.concurrent_scrapes = usize::MAX;
    limits.connections = 10_000;
    let mut config = ProxyConfig::default().with_limits(limits);
    for job in jobs {
        let Some(sums) = job.sums else { continue };
        let rules = Rule::list_from_json(&job.with_rules["metric_relabel_configs"].to_string());
        let rules = Rules::compile(&rules.expect("rules")).expect("valid rules");
        let target = Target::new(&format!("http://{address}/counters")).expect("a URL");
        let endpoint = Endpoint::new([target], rules).with_compat(LabelCompat::Raw);
        config =
            config.with_endpoint(&job.name, endpoint.with_sums(Sums::of(sums).expect("a regex")));
    }
    config
}

/// Returns the job with which Prometheus scrapes the proxy.
pub(super) fn through_proxy(job: &GeneratedJob, proxy: SocketAddr) -> Value {
    let mut scrape = job.plain.clone();
    scrape["metrics_path"] = format!("/metrics/{}", job.name).into();
    for group in scrape["static_configs"].as_array_mut().expect("groups") {
        group["targets"] = json!([proxy]);
    }
    scrape
}

/// Writes each `<…>` as `increase`, for `breaks`.
pub(super) fn with_increase(query: &str) -> String {
    expand(query, |selector| format!("increase({selector}[1h])"))
}

/// Writes each `<…>` as the same increase without extrapolation, which differs between servers.
pub(super) fn with_difference(query: &str) -> String {
    expand(query, |selector| format!("({selector} - min_over_time({selector}[1h]))"))
}

fn expand(query: &str, write: impl Fn(&str) -> String) -> String {
    let mut parts = query.split('<');
    let mut text = parts.next().unwrap_or_default().to_owned();
    for (selector, rest) in parts.filter_map(|part| part.split_once('>')) {
        text.extend([&write(selector), rest]);
    }
    text
}
