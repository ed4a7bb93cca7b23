//! [`Shortage`]: a workload of the control plane lacks pods.

use std::fmt;

use hcp_core::conditions::{Condition, find};
use hcp_core::internal::Replicas;
use hcp_core::internal::hosted_cluster_conditions::DEGRADED;
use hcp_core::jiff::{SignedDuration, Timestamp};

use super::causes::{components, unavailable_deployments};
use super::problem::{Fact, Problem, ProblemKind, Scope};
use super::row::Row;
use super::work::has_served;
use super::{ClusterObservation, StatusNotice};
use crate::NextAction;
use crate::incidents::pods::PodState;
use crate::incidents::{ObjectName, Reason};

/// The time for a pod to be replaced, and the same during work on the control plane.
const GRACE: SignedDuration = SignedDuration::from_mins(15);
const WORK_GRACE: SignedDuration = SignedDuration::from_hours(1);

#[derive(Clone, Debug)]
pub(crate) struct Shortage {
    object: ObjectName,
    replicas: Replicas,
}

impl Shortage {
    /// Zero replicas are usual for some components, but not for etcd.
    pub(super) fn of(object: ObjectName, replicas: Replicas) -> Option<Self> {
        let found = Self { object, replicas };
        let lacks_pods = replicas.missing()? > 0 || (found.is_etcd() && replicas.wanted == Some(0));
        (replicas.is_reported && lacks_pods).then_some(found)
    }

    /// Adds a problem, a notice or nothing, depending on the age and on the work in progress.
    pub(super) fn add_to(&self, row: &mut Row, seen: &ClusterObservation, now: Timestamp) {
        if row.is_in_runbook || self.is_judged_elsewhere(row, seen) {
            return;
        }
        let pods = seen.pods.get().into_iter().flatten();
        // An evicted pod stays for days after its replacement.
        let counts = |pod: &&PodState| pod.is_waiting() || pod.is_being_replaced(now);
        let pods: Vec<_> =
            pods.filter(|pod| pod.component == self.object.name).filter(counts).collect();
        let since = self.since(seen, &pods);
        let mut work =
            row.progress.iter().filter(|(scope, ..)| !matches!(scope, Scope::NodePool(_)));
        let is_in_work = row.restart.is_some()
            || work.any(|(_, work, _)| since.is_none() || since >= work.since);
        let is_replaced = !pods.is_empty() && pods.iter().all(|pod| pod.is_being_replaced(now));
        // As in a probe, a member of etcd gets time only while something replaces it.
        let is_urgent = self.is_etcd()
            && has_served(&seen.cluster)
            && (self.lacks_quorum() || !(is_in_work || is_replaced));
        let grace = if is_in_work { WORK_GRACE } else { GRACE };
        if is_urgent || since.is_some_and(|since| now.duration_since(since) >= grace) {
            row.problems.push(self.problem(has_served(&seen.cluster)).since(since));
        } else if since.is_none() && row.places.is_some() {
            // In a live cluster, the pods are newer than the list of workloads, and have recovered.
            row.lacks_evidence = true;
            let text = format!("{self}; no object in the files says since when");
            row.status.notices.push(StatusNotice::new("progress", &text));
        }
    }

    fn is_etcd(&self) -> bool {
        self.object.kind == "StatefulSet" && self.object.name == "etcd"
    }

    fn lacks_quorum(&self) -> bool {
        self.replicas.ready <= self.replicas.wanted.unwrap_or(0) / 2
    }

    /// Returns `true` if a probe, a failing pod, a condition or an outage says more.
    fn is_judged_elsewhere(&self, row: &Row, seen: &ClusterObservation) -> bool {
        let name = &self.object.name;
        if self.is_etcd() {
            return seen.etcd.is_some();
        }
        let is_outage = self.replicas.ready == 0
            && ["kube-apiserver", "control-plane-operator"].contains(&&**name);
        is_outage
            || row.problems.iter().any(|problem| {
                components(problem).contains(name)
                    || unavailable_deployments(problem.evidence()).any(|other| other == name)
            })
    }

    fn since(&self, seen: &ClusterObservation, unready: &[&PodState]) -> Option<Timestamp> {
        let of_pods = || unready.iter().filter_map(|pod| pod.unready_since()).min();
        let names_it = |degraded: &&Condition| {
            unavailable_deployments(degraded.message()).any(|name| name == self.object.name)
        };
        let of_cluster = || find(seen.cluster.conditions(), DEGRADED).filter(names_it)?.since();
        self.replicas.lacking_since.or_else(of_pods).or_else(of_cluster)
    }

    fn problem(&self, has_served: bool) -> Problem {
        let (scope, reason) = match (self.is_etcd() && has_served, self.lacks_quorum()) {
            (true, true) => (Scope::Etcd, Reason::EtcdDown),
            (true, false) => (Scope::Etcd, Reason::EtcdDegraded),
            (false, _) => (Scope::Whole, Reason::PodFailing),
        };
        let found = Problem::finding(scope, self.to_string())
            .because(reason)
            .at(self.object.clone(), NextAction::InspectObject)
            .with(Fact::ScaledToZero, self.replicas.wanted == Some(0));
        Problem { kind: ProblemKind::Shortage, ..found }
    }
}

impl fmt::Display for Shortage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { object, replicas } = self;
        let pods = if self.is_etcd() { "members" } else { "pods" };
        match replicas.wanted {
            None | Some(0) => write!(f, "{object} is scaled to zero"),
            Some(wanted) => {
                write!(f, "{} of {wanted} {pods} of {object} are ready", replicas.ready)
            }
        }
    }
}
