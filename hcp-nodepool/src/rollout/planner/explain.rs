//! The findings that say why a rollout waits. They change no action.

use hcp_core::{Finding, JsonPath, Severity};
use jiff::{SignedDuration, Timestamp};

use super::goal::Goal;
use super::pool::Pool;
use crate::drain::{DrainState, PodStep, Step};
use crate::rollout::rule::{FOR_A_PERSON, FOR_A_ROLLBACK};
use crate::rollout::{Node, Plan, RolloutRule, Strategy, Update};

/// The time that a drain may take before a person should know.
const USUAL_DRAIN: SignedDuration = SignedDuration::from_mins(5);

/// A state of a node that holds up the rollout, in the order of importance.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Awaited {
    Deleting,
    Updating,
    Starting,
    Down,
    Unhealthy,
    RefusingPods,
    Soaking,
    KeptForRollback,
    ManualDeletion,
}

impl Awaited {
    /// Returns the state of a node, and the time since which the node should have left it.
    fn of_node(goal: &Goal<'_>, node: &Node) -> Option<(Self, Timestamp)> {
        if let Some(since) = node.deleting {
            Some((Self::Deleting, since))
        } else if let Some(updating) = &node.updating {
            Some((Self::Updating, updating.started))
        } else if !node.ready {
            Some((if node.has_been_ready() { Self::Down } else { Self::Starting }, node.since))
        } else if let Some(since) = node.unhealthy {
            Some((Self::Unhealthy, since))
        } else if node.drain.is_some() {
            goal.blocker(node).is_none().then_some((Self::KeptForRollback, goal.now))
        } else if node.refuses_pods {
            Some((Self::RefusingPods, node.since))
        } else if goal.is_fresh(node) {
            (!goal.serves(node)).then_some((Self::Soaking, goal.now))
        } else {
            (goal.strategy.update == Update::OnDelete).then_some((Self::ManualDeletion, goal.now))
        }
    }

    const fn text(self) -> &'static str {
        match self {
            Self::Deleting => "is being deleted",
            Self::Updating => "is being updated",
            Self::Starting => "is not ready yet",
            Self::Down => "is not ready any more",
            Self::Unhealthy => "is ready, but not healthy",
            Self::RefusingPods => "is ready, but accepts no pods",
            Self::Soaking => "is ready, but not for long enough to count as available (soak time)",
            Self::KeptForRollback => FOR_A_ROLLBACK,
            Self::ManualDeletion => FOR_A_PERSON,
        }
    }
}

fn finding(severity: Severity, rule: RolloutRule) -> Finding<RolloutRule> {
    Finding::new(severity, JsonPath::root(), rule)
}

/// Describes a drain that is blocked, slow, or has timed out.
pub(super) fn explain_drain(goal: &Goal<'_>, node: &Node) -> Option<Finding<RolloutRule>> {
    let drain = node.drain.as_ref()?;
    let node = node.name.clone();
    let pods = drain.to_string();
    let ends = drain.ends;
    if drain.state == DrainState::TimedOut {
        return Some(finding(Severity::Warning, RolloutRule::DrainTimedOut { node, pods }));
    }
    if drain.state != DrainState::Waiting {
        return None;
    }
    let any = |is_meant: fn(&PodStep) -> bool| drain.pods.iter().any(is_meant);
    let needs_person = any(|pod| pod.is_blocked() || pod.step == Step::RunsToItsEnd);
    let never = any(|pod| matches!(&pod.step, Step::Blocked(budgets) if budgets.len() > 1));
    // With a short timeout, a person has to know in time.
    let half = ends.map_or(USUAL_DRAIN, |end| end.duration_since(drain.started) / 2);
    let is_long = goal.has_passed(drain.started, half.min(USUAL_DRAIN));
    let severity = if is_long || never { Severity::Warning } else { Severity::Notice };
    if needs_person {
        Some(finding(severity, RolloutRule::DrainBlocked { node, pods, ends }))
    } else {
        is_long.then(|| finding(severity, RolloutRule::DrainSlow { node, pods }))
    }
}

