//! The published risks of an update, and whether they apply to a cluster.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use crate::api::ClusterVersionStatus;

/// A risk, as the update graph and the status of a cluster describe it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Risk {
    pub(super) name: String,
    pub(super) url: String,
    pub(super) message: String,
    matching_rules: Vec<MatchingRule>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct MatchingRule {
    #[serde(rename = "type")]
    kind: String,
}

/// The answer to the question whether a risk applies. Of two answers, the greater one counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Exposure {
    NotExposed,
    NotEvaluated,
    Exposed,
}

/// The answers of a cluster's version operator, by the name of the risk.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Exposures(BTreeMap<String, Exposure>);

impl Exposures {
    pub(super) fn of(status: Option<&ClusterVersionStatus>) -> Self {
        let mut answers = BTreeMap::new();
        for update in status.into_iter().flat_map(conditional_updates) {
            for risk in items(&update["risks"]) {
                let Some(name) = risk["name"].as_str() else { continue };
                if let Some(answer) = reported_exposure(update, risk) {
                    let known = answers.entry(name.to_owned()).or_insert(answer);
                    *known = answer.max(*known);
                }
            }
        }
        Self(answers)
    }

    /// Only the cluster can evaluate `PromQL`. The first rule that can be evaluated decides.
    pub(super) fn to(&self, risk: &Risk) -> Exposure {
        if risk.matching_rules.first().is_some_and(|rule| rule.kind == "Always") {
            return Exposure::Exposed;
        }
        self.0.get(&risk.name).copied().unwrap_or(Exposure::NotEvaluated)
    }
}

/// Reads the answer for one risk of an update. Only newer clusters write the condition `Applies`.
///
/// Source: the cluster version operator, `evaluateConditionalUpdate`.
fn reported_exposure(update: &Value, risk: &Value) -> Option<Exposure> {
    match condition(risk, "Applies")["status"].as_str() {
        Some("True") => return Some(Exposure::Exposed),
        Some("False") => return Some(Exposure::NotExposed),
        Some(_) => return Some(Exposure::NotEvaluated),
        None => {}
    }
    let recommended = condition(update, "Recommended");
    let quotation = format!("{} {}", risk["message"].as_str()?, risk["url"].as_str()?);
    let is_named = recommended["reason"] == risk["name"]
        || recommended["message"].as_str().is_some_and(|message| message.contains(&quotation));
    match recommended["status"].as_str()? {
        "True" if recommended["reason"] != "AllExposedRisksAccepted" => Some(Exposure::NotExposed),
        "False" if is_named => Some(Exposure::Exposed),
        _ => None,
    }
}

/// Returns the updates for which the update service knows a risk.
pub(super) fn conditional_updates(status: &ClusterVersionStatus) -> impl Iterator<Item = &Value> {
    status.other.get("conditionalUpdates").into_iter().flat_map(items)
}

/// Returns a condition of an update or of a risk, or `null`.
pub(super) fn condition<'a>(owner: &'a Value, kind: &str) -> &'a Value {
    items(&owner["conditions"]).find(|found| found["type"] == kind).unwrap_or(&Value::Null)
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
