//! Takes actions out of a plan: for a closed gate, a drain without progress, and another rollout.

use hcp_core::Severity;
use jiff::{SignedDuration, Timestamp};

use super::NodeRollout;
use super::adjust::{drain_of, keep_drained, updates};
use super::observe::Seen;
use crate::kube::drain::gate::Stage;
use crate::kube::drain::record::DrainRecord;
use crate::rollout::{Action, Node, Observed, Plan, RolloutRule};

/// The time in which another rollout takes back a cordon that came together with ours.
const COLLISION: SignedDuration = SignedDuration::from_mins(1);

impl NodeRollout {
    /// Gives back the nodes whose drain makes no progress.
    pub(super) fn give_back(&self, plan: &mut Plan, seen: &mut Seen, now: Timestamp) {
        for state in seen.observed.nodes.iter().filter(|state| may_return(state)) {
            let drained = seen.nodes.get(&state.name).zip(state.drain.as_ref());
            let pause =
                drained.and_then(|(node, drain)| self.drain.stall(node, drain, &seen.nodes, now));
            seen.postponed.extend(pause.map(|pause| (state.name.clone(), pause)));
        }
        for (node, pause) in &seen.postponed {
            plan.actions.retain(|action| action.node() != Some(node));
            plan.actions.push(Action::Uncordon { node: node.clone() });
            plan.find(Severity::Warning, pause.rule(node));
        }
    }

    /// Asks the gates for each cordon and each update. A closed gate stops them all.
    pub(super) async fn ask_gates(&self, plan: &mut Plan, seen: &mut Seen, now: Timestamp) {
        let Some(rule) = self.closed_gate(plan, seen, now).await else { return };
        let Seen { observed, nodes, postponed, .. } = seen;
        for (place, name, drain) in updates(plan, observed) {
            plan.actions[place] = keep_drained(name.clone());
            // The drain itself may have closed the gate, for example with an alert about its pods.
            let state = observed.nodes.iter().find(|state| state.name == name && may_return(state));
            let waited = now.duration_since(drain.ended.unwrap_or(now));
            let pause = state
                .and_then(|state| nodes.get(&state.name))
                .and_then(|node| self.drain.give_up(node, drain, waited, rule.to_string(), now));
            postponed.extend(pause.map(|pause| (name, pause)));
        }
        plan.actions.retain(|action| !takes_node(action, observed));
        plan.find(Severity::Warning, rule);
    }

    async fn closed_gate(
        &self,
        plan: &mut Plan,
        seen: &Seen,
        now: Timestamp,
    ) -> Option<RolloutRule> {
        let mut unanswered = Vec::new();
        for action in plan.actions.iter().filter(|action| takes_node(action, &seen.observed)) {
            if let Some(why) = seen.common_problem.clone() {
                return Some(RolloutRule::GateClosed {
                    gate: "health check of all nodes".to_owned(),
                    why,
                });
            }
            let Some(node) = action.node().and_then(|name| seen.nodes.get(name)) else { continue };
            let is_update = matches!(action, Action::Update { .. });
            let stage = if is_update { Stage::AfterDrain } else { Stage::BeforeCordon };
            match self.drain.pass_gates(node, stage, now).await {
                Ok(warnings) => unanswered.extend(warnings),
                Err(rule) => return Some(rule),
            }
        }
        for rule in unanswered {
            plan.find(Severity::Warning, rule);
        }
        None
    }

    /// Names the rollouts that keep our nodes out of service. If two have cordoned at the same
    /// moment, the one with the earlier name keeps its cordon, and the other one takes its own back.
    pub(super) fn meet_others(&self, plan: &mut Plan, seen: &Seen, now: Timestamp) {
        let (owner, Seen { observed, nodes, .. }) = (&self.drain.owner, seen);
        // Only control-plane nodes wait for a cordon outside their rollout.
        let has_control_plane = observed.nodes.iter().any(|node| node.control_plane);
        let outside = observed.other_control_plane.iter().filter(|_| has_control_plane);
        let states = observed.nodes.iter().chain(outside);
        let others = states.filter_map(|state| {
            Some((state.name.clone(), DrainRecord(nodes.get(&state.name)?).other_owner(owner)?))
        });
        let others: Vec<_> = others.collect();
        if !others.is_empty() && others.iter().all(|(_, other)| owner < other) {
            let is_new = |name: &str| {
                let started = nodes.get(name).and_then(|node| DrainRecord(node).started());
                started.is_some_and(|started| now.duration_since(started) < COLLISION)
                    && observed.nodes.iter().any(|it| {
                        it.name == name && it.revision != observed.revision && it.drain.is_some()
                    })
            };
            plan.actions
                .retain(|action| !matches!(action, Action::Uncordon { node } if is_new(node)));
        }
        let foreign = observed.nodes.iter().filter(|node| node.cordoned && node.drain.is_none());
        if foreign.clone().all(|node| others.iter().any(|(name, _)| *name == node.name)) {
            plan.findings.retain(|finding| !matches!(finding.rule, RolloutRule::Cordoned { .. }));
        }
        for (node, rollout) in others {
            plan.find(Severity::Notice, RolloutRule::OtherRollout { node, rollout });
        }
    }
}

/// A node that was returned for its update may reboot at any moment.
const fn may_return(node: &Node) -> bool {
    node.ready && node.updating.is_none()
}

/// Returns `true` for a new cordon, and for an update.
fn takes_node(action: &Action, observed: &Observed) -> bool {
    match action {
        Action::Drain { node, .. } => {
            drain_of(observed, node).is_none()
                && observed
                    .nodes
                    .iter()
                    .any(|state| state.name == *node && state.updating.is_none())
        }
        Action::Update { .. } => true,
        _ => false,
    }
}
