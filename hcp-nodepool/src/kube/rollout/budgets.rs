//! [`Disruptions`]: the disruption budgets whose pods the rollout has evicted. Pure.
//!
//! A ready node does not prove that its workloads are back. A member of a database may have lost
//! its disk in the update, and after the last node, no blocked drain would show that.

use std::collections::BTreeMap;

use ::kube::ResourceExt as _;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use serde::{Deserialize, Serialize};

use super::workloads::{Degraded, Stops};
use crate::drain::{controller_of, count, covers, has_finished, is_ready};
use crate::rollout::RolloutRule;

/// The disrupted budgets, by namespace and name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Disruptions(BTreeMap<String, Disrupted>);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Disrupted {
    /// The number of ready pods before the first drain.
    healthy: i32,
    /// The time from which pods are missing although all nodes are in service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    since: Option<Timestamp>,
}

impl Disruptions {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Records the budgets that cover pods which are about to be evicted.
    pub(super) fn disrupt(&mut self, budgets: &[PodDisruptionBudget], pods: &[Pod]) {
        for budget in budgets.iter().filter(|budget| pods.iter().any(|pod| covers(budget, pod))) {
            let healthy = budget.status.as_ref().map_or(0, |status| count(status.current_healthy));
            self.0.entry(key(budget)).or_insert(Disrupted { healthy, since: None });
        }
    }

    /// Returns `true` if the budget has fewer ready pods than before. Only its pods tell why.
    pub(super) fn has_fewer(&self, budget: &PodDisruptionBudget) -> bool {
        let before = self.0.get(&key(budget)).zip(budget.status.as_ref());
        before.is_some_and(|(before, status)| count(status.current_healthy) < before.healthy)
    }

    pub(super) fn forget(&mut self, budget: &PodDisruptionBudget) {
        self.0.remove(&key(budget));
    }

    /// Returns `true` if pods of this budget have not come back. `is_idle` says that the rollout
    /// keeps no node out of service.
    pub(super) fn review(
        &mut self,
        budget: &PodDisruptionBudget,
        pods: &[Pod],
        is_idle: bool,
        now: Timestamp,
    ) -> bool {
        let (Some(before), Some(status)) = (self.0.get_mut(&key(budget)), &budget.status) else {
            return false;
        };
        // With a whole number in `minAvailable`, Kubernetes also expects the finished pods.
        let finished = pods.iter().filter(|pod| is_completed(pod)).count();
        let expected = count(status.expected_pods) - i32::try_from(finished).unwrap_or_default();
        let lacks = count(status.current_healthy) < before.healthy.min(expected);
        before.since = (lacks && is_idle).then(|| before.since.unwrap_or(now));
        lacks
    }

    /// Describes a budget whose pods have not come back.
    pub(super) fn describe(&self, budget: &PodDisruptionBudget, pods: &[Pod]) -> Degraded {
        let (ready, unready): (Vec<_>, Vec<_>) =
            pods.iter().filter(|pod| !has_finished(pod)).partition(|pod| is_ready(pod));
        let allowed = budget.status.as_ref().map_or(0, |status| count(status.disruptions_allowed));
        let nodes = ready.iter().filter_map(|pod| pod.spec.as_ref()?.node_name.clone());
        let pods = unready.iter().map(|pod| pod.name_any()).collect();
        Degraded {
            rule: RolloutRule::WorkloadDegraded { budget: key(budget), pods },
            since: self.0.get(&key(budget)).and_then(|before| before.since),
            stops: Stops::Nodes(nodes.filter(|_| allowed == 0).collect()),
        }
    }
}

/// A failed pod of any other controller is replaced, and is not counted by a budget with a percentage.
fn is_completed(pod: &Pod) -> bool {
    let is_replaced = controller_of(pod).is_some_and(|owner| {
        ["ReplicaSet", "ReplicationController", "StatefulSet"].contains(&&*owner.kind)
    });
    has_finished(pod) && !is_replaced
}

fn key(budget: &PodDisruptionBudget) -> String {
    format!("{}/{}", budget.namespace().unwrap_or_default(), budget.name_any())
}
