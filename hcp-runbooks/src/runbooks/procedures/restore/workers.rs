//! Keeps the machines that are newer than the backup.
//!
//! A health check deletes a machine at once if its Node is missing. So such a Machine is paused
//! before the restored API starts, and released when its Node is ready again.

use std::collections::BTreeSet;

use hcp_core::pause::RESTORE_HOLD;

use super::state::RestoreState;
use crate::runbooks::data::decision::{Decision, Next, Site, if_answered, wait};
use crate::runbooks::data::effect::{Effect, every_one, some_of};
use crate::runbooks::data::reason::{Risk, Wait};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::rules::forecast::replaces_machines;
use crate::runbooks::rules::holds::{self, has_ready_node, is_held};
use crate::runbooks::rules::machines::set_pause;

/// The seconds in which a kubelet has found the API, and has reported.
const REPORT_SECONDS: i64 = 90;

/// Holds the machines that the plan has found.
pub(crate) fn prepare(state: &RestoreState, site: Site<'_>) -> Decision {
    hold(state, site, &state.workers.newer)
}

/// Saves the Nodes that the backup may lack, just before the API stops. Some may have joined since the plan.
pub(super) fn save_nodes(state: &RestoreState, site: Site<'_>) -> Decision {
    let machines = if_answered(site.machines())?.into_iter().flatten();
    let joined = machines
        .filter(|machine| machine.node_changed > Some(state.backup.time))
        .filter_map(node_of);
    let nodes: BTreeSet<_> = joined.chain(&state.workers.newer).cloned().collect();
    // Without copies, the result asks for a restart of the kubelets.
    if_answered(site.apply(Effect::SaveNodes(nodes.into_iter().collect()))).map(drop)
}

/// Holds all machines whose Nodes the restored etcd lacks, and returns their nodes. A node may have
/// joined since the plan.
pub(super) fn hold_missing(state: &RestoreState, site: Site<'_>) -> Decision<BTreeSet<String>> {
    // The API must not stay down for a broken Cluster API. The result names the gap.
    let Some(machines) = if_answered(site.machines())? else { return Ok(BTreeSet::new()) };
    let mut missing = BTreeSet::new();
    for node in machines.iter().filter_map(node_of) {
        if !site.live_keys()?.nodes.contains(node) {
            missing.insert(node.clone());
        }
    }
    hold(state, site, &missing).map(|()| missing)
}

fn hold(state: &RestoreState, site: Site<'_>, nodes: &BTreeSet<String>) -> Decision {
    if nodes.is_empty() || !replaces_machines(site)? {
        return Ok(());
    }
    set_pause(site, machines_of(site, nodes)?, Some(&format!("{RESTORE_HOLD}{}", state.run)))
}

/// Releases what this run has held. The old data have all their Nodes.
pub(super) fn release_all(state: &RestoreState, site: Site<'_>) -> Decision {
    let ours = Some(format!("{RESTORE_HOLD}{}", state.run));
    let machines = if_answered(site.machines())?.into_iter().flatten();
    set_pause(site, machines.filter(|machine| machine.paused_by == ours), None)
}

/// Creates the saved Nodes, and releases each machine whose Node becomes ready in time.
pub(super) fn bring_back(state: &RestoreState, site: Site<'_>) -> Decision {
    if state.workers.newer.is_empty() {
        return Ok(());
    }
    let started = state.workers.api_started;
    let has_time = |since| site.now.duration_since(since).as_secs().abs() < REPORT_SECONDS;
    let awaited = || {
        let nodes = site.hosted_nodes()?;
        let missing = state.workers.newer.iter().filter(|name| !nodes.contains_key(*name));
        site.apply(Effect::RecreateNodes(missing.cloned().collect()))?;
        let mut healthy = machines_of(site, &state.workers.newer)?;
        healthy.retain(|machine| is_held(machine) && has_ready_node(site, machine));
        set_pause(site, healthy, None)?;
        Ok(some_of(state.workers.newer.iter().filter(|name| {
            let unready = nodes.get(*name).filter(|node| !node.is_ready);
            unready.and_then(|node| node.created.max(started)).is_some_and(has_time)
        })))
    };
    match awaited() {
        Ok(nodes) if nodes.is_empty() => Ok(()),
        Ok(nodes) => wait(Wait::NodesReturn { nodes }),
        // The machines stay held, and the result says so.
        Err(Next::Unreachable(_)) if !started.is_some_and(has_time) => Ok(()),
        Err(next) => Err(next),
    }
}

/// Returns the work that a finished run leaves to a person.
pub(crate) fn left(state: &RestoreState, site: Site<'_>) -> Decision<Vec<Risk>> {
    let mut left = match holds::left(site) {
        Err(Next::Unreachable(failure)) => {
            let what = "the Nodes of the Machines";
            return Ok(vec![Risk::NotChecked { what, cause: failure.text }]);
        }
        other => Vec::from_iter(other?),
    };
    if state.is_undo() {
        return Ok(left);
    }
    let mut others = machines_of(site, &state.workers.newer)?;
    others.retain(|machine| !is_held(machine));
    if !others.is_empty() {
        if_answered(site.hosted_nodes())?;
        others.retain(|machine| !has_ready_node(site, machine));
    }
    let nodes = every_one(others.into_iter().filter_map(node_of));
    left.extend((!nodes.is_empty()).then_some(Risk::NodesAbsent { nodes }));
    let nodes = every_one(&state.workers.orphaned);
    left.extend((!nodes.is_empty()).then_some(Risk::NodesOrphaned { nodes }));
    Ok(left)
}

fn machines_of<'a>(site: Site<'a>, nodes: &BTreeSet<String>) -> Decision<Vec<&'a CapiObject>> {
    let is_meant =
        |machine: &&CapiObject| node_of(machine).is_some_and(|node| nodes.contains(node));
    Ok(site.machines()?.iter().filter(is_meant).collect())
}

fn node_of(object: &CapiObject) -> Option<&String> {
    object.node.as_ref().filter(|_| object.is_machine() && !object.meta.is_deleted)
}
