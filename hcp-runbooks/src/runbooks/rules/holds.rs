//! The Machines that a restore keeps paused until their Nodes are ready.

use hcp_core::internal::RESTORE_HOLD;

use crate::runbooks::data::decision::{Decision, SideReader};
use crate::runbooks::data::effect::{Effect, every_one};
use crate::runbooks::data::reason::Risk;
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::data::view::object::Object as _;

pub(crate) fn is_held(machine: &CapiObject) -> bool {
    machine.paused_by.as_ref().is_some_and(|by| by.starts_with(RESTORE_HOLD))
}

/// Returns `false` also if the Nodes have not been read.
pub(crate) fn has_ready_node(reader: SideReader<'_>, machine: &CapiObject) -> bool {
    let node = reader.hosted_nodes().ok().and_then(|nodes| nodes.get(machine.node.as_ref()?));
    node.is_some_and(|node| node.is_healthy_for(machine.provider_id.as_ref()))
}

/// Lists the Nodes of all held Machines.
fn nodes(reader: SideReader<'_>) -> Decision<Option<String>> {
    let held = reader.machines()?.iter().filter(|machine| is_held(machine));
    let nodes =
        every_one(held.map(|machine| machine.node.as_ref().unwrap_or(&machine.meta.id.name)));
    Ok(Some(nodes).filter(|nodes| !nodes.is_empty()))
}

/// Describes the holds that are left.
pub(crate) fn left(reader: SideReader<'_>) -> Decision<Option<Risk>> {
    Ok(nodes(reader)?.map(|nodes| Risk::MachinesHeld { nodes }))
}

/// Notes the holds on the `HostedCluster`, because the status of a fleet and an upgrade read no Machines.
pub(crate) fn publish(reader: SideReader<'_>) -> Decision {
    let nodes = nodes(reader)?;
    let outdated = reader.cluster()?.filter(|cluster| cluster.held_nodes != nodes);
    reader.apply_all(outdated.map(|cluster| Effect::NoteHeldNodes(cluster.id().clone(), nodes)))
}
