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
//! The address serves a status page at `/`, and `/metrics`, `/livez` and `/readyz`. [`hcp_etcd::kube`] lists the permissions and the network
//! policy that the process needs for etcd, and [`hcp_nodepool::kube`] the permissions for node pools.
//!
//! The page relies on the conditions that the operators write, and says if one of them does not run. So the process must list and watch
//! `hostedclusters` and `nodepools`, and list `deployments`. If a controller of node pools runs in another process,
//! alert on its pods yourself.
//!
//! Alert on the metric `hcp_attention`, which counts the problems on the page for each cluster. Some problems end by themselves, so
//! give the alert a `for` of ten minutes. The metrics of etcd and of the backups are
//! missing while their task cannot run.
//!
//! Clusters may come and go. Any number of replicas may run: for each cluster, one of them acts, and all of them know the state.
//! What fails is started again after a pause, and the status page names the reason.

mod admin;
mod attention;
mod board;
mod etcd;
mod operators;
mod page;
mod pools;
mod problem;
mod proxy;
mod row;
mod task;
mod volumes;

use std::collections::BTreeMap;
use std::fmt;
use std::future::ready;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::{BoxStream, select, unfold};
use futures_util::{Stream, StreamExt as _, TryStreamExt as _};
use hcp_core::api::{EtcdManagementType, HostedCluster};
use hcp_core::{control_plane_namespace, kube, with_time_limit};
use hcp_etcd::EtcdMetrics;
use hcp_etcd::backup::{BackupStore, Schedule};
use hcp_etcd::kube::Access;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{Api, ListParams};
use kube::config::{Config, KubeConfigOptions, Kubeconfig};
use kube::core::DeserializeGuard;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::watcher::Event;
use kube::runtime::{WatchStreamExt as _, reflector, watcher};
use kube::{Client, Resource, ResourceExt as _};
use prometheus_client::registry::Registry;
use serde::de::DeserializeOwned;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use self::board::{Attention, Board};
use self::etcd::EtcdTask;
use self::problem::Scope;
use self::task::{Error, Work, supervise};

/// The pause between two questions to the Kubernetes API, and the longest time for the answer.
const HEARTBEAT: Duration = Duration::from_secs(15);
/// The time in which the Kubernetes API must answer. It gives up a request at this time itself.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause between a failed watch and the next list of all its objects.
const RELIST_DELAY: Duration = Duration::from_secs(5);
/// The time for tasks to end when the process must.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(20);

/// The number of clusters that replace etcd members at the same time. If more need it, they probably have a common cause, such as a
/// storage outage, and new volumes would not help.
const REPLACEMENTS: usize = 10;

/// Looks after all hosted clusters of a management cluster.
pub struct Runtime {
    client: Client,
    repairs: Option<PathBuf>,
    replacements: Arc<Semaphore>,
    backups: Option<(BackupStore, Schedule)>,
    access: Access,
    node_pools: bool,
    tasks: Vec<(String, Work)>,
    registry: Registry,
}

/// A hosted cluster, as its tasks need it.
#[derive(Clone)]
struct Cluster {
    /// The namespace and the name, such as `clusters/prod`.
    id: String,
    object: Arc<HostedCluster>,
    /// The namespace of the control plane.
    namespace: String,
}

impl Runtime {
    /// Shows the state of all hosted clusters that `client` may see, and changes nothing.
    #[must_use]
    pub fn new(client: Client) -> Self {
        let registry = Registry::with_prefix("hcp");
        Self {
            client,
            repairs: None,
            replacements: Arc::new(Semaphore::new(REPLACEMENTS)),
            backups: None,
            access: Access::Auto,
            node_pools: false,
            tasks: Vec::new(),
            registry,
        }
    }

    /// Repairs the etcd of each cluster, as [`Monitor`](hcp_etcd::Monitor) does. Snapshots go to a directory below `directory`. At most ten clusters
    /// replace members at the same time.
    #[must_use]
    pub fn with_etcd_repairs(mut self, directory: impl Into<PathBuf>) -> Self {
        self.repairs = Some(directory.into());
        self
    }

    /// Chooses the way to the members of etcd, for repairs and backups. The default is [`Access::Auto`].
    #[must_use]
    pub const fn with_etcd_access(mut self, access: Access) -> Self {
        self.access = access;
        self
    }

    /// Backs up the etcd of each cluster, as [`Backups`](hcp_etcd::backup::Backups) does. The name of a cluster in the store is such as `clusters/prod`.
    ///
    /// No backups are taken while a runbook has paused the cluster. The source of a move has outdated data then.
    #[must_use]
    pub fn with_backups(mut self, store: BackupStore, schedule: Schedule) -> Self {
        self.backups = Some((store, schedule));
        self
    }

