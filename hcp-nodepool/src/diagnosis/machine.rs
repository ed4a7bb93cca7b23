//! Finds what a machine waits for, as far as the management cluster knows.
//!
//! Source: Cluster API, `machine_controller.go`.

use hcp_core::conditions::{Condition, ConditionStatus};
use jiff::Timestamp;
use kube_core::{DynamicObject, ResourceExt as _};

use super::cause::Cause;
use super::report::Hold;
use crate::capi::{self, PRE_DRAIN, PRE_TERMINATE};

/// A stage of the deletion of a machine.
#[derive(Clone, Copy)]
enum Stage {
    Hook(&'static str),
    Drain,
    Volumes,
    Termination,
}

/// The stages, last first, each with its condition in `v1beta1` and its reason of `Deleting` in `v1beta2`.
const STAGES: [(Stage, &str, &str); 4] = [
    (Stage::Hook(PRE_TERMINATE), "PreTerminateDeleteHookSucceeded", "WaitingForPreTerminateHook"),
    (Stage::Volumes, "VolumeDetachSucceeded", "WaitingForVolumeDetach"),
    (Stage::Drain, "DrainingSucceeded", "DrainingNode"),
    (Stage::Hook(PRE_DRAIN), "PreDrainDeleteHookSucceeded", "WaitingForPreDrainHook"),
];

/// Returns the hold of a machine, or `None` if it is in service. `instances` may contain the platform's machine.
pub(crate) fn hold(machine: &DynamicObject, instances: &[DynamicObject]) -> Option<Hold> {
    let name = machine.data["spec"]["infrastructureRef"]["name"].as_str();
    let instance = instances.iter().find(|instance| instance.metadata.name.as_deref() == name);
    let problem = instance_problem(machine, instance);
    if let Some(deleted) = &machine.metadata.deletion_timestamp {
        return Some(deletion(machine, problem.as_ref(), deleted.0));
    }
    let has_joined = capi::node_name(machine).is_some();
    let created = machine.creation_timestamp().map(|time| time.0);
    let since = if has_joined { problem.as_ref().and_then(Condition::since) } else { created };
    if !has_joined && instance.is_some_and(lacks_host) {
        return Some(Hold::new(Cause::NoHost, since));
    }
    let failure = capi::failure(machine);
    let cause = match failure.map(str::to_owned).or_else(|| problem.as_ref().map(capi::cause)) {
        Some(message) if names_quota(&message) => Cause::Quota { message },
        Some(message) if failure.is_some() => Cause::InstanceFailed { message },
        Some(message) => Cause::Instance { message },
        None if has_joined => {
            let health = capi::unmet(machine, "NodeHealthy")?;
            return Some(Hold::new(
                Cause::NodeUnhealthy { message: capi::cause(&health) },
                health.since(),
            ));
        }
        None if capi::condition(machine, "InfrastructureReady").is_some() => Cause::NotJoined,
        None => Cause::ClusterApiBehind { object: format!("Machine {}", machine.name_any()) },
    };
    Some(Hold::new(cause, since))
}

/// Returns `true` for an `AgentMachine` that its provider has seen, and has found no Agent for.
///
/// HyperShift's copy of the CRD rejects the provider's conditions, so they may be missing.
fn lacks_host(instance: &DynamicObject) -> bool {
    let is_seen = instance.finalizers().iter().any(|name| name.starts_with("agentmachine."));
    let reserved = capi::condition(instance, "AgentReserved");
    is_seen
        && instance.data["spec"]["providerID"].is_null()
        && reserved.is_none_or(|reserved| reserved.reason() == "NoSuitableAgents")
}

/// Returns the condition that says most about an instance that is not ready. The provider for AWS passes only a counter on.
fn instance_problem(
    machine: &DynamicObject,
    instance: Option<&DynamicObject>,
) -> Option<Condition> {
    let summary = capi::unmet(machine, "InfrastructureReady")?;
    let details = instance.into_iter().flat_map(capi::conditions);
    let details =
        details.filter(|detail| detail.status == ConditionStatus::False && capi::has_cause(detail));
    Some(details.min_by_key(|detail| detail.reason() != summary.reason()).unwrap_or(summary))
}

/// Platforms have no common code for this. On AWS, `RequestLimitExceeded` only slows requests down.
fn names_quota(message: &str) -> bool {
    let message = message.to_lowercase().replace("requestlimitexceeded", "");
    ["quota", "limitexceeded"].iter().any(|word| message.contains(word))
}

fn deletion(machine: &DynamicObject, problem: Option<&Condition>, deleted: Timestamp) -> Hold {
    let Some((stage, condition)) = stage(machine) else {
        let object = format!("the deletion of Machine {}", machine.name_any());
        return Hold::new(Cause::ClusterApiBehind { object }, Some(deleted));
    };
    let message = capi::cause(&condition);
    // A long drain must not make the next stage look late.
    let drained = machine.data["status"]["deletion"]["waitForNodeVolumeDetachStartTime"].as_str();
    let reached =
        drained.and_then(|time| time.parse().ok()).max(condition.since()).or(Some(deleted));
    match stage {
        Stage::Hook(prefix) => {
            let hooks = machine.annotations().keys().filter(|name| name.starts_with(prefix));
            Hold::new(Cause::Hook { hooks: hooks.cloned().collect() }, reached)
        }
        // In `v1beta1`, each new message resets the time of the condition.
        Stage::Drain => Hold::new(Cause::Drain { message }, Some(deleted)),
        Stage::Volumes => Hold::new(Cause::Volumes { volumes: Vec::new(), message }, reached),
        Stage::Termination => {
            let report =
                problem.into_iter().chain([&condition]).find(|report| capi::has_cause(report));
            let message = report.map_or("the platform's machine still exists", Condition::message);
            Hold::new(Cause::Termination { message: message.to_owned() }, reached)
        }
    }
}

/// Returns the stage of a deletion, or `None` if Cluster API has not begun it.
fn stage(machine: &DynamicObject) -> Option<(Stage, Condition)> {
    let is_true = |condition: &Condition| condition.status == ConditionStatus::True;
    if let Some(deleting) = capi::condition(machine, "Deleting").filter(is_true) {
        let row = STAGES.iter().find(|(_, _, reason)| *reason == deleting.reason());
        return Some((row.map_or(Stage::Termination, |(stage, ..)| *stage), deleting));
    }
    // The condition of a stage that has timed out stays `False`, so only the last one counts.
    let (stage, last) = STAGES
        .iter()
        .find_map(|(stage, kind, _)| Some((*stage, capi::condition(machine, kind)?)))?;
    Some((if is_true(&last) { Stage::Termination } else { stage }, last))
}
