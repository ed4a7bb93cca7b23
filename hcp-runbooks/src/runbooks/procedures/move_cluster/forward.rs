//! The work of each step of a move. An undo shares the three steps that fill etcd.

use std::sync::Arc;

use hcp_etcd::backup::Backup;

use super::context::DecisionContext;
use super::guards::{expected, nodes, ownership, signers};
use super::state::{Baseline, Event};
use super::table::Transfer;
use super::{machines, network, outage};
use crate::runbooks::data::decision::{Decision, Probe, SideReader, refuse};
use crate::runbooks::data::effect::{Effect, Origin};
use crate::runbooks::data::reason::{Refusal, Remedy};
use crate::runbooks::data::view::machines::COPY_PAUSE;
use crate::runbooks::data::view::object::{Object as _, leaves_first};
use crate::runbooks::data::view::roots::Pool;
use crate::runbooks::rules::configuration::{self, roots_of};
use crate::runbooks::rules::contents::{self, machines_and_roots};
use crate::runbooks::rules::machines::{is_held, set_pause};
use crate::runbooks::rules::member_restore::{MemberRestore, can_deliver};
use crate::runbooks::rules::workloads::{no_claim_is_deleted, resume_stopped};
use crate::runbooks::rules::{hosts, hub, removal, repairs, space, start};

pub(super) fn try_store(context: DecisionContext<'_>) -> Decision<Event> {
    let backup = best_backup(context.source).cloned()?;
    can_deliver(context.destination, &backup)?;
    if !backup.is_plain() {
        // Taking a backup needs no private key, but the next steps do.
        context.source.probe(Probe::BackupIsIntact(backup.clone()))?;
    }
    space::fits_template(context.source, &backup)?;
    Ok(Event::StoreTried(backup))
}

/// Copies what the destination needs to start etcd. A webhook, a quota or an older CRD must refuse
/// the rest now, and not when the API is down.
pub(super) fn copy_configuration(context: DecisionContext<'_>) -> Decision<Event> {
    let DecisionContext { source, destination, .. } = context;
    if destination.namespace()?.is_none() {
        destination.enforce(&Effect::CreateNamespaces)?;
    }
    let Some(namespace) = ownership::own_namespace(context)? else {
        return refuse(Refusal::NamespaceTaken);
    };
    copy_settings(context)?;
    destination.apply(Effect::CopyEtcd)?;
    let copies = [hosts::missing(context.sides())?, machines_and_roots(source)?].concat();
    destination.probe(Probe::AdmitsCopies(copies))?;
    let has_shield = hub::shield(source)?;
    destination
        .apply_all(source.cluster()?.map(|cluster| Effect::TryCluster(cluster.id().clone())))?;
    repairs::forbid(destination, "moves the cluster here")?;
    if let Some(backup) = &context.state.backups.trial {
        destination.probe(Probe::AdmitsScript(backup.clone()))?;
        destination.apply(Effect::RunTrial(backup.clone()))?;
    }
    Ok(Event::ConfigurationCopied {
        namespace: namespace.uid.clone(),
        signers: destination.signers()?.clone(),
        working: source.workloads()?.working(),
        has_shield,
    })
}

/// Backs up the stopped source.
pub(super) fn back_up(context: DecisionContext<'_>) -> Decision<Event> {
    let generation = context.source.workloads()?.api_generation();
    let before = baseline_at_stop(context)?;
    let backup = best_backup(context.source).cloned()?;
    if let Some(trial) =
        context.state.backups.trial.as_ref().filter(|trial| backup.lacks_data_of(trial))
    {
        return refuse(Refusal::SourceLostData { remedy: Remedy::RestoreTrial(trial.clone()) });
    }
    Ok(Event::SourceBackedUp { backup, before, generation })
}

/// Notes the stopped source again, because the move may have stood still for days.
pub(super) fn baseline_at_stop(context: DecisionContext<'_>) -> Decision<Baseline> {
    let roots = context.source.roots()?;
    let mut before = context.state.before.clone();
    before.hands_off.clone_from(&context.source.repairs()?.hands_off);
    // A pool that is gone by now may have left its machines behind.
    before.nodes.retain(|_, nodes| *nodes > 0);
    for pool in &roots.pools {
        // The nodes may not have come back yet from an earlier stop of the API.
        let nodes = before.nodes.entry(pool.id().name.clone()).or_default();
        *nodes = pool.ready_nodes.max(*nodes);
    }
    if let Some(cluster) = &roots.cluster
        && let Some(installed) = cluster.history.first().and_then(|newest| newest.image.as_ref())
        && before.releases.as_ref().is_some_and(|planned| !planned.starts_with(installed))
        && cluster.releases.starts_with(installed)
    {
        // The cluster was upgraded while the move stood still.
        before.releases = Some(cluster.releases.clone());
    }
    Ok(before)
}

