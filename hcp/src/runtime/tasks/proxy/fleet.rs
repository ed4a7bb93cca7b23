//! The proxy for all control planes. One task listens, and another keeps its settings fresh.
//!
//! If a setting cannot be read again, the proxy keeps its last value, and the status page shows the error.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{FutureExt as _, StreamExt as _, stream};
use hcp_core::api::HostedCluster;
use hcp_core::conditions::{self, ConditionStatus};
use hcp_etcd::kube::Access;
use hcp_metrics::LabelCompat;
use hcp_metrics::exposition::Format;
use hcp_metrics::proxy::{BearerToken, Limits, ProxyMetrics, ServerTls, TenantProxy, TenantTarget};
use hcp_metrics::sets::{ConfigHash, SreSource};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::core::SelectorExt as _;
use kube::runtime::reflector::Store;
use kube::{Api, Client, ResourceExt as _};
use tokio::net::TcpListener;
use tokio::time::{sleep, timeout};

use super::rules::ProxyRules;
use crate::causes::causes;
use crate::readers::Error;
use crate::runtime::tasks::board::Board;
use crate::runtime::tasks::supervisor::{Work, droppable};
use crate::runtime::{ConfigError, MetricsProxyConfig};
use crate::scraping::{Cause, Found, PodTarget, dialer, find_targets};
use crate::status::cluster::Cluster;
use crate::status::problem::Scope;
use hcp_core::redact;

/// The number of control planes that are read at the same time, and the time for each.
const PARALLEL_READS: usize = 8;
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// The pause before another look whether the clusters are listed.
const START_POLL: Duration = Duration::from_millis(200);

/// A proxy whose token and certificate have been read once.
#[derive(Clone)]
pub(crate) struct FleetProxy {
    config: MetricsProxyConfig,
    proxy: TenantProxy,
    tls: Option<ServerTls>,
}

/// The task that keeps the settings fresh.
struct Follower {
    fleet: FleetProxy,
    client: Client,
    board: Arc<Board>,
    clusters: Store<HostedCluster>,
    /// The last good rules, with their text.
    rules: Option<(String, ProxyRules)>,
    /// By the namespace of the control plane.
    tenants: BTreeMap<String, Tenant>,
}

#[derive(Default)]
struct Tenant {
    cluster: String,
    targets: Vec<PodTarget>,
    has_problem: bool,
}

/// A cluster that the configuration selects.
struct Chosen {
    id: String,
    is_available: bool,
}

impl FleetProxy {
    pub(crate) fn open(
        config: &MetricsProxyConfig,
        metrics: ProxyMetrics,
    ) -> Result<Self, ConfigError> {
        let files = config.certificate_file.as_ref().zip(config.key_file.as_ref());
        let tls = files.map(|(certificate, key)| ServerTls::from_files(certificate, key));
        let tls = tls.transpose().map_err(|error| ConfigError::File {
            key: "metrics_proxy.certificate_file",
            problem: causes(&error),
        })?;
        let proxy = TenantProxy::new(token(config)?, limits(), metrics);
        Ok(Self { config: config.clone(), proxy, tls })
    }

    pub(crate) fn tasks(
        self,
        client: &Client,
        board: &Arc<Board>,
        clusters: &Store<HostedCluster>,
    ) -> [(Scope, Work); 2] {
        let fleet = self.clone();
        let listen: Work = Arc::new(move |stop| {
            let Self { config, proxy, tls } = fleet.clone();
            Box::pin(async move {
                let listener = TcpListener::bind(config.listen).await.map_err(|error| {
                    format!("cannot listen on {}: {error}; change its `listen`", config.listen)
                })?;
                proxy.serve(listener, tls, stop).await;
                Ok(())
            })
        });
        let client = client.clone();
        let board = Arc::clone(board);
        let clusters = clusters.clone();
        let follow = droppable(move || {
            let follower = Follower {
                fleet: self.clone(),
                client: client.clone(),
                board: Arc::clone(&board),
                clusters: clusters.clone(),
                rules: None,
                tenants: BTreeMap::new(),
            };
            follower.run()
        });
        [(scope("listener"), listen), (scope("targets"), follow)]
    }

