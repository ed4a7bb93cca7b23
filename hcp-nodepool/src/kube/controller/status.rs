//! The conditions that say what a rollout is doing.

use std::iter;

use hcp_core::conditions::{Condition, ConditionStatus, find};
use hcp_core::internal::node_pool_conditions::ROLLOUT_PROGRESSING;
use hcp_core::{Finding, JsonPath, Rule as _, Severity};
use jiff::Timestamp;

use crate::kube::ControllerError;
use crate::rollout::{Action, Node, Observed, Plan, RolloutRule, Strategy};

/// The condition of a `NodePool` that is `True` while nodes still have to change. Its message is the progress.
pub const PROGRESSING: &str = ROLLOUT_PROGRESSING;
/// The condition of a `NodePool` that is `True` while a rollout waits for a person, and `Unknown` while requests fail. Its message says
/// what to do.
pub const STALLED: &str = crate::rollout::STALLED;

/// The condition that is `True` while new nodes are missing or not in service, or Cluster API has surplus machines. Its time begins
/// again with each step forward.
pub(in crate::kube) const PENDING: &str = "NewNodesPending";

/// The largest number of findings in a condition.
const MOST: usize = 10;

/// Returns the conditions after a pass. `failure` is the error that prevented the plan, or one of its steps.
pub(in crate::kube) fn conditions(
    plan: Option<&Plan>,
    failure: Option<&ControllerError>,
) -> [Condition; 2] {
    let condition = |kind, status, reason: &str, message: String| {
        let mut condition = Condition::new(kind, status);
        (condition.reason, condition.message) = (Some(reason.to_owned()), Some(message));
        condition
    };
    let status = |holds| if holds { ConditionStatus::True } else { ConditionStatus::False };
    let findings = |least| {
        let all = plan.into_iter().flat_map(|plan| &plan.findings);
        all.filter(move |it| it.severity >= least)
    };
    let error = failure.map(describe);
    let progressing = if let Some(plan) = plan {
        let notices = findings(Severity::Notice).map(|it| it.rule.to_string()).take(MOST);
        let progress: Vec<_> = iter::once(plan.progress()).chain(notices).collect();
        let reason = if plan.finished { "Finished" } else { "Unfinished" };
        condition(PROGRESSING, status(!plan.finished), reason, progress.join("; "))
    } else {
        let text = error.clone().unwrap_or_default();
        condition(PROGRESSING, ConditionStatus::Unknown, "Error", text)
    };
    let worst = findings(Severity::Warning).max_by_key(|it| it.severity);
    let texts = findings(Severity::Warning).take(MOST);
    let texts = texts.map(|it| format!("{}; {}", it.rule, it.rule.remedy())).chain(error);
    let needs_person = worst.is_some() || matches!(failure, Some(ControllerError::Refused(_)));
    let (status, reason) = match failure {
        Some(_) if !needs_person => (ConditionStatus::Unknown, "Error"),
        _ => (status(needs_person), if needs_person { "Error" } else { "AsExpected" }),
    };
    let reason = worst.map_or(reason, |it| it.rule.id());
    [progressing, condition(STALLED, status, reason, texts.collect::<Vec<_>>().join("\n"))]
}

/// Returns the condition [`PENDING`], and adds a finding if it lasts too long.
///
/// The planner goes by the age of machines. It cannot see that none is created, or that a health check replaces one after the other.
pub(in crate::kube) fn pending(
    before: &[Condition],
    plan: &mut Plan,
    observed: &Observed,
    strategy: &Strategy,
    now: Timestamp,
) -> Condition {
    let new = observed.nodes.iter().filter(|it| it.revision == observed.revision);
    let is_good = |it: &&Node| {
        let has_soaked = strategy.soak.is_zero() || now.duration_since(it.since) >= strategy.soak;
        it.ready && it.deleting.is_none() && has_soaked
    };
    let good = new.clone().filter(is_good).count();
    let is_missing = plan.actions.iter().any(|action| matches!(action, Action::Create { .. }));
    let shrinks = observed.replicas as usize > plan.wanted;
    let grows = good < plan.wanted && (is_missing || good < new.count());
    let waits = observed.paused.is_none() && (grows || shrinks);
    let mut pending =
        Condition::new(PENDING, if waits { ConditionStatus::True } else { ConditionStatus::False });
    pending.reason = Some("Counted".to_owned());
    let surplus = if shrinks { format!(", {} exist", observed.replicas) } else { String::new() };
    pending.message = Some(format!(
        "{good} good {} {}{surplus}",
        if good == 1 { "node runs" } else { "nodes run" },
        observed.revision
    ));
    let same = find(before, PENDING)
        .filter(|it| (it.status, &it.message) == (pending.status, &pending.message));
    let since = same.and_then(Condition::since).unwrap_or(now);
    pending.last_transition_time = Some(since.into());
    let is_late = now.duration_since(since)
        > strategy.deadline.saturating_mul(2).saturating_add(strategy.soak);
    if waits && is_late && plan.findings.iter().all(|it| it.severity < Severity::Warning) {
        plan.findings.push(Finding::new(
            Severity::Warning,
            JsonPath::root(),
            RolloutRule::NoProgress { since },
        ));
    }
    pending
}

/// Sets a condition.
pub(in crate::kube) fn set(all: &mut Vec<Condition>, mut new: Condition, now: Timestamp) {
    let old = all.iter().position(|condition| condition.kind == new.kind);
    let since = old.map(|old| &all[old]).filter(|old| old.status == new.status);
    let since = since.and_then(|old| old.last_transition_time.clone());
    new.last_transition_time.get_or_insert_with(|| since.unwrap_or_else(|| now.into()));
    match old {
        Some(old) => all[old] = new,
        None => all.push(new),
    }
}

/// Returns `true` if the controller has reported on a pool. `HyperShift` has a condition of its own with the name [`PROGRESSING`].
pub(in crate::kube) fn is_reported(all: &[Condition]) -> bool {
    all.iter().any(|condition| condition.kind == STALLED)
}

/// The text of an error with its cause. Of an API server's answer only the message is for people.
pub(in crate::kube) fn describe(error: &ControllerError) -> String {
    match error {
        ControllerError::Api { source: ::kube::Error::Api(status), .. } => {
            format!("{error}: {}", status.message)
        }
        ControllerError::Api { source, .. } => format!("{error}: {source}"),
        _ => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use jiff::SignedDuration;

    use super::*;

    #[test]
    fn machines_that_fail_one_after_the_other_are_reported_until_one_works() {
        let (strategy, mut all) = (Strategy::default(), Vec::new());
        for (hour, ready, warns) in
            [(0, false, false), (2, false, true), (3, false, true), (4, true, false)]
        {
            let now = Timestamp::UNIX_EPOCH + SignedDuration::from_hours(hour);
            let node = Node { ready, ..Node::new(hour.to_string(), "new", now) };
            let observed = Observed::new("workers", 2, "new", vec![node]);
            let mut plan = crate::rollout::plan(&observed, &strategy, now);
            let condition = pending(&all, &mut plan, &observed, &strategy, now);
            set(&mut all, condition, now);
            assert_eq!(plan.to_string().contains("no-progress"), warns, "{plan}");
        }
    }
}
