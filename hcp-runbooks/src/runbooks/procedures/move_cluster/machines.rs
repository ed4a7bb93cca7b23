//! Hands the machines from one side to the other, so that none is created, deleted or forgotten.

use super::context::DecisionContext;
use crate::runbooks::data::decision::{Decision, SideReader, refuse, refuse_each};
use crate::runbooks::data::effect::joined;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::machines::{COPY_PAUSE, CapiObject};
use crate::runbooks::data::view::object::Object as _;
use crate::runbooks::rules::machines::set_pause;

/// Returns the health checks. They delete machines whose nodes they do not see, so they must be
/// paused until DNS leads the nodes to their side.
pub(super) fn health_checks(reader: SideReader<'_>) -> Decision<impl Iterator<Item = &CapiObject>> {
    Ok(reader.machines()?.iter().filter(|object| object.is_health_check()))
}

/// Pauses all copies and refuses if the destination has created, changed or deleted one. The source
/// may have lost originals since they were copied.
pub(super) fn copies_are_unchanged(context: DecisionContext<'_>) -> Decision {
    let copies = context.destination.machines()?;
    let changed = context
        .source
        .machines()?
        .iter()
        .filter(|original| differs(original, original.counterpart(copies)));
    let created = copies.iter().filter(|copy| copy.is_machine() && !copy.is_of(context.run()));
    let machines: Vec<_> = changed.chain(created).map(CapiObject::id).collect();
    if machines.is_empty() {
        return Ok(());
    }
    set_pause(context.destination, copies, Some(COPY_PAUSE))?;
    refuse(Refusal::MachinesDiffer { machines: joined(machines) })
}

fn differs(original: &CapiObject, copy: Option<&CapiObject>) -> bool {
    if original.is_machine() && copy.is_none_or(|copy| copy.provider_id != original.provider_id) {
        return true;
    }
    // Controllers that run may delete objects of other kinds, such as old templates.
    let is_needed = original.stands_for_instance();
    !original.meta.is_deleted
        && copy.map_or(is_needed, |copy| {
            copy.meta.is_deleted && (is_needed || copy.paused_by.is_some())
        })
}

/// Refuses to remove a side that alone knows a machine, because nobody would ever end its instance.
/// Terminating machines count, too: their controllers are stopped.
pub(super) fn none_is_left_behind(context: DecisionContext<'_>) -> Decision {
    let leaving = context.leaving();
    let staying = context.staying().machines()?;
    // The side that stays may have deleted its object of a machine that both have had.
    let was_shared = |machine: &CapiObject| {
        if context.state.is_undo() {
            machine.is_of(context.run())
        } else {
            context.state.copies.machines.iter().flatten().any(|name| *name == machine.id().name)
        }
    };
    let unknown = leaving.machines()?.iter().filter(|object| {
        object.is_machine() && !was_shared(object) && object.counterpart(staying).is_none()
    });
    refuse_each(unknown.map(|machine| Refusal::MachineLeftBehind {
        side: leaving.side,
        name: machine.id().name.clone(),
        provider_id: machine.provider_id.as_deref().unwrap_or("no providerID yet").to_owned(),
    }))
}