pub(super) fn add_script(context: DecisionContext<'_>) -> Decision<Event> {
    member_restore(context)?.add_script(context.staying())?;
    Ok(Event::ScriptAdded)
}

pub(super) fn start_etcd(context: DecisionContext<'_>) -> Decision<Event> {
    member_restore(context)?.start_with_script(context.staying())?;
    Ok(Event::Done)
}

pub(super) fn remove_script(context: DecisionContext<'_>) -> Decision<Event> {
    let reader = context.staying();
    member_restore(context)?.remove_script(reader)?;
    reader.apply(Effect::AcceptCluster)?;
    repairs::allow(reader, context.state.before.hands_off.as_deref())?;
    Ok(Event::Done)
}

pub(super) fn copy_machines(context: DecisionContext<'_>) -> Decision<Event> {
    // A certificate may have been renewed since the first copy, but no CA.
    signers::can_be_copied(context)?;
    copy_settings(context)?;
    hosts::copy(context.sides())?;
    let originals = context.source.machines()?;
    context
        .destination
        .apply(Effect::CopyMachines(leaves_first(originals).into_iter().rev().collect()))?;
    let machines = originals
        .iter()
        .filter(|object| object.is_machine())
        .map(|machine| machine.id().name.clone());
    Ok(Event::MachinesCopied {
        machines: machines.collect(),
        signers: context.destination.signers()?.clone(),
    })
}

/// Creates the cluster on the destination, with paused pools, and waits until the API serves.
pub(super) fn start_cluster(context: DecisionContext<'_>) -> Decision<Event> {
    let destination = context.destination;
    let saved = destination.saved_roots()?;
    let Some(copy) = ownership::own_copy(context)? else {
        copy_roots(context)?;
        // The copy exists now, unless somebody has deleted it or its original.
        return expected::has_cluster(context, destination)
            .and_then(|()| refuse(Refusal::TakenOver));
    };
    if !saved.is_empty() {
        // An undo may have been killed after it had removed some pools.
        let present = &destination.roots()?.pools;
        let removed = saved.pools.iter().filter(|pool| pool.counterpart(present).is_none());
        destination
            .apply_all(removed.map(|pool| Effect::CopyRoot(Origin::Saved, pool.id().clone())))?;
        copy_missing_status(destination, Origin::Saved, &saved.pools)?;
        destination.apply(Effect::DeleteSavedRoots)?;
    }
    resume_stopped(destination)?;
    if copy.root.is_paused_copy() {
        destination.apply(Effect::SetPausedUntil(copy.id().clone(), None))?;
    }
    start::assist(destination, copy)?;
    nodes::api_is_available(context, destination)?;
    Ok(Event::ApiStarted(destination.now))
}

/// Creates the pools and then the cluster, paused. Those that an undo has saved come back as they were.
fn copy_roots(context: DecisionContext<'_>) -> Decision {
    let DecisionContext { source, destination, .. } = context;
    // An undo that was abandoned has removed the routes.
    set_pause(destination, machines::health_checks(destination)?, Some(COPY_PAUSE))?;
    let saved = destination.saved_roots()?;
    let unsaved = source.roots()?.all().filter(|root| root.counterpart(saved.all()).is_none());
    let originals: Vec<_> = unsaved
        .map(|root| (Origin::Source, root))
        .chain(saved.all().map(|root| (Origin::Saved, root)))
        .collect();
    let mut effects = Vec::new();
    if saved.is_empty() {
        configuration::none_is_overwritten(context.sides())?;
        effects.push(configuration::lost_by_plane(context.sides())?);
    }
    let roots: Vec<_> = originals.iter().map(|(_, root)| *root).collect();
    effects.push(configuration::lost_by_roots(context.sides(), &roots)?);
    // The operator looks at the pools as soon as their cluster exists.
    let (pools, cluster): (Vec<_>, Vec<_>) =
        originals.into_iter().partition(|(_, root)| root.id().kind() == "NodePool");
    for (origin, pool) in pools {
        effects.extend([
            Effect::CopyRoot(origin, pool.id().clone()),
            Effect::CopyPoolStatus(origin, pool.id().clone()),
        ]);
    }
    effects.extend(
        cluster.into_iter().map(|(origin, cluster)| Effect::CopyRoot(origin, cluster.id().clone())),
    );
    destination.apply_all(effects)
}

