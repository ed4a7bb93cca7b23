//! Fits a plan to a host that updates the nodes itself. Pure.

use std::collections::BTreeSet;

use crate::drain::Drain;
use crate::rollout::{Action, Node, Observed, Plan, Why};

/// Leaves the cordons of others alone, and asks for up to `most` updates. `returned` are the nodes
/// whose update this process has asked for already.
pub(super) fn adjust(
    plan: &mut Plan,
    observed: &Observed,
    returned: &BTreeSet<String>,
    most: usize,
) {
    let is_running = |node: &&Node| node.updating.is_some() && node.revision != observed.revision;
    for state in observed.nodes.iter().filter(is_running).filter(|node| node.deleting.is_none()) {
        let node = state.name.clone();
        if !state.drain.as_ref().is_some_and(Drain::is_over) {
            // The node has lost its cordon or has got pods, and may reboot at any moment.
            let why = Why::Outdated(state.revision.clone());
            plan.actions.extend(state.ready.then_some(Action::Drain { node, why }));
        } else if !returned.contains(&node) {
            // The earlier process may have died before it began the update.
            plan.actions.insert(0, Action::Update { node });
        }
    }

    let foreign: BTreeSet<_> = observed
        .nodes
        .iter()
        .filter(|node| node.cordoned && node.drain.is_none())
        .map(|node| &node.name)
        .collect();
    let has_update = plan.actions.iter().any(|action| matches!(action, Action::Update { .. }));
    let mut updates = 0;
    plan.actions.retain(|action| match action {
        // Evictions may take long. An update must not wait behind them, because the plan gets old.
        Action::Drain { node, .. } => !has_update && !foreign.contains(node),
        Action::Update { .. } => {
            updates += 1;
            updates <= most
        }
        Action::Create { .. } | Action::Delete { .. } | Action::Uncordon { .. } => true,
    });
}
