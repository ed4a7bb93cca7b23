//! The two spellings of rules: Prometheus' snake case and prometheus-operator's camel case.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{Action, Field, Rule};

/// The spelling of the keys of a rule. The meaning of an empty value depends on it, too.
///
/// Source: Prometheus, `relabel_config`; prometheus-operator, `RelabelConfig`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Spelling {
    /// `source_labels`, as in Prometheus' `metric_relabel_configs`. Empty values count as empty: `regex:` without a value is the empty
    /// expression.
    Prometheus,
    /// `sourceLabels`, as in the `metricRelabelings` of a `ServiceMonitor` and in `HyperShift`'s `sre-metric-set`. An empty `regex`,
    /// `sourceLabels`, `targetLabel` or `action` and a `modulus` of 0 count as missing.
    Operator,
}

/// A rule as an object of prometheus-operator (`RelabelConfig` of `monitoring.coreos.com/v1`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
#[non_exhaustive]
pub struct RelabelConfig {
    /// The labels whose values are joined with the separator. An empty list counts as missing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub source_labels: Vec<String>,
    /// The text between two source values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub separator: Option<String>,
    /// The label to set or to compare with. An empty name counts as missing.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub target_label: String,
    /// The regular expression that the joined values must match. An empty one counts as missing, which means `(.*)`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub regex: String,
    /// The number of shards for `hashmod`. 0 counts as missing.
    #[serde(skip_serializing_if = "is_zero")]
    pub modulus: u64,
    /// The new value of the target label, a template.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replacement: Option<String>,
    /// The action.
    pub action: Action,
}

/// A rule that the objects of prometheus-operator cannot express.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("an empty {field} counts as missing in prometheus-operator; {remedy}")]
#[non_exhaustive]
pub struct NotExpressible {
    /// The field that is empty, but not missing.
    pub field: Field,
    /// An instruction for the user.
    pub remedy: &'static str,
}

/// A rule in Prometheus' spelling.
#[derive(Serialize)]
pub(super) struct PrometheusConfig<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    source_labels: Option<&'a [String]>,
    #[serde(skip_serializing_if = "Option::is_none")]
    separator: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    regex: Option<&'a str>,
    #[serde(skip_serializing_if = "is_zero")]
    modulus: u64,
    #[serde(skip_serializing_if = "str::is_empty")]
    target_label: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    replacement: Option<&'a str>,
    action: Action,
}

/// A rule in either spelling. Without a key that tells them apart, it has the spelling of prometheus-operator.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default, expecting = "a relabel rule")]
struct AnySpelling {
    #[serde(rename = "sourceLabels")]
    operator_sources: Option<Vec<String>>,
    #[serde(rename = "targetLabel")]
    operator_target: Option<String>,
    source_labels: Option<Vec<String>>,
    target_label: Option<String>,
    separator: Option<String>,
    #[serde(deserialize_with = "null_as_empty")]
    regex: Option<String>,
    modulus: u64,
    replacement: Option<String>,
    action: Action,
}

/// For Prometheus, `regex:` without a value is the empty expression, and not the default.
fn null_as_empty<'de, D: Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    Option::deserialize(from).map(|text| Some(text.unwrap_or_default()))
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde hands out references")]
const fn is_zero(number: &u64) -> bool {
    *number == 0
}

impl TryFrom<&Rule> for RelabelConfig {
    type Error = NotExpressible;

    fn try_from(rule: &Rule) -> Result<Self, NotExpressible> {
        let empty = |field, remedy| Err(NotExpressible { field, remedy });
        if rule.regex.as_deref() == Some("") {
            return empty(Field::Regex, "write (?:) for the empty expression");
        }
        if rule.source_labels.as_ref().is_some_and(Vec::is_empty) {
            return empty(Field::SourceLabels, "leave the source labels out");
        }
        Ok(Self {
            source_labels: rule.source_labels.clone().unwrap_or_default(),
            separator: rule.separator.clone(),
            target_label: rule.target_label.clone(),
            regex: rule.regex.clone().unwrap_or_default(),
            modulus: rule.modulus,
            replacement: rule.replacement.clone(),
            action: rule.action,
        })
    }
}

impl From<RelabelConfig> for Rule {
    fn from(config: RelabelConfig) -> Self {
        Self {
            action: config.action,
            source_labels: Some(config.source_labels).filter(|names| !names.is_empty()),
            separator: config.separator,
            regex: Some(config.regex).filter(|regex| !regex.is_empty()),
            modulus: config.modulus,
            target_label: config.target_label,
            replacement: config.replacement,
        }
    }
}

impl Serialize for Rule {
    /// Fails for a rule that is [`NotExpressible`].
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        RelabelConfig::try_from(self).map_err(serde::ser::Error::custom)?.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Rule {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let rule = AnySpelling::deserialize(deserializer)?;
        let is_prometheus = rule.source_labels.is_some() || rule.target_label.is_some();
        if is_prometheus && (rule.operator_sources.is_some() || rule.operator_target.is_some()) {
            return Err(serde::de::Error::custom(
                "a rule mixes two spellings; write sourceLabels and targetLabel, or source_labels and target_label",
            ));
        }
        let operator_sources = rule.operator_sources.filter(|names| !names.is_empty());
        Ok(Self {
            action: rule.action,
            source_labels: rule.source_labels.or(operator_sources),
            separator: rule.separator,
            regex: rule.regex.filter(|regex| is_prometheus || !regex.is_empty()),
            modulus: rule.modulus,
            target_label: rule.target_label.or(rule.operator_target).unwrap_or_default(),
            replacement: rule.replacement,
        })
    }
}

impl<'a> From<&'a Rule> for PrometheusConfig<'a> {
    fn from(rule: &'a Rule) -> Self {
        Self {
            source_labels: rule.source_labels.as_deref(),
            separator: rule.separator.as_deref(),
            regex: rule.regex.as_deref(),
            modulus: rule.modulus,
            target_label: &rule.target_label,
            replacement: rule.replacement.as_deref(),
            action: rule.action,
        }
    }
}
