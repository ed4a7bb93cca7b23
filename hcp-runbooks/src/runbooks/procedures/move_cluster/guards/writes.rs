//! Finds the side that has the newest writes, in both directions.
//!
//! The answer comes from the history of each etcd. Pods prove nothing: an API server can outlive a
//! pod that was deleted with `--force`.

use super::ownership::{has_started, own_copy, own_namespace};
use crate::runbooks::data::decision::{Decision, SideReader, if_answered, refuse, wait};
use crate::runbooks::data::reason::{Refusal, Remedy, Wait};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::procedures::move_cluster::context::DecisionContext;
use crate::runbooks::procedures::move_cluster::phase::{DataChoice, Route};
use crate::runbooks::procedures::move_cluster::state::start_of;
use crate::runbooks::procedures::move_cluster::table::Step;
use crate::runbooks::rules::fitness::health;
use crate::runbooks::rules::member_restore::etcd_set;

/// The sign of writes in an etcd that cannot be asked.
const API_WAS_STARTED: &str = "an API server was started and may have written data, but etcd cannot be \
    queried for these writes";

/// The answer of an etcd to the question for new writes.
#[derive(PartialEq)]
enum History<'a> {
    /// The first new write, if there is one.
    Read(Option<&'a str>),
    /// etcd may have new writes, but this process gets no answer.
    Hidden,
    /// etcd is down, or has lost its data.
    Unavailable,
}

/// The weight of the question for new writes.
#[derive(Clone, Copy, PartialEq)]
enum Question {
    /// A later step asks again.
    Interim,
    /// The step leaves the data behind. An etcd that is down proves nothing while its volumes exist.
    Final,
}

/// The writes on the destination that no backup has.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Destination {
    Unchanged,
    Written,
    /// A person has given up all its writes, also those in a backup.
    GivenUp,
}

/// The data on the source.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Source {
    Unchanged,
    /// A backup of the destination may have replaced them in some members.
    Replaced,
    /// They have writes that the destination lacks.
    Written,
}

/// Returns the data that lose no write, or `None` if each side has writes that the other one lacks.
/// `otherwise` is the right choice if neither side has new writes.
const fn choice(
    source: Source,
    destination: Destination,
    otherwise: DataChoice,
) -> Option<DataChoice> {
    match (destination, otherwise, source) {
        (Destination::Written, _, Source::Written)
        | (Destination::Unchanged, DataChoice::Saved, Source::Written) => None,
        (Destination::Written, _, _) => Some(DataChoice::New),
        (Destination::GivenUp, DataChoice::Saved, Source::Unchanged | Source::Written) => {
            Some(DataChoice::Keep)
        }
        _ => Some(otherwise),
    }
}

/// Returns the data with which the source must start. Refuses if every choice loses writes.
pub(crate) fn choose(context: DecisionContext<'_>) -> Decision<DataChoice> {
    let destination = destination_during_undo(context)?;
    let otherwise = choice_without_new_writes(context)?;
    let needs_refill = otherwise == DataChoice::Saved;
    let write = if needs_refill || destination == Destination::Written {
        on_source(context, Question::Interim)?
    } else {
        None
    };
    let source = if write.is_some() {
        Source::Written
    } else if needs_refill
        && (context.state.backups.source_is_replaced || etcd_set(context.source)?.has_script)
    {
        Source::Replaced
    } else {
        Source::Unchanged
    };
    if let Some(choice) = choice(source, destination, otherwise) {
        return Ok(choice);
    }
    let remedy = if context.state.phase.has_undone(Step::StartSource) {
        Remedy::SaveAndGiveUpDestination
    } else {
        Remedy::GiveUpEither
    };
    refuse(Refusal::WritesOnBothSides { write: write.unwrap_or_default().to_owned(), remedy })
}