/// Releases the machines and the pools, and the health checks when the nodes have arrived.
pub(super) fn start_pools(context: DecisionContext<'_>) -> Decision<Event> {
    let destination = context.destination;
    // A person may have copied a stopped Deployment from the source.
    resume_stopped(destination)?;
    machines::copies_are_unchanged(context)?;
    hosts::have_arrived(destination)?;
    let originals = context.source.machines()?;
    let copies =
        destination.machines()?.iter().filter(|copy| !is_held(copy, originals, context.run()));
    let (checks, others): (Vec<_>, Vec<_>) = copies.partition(|copy| copy.is_health_check());
    set_pause(destination, others, None)?;
    release_pools(context)?;
    nodes::are_served(context)?;
    let network_left = network::restart(context)?;
    set_pause(destination, checks, None)?;
    // No backup has the tail yet, and the next step deletes its original.
    let backup = match context.state.transfer {
        Transfer::BaseAndTail => Some(best_backup(destination)?.clone()),
        Transfer::Whole => None,
    };
    Ok(Event::PoolsStarted { network_left, backup, reached: outage::reached(context)? })
}

pub(super) fn remove_source(context: DecisionContext<'_>) -> Decision<Event> {
    let DecisionContext { source, destination, .. } = context;
    destination.apply(configuration::lost_by_roots(context.sides(), &roots_of(destination)?)?)?;
    release_pools(context)?;
    nodes::are_served(context)?;
    machines::none_is_left_behind(context)?;
    no_claim_is_deleted(destination)?;
    configuration::rebuild_owners(context.sides())?;
    hub::is_in_reach(source, context.state.copies.has_shield)?;
    if source.cluster()?.is_some() {
        // An older version may have begun the move.
        hub::shield(source)?;
    }
    removal::side(source, &roots_of(source)?, hosts::namespace(destination)?)?;
    // From now on, other runbooks can work on the cluster.
    if let Some(lease) = destination.lease()?.as_ref().filter(|lease| lease.is_of(context.run())) {
        destination.apply(Effect::DeleteLease(lease.id.clone()))?;
    }
    hub::unshield(source, hub::Ending::Moved)?;
    Ok(Event::Done)
}

/// Deletes the old namespace after the last step. The journal goes with it.
pub(crate) fn remove_namespace(source: SideReader<'_>, uid: &str) -> Decision {
    if source.namespace()?.as_ref().is_none_or(|found| found.uid != uid) {
        return Ok(());
    }
    ownership::hosts_only(source, None)?;
    removal::namespace(source, uid)
}

/// Ends our pause of the pools on the destination.
fn release_pools(context: DecisionContext<'_>) -> Decision {
    let originals = &context.source.roots()?.pools;
    // Version 0.1.0 has copied pools without their status.
    copy_missing_status(context.destination, Origin::Source, originals)?;
    let paused =
        context.destination.roots()?.pools.iter().filter(|copy| copy.root.is_paused_copy());
    context.destination.apply_all(paused.map(|copy| {
        // Somebody may have deleted the pool on the source.
        let before = copy
            .counterpart(originals)
            .and_then(|original| original.root.paused_before(context.run()));
        Effect::SetPausedUntil(copy.id().clone(), before.map(str::to_owned))
    }))
}

fn copy_missing_status(
    destination: SideReader<'_>,
    origin: Origin,
    originals: &[Pool],
) -> Decision {
    let copies = &destination.roots()?.pools;
    let lacking = originals.iter().filter(|original| {
        original.has_version && original.counterpart(copies).is_some_and(|copy| !copy.has_version)
    });
    destination
        .apply_all(lacking.map(|original| Effect::CopyPoolStatus(origin, original.id().clone())))
}

/// Takes a whole backup if the store can keep one. A recovery needs it if the side dies.
fn best_backup(reader: SideReader<'_>) -> Decision<&Arc<Backup>> {
    if *reader.keeps_secrets()? {
        reader.back_up_whole(contents::objects(reader)?)
    } else {
        reader.back_up()
    }
}

/// Copies the settings, and the Lease that keeps other runbooks away from the destination.
fn copy_settings(context: DecisionContext<'_>) -> Decision {
    if !context.destination.lease()?.as_ref().is_some_and(|lease| lease.is_of(context.run())) {
        context.destination.apply(Effect::CopyLease)?;
    }
    configuration::copy(context.sides())
}

pub(super) fn member_restore(context: DecisionContext<'_>) -> Decision<MemberRestore> {
    context.state.member_restore().map_or_else(|| refuse(Refusal::NoBackupOnRecord), Ok)
}
