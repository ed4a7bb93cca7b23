//! The work of each step that brings the cluster back to the source.

use hcp_core::jiff::SignedDuration;

use super::context::DecisionContext;
use super::guards::{criteria, expected, holds, nodes, ownership, signers, writes};
use super::phase::Route;
use super::state::{Event, StopGenerations};
use super::table::Step;
use super::{machines, outage};
use crate::runbooks::data::decision::{Decision, EngineRequest, if_answered, refuse, wait};
use crate::runbooks::data::effect::{Effect, Removal};
use crate::runbooks::data::reason::{Refusal, Remedy, Wait};
use crate::runbooks::data::view::object::{Object as _, ids};
use crate::runbooks::data::view::roots::Cluster;
use crate::runbooks::data::view::settings::trial_cluster;
use crate::runbooks::data::view::workloads::{API_SERVER, Workloads};
use crate::runbooks::rules::configuration::{self, roots_of};
use crate::runbooks::rules::machines::set_pause;
use crate::runbooks::rules::{addresses, hosts, hub, removal, repairs, workloads};

/// The time after which the pools of the source show the state of their nodes again. A health check
/// acts on this state, not on heartbeats.
const NODE_STATUS_DELAY: SignedDuration = SignedDuration::from_mins(2);

pub(super) fn stop_destination(context: DecisionContext<'_>) -> Decision<Event> {
    let DecisionContext { state, source, destination, .. } = context;
    // Without its configuration, the operator of the source would not start the cluster.
    source.apply_all([
        configuration::lost_by_roots(context.sides(), &roots_of(source)?)?,
        configuration::lost_by_plane(context.sides())?,
    ])?;
    signers::are_on_source(context)?;
    holds::destination_stopped(context)?;
    let phase = state.phase.following(writes::choose(context)?);
    let mut stop_generations = state.stop_generations;
    if phase.route() == Some(Route::OwnData) {
        stop_generations.destination = Some(destination.workloads()?.api_generation().unwrap_or(0));
    }
    let stopped = if_answered(destination.workloads())?.and_then(Workloads::api_stopped_at);
    Ok(Event::DestinationStopped {
        at: stopped.unwrap_or(destination.now),
        phase,
        stop_generations,
    })
}

/// Backs up the stopped destination. Refuses if the backup lacks data that the source has.
pub(super) fn back_up_destination(context: DecisionContext<'_>) -> Decision<Event> {
    let destination = context.destination;
    if context.state.destination_is_given_up {
        // The source may have lost its own data to the earlier backup, so it gets that one.
        return Ok(Event::Done);
    }
    workloads::stop_control_plane(destination)?;
    source_can_read_data(context)?;
    let stop_generations = StopGenerations {
        source: writes::stop_of_source(context)?,
        destination: Some(destination.workloads()?.api_generation().unwrap_or(0)),
    };
    let backup = match destination.back_up() {
        Err(EngineRequest::Unreachable(failure)) if !failure.is_final => {
            return wait(Wait::DestinationBackupFails { cause: failure.text });
        }
        backup => backup?.clone(),
    };
    if Some(backup.revision) < context.state.backups.of_destination() {
        return refuse(Refusal::DestinationLacksData);
    }
    Ok(Event::DestinationBackedUp { backup, stop_generations })
}

pub(super) fn stop_etcd(context: DecisionContext<'_>) -> Decision<Event> {
    repairs::forbid(context.source, "moves the cluster back")?;
    workloads::stop_etcd(context.source)?;
    Ok(Event::Done)
}

pub(super) fn start_source(context: DecisionContext<'_>) -> Decision<Event> {
    let DecisionContext { state, source, .. } = context;
    if !state.phase.has_reached(Step::StopSource) {
        // An undo must not start what a person has stopped.
        return Ok(Event::Done);
    }
    if !state.phase.is_early_undo() {
        set_pause(source, machines::health_checks(source)?, Some(context.run()))?;
    }
    // The state lacks the workloads that were created or started after step 1.
    workloads::scale(
        source,
        source.workloads()?.others.iter().filter_map(|workload| {
            let before = Some(state.replicas_of(&workload.name)).filter(|replicas| *replicas > 0);
            Some((workload, before.or(workload.stopped_replicas)?))
        }),
    )?;
    // Only an early undo may leave an API that was broken before the move.
    let needs_api =
        !state.phase.is_early_undo() || state.before.working.iter().any(|name| name == API_SERVER);
    for workload in &source.workloads()?.others {
        let needed = i32::from(needs_api && workload.name == API_SERVER);
        workloads::has_ready_pods(source, workload, needed.min(workload.replicas))?;
    }
    Ok(Event::ApiStarted(source.now))
}

pub(super) fn unpause(context: DecisionContext<'_>) -> Decision<Event> {
    let source = context.source;
    // An earlier undo may have forbidden repairs before it was abandoned.
    repairs::allow(source, context.state.before.hands_off.as_deref())?;
    source.apply(Effect::Unpause)?;
    criteria::of_step(context.state, Step::RemoveDestination).are_met(source)?;
    Ok(Event::Unpaused(source.now))
}

