//! Stops and starts Deployments and stateful sets.

use super::placement;
use crate::runbooks::data::decision::{Decision, SideReader, all_of, refuse_each, wait};
use crate::runbooks::data::effect::{Effect, Scale, joined, some_of};
use crate::runbooks::data::outage::Starts;
use crate::runbooks::data::reason::{Refusal, Wait};
use crate::runbooks::data::view::workloads::{
    ETCD, PodView, SERVERS, STATEFUL_SET, Script, Workload,
};

/// Stops these workloads, and waits until their pods have ended.
pub(crate) fn stop<'a>(
    reader: SideReader<'_>,
    workloads: impl Iterator<Item = &'a Workload> + Clone,
) -> Decision {
    keeps_volumes(reader, workloads.clone())?;
    let servers = workloads.clone().filter(|workload| SERVERS.contains(&workload.name.as_str()));
    if servers.clone().next().is_some() && !stops_gracefully(reader)? {
        kill(reader, &servers)?;
    }
    scale(reader, workloads.clone().map(|workload| (workload, 0)))?;
    let running: Vec<_> =
        workloads.flat_map(|workload| &workload.pods).filter(|pod| !pod.has_ended).collect();
    if running.is_empty() {
        return Ok(());
    }
    let names = running.iter().map(|pod| &pod.name);
    let mut deletions = running.iter().filter_map(|pod| pod.deleted);
    if deletions.clone().any(|deleted| reader.now.duration_since(deleted).as_secs() > 10)
        && let Some((node, pods)) = placement::silent_nodes(reader, &running)?.pop()
    {
        return wait(Wait::NodeMustBeOff { side: reader.side, node, pods });
    }
    if deletions.any(|deleted| reader.now.duration_since(deleted).as_mins() > 0) {
        return wait(Wait::PodsDoNotEnd { side: reader.side, pods: joined(names) });
    }
    wait(Wait::PodsMustEnd { side: reader.side, pods: some_of(names) })
}

/// Returns `true` if the API servers get their whole grace period. A killed server loses the audit
/// events that its webhook has not received yet.
fn stops_gracefully(reader: SideReader<'_>) -> Decision<bool> {
    Ok(*reader.stops_gracefully()?
        || reader.cluster()?.is_some_and(|cluster| cluster.has_audit_webhook))
}

/// Returns the times that the estimate of an outage needs.
pub(crate) fn starts(reader: SideReader<'_>) -> Decision<Starts> {
    Ok(Starts::of(reader.workloads()?).with_graceful_stop(stops_gracefully(reader)?))
}

/// Stops everything in a control plane except for etcd.
pub(crate) fn stop_control_plane(reader: SideReader<'_>) -> Decision {
    let workloads = reader.workloads()?;
    stop(reader, workloads.others.iter())?;
    if workloads.server_pods.is_empty() {
        return Ok(());
    }
    wait(Wait::PodsMustEnd { side: reader.side, pods: joined(&workloads.server_pods) })
}

pub(crate) fn stop_etcd(reader: SideReader<'_>) -> Decision {
    let etcd = reader.workloads()?.etcd_workload();
    if etcd.is_some_and(|etcd| etcd.replicas > 0) {
        no_claim_is_deleted(reader)?;
    }
    stop(reader, etcd.into_iter())
}

/// Gives each workload its number of replicas.
pub(crate) fn scale<'a>(
    reader: SideReader<'_>,
    wanted: impl IntoIterator<Item = (&'a Workload, i32)>,
) -> Decision {
    reader.enforce(&Effect::Scale(changes(wanted)))
}

fn changes<'a>(wanted: impl IntoIterator<Item = (&'a Workload, i32)>) -> Vec<Scale> {
    let wrong = wanted.into_iter().filter(|(workload, replicas)| workload.replicas != *replicas);
    let change = |(workload, replicas): (&Workload, i32)| Scale {
        kind: workload.kind,
        name: workload.name.clone(),
        replicas,
    };
    wrong.map(change).collect()
}

/// Stops API servers without their 70 seconds of shutdown, in which load balancers drop them anyway.
fn kill<'a>(
    reader: SideReader<'_>,
    servers: &(impl Iterator<Item = &'a Workload> + Clone),
) -> Decision {
    let pods = servers.clone().flat_map(|server| {
        // A new pod that the controller has deleted has all its time again.
        let has_time = move |pod: &&PodView| {
            pod.deleted.map_or(server.replicas > 0 || pod.is_orphan, |end| {
                end.duration_since(reader.now).as_secs() > 5
            })
        };
        server.pods.iter().filter(has_time).map(|pod| pod.name.clone())
    });
    reader.apply(Effect::KillServers(
        changes(servers.clone().map(|server| (server, 0))),
        pods.collect(),
    ))
}

/// Starts each workload besides etcd that a runbook has stopped. No operator does this for a
/// workload that a person has created.
pub(crate) fn resume_stopped(reader: SideReader<'_>) -> Decision {
    let workloads = reader.workloads()?.others.iter();
    scale(reader, workloads.filter_map(|workload| Some((workload, workload.stopped_replicas?))))
}