fn destination_during_undo(context: DecisionContext<'_>) -> Decision<Destination> {
    let phase = context.state.phase;
    if context.state.destination_is_given_up {
        return Ok(Destination::GivenUp);
    }
    let write = match phase.step() {
        Step::RemoveDestination if !phase.is_early_undo() => {
            on_destination(context, Question::Final)?
        }
        Step::StopDestination | Step::BackUpDestination | Step::RemoveDestination => {
            on_destination(context, Question::Interim)?
        }
        // The source does not wait for a dead destination. The last step looks again.
        _ if phase.is_early_undo() || phase.has_undone(Step::StartSource) => None,
        _ => if_answered(on_destination(context, Question::Interim))?.flatten(),
    };
    Ok(if write.is_some() { Destination::Written } else { Destination::Unchanged })
}

fn choice_without_new_writes(context: DecisionContext<'_>) -> Decision<DataChoice> {
    let DecisionContext { state, source, .. } = context;
    let Some(returned) = &state.backups.returned else { return Ok(DataChoice::Keep) };
    let keeps_data = state.phase.route() == Some(Route::OwnData);
    if keeps_data && state.phase.has_undone(Step::StartSource) {
        return Ok(DataChoice::Keep);
    } else if state.phase.has_undone(Step::StartEtcd) {
        return Ok(DataChoice::Given);
    } else if health(source)?.revision < Some(start_of(returned)) {
        return Ok(DataChoice::Saved);
    }
    // If an API server has run on these data, an earlier undo has put them in place.
    let has_served = source.workloads()?.api_generation() != state.stop_generations.source;
    Ok(if keeps_data && has_served && !etcd_set(source)?.has_script {
        DataChoice::Keep
    } else {
        DataChoice::Given
    })
}

/// Refuses if the undo would now lose the newest writes. Only its first step can change the route.
pub(crate) fn route_holds(context: DecisionContext<'_>) -> Decision {
    let phase = context.state.phase;
    if phase.following(choose(context)?) == phase || phase.step() == Step::StopDestination {
        return Ok(());
    }
    refuse(Refusal::WritesDuringUndo)
}

/// Refuses to go forward with `step` if the source has writes that the destination lacks.
pub(crate) fn none_is_late(context: DecisionContext<'_>, step: Step) -> Decision {
    let is_final =
        matches!(step, Step::StartCluster | Step::RemoveSource) && !source_is_left_down(context)?;
    let question = if is_final { Question::Final } else { Question::Interim };
    let Some(write) = on_source(context, question)?.map(str::to_owned) else { return Ok(()) };
    let remedy = if step == Step::RemoveSource {
        Remedy::SaveAndGiveUpSource
    } else if context.state.is_undo() {
        Remedy::FinishUndoOrGiveUpSource
    } else if source_has_all_writes(context)? {
        return refuse(Refusal::LateWrites { write });
    } else {
        Remedy::GiveUpEither
    };
    refuse(Refusal::WritesOnBothSides { write, remedy })
}

/// Returns `true` if the destination certainly has no write that the source lacks.
fn source_has_all_writes(context: DecisionContext<'_>) -> Decision<bool> {
    // An undo may have been abandoned before or after it gave its backup to the source.
    if let Some(returned) = &context.state.backups.returned
        && health(context.source)?.revision < Some(start_of(returned))
    {
        return Ok(false);
    }
    Ok(if_answered(on_destination(context, Question::Interim))? == Some(None))
}

/// Returns `true` if an abandoned undo has left etcd on the source down. Only an undo starts it.
pub(crate) fn source_is_left_down(context: DecisionContext<'_>) -> Decision<bool> {
    Ok(context.state.backups.returned.is_some()
        && context
            .source
            .workloads()?
            .etcd
            .as_ref()
            .is_some_and(|set| set.workload.replicas == 0 || set.has_script))
}

/// Returns the generation of the source's API server that counts as stopped. An annotation also
/// changes the generation, so this is the present one if etcd shows no new write.
pub(crate) fn stop_of_source(context: DecisionContext<'_>) -> Decision<Option<i64>> {
    let history =
        history(context, context.source, &context.state.backups.of_source(), Question::Interim)?;
    Ok(if history == History::Read(None) {
        context.source.workloads()?.api_generation()
    } else {
        context.state.stop_generations.source
    })
}

