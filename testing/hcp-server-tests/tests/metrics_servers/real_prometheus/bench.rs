//! A Prometheus server that scrapes each exposition in two ways: directly with its own rules, and through our proxy with the same
//! rules.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use hcp_metrics::LabelCompat;
use hcp_metrics::proxy::{
    Endpoint, Limits, ProxyConfig, ProxyMetrics, ProxyService, Target, serve,
};
use hcp_metrics::relabel::{Rule, Rules};
use hcp_testkit::{Prometheus, PrometheusProgram, PrometheusSample, PrometheusSeries};
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::real_prometheus::fixture::{Exposition, Fixture};

/// The time limit for each step. A scrape that exceeds its timeout is repeated.
const PATIENCE: Duration = Duration::from_secs(300);

/// The series that Prometheus adds to every scrape.
const OF_THE_SCRAPE: &str = "up|scrape_duration_seconds|scrape_samples_scraped|\
    scrape_samples_post_metric_relabeling|scrape_series_added";

/// The labels that differ because the two jobs do.
const OF_THE_JOB: [&str; 2] = ["job", "instance"];

/// An exposition, and the settings of its two jobs.
pub(crate) struct Page {
    pub(crate) name: &'static str,
    /// The rules in Prometheus' spelling.
    pub(crate) rules: &'static str,
    /// The scrape interval in seconds, which is also the timeout.
    pub(crate) interval: u32,
    pub(crate) exposition: Exposition,
}

/// The way in which the samples reach Prometheus.
#[derive(Clone, Copy)]
pub(crate) enum Way {
    Direct,
    Proxied,
}

/// Samples by the labels of their series, without the labels of the job.
pub(crate) type Series = BTreeMap<BTreeMap<String, String>, Vec<PrometheusSample>>;

pub(crate) struct Bench {
    pub(crate) fixture: Fixture,
    prometheus: Prometheus,
    _proxy: JoinSet<()>,
}

pub(crate) fn program(major: u32) -> PrometheusProgram {
    PrometheusProgram::find(major).expect("Prometheus, from `cargo xtask assets`")
}

impl Way {
    const BOTH: [Self; 2] = [Self::Direct, Self::Proxied];

    pub(crate) fn job(self, page: &str) -> String {
        match self {
            Self::Direct => format!("{page}-direct"),
            Self::Proxied => format!("{page}-proxied"),
        }
    }
}

impl Bench {
    pub(crate) async fn start(
        program: &PrometheusProgram,
        compat: LabelCompat,
        pages: &[Page],
    ) -> Self {
        let fixture = Fixture::start().await;
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let (direct, proxied) = (fixture.address, listener.local_addr().expect("an address"));
        // Only the timeout of Prometheus ends a scrape, as in the direct way.
        let mut limits = Limits::default();
        limits.timeout = PATIENCE;
        let mut config = ProxyConfig::default().with_limits(limits);
        let mut text = "scrape_configs:\n".to_owned();
        for page in pages {
            let rules = Rule::list_from_yaml(page.rules).expect("rules that can be read");
            let rules = Rules::compile(&rules).expect("rules that compile");
            let url = format!("http://{direct}/{}", page.name);
            let mut endpoint = Endpoint::new([Target::new(&url).expect("a URL")], rules);
            if let Exposition::Protobuf { classic, .. } = page.exposition {
                endpoint = endpoint.with_always_scrape_classic_histograms(classic);
            }
            config = config.with_endpoint(page.name, endpoint.with_compat(compat));
            fixture.show(page.name, page.exposition.clone());
            text += &job(page, Way::Direct, &direct.to_string());
            text += &job(page, Way::Proxied, &proxied.to_string());
        }
        let service = ProxyService::new(config, ProxyMetrics::default()).expect("valid");
        let mut proxy = JoinSet::new();
        proxy.spawn(serve(listener, service, None, CancellationToken::new()));
        let prometheus = Prometheus::start(program, &text).await.expect("a server that starts");
        Self { fixture, prometheus, _proxy: proxy }
    }

    /// Uses a Prometheus with jobs of its own, whose targets `server` serves.
    pub(crate) async fn beside(
        prometheus: Prometheus,
        server: impl Future<Output = ()> + Send + 'static,
    ) -> Self {
        Self { fixture: Fixture::start().await, prometheus, _proxy: JoinSet::from_iter([server]) }
    }

    /// Waits until both jobs of the page have ended a scrape: successfully if `well` is `true`, or else with an error.
    pub(crate) async fn wait_scraped(&self, page: &str, well: bool) {
        let up = if well { "1" } else { "0" };
        for way in Way::BOTH {
            let expression = format!("up{{job=\"{}\"}}", way.job(page));
            let is_it = |answer: &[PrometheusSeries]| {
                answer.iter().any(|series| series.samples.iter().any(|(_, value)| value == up))
            };
            let scraped = self.prometheus.wait_for(&expression, PATIENCE, is_it).await;
            assert!(scraped.is_ok(), "{scraped:?}; {:#?}", self.last_errors().await);
        }
    }

    /// Returns the error of the last scrape of each job.
    async fn last_errors(&self) -> BTreeMap<String, String> {
        let answer = self.prometheus.api("/api/v1/targets", &[("state", "active")]).await;
        let answer: Value = answer.expect("an answer");
        let targets = answer["activeTargets"].as_array().into_iter().flatten();
        let row = |one: &Value| (one["scrapePool"].to_string(), one["lastError"].to_string());
        targets.map(row).collect()
    }

