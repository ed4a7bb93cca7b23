//! Plans a restore: continues or replaces one that has begun, or else notes the cluster as it is.

use hcp_etcd::backup::Backup;

use super::choice::choose;
use super::state::{OldData, Phase, RestoreState};
use super::table::{Step, Way};
use crate::runbooks::decision::{Decision, Site, all_of, if_answered, refuse, refuse_each};
use crate::runbooks::outage::Downtime;
use crate::runbooks::reason::Refusal;
use crate::runbooks::rules::fitness::{ESSENTIAL, health};
use crate::runbooks::rules::{preparation, survivors};
use crate::runbooks::steps::RunState as _;
use crate::runbooks::view::survivors::Survivors;
use crate::runbooks::view::workloads::{API_SERVER, ETCD, SERVERS};

/// The caller's wish for a restore that has begun.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Unfinished {
    Continue,
    Replace,
}

/// Returns the state in which the restore begins or continues.
pub(crate) fn plan(
    found: Option<&RestoreState>,
    unfinished: Unfinished,
    named: Option<&Backup>,
    run: &str,
    site: Site<'_>,
) -> Decision<RestoreState> {
    let uid = &site.reconciliation()?.uid;
    match found {
        Some(begun) if begun.has_begun() => {
            if begun.uid != *uid {
                refuse(Refusal::ClusterRecreated)
            } else if unfinished == Unfinished::Replace {
                let mut state = RestoreState {
                    backup: choose(site, named)?,
                    phase: Phase::Forward(Step::ForbidRepairs),
                    // The API is usually down already.
                    way: Way::Script,
                    detour: None,
                    attempts: begun.attempts + 1,
                    ..begun.clone()
                };
                state.stamp(site.now);
                Ok(state)
            } else if named.is_some_and(|named| *named != *begun.backup) {
                refuse(Refusal::RestoreUnfinished { backup: begun.backup.to_string() })
            } else {
                Ok(begun.clone())
            }
        }
        Some(earlier) if earlier.is_named && named.is_none() => {
            if earlier.is_stale(site.now) {
                // The caller may have forgotten the old run, so no default is safe.
                return refuse(Refusal::RestoreForgotten {
                    backup: earlier.backup.to_string(),
                    since: earlier.since,
                });
            }
            survey(Some(&earlier.backup), run, site)
        }
        Some(_) | None => survey(named, run, site),
    }
}

fn survey(named: Option<&Backup>, run: &str, site: Site<'_>) -> Decision<RestoreState> {
    let chosen = choose(site, named);
    all_of([chosen.clone().map(drop), replicas_are_known(site)])?;
    let workloads = site.workloads()?;
    let essential = ESSENTIAL
        .iter()
        .filter_map(|name| workloads.deployment(name))
        .chain(workloads.etcd_workload());
    let mut state = RestoreState {
        run: run.to_owned(),
        uid: site.reconciliation()?.uid.clone(),
        phase: Phase::Forward(Step::Pause),
        way: if preparation::obstacle(site)?.is_some() { Way::Script } else { Way::Prepared },
        detour: None,
        downtime: Downtime::default(),
        backup: chosen?,
        is_named: named.is_some(),
        since: site.now,
        revision: 0,
        replicas: essential.map(|workload| (workload.name.clone(), workload.replicas)).collect(),
        working: workloads.working(),
        old: OldData { ready: workloads.ready_members(), ..OldData::default() },
        api_generation: None,
        attempts: 0,
    };
    state.stamp(site.now);
    Ok(state)
}

fn replicas_are_known(site: Site<'_>) -> Decision {
    let workloads = site.workloads()?;
    let servers = SERVERS.map(|name| (name, workloads.deployment(name)));
    let unknown =
        servers.into_iter().chain([(ETCD, workloads.etcd_workload())]).filter(|(name, found)| {
            // Some clusters have no API server for OAuth.
            found.map_or([API_SERVER, ETCD].contains(name), |workload| workload.replicas == 0)
        });
    refuse_each(unknown.map(|(name, _)| Refusal::NoReplicas { name }))
}

/// Returns the reason why a new restore cannot unpack the backup before the stop.
pub(super) fn why_unprepared(site: Site<'_>) -> Decision<Option<&'static str>> {
    if site.workloads()?.etcd.is_none() { Ok(None) } else { preparation::obstacle(site) }
}

/// Returns the generation of etcd's StatefulSet. Every restore changes it.
pub(super) fn etcd_generation(site: Site<'_>) -> Decision<Option<i64>> {
    Ok(site.workloads()?.etcd_workload().map(|etcd| etcd.generation))
}

/// Returns the data that are left, unless all members are healthy. A restore does not depend on this answer.
pub(super) fn survivors(site: Site<'_>) -> Decision<Option<Survivors>> {
    let members = site.workloads()?.etcd_workload().map_or(0, |etcd| etcd.replicas);
    if health(site)?.healthy >= members { Ok(None) } else { if_answered(survivors::find(site)) }
}
