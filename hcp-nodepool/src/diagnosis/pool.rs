//! [`diagnose`]: collects the holds of a pool, and decides which ones need a person.

use hcp_core::api::NodePool;
use hcp_core::conditions::{ConditionStatus, find};
use hcp_core::internal::RESTORE_HOLD;
use hcp_core::internal::hosted_cluster_conditions::RECONCILIATION_ACTIVE;
use hcp_core::internal::node_pool_conditions::{REACHED_IGNITION_ENDPOINT, ROLLOUT_PROGRESSING};
use hcp_core::internal::waits_for_control_plane;
use hcp_core::platform::PlatformType;
use hcp_core::upgrade::rollout::{Phase, RolloutPolicy, RolloutState, Stuck, pool_rollout};
use hcp_core::{CAPI_PAUSED, Rule as _};
use jiff::{SignedDuration, Timestamp};
use kube_core::{DynamicObject, ResourceExt as _};

use super::cause::Cause;
use super::observation::{Observation, Part};
use super::report::{Diagnosis, Hold, State};
use super::{machine, node};
use crate::capi;
use crate::rollout::{STALLED, STRATEGY, Strategy, Update};
use crate::scale::REPLICAS;

/// Returns everything that a pool waits for.
///
/// A refusal, a pause, a quota and a failure are stuck at once. The start or update of a machine is stuck after 15 minutes, or an hour on
/// bare metal. A new control plane gets an hour. Other waits are stuck after 10 minutes. A wait without a recorded start is stuck when the whole rollout is late.
///
/// ```
/// use hcp_nodepool::diagnosis::{Cause, Observation, diagnose};
///
/// # let yaml = include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/examples/data/workers.yaml"));
/// # let mut pool = hcp_nodepool::Manifests::from_yaml(yaml)?.pools.remove(0);
/// # let now = "2026-03-05T10:00:00Z".parse()?;
/// let paused = serde_json::json!({ "type": "ReconciliationActive", "status": "False" });
/// pool.status = serde_json::from_value(serde_json::json!({ "conditions": [paused] }))?;
///
/// let diagnosis = diagnose(&pool, &Observation::default(), now);
/// assert!(diagnosis.is_stuck(), "{diagnosis}");
/// assert!(matches!(diagnosis.holds[0].cause, Cause::Paused { .. }));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[must_use]
pub fn diagnose(pool: &NodePool, seen: &Observation, now: Timestamp) -> Diagnosis {
    let rollout = pool_rollout(pool, None, &RolloutPolicy::default(), now).state;
    let machines = capi::of_pool(&seen.machines, pool);
    let mut holds: Vec<_> =
        machines.iter().flat_map(|machine| of_machine(machine, pool, seen, now)).collect();
    holds.extend(of_hypershift(&rollout, pool, seen));
    holds.extend(of_cluster_api(pool, seen));
    if holds.is_empty() && rollout != RolloutState::Deleting {
        holds.extend(manual_deletion(pool, seen));
    }
    holds.extend(of_controller(pool));
    // A pause holds nothing up while there is nothing to do.
    if !holds.is_empty() || !rollout.is_finished() {
        add_pause(&mut holds, pool, seen);
    }
    if holds.is_empty() && !rollout.is_finished() {
        let deleted = pool.metadata.deletion_timestamp.as_ref().map(|time| time.0);
        let outdated = machines.iter().find_map(|machine| {
            let condition = capi::condition(machine, "UpToDate")?;
            (condition.status == ConditionStatus::False)
                .then(|| format!("; Machine {}: {condition}", machine.name_any()))
        });
        let message = format!("{rollout}{}", outdated.unwrap_or_default());
        holds.push(Hold::new(Cause::Unexplained { message }, deleted));
    }
    for hold in &mut holds {
        hold.cause.redact();
        hold.stuck |= match (patience(&hold.cause, pool), hold.since) {
            (None, _) => false,
            (Some(limit), _) if limit.is_zero() => true,
            (Some(limit), Some(since)) => now.duration_since(since) >= limit,
            (Some(_), None) => matches!(rollout, RolloutState::Stuck(_)),
        };
    }
    holds.sort_by_key(|hold| (!hold.stuck, hold.machine.is_some(), hold.cause.id(), hold.since));
    let state = match holds.first() {
        Some(hold) if hold.stuck => State::Stuck,
        _ if seen.unchecked.iter().any(|unchecked| unchecked.part == Part::Machines) => {
            State::Unknown
        }
        Some(_) => State::Progressing,
        None => State::Settled,
    };
    Diagnosis { pool: capi::key_of(pool), state, holds, unchecked: seen.unchecked.clone() }
}

