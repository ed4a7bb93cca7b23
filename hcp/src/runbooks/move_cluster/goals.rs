//! The state that each step of a move needs on the side that stays: the destination, or the source during an undo.

use std::collections::BTreeMap;
use std::time::Duration;

use hcp_core::OPERATOR_NAMESPACE;
use hcp_core::conditions::names::hosted_cluster_conditions::{AVAILABLE, RECONCILIATION_ACTIVE};
use hcp_core::jiff::Timestamp;
use hcp_core::jiff::fmt::rfc2822::DateTimeParser;
use hcp_etcd::{Clock as _, SystemClock};
use kube::api::DynamicObject;
use kube::client::Body;
use kube::{Client, ResourceExt as _};
use serde_json::Value;

use super::obstacle::was_paused;
use super::sides::{is_cluster, nodes};
use super::steps::PAUSED;
use super::way_back::Way;
use super::{Move, MoveCluster, Step};
use crate::runbooks::fitness::{ESSENTIAL, NODE_MARKER, Needs};
use crate::runbooks::journal::Record;
use crate::runbooks::objects::Objects;
use crate::runbooks::refill::ETCD;
use crate::runbooks::workload::{Workload, ready_of, stopped_replicas};
use crate::runbooks::{RunbookError, objects, refused};

/// The time after which a new control plane has marked the nodes that do not reach it, and their pools show this.
pub(super) const NODES_REPORT: Duration = Duration::from_secs(2 * 60);
/// The remedy if the destination has lost its data.
const LOST: &str = "undo the move; in its last step, delete the Lease hcp-runbook on the destination and restore the newest backup there instead";
/// The remedy if the source has lost its data on the way back.
const LOST_BACK: &str = "delete the Lease hcp-runbook on the source, scale kube-apiserver up there, restore the newest backup, and release the cluster as in \"Giving a run up by hand\" in the documentation of hcp::runbooks";

impl Step {
    /// Returns `true` if this step trusts the side that stays with the machines, or removes the other side.
    pub(super) const fn needs_everything(self) -> bool {
        matches!(
            self,
            Self::StartPools | Self::RemoveSource | Self::StartChecks | Self::RemoveDestination
        )
    }
}

impl Record<Move> {
    /// Returns the state that the control plane must have before this step.
    pub(super) fn needs(&self, step: Step) -> Needs<'_> {
        let starts_api = matches!(
            step,
            Step::StartCluster | Step::RemoveNames | Step::StartSource | Step::Unpause
        );
        if !starts_api && !step.needs_everything() {
            return Needs::default();
        }
        let Move { moved, trial, way, working, .. } = &self.work;
        let is_filled = !self.undo || *way == Way::Refill;
        let revision = if is_filled {
            self.data().ok().map(|data| data.revision)
        } else {
            moved.as_ref().or(trial.as_ref()).map(|backup| backup.revision)
        };
        // Before its first backup, the move has stopped nothing.
        let Some(revision) = revision else { return Needs::default() };
        let needs = Needs::data(revision, if self.undo { LOST_BACK } else { LOST });
        if starts_api {
            return needs;
        }
        // The way back cannot cure what was broken before. But it must not remove a destination that may work better.
        let must_work = !self.undo || *way != Way::Early;
        let essential = ESSENTIAL.into_iter().filter(|it| must_work && self.replicas_of(it) > 0);
        Needs {
            members: if is_filled { self.replicas_of(ETCD) } else { 1 },
            writes: true,
            deployments: essential.chain(working.iter().map(String::as_str)).collect(),
            ..needs
        }
    }
}

impl MoveCluster {
    /// Returns the side that keeps the cluster.
    pub(super) const fn staying(&self, record: &Record<Move>) -> &Client {
        if record.undo { &self.source } else { &self.destination }
    }