    fn reload_credentials(&self) -> Result<(), Error> {
        let reloaded = self.tls.as_ref().map(ServerTls::reload).transpose();
        self.proxy.set_token(token(&self.config)?);
        reloaded?;
        Ok(())
    }
}

impl Follower {
    /// Never ends.
    async fn run(mut self) -> Result<(), Error> {
        // The store wakes only the last of those who wait for it.
        while self.clusters.wait_until_ready().now_or_never().is_none() {
            sleep(START_POLL).await;
        }
        loop {
            self.report(
                "credentials",
                self.fleet.reload_credentials(),
                "cannot be reloaded, so the last good ones stay",
            );
            let read = self.read_rules().await;
            if self.rules.is_some() {
                self.report(
                    "rules",
                    read,
                    "cannot be reloaded, so the last good rules stay in use",
                );
                self.read_targets().await?;
                self.fleet.proxy.set_ready();
            } else {
                self.report("rules", read, "cannot be loaded, and nothing is served without rules");
            }
            sleep(self.fleet.config.interval).await;
        }
    }

    fn report(&self, part: &str, result: Result<(), Error>, effect: &str) {
        let problem = result.err().map(|error| format!("{effect}: {}", causes(&*error)));
        let problem = problem.map(|text| redact::text(&text).into_owned());
        if let Some(problem) = &problem {
            tracing::warn!(problem, "the metrics proxy cannot read its {part}");
        }
        self.board.report_own(&scope(part), problem);
    }

    async fn read_rules(&mut self) -> Result<(), Error> {
        let namespace = &self.fleet.config.operator_namespace;
        let maps = Api::<ConfigMap>::namespaced(self.client.clone(), namespace);
        let data = maps.get_opt(SreSource::CONFIG_MAP).await?;
        let data = data.map(|map| map.data.unwrap_or_default());
        let source = SreSource::from_data(data.as_ref());
        let text = data.as_ref().and_then(|data| data.get(SreSource::KEY));
        if text.is_some() && text == self.rules.as_ref().map(|(known, _)| known) {
            return Ok(());
        }
        let in_map = |error: Error| {
            format!("ConfigMap {namespace}/{}: {}", SreSource::CONFIG_MAP, causes(&*error))
        };
        let rules = source.read().map_err(Error::from).and_then(ProxyRules::new).map_err(in_map)?;
        let text = text.cloned().unwrap_or_default();
        tracing::info!(hash = %ConfigHash::of(&text), "the metrics proxy has new rules");
        self.rules = Some((text, rules));
        Ok(())
    }

    async fn read_targets(&mut self) -> Result<(), Error> {
        let chosen = self.chosen();
        let known = std::mem::take(&mut self.tenants);
        for (namespace, tenant) in known {
            if chosen.get(&namespace).is_some_and(|cluster| cluster.id == tenant.cluster) {
                self.tenants.insert(namespace, tenant);
                continue;
            }
            self.fleet.proxy.set_targets(&namespace, Vec::new())?;
            if tenant.has_problem {
                self.board.report(&tenant.cluster, &scope("targets"), None);
            }
        }
        let read = |(namespace, cluster): (String, Chosen)| {
            let client = self.client.clone();
            async move {
                let found = match timeout(READ_TIMEOUT, find_targets(&client, &namespace)).await {
                    Ok(found) => found.map_err(|error| causes(&error)),
                    Err(_) => Err("the API server has not answered in time".to_owned()),
                };
                (namespace, cluster, found)
            }
            .boxed()
        };
        let reads: Vec<_> = chosen.into_iter().map(read).collect();
        let mut reads = stream::iter(reads).buffer_unordered(PARALLEL_READS);
        while let Some((namespace, cluster, found)) = reads.next().await {
            self.update(namespace, cluster, found);
        }
        Ok(())
    }