/// Returns the time for which a cause is usual, or `None` if somebody else judges it.
fn patience(cause: &Cause, pool: &NodePool) -> Option<SignedDuration> {
    let is_metal = pool.spec.platform.kind == PlatformType::Agent;
    Some(SignedDuration::from_mins(match cause {
        Cause::Controller { .. } => return None,
        Cause::Refused { .. }
        | Cause::Paused { .. }
        | Cause::CannotCreate { .. }
        | Cause::HeldByRestore
        | Cause::ManualDeletion
        | Cause::Quota { .. }
        | Cause::InstanceFailed { .. }
        | Cause::UpdateFailed { .. } => 0,
        Cause::Budget { budgets, .. } if budgets.len() > 1 => 0,
        // The provider takes a free host within seconds.
        Cause::NoHost => 1,
        Cause::ControlPlane { .. } => {
            return RolloutPolicy::default().control_plane.try_into().ok();
        }
        // After 20 minutes, a health check replaces the machine, and the time begins again.
        Cause::Instance { .. } | Cause::Ignition | Cause::NotJoined | Cause::Updating => {
            if is_metal { 60 } else { 15 }
        }
        _ => 10,
    }))
}

fn of_machine(
    object: &DynamicObject,
    pool: &NodePool,
    seen: &Observation,
    now: Timestamp,
) -> Vec<Hold> {
    let mut reported = machine::hold(object, &seen.instances);
    if let Some(hold) = &mut reported {
        let ignition = find(pool.conditions(), REACHED_IGNITION_ENDPOINT);
        if let Some(by) = capi::pause("Machine", object) {
            *hold = Hold::new(Cause::Paused { by }, None);
        } else if hold.cause == Cause::NotJoined
            && ignition.is_some_and(|reached| reached.status == ConditionStatus::False)
        {
            hold.cause = Cause::Ignition;
        }
    }
    let name = capi::node_name(object);
    let is_held =
        object.annotations().get(CAPI_PAUSED).is_some_and(|by| by.starts_with(RESTORE_HOLD));
    let holds = match seen.nodes.iter().find(|node| node.metadata.name.as_deref() == name) {
        // The conditions of a paused machine are frozen, and may look healthy.
        _ if is_held => vec![Hold::new(Cause::HeldByRestore, None)],
        Some(node) => node::holds(reported, object, node, seen, now),
        None => Vec::from_iter(reported),
    };
    let named =
        |hold| Hold { machine: Some(object.name_any()), node: name.map(str::to_owned), ..hold };
    holds.into_iter().map(named).collect()
}

fn of_hypershift(rollout: &RolloutState, pool: &NodePool, seen: &Observation) -> Option<Hold> {
    let (cause, since) = match rollout {
        RolloutState::Refused(condition) if condition.kind == RECONCILIATION_ACTIVE => {
            (Cause::Paused { by: "spec.pausedUntil of the NodePool".to_owned() }, condition.since())
        }
        RolloutState::Refused(condition) if waits_for_control_plane(rollout, pool) => {
            // The deadline counts from the creation of the cluster, also for a pool that was added later.
            let created = seen.clusters.iter().filter_map(|it| Some(it.creation_timestamp()?.0));
            let since = created.chain(condition.since()).min();
            (Cause::ControlPlane { message: condition.to_string() }, since)
        }
        RolloutState::Refused(condition) => {
            (Cause::Refused { message: condition.to_string() }, condition.since())
        }
        RolloutState::Failed(condition) => {
            (Cause::UpdateFailed { message: capi::cause(condition) }, condition.since())
        }
        RolloutState::NotStarted => (Cause::NotStarted, None),
        RolloutState::Stuck(Stuck { phase: Phase::NotStarted, since, .. }) => {
            (Cause::NotStarted, Some(*since))
        }
        _ => return None,
    };
    Some(Hold::new(cause, since))
}

