//! [`Protector`]: watches, backs up, records and drills one etcd for as long as it runs.

mod acceptance;
mod comeback;
mod endpoint;
mod guard;
mod metrics;
mod problems;
mod publisher;
mod restorable;

use std::sync::Arc;
use std::time::Duration;

use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

pub use self::endpoint::MetricsEndpoint;
pub use self::metrics::ProtectorMetrics;
pub use self::problems::{Problem, ProblemReason, Protection};
use self::publisher::Publisher;
use crate::backup::{BackupError, BackupStore, Retention, Schedule};
#[cfg(feature = "kube")]
use crate::kube::HostedEtcd;
use crate::{Client, ClientOptions, DiscoveryError};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Protects one etcd: a [`Monitor`](crate::Monitor), [`Backups`](crate::backup::Backups) with their retention,
/// a [`Recorder`](crate::backup::Recorder) and [`Drills`](crate::backup::Drills). It repairs nothing.
///
/// ```no_run
/// use hcp_etcd::backup::{BackupStore, Protector};
/// use hcp_etcd::{ClientOptions, Tls};
///
/// # async fn example(stop: tokio_util::sync::CancellationToken) -> Result<(), Box<dyn std::error::Error>> {
/// let options = ClientOptions::default().with_tls(Tls::from_files("ca.crt", "client.crt", "client.key")?);
/// Protector::new(BackupStore::directory("backups")?, "main", ["10.0.0.10:2379"], options)
///     .with_listener(tokio::net::TcpListener::bind("127.0.0.1:8080").await?)
///     .run(stop)
///     .await?;
/// # Ok(()) }
/// ```
#[derive(Debug)]
pub struct Protector {
    store: BackupStore,
    cluster: String,
    target: Target,
    schedule: Schedule,
    retention: Retention,
    period: Duration,
    keep: Duration,
    drills: Option<Schedule>,
    listener: Option<TcpListener>,
    registry: Registry,
    state: Publisher,
}

#[derive(Debug)]
enum Target {
    Endpoints(Vec<String>, Box<ClientOptions>),
    #[cfg(feature = "kube")]
    StatefulSet(Box<HostedEtcd>),
}

