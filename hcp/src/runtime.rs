//! Everything that looks after hosted clusters, in one process.
//!
//! ```no_run
//! # async fn example(
//! #     client: hcp::kube::Client, store: hcp::etcd::backup::BackupStore, stop: tokio_util::sync::CancellationToken,
//! # ) -> Result<(), Box<dyn std::error::Error>> {
//! use hcp::core::jiff::civil::time;
//! use hcp::etcd::backup::Schedule;
//! use hcp::runtime::Runtime;
//! use tokio::net::TcpListener;
//!
//! Runtime::new(client)
//!     .with_etcd_repairs("/var/lib/hcp")
//!     .with_backups(store, Schedule::daily(time(3, 0, 0, 0)))
//!     .run(TcpListener::bind("127.0.0.1:8080").await?, stop)
//!     .await;
//! # Ok(()) }
//! ```
//!
//! To choose clusters by their labels, use a [`Config`]. To look only once, use a [`StatusQuery`].
//!
//! The address serves a status page at `/`, its data at `/status.json`, and `/metrics`, `/livez` and `/readyz`. It has no
//! authentication, and the page answers only to `localhost`, IP addresses and [`Config::page_hosts`]. Alert on the metric `hcp_problems`, which counts the problems of each cluster by their [`Reason`].
//! [`Config::metrics`] adds an address without the page.
//!
//! The runtime sends at most 100 requests a second to the API server; see
//! [`Config::requests_per_second`].
//!
//! The process must list and watch `hostedclusters` and `nodepools`, list `deployments` and `events`, and create `events` for its
//! actions. It should list and watch `pods`, and list `nodes`; without that, the status names them as not checked.
//! [`hcp_etcd::kube`] and [`hcp_nodepool::kube`] list the other permissions. The folder `deploy/` of the repository has roles and alerts.
//!
//! Clusters may come and go. Any number of replicas may run: for each cluster, one of them acts, and all of them know the state.
//! What fails is started again after a pause, and the status page names the reason.

// `tasks` keeps the observations of `crate::readers` fresh and does the work, and `http` shows their status.
// Tests of the status look at its page.
pub(crate) mod http;
mod limit;
mod tasks;
#[cfg(test)]
#[path = "runtime/tests/log.rs"]
mod test_log;
mod unfinished;

use crate::readers::Error;
use crate::readers::live::operators;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, StreamExt as _};
use hcp_core::with_time_limit;
use hcp_etcd::EtcdMetrics;
use hcp_etcd::backup::{BackupStore, Schedule};
use hcp_etcd::kube::Access;
use hcp_metrics::proxy::ProxyMetrics;
use kube::Client;
use kube::runtime::reflector;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::sync::{Mutex, Semaphore};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use self::http::admin;
use self::http::listener::MetricsListener;
use self::http::metrics::StatusMetrics;
use self::http::routes::{Live, Routes};
use self::http::store_probe::StoreProbe;
use self::limit::{Priority, RequestLimit};
use self::tasks::actions::Recorder;
use self::tasks::board::Board;
use self::tasks::cause_log::CauseLog;
use self::tasks::context::{BACKUPS, Context, PROBES, STARTS, SURVEYS};
use self::tasks::duties::Roster;
use self::tasks::proxy::FleetProxy;
use self::tasks::supervisor::{Owner, Work, droppable, supervise};
use self::tasks::watch::{REQUEST_TIMEOUT, heartbeat, watch};
use self::tasks::{surroundings, volumes};
use crate::readers::live::details::Inspection;
use crate::status::command::KnownStore;
use crate::status::problem::Scope;

pub use self::unfinished::UnfinishedWork;
pub use crate::config::{
    BackupRule, Config, ConfigError, EtcdConfig, InsideConfig, MetricsConfig, MetricsProxyConfig,
    PoolRule, RepairRule, StandbyConfig,
};
pub use crate::incidents::{Reason, Severity};
pub use crate::readers::files::{DumpFiles, DumpFilesError};
pub use crate::readers::query::{StatusError, StatusQuery};
pub use crate::status::{
    Acceptance, AcceptedProblem, ActionStatus, BackupStatus, ClusterObservation, ClusterStatus,
    EtcdSetup, EtcdStatus, EtcdUsage, FleetObservation, FleetStatus, MemberStatus, NotChecked,
    Omission, Part, PoolStatus, ProblemEvidence, ProblemStatus, RecoveryStatus, Seen, Share,
    SharedProblem, StandbyStatus, StatusNotice, UserView,
};

