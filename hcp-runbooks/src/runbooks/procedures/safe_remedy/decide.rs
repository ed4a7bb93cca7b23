//! The condition and the changes of each remedy. This is pure.

use super::kind::SafeRemedy;
use crate::runbooks::data::decision::{
    Decision, EngineRequest, SideReader, refuse, refuse_each, wait,
};
use crate::runbooks::data::effect::Effect;
use crate::runbooks::data::reason::{Refusal, Remedy, Risk, Unplaced, Wait};
use crate::runbooks::data::view::etcd::CERTIFICATES;
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::data::view::object::{Object as _, ids, leaves_first};
use crate::runbooks::data::view::placement::NodeState;
use crate::runbooks::data::view::workloads::{API_SERVER, PodView};
use crate::runbooks::rules::fitness::{ReadinessCriteria, health};
use crate::runbooks::rules::forecast::{StopScope, allows_stop};
use crate::runbooks::rules::machines::{listen, with_parts};
use crate::runbooks::rules::member_restore::etcd_set;
use crate::runbooks::rules::{holds, hosts, placement, workloads};

/// Returns the changes that are safe now, or refuses.
pub(crate) fn changes(remedy: &SafeRemedy, reader: SideReader<'_>) -> Decision<Vec<Effect>> {
    let mut changes = match remedy {
        SafeRemedy::ReleaseMachines => release_machines(reader),
        SafeRemedy::AdoptMachine(name) => adopt_machine(reader, name),
        SafeRemedy::ReplaceMachine(name) => replace_machine(reader, name),
        SafeRemedy::ConfirmNodeOff(node) => confirm_off(reader, node),
        SafeRemedy::ReplaceVolume(member) => replace_volume(reader, member),
        SafeRemedy::RenewEtcdCertificates => renew_certificates(reader),
    }?;
    changes.retain(|change| !change.is_empty());
    Ok(changes)
}

/// Does the work that follows the changes. Returns what is left to a person.
pub(crate) fn finish(remedy: &SafeRemedy, reader: SideReader<'_>) -> Decision<Option<Risk>> {
    match remedy {
        SafeRemedy::ReleaseMachines => holds::publish(reader).and_then(|()| holds::left(reader)),
        SafeRemedy::AdoptMachine(_) | SafeRemedy::ReplaceMachine(_) => {
            holds::publish(reader).map(|()| None)
        }
        SafeRemedy::ConfirmNodeOff(_) | SafeRemedy::ReplaceVolume(_) => Ok(None),
        SafeRemedy::RenewEtcdCertificates => {
            reader.apply_all(restarts(reader)?)?;
            let members = etcd_set(reader)?.workload.replicas;
            ReadinessCriteria { members, ..ReadinessCriteria::data(0, Remedy::RestoreAnew) }
                .are_met(reader)?;
            // The status of the Deployment may still count the deleted pods.
            let api = reader.workloads()?.deployment(API_SERVER).filter(|api| api.replicas > 0);
            if api.is_some_and(|api| {
                !api.pods.iter().any(|pod| pod.is_ready && pod.deleted.is_none())
            }) {
                return wait(Wait::DeploymentDown {
                    side: reader.side,
                    name: API_SERVER.to_owned(),
                });
            }
            Ok(None)
        }
    }
}

fn does_not_apply<T>(cause: impl Into<String>) -> Decision<T> {
    refuse(Refusal::RemedyUnsafe { cause: cause.into() })
}

/// During a restore, the API may still serve the old data, which have all Nodes.
fn has_no_run(reader: SideReader<'_>) -> Decision {
    if reader.cluster()?.is_none() {
        return does_not_apply(format!("there is no HostedCluster {}", reader.location().target));
    }
    match reader.lease()? {
        Some(_) => does_not_apply(
            "a restore, a move or a recovery is unfinished (hcpctl status shows which); first \
             finish or undo it with the command that began it",
        ),
        None => Ok(()),
    }
}

fn release_machines(reader: SideReader<'_>) -> Decision<Vec<Effect>> {
    has_no_run(reader)?;
    let mut held: Vec<_> =
        reader.machines()?.iter().filter(|machine| holds::is_held(machine)).collect();
    if !held.is_empty() {
        reader.hosted_nodes()?;
        held.retain(|machine| holds::has_ready_node(reader, machine));
    }
    Ok(vec![Effect::SetMachinePause(ids(held), None)])
}

fn adopt_machine(reader: SideReader<'_>, name: &str) -> Decision<Vec<Effect>> {
    let (machine, all) = (paused_machine(reader, name)?, reader.machines()?);
    if machine.meta.is_deleted {
        return does_not_apply(format!(
            "Machine {name} is being deleted, so unpausing it would terminate the instance"
        ));
    }
    if reporting_node(reader, machine)?.is_none_or(|is_ready| !is_ready) {
        return does_not_apply(format!(
            "Machine {name} has no ready Node whose kubelet sends heartbeats"
        ));
    }
    if let Some(namespace) = hosts::namespace(reader)? {
        let hostless = hosts::without_agent(reader, namespace, all)?;
        if with_parts(machine, all).any(|part| part.counterpart(hostless.iter().copied()).is_some())
        {
            return does_not_apply(format!(
                "Machine {name} has no Agent, so unpausing it would provision another bare-metal \
                 host; leave it paused while its Agent is missing"
            ));
        }
    }
    Ok(vec![Effect::SetMachinePause(leaves_first(with_parts(machine, all)), None)])
}