    /// Returns what is missing until the side that stays serves the cluster and its nodes. The API must have served for this time.
    pub(super) async fn serves_nodes(
        &self,
        record: &Record<Move>,
        at_least: Duration,
    ) -> Result<Option<String>, RunbookError> {
        if !record.undo
            && let Some(missing) = self.lacks_deployment(record).await?
        {
            return Ok(Some(missing));
        }
        let side = self.staying(record);
        let machines = objects::computers(&objects::machines(side, &self.namespace).await?).len();
        let at_least = if machines == 0 { Duration::ZERO } else { at_least };
        let mut roots = self.roots(side).await?;
        // The status of a pool without nodes does not count.
        let had_nodes = |pool: &DynamicObject| {
            record.work.nodes.get(&pool.name_any()) > Some(&0) || nodes(pool) > 0
        };
        let counted = roots.iter().filter(|it| is_cluster(it) || had_nodes(&it.1));
        let (operator, now) = (Workload::operator(side).get().await?, time_of(side).await?);
        if let Some(problem) =
            why_stale(counted.map(|(_, it)| it), operator.as_ref(), at_least, now)
        {
            return Ok(Some(problem));
        }
        roots.retain(|it| !is_cluster(it));
        let pools: Vec<_> = roots.into_iter().map(|(_, pool)| pool).collect();
        let Some((pool, wanted)) = lacks_nodes(&record.work.nodes, &pools, machines) else {
            return self.is_available(side, at_least).await;
        };
        let (place, remedy) = if record.undo {
            ("source", "; if a computer is gone, delete its Machine")
        } else {
            ("destination", "")
        };
        Ok(Some(format!(
            "{} of {wanted} nodes of {} have found the {place}; check DNS, and the Machines in {}: a paused one does not report its node{remedy}",
            nodes(pool),
            pool.name_any(),
            self.namespace
        )))
    }

    /// Names a Deployment that has worked on the source, and that the destination lacks.
    async fn lacks_deployment(
        &self,
        record: &Record<Move>,
    ) -> Result<Option<String>, RunbookError> {
        let deployments = Objects::new(&self.source, &self.namespace, "apps/v1", "Deployment");
        let mut new = deployments.at(&self.destination).list().await?;
        new.retain(|it| stopped_replicas(it).is_none());
        let old = deployments.list().await?.into_iter().map(|it| it.name_any());
        let mut old = old.filter(|it| record.work.working.contains(it));
        Ok(old.find(|name| new.iter().all(|it| it.name_any() != *name)).map(|name| {
            format!("Deployment {name} is missing or stopped on the destination; look at the log of control-plane-operator there; if no operator creates {name}, create it there yourself, or delete it on the source")
        }))
    }

    /// Returns what is missing until the API of the hosted cluster has served from one side for this time.
    pub(super) async fn is_available(
        &self,
        side: &Client,
        at_least: Duration,
    ) -> Result<Option<String>, RunbookError> {
        let cluster = self.clusters(side).get(&self.target.name).await?;
        let cluster =
            cluster.filter(|it| it.metadata.deletion_timestamp.is_none()).ok_or_else(|| {
                refused(format!("{} is gone from the side that should serve it", self.target))
            })?;
        Ok(match condition(&cluster, AVAILABLE) {
            Some(found) if found["status"] == "True" && at_least.is_zero() => None,
            Some(found) if found["status"] == "True" => {
                // This controller may start long after the API.
                let marker = Workload::new(side, &self.namespace, "Deployment", NODE_MARKER);
                let now = time_of(side).await?;
                let has_run = |it: &DynamicObject| has_held(it, AVAILABLE, at_least, now);
                let is_new =
                    !has_run(&cluster) || marker.get().await?.is_some_and(|it| !has_run(&it));
                is_new.then(|| format!("the nodes may only be ready in the restored data; waiting until {NODE_MARKER} has run for two minutes"))
            }
            _ if was_paused(&cluster, SystemClock.now()) => Some(why_paused(&cluster)),
            Some(available) => {
                let why = available["message"].as_str().filter(|it| !it.is_empty());
                let why = why.unwrap_or("its operator names no reason");
                Some(format!("the cluster is not available: {why}"))
            }
            None => Some("the operator has not looked at the cluster yet".to_owned()),
        })
    }
}

