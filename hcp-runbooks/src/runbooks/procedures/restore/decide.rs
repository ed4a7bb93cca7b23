//! The decision of a restore: the guards of its step, then the work of that step.

use super::state::{Event, OldData, Phase, Reached, RestoreState};
use super::table::{Guard, Step, Way};
use super::{members, workers};
use crate::runbooks::data::decision::{Decision, Next, Site, all_of, if_answered, refuse, wait};
use crate::runbooks::data::effect::{Effect, PauseProof};
use crate::runbooks::data::reason::{Refusal, Risk, Wait};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::rules::fitness::{health, health_before_stop};
use crate::runbooks::rules::forecast::{Stops, allows_stop};
use crate::runbooks::rules::preparation::{self, Preparation};
use crate::runbooks::rules::refill::Refill;
use crate::runbooks::rules::{holds, keys, pause, placement, repairs, workloads};

/// Decides what the run does next. This is pure: `site` has the views and the time.
pub(crate) fn decide(state: &RestoreState, site: Site<'_>) -> Decision<Event> {
    members::explain(state, site, step(state, site))
}

fn step(state: &RestoreState, site: Site<'_>) -> Decision<Event> {
    for guard in state.row().into_iter().flat_map(|row| row.guards) {
        check(*guard, state, site)?;
    }
    match state.step() {
        Step::Pause => {
            // A rotation may have ended since the plan. From now on, no operator changes the keys.
            keys::are_known(site, &state.backup)?;
            let history = site.repairs()?.history.clone();
            Ok(Event::OldDataSeen(OldData { history, ..state.old.clone() }))
        }
        Step::ForbidRepairs => forbid_repairs(state, site),
        Step::Prepare => refill(state, site)?.prepare(site).map(event_of),
        Step::StopServers => note_stop(state, site),
        Step::StopEtcd => stop_etcd(state, site),
        Step::Swap => refill(state, site)?.swap(site).map(event_of),
        Step::AddScript => {
            preparation::end(site)?;
            refill(state, site)?.add_script(site).map(|()| Event::Done)
        }
        Step::StartEtcd | Step::RemoveScript => start_etcd(state, site),
        Step::AllowRepairs => allow_repairs(state, site),
        Step::StartServers => start_servers(state, site).map(|()| Event::ServersStarted(site.now)),
        Step::Unpause => unpause(state, site).map(|()| Event::Done),
        Step::End => Ok(Event::Done),
    }
}

/// Returns the work that a finished run leaves to a person.
pub(crate) fn left(state: &RestoreState, site: Site<'_>) -> Decision<Vec<Risk>> {
    Ok([workers::left(state, site)?, members::left(site)?].concat())
}

fn check(guard: Guard, state: &RestoreState, site: Site<'_>) -> Decision {
    let is_before_stop = || -> Decision<bool> {
        let is_early = !state.is_undo() && !state.has_passed(Step::StopServers);
        Ok(is_early && site.workloads()?.wants_api())
    };
    match guard {
        Guard::Paused => {
            if is_before_stop()? {
                pause::was_not_removed(site, &state.run)?;
            }
            let proof = if state.has_begun() {
                PauseProof::ControlPlane
            } else {
                PauseProof::UnblockedPools
            };
            site.apply(Effect::Pause(proof))
        }
        Guard::RecoveryJobSuspended => repairs::suspend_recovery_job(site),
        Guard::MayStop if is_before_stop()? => {
            let serves = state.had_quorum() && site.workloads()?.serves_api();
            if serves {
                pause::has_held(site, &state.run)?;
            }
            all_of([
                allows_stop(site, Stops::EtcdAndServers),
                keys::are_known(site, &state.backup),
            ])?;
            if serves { workers::save_nodes(state, site) } else { Ok(()) }
        }
        Guard::MayStop => Ok(()),
        Guard::ServersStopped => workloads::stop(site, site.workloads()?.servers().into_iter()),
        Guard::HasData if state.is_undo() => has_old_data(state, site),
        Guard::HasData => state.needs().are_met(site),
    }
}

fn refill(state: &RestoreState, site: Site<'_>) -> Decision<Refill> {
    Ok(state.refill(members::absent(state, site)?))
}

fn stop_etcd(state: &RestoreState, site: Site<'_>) -> Decision<Event> {
    workloads::stop_etcd(site)?;
    if state.is_undo() {
        return Ok(Event::Done);
    }
    let absent = placement::unplaced_members(site)?.into_iter().map(|(member, _)| member);
    Ok(Event::EtcdStopped(site.now, absent.collect()))
}

fn start_etcd(state: &RestoreState, site: Site<'_>) -> Decision<Event> {
    let refill = refill(state, site)?;
    if state.step() == Step::RemoveScript {
        refill.remove_script(site)?;
    } else if state.way == Way::Prepared && !state.is_undo() {
        if let Preparation::GivenUp(cause) = refill.start_prepared(site)? {
            return Ok(Event::PreparationGivenUp(cause));
        }
    } else if state.reached() == Reached::Data {
        refill.start_with_script(site)?;
    } else {
        refill.start(site)?;
    }
    Ok(Event::EtcdStarted(refill.absent))
}

fn unpause(state: &RestoreState, site: Site<'_>) -> Decision {
    site.apply(Effect::Unpause)?;
    if state.is_undo() {
        workers::release_all(state, site)?;
    } else {
        workers::bring_back(state, site)?;
    }
    // If the Machines cannot be read, the result says so.
    if_answered(holds::publish(site))?;
    // The operators may have to repair the rest, so this comes after the pause.
    state.goal(&members::absent(state, site)?).are_met(site)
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
        workers::prepare(state, site)?;
        // An undo during the next step must know the data, too.
        Event::RepairsForbidden(state.old.with_health(health_before_stop(site)?), site.now)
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
    let mut old = state.old.with_health(health_before_stop(site)?);
    old.ready = site.workloads()?.ready_members();
    if old.health.revision.is_some() {
        // A broken etcd must not stop its own restore.
        old.last_write = if_answered(site.last_write())?.copied().flatten();
    }
    Ok(Event::ServersStopped { at, generation, old })
}

fn allow_repairs(state: &RestoreState, site: Site<'_>) -> Decision<Event> {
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
    repairs::allow(site, None)?;
    if state.is_undo() {
        return Ok(Event::Done);
    }
    workers::hold_missing(state, site).map(Event::NodesMissing)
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
