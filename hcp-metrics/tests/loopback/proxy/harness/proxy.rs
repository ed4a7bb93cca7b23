//! The proxy under test.

use std::net::SocketAddr;
use std::time::Duration;

use hcp_metrics::proxy::{
    Endpoint, Limits, ProxyConfig, ProxyMetrics, ProxyService, ServerTls, Target, serve,
};
use hcp_metrics::relabel::Rules;
use prometheus_client::encoding::text::encode;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

/// The proxy under test. It stops when it is dropped.
pub(crate) struct Proxy {
    pub(crate) address: SocketAddr,
    pub(crate) service: ProxyService,
    pub(crate) shutdown: CancellationToken,
    registry: Registry,
    running: JoinSet<()>,
}

/// A timeout that no test reaches, even on a busy machine.
pub(crate) const LONG: Duration = Duration::from_secs(60 * 60);

/// Returns the default limits, but with timeouts that cannot come before the result of a test.
pub(crate) fn patient_limits() -> Limits {
    let mut limits = Limits::default();
    limits.timeout = LONG;
    limits.request_timeout = LONG;
    limits
}

/// Returns a configuration with [`patient_limits`], and without endpoints.
pub(crate) fn patient_config() -> ProxyConfig {
    ProxyConfig::default().with_limits(patient_limits())
}

/// Returns a configuration with one endpoint, which has one target.
pub(crate) fn endpoint(target: Target, rules: Rules) -> ProxyConfig {
    patient_config().with_endpoint("c", Endpoint::new([target], rules))
}

impl Proxy {
    pub(crate) async fn start(config: ProxyConfig) -> Self {
        Self::listen(config, None).await
    }

    pub(crate) async fn with_tls(config: ProxyConfig, tls: ServerTls) -> Self {
        Self::listen(config, Some(tls)).await
    }

    async fn listen(config: ProxyConfig, tls: Option<ServerTls>) -> Self {
        let mut registry = Registry::with_prefix("hcp_metrics_proxy");
        let metrics = ProxyMetrics::register(&mut registry);
        let service = ProxyService::new(config, metrics).expect("a configuration that is right");
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("an address");
        let (shutdown, mut running) = (CancellationToken::new(), JoinSet::new());
        running.spawn(serve(listener, service.clone(), tls, shutdown.clone()));
        Self { address, service, shutdown, registry, running }
    }

    /// Returns the proxy's own series.
    pub(crate) fn metrics(&self) -> String {
        let mut text = String::new();
        encode(&mut text, &self.registry).expect("memory");
        text
    }

    /// Returns the value of one of the proxy's own series, or 0 if it does not exist yet. `series` includes the labels.
    pub(crate) fn metric(&self, series: &str) -> u64 {
        let text = self.metrics();
        let value = text.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
        value.map_or(0, |value| value.parse().expect("a whole number"))
    }

    /// Returns the kinds of all failures that the proxy has counted.
    pub(crate) fn failures(&self) -> Vec<String> {
        let metrics = self.metrics();
        let lines = metrics.lines().filter(|line| line.contains("scrape_errors_total{"));
        let kind = |line: &str| Some(line.split_once("kind=\"")?.1.split_once('"')?.0.to_owned());
        lines.filter(|line| !line.ends_with(" 0")).filter_map(kind).collect()
    }

    /// Waits until the proxy has stopped by itself.
    pub(crate) async fn ended(&mut self) {
        self.running.join_next().await.expect("it runs").expect("no panic");
    }
}
