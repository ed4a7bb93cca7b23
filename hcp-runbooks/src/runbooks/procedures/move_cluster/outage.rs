//! The estimate of the outage, and its limit: a move whose destination has not served goes back by itself.

use std::time::Duration;

use hcp_core::jiff::{SignedDuration, Timestamp};

use super::context::DecisionContext;
use super::state::{Event, MoveState};
use super::table::{Step, Transfer};
use crate::runbooks::data::decision::{Decision, EngineRequest, if_answered, refuse};
use crate::runbooks::data::error::Fault;
use crate::runbooks::data::location::Location;
use crate::runbooks::data::options::MoveChoices;
use crate::runbooks::data::outage::Estimate;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::timing::ATTEMPT_TIMEOUT;
use crate::runbooks::rules::workloads;

/// The longest gap between a ready API and the first look at its nodes that counts as downtime.
const UNWATCHED_SECONDS: i64 = 120;
/// The time in which a node that reaches the API has renewed its Lease twice.
const SILENT_SECONDS: i64 = 25;
/// The default limit as a multiple of the estimate. A busy destination can need three times as
/// long, and the way back is another outage.
const LIMIT_FACTOR: u32 = 10;
/// The shortest default limit. A destination may have to add nodes and to pull all images.
const SHORTEST_LIMIT: Duration = Duration::from_secs(15 * 60);

/// Returns the expected outage of a move that has not stopped the API yet.
pub(crate) fn estimate(context: DecisionContext<'_>) -> Decision<Option<Estimate>> {
    let state = context.state;
    if state.is_undo() || state.transfer == Transfer::Whole || state.phase.has_reached(Step::BackUp)
    {
        return Ok(None);
    }
    let members = if_answered(context.source.etcd())?.into_iter().flat_map(|etcd| &etcd.members);
    let size = members.filter_map(|member| Some(member.status.as_ref().ok()?.db_size)).max();
    let starts = workloads::starts(context.source)?;
    let has_balancers = !context.source.load_balancers()?.is_empty();
    Ok(size.map(|size| starts.moving(size).with_load_balancers(has_balancers)))
}

/// Returns the default outage limit in seconds. Returns `None` for a move that is resumed during
/// its outage, because a limit that has expired would undo the move that the caller wants to finish.
pub(crate) fn default_limit(state: &MoveState, estimate: Option<Estimate>) -> Option<u32> {
    if state.is_undo() || state.phase.has_reached(Step::StopSource) {
        return None;
    }
    let limit = estimate.map_or(Duration::ZERO, |estimate| estimate.duration() * LIMIT_FACTOR);
    limit.max(SHORTEST_LIMIT).as_secs().next_multiple_of(60).try_into().ok()
}

/// Returns the time at which the first node has reached the side that stays. `None` if this process
/// has resumed the run much later, and found the nodes there.
pub(super) fn reached(context: DecisionContext<'_>) -> Decision<Option<Timestamp>> {
    let (reader, downtime) = (context.staying(), context.state.downtime);
    let (Some(stop), Some(listening)) = (downtime.since, *reader.listening_since()?) else {
        return Ok(None);
    };
    let ready = downtime.longest.unwrap_or(0).cast_signed();
    let was_watched = listening.duration_since(stop).as_secs() - ready < UNWATCHED_SECONDS;
    let follows_silence =
        |heard: Timestamp| heard.duration_since(listening).as_secs() > SILENT_SECONDS;
    Ok(reader.first_heartbeat()?.filter(|heard| was_watched || follows_silence(*heard)))
}

/// Returns the end of the caller's patience, while the API is down and the destination has not served.
fn deadline(state: &MoveState, choices: &MoveChoices) -> Option<Timestamp> {
    let phase = state.phase;
    if state.is_undo() || !phase.has_reached(Step::BackUp) || phase.has_reached(Step::Unpublish) {
        return None;
    }
    // An older version has not noted the stop.
    let since = state.downtime.since.or_else(|| state.backup().map(|backup| backup.time))?;
    since.checked_add(SignedDuration::from_secs(choices.max_outage_seconds?.into())).ok()
}

/// Turns a wait into a refusal when the time is over. A step that can end still does.
pub(super) fn limit(context: DecisionContext<'_>, decision: Decision<Event>) -> Decision<Event> {
    if deadline(context.state, context.choices).is_none_or(|end| context.source.now < end) {
        return decision;
    }
    let cause = match decision {
        Err(EngineRequest::Wait(wait)) => wait.describe(context.source.location()).problem,
        Err(EngineRequest::Unreachable(failure)) => failure.text,
        other => return other,
    };
    refuse(Refusal::OutageTooLong { cause })
}

/// Returns the time for one attempt, so that a slow transfer cannot outlast the limit by much.
pub(crate) fn time_left(
    state: &MoveState,
    choices: &MoveChoices,
    now: Timestamp,
) -> Option<(Duration, Refusal)> {
    let left =
        Duration::try_from(deadline(state, choices)?.duration_since(now)).unwrap_or_default();
    let cause = format!("step {} is still running", state.number_of(state.step()));
    Some((left.max(ATTEMPT_TIMEOUT), Refusal::OutageTooLong { cause }))
}

/// Returns the state from which the move goes back. With a limit, no stop may leave the API down.
pub(crate) fn retreat(
    state: &MoveState,
    choices: &MoveChoices,
    fault: &Fault,
    location: &Location,
) -> Option<(MoveState, String)> {
    deadline(state, choices)?;
    let cause = match fault {
        Fault::Refused(refusals) => refusals.first()?.describe(location).problem,
        Fault::Stuck(_, wait) => wait.describe(location).problem,
        // This process has lost its Lease, or cannot write the journal.
        Fault::Waiting(_) | Fault::Failed(..) => return None,
    };
    Some((MoveState { went_back_for: Some(cause.clone()), ..state.clone() }, cause))
}
