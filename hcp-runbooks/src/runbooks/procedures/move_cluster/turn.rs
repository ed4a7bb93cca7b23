//! The turns between the two directions. Each refuses before anything is stopped.

use super::context::DecisionContext;
use super::guards::{expected, ownership, writes};
use super::obstacles;
use super::phase::{DataChoice, Phase, Route};
use super::state::MoveState;
use super::table::Step;
use super::undo::source_can_read_data;
use crate::runbooks::data::decision::{
    Decision, EngineRequest, Probe, if_answered, refuse, without_waiting,
};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::{Refusal, Remedy};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::object::Object as _;
use crate::runbooks::data::view::roots::Availability;
use crate::runbooks::data::view::workloads::ETCD;
use crate::runbooks::rules::destination::operator_is_up;
use crate::runbooks::rules::fitness::{ReadinessCriteria, health};
use crate::runbooks::rules::member_restore::can_deliver;
use crate::runbooks::rules::{addresses, configuration, pause, space, workloads};

/// Returns the state in which `run` begins. Leaves an undo only if the caller wants that.
pub(crate) fn forward(context: DecisionContext<'_>) -> Decision<MoveState> {
    let mut state = context.state.clone();
    if matches!(state.phase, Phase::Forward(step) if step <= Step::StopSource) {
        pause::forget_lost(context.source, context.run())?;
    }
    let Phase::Undo { route, turned_at, .. } = state.phase else { return Ok(state) };
    if state.went_back_for.is_some() && !context.choices.abandon_undo {
        // The process that has turned may have died, and nobody else knows of the undo.
        return back(context);
    }
    let copy_is_foreign = route != Route::Early && state.copies.machines.is_none();
    if copy_is_foreign || state.phase.has_undone(Step::StartSource) {
        return refuse(Refusal::MustFinishUndo);
    } else if !context.choices.abandon_undo {
        return refuse(Refusal::MoveBeingUndone);
    }
    writes::none_is_late(context, Step::StartCluster)?;
    state.phase = Phase::Forward(if state.phase.has_reached(Step::StartCluster) {
        Step::StartCluster
    } else {
        turned_at
    });
    state.stop_generations.destination = None;
    state.destination_is_given_up = false;
    state.went_back_for = None;
    state.downtime.since = state.phase.has_reached(Step::BackUp).then_some(context.source.now);
    Ok(state)
}

/// Returns the state in which `undo` begins or continues. Refuses if the undo could not end.
pub(crate) fn back(context: DecisionContext<'_>) -> Decision<MoveState> {
    let turned = turned(context)?;
    let turned_context = DecisionContext { state: &turned, ..context };
    // The checks below need the certificates of etcd, but must not wait for a dead destination.
    if turned_context.source_is_frozen()? && if_answered(context.destination.roots())?.is_some() {
        if_answered(
            configuration::lost_by_plane(turned_context.sides())
                .and_then(|lost| context.source.apply(lost)),
        )?;
    }
    let state = routed(context)?;
    let is_continued = context.state.is_undo();
    let context = DecisionContext { state: &state, ..context };
    source_has_operator(context)?;
    match (state.phase.route(), is_continued) {
        (Some(Route::Refill), false) => {
            all_members_are_ready(context)?;
            try_refill(context)?;
        }
        (Some(Route::Refill), true)
            if state.step() == Step::StopDestination && ownership::own_copy(context)?.is_some() =>
        {
            try_refill(context)?;
        }
        (_, false) => source_has_its_data(context)?,
        (_, true) => {}
    }
    Ok(state)
}

/// Returns the state of an undo, on the route that keeps all writes. Asks for no effect.
pub(crate) fn routed(context: DecisionContext<'_>) -> Decision<MoveState> {
    let mut state = turned(context)?;
    let choice = writes::choose(DecisionContext { state: &state, ..context })?;
    state.phase = state.phase.following(choice);
    let needs_saved_backup = context.state.is_undo()
        && choice == DataChoice::Saved
        && !state.phase.has_undone(Step::RemoveScript);
    if needs_saved_backup
        && !can_use_saved_backup(
            DecisionContext { state: &state, ..context },
            context.state.stays_given_up(),
        )?
    {
        state.phase = state.phase.turned(Route::Refill);
        state.destination_is_given_up = false;
    }
    Ok(state)
}

