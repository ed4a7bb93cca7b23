//! The Machines that a restore keeps paused until their Nodes are ready.

use hcp_core::pause::RESTORE_HOLD;

use crate::runbooks::data::decision::{Decision, Site};
use crate::runbooks::data::effect::{Effect, every_one};
use crate::runbooks::data::reason::Risk;
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::data::view::object::Object as _;

pub(crate) fn is_held(machine: &CapiObject) -> bool {
    machine.paused_by.as_ref().is_some_and(|by| by.starts_with(RESTORE_HOLD))
}

/// Returns `false` also if the Nodes have not been read.
pub(crate) fn has_ready_node(site: Site<'_>, machine: &CapiObject) -> bool {
    let node = site.hosted_nodes().ok().and_then(|nodes| nodes.get(machine.node.as_ref()?));
    node.is_some_and(|node| node.is_healthy_for(machine.provider_id.as_ref()))
}

/// Lists the Nodes of all held Machines.
fn nodes(site: Site<'_>) -> Decision<Option<String>> {
    let held = site.machines()?.iter().filter(|machine| is_held(machine));
    let nodes =
        every_one(held.map(|machine| machine.node.as_ref().unwrap_or(&machine.meta.id.name)));
    Ok(Some(nodes).filter(|nodes| !nodes.is_empty()))
}

/// Describes the holds that are left.
pub(crate) fn left(site: Site<'_>) -> Decision<Option<Risk>> {
    Ok(nodes(site)?.map(|nodes| Risk::MachinesHeld { nodes }))
}

/// Notes the holds on the `HostedCluster`, because the status of a fleet and an upgrade read no Machines.
pub(crate) fn publish(site: Site<'_>) -> Decision {
    let nodes = nodes(site)?;
    let outdated = site.cluster()?.filter(|cluster| cluster.held_nodes != nodes);
    site.apply_all(outdated.map(|cluster| Effect::NoteHeldNodes(cluster.id().clone(), nodes)))
}