/// Waits until the controller has seen the workload's spec, and `needed` pods are ready.
pub(crate) fn has_ready_pods(reader: SideReader<'_>, workload: &Workload, needed: i32) -> Decision {
    let Workload { replicas, ready, .. } = *workload;
    if workload.observed_generation >= workload.generation {
        if ready >= needed {
            // Runbooks change only the pods of etcd. Another rollout may have been stuck before.
            // If a majority is enough, the pod on a dead node must not count.
            let needs_update =
                workload.name == ETCD && needed >= replicas && workload.updated < replicas;
            return if needs_update {
                wait(Wait::PodsOutdated { side: reader.side })
            } else {
                Ok(())
            };
        }
        // A StatefulSet replaces one pod after the other, and none gets ready without a quorum.
        // So a repaired template would never reach the pods.
        let stuck = workload
            .pods
            .iter()
            .filter(|pod| pod.is_outdated && pod.deleted.is_none() && pod.failure.is_some());
        reader.apply_all(
            stuck.map(|pod| Effect::DeletePod { name: pod.name.clone(), uid: pod.uid.clone() }),
        )?;
    }
    if let Some(pod) = workload.pods.iter().find(|pod| pod.script == Script::DistrustsStore) {
        return wait(Wait::DownloadUntrusted { side: reader.side, pod: pod.name.clone() });
    }
    let problems = states_of(workload.pods.iter().filter(|pod| !pod.is_ready));
    wait(Wait::PodsNotReady {
        side: reader.side,
        name: workload.name.clone(),
        ready,
        replicas,
        problems,
    })
}

/// Describes pods, as the end of a sentence.
pub(crate) fn states_of<'a>(pods: impl Iterator<Item = &'a PodView>) -> String {
    let describe = |pod: &PodView| {
        let state = if pod.is_ready { "is ready" } else { "is not ready" };
        format!("{} {}", pod.name, pod.failure.as_deref().unwrap_or(state))
    };
    let states: Vec<_> = pods.map(describe).collect();
    if states.is_empty() { String::new() } else { format!(": {}", states.join("; ")) }
}

/// Refuses if a backup lacks a part of the data, if a stop would delete volumes, or if some members
/// would not start again.
pub(crate) fn etcd_can_restart(reader: SideReader<'_>) -> Decision {
    let workloads = reader.workloads()?;
    // The new cluster has the members of the template, and needs one pod for each.
    let scaled = workloads.etcd.as_ref().and_then(|set| {
        let replicas = set.workload.replicas;
        let members = set.members.filter(|members| replicas > 0 && replicas != *members)?;
        Some(Refusal::EtcdScaled { side: reader.side, replicas, members })
    });
    all_of([
        keeps_volumes(reader, workloads.others.iter().chain(workloads.etcd_workload())),
        refuse_each(scaled),
        // Without a quorum, the rollout cannot end, and a stop loses nothing.
        none_rolls_out(
            reader,
            workloads.etcd_workload().filter(|etcd| etcd.ready > etcd.replicas / 2),
        ),
        no_claim_is_deleted(reader),
        etcd_has_no_shards(reader),
    ])
}

/// Refuses if a workload that works has pods of an earlier template. After a stop, only new pods
/// would start, and they may not work.
pub(crate) fn none_rolls_out<'a>(
    reader: SideReader<'_>,
    workloads: impl IntoIterator<Item = &'a Workload>,
) -> Decision {
    let rolling = workloads.into_iter().filter(|workload| {
        // A StatefulSet counts a terminating pod as existing, but never as updated.
        let terminating = workload.pods.iter().filter(|pod| pod.deleted.is_some()).count();
        let uncounted = if workload.kind == STATEFUL_SET { terminating } else { 0 };
        let not_updated = usize::try_from(workload.existing - workload.updated).unwrap_or(0);
        workload.ready > 0 && not_updated > uncounted
    });
    refuse_each(rolling.map(|workload| Refusal::WorkloadRollsOut {
        side: reader.side,
        kind: workload.kind,
        name: workload.name.clone(),
    }))
}

/// Refuses if Kubernetes would delete the volumes of a workload when its pods are stopped.
pub(crate) fn keeps_volumes<'a>(
    reader: SideReader<'_>,
    workloads: impl Iterator<Item = &'a Workload>,
) -> Decision {
    let volatile = workloads.filter(|workload| workload.deletes_volumes);
    refuse_each(
        volatile.map(|set| Refusal::VolatileVolumes { side: reader.side, name: set.name.clone() }),
    )
}

/// Refuses if a claim of etcd is being deleted. Kubernetes removes the volume when its pod stops.
pub(crate) fn no_claim_is_deleted(reader: SideReader<'_>) -> Decision {
    let deleted = reader.claims()?.iter().filter(|claim| claim.is_deleted);
    refuse_each(
        deleted.map(|claim| Refusal::ClaimDeleted { side: reader.side, claim: claim.name.clone() }),
    )
}

/// Refuses if a backup would lack a part of the data.
pub(crate) fn etcd_has_no_shards(reader: SideReader<'_>) -> Decision {
    let shards = reader
        .workloads()?
        .others
        .iter()
        .filter(|set| set.kind == STATEFUL_SET && set.name.starts_with("etcd-"));
    refuse_each(
        shards.map(|shard| Refusal::EtcdSharded { side: reader.side, name: shard.name.clone() }),
    )
}
