//! [`Retry`]: a controller fails again and again, and says so only in an Event.

use hcp_core::jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::problem::{Problem, ProblemKind, Scope};
use super::row::Row;
use crate::NextAction;
use crate::incidents::ObjectName;
use crate::incidents::words::{quote, text, time};

/// The time for which a failure must have been repeated.
const LASTING: SignedDuration = SignedDuration::from_mins(15);

/// The reason of the Events of a node pool, in the management cluster.
pub(crate) const OF_POOLS: &str = "ReconcileError";
/// The reason of the Events of a Service, inside the hosted cluster.
pub(crate) const OF_LOAD_BALANCERS: &str = "SyncLoadBalancerFailed";

/// The kind, the reason, and the minutes within which a controller that still fails repeats its Event.
const SOURCES: [(&str, &str, i64); 2] =
    [("NodePool", OF_POOLS, 20), ("Service", OF_LOAD_BALANCERS, 11)];

#[derive(Clone)]
pub(crate) struct Retry {
    object: ObjectName,
    since: Timestamp,
    message: String,
}

impl Retry {
    /// Returns `None` unless the Event reports a failure that has lasted, and has not ended.
    pub(crate) fn of(event: &Value, now: Timestamp) -> Option<Self> {
        let [kind, namespace, name] =
            ["kind", "namespace", "name"].map(|field| text(&event["involvedObject"][field]));
        let (.., minutes) =
            SOURCES.iter().find(|(own, reason, _)| *own == kind && event["reason"] == *reason)?;
        let since = time(&event["firstTimestamp"]).or_else(|| time(&event["eventTime"]))?;
        let last =
            time(&event["series"]["lastObservedTime"]).or_else(|| time(&event["lastTimestamp"]))?;
        let goes_on = now.duration_since(last) <= SignedDuration::from_mins(*minutes);
        (goes_on && last.duration_since(since) >= LASTING).then(|| Self {
            object: ObjectName::new(kind, namespace, name),
            since,
            message: quote(text(&event["message"])),
        })
    }

    /// Returns `None` for a pool that is settled, belongs to another cluster, or has a known cause.
    pub(super) fn problem(&self, row: &Row) -> Option<Problem> {
        let Self { object, since, message } = self;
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