    /// Returns the selected clusters by the namespaces of their control planes.
    fn chosen(&self) -> BTreeMap<String, Chosen> {
        let selector = &self.fleet.config.selector;
        let mut objects = self.clusters.state_filter(|object| selector.matches(object.labels()));
        // If two clusters claim one namespace, the older one owns it.
        objects.sort_by_key(|object| std::cmp::Reverse(object.creation_timestamp()));
        let chosen = objects.iter().filter_map(|object| {
            let Cluster { id, control_plane, .. } = Cluster::of(object);
            let all = object.status.as_ref().and_then(|status| status.conditions.as_deref());
            let available = conditions::find(all.unwrap_or_default(), "Available");
            let is_available = available.is_some_and(|one| one.status == ConditionStatus::True)
                && object.metadata.deletion_timestamp.is_none();
            (!control_plane.is_empty()).then_some((control_plane, Chosen { id, is_available }))
        });
        chosen.collect()
    }

    fn update(&mut self, namespace: String, cluster: Chosen, found: Result<Found, String>) {
        let mut tenant = self.tenants.remove(&namespace).unwrap_or_default();
        let mut problems = Vec::new();
        match found {
            Ok(found) => {
                if found.is_empty() && cluster.is_available {
                    problems.push(format!("{namespace} has none of HyperShift's monitors"));
                }
                // Prometheus has no target for such a monitor either.
                let gaps = found.gaps.iter().filter(|gap| gap.cause != Cause::NoPod);
                problems.extend(gaps.map(|gap| format!("no targets from {gap}")));
                tenant.targets = found.targets;
            }
            Err(cause) => problems.push(format!(
                "cannot be refreshed, so the last known targets stay in use: {cause}"
            )),
        }
        let published = self.publish(&namespace, &tenant.targets);
        problems.extend(published.err().map(|error| causes(&*error)));
        let has_problem = !problems.is_empty();
        if has_problem || tenant.has_problem {
            let problem = has_problem.then(|| redact::text(&problems.join("; ")).into_owned());
            self.board.report(&cluster.id, &scope("targets"), problem);
        }
        self.tenants.insert(namespace, Tenant { cluster: cluster.id, has_problem, ..tenant });
    }

    fn publish(&mut self, namespace: &str, targets: &[PodTarget]) -> Result<(), Error> {
        let Some((_, rules)) = &mut self.rules else { return Ok(()) };
        let config = &self.fleet.config;
        let access = if config.port_forward { Access::PortForward } else { Access::Direct };
        let compat = if config.prometheus2 { LabelCompat::Raw } else { LabelCompat::Prometheus3 };
        let pods = Api::namespaced(self.client.clone(), namespace);
        let mut published = Vec::new();
        for found in targets {
            // Text is streamed. Protobuf would let a target decide how much memory we need.
            let endpoint = rules.endpoint(found)?.with_compat(compat).with_protobuf(false);
            let endpoint = endpoint.with_compression(config.compression);
            // Prometheus 2 reads an unknown content type as text.
            let endpoint =
                if config.prometheus2 { endpoint.with_fallback(Format::Text) } else { endpoint };
            let component = found.component.config_key().unwrap_or_else(|| found.component.name());
            let mut target = TenantTarget::new(&found.name, component, endpoint);
            target.dialer = dialer(&pods, &found.pod, access);
            target.labels.clone_from(&found.labels);
            let interval = found.interval.clone();
            target.labels.extend(interval.map(|time| ("__scrape_interval__".to_owned(), time)));
            published.push(target);
        }
        Ok(self.fleet.proxy.set_targets(namespace, published)?)
    }
}

fn scope(part: &str) -> Scope {
    Scope::Task(format!("{part} of the metrics proxy"))
}

fn token(config: &MetricsProxyConfig) -> Result<BearerToken, ConfigError> {
    BearerToken::from_file(&config.token_file).map_err(|error| ConfigError::File {
        key: "metrics_proxy.token_file",
        problem: format!("{}: {error}", config.token_file.display()),
    })
}

/// One control plane can hold at most a sixteenth of the connections.
fn limits() -> Limits {
    let mut limits = Limits::default();
    // The scraper's own timeout shortens this.
    limits.timeout = Duration::from_secs(60);
    limits.concurrent_scrapes = 4;
    limits.connections = 4096;
    limits.line_bytes = 64 << 10;
    limits
}
