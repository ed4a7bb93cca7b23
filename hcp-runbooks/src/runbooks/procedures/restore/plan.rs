//! Plans a restore: continues or replaces one that has begun, or else notes the cluster as it is.

use hcp_etcd::backup::Backup;

use super::choice::choose;
use super::state::{OldData, Phase, RestoreState, Workers};
use super::table::{RestoreStrategy, Step};
use crate::BackupGap;
use crate::runbooks::data::decision::{
    Decision, SideReader, all_of, if_answered, refuse, refuse_each,
};
use crate::runbooks::data::fold::DataOrigin;
use crate::runbooks::data::outage::{Downtime, Starts};
use crate::runbooks::data::reason::{Refusal, Risk};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::survivors::Survivors;
use crate::runbooks::data::view::workloads::{API_SERVER, ETCD, SERVERS};
use crate::runbooks::rules::fitness::{ESSENTIAL, health};
use crate::runbooks::rules::forecast::{StopScope, forecast};
use crate::runbooks::rules::{contents, preparation, survivors, workloads};

/// What the caller wants done with a restore that has begun.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum ResumeMode {
    Continue,
    Replace,
    Undo,
}

/// The facts that only the text of a plan needs.
#[derive(Default)]
pub(crate) struct Details {
    /// The data of the members, if they are not all healthy.
    pub(crate) survivors: Option<Box<Survivors>>,
    /// `true` if a member may have newer data than the backup, which no quorum serves.
    pub(crate) should_salvage: bool,
    /// The data that do not go back with etcd.
    pub(crate) unsaved: Option<BackupGap>,
    pub(crate) starts: Option<Starts>,
    /// The reason why the backup cannot be unpacked before the stop.
    pub(crate) why_unprepared: Option<&'static str>,
}

impl Details {
    pub(crate) fn of(state: &RestoreState, reader: SideReader<'_>) -> Decision<Self> {
        let is_new = !state.has_begun();
        let backup = &state.backup;
        let survivors = if is_new { survivors(reader, backup)?.map(Box::new) } else { None };
        let members = survivors.iter().flat_map(|survivors| &survivors.members);
        let mut revisions = members.map(|member| member.data.revision());
        let should_salvage = backup.imported.is_none()
            && revisions.any(|own| own.is_none_or(|revision| revision > backup.revision))
            && health(reader)?.revision.is_none_or(|served| served < backup.revision);
        Ok(Self {
            survivors,
            should_salvage,
            unsaved: contents::user_volumes(reader)?,
            starts: Some(workloads::starts(reader)?),
            why_unprepared: if is_new { preparation::obstacle(reader)? } else { None },
        })
    }
}

/// Returns the state in which the restore begins or continues.
pub(crate) fn plan(
    found: Option<&RestoreState>,
    resume_mode: ResumeMode,
    named: Option<&Backup>,
    run: &str,
    reader: SideReader<'_>,
) -> Decision<RestoreState> {
    let uid = &reader.reconciliation()?.uid;
    match found {
        Some(begun) if begun.has_begun() => {
            if begun.uid != *uid {
                refuse(Refusal::ClusterRecreated)
            } else if resume_mode == ResumeMode::Replace {
                let mut state = RestoreState {
                    backup: choose(reader, named)?,
                    phase: Phase::Forward(Step::ForbidRepairs),
                    // The API is usually down already.
                    strategy: RestoreStrategy::Script,
                    detour: None,
                    attempts: begun.attempts + 1,
                    ..begun.clone()
                };
                state.stamp(reader.now);
                with_workers(state, reader)
            } else if named.is_some_and(|named| *named != *begun.backup) {
                refuse(Refusal::RestoreUnfinished { backup: begun.backup.id().to_owned() })
            } else {
                Ok(begun.clone())
            }
        }
        Some(earlier) if earlier.is_named && named.is_none() => {
            if earlier.is_stale(reader.now) {
                // The caller may have forgotten the old run, so no default is safe.
                return refuse(Refusal::RestoreForgotten {
                    backup: earlier.backup.id().to_owned(),
                    since: earlier.since,
                });
            }
            survey(Some(&earlier.backup), run, reader)
        }
        Some(_) | None => survey(named, run, reader),
    }
}

