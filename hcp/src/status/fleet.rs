//! [`FleetObservation`]: everything that was read about the clusters of a management cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hcp_core::OPERATOR_NAMESPACE;
use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::conditions::{ConditionStatus, find};
use hcp_core::internal::hosted_cluster_conditions::{DEGRADED, ETCD_AVAILABLE};
use hcp_core::jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;

use super::observation::Volumes;
use super::orphans::Orphans;
use super::places::Places;
use super::problem::{Problem, Scope};
use super::row::Freshness;
use super::standby::StandbyStatus;
use super::workloads::{Operators, RolloutLoop};
use super::{
    ClusterObservation, FleetStatus, ProblemStatus, Seen, StatusNotice, command, headline, objects,
    shared,
};
use crate::NextAction;
use crate::incidents::Reason;
use crate::incidents::evidence::Warnings;
use crate::incidents::placement::Nodes;
use crate::incidents::pods::{self, Dependencies, PodState};
use crate::status::cluster::{Cluster, cluster_of};

/// The plain data from which [`judge`](Self::judge) makes the status of a fleet.
#[non_exhaustive]
#[derive(Clone, Debug)]
pub struct FleetObservation {
    /// The clusters.
    pub clusters: Vec<ClusterObservation>,
    /// The problems that belong to no single cluster.
    problems: Vec<Problem>,
    is_complete: bool,
    freshness: Freshness,
    standby: Option<StandbyStatus>,
    pub(crate) notices: Vec<StatusNotice>,
    pub(crate) places: Places,
    orphans: Vec<Orphans>,
    operator_loops: Vec<RolloutLoop>,
    /// The pods of the HyperShift operator, and the things that explain them.
    operator_pods: Vec<PodState>,
    nodes: Arc<Nodes>,
    warnings: Arc<Warnings>,
}

/// The things that one request reads for all clusters.
#[derive(Default)]
pub(crate) struct Surroundings {
    pub(crate) operators: Operators,
    pub(crate) pods: Seen<NotablePods>,
    pub(crate) nodes: Seen<Arc<Nodes>>,
    pub(crate) warnings: Seen<Arc<Warnings>>,
    pub(crate) volumes: Seen<Arc<Volumes>>,
    pub(crate) standby: Option<StandbyStatus>,
}

/// The pods that may be the cause of an incident, by namespace and name.
#[derive(Default)]
pub(crate) struct NotablePods(BTreeMap<String, BTreeMap<String, PodState>>);

impl FleetObservation {
    /// Gives each cluster its pools, and its part of the surroundings. `failures` are those of the
    /// process. `is_complete` is `false` until all clusters and pools were read.
    pub(crate) fn new(
        clusters: Vec<Arc<HostedCluster>>,
        all_pools: Vec<Arc<NodePool>>,
        around: &Surroundings,
        failures: Vec<Problem>,
        is_complete: bool,
    ) -> Self {
        let mut problems = failures;
        problems.extend(around.operators.problem());
        let recoveries = around.standby.iter().flat_map(|standby| &standby.clusters);
        problems.extend(recoveries.filter(|found| !found.is_ready).map(|found| {
            let obstacle = found.findings.first().map_or("", String::as_str);
            let text = format!("{} is not ready for a recovery here: {obstacle}", found.cluster);
            Problem::finding(Scope::Whole, text).because(Reason::NotRecoverable)
        }));
        let has = |reason| problems.iter().any(|problem| problem.reason == reason);
        let freshness = if has(Reason::ApiDown) {
            Freshness::ApiDown
        } else if !is_complete || has(Reason::WatchStale) || has(Reason::OperatorDown) {
            Freshness::Stale
        } else {
            Freshness::Fresh
        };

        let mut pools = BTreeMap::<_, Vec<_>>::new();
        for pool in all_pools {
            pools.entry(cluster_of(&pool)).or_default().push(pool);
        }
        let clusters = clusters.into_iter().map(|cluster| {
            let Cluster { id, control_plane, .. } = Cluster::of(&cluster);
            let should_serve = objects::should_serve(&cluster);
            let mut seen = ClusterObservation::new(cluster, pools.remove(&id).unwrap_or_default());
            seen.nodes = around.nodes.clone();
            seen.reports.volumes = around.volumes.clone();
            seen.reports.freshness = freshness;
            seen.reports.operator_downtime =
                around.operators.unattended.get(&control_plane).copied();
            seen.reports.rollout_loops = around.operators.loops_in(&control_plane);
            seen.reports.shortages = around.operators.shortages_in(&control_plane);
            seen.reports.api_downtime =
                around.operators.stopped_apis.get(&control_plane).copied().filter(|_| should_serve);
            seen
        });
        let clusters = clusters.collect();
        let left_over = pools.into_iter().filter(|_| is_complete);
        let mut fleet = Self {
            clusters,
            problems,
            is_complete,
            freshness,
            standby: around.standby.clone(),
            notices: Vec::new(),
            places: Places::default(),
            orphans: left_over.map(|(cluster, pools)| Orphans::new(cluster, &pools)).collect(),
            operator_loops: around.operators.loops_in(OPERATOR_NAMESPACE),
            operator_pods: Vec::new(),
            nodes: around.nodes.get().cloned().unwrap_or_default(),
            warnings: Arc::default(),
        };
        fleet.note_failure("nodes", &around.nodes);
        fleet.set_pods(&around.pods);
        fleet.set_warnings(&around.warnings);
        fleet
    }

