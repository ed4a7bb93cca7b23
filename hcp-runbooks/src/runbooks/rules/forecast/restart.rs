//! Can all that a run stops start again?

use std::collections::BTreeSet;

use hcp_core::internal::denial::Denial;
use hcp_core::internal::references::MissingReference;
use hcp_etcd::internal::scheduling::Consequence;

use super::{Forecast, StopScope};
use crate::runbooks::data::decision::{Decision, SideReader, if_answered};
use crate::runbooks::data::effect::{joined, some_of};
use crate::runbooks::data::reason::{Refusal, Risk, Unplaced};
use crate::runbooks::data::view::placement::Overdraft;
use crate::runbooks::data::view::workloads::Workload;
use crate::runbooks::rules::placement;

pub(super) fn check(reader: SideReader<'_>, scope: StopScope, found: &mut Forecast) -> Decision {
    let workloads = reader.workloads()?;
    let is_restore = scope == StopScope::EtcdAndServers;
    let stopped: Vec<_> = if is_restore {
        workloads.servers().into_iter().chain(workloads.etcd_workload()).collect()
    } else {
        workloads.others.iter().collect()
    };
    let pods: Vec<_> = stopped.iter().flat_map(|workload| &workload.pods).collect();
    let sees_nodes = found.checked("the management nodes", reader.management_nodes())?.is_some();
    for (node, pods) in placement::silent_nodes(reader, &pods)? {
        found.refusals.push(Refusal::NodeSilent { side: reader.side, node, pods });
    }
    for server in workloads.servers() {
        match placement::of_server(reader, server)? {
            Some(cause) if is_restore => found.refusals.push(cannot_start(&server.name, cause)),
            Some(cause) => found.risks.push(Risk::NoWayBack { name: server.name.clone(), cause }),
            None => {}
        }
    }
    quotas(reader, is_restore, found)?;
    templates(reader, &stopped, is_restore, found)?;
    let Some(etcd) = workloads.etcd_workload().filter(|_| is_restore) else { return Ok(()) };
    references(reader, found)?;
    if sees_nodes {
        found.checked("the nodes of etcd's volumes", reader.member_volumes())?;
        let lowest = pods.iter().map(|pod| pod.priority).min().unwrap_or(0);
        let waiting = found.checked("the free capacity on the nodes", reader.waiting_pods())?;
        let rivals = waiting.into_iter().flatten().filter(|pod| pod.priority >= lowest);
        let pods = some_of(rivals.map(|pod| &pod.name));
        found.risks.extend((!pods.is_empty()).then_some(Risk::RoomContested { pods }));
    }
    members(reader, etcd, found)
}

/// Checks that the templates have made working pods, and that admission still accepts these pods.
fn templates(
    reader: SideReader<'_>,
    stopped: &[&Workload],
    is_restore: bool,
    found: &mut Forecast,
) -> Decision {
    let workloads = reader.workloads()?;
    let would_harm = || -> Decision<bool> { Ok(is_restore && serves(reader)?) };
    // A move refuses every rollout, and `etcd_can_restart` judges the rollout of etcd.
    for server in workloads
        .servers()
        .into_iter()
        .filter(|server| is_restore && server.has_unproven_template())
    {
        let name = server.name.clone();
        if would_harm()? {
            found.refusals.push(Refusal::WorkloadRollsOut {
                side: reader.side,
                kind: server.kind,
                name,
            });
        } else {
            found.risks.push(Risk::TemplateUnproven { name });
        }
    }
    let denials =
        found.checked("the admission of new pods", reader.denials())?.into_iter().flatten();
    let is_stopped = |denial: &&Denial| stopped.iter().any(|it| it.name == denial.workload);
    for Denial { workload: name, answer, is_proof } in
        one_for_each_policy(denials.filter(is_stopped))
    {
        if !is_proof {
            found.risks.push(Risk::AdmissionUnproven { name, answer });
        } else if would_harm()? {
            found.refusals.push(Refusal::PodsDenied { name, answer });
        } else {
            found.risks.push(Risk::StartDenied { side: reader.side, name, answer });
        }
    }
    Ok(())
}