/// Releases the health checks that the undo has paused, when the source sees its nodes again.
pub(super) fn start_checks(context: DecisionContext<'_>) -> Decision<Event> {
    let DecisionContext { state, source, .. } = context;
    if !addresses::is_published(source)? {
        return wait(Wait::RoutesMissing);
    }
    let checks: Vec<_> = machines::health_checks(source)?
        .filter(|check| check.paused_by.as_deref() == Some(context.run()))
        .collect();
    let has_nodes = state.copies.machines.iter().any(|names| !names.is_empty())
        || state.before.nodes.values().any(|nodes| *nodes > 0);
    let status_is_old = state
        .unpaused
        .is_some_and(|unpaused| source.now.duration_since(unpaused).abs() < NODE_STATUS_DELAY);
    if status_is_old && (has_nodes || !checks.is_empty()) {
        return wait(Wait::NodesMustReport);
    }
    nodes::are_served(context)?;
    set_pause(source, checks, None)?;
    Ok(Event::ChecksStarted { reached: outage::reached(context)? })
}

pub(super) fn remove_destination(context: DecisionContext<'_>) -> Decision<Event> {
    let DecisionContext { state, source, destination, .. } = context;
    let is_early = state.phase.is_early_undo();
    if !is_early {
        // This step may come days later, if the destination was down.
        nodes::are_served(context)?;
    }
    source.apply(configuration::lost_by_roots(context.sides(), &roots_of(source)?)?)?;
    // A process may have died while the operator judged the trial cluster.
    let trial = trial_cluster(context.run());
    let trials = destination.all_roots()?.iter().filter(|root| root.id().name == trial);
    let objects = ids(trials);
    if !objects.is_empty() {
        destination.enforce(&Effect::RemoveRoots(Removal { objects, kept: Vec::new() }))?;
    }
    remove_copies(context)?;
    if state.phase.has_reached(Step::CopyConfiguration) {
        hub::is_in_reach(source, state.copies.has_shield)?;
        hub::unshield(
            source,
            if is_early { hub::Ending::NeverLeft } else { hub::Ending::Returned },
        )?;
    }
    Ok(Event::Done)
}

fn remove_copies(context: DecisionContext<'_>) -> Decision {
    let DecisionContext { source, destination, .. } = context;
    let Some(namespace) = ownership::own_namespace(context)? else {
        return destination
            .apply(Effect::Delete(configuration::needless_copies(context.sides(), &[])?));
    };
    machines::none_is_left_behind(context)?;
    signers::are_on_source(context)?;
    workloads::no_claim_is_deleted(source)?;
    let roots = ownership::own_roots(context)?;
    let agents = hosts::namespace(source)?;
    removal::side(destination, &roots, agents)?;
    hosts::remove_copies(destination, agents, context.run())?;
    destination.apply(Effect::Delete(configuration::needless_copies(context.sides(), &roots)?))?;
    removal::namespace(destination, &namespace.uid)
}

/// Refuses if a side has changed a setting on which the data of etcd depend.
pub(super) fn source_can_read_data(context: DecisionContext<'_>) -> Decision {
    let before = &context.state.before;
    let saved = context.destination.saved_roots()?;
    let copies = context.destination.cluster()?.into_iter().chain(&saved.cluster);
    if let Some(original) = context.source.cluster()? {
        for copy in copies {
            // A change that was taken back in the spec may have reached the data.
            let both = [original, copy];
            let setting = if has_upgraded(original, copy)
                || both.iter().any(|cluster| Some(&cluster.releases) != before.releases.as_ref())
            {
                "the release"
            } else if copy.is_rotating
                || both.iter().any(|cluster| cluster.encryption != before.encryption)
            {
                "spec.secretEncryption"
            } else {
                continue;
            };
            let remedy = if saved.is_empty() { Remedy::ContinueMove } else { Remedy::AbandonUndo };
            return refuse(Refusal::SettingChanged { setting, remedy });
        }
    }
    expected::same_keys(context)
}

/// Returns `true` if the copy has begun to install a version that the original has never had.
fn has_upgraded(original: &Cluster, copy: &Cluster) -> bool {
    let mut installed = copy.history.iter().filter(|entry| !entry.version.is_empty());
    installed.any(|entry| original.history.iter().all(|known| known.version != entry.version))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::runbooks::model::samples::read;

    #[test]
    fn an_upgrade_counts_also_if_it_was_taken_back() {
        let cluster = |versions: &[&str]| {
            let history: Vec<_> =
                versions.iter().map(|version| json!({ "version": version })).collect();
            read(
                "HostedCluster",
                "prod",
                json!({ "status": { "version": { "history": history } } }),
            )
        };
        let old = cluster(&["4.18.1", "4.17.9"]);
        assert!(has_upgraded(&old, &cluster(&["4.18.1", "4.18.2", "4.18.1"])));
        // A new copy does not know its version yet.
        assert!(!has_upgraded(&old, &cluster(&[""])) && !has_upgraded(&old, &old));
    }
}
