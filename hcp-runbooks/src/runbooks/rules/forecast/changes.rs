//! Finds the changes outside etcd since the backup. `rules/keys.rs` checks the encryption keys.

use std::sync::Arc;

use hcp_etcd::backup::Backup;

use super::{Forecast, StopScope};
use crate::runbooks::data::decision::{Decision, Probe, SideReader, if_answered};
use crate::runbooks::data::effect::{every_one, some_of};
use crate::runbooks::data::reason::Risk;
use crate::runbooks::data::view::inventory::Inventory;
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::rules::fitness::health;

const LIVE_OBJECTS: &str = "the changes of volumes and Jobs since the backup";

pub(super) fn check(
    reader: SideReader<'_>,
    scope: StopScope,
    backup: &Arc<Backup>,
    found: &mut Forecast,
) -> Decision {
    if scope != StopScope::Nothing && !has_known_origin(reader, backup)? {
        found.risks.push(Risk::OriginUnproven);
    }
    let Some(saved) = found.checked("the objects in the backup", reader.inventory(backup))? else {
        // This check needs no room on the disk.
        return reader.probe(Probe::BackupIsIntact(backup.clone())).map(drop);
    };
    // In an upgrade, the API servers get the wanted release before the history has it.
    let mut releases = reader.cluster()?.into_iter().flat_map(|cluster| {
        let installed = cluster.history.first().map(|newest| &newest.version);
        installed.into_iter().chain(&cluster.wanted_version)
    });
    let running = releases.find(|release| Some(*release) != saved.version.as_ref());
    if let Some((saved, running)) = saved.version.as_ref().zip(running) {
        let running = running.clone();
        found.risks.push(Risk::ReleaseDiffers { saved: some_of([saved]), running });
    }
    if let Some(machines) = found.checked("the Machines", reader.machines())? {
        compare_nodes(saved, machines, found);
    }
    // A recovery holds all machines until their nodes report, and has no older etcd to ask.
    if scope == StopScope::Nothing {
        return Ok(());
    }
    if !found.newer_nodes.is_empty() {
        if replaces_machines(reader)? {
            reader.probe(Probe::MayHoldMachines)?;
        }
        let remedy = if reader.workloads()?.serves_api() && health(reader)?.revision.is_some() {
            "the restore keeps these machines from being replaced, and creates their Nodes again; their pods restart"
        } else {
            "the restore keeps these machines from being replaced; afterwards, restart their kubelets"
        };
        found.risks.push(Risk::NodesNewer { nodes: every_one(&found.newer_nodes), remedy });
    }
    compare_objects(reader, saved, found)
}

/// Returns `false` if only its name in the store ties a backup to a cluster that has an id.
fn has_known_origin(reader: SideReader<'_>, backup: &Backup) -> Decision<bool> {
    if backup.openshift_id.is_some()
        || reader.cluster()?.is_none_or(|cluster| cluster.openshift_id.is_none())
    {
        return Ok(true);
    }
    let mut members = if_answered(reader.etcd())?.into_iter().flat_map(|etcd| &etcd.members);
    Ok(members
        .any(|member| member.status.as_ref().is_ok_and(|own| own.cluster_id == backup.cluster_id)))
}

/// Returns `true` if a health check or the autoscaler deletes a machine whose Node is missing.
pub(crate) fn replaces_machines(reader: SideReader<'_>) -> Decision<bool> {
    Ok(reader.machines()?.iter().any(CapiObject::is_health_check)
        || reader.roots()?.pools.iter().any(|pool| pool.autoscaling_min.is_some()))
}

fn compare_nodes(saved: &Inventory, machines: &[CapiObject], found: &mut Forecast) {
    let machines = machines.iter().filter(|object| object.is_machine());
    for machine in machines.clone().filter(|machine| !machine.meta.is_deleted) {
        let node = machine.node.as_ref().and_then(|name| saved.nodes.get(name));
        if !node.is_some_and(|node| node.is_healthy_for(machine.provider_id.as_ref())) {
            found.newer_nodes.extend(machine.node.clone());
        }
    }
    // A Node without an instance has never had a Machine.
    let orphans = saved.nodes.iter().filter(|(name, node)| {
        node.provider_id.is_some()
            && machines.clone().all(|machine| machine.node.as_ref() != Some(name))
    });
    found.orphaned_nodes = orphans.map(|(name, _)| name.clone()).collect();
    if !found.orphaned_nodes.is_empty() {
        found.risks.push(Risk::NodesOrphaned { nodes: every_one(&found.orphaned_nodes) });
    }
}

fn compare_objects(reader: SideReader<'_>, saved: &Inventory, found: &mut Forecast) -> Decision {
    if health(reader)?.revision.is_none() {
        let cause = "etcd does not serve".to_owned();
        found.risks.push(Risk::NotChecked { what: LIVE_OBJECTS, cause });
        return Ok(());
    }
    let Some(live) = found.checked(LIVE_OBJECTS, reader.live_keys())? else { return Ok(()) };
    if live.nodes.is_empty() && live.volumes.is_empty() && !saved.nodes.is_empty() {
        // Everything would look deleted.
        let cause =
            "the live etcd has no Node and no PersistentVolume objects to compare with the \
             backup, so it may have lost its data; after the restore, check that the restored \
             PersistentVolumes still have their disks, and whether Jobs run a second time"
                .to_owned();
        found.risks.push(Risk::NotChecked { what: LIVE_OBJECTS, cause });
        return Ok(());
    }
    let gone = saved.volumes.iter().filter(|(name, _)| !live.volumes.contains(*name));
    let claims = every_one(gone.filter_map(|(_, claim)| claim.as_ref()));
    found.risks.extend((!claims.is_empty()).then_some(Risk::VolumesGone { claims }));
    let volumes = every_one(live.volumes.iter().filter(|name| !saved.volumes.contains_key(*name)));
    found.risks.extend((!volumes.is_empty()).then_some(Risk::VolumesForgotten { volumes }));
    let changed = saved.jobs.iter().filter(|(name, then)| live.jobs.get(*name) != Some(then));
    // OpenShift's own Jobs can be repeated.
    let jobs = some_of(changed.map(|(name, _)| name).filter(|name| !name.contains("/openshift-")));
    found.risks.extend((!jobs.is_empty()).then_some(Risk::JobsRepeat { jobs }));
    Ok(())
}