    /// Waits until a successful scrape of each job lacks the series of this name.
    pub(crate) async fn wait_stale(&self, page: &str, name: &str) {
        for way in Way::BOTH {
            let job = format!("{{job=\"{}\"}}", way.job(page));
            let expression = format!("up{job} == 1 unless on (job) {name}{job}");
            let is_stale = |answer: &[PrometheusSeries]| !answer.is_empty();
            self.prometheus.wait_for(&expression, PATIENCE, is_stale).await.expect("stale");
        }
    }

    /// Returns a modifier that evaluates a selector at the last successful scrape, or no text if no scrape has succeeded.
    ///
    /// On a busy machine, any scrape can exceed its timeout. Prometheus then marks all series of the job as stale.
    async fn at_last_success(&self, page: &str, way: Way) -> String {
        let expression = format!("up{{job=\"{}\"}}[1h]", way.job(page));
        let answer = self.prometheus.query(&expression).await.expect("an answer");
        let last = answer.iter().flat_map(|up| &up.samples).rfind(|(_, value)| value == "1");
        last.map(|(time, _)| format!(" @ {time}")).unwrap_or_default()
    }

    /// Returns the value of a series that Prometheus has added to the last successful scrape.
    pub(crate) async fn of_scrape(&self, page: &str, way: Way, name: &str) -> String {
        let at = self.at_last_success(page, way).await;
        let expression = format!("{name}{{job=\"{}\"}}{at}", way.job(page));
        let answer = self.prometheus.query(&expression).await.expect("an answer");
        assert_eq!(answer.len(), 1, "{expression}: {answer:?}");
        answer[0].samples[0].1.clone()
    }

    /// Returns all series of the last successful scrape. Their times are those of the query, and therefore set to 0.
    pub(crate) async fn now(&self, page: &str, way: Way) -> Series {
        let at = self.at_last_success(page, way).await;
        let mut series = self.select(page, way, &format!("}}{at}")).await;
        for samples in series.values_mut() {
            for (time, _) in samples {
                *time = 0.0;
            }
        }
        series
    }

    /// Returns all samples of the last hour, as they are stored, for series with their own timestamps.
    pub(crate) async fn timed(&self, page: &str, way: Way) -> Series {
        self.select(page, way, ",at!=\"\"}[1h]").await
    }

    async fn select(&self, page: &str, way: Way, rest: &str) -> Series {
        let job = way.job(page);
        let expression = format!("{{job=\"{job}\",__name__!~\"{OF_THE_SCRAPE}\"{rest}");
        let answer = self.prometheus.query(&expression).await.expect("an answer");
        let mut all = Series::new();
        for PrometheusSeries { mut labels, samples, .. } in answer {
            labels.retain(|label, _| !OF_THE_JOB.contains(&label.as_str()));
            assert!(all.insert(labels, samples).is_none(), "{page}: the same series twice");
        }
        all
    }

    /// Returns the exemplars of the last hour, sorted by series, without the labels of the job.
    pub(crate) async fn exemplars(&self, page: &str, way: Way, now: u64) -> Vec<Value> {
        let query = format!("{{job=\"{}\"}}", way.job(page));
        let (start, end) = ((now - 3600).to_string(), (now + 3600).to_string());
        let parameters = [("query", query.as_str()), ("start", &start), ("end", &end)];
        let answer = self.prometheus.api("/api/v1/query_exemplars", &parameters).await;
        let mut all: Vec<Value> = answer.expect("an answer");
        for one in &mut all {
            let labels = one["seriesLabels"].as_object_mut().expect("labels");
            labels.retain(|label, _| !OF_THE_JOB.contains(&label.as_str()));
        }
        all.sort_by_key(|one| one["seriesLabels"].to_string());
        all
    }

    /// Returns the type, help and unit of each family.
    pub(crate) async fn metadata(&self, page: &str, way: Way) -> BTreeMap<String, [String; 3]> {
        let target = format!("{{job=\"{}\"}}", way.job(page));
        let parameters = [("match_target", target.as_str())];
        let answer = self.prometheus.api("/api/v1/targets/metadata", &parameters).await;
        let all: Vec<Value> = answer.expect("an answer");
        let text = |value: &Value| value.as_str().expect("text").to_owned();
        let row = |one: &Value| {
            (text(&one["metric"]), [text(&one["type"]), text(&one["help"]), text(&one["unit"])])
        };
        all.iter().map(row).collect()
    }
}

/// Returns a job for `prometheus.yml`.
fn job(page: &Page, way: Way, address: &str) -> String {
    let Page { name, interval, .. } = page;
    let (job, path) = (
        way.job(name),
        match way {
            Way::Direct => format!("/{name}"),
            Way::Proxied => format!("/metrics/{name}"),
        },
    );
    let mut text = format!(
        "- job_name: {job}\n  metrics_path: {path}\n  scrape_interval: {interval}s\n  \
         scrape_timeout: {interval}s\n  static_configs: [{{targets: ['{address}']}}]\n"
    );
    if let Exposition::Protobuf { classic, .. } = page.exposition {
        text += "  scrape_native_histograms: true\n";
        writeln!(text, "  always_scrape_classic_histograms: {classic}").expect("memory");
    }
    if matches!(way, Way::Direct) {
        text += "  metric_relabel_configs:\n";
        for line in page.rules.lines() {
            writeln!(text, "  {line}").expect("memory");
        }
    }
    text
}
