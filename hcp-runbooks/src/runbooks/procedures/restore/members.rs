//! The members that a restore does not wait for. The API starts on a restored majority.
//!
//! Such a member may come back with its old data, but cannot serve them. The restored members have
//! a new cluster id, so they reject it, and it never gets a quorum.

use std::collections::BTreeSet;

use super::state::RestoreState;
use crate::runbooks::data::decision::{Decision, EngineRequest, SideReader, wait};
use crate::runbooks::data::effect::joined;
use crate::runbooks::data::reason::{Risk, Unplaced, Wait};
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::workloads::{PodView, Script};
use crate::runbooks::rules::member_restore::STRAGGLER_MINUTES;
use crate::runbooks::rules::placement;

/// The seconds in which a new claim usually gets its volume, and its pod a node.
const SCHEDULING_SECONDS: i64 = 60;

/// Returns the members that are not ready, and cannot be expected soon.
pub(super) fn absent(state: &RestoreState, reader: SideReader<'_>) -> Decision<BTreeSet<String>> {
    let pods = reader.workloads()?.etcd_workload().into_iter().flat_map(|etcd| &etcd.pods);
    let is_absent = |pod: &&PodView| {
        let age = age(reader, pod);
        let is_late = (pod.unschedulable.is_some() && age >= SCHEDULING_SECONDS)
            || (age >= 60 * STRAGGLER_MINUTES
                && (pod.failure.is_some() || pod.script != Script::Running));
        let is_expected_absent = state.absent.contains(&pod.name) && pod.script != Script::Running;
        !pod.is_ready && (is_late || is_expected_absent)
    };
    Ok(pods.filter(is_absent).map(|pod| pod.name.clone()).collect())
}

/// Names the cause and the remedy if a step waits for pods whose nodes have failed.
pub(crate) fn explain<T>(
    state: &RestoreState,
    reader: SideReader<'_>,
    decision: Decision<T>,
) -> Decision<T> {
    let Err(EngineRequest::Wait(
        Wait::PodsNotReady { .. }
        | Wait::ScriptRuns { .. }
        | Wait::EtcdDown { .. }
        | Wait::MembersUnhealthy { .. }
        | Wait::DeploymentDown { .. },
    )) = decision
    else {
        return decision;
    };
    let workloads = reader.workloads()?;
    let all = workloads.others.iter().chain(workloads.etcd_workload());
    // A large management cluster has many nodes, so an ordinary start does not read them.
    let is_late = |pod: &&PodView| !pod.is_ready && age(reader, pod) >= SCHEDULING_SECONDS;
    let late: Vec<_> = all.flat_map(|workload| &workload.pods).filter(is_late).collect();
    if !late.is_empty()
        && let Some((node, pods)) = placement::silent_nodes(reader, &late)?.pop()
    {
        return wait(Wait::NodeMustBeOff { side: reader.side, node, pods });
    }
    missing_majority(state, reader)?.map_or(decision, wait)
}

fn missing_majority(state: &RestoreState, reader: SideReader<'_>) -> Decision<Option<Wait>> {
    let Some(set) = &reader.workloads()?.etcd else { return Ok(None) };
    let pods = &set.workload.pods;
    let pending = pods.iter().filter(|pod| pod.unschedulable.is_some()).count();
    if pending == 0 || set.workload.ready > set.workload.replicas / 2 {
        return Ok(None);
    }
    let is_lost = |cause: &Unplaced| matches!(cause, Unplaced::VolumeLost { .. });
    let mut unplaced = placement::unplaced_members(reader)?;
    let mut useless = BTreeSet::new();
    if !set.has_script || state.is_undo() {
        // Without the script, only a member that has got the data can help.
        let lost = unplaced.iter().filter(|(_, cause)| is_lost(cause)).map(|(name, _)| name);
        useless = lost.chain(&state.absent).cloned().collect();
        unplaced.retain(|(name, _)| !useless.contains(name));
    }
    if 2 * useless.len() >= pods.len() {
        return Ok(Some(Wait::MajorityGone { members: joined(useless) }));
    }
    let lacks_majority = 2 * (useless.len() + unplaced.len()) >= pods.len();
    // A remedy that keeps all volumes comes first.
    let easiest = unplaced.into_iter().min_by_key(|(_, cause)| is_lost(cause));
    Ok(easiest.filter(|_| lacks_majority).map(|(name, cause)| Wait::PodUnplaced {
        name,
        remedy: cause.remedy(),
        cause,
    }))
}

fn age(reader: SideReader<'_>, pod: &PodView) -> i64 {
    pod.created.map_or(0, |created| reader.now.duration_since(created).as_secs())
}

/// Names the members that a finished run leaves to the repair.
pub(crate) fn left(reader: SideReader<'_>) -> Decision<Vec<Risk>> {
    let pods = reader.workloads()?.etcd_workload().into_iter().flat_map(|etcd| &etcd.pods);
    let left = pods.filter(|pod| !pod.is_ready).map(|pod| {
        let cause = match (&pod.unschedulable, &pod.failure) {
            (Some(_), _) => "its pod cannot be scheduled".to_owned(),
            (None, Some(failure)) => format!("its pod is not ready ({failure})"),
            (None, None) => "its pod is not ready".to_owned(),
        };
        Risk::MemberLeft { member: pod.name.clone(), cause }
    });
    Ok(left.collect())
}
