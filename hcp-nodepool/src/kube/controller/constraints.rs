//! Fits a plan to the state of `HyperShift` and Cluster API, which the planner does not know. Pure.

use hcp_core::{Finding, JsonPath, Severity};

use super::objection::Objection;
use crate::rollout::{Action, Observed, Plan, RolloutRule};

/// The facts outside the planner that limit a plan, or add to it.
#[derive(Default)]
pub(in crate::kube) struct Constraints {
    /// The machines whose node has an outdated record of a drain.
    pub(in crate::kube) stale_drains: Vec<String>,
    /// The number of machines that Cluster API keeps, if it manages them.
    pub(in crate::kube) kept: Option<u32>,
    pub(in crate::kube) objection: Option<Objection>,
    /// The reason why `HyperShift` would not call the pool up to date.
    pub(in crate::kube) disagreement: Option<(Severity, String)>,
    /// The machines that nothing would update in place.
    pub(in crate::kube) without_daemon: Vec<String>,
    /// `true` if the autoscaler may remove nodes.
    pub(in crate::kube) may_shrink: bool,
}

/// Returns the plan that the controller may carry out.
pub(in crate::kube) fn gate(mut plan: Plan, observed: &Observed, constraints: Constraints) -> Plan {
    let Constraints { stale_drains, kept, objection, disagreement, without_daemon, may_shrink } =
        constraints;
    if observed.paused.is_none() {
        // An outdated record must not count if a person cordons the node later.
        for node in stale_drains {
            if plan.actions.iter().all(|action| action.node() != Some(&*node)) {
                plan.actions.push(Action::Uncordon { node });
            }
        }
    }
    if let Some(kept) = kept.filter(|kept| *kept < observed.replicas) {
        // Cluster API still has to remove the others. It may choose any, so no drain can rely on them.
        plan.actions.retain(|action| matches!(action, Action::Uncordon { .. }));
        plan.wanted = kept as usize;
        plan.finished = false;
    }
    if let Some(node) = without_daemon.first() {
        let rule = RolloutRule::NoDaemon { node: node.clone(), count: without_daemon.len() };
        plan.findings.push(Finding::new(Severity::Warning, JsonPath::root(), rule));
    }
    // Even a pool of old nodes is at risk: the autoscaler may add a new one, and remove it again.
    let has_old = observed
        .nodes
        .iter()
        .any(|node| node.deleting.is_none() && node.revision != observed.revision);
    if may_shrink && kept.is_some() && has_old {
        plan.findings.push(Finding::new(
            Severity::Notice,
            JsonPath::root(),
            RolloutRule::AutoscalerMayDrain,
        ));
    }
    let doubt = match objection {
        Some(Objection::Refused(why)) => Some((Severity::Warning, why)),
        Some(Objection::Unanswered(severity, why)) => {
            // The answer usually comes within seconds, so drains only stand still.
            plan.actions
                .retain(|action| matches!(action, Action::Create { .. } | Action::Uncordon { .. }));
            Some((severity, why))
        }
        None => disagreement.filter(|_| plan.finished),
    };
    if let Some((severity, why)) = doubt {
        plan.finished = false;
        let rule = RolloutRule::NotAccepted { why };
        plan.findings.push(Finding::new(severity, JsonPath::root(), rule));
    }
    plan
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;
    use crate::rollout::{self, Strategy};

    fn empty_plan(observed: &Observed) -> Plan {
        let mut plan = rollout::plan(observed, &Strategy::default(), Timestamp::UNIX_EPOCH);
        plan.actions.clear();
        plan
    }

    #[test]
    fn only_harmless_actions_pass_while_others_work_on_the_pool() {
        let observed = Observed::new("workers", 3, "new", Vec::new());
        let all = [
            Action::Delete { node: "a".to_owned() },
            Action::Create { count: 1 },
            Action::Uncordon { node: "b".to_owned() },
        ];
        let unanswered = Objection::Unanswered(Severity::Notice, String::new());
        for (kept, objection, expected) in [
            (Some(3), None, &all[..]),
            (None, Some(Objection::Refused(String::new())), &all[..]),
            (None, Some(unanswered), &all[1..]),
            (Some(2), None, &all[2..]),
        ] {
            let mut plan = empty_plan(&observed);
            plan.actions = all[..2].to_vec();
            let stale_drains = vec!["a".to_owned(), "b".to_owned()];
            let constraints =
                Constraints { stale_drains, kept, objection, ..Constraints::default() };
            assert_eq!(gate(plan, &observed, constraints).actions, expected);
        }
    }

    #[test]
    fn a_disagreement_matters_only_at_the_end() {
        for (replicas, findings) in [(0, 1), (3, 0)] {
            let observed = Observed::new("workers", replicas, "new", Vec::new());
            let disagreement = Some((Severity::Notice, String::new()));
            let constraints = Constraints { disagreement, ..Constraints::default() };
            let plan = gate(empty_plan(&observed), &observed, constraints);
            assert_eq!((plan.finished, plan.findings.len()), (false, findings));
        }
    }
}
