//! The reports of all tasks, for the status page.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt as _, StreamExt as _};
use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::jiff::Timestamp;
use hcp_core::kube::runtime::reflector::{ObjectRef, Store};
use hcp_core::kube::runtime::watcher::Event;
use hcp_etcd::backup::{Backup, BackupError, DrillState, Recording, Schedule};
use hcp_etcd::kube::Repairer;
use hcp_etcd::{Clock as _, Report, SystemClock};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::watch::Receiver;

use crate::causes::causes;
use crate::config::Config;
use crate::incidents::certificates::{self, Certificate};
use crate::runtime::UnfinishedWork;
use crate::status::cluster::{cluster_of, id};
use crate::status::command::KnownStore;
use crate::status::fleet::Surroundings;
use crate::status::problem::{Problem, Scope};
use crate::status::row::EtcdWatch;
use crate::status::rules::Rules;
use crate::status::user_view::{UserView, expected_nodes};
use crate::status::{ActionStatus, ClusterObservation, EtcdSetup, FleetObservation, Seen};

/// The state of all hosted clusters.
pub(crate) struct Board {
    clusters: Store<HostedCluster>,
    pools: Store<NodePool>,
    notes: Mutex<BTreeMap<String, Notes>>,
    /// The failures of the tasks that work for the whole process.
    own: Mutex<Failures>,
    surroundings: Mutex<Surroundings>,
    store: Arc<KnownStore>,
    rules: Rules,
}

/// The problem of each task that does not work, and the time of the first failure in a row.
#[derive(Default)]
struct Failures(BTreeMap<Scope, (String, Timestamp)>);

/// The reports of one cluster's tasks.
#[derive(Default)]
pub(crate) struct Notes {
    /// `None` if nobody looks at etcd.
    pub(crate) etcd_watch: Option<EtcdWatch>,
    pub(crate) etcd: Option<Receiver<Option<Arc<Report>>>>,
    /// The reason why the last report may be out of date.
    pub(crate) etcd_doubt: Option<String>,
    pub(crate) etcd_setup: Seen<Arc<EtcdSetup>>,
    pub(crate) own_certificates: Seen<Vec<Certificate>>,
    pub(crate) user_view: Seen<Arc<UserView>>,
    pub(crate) repairer: Option<Repairer>,
    pub(crate) schedule: Option<Schedule>,
    pub(crate) takes_whole_backups: bool,
    pub(crate) backup: Option<Receiver<Option<Backup>>>,
    pub(crate) backup_problem: Option<Receiver<Option<Arc<BackupError>>>>,
    pub(crate) abandoned_backup: Option<Receiver<bool>>,
    /// `true` if a rule asks for a continuous backup, even if that could not begin.
    pub(crate) must_record: bool,
    /// The state of the recorder, and the time of its start.
    pub(crate) recording: Option<(Receiver<Recording>, Timestamp)>,
    pub(crate) drills: Option<Receiver<DrillState>>,
    /// The last actions, newest first.
    pub(crate) actions: VecDeque<ActionStatus>,
    /// Gets each node pool of the cluster that changes.
    pools: Option<UnboundedSender<ObjectRef<NodePool>>>,
    failures: Failures,
}

impl Failures {
    fn set(&mut self, scope: &Scope, problem: Option<String>) {
        let earlier = self.0.remove(scope);
        if let Some(problem) = problem {
            let since = earlier.map_or_else(|| SystemClock.now(), |(_, since)| since);
            self.0.insert(scope.clone(), (problem, since));
        }
    }

    /// Returns the problems in alphabetical order.
    fn problems(&self) -> Vec<Problem> {
        let problems = self.0.iter().map(|(scope, (text, since))| {
            Problem::failure(scope.clone(), text).since(Some(*since))
        });
        let mut problems: Vec<_> = problems.collect();
        problems.sort_by_cached_key(|problem| problem.scope.to_string());
        problems
    }
}

