//! The reports of all tasks, for the status page.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt as _, StreamExt as _};
use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::jiff::Timestamp;
use hcp_core::kube::runtime::reflector::{ObjectRef, Store};
use hcp_core::kube::runtime::watcher::Event;
use hcp_etcd::Report;
use hcp_etcd::backup::{Backup, BackupError, DrillState, Recording, Schedule};
use hcp_etcd::kube::Repairer;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::watch::Receiver;

use super::attention;
use super::cluster::{Cluster, cluster_of};
use super::command::{self, KnownStore};
use super::problem::{Problem, Scope};
use super::reason::Reason;
use super::row::{EtcdWatch, Freshness, Row};
use super::status::{ActionStatus, ClusterStatus, FleetStatus};
use crate::causes::causes;

/// The state of all hosted clusters.
pub(super) struct Board {
    clusters: Store<HostedCluster>,
    pools: Store<NodePool>,
    notes: Mutex<BTreeMap<String, Notes>>,
    unattended: Mutex<BTreeSet<String>>,
    stopped_apis: Mutex<BTreeSet<String>>,
    store: Arc<KnownStore>,
}

/// The reports of one cluster's tasks.
#[derive(Default)]
pub(super) struct Notes {
    /// `None` if nobody looks at etcd.
    pub(super) etcd_watch: Option<EtcdWatch>,
    pub(super) etcd: Option<Receiver<Option<Arc<Report>>>>,
    /// The reason why the last report may be out of date.
    pub(super) etcd_doubt: Option<String>,
    pub(super) repairer: Option<Repairer>,
    pub(super) schedule: Option<Schedule>,
    pub(super) takes_whole_backups: bool,
    pub(super) backup: Option<Receiver<Option<Backup>>>,
    pub(super) backup_problem: Option<Receiver<Option<Arc<BackupError>>>>,
    /// The state of the recorder, and the time of its start.
    pub(super) recording: Option<(Receiver<Recording>, Timestamp)>,
    pub(super) drills: Option<Receiver<DrillState>>,
    /// The last actions, newest first.
    pub(super) actions: VecDeque<ActionStatus>,
    /// Gets each node pool of the cluster that changes.
    pools: Option<UnboundedSender<ObjectRef<NodePool>>>,
    /// The problem of each task that does not work.
    problems: BTreeMap<Scope, String>,
}

impl Notes {
    /// Forgets what a task has reported.
    pub(super) fn forget(&mut self, task: &Scope) {
        self.problems.remove(task);
        match task {
            Scope::Etcd => (self.etcd_watch, self.etcd, self.etcd_doubt) = (None, None, None),
            Scope::BackupScheduler => {
                (self.schedule, self.backup, self.backup_problem) = (None, None, None);
                (self.takes_whole_backups, self.recording) = (false, None);
                self.drills = None;
            }
            Scope::PoolController => {
                self.problems.retain(|scope, _| !matches!(scope, Scope::NodePool(_)));
            }
            _ => {}
        }
    }

    fn add_to(&self, row: &mut Row, now: Timestamp) {
        if let Some(watch) = self.etcd_watch {
            let report = self.etcd.as_ref().and_then(|reports| reports.borrow().clone());
            row.set_etcd(watch, report.as_deref(), self.repairer, now);
            if let Some(why) = &self.etcd_doubt {
                row.doubt_etcd(why);
            }
        }
        row.backups.are_whole = self.takes_whole_backups;
        if let Some(newest) = &self.backup {
            row.set_backup(newest.borrow().as_ref(), self.schedule.as_ref(), now);
        }
        if let Some((recording, since)) = &self.recording {
            row.set_recording(&recording.borrow(), *since, now);
        }
        if let Some(drills) = &self.drills {
            row.set_drills(&drills.borrow(), now);
        }
        let problem = self.backup_problem.as_ref().and_then(|error| error.borrow().clone());
        let problem = problem.map(|error| Problem::failure(Scope::Backup, causes(&*error)));
        problem.into_iter().chain(self.failures()).for_each(|failure| row.add_failure(failure));
        row.status.actions = self.actions.iter().cloned().collect();
    }

