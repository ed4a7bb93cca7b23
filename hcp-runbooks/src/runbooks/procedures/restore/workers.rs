//! Keeps the machines that are newer than the backup.
//!
//! A health check deletes a machine at once if its Node is missing. So such a Machine is paused
//! before the restored API starts, and released when its Node is ready again.

use std::collections::BTreeSet;

use hcp_core::internal::RESTORE_HOLD;

use super::state::RestoreState;
use crate::runbooks::data::decision::{Decision, EngineRequest, SideReader, if_answered, wait};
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
pub(crate) fn prepare(state: &RestoreState, reader: SideReader<'_>) -> Decision {
    hold(state, reader, &state.workers.newer)
}

/// Saves the Nodes that the backup may lack, just before the API stops. Some may have joined since the plan.
pub(super) fn save_nodes(state: &RestoreState, reader: SideReader<'_>) -> Decision {
    let machines = if_answered(reader.machines())?.into_iter().flatten();
    let joined = machines
        .filter(|machine| machine.node_changed > Some(state.backup.time))
        .filter_map(node_of);
    let nodes: BTreeSet<_> = joined.chain(&state.workers.newer).cloned().collect();
    // Without copies, the result asks for a restart of the kubelets.
    if_answered(reader.apply(Effect::SaveNodes(nodes.into_iter().collect()))).map(drop)
}

/// Holds all machines whose Nodes the restored etcd lacks, and returns their nodes. A node may have
/// joined since the plan.
pub(super) fn hold_missing(
    state: &RestoreState,
    reader: SideReader<'_>,
) -> Decision<BTreeSet<String>> {
    // The API must not stay down for a broken Cluster API. The result names the gap.
    let Some(machines) = if_answered(reader.machines())? else { return Ok(BTreeSet::new()) };
    let mut missing = BTreeSet::new();
    for node in machines.iter().filter_map(node_of) {
        if !reader.live_keys()?.nodes.contains(node) {
            missing.insert(node.clone());
        }
    }
    hold(state, reader, &missing).map(|()| missing)
}

fn hold(state: &RestoreState, reader: SideReader<'_>, nodes: &BTreeSet<String>) -> Decision {
    if nodes.is_empty() || !replaces_machines(reader)? {
        return Ok(());
    }
    set_pause(reader, machines_of(reader, nodes)?, Some(&format!("{RESTORE_HOLD}{}", state.run)))
}

/// Releases what this run has held. The old data have all their Nodes.
pub(super) fn release_all(state: &RestoreState, reader: SideReader<'_>) -> Decision {
    let ours = Some(format!("{RESTORE_HOLD}{}", state.run));
    let machines = if_answered(reader.machines())?.into_iter().flatten();
    set_pause(reader, machines.filter(|machine| machine.paused_by == ours), None)
}

/// Creates the saved Nodes, and releases each machine whose Node becomes ready in time.
pub(super) fn bring_back(state: &RestoreState, reader: SideReader<'_>) -> Decision {
    if state.workers.newer.is_empty() {
        return Ok(());
    }
    let started = state.workers.api_started;
    let has_time = |since| reader.now.duration_since(since).as_secs().abs() < REPORT_SECONDS;
    let awaited = || {
        let nodes = reader.hosted_nodes()?;
        let missing = state.workers.newer.iter().filter(|name| !nodes.contains_key(*name));
        reader.apply(Effect::RecreateNodes(missing.cloned().collect()))?;
        let mut healthy = machines_of(reader, &state.workers.newer)?;
        healthy.retain(|machine| is_held(machine) && has_ready_node(reader, machine));
        set_pause(reader, healthy, None)?;
        Ok(some_of(state.workers.newer.iter().filter(|name| {
            let unready = nodes.get(*name).filter(|node| !node.is_ready);
            unready.and_then(|node| node.created.max(started)).is_some_and(has_time)
        })))
    };
    match awaited() {
        Ok(nodes) if nodes.is_empty() => Ok(()),
        Ok(nodes) => wait(Wait::NodesReturn { nodes }),
        // The machines stay held, and the result says so.
        Err(EngineRequest::Unreachable(_)) if !started.is_some_and(has_time) => Ok(()),
        Err(next) => Err(next),
    }
}

/// Returns the work that a finished run leaves to a person.
pub(crate) fn left(state: &RestoreState, reader: SideReader<'_>) -> Decision<Vec<Risk>> {
    let mut left = match holds::left(reader) {
        Err(EngineRequest::Unreachable(failure)) => {
            let what = "the Nodes of the Machines";
            return Ok(vec![Risk::NotChecked { what, cause: failure.text }]);
        }
        other => Vec::from_iter(other?),
    };
    if state.is_undo() {
        return Ok(left);
    }
    let mut others = machines_of(reader, &state.workers.newer)?;
    others.retain(|machine| !is_held(machine));
    if !others.is_empty() {
        if_answered(reader.hosted_nodes())?;
        others.retain(|machine| !has_ready_node(reader, machine));
    }
    let nodes = every_one(others.into_iter().filter_map(node_of));
    left.extend((!nodes.is_empty()).then_some(Risk::NodesAbsent { nodes }));
    let nodes = every_one(&state.workers.orphaned);
    left.extend((!nodes.is_empty()).then_some(Risk::NodesOrphaned { nodes }));
    Ok(left)
}

fn machines_of<'a>(
    reader: SideReader<'a>,
    nodes: &BTreeSet<String>,
) -> Decision<Vec<&'a CapiObject>> {
    let is_meant =
        |machine: &&CapiObject| node_of(machine).is_some_and(|node| nodes.contains(node));
    Ok(reader.machines()?.iter().filter(is_meant).collect())
}

fn node_of(object: &CapiObject) -> Option<&String> {
    object.node.as_ref().filter(|_| object.is_machine() && !object.meta.is_deleted)
}
