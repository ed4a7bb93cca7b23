//! [`Protector`]: watches, backs up, records and drills one etcd for as long as it runs.

mod acceptance;
mod comeback;
mod endpoint;
mod guard;
mod metrics;
mod problems;
mod publisher;
mod restorable;

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

pub use self::metrics::ProtectorMetrics;
pub use self::problems::{Problem, ProblemReason, Protection};
use self::publisher::Publisher;
use crate::backup::{BackupError, BackupStore, Recording, Retention, Schedule};
#[cfg(feature = "kube")]
use crate::kube::HostedEtcd;
use crate::{Client, ClientOptions, DiscoveryError, ProbeServer};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Keeps one etcd restorable, with scheduled backups, point-in-time recovery and test restores.
///
/// A protector combines a [`Supervisor`](crate::backup::Supervisor) with a
/// [`Monitor`](crate::Monitor) and probes. A protector does not repair etcd.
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
///
/// # Defaults
///
/// - A backup is taken every hour: see [`with_schedule`](Self::with_schedule).
/// - Retention keeps the 3 newest backups, and 24 hourly, 7 daily, 4 weekly and 6 monthly backups:
///   see [`with_retention`](Self::with_retention).
/// - Changes are stored every 5 seconds, and the point-in-time recovery window is 24 hours: see
///   [`with_recording`](Self::with_recording).
/// - A drill (test restore) runs once a day, and needs the `etcd` binary: see
///   [`with_drills`](Self::with_drills).
/// - No port is opened: see [`with_listener`](Self::with_listener).
#[derive(Debug)]
pub struct Protector {
    store: BackupStore,
    cluster: String,
    target: Target,
    schedule: Schedule,
    /// `None` if no backup is deleted.
    retention: Option<Retention>,
    period: Duration,
    keep: Duration,
    drills: Option<Schedule>,
    listener: Option<TcpListener>,
    registry: Registry,
    metrics: Option<ProtectorMetrics>,
    state: Publisher,
}

#[derive(Debug)]
enum Target {
    Endpoints(Vec<String>, Box<ClientOptions>),
    Client(Client),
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
    #[error("the protection of etcd has ended: backups and the recording of changes have stopped")]
    Backup(#[source] Arc<BackupError>),
    /// Drills are wanted, but cannot run on this machine.
    #[error("drills (test restores) cannot run: {0}, or turn drills off")]
    NoDrills(String),
}

impl Protector {
    /// Creates a protector for the etcd at these endpoints. `cluster` is the etcd's name in the
    /// backup store and in metrics.
    ///
    /// By default, the protector takes a backup every hour, stores the changes every five seconds,
    /// keeps a recovery window of 24 hours, and runs a test restore once a day.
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

    /// Creates a protector for the etcd in a [`StatefulSet`](HostedEtcd::of_stateful_set), with the
    /// defaults of [`new`](Self::new). The protector follows the members when the `StatefulSet` is
    /// scaled.
    #[cfg(feature = "kube")]
    #[must_use]
    pub fn of_stateful_set(
        store: BackupStore,
        cluster: impl Into<String>,
        etcd: HostedEtcd,
    ) -> Self {
        Self::of(store, cluster.into(), Target::StatefulSet(Box::new(etcd)))
    }

    /// Creates a protector that only records. It deletes no backup, and runs no drill. It takes a
    /// backup if the recording needs one, and after [changes](crate::backup::Backups::with_change_checks)
    /// that a recording lacks. The client's name is the label `hosted_cluster`.
    #[must_use]
    pub fn recording_only(store: BackupStore, cluster: impl Into<String>, client: Client) -> Self {
        let protector = Self::of(store, cluster.into(), Target::Client(client));
        Self { schedule: Schedule::NEVER, retention: None, drills: None, ..protector }
    }

    fn of(store: BackupStore, cluster: String, target: Target) -> Self {
        Self {
            state: Publisher::new(),
            store,
            cluster,
            target,
            schedule: Schedule::default(),
            retention: Some(Retention::default()),
            period: Duration::from_secs(5),
            keep: DAY,
            drills: Some(Schedule::every(DAY)),
            listener: None,
            registry: Registry::default(),
            metrics: None,
        }
    }

    /// Sets the backup schedule. Default: every hour.
    #[must_use]
    pub const fn with_schedule(mut self, schedule: Schedule) -> Self {
        self.schedule = schedule;
        self
    }

    /// Sets the retention policy for backups. Default: the 3 newest backups, and 24 hourly, 7
    /// daily, 4 weekly and 6 monthly backups.
    #[must_use]
    pub const fn with_retention(mut self, retention: Retention) -> Self {
        self.retention = Some(retention);
        self
    }