fn of_cluster_api(pool: &NodePool, seen: &Observation) -> Vec<Hold> {
    let failures = capi::of_pool(&seen.sets, pool).into_iter().filter_map(|set| {
        let failure = capi::creation_failure(set)?;
        let cause = Cause::CannotCreate { set: set.name_any(), message: capi::cause(&failure) };
        Some(Hold::new(cause, failure.since()))
    });
    let failures: Vec<_> = failures.collect();
    if !failures.is_empty() {
        return failures;
    }
    let behind = owner(pool, seen).filter(|(_, owner)| {
        owner.data["status"]["observedGeneration"].as_i64() < owner.metadata.generation
    });
    Vec::from_iter(behind.map(|(kind, owner)| {
        let object = format!("{kind} {}", owner.name_any());
        Hold::new(Cause::ClusterApiBehind { object }, last_change(owner))
    }))
}

/// Returns the object that HyperShift writes for a pool. A pool that it updates in place has no `MachineDeployment`.
fn owner<'a>(pool: &NodePool, seen: &'a Observation) -> Option<(&'static str, &'a DynamicObject)> {
    let kinds = [("MachineDeployment", &seen.deployments), ("MachineSet", &seen.sets)];
    kinds.into_iter().find_map(|(kind, all)| Some((kind, capi::of_pool(all, pool).pop()?)))
}

/// Returns the time of the last write, except to the status.
fn last_change(object: &impl kube_core::Resource) -> Option<Timestamp> {
    let writes = object
        .managed_fields()
        .iter()
        .filter(|write| write.subresource.as_deref() != Some("status"));
    writes.filter_map(|write| Some(write.time.as_ref()?.0)).max()
}

fn manual_deletion(pool: &NodePool, seen: &Observation) -> Option<Hold> {
    let (_, deployment) = owner(pool, seen).filter(|(_, owner)| capi::is_on_delete(owner))?;
    let status = &deployment.data["status"];
    let updated =
        status["updatedReplicas"].as_u64().or_else(|| status["upToDateReplicas"].as_u64());
    let has_old = updated.unwrap_or(0) < status["replicas"].as_u64()?;
    let is_manual = Strategy::of(pool).is_ok_and(|strategy| strategy.update == Update::OnDelete);
    (has_old && is_manual).then(|| Hold::new(Cause::ManualDeletion, None))
}

fn of_controller(pool: &NodePool) -> Option<Hold> {
    if ![STRATEGY, REPLICAS].iter().any(|name| pool.annotations().contains_key(*name)) {
        return None;
    }
    let stalled = find(pool.conditions(), STALLED)
        .filter(|stalled| stalled.observed_generation == pool.metadata.generation);
    let Some(stalled) = stalled else {
        return Some(Hold::new(Cause::NoController, last_change(pool)));
    };
    let report = if stalled.status == ConditionStatus::False {
        find(pool.conditions(), ROLLOUT_PROGRESSING)
            .filter(|rolls| rolls.status == ConditionStatus::True)?
    } else {
        stalled
    };
    let hold =
        Hold::new(Cause::Controller { message: report.message().to_owned() }, report.since());
    Some(Hold { stuck: stalled.status == ConditionStatus::True, ..hold })
}

/// Adds a pause of Cluster API, unless it only follows that of the pool. A paused Cluster API is not behind.
fn add_pause(holds: &mut Vec<Hold>, pool: &NodePool, seen: &Observation) {
    let of_cluster = seen.clusters.iter().find_map(|cluster| capi::pause("Cluster", cluster));
    let of_owner = || owner(pool, seen).and_then(|(kind, owner)| capi::pause(kind, owner));
    let Some(by) = of_cluster.or_else(of_owner) else { return };
    holds.retain(|hold| !matches!(hold.cause, Cause::ClusterApiBehind { .. }));
    if !holds
        .iter()
        .any(|hold| matches!(hold, Hold { machine: None, cause: Cause::Paused { .. }, .. }))
    {
        holds.push(Hold::new(Cause::Paused { by }, None));
    }
}
