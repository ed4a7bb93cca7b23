//! The undo of a recovery. It is possible for as long as nothing has been written on the destination.

use super::context::DecisionContext;
use super::state::RecoverState;
use super::table::Step;
use crate::runbooks::data::decision::{Decision, if_answered, refuse};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::Object as _;
use crate::runbooks::data::view::roots::Root;
use crate::runbooks::rules::{configuration, hosts, removal, workloads};

/// Returns the state in which `run` begins. It leaves an undo that a write has overtaken.
pub(crate) fn forward(context: DecisionContext<'_>) -> Decision<RecoverState> {
    let state = context.state.clone();
    if !state.is_undo {
        return Ok(state);
    } else if state.step == Step::StopCluster && may_have_writes(context)? {
        return Ok(RecoverState { is_undo: false, step: Step::StartCluster, ..state });
    }
    refuse(Refusal::RecoveryBeingUndone)
}

/// Returns the state in which `undo` begins. Refuses if the destination may have the newest writes.
pub(crate) fn back(context: DecisionContext<'_>) -> Decision<RecoverState> {
    let DecisionContext { state, destination, .. } = context;
    let has_served = matches!(state.step, Step::AwaitNodes | Step::AdoptMachines)
        || (state.step == Step::End && !state.is_undo);
    if has_served {
        return refuse(Refusal::RecoveryServes);
    }
    has_no_writes(context)?;
    let runs = destination.cluster()?.is_some() || destination.workloads()?.wants_api();
    let step = if runs || state.step == Step::StopCluster {
        Step::StopCluster
    } else {
        Step::RemoveCopies
    };
    Ok(RecoverState { is_undo: true, step, ..state.clone() })
}

/// Stops the control plane. Without its roots, no operator starts it again.
pub(super) fn stop_cluster(context: DecisionContext<'_>) -> Decision {
    let destination = context.destination;
    has_no_writes(context)?;
    let roots = own_roots(context)?;
    if !roots.is_empty() {
        destination
            .enforce(&Effect::RemoveRoots(configuration::removal_of_roots(destination, &roots)?))?;
    }
    // The pods are read before etcd. So if they have ended, the check above has seen all their writes.
    workloads::stop_control_plane(destination)
}

pub(super) fn remove_copies(context: DecisionContext<'_>) -> Decision {
    let destination = context.destination;
    if destination.cluster()?.is_some() {
        return refuse(Refusal::RecoveryServes);
    } else if !is_being_removed(context)? {
        has_no_writes(context)?;
    }
    let pools = own_roots(context)?;
    // The Agents of a management cluster that was restored by other means are not ours to remove.
    let mut agents = hosts::namespace(context.archive)?;
    if let Some(namespace) = agents
        && hosts::has_foreign_agent(destination, namespace, &context.state.run)?
    {
        agents = None;
    }
    removal::side(destination, &pools, agents)?;
    hosts::remove_copies(destination, agents, &context.state.run)?;
    destination.apply(Effect::Delete(configuration::needless_copies(context.sides(), &pools)?))
}

/// Deletes the namespace after an undo. The journal goes with it.
pub(crate) fn remove_namespace(context: DecisionContext<'_>) -> Decision {
    match context.destination.namespace()? {
        Some(found) if is_being_removed(context)? => {
            removal::namespace(context.destination, &found.uid)
        }
        _ => Ok(()),
    }
}

fn is_being_removed(context: DecisionContext<'_>) -> Decision<bool> {
    let namespace = context.destination.namespace()?.as_ref();
    Ok(namespace.is_some_and(|found| found.removed_by.as_ref() == Some(&context.state.run)))
}

fn own_roots(context: DecisionContext<'_>) -> Decision<Vec<&Root>> {
    Ok(context.destination.roots()?.all().filter(|root| root.is_of(&context.state.run)).collect())
}

fn has_no_writes(context: DecisionContext<'_>) -> Decision {
    let is_foreign =
        context.destination.cluster()?.is_some_and(|found| !found.is_of(&context.state.run));
    if is_foreign || may_have_writes(context)? { refuse(Refusal::RecoveryServes) } else { Ok(()) }
}

/// An etcd that does not answer may have writes, once an API server has existed.
fn may_have_writes(context: DecisionContext<'_>) -> Decision<bool> {
    let DecisionContext { state, destination, .. } = context;
    Ok(destination.workloads()?.api_generation().is_some()
        && if_answered(destination.write_after(state.revision))? != Some(None))
}
