//! [`Retry`]: a controller fails again and again, and says so only in an Event.

use std::collections::BTreeSet;

use hcp_core::jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::problem::{Problem, ProblemKind, Scope};
use super::row::Row;
use crate::NextAction;
use crate::incidents::ObjectName;
use crate::incidents::words::{quote, some_of, text, time};

/// The time for which a failure must have been repeated.
const LASTING: SignedDuration = SignedDuration::from_mins(15);

/// The reason of the Events of a node pool, in the management cluster.
pub(crate) const OF_POOLS: &str = "ReconcileError";
/// The number of pods that must share a failure. Fewer pods are the business of their owner.
const MANY_PODS: usize = 3;

/// The kind, the reason, and the minutes within which a controller that still fails repeats its Event.
const SOURCES: [(&str, &str, i64); 4] = [
    ("NodePool", OF_POOLS, 20),
    ("Service", "SyncLoadBalancerFailed", 11),
    ("Pod", "FailedCreatePodSandBox", 11),
    ("Pod", "FailedAttachVolume", 11),
];

#[derive(Clone)]
pub(crate) struct Retry {
    object: ObjectName,
    reason: &'static str,
    since: Timestamp,
    message: String,
}

impl Retry {
    /// Returns `None` unless the Event reports a failure that has lasted, and has not ended.
    pub(crate) fn of(event: &Value, now: Timestamp) -> Option<Self> {
        let [kind, namespace, name] =
            ["kind", "namespace", "name"].map(|field| text(&event["involvedObject"][field]));
        let (_, reason, minutes) =
            SOURCES.iter().find(|(own, reason, _)| *own == kind && event["reason"] == *reason)?;
        let since = time(&event["firstTimestamp"]).or_else(|| time(&event["eventTime"]))?;
        let last =
            time(&event["series"]["lastObservedTime"]).or_else(|| time(&event["lastTimestamp"]))?;
        let goes_on = now.duration_since(last) <= SignedDuration::from_mins(*minutes);
        (goes_on && last.duration_since(since) >= LASTING).then(|| Self {
            object: ObjectName::new(kind, namespace, name),
            reason,
            since,
            message: quote(text(&event["message"])),
        })
    }

    pub(crate) fn is_of_pool_in(&self, namespace: &str) -> bool {
        self.reason == OF_POOLS && self.object.namespace.as_deref() == Some(namespace)
    }

    /// Returns `None` for a pool that is settled, belongs to another cluster, or has a known cause.
    fn problem(&self, row: &Row) -> Option<Problem> {
        let Self { object, since, message, .. } = self;
        let text = format!("the controller of {object} has failed since {since:.0}: {message}");
        if object.kind == "Service" {
            let found = Problem::finding(Scope::Whole, text)
                .at(ObjectName { is_inside: true, ..object.clone() }, NextAction::InspectObject);
            return Some(Problem { kind: ProblemKind::LoadBalancer, ..found });
        }
        let pool = row.status.node_pools.iter().find(|pool| pool.name == object.name)?;
        let scope = Scope::NodePool(pool.name.clone());
        let is_known = |problem: &Problem| problem.scope == scope && problem.text.contains(message);
        (!pool.is_settled() && !row.problems.iter().any(is_known))
            .then(|| Problem::finding(scope, text).at(object.clone(), NextAction::InspectObject))
    }
}

/// Returns the reasons of the Events that count inside a hosted cluster.
pub(crate) fn hosted_reasons() -> Vec<&'static str> {
    SOURCES.iter().map(|(_, reason, _)| *reason).filter(|reason| *reason != OF_POOLS).collect()
}

/// Adds a problem for each pool and Service, and for each failure that many pods share.
pub(super) fn add_to(row: &mut Row, retries: &[Retry]) {
    let (of_pods, others): (Vec<_>, Vec<_>) =
        retries.iter().partition(|retry| retry.object.kind == "Pod");
    for retry in others {
        row.problems.extend(retry.problem(row).map(|found| found.since(Some(retry.since))));
    }
    row.problems.extend(SOURCES.iter().filter_map(|(_, reason, _)| shared_by(&of_pods, reason)));
}

fn shared_by(pods: &[&Retry], reason: &str) -> Option<Problem> {
    let alike = pods.iter().filter(|retry| retry.reason == reason);
    let Retry { object, since, message, .. } = alike.clone().min_by_key(|retry| retry.since)?;
    let pods: BTreeSet<_> = alike.map(|retry| &retry.object).collect();
    let names = some_of(pods.iter().map(|pod| &pod.name));
    let text = format!("{} pods have the event {reason}: {message}\nthe pods: {names}", pods.len());
    let found = Problem::finding(Scope::Whole, text)
        .at(ObjectName { is_inside: true, ..object.clone() }, NextAction::InspectObject)
        .since(Some(*since));
    (pods.len() >= MANY_PODS).then_some(Problem { kind: ProblemKind::HostedPods, ..found })
}
