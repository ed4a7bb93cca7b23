//! The guards that act: they keep the side down that must not run.

use super::ownership::{is_taken_over, own_copy, own_namespace, own_roots};
use super::writes::choose;
use crate::runbooks::data::decision::{Decision, if_answered, refuse};
use crate::runbooks::data::effect::{Effect, PauseProof};
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::view::object::{Object as _, ids};
use crate::runbooks::data::view::workloads::ETCD;
use crate::runbooks::procedures::move_cluster::context::DecisionContext;
use crate::runbooks::procedures::move_cluster::phase::{Phase, Route};
use crate::runbooks::procedures::move_cluster::table::Step;
use crate::runbooks::rules::repairs::suspend_recovery_job;
use crate::runbooks::rules::workloads::{keeps_volumes, scale, stop_control_plane};
use crate::runbooks::rules::{addresses, configuration, pause};

pub(crate) fn source_paused(context: DecisionContext<'_>) -> Decision {
    if matches!(context.state.phase, Phase::Forward(step) if step <= Step::StopSource)
        && context.source.workloads()?.wants_api()
    {
        pause::was_not_removed(context.source, context.run())?;
    }
    let proof = match context.state.phase {
        Phase::Forward(Step::Pause) => PauseProof::AllPools,
        Phase::Forward(
            Step::TryStore
            | Step::CopyConfiguration
            | Step::AddBase
            | Step::StartBase
            | Step::RestartBase,
        ) => PauseProof::ControlPlane,
        Phase::Forward(step) if cannot_be_paused(context, step)? => return Ok(()),
        Phase::Forward(_) | Phase::Undo { .. } => PauseProof::StoppedControlPlane,
    };
    context.source.apply(Effect::Pause(proof))
}

/// Returns `true` if the run or a person has deleted the cluster on the stopped source. Only the way
/// forward is left then.
fn cannot_be_paused(context: DecisionContext<'_>, step: Step) -> Decision<bool> {
    let source = context.source;
    if source.workloads()?.wants_api() {
        if step == Step::StopSource {
            return Ok(false);
        }
    } else if context.source_is_partial()? {
        return Ok(true);
    }
    Ok(match source.cluster()? {
        Some(cluster) => {
            cluster.meta().is_deleted || source.planes()?.iter().all(|plane| plane.is_deleted)
        }
        None => context.destination.cluster()?.is_some(),
    })
}

pub(crate) fn source_stopped(context: DecisionContext<'_>) -> Decision {
    let phase = context.state.phase;
    // The first step of an undo can still change the route.
    if phase.step() == Step::StopDestination
        && phase.following(choose(context)?).route() != Some(Route::Refill)
    {
        return Ok(());
    }
    suspend_recovery_job(context.source)?;
    stop_control_plane(context.source)
}

pub(crate) fn source_etcd_up(context: DecisionContext<'_>) -> Decision {
    // An undo must not start what a person has stopped.
    if !context.state.phase.has_reached(Step::StopSource) {
        return Ok(());
    }
    let Some(etcd) = context.source.workloads()?.etcd_workload() else { return Ok(()) };
    scale(context.source, [(etcd, context.state.replicas_of(ETCD))])
}

pub(crate) fn destination_down(context: DecisionContext<'_>) -> Decision {
    if context.state.phase.is_early_undo() {
        return Ok(());
    }
    // The destination has stopped once, so the source does not wait for a dead one.
    match if_answered(is_taken_over(context))? {
        None => Ok(()),
        Some(true) => refuse(Refusal::TakenOver),
        Some(false) if context.destination.cluster()?.is_some() && own_copy(context)?.is_none() => {
            Ok(())
        }
        Some(false) => destination_stopped(context),
    }
}

/// Stops the control plane on the destination. Without its roots, no operator starts it again.
pub(crate) fn destination_stopped(context: DecisionContext<'_>) -> Decision {
    let destination = context.destination;
    let roots = own_roots(context)?;
    if own_copy(context)?.is_some()
        && let Some(namespace) = destination.namespace()?
    {
        // A later refusal would leave the destination without its `HostedCluster`.
        keeps_volumes(destination, destination.workloads()?.others.iter())?;
        // If somebody has deleted the namespace, the operator has created it again for our copy.
        if namespace.run.as_deref() != Some(context.run()) {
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
    if own_namespace(context)?.is_none() {
        // The data of the destination are gone. A control plane of this name there is not ours.
        return Ok(());
    }
    stop_control_plane(destination)?;
    // The source must not wait for a broken Route API. Each later step tries again, and the last
    // two wait for the nodes.
    if_answered(addresses::unpublish(destination)).map(drop)
}