/// Keeps the first denial of each policy or webhook, and names the other workloads after its answer.
fn one_for_each_policy<'a>(denials: impl Iterator<Item = &'a Denial>) -> Vec<Denial> {
    let mut groups: Vec<(Denial, BTreeSet<&str>)> = Vec::new();
    for denial in denials {
        let same = groups.iter_mut().find(|(first, _)| {
            first.is_proof == denial.is_proof && policy(&first.answer) == policy(&denial.answer)
        });
        match same {
            Some((first, _)) if first.workload == denial.workload => {}
            Some((_, others)) => {
                others.insert(&denial.workload);
            }
            None => groups.push((denial.clone(), BTreeSet::new())),
        }
    }
    for (first, others) in groups.iter_mut().filter(|(_, others)| !others.is_empty()) {
        first.answer = format!("{} (also denied: the pods of {})", first.answer, joined(&*others));
    }
    groups.into_iter().map(|(first, _)| first).collect()
}

/// Returns the part of an answer that quotes the policy or the webhook. The name of the pod comes
/// before this part, and the details of its containers follow.
fn policy(answer: &str) -> &str {
    let cause = answer.split_once("\" is forbidden: ").map_or(answer, |(_, cause)| cause);
    cause.split(": ").find(|part| part.contains(['"', '\''])).unwrap_or(cause)
}

/// The pods stay ready for a while after etcd has lost its quorum, so etcd itself is asked, too.
fn serves(reader: SideReader<'_>) -> Decision<bool> {
    let workloads = reader.workloads()?;
    let has_quorum = workloads.etcd_workload().is_some_and(|etcd| etcd.ready > etcd.replicas / 2);
    Ok(workloads.serves_api()
        && has_quorum
        && if_answered(reader.etcd())?.is_none_or(|etcd| etcd.health.revision.is_some()))
}

fn references(reader: SideReader<'_>, found: &mut Forecast) -> Decision {
    let missing = found.checked(
        "the existence of the Secrets and ConfigMaps that the control plane needs to start again",
        reader.missing_references(),
    )?;
    let remedy = MissingReference::REMEDY;
    for (name, cause) in missing.into_iter().flatten().cloned() {
        if serves(reader)? {
            found.refusals.push(Refusal::ReferenceMissing { name, cause, remedy });
        } else {
            found.risks.push(Risk::StartLacksReference { name, cause, remedy });
        }
    }
    Ok(())
}

fn members(reader: SideReader<'_>, etcd: &Workload, found: &mut Forecast) -> Decision {
    let unplaced = placement::unplaced_members(reader)?;
    let count = reader.workloads()?.etcd.as_ref().and_then(|set| set.members);
    let count = count.unwrap_or(etcd.replicas);
    let has_majority = i32::try_from(2 * unplaced.len()).is_ok_and(|absent| absent < count);
    let has_quorum = etcd.ready > count / 2;
    let mut lost = Vec::new();
    for (member, cause) in unplaced {
        let serves = has_quorum && etcd.pod(&member).is_some_and(|pod| pod.is_ready);
        match Consequence::of(cause, serves, has_majority) {
            Consequence::Refusal(cause) => found.refusals.push(cannot_start(&member, cause)),
            Consequence::NeedsVolume(_) => lost.push(member),
            Consequence::LeftOut(cause) => {
                found.risks.push(Risk::MemberLeft { member, cause: cause.to_string() });
            }
        }
    }
    if !lost.is_empty() {
        found.risks.push(Risk::MajorityLost { members: joined(lost) });
    }
    Ok(())
}

fn quotas(reader: SideReader<'_>, is_restore: bool, found: &mut Forecast) -> Decision {
    for overdraft in found.checked("the quotas", reader.overdrafts())?.into_iter().flatten() {
        let Overdraft { quota, resource, used, hard, is_scoped } = overdraft.clone();
        if is_restore && !is_scoped {
            found.refusals.push(Refusal::QuotaExceeded { quota, resource, used, hard });
        } else {
            found.risks.push(Risk::QuotaOverdrawn { quota, resource });
        }
    }
    Ok(())
}

fn cannot_start(name: &str, cause: Unplaced) -> Refusal {
    Refusal::CannotStartAgain { name: name.to_owned(), remedy: cause.remedy(), cause }
}