/// Returns the state of an undo whose route does not yet follow the writes.
fn turned(context: DecisionContext<'_>) -> Decision<MoveState> {
    // The last step releases the destination, which would look like a takeover.
    if context.state.phase.has_reached(Step::RemoveSource) {
        return refuse(Refusal::TooLateToUndo);
    }
    let mut state = context.state.clone();
    state.destination_is_given_up = state.stays_given_up() || context.choices.give_up_destination;
    // An undo must not depend on a destination that does not answer. Its last step looks again.
    if if_answered(ownership::is_taken_over(DecisionContext { state: &state, ..context }))?
        == Some(true)
    {
        return refuse(Refusal::TakenOver);
    }
    if state.is_undo() {
        return Ok(state);
    }
    if state.phase.has_reached(Step::BackUp) || context.source_is_frozen()? {
        expected::source_can_start(context)?;
    }
    let may_have_started = state.copies.machines.is_some() || has_answered_with_copy(context)?;
    state.phase = state.phase.turned(if may_have_started { Route::OwnData } else { Route::Early });
    Ok(state)
}

fn has_answered_with_copy(context: DecisionContext<'_>) -> Decision<bool> {
    Ok(if_answered(ownership::own_copy(context))?.flatten().is_some())
}

/// Returns `false` if the backup of the destination is unreadable, and a new one can replace it.
fn can_use_saved_backup(context: DecisionContext<'_>, was_given_up: bool) -> Decision<bool> {
    let phase = context.state.phase;
    let Some(backup) = &context.state.backups.returned else { return Ok(false) };
    let error = match context.source.probe(Probe::BackupIsIntact(backup.clone())) {
        Err(EngineRequest::Unreachable(failure)) => Some(failure.text),
        intact => intact.map(|_| None)?,
    };
    let is_too_late = !was_given_up && phase.has_undone(Step::StopEtcd);
    if context.choices.give_up_destination && (is_too_late || error.is_some()) {
        return refuse(Refusal::TooLateToGiveUp);
    }
    let Some(error) = error else { return Ok(true) };
    // The unreadable backup may have the last copy of the writes.
    let is_replaceable = if_answered(context.source.backups())?.is_some()
        && health(context.destination)?.revision >= Some(backup.revision);
    if !is_replaceable && phase.has_undone(Step::BackUpDestination) {
        return refuse(Refusal::BackupUnreadable { backup: backup.to_string(), error });
    }
    Ok(false)
}

/// Refuses to stop the destination if the source needs its operator, and that does not work.
fn source_has_operator(context: DecisionContext<'_>) -> Decision {
    let phase = context.state.phase;
    if phase.step() != Step::StopDestination || !has_answered_with_copy(context)? {
        return Ok(());
    }
    let is_published = if phase.has_reached(Step::StartPools) {
        // Step 11 has deleted the routes, so their API must work.
        addresses::is_published(context.source)?
    } else {
        if_answered(addresses::is_published(context.source))? == Some(true)
    };
    if is_published && phase.route() != Some(Route::Refill) {
        return Ok(());
    }
    operator_is_up(context.source)?;
    obstacles::is_unblocked(context.source)
}

fn all_members_are_ready(context: DecisionContext<'_>) -> Decision {
    let ready = context.source.workloads()?.ready_members();
    if ready < context.state.replicas_of(ETCD) && !writes::source_is_left_down(context)? {
        return refuse(Refusal::MembersNotReady { ready });
    }
    Ok(())
}

fn source_has_its_data(context: DecisionContext<'_>) -> Decision {
    match (context.state.backups.handover(), &context.state.backups.trial) {
        (Some(_), _) if writes::source_is_left_down(context)? => Ok(()),
        (Some(last), _) => ReadinessCriteria::data(last.source, Remedy::ContinueMove)
            .are_met_now(context.source, Remedy::ContinueMove),
        (None, Some(trial)) if context.state.phase.has_reached(Step::StopSource) => {
            // The move cannot go on without etcd either, so only a loss stops the undo.
            let criteria =
                ReadinessCriteria::data(trial.revision, Remedy::RestoreTrial(trial.clone()));
            if_answered(without_waiting(criteria.are_met(context.source))).map(drop)
        }
        (None, _) => Ok(()),
    }
}

/// Tries the way of the data while the destination serves. The undo must not stop it and then find
/// that the store fails, or that the data do not fit.
fn try_refill(context: DecisionContext<'_>) -> Decision {
    let DecisionContext { state, source, destination, .. } = context;
    if state.destination_is_given_up {
        return Ok(());
    } else if ownership::has_only_volumes(destination)? {
        return refuse(Refusal::OnlyVolumesLeft);
    }
    source_can_read_data(context)?;
    workloads::no_claim_is_deleted(source)?;
    let Some(mut backup) = state.base() else { return Ok(()) };
    if destination
        .cluster()?
        .is_some_and(|copy| copy.availability == Availability::Available && !copy.meta().is_deleted)
    {
        backup = destination.back_up()?;
        source.apply(Effect::RunTrial(backup.clone()))?;
    }
    can_deliver(source, backup)?;
    if !backup.is_plain() {
        source.probe(Probe::BackupIsIntact(backup.clone()))?;
    }
    source.probe(Probe::AdmitsScript(backup.clone()))?;
    space::fits_volumes(source, backup)
}