/// A fault that waiting cannot mend. Let a supervisor restart the program, and alert on that.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum ProtectError {
    /// The endpoints or the credentials do not lead to one cluster.
    #[error(transparent)]
    Discovery(#[from] DiscoveryError),
    /// Backups or the recording have a [fatal](BackupError::is_fatal) error.
    #[error("the protection has ended")]
    Backup(#[source] Arc<BackupError>),
    /// Drills are wanted, but cannot run on this machine.
    #[error("drills cannot run: {0}, or turn drills off")]
    NoDrills(String),
}

impl Protector {
    /// Creates the protection of the etcd behind these endpoints. `cluster` is its name in the store and in metrics.
    ///
    /// It takes a backup every hour, stores the changes every five seconds, keeps them for a day, and drills once a day.
    #[must_use]
    pub fn new(
        store: BackupStore,
        cluster: impl Into<String>,
        endpoints: impl IntoIterator<Item = impl Into<String>>,
        options: ClientOptions,
    ) -> Self {
        let endpoints = endpoints.into_iter().map(Into::into).collect();
        Self::of(store, cluster.into(), Target::Endpoints(endpoints, Box::new(options)))
    }

    /// Does the same for the members of a [`StatefulSet`](HostedEtcd::of_stateful_set), also when it is scaled.
    #[cfg(feature = "kube")]
    #[must_use]
    pub fn of_stateful_set(
        store: BackupStore,
        cluster: impl Into<String>,
        etcd: HostedEtcd,
    ) -> Self {
        Self::of(store, cluster.into(), Target::StatefulSet(Box::new(etcd)))
    }

    fn of(store: BackupStore, cluster: String, target: Target) -> Self {
        Self {
            state: Publisher::new(&cluster),
            store,
            cluster,
            target,
            schedule: Schedule::default(),
            retention: Retention::default(),
            period: Duration::from_secs(5),
            keep: DAY,
            drills: Some(Schedule::every(DAY)),
            listener: None,
            registry: Registry::default(),
        }
    }

    /// Sets the times at which backups are taken. Default: every hour.
    #[must_use]
    pub const fn with_schedule(mut self, schedule: Schedule) -> Self {
        self.schedule = schedule;
        self
    }

    /// Sets the rules for keeping backups. [`Retention`] lists the defaults.
    #[must_use]
    pub const fn with_retention(mut self, retention: Retention) -> Self {
        self.retention = retention;
        self
    }

    /// Sets the time between two segments, and the time for which each moment stays. Defaults: 5 s, and one day.
    #[must_use]
    pub fn with_recording(mut self, period: Duration, keep: Duration) -> Self {
        (self.period, self.keep) = (super::continuous::usable_period(period), keep);
        self
    }

    /// Sets the times of drills. `None` turns them off; they need `etcd`, and the private key of an encrypted store.
    /// Default: once a day.
    #[must_use]
    pub const fn with_drills(mut self, schedule: Option<Schedule>) -> Self {
        self.drills = schedule;
        self
    }

    /// Serves `/metrics`, `/readyz` and `/livez` without TLS. By default, no port is opened.
    #[must_use]
    pub fn with_listener(mut self, listener: TcpListener) -> Self {
        self.listener = Some(listener);
        self
    }

    /// Serves the metrics of this registry too, such as those of your process. It must have no
    /// prefix. [`with_metrics`](Self::with_metrics) overrides this setting.
    #[must_use]
    pub fn with_registry(mut self, registry: Registry) -> Self {
        self.registry = registry;
        self
    }

    /// Puts the metrics into your registry. A [listener](Self::with_listener) then serves only
    /// `/readyz` and `/livez`. By default, a protector has its own registry.
    #[must_use]
    pub fn with_metrics(mut self, metrics: &ProtectorMetrics) -> Self {
        self.state.metrics = Some(metrics.clone());
        self
    }

    /// Returns a channel with the state. Once the protector has ended or is dropped, it is not ready.
    #[must_use]
    pub fn subscribe(&self) -> watch::Receiver<Protection> {
        self.state.subscribe()
    }

    /// Protects etcd until `stop` is cancelled. While etcd or the store is down, it keeps trying, and is not ready.
    /// After the stop, it stores the last writes, and gives a running backup 15 seconds to finish.
    ///
    /// # Errors
    /// [`ProtectError`] if only other settings, credentials or permissions can help.
    pub async fn run(mut self, stop: CancellationToken) -> Result<(), ProtectError> {
        if self.drills.is_some() {
            self.store.check_drills().await.map_err(ProtectError::NoDrills)?;
        }
        let listener = self.listener.take();
        let mut registry = None;
        let own = std::mem::take(&mut self.registry);
        let register = || ProtectorMetrics::register(registry.insert(own));
        let metrics = self.state.metrics.get_or_insert_with(register).etcd().clone();
        let endpoint = MetricsEndpoint { registry, state: self.subscribe() };
        self.state.publish(Protection::default());
        let protecting = async {
            while let Some(client) = stop.run_until_cancelled(self.connect()).await {
                Box::pin(self.guard(client?, &metrics, &stop)).await?;
            }
            Ok(())
        };
        tokio::select! {
            ended = protecting => ended,
            never = endpoint.serve(listener) => match never {},
        }
    }

    async fn connect(&self) -> Result<Client, ProtectError> {
        loop {
            match Box::pin(self.target.client()).await {
                Ok(client) => return Ok(client.with_name(&self.cluster)),
                Err(error) if error.is_retryable() => {
                    self.state.publish(Protection::unconnected(&error));
                }
                Err(error) => return Err(error.into()),
            }
            sleep(self.period).await;
        }
    }
}

impl Target {
    async fn client(&self) -> Result<Client, DiscoveryError> {
        match self {
            Self::Endpoints(endpoints, options) => {
                Client::discover(endpoints, (**options).clone()).await
            }
            #[cfg(feature = "kube")]
            Self::StatefulSet(etcd) => Ok(etcd.rescaled().await.client()?),
        }
    }

    /// Returns `true` if the declared members differ from the members of the client. A discovered client updates its own member list.
    async fn is_rescaled(&self, client: &Client) -> bool {
        !matches!(self, Self::Endpoints(..))
            && Box::pin(self.client())
                .await
                .is_ok_and(|now| now.topology().members() != client.topology().members())
    }
}
