//! Shows the wait for a management node that reboots in an update as progress.

use hcp_core::internal::hosted_cluster_conditions::DEGRADED;
use hcp_core::jiff::Timestamp;

use super::causes::{components, unavailable_deployments};
use super::problem::{Fact, Problem, Scope};
use super::row::Row;
use super::work::{Activity, Work};
use crate::incidents::Severity;

/// Replaces the problem of the waiting pods, and the condition that only counts them. In an outage,
/// the node stays the cause.
pub(super) fn add_to(row: &mut Row, now: Timestamp) {
    if row.problems.iter().any(|problem| problem.severity() == Severity::Critical) {
        return;
    }
    let is_timely = |problem: &mut Problem| {
        problem.has(Fact::AwaitsNodeUpdate)
            && Work::of_node_update(problem.since).is_timely(Activity::NodeUpdate, now)
    };
    let Some(waiting) = row.problems.extract_if(.., is_timely).next() else { return };
    row.problems.retain(|problem| {
        let mut lacking = unavailable_deployments(problem.evidence()).peekable();
        let is_explained = lacking.peek().is_some()
            && lacking.all(|name| components(&waiting).iter().any(|own| own == name));
        !(problem.quotes(DEGRADED) && is_explained)
    });
    let work = Work::of_node_update(waiting.since);
    let node = waiting.root.map(|(node, _)| node.name).unwrap_or_default();
    let text = format!(
        "pods wait for Node {node}, which is cordoned and not ready; {}",
        work.describe(now)
    );
    row.progress.push((Scope::Rollout, work, text));
}