impl Notes {
    /// Forgets what a task has reported.
    pub(crate) fn forget(&mut self, task: &Scope) {
        self.failures.set(task, None);
        match task {
            Scope::Etcd => {
                (self.etcd_watch, self.etcd, self.etcd_doubt) = (None, None, None);
                self.etcd_setup = Seen::NotAsked;
            }
            Scope::BackupScheduler => {
                (self.schedule, self.backup, self.backup_problem) = (None, None, None);
                (self.takes_whole_backups, self.recording) = (false, None);
                (self.abandoned_backup, self.must_record, self.drills) = (None, false, None);
            }
            Scope::PoolController => {
                self.failures.0.retain(|scope, _| !matches!(scope, Scope::NodePool(_)));
            }
            _ => {}
        }
    }

    fn add_to(&self, seen: &mut ClusterObservation) {
        seen.etcd = self.etcd.as_ref().and_then(|reports| reports.borrow().clone());
        seen.etcd_setup = self.etcd_setup.clone();
        seen.own_certificates = self.own_certificates.clone();
        seen.user_view = self.user_view.clone();
        let reports = &mut seen.reports;
        reports.etcd_watch = self.etcd_watch;
        reports.etcd_doubt.clone_from(&self.etcd_doubt);
        reports.repairer = self.repairer;
        reports.schedule = self.schedule;
        reports.backup_settings.are_whole = self.takes_whole_backups;
        reports.backups =
            self.backup.as_ref().map(|newest| newest.borrow().iter().cloned().collect());
        reports.recording =
            self.recording.as_ref().map(|(recording, since)| (recording.borrow().clone(), *since));
        reports.drills = self.drills.as_ref().map(|drills| drills.borrow().clone());
        let error = self.backup_problem.as_ref().and_then(|error| error.borrow().clone());
        reports
            .failures
            .extend(error.map(|error| Problem::failure(Scope::Backup, causes(&*error))));
        reports.failures.extend(self.failures.problems());
        reports.actions = self.actions.iter().cloned().collect();
    }
}

impl Board {
    pub(crate) fn new(clusters: Store<HostedCluster>, pools: Store<NodePool>) -> Self {
        Self {
            clusters,
            pools,
            notes: Mutex::default(),
            own: Mutex::default(),
            surroundings: Mutex::default(),
            store: Arc::default(),
            rules: Rules::default(),
        }
    }

    pub(crate) fn with_store(self, store: KnownStore) -> Self {
        Self { store: Arc::new(store), ..self }
    }

    pub(crate) fn with_rules(self, config: &Config) -> Self {
        Self { rules: Rules::of(config), ..self }
    }

