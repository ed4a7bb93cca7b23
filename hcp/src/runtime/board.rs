//! The reports of all tasks, for the status page.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt as _, StreamExt as _};
use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::control_plane_namespace;
use hcp_core::jiff::Timestamp;
use hcp_core::kube::ResourceExt as _;
use hcp_core::kube::runtime::reflector::{ObjectRef, Store};
use hcp_core::kube::runtime::watcher::Event;
use hcp_etcd::backup::{Backup, BackupError, Backups, Schedule};
use hcp_etcd::kube::{HostedEtcd, Repairer};
use hcp_etcd::{Clock as _, Report, SystemClock};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::metrics::MetricType;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::watch::Receiver;

use super::attention::{self, is_in_runbook};
use super::id;
use super::page::Page;
use super::problem::{Problem, Scope};
use super::row::Row;
use crate::causes::causes;

/// The state of all hosted clusters.
pub(super) struct Board {
    clusters: Store<HostedCluster>,
    pools: Store<NodePool>,
    schedule: Option<Schedule>,
    notes: Mutex<BTreeMap<String, Notes>>,
    unattended: Mutex<BTreeSet<String>>,
}

/// The reports of one cluster's tasks.
#[derive(Default)]
struct Notes {
    etcd: Option<Receiver<Option<Arc<Report>>>>,
    repairer: Option<Repairer>,
    backup: Option<Receiver<Option<Backup>>>,
    backup_problem: Option<Receiver<Option<Arc<BackupError>>>>,
    /// Gets each node pool of the cluster that changes.
    pools: Option<UnboundedSender<ObjectRef<NodePool>>>,
    /// The problem of each task that does not work.
    problems: BTreeMap<Scope, String>,
}

impl Notes {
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
    pub(super) fn new(
        clusters: Store<HostedCluster>,
        pools: Store<NodePool>,
        schedule: Option<Schedule>,
    ) -> Self {
        Self { clusters, pools, schedule, notes: Mutex::default(), unattended: Mutex::default() }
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

    pub(super) fn watch_etcd(&self, cluster: &str, reports: Receiver<Option<Arc<Report>>>) {
        self.notes().entry(cluster.to_owned()).or_default().etcd = Some(reports);
    }

    /// Notes who repairs an etcd, and logs each change. Never ends.
    pub(super) async fn follow_repairer(&self, cluster: &str, etcd: &HostedEtcd) {
        loop {
            let repairer = etcd.repairer().await.unwrap_or(Repairer::Unknown);
            let before =
                self.notes().get_mut(cluster).and_then(|notes| notes.repairer.replace(repairer));
            if before != Some(repairer) {
                tracing::info!(hosted_cluster = cluster, "{repairer}");
            }
            tokio::time::sleep(std::time::Duration::from_secs(10 * 60)).await;
        }
    }

    pub(super) fn watch_backups(&self, cluster: &str, backups: &Backups) {
        let mut notes = self.notes();
        let notes = notes.entry(cluster.to_owned()).or_default();
        notes.backup = Some(backups.subscribe());
        notes.backup_problem = Some(backups.problem());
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

    /// Waits until a runbook has paused the cluster, or until none has.
    pub(super) async fn until_runbook(&self, cluster: &HostedCluster, runs: bool) {
        let name = ObjectRef::from_obj(cluster);
        while self.clusters.get(&name).is_some_and(|cluster| is_in_runbook(&cluster)) != runs {
            tokio::time::sleep(std::time::Duration::from_secs(5)).await;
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

    /// Returns `true` once all clusters and pools were read.
    pub(super) fn is_complete(&self) -> bool {
        let clusters = self.clusters.wait_until_ready().now_or_never();
        let pools = self.pools.wait_until_ready().now_or_never();
        matches!((clusters, pools), (Some(Ok(())), Some(Ok(()))))
    }

    /// Returns the status page.
    pub(super) fn page(&self, now: Timestamp) -> Page {
        let mut pools: BTreeMap<String, Vec<Arc<NodePool>>> = BTreeMap::new();
        for pool in self.pools.state() {
            pools.entry(cluster_of(&pool)).or_default().push(pool);
        }
        let notes = self.notes();
        let unattended = self.unattended.lock().unwrap_or_else(PoisonError::into_inner);
        let rows = self.clusters.state().into_iter().map(|cluster| {
            let id = id(&cluster);
            let mut row = Row::new(&cluster, &pools.remove(&id).unwrap_or_default(), now);
            let own = cluster.namespace().unwrap_or_default();
            let plane = control_plane_namespace(&own, &cluster.name_any());
            let plane = plane.ok().filter(|plane| unattended.contains(plane));
            row.problems.extend(plane.as_deref().map(attention::unattended));
            let Some(notes) = notes.get(&id) else { return row };
            if let Some(report) = notes.etcd.as_ref().and_then(|reports| reports.borrow().clone()) {
                row.set_etcd(&report, notes.repairer);
            }
            if let (Some(schedule), Some(newest)) = (&self.schedule, &notes.backup) {
                row.set_backup(newest.borrow().as_ref(), schedule, now);
            }
            let problem = notes.backup_problem.as_ref().and_then(|error| error.borrow().clone());
            row.problems
                .extend(problem.map(|error| Problem::failure(Scope::Backup, causes(&*error))));
            for failure in notes.failures() {
                row.add_failure(failure);
            }
            row
        });
        let rows = rows.collect();
        let orphans = pools.keys().filter(|_| self.is_complete());
        let mut own = notes.get("").map(Notes::failures).unwrap_or_default();
        own.extend(orphans.map(|id| attention::orphans(id)));
        Page::new(rows, own, self.is_complete(), now)
    }
}

/// The metric with the number of problems on the page.
pub(super) struct Attention(pub(super) Arc<Board>);

impl Collector for Attention {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let help =
            "The number of problems on the status page. Those of the process have no cluster.";
        let mut family = encoder.encode_descriptor("attention", help, None, MetricType::Gauge)?;
        self.0.page(SystemClock.now()).counts().try_for_each(|(cluster, count)| {
            family.encode_family(&[("cluster", cluster)])?.encode_gauge(&count)
        })
    }
}

impl fmt::Debug for Attention {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Attention")
    }
}

/// Returns the namespace and the name of a pool's cluster, such as `clusters/prod`.
fn cluster_of(pool: &NodePool) -> String {
    let namespace = pool.metadata.namespace.as_deref().unwrap_or_default();
    format!("{namespace}/{}", pool.spec.cluster_name)
}
