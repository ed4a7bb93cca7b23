//! Plans a move: finds a run that has begun or ended, or else notes the cluster as it is.

use hcp_core::jiff::Timestamp;

use super::context::DecisionContext;
use super::guards::signers;
use super::obstacles;
use super::state::{Baseline, MoveState};
use super::table::Step;
use crate::runbooks::data::decision::{
    Decision, EngineRequest, SideReader, Views, if_answered, refuse,
};
use crate::runbooks::data::location::Side;
use crate::runbooks::data::options::MoveChoices;
use crate::runbooks::data::reason::{Refusal, Risk};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::object::Object as _;
use crate::runbooks::rules::forecast::{StopScope, compare_sites, forecast};
use crate::runbooks::rules::notice::{self, Notice};
use crate::runbooks::rules::{addresses, configuration, pause};

/// Returns the state in which the move begins or continues, or `None` if it has finished.
pub(crate) fn plan(
    begun: Option<&MoveState>,
    choices: &MoveChoices,
    run: &str,
    views: &Views,
    now: Timestamp,
) -> Decision<Option<MoveState>> {
    let source = views.reader(Side::Source, now);
    let destination = views.reader(Side::Destination, now);
    let from = source.identity()?;
    let to = match begun {
        // An undo must not depend on the destination. Each step looks at its identity again.
        Some(begun) => {
            if_answered(destination.identity())?.unwrap_or(&begun.copies.management_cluster)
        }
        None => destination.identity()?,
    };
    if from == to {
        return refuse(Refusal::SameSides);
    }
    let Some(begun) = begun else {
        if has_finished(source, destination)? {
            return Ok(None);
        }
        let new = MoveState::new(run.to_owned(), to.clone());
        obstacles::none_for_new_move(DecisionContext::new(&new, choices, views, now))?;
        return survey(&new, choices, views, now).map(Some);
    };
    if begun.copies.management_cluster != *to {
        return refuse(Refusal::OtherSides);
    }
    if !begun.phase.has_reached(Step::RemoveSource)
        && source.cluster()?.is_some_and(|found| found.id().uid != begun.uid)
    {
        return refuse(Refusal::ClusterRecreated);
    }
    if begun.has_begun() {
        return Ok(Some(begun.clone()));
    }
    match survey(begun, choices, views, now) {
        // `run` stops for the same reason, but `undo` can unpause the cluster.
        Err(EngineRequest::Refuse(_) | EngineRequest::Unreachable(_)) => Ok(Some(begun.clone())),
        surveyed => surveyed.map(Some),
    }
}

/// Returns `true` if a move has brought the cluster to the destination, and has released it there.
fn has_finished(source: SideReader<'_>, destination: SideReader<'_>) -> Decision<bool> {
    if source.cluster()?.is_some() {
        return Ok(false);
    }
    let Some(run) = destination.cluster()?.and_then(|copy| copy.meta().run.as_ref()) else {
        return Ok(false);
    };
    let source_is_gone = source.namespace()?.as_ref().is_none_or(|old| old.is_deleted);
    Ok(source_is_gone && destination.lease()?.as_ref().is_none_or(|lease| !lease.is_of(run)))
}

fn survey(
    earlier: &MoveState,
    choices: &MoveChoices,
    views: &Views,
    now: Timestamp,
) -> Decision<MoveState> {
    let context = DecisionContext::new(earlier, choices, views, now);
    obstacles::none(context)?;
    let uid = obstacles::original(context)?.id().uid.clone();
    Ok(MoveState { uid, before: baseline(context)?, ..earlier.clone() })
}

/// Returns what a person must know before the API stops. Later, a plan must not wait for them.
pub(crate) fn notices(context: DecisionContext<'_>) -> Decision<Vec<Notice>> {
    let DecisionContext { state, source, .. } = context;
    let is_late = state.is_undo() || state.phase.has_reached(Step::StopSource);
    let Some(cluster) = source.cluster()?.filter(|_| !is_late) else { return Ok(Vec::new()) };
    let mut notices = notice::of_copy(source, cluster)?;
    let managed = addresses::managed_names(source, cluster)?;
    let others = cluster.addresses.routed_names().filter(|name| !managed.contains(name));
    let others: Vec<_> = others.cloned().collect();
    notices.extend((!others.is_empty()).then_some(Notice::DnsByHand(others)));
    // An undo must not depend on the destination or the hub.
    notices.extend(if_answered(notice::of_hub(source))?.unwrap_or(Some(Notice::HubOutOfReach)));
    Ok(notices)
}

/// Returns the risks of the stop, unless it has begun.
pub(crate) fn risks(context: DecisionContext<'_>) -> Decision<Vec<Risk>> {
    if context.state.is_undo() || context.state.phase.has_reached(Step::StopSource) {
        return Ok(Vec::new());
    }
    let of_stop = forecast(context.source, StopScope::ControlPlane, None)?.risks;
    Ok([of_stop, compare_sites(context.sides(), StopScope::ControlPlane)?.risks].concat())
}

/// Returns the cluster as it is now.
pub(super) fn baseline(context: DecisionContext<'_>) -> Decision<Baseline> {
    let source = context.source;
    let cluster = obstacles::original(context)?;
    let workloads = source.workloads()?;
    let replicas = workloads.others.iter().chain(workloads.etcd_workload());
    let mut baseline = Baseline {
        replicas: replicas.map(|workload| (workload.name.clone(), workload.replicas)).collect(),
        working: workloads.working(),
        nodes: source
            .roots()?
            .pools
            .iter()
            .map(|pool| (pool.id().name.clone(), pool.ready_nodes))
            .collect(),
        hands_off: source.repairs()?.hands_off.clone(),
        infra_id: cluster.infra_id.clone(),
        ..context.state.before.clone()
    };
    // A paused cluster does not follow its spec, so the values from before the pause stay.
    if cluster.root.pause_of(context.run()).is_none() {
        baseline.releases = Some(cluster.releases.clone());
        baseline.encryption = cluster.encryption.clone();
        baseline.keys.clear();
        for name in &cluster.key_names {
            baseline.keys.extend(source.key(name)?.map(|hash| (name.clone(), hash)));
        }
    }
    Ok(baseline)
}

/// Checks the plan again in step 1. The release and the keys must be those in the journal, because
/// the process may die when the cluster is paused.
pub(super) fn holds(context: DecisionContext<'_>) -> Decision {
    obstacles::none(context)?;
    let now = baseline(context)?;
    let planned = &context.state.before;
    if now.releases != planned.releases
        || now.encryption != planned.encryption
        || now.keys != planned.keys
    {
        return refuse(Refusal::PlanOutdated);
    }
    Ok(())
}

/// Checks the cluster just before its stop. The move may have stood still for days.
pub(super) fn is_still_movable(context: DecisionContext<'_>) -> Decision {
    if !context.source.workloads()?.wants_api() {
        return Ok(());
    }
    obstacles::can_start_again(context).map_err(|request| match request {
        EngineRequest::Refuse(obstacles) => {
            EngineRequest::Refuse([vec![Refusal::NoLongerMovable], obstacles].concat())
        }
        other => other,
    })?;
    // Step 9 would find these only when the API is down.
    signers::can_be_copied(context)?;
    configuration::none_is_overwritten(context.sides())?;
    pause::has_held(context.source, context.run())
}