    fn notes(&self) -> MutexGuard<'_, BTreeMap<String, Notes>> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn own(&self) -> MutexGuard<'_, Failures> {
        self.own.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn surroundings(&self) -> MutexGuard<'_, Surroundings> {
        self.surroundings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes the problem of a cluster's task, or that it has none.
    pub(crate) fn report(&self, cluster: &str, scope: &Scope, problem: Option<String>) {
        self.note(cluster, |notes| notes.failures.set(scope, problem));
    }

    /// Does the same for a task of the whole process.
    pub(crate) fn report_own(&self, scope: &Scope, problem: Option<String>) {
        self.own().set(scope, problem);
    }

    /// Returns the work that the backup tasks have left. Call this after they have ended.
    pub(crate) fn unfinished_backups(&self) -> UnfinishedWork {
        let mut left = UnfinishedWork::default();
        for (cluster, notes) in self.notes().iter() {
            if notes.abandoned_backup.as_ref().is_some_and(|abandoned| *abandoned.borrow()) {
                left.abandoned_backups.push(cluster.clone());
            }
            let recording = notes.recording.as_ref();
            if notes.must_record && !recording.is_some_and(|(state, _)| state.borrow().is_complete)
            {
                left.unrecorded_writes.push(cluster.clone());
            }
        }
        left
    }

    /// Changes the notes of a cluster.
    pub(crate) fn note<T>(&self, cluster: &str, change: impl FnOnce(&mut Notes) -> T) -> T {
        change(self.notes().entry(cluster.to_owned()).or_default())
    }

    /// Returns all node pools, and the names of this cluster's: first of those that exist, and then of each that changes.
    pub(crate) fn watch_pools(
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
    pub(crate) fn pass_on(&self, event: &Event<NodePool>) {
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

    pub(crate) fn forget(&self, cluster: &str) {
        self.notes().remove(cluster);
    }

    /// Forgets the problems of all objects of a kind.
    pub(crate) fn forget_objects(&self, of_kind: &str) {
        self.own()
            .0
            .retain(|scope, _| !matches!(scope, Scope::Object { kind, .. } if kind == of_kind));
    }

    pub(crate) fn clusters_with_own_certificates(&self) -> Vec<Arc<HostedCluster>> {
        self.clusters.state_filter(|cluster| !certificates::named(cluster).is_empty())
    }

    #[cfg(feature = "runbooks")]
    pub(crate) fn objects_version(&self, id: &str) -> Option<String> {
        let (namespace, name) = id.split_once('/').filter(|_| self.is_complete())?;
        let cluster = self.clusters.get(&ObjectRef::new(name).within(namespace))?;
        let pools = self
            .pools
            .state_filter(|pool| pool.spec.cluster_name == name && cluster_of(pool) == id);
        Some(super::objects_version::of(&cluster, &pools))
    }

    pub(crate) fn clusters(&self) -> Vec<Arc<HostedCluster>> {
        self.clusters.state()
    }

    pub(crate) fn expected_nodes(&self, cluster: &HostedCluster) -> usize {
        expected_nodes(&self.pools.state_filter(|pool| {
            Some(&pool.spec.cluster_name) == cluster.metadata.name.as_ref()
                && pool.metadata.namespace == cluster.metadata.namespace
        }))
    }

    pub(crate) fn nodes_of_etcd(&self) -> BTreeSet<String> {
        let notes = self.notes();
        let setups = notes.values().filter_map(|notes| notes.etcd_setup.get());
        setups.flat_map(|setup| setup.nodes.values().flatten().cloned()).collect()
    }

    /// Returns `true` once all clusters and pools were read.
    pub(crate) fn is_complete(&self) -> bool {
        let clusters = self.clusters.wait_until_ready().now_or_never();
        let pools = self.pools.wait_until_ready().now_or_never();
        matches!((clusters, pools), (Some(Ok(())), Some(Ok(()))))
    }

    /// Returns what is known about the whole fleet.
    pub(crate) fn observe(&self) -> FleetObservation {
        let mut fleet = self.observation(self.clusters.state(), self.pools.state());
        if self.is_complete() {
            fleet.notices = self.rules.unused(&fleet.clusters);
        }
        fleet
    }

    /// Returns the same without the other clusters.
    pub(crate) fn observe_one(&self, namespace: &str, name: &str) -> Option<FleetObservation> {
        let cluster = self.clusters.get(&ObjectRef::new(name).within(namespace))?;
        let id = id(&*cluster);
        Some(
            self.observation(vec![cluster], self.pools.state_filter(|pool| cluster_of(pool) == id)),
        )
    }

    fn observation(
        &self,
        clusters: Vec<Arc<HostedCluster>>,
        pools: Vec<Arc<NodePool>>,
    ) -> FleetObservation {
        let failures = self.own().problems();
        let is_complete = self.is_complete();
        let mut fleet =
            FleetObservation::new(clusters, pools, &self.surroundings(), failures, is_complete);
        let notes = self.notes();
        for seen in &mut fleet.clusters {
            seen.reports.lacks_backup_rule = self.rules.miss_backup(seen);
            seen.reports.backup_settings.store = Arc::clone(&self.store);
            if let Some(notes) = notes.get(&id(&*seen.cluster)) {
                notes.add_to(seen);
            }
        }
        fleet
    }
}