    /// Rolls out the node pools of each cluster, as [`Controller`](hcp_nodepool::kube::Controller) does.
    #[must_use]
    pub const fn with_node_pools(mut self) -> Self {
        self.node_pools = true;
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
        self.tasks.push((name.into(), work));
        self
    }

    /// Returns the registry behind `/metrics`, for metrics of your own.
    pub const fn registry(&mut self) -> &mut Registry {
        &mut self.registry
    }

    /// Works until `stop` is cancelled. Serves the status page and the metrics at `admin` meanwhile.
    pub fn run(self, admin: TcpListener, stop: CancellationToken) -> BoxFuture<'static, ()> {
        Box::pin(self.work(admin, stop))
    }

    async fn work(mut self, admin: TcpListener, stop: CancellationToken) {
        // A task that waits for ever would look healthy.
        self.client = with_time_limit(&self.client, REQUEST_TIMEOUT);
        let client = self.client.clone();
        self = self.with_task("Kubernetes API", move |stop| ask_forever(client.clone(), stop));
        let metrics = EtcdMetrics::register(self.registry.sub_registry_with_prefix("etcd"));
        let (clusters, cluster_writer) = reflector::store();
        let (pools, pool_writer) = reflector::store();
        let schedule = self.backups.as_ref().map(|(_, schedule)| *schedule);
        let board = Arc::new(Board::new(clusters.clone(), pools.clone(), schedule));
        self = self.with_operators(Arc::clone(&board));
        self.registry.register_collector(Box::new(Attention(Arc::clone(&board))));
        let registry = Arc::new(std::mem::take(&mut self.registry));

        let all = watch(self.client.clone(), clusters.clone(), Arc::clone(&board))
            .reflect(cluster_writer);
        let pools = watch(self.client.clone(), pools, Arc::clone(&board)).reflect(pool_writer);
        let listener = Arc::clone(&board);
        let pools = pools.inspect_ok(move |event| listener.pass_on(event));
        let mut changes =
            select(outcomes(Scope::ClusterWatch, all), outcomes(Scope::PoolWatch, pools));

        let mut tasks = JoinSet::new();
        for (name, work) in std::mem::take(&mut self.tasks) {
            tasks.spawn(supervise(
                Arc::clone(&board),
                String::new(),
                Scope::Task(name),
                stop.clone(),
                work,
            ));
        }
        let serving = admin::serve(admin, Arc::clone(&board), registry, stop.clone());
        tasks.spawn(serving);
        let mut known = BTreeMap::new();
        loop {
            tokio::select! {
                () = stop.cancelled() => break,
                Some((scope, error)) = changes.next() => {
                    let problem = error.map(|error| format!("cannot be read: {error}"));
                    board.report("", &scope, problem);
                    // A node pool starts and ends no tasks. There are many, and they change often.
                    if scope == Scope::ClusterWatch {
                        let clusters = clusters.state();
                        self.follow(&clusters, &mut known, &board, &metrics, &mut tasks, &stop);
                    }
                }
                _ = tasks.join_next(), if !tasks.is_empty() => {}
            }
        }
        // Dropping the set ends those that do not listen.
        let _ = timeout(SHUTDOWN_GRACE, async { while tasks.join_next().await.is_some() {} }).await;
    }

    /// Starts the tasks of new clusters, and ends those of clusters that are gone.
    fn follow(
        &self,
        clusters: &[Arc<HostedCluster>],
        known: &mut BTreeMap<String, (String, CancellationToken)>,
        board: &Arc<Board>,
        metrics: &EtcdMetrics,
        tasks: &mut JoinSet<()>,
        stop: &CancellationToken,
    ) {
        let uids: BTreeMap<_, _> = clusters
            .iter()
            .map(|cluster| (id(cluster), cluster.uid().unwrap_or_default()))
            .collect();
        known.retain(|id, (uid, stop)| {
            let stays = uids.get(id) == Some(uid);
            if !stays {
                stop.cancel();
                board.forget(id);
            }
            stays
        });
        for object in clusters {
            let id = id(object);
            let name = object.name_any();
            let namespace = control_plane_namespace(&object.namespace().unwrap_or_default(), &name);
            let (false, Ok(namespace)) = (known.contains_key(&id), namespace) else { continue };
            let stop = stop.child_token();
            let cluster = Cluster { id: id.clone(), object: Arc::clone(object), namespace };
            for (scope, work) in self.tasks_of(&cluster, board, metrics) {
                tasks.spawn(supervise(Arc::clone(board), id.clone(), scope, stop.clone(), work));
            }
            known.insert(id, (object.uid().unwrap_or_default(), stop));
        }
    }

    fn tasks_of(
        &self,
        cluster: &Cluster,
        board: &Arc<Board>,
        metrics: &EtcdMetrics,
    ) -> Vec<(Scope, Work)> {
        let mut all = Vec::new();
        let client = &self.client;
        // Somebody else runs an unmanaged etcd.
        let etcd = cluster.object.spec.etcd.as_ref();
        let has_etcd =
            etcd.is_none_or(|etcd| etcd.management_type != EtcdManagementType::Unmanaged);
        let task = EtcdTask {
            client: client.clone(),
            cluster: cluster.clone(),
            access: self.access,
            board: Arc::clone(board),
            metrics: metrics.clone(),
        };
        if has_etcd && let Some(directory) = &self.repairs {
            let permits = Arc::clone(&self.replacements);
            all.push((Scope::Etcd, task.clone().repairs(directory.clone(), permits)));
        }
        if has_etcd && let Some((store, schedule)) = &self.backups {
            all.push((Scope::BackupScheduler, task.backups(store.clone(), *schedule)));
        }
        if self.node_pools {
            let parts = (client.clone(), cluster.clone(), Arc::clone(board));
            let work: Work = Arc::new(move |stop| {
                let (client, cluster, board) = parts.clone();
                Box::pin(async move {
                    let working = Box::pin(pools::roll_out(client, cluster, board));
                    stop.run_until_cancelled(working).await.unwrap_or(Ok(()))
                })
            });
            all.push((Scope::PoolController, work));
        }
        all
    }
}

