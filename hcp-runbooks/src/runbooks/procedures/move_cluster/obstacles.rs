//! Finds all obstacles to a move.

use super::context::DecisionContext;
use super::guards::ownership;
use crate::runbooks::data::decision::{Decision, SideReader, all_of, refuse, refuse_each, wait};
use crate::runbooks::data::reason::{Refusal, Wait};
use crate::runbooks::data::view::object::Object;
use crate::runbooks::data::view::platform::NodeHome;
use crate::runbooks::data::view::roots::Cluster;
use crate::runbooks::rules::forecast::{Forecast, StopScope, allows_stop, compare_sites};
use crate::runbooks::rules::machines::rolling_pools;
use crate::runbooks::rules::{
    addresses, configuration, contents, destination, fitness, hosts, owners, removal, workloads,
};

/// Refuses with every obstacle to the start of a move.
pub(super) fn none(context: DecisionContext<'_>) -> Decision {
    // This one comes alone, because the remedies of the others could start a second control plane.
    no_lost_run(context)?;
    all_of([
        can_start_again(context),
        none_is_paused(context),
        context.source.machines().and_then(|machines| {
            destination::kinds_are_usable(
                context.sides(),
                machines,
                &[context.source, context.destination],
            )
        }),
        destination_is_free(context),
        configuration::names_are_free(context.sides()),
        etcd_can_move(context),
        contents::keys_exist(context.source, original(context)?),
    ])
}

/// Does the same for a move that has no journal yet. One that has begun must be able to end.
pub(super) fn none_for_new_move(context: DecisionContext<'_>) -> Decision {
    no_lost_run(context)?;
    all_of([none(context), has_way_back(context)])
}

/// Refuses if nothing could rebuild the cluster after the loss of a side, unless the caller wants that.
fn has_way_back(context: DecisionContext<'_>) -> Decision {
    let DecisionContext { source, choices, .. } = context;
    if choices.without_whole_backup || *source.keeps_secrets()? {
        return Ok(());
    }
    refuse(Refusal::NoWayBack)
}

/// Refuses if the control plane might not start again on the destination.
pub(super) fn can_start_again(context: DecisionContext<'_>) -> Decision {
    let DecisionContext { source, destination, .. } = context;
    let cluster = original(context)?;
    all_of([
        refuse_each(of_cluster(cluster)),
        destination::supports(context.sides(), cluster),
        is_unblocked(source),
        // Step 11 needs the Route API of the source, and the new control plane needs its own.
        addresses::is_published(source).map(drop),
        addresses::is_published(destination).map(drop),
        destination::operator_is_up(destination),
        allows_stop(source, StopScope::ControlPlane),
        owners::have_let_go(source),
        compare_sites(context.sides(), StopScope::ControlPlane).and_then(Forecast::verdict),
        workloads::etcd_can_restart(source),
        source.workloads().and_then(|found| workloads::none_rolls_out(source, found.deployments())),
        ownership::hosts_only(source, Some(&cluster.id().uid)),
        machines_are_settled(source),
        hosts::have_namespace(context.sides()),
        hosts::can_move(context.sides()),
        addresses::ports_are_free(context.sides()),
        address_obstacle(context)
            .and_then(|found| refuse_each(found.map(|cause| Refusal::AddressesStay { cause }))),
        // `of_cluster` refuses KubeVirt on the source, and says more.
        match cluster.node_home {
            NodeHome::ManagementCluster => Ok(()),
            NodeHome::Elsewhere | NodeHome::Agents { .. } => removal::has_no_user_volumes(source),
        },
    ])
}

/// Waits before the source's routes go, while their names would go with them for good.
pub(super) fn addresses_still_follow(context: DecisionContext<'_>) -> Decision {
    address_obstacle(context)?.map_or(Ok(()), |cause| wait(Wait::AddressesCannotFollow { cause }))
}

fn address_obstacle(context: DecisionContext<'_>) -> Decision<Option<String>> {
    match context.source.cluster()? {
        Some(cluster) if !context.choices.addresses_by_hand => {
            addresses::obstacle(context.sides(), cluster)
        }
        _ => Ok(None),
    }
}