fn replace_machine(reader: SideReader<'_>, name: &str) -> Decision<Vec<Effect>> {
    let machine = paused_machine(reader, name)?;
    if reporting_node(reader, machine)?.is_some() {
        return does_not_apply(format!(
            "the kubelet of {} sends heartbeats, so its instance runs",
            machine.id()
        ));
    }
    let parts = leaves_first(with_parts(machine, reader.machines()?));
    Ok(vec![Effect::Delete(ids([machine])), Effect::SetMachinePause(parts, None)])
}

fn paused_machine<'a>(reader: SideReader<'a>, name: &str) -> Decision<&'a CapiObject> {
    has_no_run(reader)?;
    let mut paused =
        reader.machines()?.iter().filter(|found| found.is_machine() && found.paused_by.is_some());
    let found = paused.find(|found| found.id().name == name || found.node.as_deref() == Some(name));
    found.map_or_else(|| does_not_apply(format!("the cluster has no paused Machine {name}")), Ok)
}

/// Returns whether the Node of a Machine is ready, or `None` if its kubelet renews no Lease.
///
/// Restored data can show a dead Node as ready. A paused copy of a Machine knows only its instance.
fn reporting_node(reader: SideReader<'_>, machine: &CapiObject) -> Decision<Option<bool>> {
    let live = listen(reader)?;
    let nodes = reader.hosted_nodes()?;
    let of_instance = nodes
        .iter()
        .find(|(_, node)| node.provider_id.is_some() && node.provider_id == machine.provider_id);
    let name = of_instance
        .map(|(name, _)| name)
        .or(machine.node.as_ref())
        .filter(|name| live.contains(*name));
    Ok(name.map(|name| {
        nodes.get(name).is_some_and(|node| node.is_healthy_for(machine.provider_id.as_ref()))
    }))
}

fn confirm_off(reader: SideReader<'_>, name: &str) -> Decision<Vec<Effect>> {
    match reader.management_nodes()?.iter().find(|node| node.name == name).map(|node| node.state) {
        Some(NodeState::Silent) => Ok(vec![Effect::FenceNode(name.to_owned())]),
        Some(NodeState::Off) => Ok(Vec::new()),
        Some(_) => does_not_apply(format!(
            "the kubelet of node {name} sends heartbeats, so the node is not off"
        )),
        None => does_not_apply(format!("this management cluster has no node {name}")),
    }
}

fn replace_volume(reader: SideReader<'_>, member: &str) -> Decision<Vec<Effect>> {
    let set = etcd_set(reader)?;
    if !set.has_script || set.is_undone {
        return does_not_apply(
            "it replaces a volume only during a restore, which fills the new volume, and no \
             restore is in progress; etcd members without data could start an empty cluster; to \
             replace a member while etcd has a quorum, use hcpctl etcd repair",
        );
    }
    let cause = placement::unplaced_members(reader)?.into_iter().find(|(name, _)| name == member);
    let Some((_, Unplaced::VolumeLost { volume, .. })) = cause else {
        return does_not_apply(format!("{member} has not lost its volume"));
    };
    let changes = [Effect::RetainVolume(volume), Effect::DeleteClaim(format!("data-{member}"))];
    Ok(changes.into_iter().chain(set.workload.pod(member).map(deletion)).collect())
}

fn renew_certificates(reader: SideReader<'_>) -> Decision<Vec<Effect>> {
    has_no_run(reader)?;
    let changes = if reader.etcd_certificates()?.have_lost_signer {
        let operator = reader.workloads()?.deployment("control-plane-operator");
        let is_paused = reader.reconciliation()?.is_paused;
        if is_paused || operator.is_none_or(|operator| operator.ready == 0) {
            return does_not_apply(if is_paused {
                "the cluster is paused, so its control-plane operator would issue no certificates; \
                 unpause the cluster first"
            } else {
                "Deployment control-plane-operator has no ready pod, and would issue no \
                 certificates; get it running first"
            });
        }
        CERTIFICATES.map(Effect::DeleteSecret).into()
    } else if health(reader)?.revision.is_none() {
        // An earlier process may have ended after it had deleted the Secrets.
        restarts(reader)?
    } else {
        Vec::new()
    };
    if changes.is_empty() {
        return does_not_apply(
            "the CA in ConfigMap etcd-ca has signed the certificates of etcd, so they \
            do not need to be reissued",
        );
    }
    workloads::no_claim_is_deleted(reader)?;
    match allows_stop(reader, StopScope::EtcdAndServers) {
        // The new CA has started these rollouts, and they can end only after this remedy.
        Err(EngineRequest::Refuse(all)) => refuse_each(
            all.into_iter().filter(|refusal| !matches!(refusal, Refusal::WorkloadRollsOut { .. })),
        ),
        other => other,
    }?;
    Ok(changes)
}

/// Returns the deletions of the API servers and members that are older than the certificates. Both read the CA only at their start.
fn restarts(reader: SideReader<'_>) -> Decision<Vec<Effect>> {
    let Some(issued) = reader.etcd_certificates()?.created else {
        return wait(Wait::CertificatesMissing);
    };
    let is_old = |pod: &&PodView| pod.deleted.is_none() && pod.created < Some(issued);
    let servers = reader.workloads()?.servers().into_iter().flat_map(|server| &server.pods);
    let servers = servers.filter(is_old).map(|pod| pod.name.clone()).collect();
    // The members come last, because a repeat after a kill acts only while etcd is down.
    let mut restarts = vec![Effect::KillServers(Vec::new(), servers)];
    restarts.retain(|restart| !restart.is_empty());
    restarts.extend(etcd_set(reader)?.workload.pods.iter().filter(is_old).map(deletion));
    Ok(restarts)
}

fn deletion(pod: &PodView) -> Effect {
    Effect::DeletePod { name: pod.name.clone(), uid: pod.uid.clone() }
}