    /// Returns the problems of the tasks, in alphabetical order.
    fn failures(&self) -> Vec<Problem> {
        let mut failures: Vec<_> = self
            .problems
            .iter()
            .map(|(scope, text)| Problem::failure(scope.clone(), text))
            .collect();
        failures.sort_by_cached_key(|failure| failure.scope.to_string());
        failures
    }
}

impl Board {
    pub(super) fn new(clusters: Store<HostedCluster>, pools: Store<NodePool>) -> Self {
        Self {
            clusters,
            pools,
            notes: Mutex::default(),
            unattended: Mutex::default(),
            stopped_apis: Mutex::default(),
            store: Arc::default(),
        }
    }

    pub(super) fn with_store(self, store: KnownStore) -> Self {
        Self { store: Arc::new(store), ..self }
    }

    fn notes(&self) -> MutexGuard<'_, BTreeMap<String, Notes>> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes the problem of a task, or that it has none.
    pub(super) fn report(&self, cluster: &str, scope: &Scope, problem: Option<String>) {
        let mut notes = self.notes();
        let problems = &mut notes.entry(cluster.to_owned()).or_default().problems;
        match problem {
            Some(problem) => drop(problems.insert(scope.clone(), problem)),
            None => drop(problems.remove(scope)),
        }
    }

    /// Changes the notes of a cluster.
    pub(super) fn note<T>(&self, cluster: &str, change: impl FnOnce(&mut Notes) -> T) -> T {
        change(self.notes().entry(cluster.to_owned()).or_default())
    }

    /// Returns all node pools, and the names of this cluster's: first of those that exist, and then of each that changes.
    pub(super) fn watch_pools(
        &self,
        cluster: &str,
    ) -> (Store<NodePool>, BoxStream<'static, ObjectRef<NodePool>>) {
        let (sender, receiver) = unbounded_channel();
        self.notes().entry(cluster.to_owned()).or_default().pools = Some(sender);
        let known = self.pools.state_filter(|pool| cluster_of(pool) == cluster);
        let known: Vec<_> = known.iter().map(|pool| ObjectRef::from_obj(&**pool)).collect();
        let changes = stream::unfold(receiver, |mut receiver| async move {
            let pool = receiver.recv().await?;
            Some((pool, receiver))
        });
        (self.pools.clone(), stream::iter(known).chain(changes).boxed())
    }

    /// Tells those who watch the node pools of a cluster.
    pub(super) fn pass_on(&self, event: &Event<NodePool>) {
        let tell = |pool: &NodePool| {
            let notes = self.notes();
            let watcher = notes.get(&cluster_of(pool)).and_then(|notes| notes.pools.as_ref());
            if let Some(watcher) = watcher {
                // Nobody receives it while the task is being started again.
                let _ = watcher.send(ObjectRef::from_obj(pool));
            }
        };
        match event {
            Event::Apply(pool) => tell(pool),
            // The watch has begun again, and may have missed changes.
            Event::InitDone => self.pools.state().iter().for_each(|pool| tell(pool)),
            Event::Delete(_) | Event::Init | Event::InitApply(_) => {}
        }
    }

    pub(super) fn forget(&self, cluster: &str) {
        self.notes().remove(cluster);
    }

    /// Forgets the problems of all objects of a kind.
    pub(super) fn forget_objects(&self, of_kind: &str) {
        let mut notes = self.notes();
        notes
            .entry(String::new())
            .or_default()
            .problems
            .retain(|scope, _| !matches!(scope, Scope::Object { kind, .. } if kind == of_kind));
    }

    /// Notes the control-plane namespaces whose operator does not run.
    pub(super) fn set_unattended(&self, namespaces: BTreeSet<String>) {
        *self.unattended.lock().unwrap_or_else(PoisonError::into_inner) = namespaces;
    }

