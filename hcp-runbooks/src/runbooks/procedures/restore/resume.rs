//! Checks an unfinished restore before it continues, in either direction. The cluster may have been
//! in use meanwhile.

use std::cmp::Ordering;

use super::state::{Phase, RestoreState, STALE_AFTER, UndoScope};
use super::table::Step;
use super::workers;
use crate::runbooks::data::decision::{Decision, SideReader, if_answered, refuse, without_waiting};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::{Refusal, Remedy};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::workloads::API_SERVER;
use crate::runbooks::rules::fitness::health;
use crate::runbooks::rules::member_restore::{can_deliver, etcd_set};
use crate::runbooks::rules::{holds, pause, preparation, repairs, workloads};

/// The writes of clients to the restored data.
#[derive(PartialEq)]
enum NewWrites {
    None,
    Some,
    /// An API server was started, and etcd cannot tell what it wrote.
    Unknown,
}

/// Returns `true` if the `planned` restore takes the place of the one in the journal.
pub(crate) fn replaces(planned: &RestoreState, found: &RestoreState) -> Result<bool, Refusal> {
    match planned.attempts.cmp(&found.attempts) {
        Ordering::Greater => Ok(true),
        Ordering::Equal if planned.backup == found.backup => Ok(false),
        Ordering::Equal | Ordering::Less => Err(Refusal::RestoreReplaced),
    }
}

/// Returns `true` if an hour has passed, and the cluster serves without the rest of the restore. The
/// caller cannot mean such a restore.
pub(crate) fn is_abandoned(state: &RestoreState, reader: SideReader<'_>) -> Decision<bool> {
    if !state.has_begun() || !state.is_stale(reader.now) {
        return Ok(false);
    }
    let has_not_stopped_api = !state.is_undo() && !state.has_passed(Step::StopServers);
    if has_not_stopped_api && reader.reconciliation()?.is_paused {
        return Ok(false);
    }
    Ok(state.has_passed(Step::StartServers) || reader.workloads()?.serves_api())
}

/// Takes back what an abandoned restore still holds. Returns the refusal that tells the caller so.
pub(crate) fn release(state: &RestoreState, reader: SideReader<'_>) -> Decision<Refusal> {
    let mut stopped = reader.workloads()?.servers();
    stopped.retain(|server| server.replicas == 0);
    if stopped.iter().any(|server| server.name == API_SERVER) {
        state.criteria().are_met_now(reader, Remedy::RestoreAnew)?;
    }
    // No operator does this if a person has paused the cluster, too.
    without_waiting(workloads::scale(
        reader,
        stopped.into_iter().map(|server| (server, state.replicas_of(&server.name))),
    ))?;
    if !state.is_undo()
        && !state.has_passed(Step::AllowRepairs)
        && health(reader)?.revision >= Some(state.revision)
    {
        reader.apply(Effect::AcceptCluster)?;
    }
    repairs::allow(reader, None)?;
    preparation::end(reader)?;
    if health(reader)?.revision.is_some_and(|revision| revision < state.revision) {
        workers::release_all(state, reader)?;
    }
    if_answered(holds::publish(reader))?;
    without_waiting(reader.apply_all([Effect::DeleteUrl, Effect::Unpause]))?;
    outdate_undone_backup(state, reader)?;
    let run = if state.is_undo() { "the undo of the restore" } else { "the restore" };
    Ok(Refusal::RestoreClosed { run, since: state.since })
}

/// Backs up the old data after an undo, if the newest backup has the undone data. That backup must
/// not be the default of the next restore.
pub(crate) fn outdate_undone_backup(state: &RestoreState, reader: SideReader<'_>) -> Decision {
    // The store may be the reason for the undo, so its failure does not stop the end.
    if state.is_undo()
        && let Some(newest) = if_answered(reader.backups())?.and_then(|backups| backups.first())
        && newest.revision >= state.revision
    {
        if_answered(reader.back_up())?;
    }
    Ok(())
}

