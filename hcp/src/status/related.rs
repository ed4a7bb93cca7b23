//! [`RelatedObjects`]: failing conditions and warnings that are no problem alone, but explain one.

use std::collections::BTreeSet;

use hcp_core::conditions::Condition;
use hcp_core::internal::is_failing;
use hcp_core::jiff::{SignedDuration, Timestamp};
use serde::Deserialize as _;
use serde_json::Value;

use super::causes::{is_of_cluster, words_of};
use super::evidence::ObjectReport;
use super::problem::{Problem, Scope};
use crate::incidents::evidence::last_seen;
use crate::incidents::words::{items, name_of, text};
use crate::incidents::{ObjectName, Reason};

/// The kinds in the control-plane namespace whose conditions explain the cluster as a whole.
pub(crate) const PARTS: [(&str, &str); 2] = [
    ("route.openshift.io/v1", "Route"),
    ("hypershift.openshift.io/v1beta1", "ControlPlaneComponent"),
];
/// The age up to which a Warning event counts.
const RECENT: SignedDuration = SignedDuration::from_hours(1);

#[derive(Clone, Debug, Default)]
pub(crate) struct RelatedObjects {
    of_parts: Vec<ObjectReport>,
    warnings: Vec<ObjectReport>,
}

impl RelatedObjects {
    /// Adds the failing conditions of an object of one of the [`PARTS`].
    pub(crate) fn add_part(&mut self, part: &Value) {
        let status = &part["status"];
        // A Route has conditions for each router.
        let reporters = items(&status["ingress"]).iter().chain([status]);
        let conditions = reporters.flat_map(|reporter| items(&reporter["conditions"]));
        let conditions = conditions.filter_map(|condition| Condition::deserialize(condition).ok());
        let object = ObjectName::new(
            text(&part["kind"]),
            text(&part["metadata"]["namespace"]),
            name_of(part),
        );
        for condition in conditions.filter(is_failing) {
            self.of_parts
                .push(ObjectReport { object: object.clone(), message: condition.to_string() });
        }
    }

    /// Adds a recent Warning event of a node or a machine. The Events of pods have their own rules.
    pub(crate) fn add_event(&mut self, event: &Value, now: Timestamp) {
        let [kind, name] = ["kind", "name"].map(|field| text(&event["involvedObject"][field]));
        let is_recent = last_seen(event).is_some_and(|time| now.duration_since(time) < RECENT);
        if event["type"] == "Warning" && is_recent && (kind == "Node" || kind.ends_with("Machine"))
        {
            let object = ObjectName { is_inside: kind == "Node", ..ObjectName::global(kind, name) };
            self.warnings
                .push(ObjectReport { object, message: text(&event["message"]).to_owned() });
        }
    }

    /// Adds the warnings of the objects that the problem names. A problem of the whole cluster also
    /// gets the failing parts.
    pub(super) fn explain(&self, problem: &mut Problem) {
        let is_of_whole = problem.scope == Scope::Rollout
            || is_of_cluster(problem)
            || [Reason::Unavailable, Reason::ClusterOperator].contains(&problem.reason);
        if is_of_whole {
            // A component that only waits for others comes last.
            let (waiting, failing): (Vec<_>, Vec<_>) =
                self.of_parts.iter().partition(|report| report.message.contains("Dependencies"));
            problem.reports.extend(failing.into_iter().chain(waiting).cloned());
        }
        let names: BTreeSet<_> = words_of(&problem.text).collect();
        let own = self.warnings.iter().filter(|report| names.contains(&*report.object.name));
        problem.reports.extend(own.cloned());
    }
}
