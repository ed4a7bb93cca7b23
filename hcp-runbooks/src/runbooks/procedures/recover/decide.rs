//! The decision of a recovery: the guards of its step, then the work of that step.

use super::context::DecisionContext;
use super::state::Event;
use super::table::{Guard, Step};
use super::{adoption, undo};
use crate::runbooks::data::decision::{Decision, Probe, if_answered, refuse, refuse_each, wait};
use crate::runbooks::data::effect::{Effect, Origin, ScriptArguments};
use crate::runbooks::data::reason::{Refusal, Remedy, Wait};
use crate::runbooks::data::recovered::Nodes;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::object::{Object as _, ids, leaves_first};
use crate::runbooks::rules::fitness::{ReadinessCriteria, is_available};
use crate::runbooks::rules::member_restore::{MemberRestore, etcd_set};
use crate::runbooks::rules::{configuration, hosts, keys, repairs, start, workloads};

/// Decides what the run does next. This is pure: `context` has the state, the views and the time.
pub(crate) fn decide(context: DecisionContext<'_>) -> Decision<Event> {
    let destination = context.destination;
    for guard in context.state.row().into_iter().flat_map(|row| row.guards) {
        check(*guard, context)?;
    }
    match context.state.step {
        Step::CopyConfiguration => copy_configuration(context)?,
        Step::AddScript => member_restore(context)?.add_script(destination)?,
        Step::StartEtcd => member_restore(context)?.start_with_script(destination)?,
        Step::RemoveScript => {
            member_restore(context)?.remove_script(destination)?;
            destination.apply(Effect::AcceptCluster)?;
            repairs::allow(destination, None)?;
        }
        Step::CopyMachines => {
            hosts::copy(context.sides())?;
            let owners_first = leaves_first(context.saved_machines()?).into_iter().rev().collect();
            destination.apply(Effect::CopyMachines(owners_first))?;
        }
        Step::StartCluster => start_cluster(context)?,
        Step::AwaitNodes => return adoption::await_nodes(context).map(Event::NodesReported),
        Step::AdoptMachines => {
            works(context)?;
            adoption::adopt(context)?;
            configuration::rebuild_owners(context.sides())?;
        }
        Step::StopCluster => undo::stop_cluster(context)?,
        Step::RemoveCopies => undo::remove_copies(context)?,
        Step::End => {}
    }
    Ok(Event::Done)
}

fn check(guard: Guard, context: DecisionContext<'_>) -> Decision {
    let DecisionContext { state, archive, destination, .. } = context;
    match guard {
        Guard::NoCluster => refuse_each(destination.cluster()?.map(|_| Refusal::ClusterAppeared)),
        Guard::SourceSilent => {
            // The caller has stated it, so a store that does not answer is no reason to stop.
            let mut backups = if_answered(destination.backups())?.into_iter().flatten();
            let late = backups.find(|late| {
                late.time > state.since.max(state.backup.time)
                    && late.cluster_id == state.backup.cluster_id
                    && late.openshift_id == state.backup.openshift_id
            });
            refuse_each(late.map(|late| Refusal::SourceRuns { time: late.time }))
        }
        Guard::HasData => {
            ReadinessCriteria::data(state.revision, Remedy::RecoverAgain).are_met(destination)
        }
        Guard::SignersKept => {
            let found = destination.signers()?;
            let lost =
                archive.signers()?.iter().filter(|(name, hash)| found.get(*name) != Some(hash));
            refuse_each(lost.map(|(name, _)| Refusal::SignerDiffers { name: name.clone() }))
        }
    }
}

fn copy_configuration(context: DecisionContext<'_>) -> Decision {
    let DecisionContext { state, archive, destination, .. } = context;
    configuration::copy(context.sides())?;
    destination.apply(Effect::CopyEtcd)?;
    destination.probe(Probe::AdmitsCopies(
        [
            hosts::missing(context.sides())?,
            ids(context.saved_machines()?),
            ids(archive.roots()?.all()),
        ]
        .concat(),
    ))?;
    repairs::forbid(destination, "recovers the cluster")?;
    destination.probe(Probe::AdmitsScript(state.backup.clone()))?;
    destination.apply(Effect::RunTrial(state.backup.clone()))
}

fn member_restore(context: DecisionContext<'_>) -> Decision<MemberRestore> {
    let state = context.state;
    let set = etcd_set(context.archive)?;
    let replicas = set.members.unwrap_or(set.workload.replicas);
    let script = ScriptArguments {
        directory: state.run.clone(),
        backup: state.backup.clone(),
        revision: state.revision,
        undo: false,
    };
    Ok(MemberRestore { script, replicas, ready: replicas, absent: [].into() })
}

/// Creates the cluster with paused pools, and waits until the API serves.
fn start_cluster(context: DecisionContext<'_>) -> Decision {
    let destination = context.destination;
    let Some(copy) = destination.cluster()? else {
        // The operator deletes the tokens of pools that it does not know.
        let mut effects = vec![configuration::lost_by_plane(context.sides())?];
        for pool in &context.archive.roots()?.pools {
            effects.push(Effect::CopyRoot(Origin::Source, pool.id().clone()));
            if context.nodes()? == Nodes::Adopted {
                effects.push(Effect::CopyPoolStatus(Origin::Source, pool.id().clone()));
            }
        }
        effects.push(Effect::CopyRoot(Origin::Source, context.original()?.id().clone()));
        destination.apply_all(effects)?;
        return wait(Wait::ClusterUnseen { side: destination.side });
    };
    if !copy.is_of(&context.state.run) {
        return refuse(Refusal::ClusterAppeared);
    } else if copy.root.is_paused_copy() {
        destination.apply(Effect::SetPausedUntil(copy.id().clone(), None))?;
    }
    // An undo has stopped the control plane, and then found a write.
    workloads::resume_stopped(destination)?;
    start::assist(destination, copy)?;
    is_available(destination)
}

/// Waits until the control plane can be trusted with the machines.
fn works(context: DecisionContext<'_>) -> Decision {
    let DecisionContext { state, archive, destination, .. } = context;
    // Without Agents or virtual machines, their provider may not start.
    let needs_provider = context.nodes()? == Nodes::Adopted;
    let had = archive.workloads()?.deployments().filter(|deployment| deployment.replicas > 0);
    let deployments = had
        .map(|deployment| deployment.name.as_str())
        .filter(|name| needs_provider || *name != "capi-provider");
    let criteria = ReadinessCriteria {
        members: member_restore(context)?.replicas,
        writes: true,
        deployments: deployments.collect(),
        ..ReadinessCriteria::data(state.revision, Remedy::RecoverAgain)
    };
    criteria.are_met(destination)?;
    keys::are_known(destination, &state.backup)?;
    is_available(destination)
}

/// Creates the namespace for the journal, before the first step.
pub(crate) fn create_namespace(context: DecisionContext<'_>) -> Decision {
    match context.destination.namespace()? {
        None => context.destination.enforce(&Effect::CreateNamespaces),
        Some(found) if found.run.as_ref() == Some(&context.state.run) => create_home(context),
        Some(_) => refuse(Refusal::NamespaceTaken),
    }
}

/// Creates the namespace of the roots again, if somebody has deleted it since the start of the run.
pub(crate) fn create_home(DecisionContext { destination, .. }: DecisionContext<'_>) -> Decision {
    let name = destination.location().target.namespace.clone();
    if destination.probe(Probe::HasNamespace(name))? {
        return Ok(());
    }
    destination.apply(Effect::CreateNamespaces)
}