    pub(super) fn paused_control_planes(&self) -> Vec<String> {
        let paused = self.clusters.state_filter(|cluster| cluster.spec.paused_until.is_some());
        let planes = paused.iter().map(|cluster| Cluster::of(cluster).control_plane);
        planes.filter(|namespace| !namespace.is_empty()).collect()
    }

    /// Notes the paused control planes whose API server does not run.
    pub(super) fn set_stopped_apis(&self, namespaces: BTreeSet<String>) {
        *self.stopped_apis.lock().unwrap_or_else(PoisonError::into_inner) = namespaces;
    }

    /// Returns `true` once all clusters and pools were read.
    pub(super) fn is_complete(&self) -> bool {
        let clusters = self.clusters.wait_until_ready().now_or_never();
        let pools = self.pools.wait_until_ready().now_or_never();
        matches!((clusters, pools), (Some(Ok(())), Some(Ok(()))))
    }

    /// Returns the status of the whole fleet.
    pub(super) fn fleet(&self, now: Timestamp) -> FleetStatus {
        self.status(&self.clusters.state(), self.pools.state(), now)
    }

    /// Returns one cluster, and a status without the others.
    pub(super) fn one(
        &self,
        namespace: &str,
        name: &str,
        now: Timestamp,
    ) -> Option<(Cluster, FleetStatus)> {
        let object = self.clusters.get(&ObjectRef::new(name).within(namespace))?;
        let cluster = Cluster::of(&object);
        let pools = self.pools.state_filter(|pool| cluster_of(pool) == cluster.id);
        Some((cluster, self.status(&[object], pools, now)))
    }

    fn status(
        &self,
        clusters: &[Arc<HostedCluster>],
        all_pools: Vec<Arc<NodePool>>,
        now: Timestamp,
    ) -> FleetStatus {
        let mut pools: BTreeMap<String, Vec<Arc<NodePool>>> = BTreeMap::new();
        for pool in all_pools {
            pools.entry(cluster_of(&pool)).or_default().push(pool);
        }
        let mut own = self.note("", |notes| notes.failures());
        let is_complete = self.is_complete();
        let has = |reason| own.iter().any(|problem| problem.reason == reason);
        let freshness = if has(Reason::ApiDown) {
            Freshness::ApiDown
        } else if !is_complete || has(Reason::WatchStale) || has(Reason::OperatorDown) {
            Freshness::Stale
        } else {
            Freshness::Fresh
        };
        let clusters = clusters.iter().map(|cluster| {
            let pools = pools.remove(&super::cluster::id(&**cluster)).unwrap_or_default();
            self.complete(Row::new(cluster, &pools, now).with_freshness(freshness), now)
        });
        let mut clusters: Vec<_> = clusters.collect();
        clusters
            .sort_by(|a, b| b.severity.cmp(&a.severity).then_with(|| a.cluster.cmp(&b.cluster)));
        own.extend(pools.keys().filter(|_| is_complete).map(|id| attention::orphans(id)));
        own.sort_by_key(|problem| problem.reason);
        let problems = own.iter().map(|problem| {
            let mut status = problem.status(problem.reason.fleet_action());
            status.command = command::of(&status, None);
            status
        });
        FleetStatus {
            time: now,
            is_complete,
            is_stale: freshness != Freshness::Fresh,
            problems: problems.collect(),
            clusters,
        }
    }

    /// Adds the reports of the tasks to what the objects show.
    fn complete(&self, mut row: Row, now: Timestamp) -> ClusterStatus {
        let plane = &row.status.control_plane_namespace;
        if self.unattended.lock().unwrap_or_else(PoisonError::into_inner).contains(plane) {
            row.problems.push(attention::unattended(plane));
        }
        if self.stopped_apis.lock().unwrap_or_else(PoisonError::into_inner).contains(plane) {
            row.problems.push(attention::stopped_api(plane));
        }
        if let Some(notes) = self.notes().get(&row.status.cluster) {
            notes.add_to(&mut row, now);
        }
        row.backups.store = Arc::clone(&self.store);
        row.finish()
    }
}