    /// Gives each cluster the pods of its control plane.
    pub(crate) fn set_pods(&mut self, pods: &Seen<NotablePods>) {
        for seen in &mut self.clusters {
            seen.pods = pods.map(|pods| pods.of(&Cluster::of(&seen.cluster).control_plane));
        }
        self.operator_pods = pods.get().map(|pods| pods.of(OPERATOR_NAMESPACE)).unwrap_or_default();
        self.operator_pods.retain(|pod| pod.name.starts_with("operator-"));
        self.note_failure("pods", pods);
    }

    pub(crate) fn set_warnings(&mut self, warnings: &Seen<Arc<Warnings>>) {
        for seen in &mut self.clusters {
            seen.warnings = warnings.clone();
        }
        self.warnings = warnings.get().cloned().unwrap_or_default();
        self.note_failure("events", warnings);
    }

    /// Adds a problem that may hide others, so that no cluster is ok.
    pub(crate) fn doubt(&mut self, problem: Problem) {
        self.problems.push(problem);
        self.clusters.iter_mut().for_each(|seen| seen.reports.freshness = Freshness::Stale);
    }

    /// Adds one problem for a list that all clusters lack.
    fn note_failure<T>(&mut self, kind: &str, list: &Seen<T>) {
        if let (Seen::Failed(error), false) = (list, self.freshness == Freshness::ApiDown) {
            let text = format!("{kind} cannot be listed: {error}");
            self.problems.push(Problem::failure(Scope::Whole, text).because(Reason::NotChecked));
        }
    }

    /// Returns the status of all clusters at this time. This is a pure function.
    #[must_use]
    pub fn judge(&self, now: Timestamp) -> FleetStatus {
        let mut clusters: Vec<_> = self.clusters.iter().map(|seen| seen.judge(now)).collect();
        clusters.sort_unstable_by(|a, b| (b.severity, &a.cluster).cmp(&(a.severity, &b.cluster)));
        let mut problems = self.problems.clone();
        problems.extend(self.orphans.iter().filter_map(|orphans| orphans.problem(now)));
        problems.extend(self.operator_loops.iter().filter_map(|it| it.problem(now)));
        problems.sort_by_key(Problem::order);
        let mut notices = self.notices.clone();
        notices.extend(self.orphans.iter().filter_map(|it| it.notice(now)));
        FleetStatus {
            time: now,
            is_complete: self.is_complete,
            is_stale: self.freshness != Freshness::Fresh,
            is_from_files: false,
            context: None,
            problems: problems.into_iter().map(|problem| self.advise(problem, now)).collect(),
            shared: shared::among(&clusters),
            notices,
            clusters,
            standby: self.standby.clone(),
        }
    }

    fn advise(&self, mut problem: Problem, now: Timestamp) -> ProblemStatus {
        let mut action = problem.reason.next_action();
        if problem.scope == Scope::Files {
            action = NextAction::CollectDump;
        } else if problem.scope == Scope::HyperShiftOperator {
            let around = Dependencies {
                namespace: OPERATOR_NAMESPACE,
                nodes: &self.nodes,
                warnings: &self.warnings,
                cluster: None,
            };
            action = NextAction::ReadOperatorLog;
            if let Some(pod) = pods::of_namespace(around, &self.operator_pods, false, now).pop() {
                problem.text = format!("{}\n{}", problem.text, pod.message);
                problem.waiter = pod.waiter;
                problem.since = problem.since.or(pod.since);
                problem = problem.at(pod.object, pod.next_action);
            }
        }
        let mut status = problem.status(
            headline::of(&problem),
            Some(problem.root.as_ref().map_or(action, |root| root.1)),
        );
        status.command = self
            .places
            .command(&status, None, "")
            .or_else(|| command::of_problem(&problem, &status, None));
        // Other actions need a cluster, and so does an acceptance.
        status.next_action = status.next_action.filter(|_| status.command.is_some());
        status.ids.clear();
        status
    }
}

impl NotablePods {
    /// Notes the new state of a pod.
    pub(crate) fn apply(&mut self, pod: &Pod, now: Timestamp) {
        let Some(state) = PodState::of(pod, now) else { return self.remove(pod) };
        let namespace = pod.metadata.namespace.clone().unwrap_or_default();
        self.0.entry(namespace).or_default().insert(state.name.clone(), state);
    }

    pub(crate) fn remove(&mut self, pod: &Pod) {
        let (Some(namespace), Some(name)) = (&pod.metadata.namespace, &pod.metadata.name) else {
            return;
        };
        let Some(pods) = self.0.get_mut(namespace) else { return };
        pods.remove(name);
        if pods.is_empty() {
            self.0.remove(namespace);
        }
    }

    /// Returns the namespaces whose Events may explain a problem. Usually there are none.
    pub(crate) fn troubled<'a>(
        &self,
        clusters: impl Iterator<Item = &'a Arc<HostedCluster>>,
    ) -> BTreeSet<String> {
        let waits = |namespace: &str| {
            self.0.get(namespace).is_some_and(|pods| pods.values().any(PodState::is_waiting))
        };
        let planes = clusters.filter_map(|cluster| {
            let is = |kind, status| {
                find(cluster.conditions(), kind).is_some_and(|found| found.status == status)
            };
            let lacks_pods =
                is(DEGRADED, ConditionStatus::True) || is(ETCD_AVAILABLE, ConditionStatus::False);
            Some(Cluster::of(cluster).control_plane).filter(|plane| lacks_pods || waits(plane))
        });
        planes.chain(waits(OPERATOR_NAMESPACE).then(|| OPERATOR_NAMESPACE.to_owned())).collect()
    }

    fn of(&self, namespace: &str) -> Vec<PodState> {
        self.0.get(namespace).into_iter().flat_map(BTreeMap::values).cloned().collect()
    }
}