/// The time for one request behind the page of a cluster. Its script gives up after ten seconds.
const PAGE_STEP: Duration = Duration::from_secs(3);
/// The time for tasks to end when the process must.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(20);

/// Looks after all hosted clusters of a management cluster.
pub struct Runtime {
    client: Client,
    config: Config,
    store: Option<BackupStore>,
    rolls_all_pools: bool,
    tasks: Vec<(Scope, Work)>,
    registry: Registry,
    root_registry: Registry,
    context_name: Option<String>,
    metrics_listener: Option<MetricsListener>,
    proxy: Option<FleetProxy>,
    /// Registered by the first proxy.
    proxy_metrics: Option<ProxyMetrics>,
}

impl Runtime {
    /// Shows the objects of all hosted clusters that `client` may see, and changes nothing. To see failed members of etcd, add
    /// [`with_etcd_watch`](Self::with_etcd_watch).
    #[must_use]
    pub fn new(client: Client) -> Self {
        let mut config = Config::default();
        config.etcd.watch = false;
        config.inside.check = false;
        Self {
            client,
            config,
            store: None,
            rolls_all_pools: false,
            tasks: Vec::new(),
            registry: Registry::with_prefix("hcp"),
            root_registry: Registry::default(),
            context_name: None,
            metrics_listener: None,
            proxy: None,
            proxy_metrics: None,
        }
    }

    /// Does the work that a configuration asks for. Bind [`Config::listen`], and give it to [`run`](Self::run).
    ///
    /// # Errors
    /// [`ConfigError`] if the settings do not fit together, or the store cannot be opened.
    pub fn from_config(client: Client, config: &Config) -> Result<Self, ConfigError> {
        let mut runtime =
            Self { store: config.open()?, config: config.clone(), ..Self::new(client) };
        runtime.metrics_listener =
            config.metrics.as_ref().map(MetricsListener::open).transpose()?;
        if let Some(proxy) = &config.metrics_proxy {
            runtime.proxy = Some(FleetProxy::open(proxy, runtime.proxy_metrics())?);
        }
        Ok(runtime)
    }

    /// Probes the etcd of each cluster, and shows what a repair would do. This needs no permission to write.
    #[must_use]
    pub const fn with_etcd_watch(mut self) -> Self {
        self.config.etcd.watch = true;
        self
    }

    /// Checks each cluster from its users' side every ten minutes; see [`UserView`].
    #[must_use]
    pub const fn with_inside_checks(mut self) -> Self {
        self.config.inside.check = true;
        self
    }

    /// Repairs the etcd of each cluster, as [`Monitor`](hcp_etcd::Monitor) does. Snapshots go to a directory below `directory`. At most ten clusters
    /// replace members at the same time. The old volumes are [kept](Self::with_kept_volumes).
    #[must_use]
    pub fn with_etcd_repairs(mut self, directory: impl Into<PathBuf>) -> Self {
        self.config.directory = Some(directory.into());
        self.config.repairs = vec![RepairRule::default()];
        self
    }

    /// Chooses the way to the members of etcd, for repairs and backups. The default is [`Access::Auto`].
    #[must_use]
    pub const fn with_etcd_access(mut self, access: Access) -> Self {
        self.config.etcd.access = access;
        self
    }

    /// Backs up the etcd of each cluster, as [`Backups`](hcp_etcd::backup::Backups) does. The name of a cluster in the store is such as `clusters/prod`.
    ///
    /// No backups are taken while a runbook has paused the cluster. The source of a move has outdated data then.
    #[must_use]
    pub fn with_backups(mut self, store: BackupStore, schedule: Schedule) -> Self {
        self.store = Some(store);
        self.config.store = None;
        self.config.backups = vec![BackupRule { schedule, ..BackupRule::default() }];
        self
    }

    /// Does the same as [`with_backups`](Self::with_backups), and saves the objects and keys of each cluster with its etcd, as
    /// [`back_up_cluster`](crate::runbooks::back_up_cluster) does. The store must have `age` recipients.
    #[cfg(feature = "runbooks")]
    #[must_use]
    pub fn with_whole_backups(mut self, store: BackupStore, schedule: Schedule) -> Self {
        self.store = Some(store);
        self.config.store = None;
        self.config.backups = vec![BackupRule { schedule, whole: true, ..BackupRule::default() }];
        self
    }

    /// Rolls out the node pools of each cluster, as [`Controller`](hcp_nodepool::kube::Controller) does.
    #[must_use]
    pub const fn with_node_pools(mut self) -> Self {
        self.rolls_all_pools = true;
        self
    }