/// Returns the cluster on the source.
pub(super) fn original(context: DecisionContext<'_>) -> Decision<&Cluster> {
    match context.source.cluster()? {
        Some(cluster) => Ok(cluster),
        None if context.destination.cluster()?.is_some() => refuse(Refusal::OnlyOnDestination),
        None => refuse(Refusal::NoSuchCluster),
    }
}

/// Refuses if a condition keeps the operator from starting the control plane, here or elsewhere.
pub(super) fn is_unblocked(source: SideReader<'_>) -> Decision {
    refuse_each(
        source
            .reconciliation()?
            .blocked_by
            .clone()
            .map(|condition| Refusal::ClusterBlocked { condition }),
    )
}

/// Refuses if the cluster shows signs of a run without a journal.
fn no_lost_run(context: DecisionContext<'_>) -> Decision {
    let original = original(context)?;
    if context
        .destination
        .cluster()?
        .is_some_and(|found| found.infra_id.is_some() && found.infra_id == original.infra_id)
    {
        return refuse(Refusal::OnBothSides);
    }
    let has_other_run =
        original.root.run_pause.as_ref().is_some_and(|pause| pause.run != context.run());
    if has_other_run && original.root.is_paused_by_other(context.run(), context.source.now) {
        return refuse(Refusal::PausedByLostRun);
    }
    Ok(())
}

fn of_cluster(cluster: &Cluster) -> Vec<Refusal> {
    let platform = match cluster.node_home {
        NodeHome::Elsewhere | NodeHome::Agents { .. } => None,
        NodeHome::ManagementCluster => Some(Refusal::NodesOnSource),
    };
    let release = match cluster.history.first().filter(|newest| newest.is_complete) {
        None => Some(Refusal::ReleaseInstalling),
        Some(installed) => cluster
            .wanted_version
            .clone()
            .filter(|wanted| *wanted != installed.version)
            .map(|wanted| Refusal::ReleasePending { wanted }),
    };
    // Only the status names the old key then, and the copy has no status.
    let rotation = cluster.is_rotating.then_some(Refusal::KeyRotating);
    let services = cluster
        .addresses
        .unnamed_services
        .iter()
        .map(|service| Refusal::NoHostName { service: service.clone() });
    [platform, release, rotation].into_iter().flatten().chain(services).collect()
}

/// Refuses while machines come or go. The destination would create or delete other ones instead.
fn machines_are_settled(source: SideReader<'_>) -> Decision {
    let roots = source.roots()?;
    let machines = source.machines()?;
    let rolling = rolling_pools(&roots.pools, machines)
        .into_iter()
        .map(|pool| Refusal::PoolRollsOut { pool: pool.to_owned() });
    let changing = machines.iter().filter(|object| {
        object.meta.is_deleted || (object.is_machine() && object.provider_id.is_none())
    });
    let deleted = roots.all().filter(|root| root.meta.is_deleted);
    let unsettled = changing.map(Object::id).chain(deleted.map(Object::id));
    refuse_each(
        rolling.chain(unsettled.map(|object| Refusal::Unsettled { object: object.to_string() })),
    )
}

fn none_is_paused(context: DecisionContext<'_>) -> Decision {
    let paused = context
        .source
        .roots()?
        .all()
        .filter(|root| root.is_paused_by_other(context.run(), context.source.now));
    refuse_each(paused.map(|root| Refusal::AlreadyPaused { object: root.id().to_string() }))
}

/// Checks that the destination knows each kind that moves, and that both sides allow the run.
fn destination_is_free(context: DecisionContext<'_>) -> Decision {
    let namespace = context.destination.namespace()?.as_ref();
    all_of([
        destination::root_names_are_free(context.sides()),
        refuse_each(namespace.map(|_| Refusal::NamespaceTaken)),
    ])
}

fn etcd_can_move(context: DecisionContext<'_>) -> Decision {
    if context.source.workloads()?.etcd_workload().is_none_or(|etcd| etcd.replicas == 0) {
        return refuse(Refusal::NoMembers);
    }
    all_of([
        destination::has_storage_classes(context.sides()),
        fitness::members_are_reachable(context.source),
    ])
}

#[cfg(test)]
mod tests;
