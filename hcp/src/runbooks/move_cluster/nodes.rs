//! Proves that the nodes reach the side that stays.
//!
//! A pool can report ready nodes that do not reach the API: its status may come from the restored data, or its operator may have stopped.
//! So each ready node must also renew its Lease in the etcd of this side.

use std::collections::BTreeMap;

use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_core::pause::ObservedNodePool;
use hcp_etcd::{Clock as _, SystemClock};
use kube::ResourceExt as _;
use kube::api::DynamicObject;

use super::sides::nodes;
use super::{Move, MoveCluster};
use crate::runbooks::journal::Record;
use crate::runbooks::{RunbookError, objects};

/// The prefix of the keys of the nodes' Leases. Each kubelet renews its Lease every ten seconds.
const LEASES: &str = "/kubernetes.io/leases/kube-node-lease/";
/// The time for which a heartbeat counts. It must be longer than the slowest turn of a step.
const LIFE: SignedDuration = SignedDuration::from_secs(90);

/// The heartbeats that this process has seen. They depend on no other clock.
#[derive(Default)]
pub(super) struct Heartbeats {
    last_look: Option<Timestamp>,
    /// The revision of each Lease, and the time of the look before its last change.
    leases: BTreeMap<String, (u64, Option<Timestamp>)>,
}

impl Heartbeats {
    fn update(&mut self, revisions: BTreeMap<String, u64>, now: Timestamp) {
        for (key, revision) in revisions {
            let known = self.leases.entry(key).or_insert((revision, None));
            if revision > known.0 {
                *known = (revision, self.last_look);
            }
        }
        self.last_look = Some(now);
    }

    /// Returns `true` if the node of this `Machine` has renewed its Lease lately.
    fn is_alive(&self, machine: &DynamicObject, now: Timestamp) -> bool {
        let node = machine.data["status"]["nodeRef"]["name"].as_str();
        let heard = node.and_then(|node| self.leases.get(&format!("{LEASES}{node}"))?.1);
        heard.is_some_and(|heard| now.duration_since(heard) <= LIFE)
    }

    /// Returns a `Machine` whose heartbeat is missing, though its own status or the count of the pools says that its node is ready.
    fn first_silent<'a>(
        &self,
        machines: &'a [DynamicObject],
        ready: usize,
        now: Timestamp,
    ) -> Option<&'a DynamicObject> {
        let silent: Vec<_> = machines.iter().filter(|it| !self.is_alive(it, now)).collect();
        let is_short = machines.len() - silent.len() < ready;
        let found = silent.iter().find(|it| seems_healthy(it));
        found.or_else(|| silent.first().filter(|_| is_short)).copied()
    }
}

impl MoveCluster {
    /// Returns the number of ready nodes that each pool must get back.
    pub(super) fn wanted_nodes(&self, work: &Move) -> BTreeMap<String, i64> {
        let wanted = |(pool, before)| {
            (String::clone(pool), *self.expected_nodes.get(pool).unwrap_or(before))
        };
        work.nodes.iter().map(wanted).collect()
    }

    /// Returns the nodes that these pools have lost, or that do not reach the side that stays.
    pub(super) async fn missing_nodes(
        &self,
        record: &Record<Move>,
        pools: &[DynamicObject],
    ) -> Result<Option<String>, RunbookError> {
        let (side, place, namespace) = (self.staying(record), record.staying(), &self.namespace);
        let all = objects::machines(side, namespace).await?.into_iter();
        let machines = all.filter(|(kind, _)| kind.resource.kind == "Machine");
        let machines: Vec<_> = machines.map(|(_, machine)| machine).collect();
        let wanted = self.wanted_nodes(&record.work);
        let is_chosen = !self.expected_nodes.is_empty();
        if let Some((pool, wanted)) = lacks_nodes(&wanted, is_chosen, pools, machines.len()) {
            if let Some(cause) = why_uncounted(pool) {
                return Ok(Some(cause));
            }
            return Ok(Some(format!(
                "{} of {wanted} nodes of {} have found the {place}; if no more come, check DNS, the conditions of the pool, and the Machines in {namespace}: a paused one does not report its node; if a computer has died, go on with `expecting_nodes`",
                nodes(pool),
                pool.name_any(),
            )));
        }
        let (now, etcd) = (SystemClock.now(), self.refill(side).connect().await?);
        let revisions = etcd.last_writes(LEASES).await.map_err(RunbookError::etcd)?;
        let mut heartbeats = self.heartbeats.lock().await;
        heartbeats.update(revisions, now);
        Ok(heartbeats.first_silent(&machines, ready_nodes(pools), now).map(|machine| {
            format!(
                "waiting for a heartbeat of the node of Machine {}; if none reaches the {place} in a minute, check DNS, the conditions of its pool, and that the Machine is not paused",
                machine.name_any()
            )
        }))
    }
}

/// Returns the condition that keeps the operator from counting the nodes of a pool.
fn why_uncounted(pool: &DynamicObject) -> Option<String> {
    let observed = ObservedNodePool::from_json(&serde_json::to_value(pool).ok()?).ok()?;
    Some(format!("NodePool {} reports no nodes while {}", pool.name_any(), observed.blocked_by()?))
}

