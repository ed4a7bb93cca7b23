//! The decision of a restore: the guards of its step, then the work of that step.

use super::state::{Event, OldData, Phase, RestoreState, UndoScope};
use super::table::{Guard, RestoreStrategy, Step};
use super::{members, workers};
use crate::runbooks::data::decision::{
    Decision, EngineRequest, SideReader, all_of, if_answered, refuse, wait,
};
use crate::runbooks::data::effect::{Effect, PauseProof};
use crate::runbooks::data::reason::{Refusal, Risk, Wait};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::rules::fitness::{health, health_before_stop};
use crate::runbooks::rules::forecast::{StopScope, allows_stop};
use crate::runbooks::rules::member_restore::MemberRestore;
use crate::runbooks::rules::preparation::{self, Preparation};
use crate::runbooks::rules::{holds, keys, pause, placement, repairs, workloads};

/// Decides what the run does next. This is pure: `site` has the views and the time.
pub(crate) fn decide(state: &RestoreState, reader: SideReader<'_>) -> Decision<Event> {
    members::explain(state, reader, step(state, reader))
}

fn step(state: &RestoreState, reader: SideReader<'_>) -> Decision<Event> {
    for guard in state.row().into_iter().flat_map(|row| row.guards) {
        check(*guard, state, reader)?;
    }
    match state.step() {
        Step::Pause => {
            // A rotation may have ended since the plan. From now on, no operator changes the keys.
            keys::are_known(reader, &state.backup)?;
            let history = reader.repairs()?.history.clone();
            Ok(Event::OldDataSeen(OldData { history, ..state.old.clone() }))
        }
        Step::ForbidRepairs => forbid_repairs(state, reader),
        Step::Prepare => member_restore(state, reader)?.prepare(reader).map(event_of),
        Step::StopServers => note_stop(state, reader),
        Step::StopEtcd => stop_etcd(state, reader),
        Step::Swap => member_restore(state, reader)?.swap(reader).map(event_of),
        Step::AddScript => {
            preparation::end(reader)?;
            member_restore(state, reader)?.add_script(reader).map(|()| Event::Done)
        }
        Step::StartEtcd | Step::RemoveScript => start_etcd(state, reader),
        Step::AllowRepairs => allow_repairs(state, reader),
        Step::StartServers => {
            start_servers(state, reader).map(|()| Event::ServersStarted(reader.now))
        }
        Step::Unpause => unpause(state, reader).map(|()| Event::Done),
        Step::End => Ok(Event::Done),
    }
}

/// Returns the work that a finished run leaves to a person.
pub(crate) fn left(state: &RestoreState, reader: SideReader<'_>) -> Decision<Vec<Risk>> {
    Ok([workers::left(state, reader)?, members::left(reader)?].concat())
}

fn check(guard: Guard, state: &RestoreState, reader: SideReader<'_>) -> Decision {
    let is_before_stop = || -> Decision<bool> {
        let is_early = !state.is_undo() && !state.has_passed(Step::StopServers);
        Ok(is_early && reader.workloads()?.wants_api())
    };
    match guard {
        Guard::Paused => {
            if is_before_stop()? {
                pause::was_not_removed(reader, &state.run)?;
            }
            let proof = if state.has_begun() {
                PauseProof::ControlPlane
            } else {
                PauseProof::UnblockedPools
            };
            reader.apply(Effect::Pause(proof))
        }
        Guard::RecoveryJobSuspended => repairs::suspend_recovery_job(reader),
        Guard::MayStop if is_before_stop()? => {
            let serves = state.had_quorum() && reader.workloads()?.serves_api();
            if serves {
                pause::has_held(reader, &state.run)?;
            }
            all_of([
                allows_stop(reader, StopScope::EtcdAndServers),
                keys::are_known(reader, &state.backup),
            ])?;
            if serves { workers::save_nodes(state, reader) } else { Ok(()) }
        }
        Guard::MayStop => Ok(()),
        Guard::ServersStopped => workloads::stop(reader, reader.workloads()?.servers().into_iter()),
        Guard::HasData if state.is_undo() => has_old_data(state, reader),
        Guard::HasData => state.criteria().are_met(reader),
    }
}

fn member_restore(state: &RestoreState, reader: SideReader<'_>) -> Decision<MemberRestore> {
    Ok(state.member_restore(members::absent(state, reader)?))
}

fn stop_etcd(state: &RestoreState, reader: SideReader<'_>) -> Decision<Event> {
    workloads::stop_etcd(reader)?;
    if state.is_undo() {
        return Ok(Event::Done);
    }
    let absent = placement::unplaced_members(reader)?.into_iter().map(|(member, _)| member);
    Ok(Event::EtcdStopped(reader.now, absent.collect()))
}

