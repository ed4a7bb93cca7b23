//! The steps and the decisions of a clean-up. Each step reads its position from the two sides.

use hcp_core::jiff::Timestamp;

use crate::runbooks::data::decision::{Decision, Views, if_answered, refuse, wait};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::location::Side;
use crate::runbooks::data::reason::{Refusal, Wait};
use crate::runbooks::data::recovered;
use crate::runbooks::data::steps::{Row, row};
use crate::runbooks::data::view::object::Object as _;
use crate::runbooks::data::view::platform::NodeHome;
use crate::runbooks::data::view::roots::{Availability, COPY_PAUSED_UNTIL, Cluster, Root};
use crate::runbooks::rules::configuration::roots_of;
use crate::runbooks::rules::fitness::is_available;
use crate::runbooks::rules::notice::{self, Notice};
use crate::runbooks::rules::sides::Sides;
use crate::runbooks::rules::{addresses, contents, hosts, hub, owners, removal, workloads};

/// The id with which a clean-up marks the namespace.
pub(crate) const RUN: &str = "clean-up";

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Step {
    Stop,
    Remove,
    DeleteNamespace,
}

#[rustfmt::skip]
pub(crate) const STEPS: &[Row<Step, ()>] = &[
    row(Step::Stop, "pause and stop the old control plane, and mark its hosts to survive the removal", &[])
        .until("all control-plane pods except etcd's have terminated"),
    row(Step::Remove, "remove the old cluster and its machines (not their instances or hosts)", &[])
        .until("the nodes use the control plane on the destination, and the old objects are gone").slow(),
    row(Step::DeleteNamespace, "delete the old control-plane namespace", &[]).slow(),
];

pub(crate) const fn sides(views: &Views, now: Timestamp) -> Sides<'_> {
    Sides {
        source: views.reader(Side::Source, now),
        destination: views.reader(Side::Destination, now),
        run: RUN,
        is_undo: false,
    }
}

/// Returns the notices of the plan, or `None` if the clean-up has finished.
pub(crate) fn plan(sides: Sides<'_>) -> Decision<Option<Vec<Notice>>> {
    let Sides { source, destination, .. } = sides;
    let cluster = successor(sides)?;
    if source.roots()?.is_empty() && source.namespace()?.is_none() {
        return Ok(None);
    }
    let mut notices = Vec::from_iter(contents::user_volumes(source)?.map(Notice::Unsaved));
    if is_twin(sides, cluster)? {
        notices.push(Notice::Twin);
        notices.extend(cluster.uploaded_issuer.as_ref().map(|_| Notice::OidcOverwritten));
    }
    if cluster.node_home == NodeHome::ManagementCluster {
        notices.push(Notice::VirtualMachinesEnd);
    } else {
        let known = destination.machines()?;
        let machines = source.machines()?.iter().filter(|object| object.is_machine());
        let unknown = machines.filter(|machine| machine.counterpart(known).is_none());
        notices.extend(unknown.map(|machine| Notice::MachineForgotten(machine.id().name.clone())));
    }
    // The stop is urgent, and must not depend on the hub.
    notices.extend(if_answered(notice::of_hub(source))?.unwrap_or(Some(Notice::HubOutOfReach)));
    Ok(Some(notices))
}

pub(crate) fn decide(step: Step, sides: Sides<'_>) -> Decision {
    let Sides { source, destination, .. } = sides;
    let cluster = successor(sides)?;
    let agents = cluster.node_home.agent_namespace();
    stop(sides)?;
    match step {
        Step::Stop => {
            hosts::protect(source, agents)?;
            addresses::unpublish(source)
        }
        Step::Remove if source.roots()?.is_empty() && source.namespace()?.is_none() => Ok(()),
        Step::Remove => {
            removal::has_no_user_volumes(source)?;
            owners::have_let_go(source)?;
            if let Some(nested) = source.nested_clusters()?.first() {
                let name = nested.id.name.clone();
                return refuse(Refusal::NestedCluster { side: source.side, name });
            } else if destination.lease()?.is_some() {
                return wait(Wait::RunUnfinished);
            }
            is_available(destination)?;
            if destination.live_nodes()?.is_empty() && !destination.known_nodes()?.is_empty() {
                return wait(Wait::SuccessorHasNoNode {
                    addresses: recovered::hosts(&cluster.addresses),
                });
            }
            if source.cluster()?.is_some() {
                hub::shield(source)?;
            }
            removal::side(source, &roots_of(source)?, agents)?;
            hub::unshield(source, hub::Ending::Moved)
        }
        Step::DeleteNamespace => match source.namespace()? {
            Some(old) if old.removed_by.is_some() => removal::namespace(source, &old.uid),
            _ => Ok(()),
        },
    }
}

/// Returns the cluster on the destination. Refuses unless it has taken the place of that on the source.
fn successor(sides: Sides<'_>) -> Decision<&Cluster> {
    let Sides { source, destination, .. } = sides;
    if source.identity()? == destination.identity()? {
        return refuse(Refusal::SameSides);
    }
    let not = |why| refuse(Refusal::NotSuperseded { why });
    let Some(new) = destination.cluster()?.filter(|new| !new.meta().is_deleted) else {
        return not("the destination management cluster does not have the cluster");
    };
    match source.cluster()? {
        None if source.namespace()?.as_ref().is_some_and(|old| old.removed_by.is_none()) => not(
            "the source has the cluster's control-plane namespace, but no HostedCluster that shows \
             whose it is, so this command never deletes it (before you delete it by hand, make sure \
             that it has no Machines, whose instances could be terminated)",
        ),
        Some(_) if is_twin(sides, new)? => Ok(new),
        Some(old) if old.infra_id != new.infra_id || old.openshift_id != new.openshift_id => not(
            "the cluster of this name on the destination has a different infraID or OpenShift cluster id",
        ),
        Some(old) if old.created >= new.created || new.meta().run.is_none() => not(
            "the HostedCluster on the destination is not newer than the HostedCluster on the source, or \
             was not created by a move or a recovery",
        ),
        None | Some(_) => Ok(new),
    }
}

/// Returns `true` if a tool has created the cluster again on the source, after it has left.
///
/// The sides may be swapped, and a real copy may have lost the mark of its run. But it has the CAs
/// of its original, and no run has begun to remove its namespace.
fn is_twin(Sides { source, destination, .. }: Sides<'_>, real: &Cluster) -> Decision<bool> {
    let Some(twin) = source.cluster()? else { return Ok(false) };
    let is_newer = twin.created >= real.created && twin.meta().run.is_none();
    let serves = real.meta().run.is_some() && real.availability == Availability::Available;
    if !is_newer || !serves || twin.infra_id != real.infra_id {
        return Ok(false);
    }
    Ok(source.namespace()?.as_ref().is_some_and(|old| old.removed_by.is_some())
        || source.signers()?.get("root-ca") != destination.signers()?.get("root-ca"))
}

/// Waits for no operator, because the operator may be down while the controllers of the machines run.
fn stop(Sides { source, .. }: Sides<'_>) -> Decision {
    let active = source.roots()?.all().filter(|root| !root.is_paused_copy());
    let pause =
        |root: &Root| Effect::SetPausedUntil(root.id().clone(), Some(COPY_PAUSED_UNTIL.to_owned()));
    source.apply_all(active.map(pause))?;
    workloads::stop_control_plane(source)
}