/// Returns the state in which `run` begins. Refuses a restore that the caller may not mean.
pub(crate) fn forward(state: &RestoreState, reader: SideReader<'_>) -> Decision<RestoreState> {
    if state.is_undo() {
        return refuse(Refusal::RestoreBeingUndone);
    } else if !state.has_begun() {
        can_deliver(reader, &state.backup)?;
        reader.apply(Effect::RunTrial(state.backup.clone()))?;
    } else if state.is_stale(reader.now) {
        let has_script = etcd_set(reader)?.has_script;
        if has_script || state.has_passed(Step::AddScript) || state.has_passed(Step::Swap) {
            restored_data_are_unused(state, reader)?;
        }
        if !has_script && !state.has_passed(Step::StartEtcd) {
            old_data_are_unused(state, reader)?;
        }
    }
    if !state.has_passed(Step::StopServers) {
        pause::forget_lost(reader, &state.run)?;
    }
    Ok(state.clone())
}

fn restored_data_are_unused(state: &RestoreState, reader: SideReader<'_>) -> Decision {
    let since = state.since;
    if health(reader)?.revision < Some(state.revision) {
        // The members may have lost the restored data, with all writes to them.
        if reader.workloads()?.api_generation() != state.api_generation {
            return refuse(Refusal::RestoredDataNotServed { since });
        }
    } else if new_writes(state, reader)? == NewWrites::Some {
        return refuse(Refusal::RestoredDataWritten { since });
    }
    Ok(())
}

fn old_data_are_unused(state: &RestoreState, reader: SideReader<'_>) -> Decision {
    // A backup that has lost a file still shows that etcd has served.
    let flawed = reader.flawed_backups()?.iter().filter_map(|entry| entry.time);
    let mut times = reader.backups()?.iter().map(|backup| backup.time).chain(flawed);
    let was_backed_up = times.any(|time| time > state.since + STALE_AFTER);
    let remedy = match (reader.workloads()?.serves_api(), state.attempts) {
        (false, _) if !was_backed_up => return Ok(()),
        (_, 0) => Remedy::UndoRestore,
        (true, _) => Remedy::CloseRestore,
        (false, _) => Remedy::RestoreAnew,
    };
    refuse(Refusal::RestoreOutdated { since: state.since, remedy })
}

/// Returns the state in which `undo` begins. Backs up the writes that a late undo takes away.
pub(crate) fn back(state: &RestoreState, reader: SideReader<'_>) -> Decision<RestoreState> {
    let turned = turned(state).or_else(refuse)?;
    if state.undo_scope() == UndoScope::Data && state.is_stale(reader.now) {
        match new_writes(state, reader)? {
            NewWrites::None => {}
            NewWrites::Some => {
                reader.back_up()?;
            }
            NewWrites::Unknown => return refuse(Refusal::WritesCannotBeSaved),
        }
    }
    Ok(turned)
}

/// Returns the state of the undo. Refuses one that could destroy the old data.
pub(crate) fn turned(state: &RestoreState) -> Result<RestoreState, Refusal> {
    let undo_scope = state.undo_scope();
    let step = match (state.phase, undo_scope) {
        _ if state.attempts > 0 => return Err(Refusal::ReplacementHasNoUndo),
        (Phase::Undo { step, .. }, _) => step,
        (Phase::Forward(Step::End), _) => return Err(Refusal::RestoreComplete),
        (Phase::Forward(Step::Pause), _) => Step::Unpause,
        (Phase::Forward(_), UndoScope::Servers) => Step::AllowRepairs,
        (Phase::Forward(_), _) if !state.had_quorum() => return Err(Refusal::NoQuorumBefore),
        (Phase::Forward(_), UndoScope::Etcd) => Step::StartEtcd,
        (Phase::Forward(_), UndoScope::Data) => Step::ForbidRepairs,
    };
    Ok(RestoreState { phase: Phase::Undo { undo_scope, step }, ..state.clone() })
}

fn new_writes(state: &RestoreState, reader: SideReader<'_>) -> Decision<NewWrites> {
    Ok(if health(reader)?.revision.is_some() {
        reader.write_after(state.revision)?.map_or(NewWrites::None, |_| NewWrites::Some)
    } else if reader.workloads()?.api_generation() == state.api_generation {
        NewWrites::None
    } else {
        NewWrites::Unknown
    })
}