fn start_etcd(state: &RestoreState, reader: SideReader<'_>) -> Decision<Event> {
    let member_restore = member_restore(state, reader)?;
    if state.step() == Step::RemoveScript {
        member_restore.remove_script(reader)?;
    } else if state.strategy == RestoreStrategy::Prepared && !state.is_undo() {
        if let Preparation::GivenUp(cause) = member_restore.start_prepared(reader)? {
            return Ok(Event::PreparationGivenUp(cause));
        }
    } else if state.undo_scope() == UndoScope::Data {
        member_restore.start_with_script(reader)?;
    } else {
        member_restore.start(reader)?;
    }
    Ok(Event::EtcdStarted(member_restore.absent))
}

fn unpause(state: &RestoreState, reader: SideReader<'_>) -> Decision {
    reader.apply(Effect::Unpause)?;
    if state.is_undo() {
        workers::release_all(state, reader)?;
    } else {
        workers::bring_back(state, reader)?;
    }
    // If the Machines cannot be read, the result says so.
    if_answered(holds::publish(reader))?;
    // The operators may have to repair the rest, so this comes after the pause.
    state.goal(&members::absent(state, reader)?).are_met(reader)
}

fn event_of(preparation: Preparation) -> Event {
    match preparation {
        Preparation::Done => Event::Done,
        Preparation::GivenUp(cause) => Event::PreparationGivenUp(cause),
    }
}

fn has_old_data(state: &RestoreState, reader: SideReader<'_>) -> Decision {
    let criteria = state.criteria();
    let Some((least, _)) = criteria.data else { return Ok(()) };
    match criteria.are_met(reader) {
        Err(EngineRequest::Wait(Wait::EtcdDown { table, .. })) => {
            return wait(Wait::OldDataDown { table });
        }
        other => other?,
    }
    // A stale member and an empty one can form a quorum. Its revision grows, too, when leases end.
    if let Some(last) = state.old.last_write
        && reader.write_after(last - 1)?.is_none()
    {
        return refuse(Refusal::LastWritesMissing);
    }
    if least < state.revision && health(reader)?.revision >= Some(state.revision) {
        return refuse(Refusal::OldDataGone);
    }
    Ok(())
}

fn forbid_repairs(state: &RestoreState, reader: SideReader<'_>) -> Decision<Event> {
    let event = if state.is_undo() {
        Event::Done
    } else {
        // HyperShift may have deleted a claim since the plan.
        workloads::no_claim_is_deleted(reader)?;
        workers::prepare(state, reader)?;
        // An undo during the next step must know the data, too.
        Event::RepairsForbidden(state.old.with_health(health_before_stop(reader)?), reader.now)
    };
    repairs::forbid(reader, &format!("restores the backup of {}", state.backup.time))?;
    Ok(event)
}

/// Notes the old data when nothing writes to them any more.
fn note_stop(state: &RestoreState, reader: SideReader<'_>) -> Decision<Event> {
    let generation = reader.workloads()?.api_generation();
    let at = reader.workloads()?.api_stopped_at().unwrap_or(reader.now);
    if state.is_undo() {
        return Ok(Event::ServersStopped { at, generation, old: state.old.clone() });
    }
    let mut old = state.old.with_health(health_before_stop(reader)?);
    old.ready = reader.workloads()?.ready_members();
    if old.health.revision.is_some() {
        // A broken etcd must not stop its own restore.
        old.last_write = if_answered(reader.last_write())?.copied().flatten();
    }
    Ok(Event::ServersStopped { at, generation, old })
}

fn allow_repairs(state: &RestoreState, reader: SideReader<'_>) -> Decision<Event> {
    match state.phase {
        Phase::Forward(_) => reader.apply(Effect::AcceptCluster)?,
        // If the old data had lost their history, the automatic repairs must say so again.
        Phase::Undo { undo_scope: UndoScope::Data, .. } => {
            reader.apply(Effect::SetRepairHistory(Box::new(state.old.history.clone())))?;
        }
        Phase::Undo { undo_scope: UndoScope::Servers | UndoScope::Etcd, .. } => {
            preparation::end(reader)?;
            reader.apply(Effect::DeleteUrl)?;
        }
    }
    repairs::allow(reader, None)?;
    if state.is_undo() {
        return Ok(Event::Done);
    }
    workers::hold_missing(state, reader).map(Event::NodesMissing)
}

fn start_servers(state: &RestoreState, reader: SideReader<'_>) -> Decision {
    let servers = reader.workloads()?.servers();
    workloads::scale(
        reader,
        servers.iter().map(|server| (*server, state.replicas_of(&server.name))),
    )?;
    for server in servers {
        // One pod is enough, because a zone may be down. An undo cannot cure what was broken.
        let must_work =
            !state.is_undo() || (state.had_quorum() && state.working.contains(&server.name));
        workloads::has_ready_pods(reader, server, server.replicas.min(must_work.into()))?;
    }
    Ok(())
}
