//! The decision of a recovery: the guards of its step, then the work of that step.

use super::context::Look;
use super::state::Event;
use super::table::{Guard, Step};
use super::{adoption, undo};
use crate::runbooks::data::decision::{Decision, Probe, if_answered, refuse, refuse_each, wait};
use crate::runbooks::data::effect::{Effect, Origin, ScriptArguments};
use crate::runbooks::data::reason::{Refusal, Remedy, Wait};
use crate::runbooks::data::recovered::Nodes;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::object::{Object as _, ids, leaves_first};
use crate::runbooks::rules::fitness::{Needs, is_available};
use crate::runbooks::rules::refill::{Refill, etcd_set};
use crate::runbooks::rules::{configuration, hosts, keys, repairs, start, workloads};

/// Decides what the run does next. This is pure: `look` has the state, the views and the time.
pub(crate) fn decide(look: Look<'_>) -> Decision<Event> {
    let destination = look.destination;
    for guard in look.state.row().into_iter().flat_map(|row| row.guards) {
        check(*guard, look)?;
    }
    match look.state.step {
        Step::CopyConfiguration => copy_configuration(look)?,
        Step::AddScript => refill(look)?.add_script(destination)?,
        Step::StartEtcd => refill(look)?.start_with_script(destination)?,
        Step::RemoveScript => {
            refill(look)?.remove_script(destination)?;
            destination.apply(Effect::AcceptCluster)?;
            repairs::allow(destination, None)?;
        }
        Step::CopyMachines => {
            hosts::copy(look.sides())?;
            let owners_first = leaves_first(look.saved_machines()?).into_iter().rev().collect();
            destination.apply(Effect::CopyMachines(owners_first))?;
        }
        Step::StartCluster => start_cluster(look)?,
        Step::AwaitNodes => return adoption::await_nodes(look).map(Event::NodesReported),
        Step::AdoptMachines => {
            works(look)?;
            adoption::adopt(look)?;
            configuration::rebuild_owners(look.sides())?;
        }
        Step::StopCluster => undo::stop_cluster(look)?,
        Step::RemoveCopies => undo::remove_copies(look)?,
        Step::End => {}
    }
    Ok(Event::Done)
}

fn check(guard: Guard, look: Look<'_>) -> Decision {
    let Look { state, archive, destination, .. } = look;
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
        Guard::HasData => Needs::data(state.revision, Remedy::RecoverAgain).are_met(destination),
        Guard::SignersKept => {
            let found = destination.signers()?;
            let lost =
                archive.signers()?.iter().filter(|(name, hash)| found.get(*name) != Some(hash));
            refuse_each(lost.map(|(name, _)| Refusal::SignerDiffers { name: name.clone() }))
        }
    }
}

fn copy_configuration(look: Look<'_>) -> Decision {
    let Look { state, archive, destination, .. } = look;
    configuration::copy(look.sides())?;
    destination.apply(Effect::CopyEtcd)?;
    destination.probe(Probe::AdmitsCopies(
        [hosts::missing(look.sides())?, ids(look.saved_machines()?), ids(archive.roots()?.all())]
            .concat(),
    ))?;
    repairs::forbid(destination, "recovers the cluster")?;
    destination.probe(Probe::AdmitsScript(state.backup.clone()))?;
    destination.apply(Effect::RunTrial(state.backup.clone()))
}

fn refill(look: Look<'_>) -> Decision<Refill> {
    let state = look.state;
    let set = etcd_set(look.archive)?;
    let replicas = set.members.unwrap_or(set.workload.replicas);
    let script = ScriptArguments {
        directory: state.run.clone(),
        backup: state.backup.clone(),
        revision: state.revision,
        undo: false,
    };
    Ok(Refill { script, replicas, ready: replicas, absent: [].into() })
}

/// Creates the cluster with paused pools, and waits until the API serves.
fn start_cluster(look: Look<'_>) -> Decision {
    let destination = look.destination;
    let Some(copy) = destination.cluster()? else {
        // The operator deletes the tokens of pools that it does not know.
        let mut effects = vec![configuration::lost_by_plane(look.sides())?];
        for pool in &look.archive.roots()?.pools {
            effects.push(Effect::CopyRoot(Origin::Source, pool.id().clone()));
            if look.nodes()? == Nodes::Adopted {
                effects.push(Effect::CopyPoolStatus(Origin::Source, pool.id().clone()));
            }
        }
        effects.push(Effect::CopyRoot(Origin::Source, look.original()?.id().clone()));
        destination.apply_all(effects)?;
        return wait(Wait::ClusterUnseen { side: destination.side });
    };
    if !copy.is_of(&look.state.run) {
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
fn works(look: Look<'_>) -> Decision {
    let Look { state, archive, destination, .. } = look;
    // Without Agents or virtual machines, their provider may not start.
    let needs_provider = look.nodes()? == Nodes::Adopted;
    let had = archive.workloads()?.deployments().filter(|deployment| deployment.replicas > 0);
    let deployments = had
        .map(|deployment| deployment.name.as_str())
        .filter(|name| needs_provider || *name != "capi-provider");
    let needs = Needs {
        members: refill(look)?.replicas,
        writes: true,
        deployments: deployments.collect(),
        ..Needs::data(state.revision, Remedy::RecoverAgain)
    };
    needs.are_met(destination)?;
    keys::are_known(destination, &state.backup)?;
    is_available(destination)
}

/// Creates the namespace for the journal, before the first step.
pub(crate) fn create_namespace(look: Look<'_>) -> Decision {
    match look.destination.namespace()? {
        None => look.destination.enforce(&Effect::CreateNamespaces),
        Some(found) if found.run.as_ref() == Some(&look.state.run) => create_home(look),
        Some(_) => refuse(Refusal::NamespaceTaken),
    }
}

/// Creates the namespace of the roots again, if somebody has deleted it since the start of the run.
pub(crate) fn create_home(Look { destination, .. }: Look<'_>) -> Decision {
    let name = destination.location().target.namespace.clone();
    if destination.probe(Probe::HasNamespace(name))? {
        return Ok(());
    }
    destination.apply(Effect::CreateNamespaces)
}
