//! Proves that the nodes reach the side that stays.
//!
//! A pool can report ready nodes that do not reach the API: its status may come from the restored data, or its operator may have stopped.
//! So each ready node must also renew its Lease in the etcd of this side.

use std::collections::{BTreeMap, BTreeSet};

use super::expected::has_cluster;
use crate::runbooks::data::decision::{Decision, SideReader, wait};
use crate::runbooks::data::reason::Wait;
use crate::runbooks::data::steps::RunState as _;
use crate::runbooks::data::view::machines::CapiObject;
use crate::runbooks::data::view::object::Object as _;
use crate::runbooks::data::view::roots::{Availability, Pool, Root};
use crate::runbooks::procedures::move_cluster::context::{DecisionContext, wanted_nodes};
use crate::runbooks::rules::fitness::is_available;

/// Waits until the side that stays serves the cluster and its nodes.
pub(crate) fn are_served(context: DecisionContext<'_>) -> Decision {
    let reader = context.staying();
    if !context.state.is_undo() {
        has_all_deployments(context)?;
    }
    if *reader.operator_is_down()? {
        return wait(Wait::OperatorNotReady { side: reader.side });
    }
    for pool in &reader.roots()?.pools {
        // The pause of a pool without nodes does no harm.
        if pool.ready_nodes > 0 || context.state.before.nodes.get(&pool.id().name) > Some(&0) {
            is_unpaused(context, reader, &pool.root)?;
        }
    }
    if let Some(cluster) = reader.cluster()? {
        is_unpaused(context, reader, &cluster.root)?;
    }
    have_arrived(context, reader)?;
    api_is_available(context, reader)
}

/// Waits until the API of the hosted cluster serves from a side.
pub(crate) fn api_is_available(context: DecisionContext<'_>, reader: SideReader<'_>) -> Decision {
    has_cluster(context, reader)?;
    if let Some(cluster) =
        reader.cluster()?.filter(|cluster| cluster.availability != Availability::Available)
    {
        is_unpaused(context, reader, &cluster.root)?;
    }
    is_available(reader)
}

fn is_unpaused(context: DecisionContext<'_>, reader: SideReader<'_>, root: &Root) -> Decision {
    if !root.is_paused_by_other(context.run(), reader.now) {
        return Ok(());
    }
    let until = root.paused_until.clone().unwrap_or_default();
    wait(Wait::PausedByPerson { side: reader.side, name: root.id().name.clone(), until })
}

/// Waits for each Deployment that has worked on the source.
fn has_all_deployments(context: DecisionContext<'_>) -> Decision {
    for name in &context.state.before.working {
        // The operator that would remove a finalizer on the source is stopped.
        let is_needed = context
            .source
            .workloads()?
            .deployment(name)
            .is_some_and(|original| !original.is_deleted);
        let copy = context.destination.workloads()?.deployment(name);
        if is_needed && copy.is_none_or(|copy| copy.stopped_replicas.is_some()) {
            return wait(Wait::DeploymentMissing { name: name.clone() });
        }
    }
    Ok(())
}

fn have_arrived(context: DecisionContext<'_>, reader: SideReader<'_>) -> Decision {
    let pools = &reader.roots()?.pools;
    let machines: Vec<_> = reader.machines()?.iter().filter(|object| object.is_machine()).collect();
    let is_chosen = !context.choices.expected_nodes.is_empty();
    if let Some((short, wanted)) =
        lacks_nodes(&wanted_nodes(context.choices, context.state), is_chosen, pools, machines.len())
    {
        let pool = short.id().name.clone();
        return wait(match short.blocked_by.clone() {
            Some(condition) => Wait::NodesUncounted { side: reader.side, pool, condition },
            None => {
                Wait::NodesMissing { side: reader.side, pool, ready: short.ready_nodes, wanted }
            }
        });
    }
    match first_silent(&machines, reader.live_nodes()?, ready_nodes(pools)) {
        Some(machine) => {
            wait(Wait::HeartbeatMissing { side: reader.side, machine: machine.id().name.clone() })
        }
        None => Ok(()),
    }
}