/// Returns the error of each event that ends a request. Every attempt begins with `Init`, also one that fails.
fn outcomes<K: Send + 'static>(
    scope: Scope,
    events: impl Stream<Item = watcher::Result<Event<K>>> + Send + 'static,
) -> BoxStream<'static, (Scope, Option<watcher::Error>)> {
    let ends =
        events.try_filter(|event| ready(!matches!(event, Event::Init | Event::InitApply(_))));
    let outcomes = unfold(ends.boxed(), move |mut ends| async move {
        // A watch that works again reports nothing until an object changes. One that fails repeats its error sooner than this.
        let error = match timeout(2 * REQUEST_TIMEOUT, ends.next()).await {
            Ok(end) => end?.err(),
            Err(_quiet) => None,
        };
        Some((error, ends))
    });
    outcomes.map(move |error| (scope.clone(), error)).boxed()
}

/// Watches all objects of a kind. An object that cannot be read is reported, and does not hide the others.
fn watch<K>(
    client: Client,
    known: Store<K>,
    board: Arc<Board>,
) -> BoxStream<'static, watcher::Result<Event<K>>>
where
    K: Resource<DynamicType = ()> + Clone + DeserializeOwned + fmt::Debug + Send + Sync + 'static,
{
    let listener = Arc::clone(&board);
    let read = move |object: DeserializeGuard<K>, exists: bool| {
        let name = format!("{}/{}", object.namespace().unwrap_or_default(), object.name_any());
        let error = object.0.as_ref().err().filter(|_| exists);
        board.report(
            "",
            &Scope::Object { kind: K::kind(&()).into_owned(), name },
            error.map(|it| format!("cannot be read: {}; correct the object", it.error)),
        );
        // The last readable version must leave the store.
        let last =
            ObjectRef::new(&object.name_any()).within(&object.namespace().unwrap_or_default());
        object.0.ok().or_else(|| known.get(&last).filter(|_| !exists).map(Arc::unwrap_or_clone))
    };
    // After a restore of its etcd, the API server accepts a watch from the future, and sends nothing. So each error leads to a new list.
    let start = move || watcher(Api::all(client.clone()), watcher::Config::default()).boxed();
    let events = unfold((Some(start()), start), async |(events, start)| {
        if events.is_none() {
            // The backoff of kube would begin again with each `Init`.
            sleep(RELIST_DELAY).await;
        }
        let mut events = events.unwrap_or_else(&start);
        let event = events.next().await?;
        let events = event.is_ok().then_some(events);
        Some((event, (events, start)))
    });
    let events = events.try_filter_map(move |event| {
        ready(Ok(match event {
            Event::Init => {
                // An object that could not be read may be gone by now.
                listener.forget_objects(&K::kind(&()));
                Some(Event::Init)
            }
            Event::InitDone => Some(Event::InitDone),
            Event::InitApply(object) => read(object, true).map(Event::InitApply),
            Event::Apply(object) => read(object, true).map(Event::Apply),
            Event::Delete(object) => read(object, false).map(Event::Delete),
        }))
    });
    events.boxed()
}

