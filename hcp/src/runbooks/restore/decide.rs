//! The decision of a restore: the guards of its step, then the work of that step.

use super::state::{Event, OldData, Phase, Reached, RestoreState};
use super::table::{Guard, Step, Way};
use crate::runbooks::decision::{Decision, Next, Site, if_answered, refuse, wait};
use crate::runbooks::effect::{Effect, PauseProof};
use crate::runbooks::reason::{Refusal, Wait};
use crate::runbooks::rules::fitness::{health, keys_are_known};
use crate::runbooks::rules::preparation::{self, Preparation};
use crate::runbooks::rules::{repairs, workloads};
use crate::runbooks::steps::RunState as _;

/// Decides what the run does next. This is pure: `site` has the views and the time.
pub(crate) fn decide(state: &RestoreState, site: Site<'_>) -> Decision<Event> {
    for guard in state.row().into_iter().flat_map(|row| row.guards) {
        check(*guard, state, site)?;
    }
    match state.step() {
        Step::Pause => {
            // A rotation may have ended since the plan. From now on, no operator changes the keys.
            keys_are_known(site, &state.backup)?;
            let history = site.repairs()?.history.clone();
            return Ok(Event::OldDataSeen(OldData { history, ..state.old.clone() }));
        }
        Step::ForbidRepairs => return forbid_repairs(state, site),
        Step::Prepare => return state.refill().prepare(site).map(event_of),
        Step::StopServers => return note_stop(state, site),
        Step::StopEtcd if state.is_undo() => workloads::stop_etcd(site)?,
        Step::StopEtcd => return workloads::stop_etcd(site).map(|()| Event::EtcdStopped(site.now)),
        Step::Swap => return state.refill().swap(site).map(event_of),
        Step::AddScript => {
            preparation::end(site)?;
            state.refill().add_script(site)?;
        }
        Step::StartEtcd if state.way == Way::Prepared && !state.is_undo() => {
            return state.refill().start_prepared(site).map(event_of);
        }
        Step::StartEtcd if state.reached() == Reached::Data => {
            state.refill().start_with_script(site)?;
        }
        Step::StartEtcd => state.refill().start(site)?,
        Step::RemoveScript => state.refill().remove_script(site)?,
        Step::AllowRepairs => allow_repairs(state, site)?,
        Step::StartServers => {
            return start_servers(state, site).map(|()| Event::ServersStarted(site.now));
        }
        Step::Unpause => {
            site.apply(Effect::Unpause)?;
            // The operators may have to repair the rest, so this comes after the pause.
            state.goal().are_met(site)?;
        }
        Step::End => {}
    }
    Ok(Event::Done)
}

fn check(guard: Guard, state: &RestoreState, site: Site<'_>) -> Decision {
    match guard {
        Guard::Paused if state.has_begun() => site.apply(Effect::Pause(PauseProof::ControlPlane)),
        Guard::Paused => site.apply(Effect::Pause(PauseProof::UnblockedPools)),
        Guard::RecoveryJobSuspended => repairs::suspend_recovery_job(site),
        Guard::ServersStopped => workloads::stop(site, site.workloads()?.servers().into_iter()),
        Guard::HasData if state.is_undo() => has_old_data(state, site),
        Guard::HasData => state.needs().are_met(site),
    }
}

fn event_of(preparation: Preparation) -> Event {
    match preparation {
        Preparation::Done => Event::Done,
        Preparation::GivenUp(cause) => Event::PreparationGivenUp(cause),
    }
}

fn has_old_data(state: &RestoreState, site: Site<'_>) -> Decision {
    let needs = state.needs();
    let Some((least, _)) = needs.data else { return Ok(()) };
    match needs.are_met(site) {
        Err(Next::Wait(Wait::EtcdDown { table, .. })) => return wait(Wait::OldDataDown { table }),
        other => other?,
    }
    // A stale member and an empty one can form a quorum. Its revision grows, too, when leases end.
    if let Some(last) = state.old.last_write
        && site.write_after(last - 1)?.is_none()
    {
        return refuse(Refusal::LastWritesMissing);
    }
    if least < state.revision && health(site)?.revision >= Some(state.revision) {
        return refuse(Refusal::OldDataGone);
    }
    Ok(())
}

fn forbid_repairs(state: &RestoreState, site: Site<'_>) -> Decision<Event> {
    let event = if state.is_undo() {
        Event::Done
    } else {
        // HyperShift may have deleted a claim since the plan.
        workloads::no_claim_is_deleted(site)?;
        // An undo during the next step must know the data, too.
        Event::RepairsForbidden(state.old.with_health(health(site)?), site.now)
    };
    repairs::forbid(site, &format!("restores the backup of {}", state.backup.time))?;
    Ok(event)
}

/// Notes the old data when nothing writes to them any more.
fn note_stop(state: &RestoreState, site: Site<'_>) -> Decision<Event> {
    let generation = site.workloads()?.api_generation();
    let at = site.workloads()?.api_stopped_at().unwrap_or(site.now);
    if state.is_undo() {
        return Ok(Event::ServersStopped { at, generation, old: state.old.clone() });
    }
    let mut old = state.old.with_health(health(site)?);
    old.ready = site.workloads()?.ready_members();
    if old.health.revision.is_some() {
        // A broken etcd must not stop its own restore.
        old.last_write = if_answered(site.last_write())?.copied().flatten();
    }
    Ok(Event::ServersStopped { at, generation, old })
}

fn allow_repairs(state: &RestoreState, site: Site<'_>) -> Decision {
    match state.phase {
        Phase::Forward(_) => site.apply(Effect::AcceptCluster)?,
        // If the old data had lost their history, the automatic repairs must say so again.
        Phase::Undo { reached: Reached::Data, .. } => {
            site.apply(Effect::SetRepairHistory(Box::new(state.old.history.clone())))?;
        }
        Phase::Undo { reached: Reached::Servers | Reached::Etcd, .. } => {
            preparation::end(site)?;
            site.apply(Effect::DeleteUrl)?;
        }
    }
    repairs::allow(site, None)
}

fn start_servers(state: &RestoreState, site: Site<'_>) -> Decision {
    let servers = site.workloads()?.servers();
    workloads::scale(
        site,
        servers.iter().map(|server| (*server, state.replicas_of(&server.name))),
    )?;
    for server in servers {
        // One pod is enough, because a zone may be down. An undo cannot cure what was broken.
        let must_work =
            !state.is_undo() || (state.had_quorum() && state.working.contains(&server.name));
        workloads::has_ready_pods(site, server, server.replicas.min(must_work.into()))?;
    }
    Ok(())
}
