//! Joins each cause with its effects, so that one cause gives one problem.
//!
//! An effect loses nothing: its text follows that of the cause, and the metrics still count it.

use hcp_core::conditions::names::hosted_cluster_conditions::{
    DEGRADED, ETCD_AVAILABLE, ETCD_RECOVERY_ACTIVE, KUBE_API_SERVER_AVAILABLE,
    RECONCILIATION_ACTIVE, RECONCILIATION_SUCCEEDED,
};

use super::problem::{Problem, ProblemKind, Scope};
use crate::incidents::{Reason, Topic};

/// Returns the problems that no other one explains, each with its effects.
pub(super) fn join(mut problems: Vec<Problem>, is_in_runbook: bool) -> Vec<Problem> {
    problems.sort_by_key(|problem| depth(problem, is_in_runbook));
    let failing: Vec<_> = problems.iter().flat_map(components).cloned().collect();
    let mut causes: Vec<Problem> = Vec::new();
    for problem in problems {
        // A pod does not explain a condition that also complains about other Deployments.
        let has_more = unavailable(&problem).any(|name| failing.iter().all(|known| known != name));
        let leads_to_it = |cause: &&mut Problem| {
            let mut known =
                cause.with_effects().filter(|known| !has_more || components(known).is_empty());
            known.any(|known| explains(known, &problem, is_in_runbook))
        };
        match causes.iter_mut().find(leads_to_it) {
            Some(cause) => cause.effects.push(problem),
            None => causes.push(problem),
        }
    }
    causes
}

/// Orders problems from causes to effects. Only an earlier one can explain a later one.
fn depth(problem: &Problem, is_in_runbook: bool) -> u8 {
    match (&problem.kind, problem.reason) {
        (_, Reason::Paused) if is_in_runbook => 0,
        (ProblemKind::Incident(Topic::Certificate { .. } | Topic::Space), _) => 1,
        (ProblemKind::Incident(Topic::Pods { .. }), _) if !only_follows_api(problem) => 2,
        _ if problem.scope == Scope::Etcd => 3,
        (ProblemKind::Incident(Topic::Pods { .. }), _) => 4,
        (_, Reason::OperatorDown | Reason::Unavailable) => 5,
        (ProblemKind::Incident(Topic::Webhooks { .. } | Topic::Requests), _) => 6,
        (_, Reason::SlowDeletion) if problem.scope == Scope::Whole => 6,
        _ if problem.quotes(RECONCILIATION_SUCCEEDED) => 7,
        (ProblemKind::StuckPool(_) | ProblemKind::Incident(Topic::Operators), _) => 8,
        _ => 9,
    }
}

fn explains(cause: &Problem, effect: &Problem, is_in_runbook: bool) -> bool {
    let is_of_outage = effect.reason == Reason::Unavailable
        || effect.reason == Reason::AddressDown
        || [DEGRADED, ETCD_AVAILABLE, KUBE_API_SERVER_AVAILABLE]
            .iter()
            .any(|kind| shows(effect, kind));
    match (&cause.kind, cause.reason) {
        (ProblemKind::Incident(topic), _) if *topic != Topic::Other => {
            follows(topic, cause.reason, effect)
                && !(is_in_runbook && effect.reason == Reason::Paused)
        }
        (_, Reason::Paused) => is_in_runbook && only_follows_api(effect),
        (_, Reason::EtcdDown) => is_of_outage || only_follows_api(effect),
        (_, Reason::EtcdDegraded) => {
            shows(effect, ETCD_RECOVERY_ACTIVE)
                || (shows(effect, DEGRADED) && names(effect, "etcd"))
        }
        (_, Reason::Unavailable) => is_of_outage,
        // A deletion takes the cluster apart.
        (_, Reason::SlowDeletion) if cause.scope == Scope::Whole => {
            matches!(effect.reason, Reason::Condition | Reason::NodePool)
                && effect.kind != ProblemKind::UnknownPool
        }
        (ProblemKind::StuckPool(_), _) => effect.scope == cause.scope && !effect.is_failure(),
        _ if cause.quotes(RECONCILIATION_SUCCEEDED) => {
            let repeats = matches!(
                &effect.kind,
                ProblemKind::Condition { message, .. } if !message.is_empty() && cause.text.contains(message)
            );
            let lacks = |object| missing_object(&effect.text) == Some(object);
            repeats || missing_object(&cause.text).is_some_and(lacks)
        }
        _ => is_of_version(cause) && is_of_version(effect),
    }
}