/// Returns a sign of writes on the source that the destination lacks.
fn on_source(context: DecisionContext<'_>, question: Question) -> Decision<Option<&str>> {
    let DecisionContext { state, source, .. } = context;
    let is_given_up = context.choices.give_up_source && !state.phase.has_undone(Step::StartSource);
    if state.backups.handover().is_none() || is_given_up {
        return Ok(None);
    }
    match history(context, source, &state.backups.of_source(), question)? {
        History::Read(write) => Ok(write),
        History::Hidden => {
            wait(Wait::HistoryHidden { side: source.side, remedy: Remedy::GiveUpSource })
        }
        History::Unavailable => {
            let was_started = source
                .workloads()?
                .api_generation()
                .is_some_and(|now| Some(now) != state.stop_generations.source);
            // With the script, etcd cannot start with its old data.
            let has_served =
                was_started && (state.backups.refills.is_empty() || !etcd_set(source)?.has_script);
            Ok(has_served.then_some(API_WAS_STARTED))
        }
    }
}

/// Returns a sign of writes on the destination that no backup has.
fn on_destination(context: DecisionContext<'_>, question: Question) -> Decision<Option<&str>> {
    let DecisionContext { state, destination, .. } = context;
    let Some(known) = state.backups.of_destination() else { return Ok(None) };
    if own_namespace(context)?.is_none() && own_copy(context)?.is_none() {
        return Ok(None);
    }
    let has_started = has_started(destination)?;
    match history(context, destination, &[known], question)? {
        History::Read(write) => Ok(write),
        History::Hidden if has_started => {
            wait(Wait::HistoryHidden { side: destination.side, remedy: Remedy::GiveUpDestination })
        }
        History::Hidden | History::Unavailable => {
            let has_served = match state.stop_generations.destination {
                Some(then) => {
                    destination.workloads()?.api_generation().is_some_and(|now| now != then)
                }
                // A start during an early undo is a takeover, which has its own guard.
                None => has_started && !state.phase.is_early_undo(),
            };
            Ok(has_served.then_some(API_WAS_STARTED))
        }
    }
}

/// Asks etcd for the first write after the highest `known` revision that it has reached.
fn history<'a>(
    context: DecisionContext<'_>,
    reader: SideReader<'a>,
    known: &[u64],
    question: Question,
) -> Decision<History<'a>> {
    // The pods are read first. So if a guard finds them ended, the history has all their writes.
    let etcd = reader.workloads()?.etcd_workload().filter(|etcd| etcd.replicas > 0);
    if let Some(etcd) = etcd {
        if let Some(now) = health(reader)?.revision {
            return Ok(match known.iter().filter(|known| **known <= now).max() {
                Some(known) => History::Read(reader.write_after(*known)?),
                None => History::Unavailable,
            });
        } else if etcd.ready > etcd.replicas / 2 {
            return Ok(History::Hidden);
        }
    }
    let may_have_writes = question == Question::Final
        && !reader.claims()?.is_empty()
        && !context.is_being_removed(reader)?;
    Ok(if may_have_writes { History::Hidden } else { History::Unavailable })
}

#[cfg(test)]
mod tests {
    use super::Destination::{GivenUp, Unchanged, Written};
    use super::*;
    use crate::runbooks::procedures::move_cluster::phase::DataChoice::{Given, Keep, New, Saved};

    #[test]
    fn no_choice_loses_writes_that_nobody_has_given_up() {
        // The results: for an unchanged source, for a replaced one, and for one with new writes.
        for (destination, otherwise, expected) in [
            (Unchanged, Keep, [Some(Keep); 3]),
            (Unchanged, Saved, [Some(Saved), Some(Saved), None]),
            (Unchanged, Given, [Some(Given); 3]),
            (Written, Keep, [Some(New), Some(New), None]),
            (Written, Saved, [Some(New), Some(New), None]),
            (Written, Given, [Some(New), Some(New), None]),
            (GivenUp, Keep, [Some(Keep); 3]),
            (GivenUp, Saved, [Some(Keep), Some(Saved), Some(Keep)]),
            (GivenUp, Given, [Some(Given); 3]),
        ] {
            let found = [Source::Unchanged, Source::Replaced, Source::Written]
                .map(|source| choice(source, destination, otherwise));
            assert_eq!(found, expected, "{destination:?} {otherwise:?}");
        }
    }
}