/// Says that a control-plane node waits for another one, unless the rollout is busy with that one.
pub(super) fn explain_control_plane(goal: &Goal<'_>) -> Option<Finding<RolloutRule>> {
    let is_due =
        |node: &&Node| node.control_plane && !goal.is_fresh(node) && node.updating.is_none();
    goal.observed.nodes.iter().filter(is_due).find_map(|node| {
        let other = goal.blocker(node).filter(|other| !goal.is_busy(other))?;
        let (severity, problem) = match &other.problem {
            _ if other.deleting.is_some() => (Severity::Warning, "it is being deleted"),
            _ if !other.ready => (Severity::Warning, "it is not ready"),
            _ if other.cordoned => (Severity::Warning, "somebody has cordoned it"),
            _ if other.unhealthy.is_none() => (Severity::Notice, "its soak time is not over (the time for which a node must stay ready before the rollout continues)"),
            problem => (Severity::Warning, problem.as_deref().unwrap_or("it is not healthy")),
        };
        let [node, other, problem] = [&*node.name, &other.name, problem].map(str::to_owned);
        Some(finding(severity, RolloutRule::ControlPlane { node, other, problem }))
    })
}

/// Says once that nodes wait for other drains. A person must know if the drain of another pool does not end.
pub(super) fn explain_limit(goal: &Goal<'_>, plan: &Plan) -> Option<Finding<RolloutRule>> {
    let oldest = goal.observed.other_drains.iter().min_by_key(|drain| (drain.started, &drain.node));
    let rule =
        RolloutRule::DrainLimit { other: oldest.map(|drain| (drain.node.clone(), drain.started)) };
    let is_late = plan.actions.is_empty()
        && oldest.is_some_and(|drain| goal.has_passed(drain.started, goal.strategy.deadline));
    let is_new = plan.findings.iter().all(|finding| finding.rule != rule);
    is_new.then(|| finding(if is_late { Severity::Warning } else { Severity::Notice }, rule))
}

/// Returns `true` if the findings so far do not say why the rollout waits.
pub(super) fn needs_explanation(goal: &Goal<'_>, plan: &Plan) -> bool {
    let nodes = &goal.observed.nodes;
    // A limit, a window or a cordon must not hide a dead node, or a deletion that may never end.
    let is_stuck = nodes.iter().any(|node| node.deleting.is_some() || goal.is_dead(node));
    let is_unexplained = plan.findings.iter().all(|finding| {
        use RolloutRule::{Cordoned, DrainLimit, WindowClosed};
        is_stuck
            && matches!(finding.rule, DrainLimit { .. } | Cordoned { .. } | WindowClosed { .. })
    });
    // A dead node may be the reason why a budget blocks a drain.
    let may_block = plan
        .findings
        .iter()
        .any(|finding| matches!(finding.rule, RolloutRule::DrainBlocked { .. }))
        && nodes.iter().any(|node| !node.ready && node.drain.is_none() && goal.is_dead(node));
    let stands_still = !plan.finished && plan.actions.is_empty();
    may_block || (stands_still && is_unexplained)
}

/// Names the nodes for which the rollout waits, so that it never stands still without a reason.
pub(super) fn explain_wait(pool: &Pool<'_>) -> Option<Finding<RolloutRule>> {
    let goal = pool.goal;
    let awaited =
        goal.observed.nodes.iter().filter_map(|node| Some((Awaited::of_node(goal, node)?, node)));
    let ((state, since), node) =
        awaited.clone().min_by_key(|&(state, node)| (state, &node.name))?;
    let rule = RolloutRule::WaitsFor {
        node: node.name.clone(),
        state: state.text(),
        count: awaited.filter(|((other, _), _)| *other == state).count(),
        problem: node.problem.clone(),
    };
    let Strategy { deadline, soak, .. } = *goal.strategy;
    // A new node that fails again and again is never late in one state.
    let is_awaited = goal.is_fresh(node) && node.deleting.is_none() && !pool.old.is_empty();
    let flaps = if goal.is_in_place() {
        !node.ready && node.has_been_ready() && node.drain.is_none() && node.updating.is_none()
    } else {
        goal.has_passed(node.created, deadline.saturating_add(soak))
    };
    // At the deadline, a repair replaces a machine that has not joined. The next one may fail in the same way.
    let is_replaced = !node.has_been_ready() && pool.is_repairable(node);
    let limit = if is_replaced { deadline / 4 * 3 } else { goal.time_limit(node) };
    let is_late = goal.has_passed(since, limit) || (is_awaited && flaps);
    Some(finding(if is_late { Severity::Warning } else { Severity::Notice }, rule))
}