    /// Configures continuous backup. `period` is the interval at which recorded changes are written
    /// to the store, and `keep` is the point-in-time recovery window. Defaults: 5 seconds and 24
    /// hours.
    #[must_use]
    pub fn with_recording(mut self, period: Duration, keep: Duration) -> Self {
        (self.period, self.keep) = (super::continuous::usable_period(period), keep);
        self
    }

    /// Sets the schedule for drills (test restores), or turns drills off with `None`. Drills need
    /// the `etcd` binary, and the private key if the store is encrypted. Default: once a day.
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

    /// Also serves the metrics in this registry at `/metrics`, such as your process metrics. The
    /// registry must have no prefix. [`with_metrics`](Self::with_metrics) overrides this setting.
    #[must_use]
    pub fn with_registry(mut self, registry: Registry) -> Self {
        self.registry = registry;
        self
    }

    /// Reports the protector's metrics to your own registry. A [listener](Self::with_listener) then
    /// serves only `/readyz` and `/livez`. By default, a protector has its own registry.
    #[must_use]
    pub fn with_metrics(mut self, metrics: &ProtectorMetrics) -> Self {
        self.metrics = Some(metrics.clone());
        self
    }

    /// Returns a watch channel with the protector's readiness and current problems. After the
    /// protector has ended or was dropped, the channel reports "not ready".
    #[must_use]
    pub fn subscribe(&self) -> watch::Receiver<Protection> {
        self.state.state.subscribe()
    }

    /// Returns a watch channel with the recovery point, which changes in each period.
    #[must_use]
    pub fn recording(&self) -> watch::Receiver<Recording> {
        self.state.recording.subscribe()
    }

    /// Protects etcd until `stop` is cancelled. While etcd or the store is down, the protector
    /// keeps retrying, and is not ready. On shutdown, the protector stores the last writes, and
    /// gives a running backup 15 seconds to finish. [`Protection::is_complete`] says if both have
    /// worked.
    ///
    /// # Errors
    /// [`ProtectError`] if retrying cannot help, because settings, credentials or permissions are
    /// wrong.
    pub async fn run(mut self, stop: CancellationToken) -> Result<(), ProtectError> {
        let mut registry = None;
        let metrics = self.metrics.take().unwrap_or_else(|| {
            ProtectorMetrics::register(registry.insert(std::mem::take(&mut self.registry)))
        });
        let label = match &self.target {
            Target::Client(client) => client.topology().name(),
            _ => &self.cluster,
        };
        let _publishing = self.state.start(&metrics, &self.cluster, label);
        // The server has its own task, and asks no part, so it answers while a part hangs.
        let mut server = JoinSet::new();
        if let Some(listener) = self.listener.take() {
            let state = self.state.clone();
            server.spawn(ProbeServer::new(listener).serve(move |request| {
                let path = request.uri().path();
                ready(endpoint::respond(path, &state.judge_now(), registry.as_ref()))
            }));
        }
        let protecting = async {
            if self.drills.is_some() {
                self.store.check_drills().await.map_err(ProtectError::NoDrills)?;
            }
            while let Some(client) = stop.run_until_cancelled(self.connect()).await {
                let is_complete = Box::pin(self.guard(client?, metrics.etcd(), &stop)).await?;
                self.state.note_end(is_complete && stop.is_cancelled());
            }
            Ok(())
        };
        let ended = tokio::select! {
            ended = protecting => ended,
            never = self.state.follow_recording() => match never {},
        };
        server.shutdown().await;
        ended
    }

    async fn connect(&self) -> Result<Client, ProtectError> {
        loop {
            match Box::pin(self.target.client()).await {
                Ok(client) if matches!(self.target, Target::Client(_)) => return Ok(client),
                Ok(client) => return Ok(client.with_name(&self.cluster)),
                Err(error) if error.is_retryable() => {
                    self.state.publish(vec![ProblemReason::EtcdDown.with(&error)]);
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
            Self::Client(client) => Ok(client.clone()),
            #[cfg(feature = "kube")]
            Self::StatefulSet(etcd) => Ok(etcd.rescaled().await.client()?),
        }
    }

    /// Returns `true` if the declared members differ from the members of the client. A discovered client updates its own member list.
    async fn is_rescaled(&self, client: &Client) -> bool {
        !matches!(self, Self::Endpoints(..) | Self::Client(_))
            && Box::pin(self.client())
                .await
                .is_ok_and(|now| now.topology().members() != client.topology().members())
    }
}
