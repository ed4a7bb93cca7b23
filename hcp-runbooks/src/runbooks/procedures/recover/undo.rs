//! The undo of a recovery. It is possible for as long as nothing has been written on the destination.

use super::context::Look;
use super::state::RecoverState;
use super::table::Step;
use crate::runbooks::data::decision::{Decision, if_answered, refuse};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::Object as _;
use crate::runbooks::data::view::roots::Root;
use crate::runbooks::rules::{configuration, hosts, removal, workloads};

/// Returns the state in which `run` begins. It leaves an undo that a write has overtaken.
pub(crate) fn forward(look: Look<'_>) -> Decision<RecoverState> {
    let state = look.state.clone();
    if !state.is_undo {
        return Ok(state);
    } else if state.step == Step::StopCluster && may_have_writes(look)? {
        return Ok(RecoverState { is_undo: false, step: Step::StartCluster, ..state });
    }
    refuse(Refusal::RecoveryBeingUndone)
}

/// Returns the state in which `undo` begins. Refuses if the destination may have the newest writes.
pub(crate) fn back(look: Look<'_>) -> Decision<RecoverState> {
    let Look { state, destination, .. } = look;
    let has_served = matches!(state.step, Step::AwaitNodes | Step::AdoptMachines)
        || (state.step == Step::End && !state.is_undo);
    if has_served {
        return refuse(Refusal::RecoveryServes);
    }
    has_no_writes(look)?;
    let runs = destination.cluster()?.is_some() || destination.workloads()?.wants_api();
    let step = if runs || state.step == Step::StopCluster {
        Step::StopCluster
    } else {
        Step::RemoveCopies
    };
    Ok(RecoverState { is_undo: true, step, ..state.clone() })
}

/// Stops the control plane. Without its roots, no operator starts it again.
pub(super) fn stop_cluster(look: Look<'_>) -> Decision {
    let destination = look.destination;
    has_no_writes(look)?;
    let roots = own_roots(look)?;
    if !roots.is_empty() {
        destination
            .enforce(&Effect::RemoveRoots(configuration::removal_of_roots(destination, &roots)?))?;
    }
    // The pods are read before etcd. So if they have ended, the check above has seen all their writes.
    workloads::stop_control_plane(destination)
}

pub(super) fn remove_copies(look: Look<'_>) -> Decision {
    let destination = look.destination;
    if destination.cluster()?.is_some() {
        return refuse(Refusal::RecoveryServes);
    } else if !is_being_removed(look)? {
        has_no_writes(look)?;
    }
    let pools = own_roots(look)?;
    // The Agents of a management cluster that was restored by other means are not ours to remove.
    let mut agents = hosts::namespace(look.archive)?;
    if let Some(namespace) = agents
        && hosts::has_foreign_agent(destination, namespace, &look.state.run)?
    {
        agents = None;
    }
    removal::side(destination, &pools, agents)?;
    hosts::remove_copies(destination, agents, &look.state.run)?;
    destination.apply(Effect::Delete(configuration::needless_copies(look.sides(), &pools)?))
}

/// Deletes the namespace after an undo. The journal goes with it.
pub(crate) fn remove_namespace(look: Look<'_>) -> Decision {
    match look.destination.namespace()? {
        Some(found) if is_being_removed(look)? => removal::namespace(look.destination, &found.uid),
        _ => Ok(()),
    }
}

fn is_being_removed(look: Look<'_>) -> Decision<bool> {
    let namespace = look.destination.namespace()?.as_ref();
    Ok(namespace.is_some_and(|found| found.removed_by.as_ref() == Some(&look.state.run)))
}

fn own_roots(look: Look<'_>) -> Decision<Vec<&Root>> {
    Ok(look.destination.roots()?.all().filter(|root| root.is_of(&look.state.run)).collect())
}

fn has_no_writes(look: Look<'_>) -> Decision {
    let is_foreign = look.destination.cluster()?.is_some_and(|found| !found.is_of(&look.state.run));
    if is_foreign || may_have_writes(look)? { refuse(Refusal::RecoveryServes) } else { Ok(()) }
}

/// An etcd that does not answer may have writes, once an API server has existed.
fn may_have_writes(look: Look<'_>) -> Decision<bool> {
    let Look { state, destination, .. } = look;
    Ok(destination.workloads()?.api_generation().is_some()
        && if_answered(destination.write_after(state.revision))? != Some(None))
}
