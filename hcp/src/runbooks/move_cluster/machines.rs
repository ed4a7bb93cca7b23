//! Hands the machines from one side to the other, so that none is created, deleted or forgotten.

use super::look::Look;
use crate::runbooks::decision::{Decision, Site, refuse, refuse_each};
use crate::runbooks::effect::{Effect, joined};
use crate::runbooks::reason::Refusal;
use crate::runbooks::steps::RunState as _;
use crate::runbooks::view::machines::{COPY_PAUSE, CapiObject};
use crate::runbooks::view::object::{Object as _, leaves_first};

/// Gives the objects that lack a pause this value, or ends their pauses. Machines come first.
pub(super) fn set_pause<'a>(
    site: Site<'_>,
    objects: impl IntoIterator<Item = &'a CapiObject>,
    value: Option<&str>,
) -> Decision {
    let wrong = objects.into_iter().filter(|object| object.paused_by.is_some() != value.is_some());
    site.apply(Effect::SetMachinePause(leaves_first(wrong), value.map(str::to_owned)))
}

/// Returns the health checks. They delete machines whose nodes they do not see, so they must be
/// paused until DNS leads the nodes to their side.
pub(super) fn health_checks(site: Site<'_>) -> Decision<impl Iterator<Item = &CapiObject>> {
    Ok(site.machines()?.iter().filter(|object| object.is_health_check()))
}

/// Pauses all copies and refuses if the destination has created, changed or deleted one. The source
/// may have lost originals since they were copied.
pub(super) fn copies_are_unchanged(look: Look<'_>) -> Decision {
    let copies = look.destination.machines()?;
    let changed = look
        .source
        .machines()?
        .iter()
        .filter(|original| differs(original, original.counterpart(copies)));
    let created = copies.iter().filter(|copy| copy.is_machine() && !copy.is_of(look.run()));
    let machines: Vec<_> = changed.chain(created).map(CapiObject::id).collect();
    if machines.is_empty() {
        return Ok(());
    }
    set_pause(look.destination, copies, Some(COPY_PAUSE))?;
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

/// Returns `true` for the copy of a machine or health check that a person has paused on either
/// side. HyperShift pauses only other kinds.
pub(super) fn is_held(copy: &CapiObject, originals: &[CapiObject], run: &str) -> bool {
    let is_paused_by_other =
        |object: &CapiObject, ours| object.paused_by.as_deref().is_some_and(|by| by != ours);
    // An undo that was abandoned has paused the original health checks under the name of its run.
    let original_is_held =
        copy.counterpart(originals).is_some_and(|original| is_paused_by_other(original, run));
    (copy.stands_for_instance() || copy.is_health_check())
        && (original_is_held || is_paused_by_other(copy, COPY_PAUSE))
}

/// Refuses to remove a side that alone knows a machine, because nobody would ever end its instance.
/// Terminating machines count, too: their controllers are stopped.
pub(super) fn none_is_left_behind(look: Look<'_>) -> Decision {
    let leaving = look.leaving();
    let staying = look.staying().machines()?;
    // The side that stays may have deleted its object of a machine that both have had.
    let was_shared = |machine: &CapiObject| {
        if look.state.is_undo() {
            machine.is_of(look.run())
        } else {
            look.state.copies.machines.iter().flatten().any(|name| *name == machine.id().name)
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::runbooks::model::samples::read;

    #[test]
    fn the_copy_of_a_health_check_that_a_person_has_paused_stays_paused() {
        for (copy, original, expected) in
            [("true", "", true), ("", "run", true), ("true", "run", false)]
        {
            let found = ["MachineHealthCheck", "MachineSet"].map(|kind| {
                let paused_by = |value: &str| CapiObject {
                    paused_by: Some(value.to_owned()),
                    ..read(kind, "prod", json!({}))
                };
                is_held(&paused_by(copy), &[paused_by(original)], "run")
            });
            assert_eq!(found, [expected, false]);
        }
    }
}