/// Returns a `Machine` whose heartbeat is missing, though its own status or the count of the pools
/// says that its node is ready.
fn first_silent<'a>(
    machines: &[&'a CapiObject],
    live: &BTreeSet<String>,
    ready: usize,
) -> Option<&'a CapiObject> {
    let mut silent = machines.to_vec();
    silent.retain(|machine| machine.node.as_ref().is_none_or(|node| !live.contains(node)));
    let is_short = machines.len() - silent.len() < ready;
    let healthy = silent.iter().find(|machine| machine.seems_healthy);
    healthy.or_else(|| silent.first().filter(|_| is_short)).copied()
}

fn ready_nodes(pools: &[Pool]) -> usize {
    usize::try_from(pools.iter().map(|pool| pool.ready_nodes).sum::<i64>()).unwrap_or(0)
}

/// Returns a pool that has lost ready nodes since the move began, and the number that it must have.
///
/// If no node was ready before the move, one must be ready now. Nothing else shows that the machines can reach this side.
/// Only a person can know that all nodes are dead, so this rule ends if a number `is_chosen` and all numbers are 0.
fn lacks_nodes<'a>(
    before: &BTreeMap<&str, i64>,
    is_chosen: bool,
    pools: &'a [Pool],
    machines: usize,
) -> Option<(&'a Pool, i64)> {
    let ready = ready_nodes(pools);
    let short = pools.iter().find_map(|pool| {
        let before = *before.get(pool.id().name.as_str())?;
        // The autoscaler has made a pool smaller only if the machines are gone, too.
        let least = pool.autoscaling_min.filter(|_| ready >= machines);
        let wanted = pool.replicas.or(least).map_or(before, |size| size.min(before));
        (pool.ready_nodes < wanted).then_some((pool, wanted))
    });
    let all_are_dead = is_chosen && before.values().all(|nodes| *nodes == 0);
    if short.is_some() || ready > 0 || machines == 0 || all_are_dead {
        return short;
    }
    Some((pools.iter().max_by_key(|pool| pool.replicas != Some(0))?, 1))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::runbooks::model::samples::read;

    #[test]
    fn a_node_that_is_not_ready_may_be_silent_but_stands_in_for_no_other() {
        let machines = [("bad", "False"), ("good", "True")].map(|(name, healthy)| {
            let conditions = json!([{ "type": "NodeHealthy", "status": healthy }]);
            read(
                "Machine",
                name,
                json!({ "status": { "nodeRef": { "name": name }, "conditions": conditions } }),
            )
        });
        for (alive, ready, expected) in
            [("good", 1, None), ("bad", 1, Some("good")), ("good", 2, Some("bad"))]
        {
            let silent = first_silent(&machines.each_ref(), &[alive.to_owned()].into(), ready);
            assert_eq!(
                silent.map(|machine| machine.id().name.as_str()),
                expected,
                "{alive} {ready}"
            );
        }
    }

    #[test]
    fn a_pool_may_shrink_but_not_lose_nodes() {
        let (fixed, scaled) =
            (|n| json!({ "replicas": n }), json!({ "autoScaling": { "min": 1 } }));
        for (spec, nodes, machines, expected) in [
            (fixed(3), 3, 3, None),
            (fixed(3), 2, 3, Some(3)),
            (fixed(3), 0, 0, Some(3)),
            (fixed(3), 0, 3, Some(3)),
            (fixed(2), 2, 2, None),
            (fixed(5), 3, 5, None),
            (scaled.clone(), 1, 1, None),
            (scaled.clone(), 1, 3, Some(3)),
            (scaled, 0, 0, Some(1)),
        ] {
            let pools =
                [read("NodePool", "a", json!({ "spec": spec, "status": { "replicas": nodes } }))];
            let wanted =
                lacks_nodes(&[("a", 3)].into(), false, &pools, machines).map(|(_, wanted)| wanted);
            assert_eq!(wanted, expected, "{spec} {nodes} {machines}");
            // No node was ready before the move.
            let none = [("a", 0)].into();
            assert!(lacks_nodes(&none, true, &pools, machines).is_none());
            let needs_one = lacks_nodes(&none, false, &pools, machines).is_some();
            assert_eq!(needs_one, nodes == 0 && machines > 0, "{spec} {nodes} {machines}");
        }
    }

    #[test]
    fn a_pool_that_waits_for_its_security_group_says_so() {
        let cause = |name: &str| {
            read::<Pool>("NodePool", "workers", crate::recorded::recorded()[name].clone())
                .blocked_by
        };
        assert!(
            cause("no security group").unwrap().contains("Waiting for AWS default security group")
        );
        assert_eq!(cause("healthy NodePool"), None);
    }
}