/// Returns the time on the clock of a management cluster, which has written the conditions. The clock of this program may differ.
async fn time_of(side: &Client) -> Result<Timestamp, RunbookError> {
    let mut request = http::Request::new(Body::empty());
    *request.uri_mut() = http::Uri::from_static("/version");
    let answer = side.send(request).await.map_err(RunbookError::api("ask for the time"))?;
    let date = answer.headers().get(http::header::DATE);
    // A proxy may remove the header.
    let time = date.and_then(|it| DateTimeParser::new().parse_timestamp(it).ok());
    Ok(time.unwrap_or_else(|| SystemClock.now()))
}

/// Returns a pool that has lost ready nodes since the move began, and the number that it must have.
///
/// If no node was ready before the move, one must be ready now. Nothing else shows that the machines can reach this side.
fn lacks_nodes<'a>(
    before: &BTreeMap<String, i64>,
    pools: &'a [DynamicObject],
    machines: usize,
) -> Option<(&'a DynamicObject, i64)> {
    let ready = usize::try_from(pools.iter().map(nodes).sum::<i64>()).unwrap_or(0);
    let (has_all, has_none) = (ready >= machines, ready == 0 && machines > 0);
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

/// Returns the reason why the status of the cluster or a pool may be old. The operator must have updated them for this time.
fn why_stale<'a>(
    mut roots: impl Iterator<Item = &'a DynamicObject>,
    operator: Option<&DynamicObject>,
    at_least: Duration,
    now: Timestamp,
) -> Option<String> {
    let is_new = |it: &DynamicObject, kind| {
        !at_least.is_zero() && condition(it, kind).is_some() && !has_held(it, kind, at_least, now)
    };
    // One of two pods is enough for the operator, though its Deployment is not available then.
    let is_whole =
        |it: &DynamicObject| condition(it, AVAILABLE).is_some_and(|it| it["status"] == "True");
    if operator.is_some_and(|it| ready_of(it) == 0 || is_whole(it) && is_new(it, AVAILABLE)) {
        return Some(format!(
            "Deployment {OPERATOR_NAMESPACE}/operator is down or has just started, so the status of the cluster may be old; repair it if it has no ready pod"
        ));
    }
    roots.find_map(|root| {
        if was_paused(root, now) && root.data["spec"]["pausedUntil"] != PAUSED {
            return Some(why_paused(root));
        }
        is_new(root, RECONCILIATION_ACTIVE).then(|| {
            format!(
                "{} was paused a moment ago, or its operator has not seen the end of the pause; waiting two minutes for a new status",
                root.name_any()
            )
        })
    })
}

/// Returns a condition of a `HostedCluster`, a node pool or a Deployment.
fn condition<'a>(object: &'a DynamicObject, kind: &str) -> Option<&'a Value> {
    object.data["status"]["conditions"].as_array()?.iter().find(|it| it["type"] == kind)
}

/// Returns `true` if a condition has been true for this time.
fn has_held(object: &DynamicObject, kind: &str, time: Duration, now: Timestamp) -> bool {
    condition(object, kind).filter(|it| it["status"] == "True").is_some_and(|it| {
        let since = it["lastTransitionTime"].as_str().and_then(|it| it.parse().ok());
        since.is_none_or(|since| since <= now && now.duration_since(since).unsigned_abs() >= time)
    })
}

