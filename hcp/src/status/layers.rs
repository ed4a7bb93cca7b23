//! The layers of a cluster. If no node serves, the deepest broken layer is the cause of those above.

use hcp_core::internal::node_pool_conditions::{ALL_MACHINES_READY, ALL_NODES_HEALTHY};

use super::causes::is_of_version;
use super::problem::{Fact, Problem, ProblemKind, Scope};
use crate::incidents::{Reason, Topic};

/// The layers, the deepest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Layer {
    Instance,
    Node,
    /// The parts of the control plane that call pods on the nodes.
    ControlPlane,
    ClusterOperator,
    Condition,
}

/// The causes in the diagnosis of a pool that belong to a layer.
const HOLDS: [(Layer, &[&str]); 2] = [
    (Layer::Instance, &["instance", "instance-failed", "quota", "no-host"]),
    (Layer::Node, &["node-unhealthy", "not-joined", "ignition"]),
];

impl Layer {
    /// Returns `None` for a problem that does not depend on the nodes.
    pub(super) fn of(problem: &Problem) -> Option<Self> {
        let is_of_pool = matches!(problem.scope, Scope::NodePool(_));
        match (&problem.kind, problem.reason) {
            (ProblemKind::StuckPool(holds), _) => {
                let is_held = |ids: &[&str]| holds.iter().any(|id| ids.contains(id));
                HOLDS.iter().find(|(_, ids)| is_held(ids)).map(|(layer, _)| *layer)
            }
            (ProblemKind::Condition { kind, message }, _)
                if is_of_pool
                    && [ALL_MACHINES_READY, ALL_NODES_HEALTHY, "Ready"].contains(&&**kind) =>
            {
                Some(if message.contains("Instance") { Self::Instance } else { Self::Node })
            }
            (ProblemKind::Incident(Topic::SilentNodes | Topic::HostedNodes), _) => Some(Self::Node),
            (ProblemKind::Finding, _) if problem.has(Fact::LacksNodes) => Some(Self::Node),
            (ProblemKind::LoadBalancer | ProblemKind::HostedPods, _)
            | (_, Reason::TunnelDown | Reason::ApiService | Reason::Webhook) => {
                Some(Self::ControlPlane)
            }
            (_, Reason::ClusterOperator) => Some(Self::ClusterOperator),
            _ if is_of_version(problem) || problem.quotes("DataPlaneConnectionAvailable") => {
                Some(Self::Condition)
            }
            _ => None,
        }
    }
}

/// Joins the pools with the same cause, and all that follows if no node serves.
pub(super) fn join(problems: Vec<Problem>, no_node_serves: bool) -> Vec<Problem> {
    let is_outage = no_node_serves && problems.iter().any(is_deep);
    let (mut joined, mut layered) = (Vec::<Problem>::new(), Vec::new());
    for problem in problems {
        if is_outage && Layer::of(&problem).is_some() {
            layered.extend(flattened(problem));
        } else if let Some(same) = joined.iter_mut().find(|known| have_one_cause(known, &problem)) {
            same.effects.extend(flattened(problem));
        } else {
            joined.push(problem);
        }
    }
    // Within a layer, a look at the nodes says more than a pool, and a diagnosis more than a condition.
    layered.sort_by_key(|problem| {
        let rank = match problem.kind {
            ProblemKind::Incident(_) => 0,
            ProblemKind::StuckPool(_) => 1,
            _ => 2,
        };
        (Layer::of(problem).unwrap_or(Layer::Condition), rank)
    });
    let mut layered = layered.into_iter();
    if let Some(mut cause) = layered.next() {
        cause.effects.extend(layered.map(without_advice));
        joined.push(cause);
    }
    joined
}

/// Returns `true` for a problem of instances or of nodes.
pub(super) fn is_deep(problem: &Problem) -> bool {
    Layer::of(problem).is_some_and(|layer| layer <= Layer::Node)
}

fn have_one_cause(one: &Problem, other: &Problem) -> bool {
    if one.scope == other.scope && is_deep(one) && other.has(Fact::LacksNodes) {
        return true;
    }
    let are_pools = matches!((&one.scope, &other.scope), (Scope::NodePool(_), Scope::NodePool(_)));
    are_pools
        && match &one.kind {
            ProblemKind::StuckPool(_) => !one.holds.is_empty() && one.holds == other.holds,
            // The messages about machines may only count them.
            ProblemKind::Condition { message, .. } => {
                one.kind == other.kind && !message.is_empty() && Layer::of(one).is_none()
            }
            _ => false,
        }
}

fn flattened(mut problem: Problem) -> impl Iterator<Item = Problem> {
    let effects = std::mem::take(&mut problem.effects);
    std::iter::once(problem).chain(effects)
}

/// Removes the advice of an effect, which would lead away from the cause.
fn without_advice(mut effect: Problem) -> Problem {
    effect.text = effect.without_advice.take().unwrap_or(effect.text);
    effect
}