fn survey(named: Option<&Backup>, run: &str, reader: SideReader<'_>) -> Decision<RestoreState> {
    let chosen = choose(reader, named);
    all_of([chosen.clone().map(drop), replicas_are_known(reader), can_pause(reader)])?;
    let workloads = reader.workloads()?;
    let essential = ESSENTIAL
        .iter()
        .filter_map(|name| workloads.deployment(name))
        .chain(workloads.etcd_workload());
    let mut state = RestoreState {
        run: run.to_owned(),
        uid: reader.reconciliation()?.uid.clone(),
        phase: Phase::Forward(Step::Pause),
        strategy: if preparation::obstacle(reader)?.is_some() {
            RestoreStrategy::Script
        } else {
            RestoreStrategy::Prepared
        },
        detour: None,
        downtime: Downtime::default(),
        backup: chosen?,
        is_named: named.is_some(),
        since: reader.now,
        revision: 0,
        replicas: essential.map(|workload| (workload.name.clone(), workload.replicas)).collect(),
        working: workloads.working(),
        old: OldData { ready: workloads.ready_members(), ..OldData::default() },
        api_generation: None,
        attempts: 0,
        origin: DataOrigin::default(),
        absent: [].into(),
        workers: Workers::default(),
    };
    state.stamp(reader.now);
    with_workers(state, reader)
}

/// This downloads and verifies the whole backup, so it comes after all quick checks.
fn with_workers(mut state: RestoreState, reader: SideReader<'_>) -> Decision<RestoreState> {
    let found = forecast(reader, StopScope::EtcdAndServers, Some(&state.backup))?;
    state.workers.newer.extend(found.newer_nodes);
    state.workers.orphaned = found.orphaned_nodes;
    Ok(state)
}

/// Returns the risks of a new plan. A resumed run must not wait for them.
pub(crate) fn risks(
    state: &RestoreState,
    resume_mode: ResumeMode,
    reader: SideReader<'_>,
) -> Decision<Vec<Risk>> {
    if state.has_begun() && resume_mode != ResumeMode::Replace {
        return Ok(Vec::new());
    }
    Ok(forecast(reader, StopScope::EtcdAndServers, Some(&state.backup))?.risks)
}

fn can_pause(reader: SideReader<'_>) -> Decision {
    refuse_each(reader.pause_obstacle()?.clone().map(|cause| Refusal::CannotPause { cause }))
}

fn replicas_are_known(reader: SideReader<'_>) -> Decision {
    let workloads = reader.workloads()?;
    let servers = SERVERS.map(|name| (name, workloads.deployment(name)));
    let unknown =
        servers.into_iter().chain([(ETCD, workloads.etcd_workload())]).filter(|(name, found)| {
            // Some clusters have no API server for OAuth.
            found.map_or([API_SERVER, ETCD].contains(name), |workload| workload.replicas == 0)
        });
    refuse_each(unknown.map(|(name, _)| Refusal::NoReplicas { name }))
}

/// Returns the generation of etcd's StatefulSet. Every restore changes it.
pub(crate) fn etcd_generation(reader: SideReader<'_>) -> Decision<Option<i64>> {
    Ok(reader.workloads()?.etcd_workload().map(|etcd| etcd.generation))
}

/// Returns the data that are left, unless all members are healthy. A restore does not depend on this answer.
fn survivors(reader: SideReader<'_>, backup: &Backup) -> Decision<Option<Survivors>> {
    let members = reader.workloads()?.etcd_workload().map_or(0, |etcd| etcd.replicas);
    if health(reader)?.healthy >= members {
        Ok(None)
    } else {
        if_answered(survivors::compared_with(reader, Some(backup)))
    }
}
