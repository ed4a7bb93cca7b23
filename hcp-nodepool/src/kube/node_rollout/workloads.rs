//! [`Workloads`]: the disruption budgets whose pods the rollout has evicted. Pure.
//!
//! A ready node does not prove that its workloads are back. A member of a database may have lost
//! its disk in the update, and after the last node, no blocked drain would show that.

use std::collections::BTreeMap;

use ::kube::ResourceExt as _;
use hcp_core::Severity;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use serde::{Deserialize, Serialize};

use crate::drain::{count, covers, has_finished, is_ready};
use crate::rollout::{Plan, RolloutRule};

/// The time in which an evicted pod is usually replaced.
const USUAL_START: SignedDuration = SignedDuration::from_mins(5);

/// The disrupted budgets, by namespace and name.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Workloads(BTreeMap<String, Disrupted>);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Disrupted {
    /// The number of ready pods before the first drain.
    healthy: i32,
    /// The time from which pods are missing although all nodes are in service.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    since: Option<Timestamp>,
}

/// A workload that has fewer ready pods than before the rollout.
pub(super) struct Degraded {
    rule: RolloutRule,
    since: Option<Timestamp>,
    /// The nodes whose drain the budget would block.
    pub(super) blocked_nodes: Vec<String>,
}

impl Workloads {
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

    /// Returns `true` if pods of this budget have not come back. `is_idle` says that the rollout
    /// keeps no node out of service.
    pub(super) fn review(
        &mut self,
        budget: &PodDisruptionBudget,
        is_idle: bool,
        now: Timestamp,
    ) -> bool {
        let (Some(before), Some(status)) = (self.0.get_mut(&key(budget)), &budget.status) else {
            return false;
        };
        let lacks = count(status.current_healthy) < before.healthy.min(count(status.expected_pods));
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
            blocked_nodes: nodes.filter(|_| allowed == 0).collect(),
        }
    }
}

/// Keeps the rollout from finishing while workloads are degraded. If nothing else is left to do, it
/// stops after the deadline.
pub(super) fn wait_for(
    plan: &mut Plan,
    degraded: &[Degraded],
    deadline: SignedDuration,
    now: Timestamp,
) {
    for workload in degraded {
        let severity = match workload.since.map(|since| now.duration_since(since)) {
            Some(waited) if plan.finished && waited >= deadline => Severity::Refusal,
            Some(waited) if waited >= USUAL_START => Severity::Warning,
            _ => Severity::Notice,
        };
        plan.find(severity, workload.rule.clone());
    }
    plan.finished &= degraded.is_empty();
}

fn key(budget: &PodDisruptionBudget) -> String {
    format!("{}/{}", budget.namespace().unwrap_or_default(), budget.name_any())
}