    /// Sets [`Config::requests_per_second`]. A lower number than 10 counts as 10.
    #[must_use]
    pub const fn with_request_limit(mut self, requests_per_second: u32) -> Self {
        self.config.requests_per_second = requests_per_second;
        self
    }

    /// Runs a task of your own. A task that ends before its token is cancelled is started again.
    #[must_use]
    pub fn with_task<F, E>(
        mut self,
        name: impl Into<String>,
        run: impl Fn(CancellationToken) -> F + Send + Sync + 'static,
    ) -> Self
    where
        F: Future<Output = Result<(), E>> + Send + 'static,
        E: Into<Error>,
    {
        let work: Work = Arc::new(move |stop| {
            let ended = run(stop);
            Box::pin(async move { ended.await.map_err(Into::into) })
        });
        self.tasks.push((Scope::Task(name.into()), work));
        self
    }

    /// Returns the registry behind `/metrics`, for metrics of your own.
    pub const fn registry(&mut self) -> &mut Registry {
        &mut self.registry
    }

    /// Serves the metrics of this registry too, without the prefix `hcp`. Use it for `process_*`.
    #[must_use]
    pub fn with_root_registry(mut self, registry: Registry) -> Self {
        self.root_registry = registry;
        self
    }

    /// Adds `--context` with this name to the commands on the status page.
    #[must_use]
    pub fn with_context_name(mut self, name: Option<String>) -> Self {
        self.context_name = name;
        self
    }

    /// Works until `stop` is cancelled. Serves the status page and the metrics at `admin` meanwhile.
    /// Work that is left at the stop is logged; [`try_run`](Self::try_run) returns it.
    pub fn run(self, admin: TcpListener, stop: CancellationToken) -> BoxFuture<'static, ()> {
        let ended = self.try_run(admin, stop);
        ended.map(|ended| ended.unwrap_or_else(|left| tracing::warn!("{left}"))).boxed()
    }

    /// Does the same as [`run`](Self::run).
    ///
    /// # Errors
    /// [`UnfinishedWork`] if the stop has abandoned work, or has left writes unrecorded.
    pub fn try_run(
        self,
        admin: TcpListener,
        stop: CancellationToken,
    ) -> BoxFuture<'static, Result<(), UnfinishedWork>> {
        Box::pin(self.work(admin, stop))
    }

    async fn work(self, admin: TcpListener, stop: CancellationToken) -> Result<(), UnfinishedWork> {
        let Self {
            client,
            mut config,
            store,
            rolls_all_pools,
            tasks: mut own_tasks,
            mut registry,
            mut root_registry,
            context_name,
            metrics_listener,
            proxy,
            ..
        } = self;
        config.node_pools.extend(rolls_all_pools.then(PoolRule::default));
        // A task that waits for ever would look healthy.
        let server = with_time_limit(&client, REQUEST_TIMEOUT);
        let limit = RequestLimit::new(config.requests_per_second, &mut registry);
        let client = limit.client(&server, Priority::Normal);
        let urgent_client = limit.client(&server, Priority::Urgent);
        let ((clusters, cluster_writer), (pools, pool_writer)) =
            (reflector::store(), reflector::store());
        let known_store = config.store.clone().map_or(KnownStore::Unknown, KnownStore::OfWriter);
        let board = Arc::new(
            Board::new(clusters.clone(), pools).with_store(known_store).with_rules(&config),
        );
        let metrics = EtcdMetrics::register(registry.sub_registry_with_prefix("etcd"));
        registry.register_collector(Box::new(StatusMetrics(Arc::clone(&board))));
        *root_registry.sub_registry_with_prefix("hcp") = registry;
        let registry = root_registry;

        let mut tasks = JoinSet::new();
        let cause_log = Arc::<CauseLog>::default();
        tasks.spawn(Arc::clone(&cause_log).run(stop.clone()));
        let (recorder, writing) =
            Recorder::new(client.clone(), Arc::clone(&board), Arc::clone(&cause_log));
        tasks.spawn(writing);
        let keeper = volumes::task(&client, &config, &clusters, &recorder);
        own_tasks
            .extend(proxy.into_iter().flat_map(|proxy| proxy.tasks(&client, &board, &clusters)));
        own_tasks.extend(tasks::inside::task(&client, &config, &board));
        #[cfg(feature = "runbooks")]
        if let (Some(standby), Some(store)) = (&config.standby, &store) {
            own_tasks.push(tasks::standby::task(&client, store, standby, &board));
        }
        own_tasks.extend(fleet_tasks(&client, &urgent_client, &board, &metrics));
        let inspection = Inspection {
            client: urgent_client.clone(),
            store: store.clone(),
            access: config.etcd.access,
            tries_address: config.try_addresses,
            reads_user_view: false,
            step: PAGE_STEP,
        };
        let (context, store_probe) = (context_name, StoreProbe::default());
        let live = Live { board: Arc::clone(&board), registry, inspection, context, store_probe };
        let routes = Arc::new(Routes::Live(Box::new(live)));
        own_tasks.extend(metrics_listener.map(|listener| listener.task(Arc::clone(&routes))));
        for (scope, work) in own_tasks.into_iter().chain(keeper) {
            tasks.spawn(supervise(Arc::clone(&board), Owner::Process, scope, stop.clone(), work));
        }
        tasks.spawn(admin::serve(admin, routes, config.page_hosts.clone(), stop.clone()));

        // Readiness waits for these two lists.
        let mut cluster_events =
            watch(urgent_client.clone(), cluster_writer, Arc::clone(&board), Scope::ClusterWatch);
        let mut pool_events =
            watch(urgent_client.clone(), pool_writer, Arc::clone(&board), Scope::PoolWatch);
        let context = Context {
            replacements: Arc::new(Semaphore::new(config.etcd.parallel_replacements.into())),
            starts: Semaphore::new(STARTS),
            repair_starts: Semaphore::new(STARTS),
            recording_starts: Semaphore::new(STARTS),
            probes: Semaphore::new(PROBES),
            surveys: Semaphore::new(SURVEYS),
            backups: Arc::new(Semaphore::new(BACKUPS)),
            drills: Arc::new(Semaphore::new(1)),
            repairers: Mutex::default(),
            board: Arc::clone(&board),
            client,
            urgent_client,
            pool_client: limit.client(&server, Priority::NodePool),
            limit,
            cause_log,
            config,
            store,
            metrics,
            recorder,
        };
        let mut roster = Roster::new(context, clusters);
        loop {
            tokio::select! {
                () = stop.cancelled() => break,
                Some(event) = cluster_events.next() => roster.follow(&event, &mut tasks),
                Some(event) = pool_events.next() => board.pass_on(&event),
                _ = tasks.join_next(), if !tasks.is_empty() => {}
            }
        }
        // This asks the tasks of all clusters to end. Dropping the set ends those that do not listen.
        drop(roster);
        let _ = timeout(SHUTDOWN_GRACE, async { while tasks.join_next().await.is_some() {} }).await;
        let left = UnfinishedWork { tasks: tasks.len(), ..board.unfinished_backups() };
        if left == UnfinishedWork::default() { Ok(()) } else { Err(left) }
    }
}

