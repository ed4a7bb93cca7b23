//! The guards that act: they keep the side down that must not run.

use super::ownership::{is_taken_over, own_copy, own_namespace, own_roots};
use super::writes::choose;
use crate::runbooks::data::decision::{Decision, if_answered, refuse};
use crate::runbooks::data::effect::{Effect, PauseProof};
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::{Object as _, ids};
use crate::runbooks::data::view::workloads::ETCD;
use crate::runbooks::procedures::move_cluster::context::Look;
use crate::runbooks::procedures::move_cluster::phase::{Phase, Route};
use crate::runbooks::procedures::move_cluster::table::Step;
use crate::runbooks::rules::repairs::suspend_recovery_job;
use crate::runbooks::rules::workloads::{keeps_volumes, scale, stop_control_plane};
use crate::runbooks::rules::{addresses, configuration, pause};

pub(crate) fn source_paused(look: Look<'_>) -> Decision {
    if matches!(look.state.phase, Phase::Forward(step) if step <= Step::StopSource)
        && look.source.workloads()?.wants_api()
    {
        pause::was_not_removed(look.source, look.run())?;
    }
    let proof = match look.state.phase {
        Phase::Forward(Step::Pause) => PauseProof::AllPools,
        Phase::Forward(
            Step::TryStore
            | Step::CopyConfiguration
            | Step::AddBase
            | Step::StartBase
            | Step::RestartBase,
        ) => PauseProof::ControlPlane,
        Phase::Forward(step) if cannot_be_paused(look, step)? => return Ok(()),
        Phase::Forward(_) | Phase::Undo { .. } => PauseProof::StoppedControlPlane,
    };
    look.source.apply(Effect::Pause(proof))
}

/// Returns `true` if the run or a person has deleted the cluster on the stopped source. Only the way
/// forward is left then.
fn cannot_be_paused(look: Look<'_>, step: Step) -> Decision<bool> {
    let source = look.source;
    if source.workloads()?.wants_api() {
        if step == Step::StopSource {
            return Ok(false);
        }
    } else if look.source_is_partial()? {
        return Ok(true);
    }
    Ok(match source.cluster()? {
        Some(cluster) => {
            cluster.meta().is_deleted || source.planes()?.iter().all(|plane| plane.is_deleted)
        }
        None => look.destination.cluster()?.is_some(),
    })
}

pub(crate) fn source_stopped(look: Look<'_>) -> Decision {
    let phase = look.state.phase;
    // The first step of an undo can still change the route.
    if phase.step() == Step::StopDestination
        && phase.following(choose(look)?).route() != Some(Route::Refill)
    {
        return Ok(());
    }
    suspend_recovery_job(look.source)?;
    stop_control_plane(look.source)
}

pub(crate) fn source_etcd_up(look: Look<'_>) -> Decision {
    // An undo must not start what a person has stopped.
    if !look.state.phase.has_reached(Step::StopSource) {
        return Ok(());
    }
    let Some(etcd) = look.source.workloads()?.etcd_workload() else { return Ok(()) };
    scale(look.source, [(etcd, look.state.replicas_of(ETCD))])
}

pub(crate) fn destination_down(look: Look<'_>) -> Decision {
    if look.state.phase.is_early_undo() {
        return Ok(());
    }
    // The destination has stopped once, so the source does not wait for a dead one.
    match if_answered(is_taken_over(look))? {
        None => Ok(()),
        Some(true) => refuse(Refusal::TakenOver),
        Some(false) if look.destination.cluster()?.is_some() && own_copy(look)?.is_none() => Ok(()),
        Some(false) => destination_stopped(look),
    }
}

/// Stops the control plane on the destination. Without its roots, no operator starts it again.
pub(crate) fn destination_stopped(look: Look<'_>) -> Decision {
    let destination = look.destination;
    let roots = own_roots(look)?;
    if own_copy(look)?.is_some()
        && let Some(namespace) = destination.namespace()?
    {
        // A later refusal would leave the destination without its `HostedCluster`.
        keeps_volumes(destination, destination.workloads()?.others.iter())?;
        // If somebody has deleted the namespace, the operator has created it again for our copy.
        if namespace.run.as_deref() != Some(look.run()) {
            destination.apply(Effect::MarkNamespace)?;
        }
        if !namespace.is_deleted {
            destination.apply(Effect::SaveRoots(ids(roots.iter().copied())))?;
        }
    }
    if !roots.is_empty() {
        destination
            .enforce(&Effect::RemoveRoots(configuration::removal_of_roots(destination, &roots)?))?;
    }
    if own_namespace(look)?.is_none() {
        // The data of the destination are gone. A control plane of this name there is not ours.
        return Ok(());
    }
    stop_control_plane(destination)?;
    // The source must not wait for a broken Route API. Each later step tries again, and the last
    // two wait for the nodes.
    if_answered(addresses::unpublish(destination)).map(drop)
}
