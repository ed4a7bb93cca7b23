//! The proxy of `hcp-metrics`, whose configuration can change while it serves.
//!
//! `with_metrics_proxy` gets its targets from the host. A [`FleetProxy`] finds them itself.

mod fleet;
mod rules;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hcp_metrics::proxy::{ProxyConfig, ProxyMetrics, ProxyService, serve};
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

pub(crate) use self::fleet::FleetProxy;
use super::watch::REQUEST_TIMEOUT;
use crate::readers::Error;
use crate::runtime::Runtime;

/// The time after which the configuration is read again.
const REREAD: Duration = Duration::from_secs(30);

impl Runtime {
    pub(crate) fn proxy_metrics(&mut self) -> ProxyMetrics {
        let register =
            || ProxyMetrics::register(self.registry.sub_registry_with_prefix("metrics_proxy"));
        self.proxy_metrics.get_or_insert_with(register).clone()
    }

    /// Serves metrics at `address`, without those that your rules drop, as [`ProxyService`] does.
    ///
    /// `configure` returns the configuration, for example from a file. It is called every 30 seconds, so the rules and the targets can
    /// change at any time. If it fails, the last configuration stays in use, and the status page names the reason.
    ///
    /// ```no_run
    /// use hcp::metrics::proxy::{Endpoint, ProxyConfig, Target};
    /// use hcp::metrics::relabel::{Rule, Rules};
    /// use hcp::runtime::Runtime;
    ///
    /// async fn configure() -> Result<ProxyConfig, Box<dyn std::error::Error + Send + Sync>> {
    ///     let rules = Rule::list_from_yaml(&std::fs::read_to_string("/etc/hcp/rules.yaml")?)?;
    ///     let target = Target::new("http://127.0.0.1:2381/metrics")?;
    ///     let endpoint = Endpoint::new([target], Rules::compile(&rules)?);
    ///     Ok(ProxyConfig::default().with_endpoint("etcd", endpoint))
    /// }
    ///
    /// # fn example(client: hcp::kube::Client) -> Result<Runtime, std::net::AddrParseError> {
    /// // Prometheus scrapes http://…:9090/metrics/etcd.
    /// Ok(Runtime::new(client).with_metrics_proxy("0.0.0.0:9090".parse()?, configure))
    /// # }
    /// ```
    #[must_use]
    pub fn with_metrics_proxy<F, E>(
        mut self,
        address: SocketAddr,
        configure: impl Fn() -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<ProxyConfig, E>> + Send + 'static,
        E: Into<Error>,
    {
        let metrics = self.proxy_metrics();
        // An empty configuration has no mistakes.
        let Ok(service) = ProxyService::new(ProxyConfig::default(), metrics) else { return self };
        let (serving, configure) = (service.clone(), Arc::new(configure));
        let proxy = move |stop| {
            let service = serving.clone();
            async move {
                serve(TcpListener::bind(address).await?, service, None, stop).await;
                Ok::<_, std::io::Error>(())
            }
        };
        self.with_task("metrics proxy", proxy).with_task("metrics proxy rules", move |stop| {
            let (service, configure) = (service.clone(), Arc::clone(&configure));
            async move {
                let reading = async {
                    loop {
                        let config = timeout(REQUEST_TIMEOUT, configure()).await;
                        let config = config.map_err(|_| {
                            "reading them has timed out, and will be retried; the previous \
                                rules stay in use"
                        })?;
                        service.set_config(config.map_err(Into::into)?)?;
                        sleep(REREAD).await;
                    }
                };
                stop.run_until_cancelled(reading).await.unwrap_or(Ok::<_, Error>(()))
            }
        })
    }
}