/// Returns `true` if a problem follows from an incident with this topic and reason.
fn follows(topic: &Topic, reason: Reason, effect: &Problem) -> bool {
    let waits_for =
        |id| matches!(&effect.kind, ProblemKind::StuckPool(causes) if causes.contains(&id));
    match topic {
        Topic::Space => effect.reason == Reason::EtcdDown && effect.text.contains("NOSPACE"),
        Topic::Certificate { is_paused } => {
            let is_pause = effect.reason == Reason::Paused || effect.quotes(RECONCILIATION_ACTIVE);
            let has_expired =
                effect.text.contains("certificate") && effect.text.contains("expired");
            (*is_paused && is_pause) || (reason == Reason::CertificateCritical && has_expired)
        }
        Topic::Pods { components, .. } => components.iter().any(|component| {
            let is_usual = match component.as_str() {
                "etcd" => effect.scope == Scope::Etcd && effect.reason != Reason::EtcdUnknown,
                "kube-apiserver" => effect.reason == Reason::Unavailable,
                "control-plane-operator" => effect.scope == Scope::ControlPlaneOperator,
                "machine-approver" => effect.reason == Reason::PendingCsr,
                _ => false,
            };
            is_usual || (is_of_cluster(effect) && names(effect, component))
        }),
        Topic::Webhooks { names: webhooks, block_drains } => {
            (*block_drains && waits_for("drain")) || webhooks.iter().any(|name| names(effect, name))
        }
        Topic::Requests => waits_for("not-joined"),
        Topic::Operators => is_of_version(effect),
        Topic::Other => false,
    }
}

fn components(problem: &Problem) -> &[String] {
    match &problem.kind {
        ProblemKind::Incident(Topic::Pods { components, .. }) => components,
        _ => &[],
    }
}

/// Returns the names in `[a deployment has 1 unavailable replicas, b deployment has …]`.
fn unavailable(problem: &Problem) -> impl Iterator<Item = &str> {
    let texts = problem.text.rsplit(" deployment has ").skip(1);
    texts.filter_map(|text| text.rsplit([' ', '[']).next())
}

/// Returns the kind and the name in `Secret "prod-pull" not found`.
pub(super) fn missing_object(text: &str) -> Option<(&str, &str)> {
    let (before, name) = text.split_once("\" not found")?.0.rsplit_once(" \"")?;
    let kind = match before.rsplit(' ').next()? {
        "Secret" | "secrets" => "Secret",
        "ConfigMap" | "configmaps" => "ConfigMap",
        _ => return None,
    };
    Some((kind, name))
}

/// Returns `true` for pods that only restart or are not ready, unless they are etcd's.
fn only_follows_api(problem: &Problem) -> bool {
    matches!(
        &problem.kind,
        ProblemKind::Incident(Topic::Pods { components, may_be_effect: true })
            if components.iter().all(|component| component != "etcd")
    )
}

/// Returns `true` if the problem quotes a condition of the `HostedCluster`.
fn is_of_cluster(problem: &Problem) -> bool {
    matches!(problem.scope, Scope::Whole | Scope::Rollout)
        && matches!(problem.kind, ProblemKind::Condition { .. })
}

fn shows(problem: &Problem, condition: &str) -> bool {
    is_of_cluster(problem) && problem.quotes(condition)
}

/// Returns `true` if the problem quotes the cluster version operator, which speaks for the others.
pub(super) fn is_of_version(problem: &Problem) -> bool {
    matches!(&problem.kind, ProblemKind::Condition { kind, .. } if kind.starts_with("ClusterVersion"))
}

/// Returns `true` if the text has this name as a whole word.
fn names(problem: &Problem, name: &str) -> bool {
    let is_gap = |letter: char| !(letter.is_alphanumeric() || "-.".contains(letter));
    problem.text.split(is_gap).any(|word| word.trim_end_matches('.') == name)
}