/// Returns the tasks that read what all clusters share, and find out if their objects can be trusted.
fn fleet_tasks(
    client: &Client,
    urgent_client: &Client,
    board: &Arc<Board>,
    metrics: &EtcdMetrics,
) -> [(Scope, Work); 7] {
    fn task<F: Future<Output = Result<(), Error>> + Send + 'static>(
        client: &Client,
        board: &Arc<Board>,
        run: impl Fn(Client, Arc<Board>) -> F + Send + Sync + 'static,
    ) -> Work {
        let client = client.clone();
        let board = Arc::clone(board);
        droppable(move || run(client.clone(), Arc::clone(&board)))
    }

    board.surroundings().pods = Seen::Pending;
    board.surroundings().nodes = Seen::Pending;
    let metrics = metrics.clone();
    let asking = move |client, board| heartbeat(client, board, metrics.clone());
    let named = |name: &str| Scope::Task(name.to_owned());
    [
        (named("heartbeat"), task(urgent_client, board, asking)),
        (operators::scope(), task(client, board, surroundings::follow_operators)),
        (named("nodes"), task(client, board, surroundings::follow_nodes)),
        (named("certificates"), task(client, board, surroundings::follow_own_certificates)),
        (named("events"), task(client, board, surroundings::follow_warnings)),
        (named("free space"), task(client, board, surroundings::follow_free_space)),
        (named("pods"), task(client, board, surroundings::follow_pods)),
    ]
}

impl fmt::Debug for Runtime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Runtime")
            .field("repairs", &self.config.repairs)
            .field("backups", &self.config.backups)
            .field("store", &self.store)
            .finish_non_exhaustive()
    }
}
