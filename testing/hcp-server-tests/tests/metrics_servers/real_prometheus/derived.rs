//! Every query gives the same result in a Prometheus with the derived set as in one without rules.
//!
//! `HCP_TEST_QUERIES` can name another folder with rules and dashboards. Samples have fixed times, so that both servers compute the
//! same rates. For the same reason, the test evaluates the recording rules itself, and lets the server scrape their results.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use hcp_core::input::Input;
use hcp_metrics::sets::{Component, SreConfig};
use hcp_metrics::usage::{Query, Scrape, Usage, UserKind};
use hcp_testkit::{Prometheus, PrometheusProgram};
use serde_json::{Value, json};

use super::fixture::{Exposition, Fixture};
use super::{bench, now, payload};

const JOBS: [(Component, &str, &str); 2] = [
    (Component::Etcd, "etcd", "etcd.prom.gz"),
    (Component::KubeApiServer, "apiserver", "kube-apiserver.prom.gz"),
];
/// The length of the longest chain of recording rules that gets results.
const DEPTH: usize = 4;

/// The values of a result, by their labels.
type Vector = BTreeMap<BTreeMap<String, String>, String>;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long: cargo xtask test --all"]
async fn real_prometheus_3_answers_the_same_with_the_derived_set() {
    let program = bench::program(3);
    let own = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/data/usage");
    let folder = std::env::var_os("HCP_TEST_QUERIES").unwrap_or_else(|| own.into());
    let usage = Usage::read(&Input::read([folder]).unwrap()).unwrap();
    let scrapes =
        JOBS.map(|(component, _, file)| Scrape::parse(component, &payload(file)).unwrap());
    let set = usage.smallest_set(&scrapes).unwrap();
    let config = SreConfig::parse(&set.config().unwrap()).unwrap();

    let time = now() - 60;
    let all = Server::start(&program, &SreConfig::unfiltered(), time).await.answer(&usage).await;
    let server = Server::start(&program, &config, time).await;
    let stored = server.query("{job=~\"etcd|apiserver\"}").await.len();
    assert_eq!(stored, set.components.iter().map(|set| set.kept).sum::<usize>());
    for ((query, all), kept) in usage.queries().iter().zip(&all).zip(server.answer(&usage).await) {
        assert_eq!(*all, kept, "{}", query.user);
    }
    let filled = all.iter().filter(|result| !result.is_empty()).count();
    println!("{set}{} queries have the same results; {filled} are not empty", all.len());
    assert!(filled >= 5);
}

struct Server {
    prometheus: Prometheus,
    fixture: Fixture,
    /// The time of the last samples and of all queries, in seconds.
    time: u64,
}

impl Server {
    async fn start(program: &PrometheusProgram, config: &SreConfig, time: u64) -> Self {
        let fixture = Fixture::start().await;
        let job = |name: &str, interval: &str, labels: Value| {
            let targets = [json!({ "targets": [fixture.address], "labels": labels })];
            json!({ "job_name": name, "metrics_path": format!("/{name}"), "scrape_interval": interval, "honor_labels": true, "static_configs": targets })
        };
        let mut jobs = vec![job("recorded", "1s", json!({}))];
        for (component, name, file) in JOBS {
            let rules = config.rules(component).iter();
            let mut job = job(name, "10s", json!({ "instance": name, "cluster": "c" }));
            job["metric_relabel_configs"] = rules.map(|rule| json!({ "action": rule.action, "source_labels": rule.source_labels, "regex": rule.regex })).collect();
            jobs.push(job);
            fixture.show(name, Exposition::Text(growing(&payload(file), time).into()));
        }
        let config = json!({ "scrape_configs": jobs }).to_string();
        let server = Self {
            prometheus: Prometheus::start(program, &config).await.expect("a server"),
            fixture,
            time,
        };
        for (_, name, _) in JOBS {
            server.wait_for(&format!("up{{job=\"{name}\"}} == 1")).await;
            server.fixture.show(name, Exposition::Text("".into()));
        }
        server
    }

    async fn wait_for(&self, query: &str) {
        let patience = Duration::from_secs(300);
        self.prometheus
            .wait_for(query, patience, |answer| !answer.is_empty())
            .await
            .expect("a scrape");
    }

    async fn answer(&self, usage: &Usage) -> Vec<Vector> {
        for round in 0..DEPTH {
            let mut page = String::new();
            for rule in
                usage.queries().iter().filter(|query| query.user.kind == UserKind::RecordingRule)
            {
                self.record(rule, &mut page).await;
            }
            self.fixture
                .show("recorded", Exposition::Text(format!("{page}test_round {round}\n").into()));
            self.wait_for(&format!("test_round == {round}")).await;
        }
        let mut results = Vec::new();
        for query in usage.queries() {
            results.push(self.query(&choose_all(query)).await);
        }
        results
    }

    async fn record(&self, rule: &Query, page: &mut String) {
        for (result, value) in self.query(&rule.text).await {
            // Empty labels keep those of the target away.
            let mut labels =
                BTreeMap::from(["job", "instance"].map(|name| (name.to_owned(), String::new())));
            labels.extend(result.into_iter().chain(rule.writes.clone()));
            let name = labels.remove("__name__").expect("a name");
            let labels: Vec<_> =
                labels.iter().map(|(name, value)| format!("{name}={value:?}")).collect();
            writeln!(page, "{name}{{{}}} {value} {}000", labels.join(","), self.time)
                .expect("memory");
        }
    }

    async fn query(&self, query: &str) -> Vector {
        let answer = self
            .prometheus
            .api("/api/v1/query", &[("query", query), ("time", &self.time.to_string())])
            .await;
        let answer: Value = answer.expect("a valid query");
        let rows = if answer["resultType"] == "scalar" {
            json!([{ "metric": {}, "value": answer["result"] }])
        } else {
            answer["result"].clone()
        };
        let row = |row: &Value| {
            let value: f64 = row["value"][1].as_str().expect("a value").parse().expect("a number");
            // The last digits of a sum depend on the order of the series.
            (
                serde_json::from_value(row["metric"].clone()).expect("labels"),
                format!("{value:.10e}"),
            )
        };
        rows.as_array().expect("a vector").iter().map(row).collect()
    }
}

/// Returns a payload in which each series grows from 0 to its value in the half minute before `time`.
fn growing(payload: &[u8], time: u64) -> String {
    let line = |line: &str| match line.rsplit_once(' ') {
        Some((series, _)) if !line.starts_with('#') => {
            format!("{series} 0 {}000\n{line} {time}000\n", time - 30)
        }
        _ => format!("{line}\n"),
    };
    String::from_utf8_lossy(payload).lines().map(line).collect()
}

/// Returns the query that Grafana sends if all values of its variables are chosen.
fn choose_all(query: &Query) -> String {
    let text = query.text.replace("$__rate_interval", "5m");
    let mut parts: Vec<_> = text.split('"').map(str::to_owned).collect();
    for at in (1..parts.len()).step_by(2) {
        let variable = parts[at].strip_prefix('$').filter(|_| query.writes.is_empty());
        if variable.is_some() && parts[at - 1].ends_with(['=', '~']) {
            parts[at - 1] = format!("{}=~", parts[at - 1].trim_end_matches(['=', '~']));
            ".*".clone_into(&mut parts[at]);
        }
    }
    parts.join("\"")
}
