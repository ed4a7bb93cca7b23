//! Tells the objects of this run from those of other people, tools and clusters.

use crate::runbooks::data::decision::{Decision, SideReader, refuse, refuse_each};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::object::{Namespace, Object as _};
use crate::runbooks::data::view::roots::{Cluster, Root};
use crate::runbooks::procedures::move_cluster::context::DecisionContext;
use crate::runbooks::procedures::move_cluster::table::Step;

pub(crate) fn same_destination(context: DecisionContext<'_>) -> Decision {
    if *context.destination.identity()? != context.state.copies.management_cluster {
        return refuse(Refusal::OtherSides);
    }
    Ok(())
}

/// Returns the control-plane namespace that this run has created on the destination.
pub(crate) fn own_namespace(context: DecisionContext<'_>) -> Decision<Option<&Namespace>> {
    Ok(context.destination.namespace()?.as_ref().filter(|namespace| {
        namespace.run.as_deref() == Some(context.run())
            || Some(&namespace.uid) == context.state.copies.namespace.as_ref()
    }))
}

/// Returns the copy of the cluster on the destination. It may lack the mark of the run, because
/// `kubectl replace` removes that, and Argo CD may create the copy by itself.
pub(crate) fn own_copy(context: DecisionContext<'_>) -> Decision<Option<&Cluster>> {
    let Some(copy) = context.destination.cluster()? else { return Ok(None) };
    if copy.is_of(context.run()) {
        return Ok(Some(copy));
    }
    let is_same = copy.infra_id.is_some() && copy.infra_id == context.state.before.infra_id;
    Ok((is_same && (has_own_lease(context)? || own_namespace(context)?.is_some())).then_some(copy))
}

/// Returns the roots that this run has created on the destination, and all pools of its copy.
pub(crate) fn own_roots(context: DecisionContext<'_>) -> Decision<Vec<&Root>> {
    let roots = context.destination.roots()?;
    // Another cluster of this name has its own pools.
    let has_copy = own_copy(context)?.is_some();
    Ok(roots.all().filter(|root| has_copy || root.is_of(context.run())).collect())
}

fn has_own_lease(context: DecisionContext<'_>) -> Decision<bool> {
    Ok(context.destination.lease()?.as_ref().is_some_and(|lease| lease.is_of(context.run())))
}

/// Returns `true` if a side may have had an API server. A person may have deleted its Deployment.
pub(crate) fn has_started(reader: SideReader<'_>) -> Decision<bool> {
    Ok(reader.workloads()?.api_generation().is_some()
        || !reader.planes()?.is_empty()
        || has_only_volumes(reader)?)
}

/// Returns `true` if somebody has deleted a control plane, and the volumes of its etcd are left.
pub(crate) fn has_only_volumes(reader: SideReader<'_>) -> Decision<bool> {
    Ok(reader.workloads()?.etcd.is_none() && !reader.claims()?.is_empty())
}

/// Refuses after a takeover. Otherwise, gives the copy its mark back, because the other signs that
/// it is ours go away at the end of the run.
pub(crate) fn no_takeover(context: DecisionContext<'_>) -> Decision {
    if is_taken_over(context)? {
        return refuse(Refusal::TakenOver);
    }
    let expects_copy =
        context.state.is_undo() || context.state.phase.has_reached(Step::StartCluster);
    match own_copy(context)? {
        Some(copy) if expects_copy && !copy.is_of(context.run()) => {
            context.destination.apply(Effect::Mark(copy.id().clone()))
        }
        _ => Ok(()),
    }
}

/// Returns `true` if a person has released or rebuilt the cluster on the destination, for example
/// while the source was down.
pub(crate) fn is_taken_over(context: DecisionContext<'_>) -> Decision<bool> {
    let state = context.state;
    let is_same = |cluster: &&Cluster| {
        state.backups.trial.is_some() && cluster.infra_id == state.before.infra_id
    };
    let Some(cluster) = context.destination.cluster()?.filter(is_same) else { return Ok(false) };
    let is_copy = cluster.is_of(context.run());
    let has_data = own_namespace(context)?.is_some_and(|namespace| !namespace.is_deleted);
    if is_copy && !has_data {
        return Ok(false);
    }
    if has_own_lease(context)? {
        let may_serve = state.backups.handover().is_some() && !state.phase.is_early_undo();
        return Ok(!may_serve
            && !state.destination_is_given_up
            && has_started(context.destination)?);
    }
    // A choice from before the takeover says nothing about the writes since.
    let is_given_up_again = state.destination_is_given_up && context.choices.give_up_destination;
    Ok(!(is_given_up_again && has_data))
}

/// Refuses if another cluster depends on the control-plane namespace that the run will remove.
pub(crate) fn no_other_cluster(context: DecisionContext<'_>) -> Decision {
    if !context.state.is_undo() {
        return hosts_only(context.source, Some(&context.state.uid));
    }
    if own_namespace(context)?.is_none() {
        return Ok(());
    }
    hosts_only(context.destination, own_copy(context)?.map(|copy| copy.id().uid.as_str()))
}

/// Refuses if the control-plane namespace contains a `HostedCluster`, or belongs to one with
/// another UID than `ours`.
pub(crate) fn hosts_only(reader: SideReader<'_>, ours: Option<&str>) -> Decision {
    let nested = reader
        .nested_clusters()?
        .iter()
        .map(|nested| Refusal::NestedCluster { side: reader.side, name: nested.id.name.clone() });
    let other =
        reader.cluster()?.map(|cluster| &cluster.id().uid).filter(|uid| Some(uid.as_str()) != ours);
    refuse_each(
        nested.chain(
            other.map(|uid| Refusal::AnotherCluster { side: reader.side, uid: uid.clone() }),
        ),
    )
}