/// Returns `true` if a `Machine` has a node, and reports no problem of this node.
fn seems_healthy(machine: &DynamicObject) -> bool {
    machine.data["status"]["nodeRef"].is_object()
        && objects::condition(machine, "NodeHealthy").is_none_or(|it| it["status"] == "True")
}

fn ready_nodes(pools: &[DynamicObject]) -> usize {
    usize::try_from(pools.iter().map(nodes).sum::<i64>()).unwrap_or(0)
}

/// Returns a pool that has lost ready nodes since the move began, and the number that it must have.
///
/// If no node was ready before the move, one must be ready now. Nothing else shows that the machines can reach this side.
/// Only a person can know that all nodes are dead, so this rule ends if a number `is_chosen` and all numbers are 0.
fn lacks_nodes<'a>(
    before: &BTreeMap<String, i64>,
    is_chosen: bool,
    pools: &'a [DynamicObject],
    machines: usize,
) -> Option<(&'a DynamicObject, i64)> {
    let ready = ready_nodes(pools);
    let needs_one = machines > 0 && !(is_chosen && before.values().all(|it| *it == 0));
    let (has_all, has_none) = (ready >= machines, ready == 0 && needs_one);
    let short = pools.iter().find_map(|pool| {
        let (spec, before) = (&pool.data["spec"], *before.get(&pool.name_any())?);
        // The autoscaler has made a pool smaller only if the machines are gone, too.
        let least = spec["autoScaling"]["min"].as_i64().filter(|_| has_all);
        let wanted = spec["replicas"].as_i64().or(least).map_or(before, |it| it.min(before));
        (nodes(pool) < wanted).then_some((pool, wanted))
    });
    let used = pools.iter().max_by_key(|pool| pool.data["spec"]["replicas"].as_i64() != Some(0));
    short.or_else(|| Some((used.filter(|_| has_none)?, 1)))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn only_a_recent_renewal_shows_that_a_node_is_alive() {
        let machine = json!({ "metadata": {}, "status": { "nodeRef": { "name": "a" } } });
        let (machine, mut heartbeats) = (from_value(machine).unwrap(), Heartbeats::default());
        for (second, revision, expected) in [
            // The Lease may come from the restored data.
            (0, 7, false),
            (5, 7, false),
            (10, 8, true),
            (95, 8, true),
            (96, 8, false),
            // The process was suspended, so this renewal may be old.
            (600, 9, false),
            (610, 10, true),
        ] {
            let now = Timestamp::from_second(second).unwrap();
            heartbeats.update([(format!("{LEASES}a"), revision)].into(), now);
            assert_eq!(heartbeats.is_alive(&machine, now), expected, "{second}");
        }
    }

    #[test]
    fn a_node_that_is_not_ready_may_be_silent_but_stands_in_for_no_other() {
        let machine = |(name, healthy)| -> DynamicObject {
            let conditions = json!([{ "type": "NodeHealthy", "status": healthy }]);
            let status = json!({ "nodeRef": { "name": name }, "conditions": conditions });
            from_value(json!({ "metadata": { "name": name }, "status": status })).unwrap()
        };
        let (machines, now) =
            ([("bad", "False"), ("good", "True")].map(machine), Timestamp::UNIX_EPOCH);
        for (alive, ready, expected) in
            [("good", 1, None), ("bad", 1, Some("good")), ("good", 2, Some("bad"))]
        {
            let mut heartbeats = Heartbeats::default();
            for revision in [1, 2] {
                heartbeats.update([(format!("{LEASES}{alive}"), revision)].into(), now);
            }
            let silent =
                heartbeats.first_silent(&machines, ready, now).map(DynamicObject::name_any);
            assert_eq!(silent.as_deref(), expected, "{alive} {ready}");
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
            let pool = json!({ "metadata": { "name": "a" }, "spec": spec, "status": { "replicas": nodes } });
            let (pools, before) = ([from_value(pool).unwrap()], [("a".to_owned(), 3)].into());
            let wanted = lacks_nodes(&before, false, &pools, machines).map(|(_, wanted)| wanted);
            assert_eq!(wanted, expected, "{spec} {nodes} {machines}");
            // No node was ready before the move.
            let none = [("a".to_owned(), 0)].into();
            assert!(lacks_nodes(&none, true, &pools, machines).is_none());
            let needs_one = lacks_nodes(&none, false, &pools, machines).is_some();
            assert_eq!(needs_one, nodes == 0 && machines > 0, "{spec} {nodes} {machines}");
        }
    }

    #[test]
    fn a_pool_that_waits_for_its_security_group_says_so() {
        let cause = |name: &str| {
            why_uncounted(&from_value(crate::recorded::recorded()[name].clone()).unwrap())
        };
        assert!(
            cause("no security group").unwrap().contains("Waiting for AWS default security group")
        );
        assert_eq!(cause("healthy NodePool"), None);
    }
}