/// Ends with an error when the Kubernetes API does not answer. A watch does not notice that.
async fn ask_forever(client: Client, stop: CancellationToken) -> Result<(), Error> {
    // Unlike a question for its version, this needs the etcd of the API server.
    let (clusters, one) = (Api::<HostedCluster>::all(client), ListParams::default().limit(1));
    let asking = async {
        loop {
            let answer = timeout(HEARTBEAT, clusters.list_metadata(&one)).await;
            answer.map_err(|_| "does not answer, so this page may be out of date")??;
            sleep(HEARTBEAT).await;
        }
    };
    stop.run_until_cancelled(asking).await.unwrap_or(Ok(()))
}

/// Returns a client of the hosted cluster, with the kubeconfig of its administrator.
async fn hosted_client(secret: &Secret) -> Result<Client, Error> {
    let kubeconfig = secret.data.as_ref().and_then(|data| data.get("kubeconfig"));
    let kubeconfig = kubeconfig.ok_or("the Secret of its kubeconfig is empty")?;
    let kubeconfig = read_kubeconfig(std::str::from_utf8(&kubeconfig.0)?)?;
    let mut config =
        Config::from_custom_kubeconfig(kubeconfig, &KubeConfigOptions::default()).await?;
    // The controller looks at the pool again before it repeats a refused eviction.
    config.default_retry = false;
    Ok(Client::try_from(config)?)
}

fn read_kubeconfig(text: &str) -> Result<Kubeconfig, Error> {
    // The parser's own error repeats the lines around the mistake, with their secrets.
    let kubeconfig = Kubeconfig::from_yaml(text)
        .map_err(|_| "its kubeconfig is not valid; correct the Secret, or restore it")?;
    if names_files(&kubeconfig) {
        return Err("its kubeconfig names programs or files; it may only contain data".into());
    }
    Ok(kubeconfig)
}

/// Returns `true` if a client with this kubeconfig would run programs, or read files of this process such as its own token. Whoever can
/// write the Secret could then take over the process.
fn names_files(kubeconfig: &Kubeconfig) -> bool {
    let mut clusters = kubeconfig.clusters.iter().filter_map(|it| it.cluster.as_ref());
    let mut users = kubeconfig.auth_infos.iter().filter_map(|it| it.auth_info.as_ref());
    clusters.any(|cluster| cluster.certificate_authority.is_some())
        || users.any(|user| {
            let files = [&user.token_file, &user.client_certificate, &user.client_key];
            user.exec.is_some()
                || user.auth_provider.is_some()
                || files.iter().any(|file| file.is_some())
        })
}

/// Returns the namespace and the name, such as `clusters/prod`.
fn id(cluster: &HostedCluster) -> String {
    format!("{}/{}", cluster.namespace().unwrap_or_default(), cluster.name_any())
}

impl fmt::Debug for Runtime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Runtime")
            .field("repairs", &self.repairs)
            .field("backups", &self.backups)
            .field("node_pools", &self.node_pools)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_does_not_repeat_the_kubeconfig() {
        let damaged = "users:\n- name: admin\n  user:\n    token: hunter2\n    username: [";
        let error = read_kubeconfig(damaged).unwrap_err().to_string();
        assert!(error.contains("not valid") && !error.contains("hunter2"), "{error}");
    }

    #[test]
    fn a_kubeconfig_cannot_use_what_belongs_to_the_process() {
        let with = |cluster: &str, user: &str| {
            let text = format!(
                "clusters: [{{name: a, cluster: {{server: https://a, {cluster}}}}}]\nusers: [{{name: a, user: {{{user}}}}}]"
            );
            names_files(&Kubeconfig::from_yaml(&text).unwrap())
        };
        assert!(!with("certificate-authority-data: YQ==", "client-certificate-data: YQ=="));
        assert!(with("certificate-authority: /ca.crt", "token: a"));
        for user in [
            "tokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token",
            "exec: {apiVersion: client.authentication.k8s.io/v1, command: sh}",
            "auth-provider: {name: oidc, config: {}}",
            "client-certificate: /tls.crt",
            "client-key: /tls.key",
        ] {
            assert!(with("", user), "{user}");
        }
    }
}
