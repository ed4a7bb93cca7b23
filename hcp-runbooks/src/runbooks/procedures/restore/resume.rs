//! Checks an unfinished restore before it continues, in either direction. The cluster may have been
//! in use meanwhile.

use std::cmp::Ordering;

use super::state::{Phase, Reached, RestoreState, STALE_AFTER};
use super::table::Step;
use super::workers;
use crate::runbooks::data::decision::{Decision, Site, if_answered, refuse, without_waiting};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::{Refusal, Remedy};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::workloads::API_SERVER;
use crate::runbooks::rules::fitness::health;
use crate::runbooks::rules::refill::{can_deliver, etcd_set};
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
pub(crate) fn is_abandoned(state: &RestoreState, site: Site<'_>) -> Decision<bool> {
    if !state.has_begun() || !state.is_stale(site.now) {
        return Ok(false);
    }
    let has_not_stopped_api = !state.is_undo() && !state.has_passed(Step::StopServers);
    if has_not_stopped_api && site.reconciliation()?.is_paused {
        return Ok(false);
    }
    Ok(state.has_passed(Step::StartServers) || site.workloads()?.serves_api())
}

/// Takes back what an abandoned restore still holds. Returns the refusal that tells the caller so.
pub(crate) fn release(state: &RestoreState, site: Site<'_>) -> Decision<Refusal> {
    let mut stopped = site.workloads()?.servers();
    stopped.retain(|server| server.replicas == 0);
    if stopped.iter().any(|server| server.name == API_SERVER) {
        state.needs().are_met_now(site, Remedy::RestoreAnew)?;
    }
    // No operator does this if a person has paused the cluster, too.
    without_waiting(workloads::scale(
        site,
        stopped.into_iter().map(|server| (server, state.replicas_of(&server.name))),
    ))?;
    if !state.is_undo()
        && !state.has_passed(Step::AllowRepairs)
        && health(site)?.revision >= Some(state.revision)
    {
        site.apply(Effect::AcceptCluster)?;
    }
    repairs::allow(site, None)?;
    preparation::end(site)?;
    if health(site)?.revision.is_some_and(|revision| revision < state.revision) {
        workers::release_all(state, site)?;
    }
    if_answered(holds::publish(site))?;
    without_waiting(site.apply_all([Effect::DeleteUrl, Effect::Unpause]))?;
    outdate_undone_backup(state, site)?;
    let run = if state.is_undo() { "the undo of the restore" } else { "the restore" };
    Ok(Refusal::RestoreClosed { run, since: state.since })
}

/// Backs up the old data after an undo, if the newest backup has the undone data. That backup must
/// not be the default of the next restore.
pub(crate) fn outdate_undone_backup(state: &RestoreState, site: Site<'_>) -> Decision {
    // The store may be the reason for the undo, so its failure does not stop the end.
    if state.is_undo()
        && let Some(newest) = if_answered(site.backups())?.and_then(|backups| backups.first())
        && newest.revision >= state.revision
    {
        if_answered(site.back_up())?;
    }
    Ok(())
}

/// Returns the state in which `run` begins. Refuses a restore that the caller may not mean.
pub(crate) fn forward(state: &RestoreState, site: Site<'_>) -> Decision<RestoreState> {
    if state.is_undo() {
        return refuse(Refusal::RestoreBeingUndone);
    } else if !state.has_begun() {
        can_deliver(site, &state.backup)?;
        site.apply(Effect::RunTrial(state.backup.clone()))?;
    } else if state.is_stale(site.now) {
        let has_script = etcd_set(site)?.has_script;
        if has_script || state.has_passed(Step::AddScript) || state.has_passed(Step::Swap) {
            restored_data_are_unused(state, site)?;
        }
        if !has_script && !state.has_passed(Step::StartEtcd) {
            old_data_are_unused(state, site)?;
        }
    }
    if !state.has_passed(Step::StopServers) {
        pause::forget_lost(site, &state.run)?;
    }
    Ok(state.clone())
}

fn restored_data_are_unused(state: &RestoreState, site: Site<'_>) -> Decision {
    let since = state.since;
    if health(site)?.revision < Some(state.revision) {
        // The members may have lost the restored data, with all writes to them.
        if site.workloads()?.api_generation() != state.api_generation {
            return refuse(Refusal::RestoredDataNotServed { since });
        }
    } else if new_writes(state, site)? == NewWrites::Some {
        return refuse(Refusal::RestoredDataWritten { since });
    }
    Ok(())
}

fn old_data_are_unused(state: &RestoreState, site: Site<'_>) -> Decision {
    // A backup that has lost a file still shows that etcd has served.
    let flawed = site.flawed_backups()?.iter().filter_map(|entry| entry.time);
    let mut times = site.backups()?.iter().map(|backup| backup.time).chain(flawed);
    let was_backed_up = times.any(|time| time > state.since + STALE_AFTER);
    let remedy = match (site.workloads()?.serves_api(), state.attempts) {
        (false, _) if !was_backed_up => return Ok(()),
        (_, 0) => Remedy::UndoRestore,
        (true, _) => Remedy::CloseRestore,
        (false, _) => Remedy::RestoreAnew,
    };
    refuse(Refusal::RestoreOutdated { since: state.since, remedy })
}

/// Returns the state in which `undo` begins. Backs up the writes that a late undo takes away.
pub(crate) fn back(state: &RestoreState, site: Site<'_>) -> Decision<RestoreState> {
    let turned = turned(state).or_else(refuse)?;
    if state.reached() == Reached::Data && state.is_stale(site.now) {
        match new_writes(state, site)? {
            NewWrites::None => {}
            NewWrites::Some => {
                site.back_up()?;
            }
            NewWrites::Unknown => return refuse(Refusal::WritesCannotBeSaved),
        }
    }
    Ok(turned)
}

/// Returns the state of the undo. Refuses one that could destroy the old data.
pub(crate) fn turned(state: &RestoreState) -> Result<RestoreState, Refusal> {
    let reached = state.reached();
    let step = match (state.phase, reached) {
        _ if state.attempts > 0 => return Err(Refusal::ReplacementHasNoUndo),
        (Phase::Undo { step, .. }, _) => step,
        (Phase::Forward(Step::End), _) => return Err(Refusal::RestoreComplete),
        (Phase::Forward(Step::Pause), _) => Step::Unpause,
        (Phase::Forward(_), Reached::Servers) => Step::AllowRepairs,
        (Phase::Forward(_), _) if !state.had_quorum() => return Err(Refusal::NoQuorumBefore),
        (Phase::Forward(_), Reached::Etcd) => Step::StartEtcd,
        (Phase::Forward(_), Reached::Data) => Step::ForbidRepairs,
    };
    Ok(RestoreState { phase: Phase::Undo { reached, step }, ..state.clone() })
}

fn new_writes(state: &RestoreState, site: Site<'_>) -> Decision<NewWrites> {
    Ok(if health(site)?.revision.is_some() {
        site.write_after(state.revision)?.map_or(NewWrites::None, |_| NewWrites::Some)
    } else if site.workloads()?.api_generation() == state.api_generation {
        NewWrites::None
    } else {
        NewWrites::Unknown
    })
}
