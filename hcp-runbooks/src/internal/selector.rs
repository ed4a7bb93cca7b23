//! Reads label selectors strictly. The type of `k8s-openapi` ignores a misspelt key, and then selects all clusters.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelectorRequirement;
use kube::core::{Expression, Selector};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "camelCase")]
struct Written {
    #[serde(deserialize_with = "not_null")]
    match_labels: BTreeMap<String, String>,
    #[serde(deserialize_with = "not_null")]
    match_expressions: Vec<Requirement>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Requirement {
    key: String,
    operator: String,
    values: Option<Vec<String>>,
}

pub fn read<'de, D: Deserializer<'de>>(from: D) -> Result<Selector, D::Error> {
    let Written { match_labels, match_expressions } = not_null(from)?;
    let listed = match_expressions.iter().filter(|wanted| wanted.operator == "In");
    let listed = listed.flat_map(|wanted| &wanted.values).flatten();
    if let Some(value) = match_labels.values().chain(listed).find(|value| !is_label_value(value)) {
        return Err(D::Error::custom(format!(
            "no label can have the value {value:?}; list several values in matchExpressions"
        )));
    }
    let labels = match_labels.into_iter().map(|(key, value)| Ok(Expression::Equal(key, value)));
    let expressions = match_expressions.into_iter().map(|Requirement { key, operator, values }| {
        let has_values = values.as_ref().is_some_and(|values| !values.is_empty());
        let fits = has_values == matches!(&*operator, "In" | "NotIn");
        let expression = Expression::try_from(LabelSelectorRequirement { key, operator, values });
        let help = "each entry of matchExpressions needs either the operator In or NotIn with \
            values, or the operator Exists or DoesNotExist without values";
        expression.ok().filter(|_| fits).ok_or_else(|| D::Error::custom(help))
    });
    labels.chain(expressions).collect()
}

fn is_label_value(text: &str) -> bool {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
    text.len() < 64 && text.chars().all(is_allowed) && text.trim_matches(['-', '_', '.']) == text
}

/// Refuses a key without a value, as in a file that was cut off.
fn not_null<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<T, D::Error> {
    Option::deserialize(from)?
        .ok_or_else(|| D::Error::custom("has no value; write selector: {} to select all clusters"))
}