/// Says that a person has paused an object.
fn why_paused(object: &DynamicObject) -> String {
    let until = object.data["spec"]["pausedUntil"].as_str().unwrap_or_default();
    let name = object.name_any();
    format!(
        "somebody has paused {name} (pausedUntil: {until}), so its status is old; unpause {name}"
    )
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::super::STEPS;
    use super::*;
    use crate::runbooks::workload::API_SERVER;

    #[test]
    fn in_each_direction_an_api_needs_the_data_and_a_removal_needs_everything() {
        let backup = from_value(json!({
            "format": 1, "cluster": "clusters/prod", "time": "2026-01-01T00:00:00Z", "cluster_id": "c494b4b56931f010",
            "revision": 7, "keys": 1, "size": 1, "sha256": "ab".repeat(32), "member": "etcd-0",
            "etcd_version": "3.5.33", "encryption_keys": [], "unsaved_keys": [], "file": "a.db",
        }));
        let (moved, working) = (backup.ok(), vec!["router".to_owned()]);
        let work = Move { returned: moved.clone(), moved, working, ..Move::default() };
        let mut record = Record::new(
            String::new(),
            [ETCD, API_SERVER].map(|it| (it.to_owned(), 3)).into(),
            work,
        );
        for (way, members) in
            [(None, 3), (Some(Way::Early), 1), (Some(Way::Own), 1), (Some(Way::Refill), 3)]
        {
            (record.undo, record.work.way) = (way.is_some(), way.unwrap_or_default());
            let steps = if record.undo { record.steps_back() } else { STEPS.into() };
            let steps = steps.iter().map(|(step, _)| *step);
            let serving =
                steps.skip_while(|it| !matches!(it, Step::StartCluster | Step::StartSource));
            let needs: Vec<_> = serving.map(|step| record.needs(step)).collect();
            assert!(needs.iter().all(|it| it.members > 0 && it.data.unwrap().0 >= 7), "{needs:?}");
            let last = needs.last().unwrap();
            assert_eq!((last.members, last.writes), (members, true));
            // The API was not ready before the move.
            let deployments = [API_SERVER, "router"];
            assert_eq!(last.deployments, deployments[usize::from(way == Some(Way::Early))..]);
        }
    }

    #[tokio::test]
    async fn the_clock_of_the_cluster_says_how_long_an_api_has_served() {
        let server = tower::service_fn(async |_| {
            http::Response::builder()
                .header("Date", "Thu, 01 Jan 2026 00:03:00 GMT")
                .body(Body::empty())
        });
        let now = time_of(&Client::new(server, "default")).await.unwrap();
        for (minute, expected) in [(0, true), (2, false), (9, false)] {
            let since = format!("2026-01-01T00:0{minute}:00Z");
            let condition =
                json!({ "type": "Available", "status": "True", "lastTransitionTime": since });
            let object = json!({ "metadata": {}, "status": { "conditions": [condition] } });
            assert_eq!(
                has_held(&from_value(object).unwrap(), AVAILABLE, NODES_REPORT, now),
                expected
            );
        }
    }

    #[test]
    fn a_status_that_nobody_has_updated_proves_nothing() {
        let object = |kind: &str, minute: u8, paused: Option<&str>, ready: i32| -> DynamicObject {
            let since = format!("2026-01-01T00:0{minute}:00Z");
            let condition = json!({ "type": kind, "status": "True", "lastTransitionTime": since });
            let status = json!({ "readyReplicas": ready, "conditions": [condition] });
            from_value(
                json!({ "metadata": {}, "spec": { "pausedUntil": paused }, "status": status }),
            )
            .unwrap()
        };
        // The pause of the cluster and the minute of its end, then the pods of the operator and the minute of their start.
        for (paused, unpaused, ready, started, expected) in [
            (None, 0, 1, 0, ""),
            (Some("true"), 0, 1, 0, "somebody has paused"),
            (None, 2, 1, 0, "a moment ago"),
            (None, 0, 0, 0, "operator is down"),
            (None, 0, 1, 2, "has just started"),
        ] {
            let cluster = object(RECONCILIATION_ACTIVE, unpaused, paused, 0);
            let (operator, now) =
                (object(AVAILABLE, started, None, ready), "2026-01-01T00:03:00Z".parse().unwrap());
            let found = why_stale([&cluster].into_iter(), Some(&operator), NODES_REPORT, now);
            assert!(
                found.as_ref().map_or(expected.is_empty(), |it| !expected.is_empty()
                    && it.contains(expected)),
                "{found:?}"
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
            let pool = json!({ "metadata": { "name": "a" }, "spec": spec, "status": { "replicas": nodes } });
            let (pools, before) = ([from_value(pool).unwrap()], [("a".to_owned(), 3)].into());
            let wanted = lacks_nodes(&before, &pools, machines).map(|(_, wanted)| wanted);
            assert_eq!(wanted, expected, "{spec} {nodes} {machines}");
            // No node was ready before the move.
            let needs_one = lacks_nodes(&[("a".to_owned(), 0)].into(), &pools, machines).is_some();
            assert_eq!(needs_one, nodes == 0 && machines > 0, "{spec} {nodes} {machines}");
        }
    }
}
