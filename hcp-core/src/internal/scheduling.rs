//! The scheduler's rules for taints and node affinity. Drains, repairs and restores share them. Pure.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{NodeSelector, NodeSelectorRequirement, Taint, Toleration};

/// The key of the taint of a cordoned node.
pub const CORDON: &str = "node.kubernetes.io/unschedulable";

/// Source: Kubernetes, `Toleration.ToleratesTaint`.
pub fn tolerates(tolerations: &[Toleration], taint: &Taint) -> bool {
    let fits = |given: Option<&str>, own: &str| ["", own].contains(&given.unwrap_or_default());
    tolerations.iter().any(|toleration| {
        let [given, own] = [&toleration.value, &taint.value].map(Option::as_deref);
        fits(toleration.effect.as_deref(), &taint.effect)
            && fits(toleration.key.as_deref(), &taint.key)
            && (toleration.operator.as_deref() == Some("Exists")
                || given.unwrap_or_default() == own.unwrap_or_default())
    })
}

/// Returns `true` if a required node affinity allows the node with this name and these labels.
pub fn allows(affinity: &NodeSelector, name: &str, labels: &BTreeMap<String, String>) -> bool {
    let name = name.to_owned();
    affinity.node_selector_terms.iter().any(|term| {
        term.match_expressions.iter().flatten().all(|rule| holds(rule, labels.get(&rule.key)))
            && term.match_fields.iter().flatten().all(|rule| holds(rule, Some(&name)))
    })
}

fn holds(rule: &NodeSelectorRequirement, value: Option<&String>) -> bool {
    let values = rule.values.as_deref().unwrap_or_default();
    let number = |text: Option<&String>| text?.parse::<i64>().ok();
    let pair = || number(value).zip(number(values.first()));
    match rule.operator.as_str() {
        "In" => value.is_some_and(|value| values.contains(value)),
        "NotIn" => value.is_none_or(|value| !values.contains(value)),
        "Exists" => value.is_some(),
        "DoesNotExist" => value.is_none(),
        "Gt" => pair().is_some_and(|(value, limit)| value > limit),
        "Lt" => pair().is_some_and(|(value, limit)| value < limit),
        _ => true,
    }
}
