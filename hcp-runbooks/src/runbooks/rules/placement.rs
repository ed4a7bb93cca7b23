//! Predicts whether the scheduler finds a node for a pod that starts again.
//!
//! A stopped pod frees its own processors and memory, so requests are not added up. For a pod that
//! has no node, the scheduler's verdict counts.

use std::collections::BTreeSet;

use hcp_etcd::internal::scheduling::{obstacle, obstacle_to_member};

use crate::runbooks::data::decision::{Decision, SideReader, if_answered};
use crate::runbooks::data::effect::some_of;
use crate::runbooks::data::reason::Unplaced;
use crate::runbooks::data::view::placement::{Demands, ManagementNode, NodeState};
use crate::runbooks::data::view::workloads::{ETCD, PodView, Workload};

/// Returns the nodes, or none if they cannot be read. The forecast names that gap.
fn nodes(reader: SideReader<'_>) -> Decision<&[ManagementNode]> {
    Ok(if_answered(reader.management_nodes())?.map_or(&[], Vec::as_slice))
}

/// Returns each silent node that has some of these pods, with their names.
pub(crate) fn silent_nodes(
    reader: SideReader<'_>,
    pods: &[&PodView],
) -> Decision<Vec<(String, String)>> {
    let silent = nodes(reader)?.iter().filter(|node| node.state == NodeState::Silent);
    let with_pods = silent.filter_map(|node| {
        let own = pods.iter().filter(|pod| !pod.has_ended && pod.node.as_ref() == Some(&node.name));
        let names = some_of(own.map(|pod| &pod.name));
        (!names.is_empty()).then(|| (node.name.clone(), names))
    });
    Ok(with_pods.collect())
}

/// Returns the members of etcd whose new pods would get no node.
pub(crate) fn unplaced_members(reader: SideReader<'_>) -> Decision<Vec<(String, Unplaced)>> {
    let Some(set) = &reader.workloads()?.etcd else { return Ok(Vec::new()) };
    let mut found = Vec::new();
    for ordinal in 0..set.members.unwrap_or(set.workload.replicas) {
        let member = format!("{ETCD}-{ordinal}");
        let verdict = set.workload.pod(&member).and_then(|pod| pod.unschedulable.clone());
        let cause = of_member(reader, &set.workload, &member)?;
        found
            .extend(cause.or_else(|| verdict.map(Unplaced::Rejected)).map(|cause| (member, cause)));
    }
    Ok(found)
}

fn of_member(reader: SideReader<'_>, etcd: &Workload, member: &str) -> Decision<Option<Unplaced>> {
    let nodes = nodes(reader)?;
    if nodes.is_empty() {
        return Ok(None);
    }
    let volumes = if_answered(reader.member_volumes())?.map_or(&[][..], Vec::as_slice);
    let placed = etcd.pods.iter().filter_map(|pod| Some((pod.name.as_str(), pod.node.as_deref()?)));
    Ok(obstacle_to_member(member, &etcd.demands, nodes, volumes, &placed.collect::<Vec<_>>()))
}

/// Returns the reason why not even one pod of a Deployment would get a node.
pub(crate) fn of_server(reader: SideReader<'_>, server: &Workload) -> Decision<Option<Unplaced>> {
    let nodes = nodes(reader)?;
    Ok(obstacle(&server.demands, nodes.iter()).filter(|_| !nodes.is_empty()))
}

/// Returns the number of new pods that these nodes can take, without regard to their requests.
pub(crate) fn room_for(demands: &Demands, nodes: &[ManagementNode]) -> usize {
    let fitting: Vec<_> =
        nodes.iter().filter(|node| obstacle(demands, std::iter::once(*node)).is_none()).collect();
    // A node without the label takes any number of pods.
    let domains = demands.spread.iter().filter_map(|key| {
        let values = fitting.iter().map(|node| node.labels.get(key));
        Some(values.collect::<Option<BTreeSet<_>>>()?.len())
    });
    domains.min().unwrap_or(if fitting.is_empty() { 0 } else { usize::MAX })
}
