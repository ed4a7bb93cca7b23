//! Gives the new control plane the machines whose nodes have reported. All others stay paused.
//!
//! A health check skips a paused machine, and its set still counts it. So nothing replaces it.

use std::collections::BTreeSet;

use super::context::{DecisionContext, SilentNodes};
use crate::runbooks::data::decision::{Decision, refuse, wait};
use crate::runbooks::data::effect::{Effect, joined};
use crate::runbooks::data::reason::{Refusal, Wait};
use crate::runbooks::data::recovered::{Nodes, Recovered, SilentMachine, hosts};
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::data::view::object::Object as _;
use crate::runbooks::rules;
use crate::runbooks::rules::machines::{is_held, listen, set_pause, with_parts};

/// Returns the nodes that report, once none is missing or the caller goes on without them.
pub(super) fn await_nodes(context: DecisionContext<'_>) -> Decision<BTreeSet<String>> {
    let destination = context.destination;
    // A set would replace a machine that is missing, and its instance would be forgotten.
    let copies = destination.machines()?;
    let lost = context.saved_machines()?.iter().filter(|saved| {
        saved.stands_for_instance()
            && saved.counterpart(copies).is_none_or(|copy| copy.meta.is_deleted)
    });
    let machines = joined(lost.map(CapiObject::id));
    if !machines.is_empty() && context.silent_nodes == SilentNodes::Await {
        return refuse(Refusal::MachinesGone { machines });
    }
    let live = listen(destination)?;
    rules::dns::refresh(destination, context.archive, context.silent_nodes == SilentNodes::Await)?;
    if context.silent_nodes == SilentNodes::Await {
        all_report(context, live)?;
    }
    Ok(live.clone())
}

fn all_report(context: DecisionContext<'_>, live: &BTreeSet<String>) -> Decision {
    let addresses = hosts(&context.original()?.addresses);
    let mut silent =
        context.saved_machines()?.iter().filter(|saved| is_silent(saved, live)).peekable();
    if silent.peek().is_some() {
        let machines = joined(silent.map(|machine| &machine.id().name));
        return wait(Wait::NodesSilent { hosts: addresses, machines });
    }
    // Nodes without machines have no other witness than their Leases in the restored data.
    if live.is_empty()
        && context.nodes()? != Nodes::Lost
        && !context.destination.known_nodes()?.is_empty()
    {
        return wait(Wait::NoNodeReports { addresses });
    }
    rules::hosts::have_arrived(context.destination)
}

/// Releases the machines and the pools, and the health checks when the machines have their nodes.
pub(super) fn adopt(context: DecisionContext<'_>) -> Decision {
    if context.nodes()? != Nodes::Adopted {
        return Ok(());
    }
    let DecisionContext { state, archive, destination, .. } = context;
    let saved = context.saved_machines()?;
    let silent: Vec<_> = silent_machines(context, &state.nodes)?
        .into_iter()
        .flat_map(|machine| with_parts(machine, saved))
        .collect();
    let released = destination.machines()?.iter().filter(|copy| {
        copy.is_of(&state.run)
            && copy.counterpart(silent.iter().copied()).is_none()
            && !is_held(copy, saved, &state.run)
    });
    let (checks, others): (Vec<_>, Vec<_>) = released.partition(|copy| copy.is_health_check());
    set_pause(destination, others.iter().copied(), None)?;

    let originals = &archive.roots()?.pools;
    let paused = destination.roots()?.pools.iter().filter(|copy| copy.root.is_paused_copy());
    destination.apply_all(paused.map(|copy| {
        Effect::SetPausedUntil(
            copy.id().clone(),
            copy.counterpart(originals).and_then(|original| original.root.paused_until.clone()),
        )
    }))?;

    // The run may have stood still since the nodes reported, so they must report again.
    let live = destination.live_nodes()?;
    let mut adopted = others.iter().filter(|copy| copy.is_machine() && !copy.meta.is_deleted);
    if let Some(machine) =
        adopted.find(|copy| copy.node.as_ref().is_none_or(|node| !live.contains(node)))
    {
        return wait(Wait::MachineUnadopted { machine: machine.id().name.clone() });
    }
    set_pause(destination, checks, None)
}

/// Returns the result of a finished recovery.
pub(crate) fn report(context: DecisionContext<'_>) -> Decision<Recovered> {
    let saved = context.saved_machines()?;
    let copies = context.destination.machines()?;
    let silent = silent_machines(context, &context.state.nodes)?
        .into_iter()
        .filter(|machine| machine.counterpart(copies).is_some());
    let silent = silent.map(|machine| SilentMachine {
        name: machine.id().name.clone(),
        provider_id: machine.provider_id.clone(),
        objects: with_parts(machine, saved)
            .map(|part| {
                let kind = &part.id().collection.resource;
                format!("{}.{}/{}", kind.plural, kind.group, part.id().name)
            })
            .collect(),
    });
    let has_machine = |node: &String| {
        saved.iter().any(|machine| {
            machine.node.as_ref() == Some(node) && machine.counterpart(copies).is_some()
        })
    };
    let (adopted, without_machine) = context.state.nodes.iter().cloned().partition(has_machine);
    // This reads the Leases, so that a process that has not waited for the nodes knows them, too.
    context.destination.live_nodes()?;
    let unheard = context.destination.known_nodes()?.difference(&context.state.nodes);
    let unheard = unheard.filter(|node| !has_machine(node)).cloned().collect();
    let paused =
        context.destination.roots()?.pools.iter().filter(|pool| {
            pool.root.is_paused_by_other(&context.state.run, context.destination.now)
        });
    Ok(Recovered {
        cluster: context.destination.location().target.to_string(),
        namespace: context.destination.location().namespace.clone(),
        nodes: context.nodes()?,
        adopted,
        silent: silent.collect(),
        without_machine,
        unheard,
        paused_pools: paused.map(|pool| pool.id().name.clone()).collect(),
    })
}

/// Returns the machines that must stay paused: their nodes have not reported, or their Agents are missing.
fn silent_machines<'a>(
    context: DecisionContext<'a>,
    live: &BTreeSet<String>,
) -> Decision<Vec<&'a CapiObject>> {
    let saved = context.saved_machines()?;
    let mut hostless = Vec::new();
    if let Some(namespace) = rules::hosts::namespace(context.archive)? {
        hostless = rules::hosts::without_agent(context.destination, namespace, saved)?;
        // A machine that is released has found its Agent. Its pool may have replaced it since.
        let copies = context.destination.machines()?;
        hostless
            .retain(|part| part.counterpart(copies).is_some_and(|copy| copy.paused_by.is_some()));
    }
    let lacks_agent = |machine: &CapiObject| {
        let mut owners = hostless.iter().flat_map(|part| &part.meta.owners);
        machine.is_machine() && owners.any(|owner| owner.uid == machine.id().uid)
    };
    Ok(saved.iter().filter(|machine| is_silent(machine, live) || lacks_agent(machine)).collect())
}

fn is_silent(object: &CapiObject, live: &BTreeSet<String>) -> bool {
    object.is_machine() && object.node.as_ref().is_none_or(|node| !live.contains(node))
}
