//! Reads and writes lists of rules in YAML and JSON.

mod read;

use std::fmt;

use serde::Serialize;

pub(crate) use self::read::FIELDS;
use self::read::Reader;
use super::wire::{NotExpressible, PrometheusConfig, RelabelConfig, Spelling};
use super::{Field, Rule};

/// A list of rules that cannot be read or written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{message}; {remedy}", Place(self))]
#[non_exhaustive]
pub struct RuleFileError {
    /// The index of the rule, counted from 0, if known.
    pub rule: Option<usize>,
    /// The key as it is written, if known.
    pub key: Option<String>,
    /// The line of the text, counted from 1, if known.
    pub line: Option<u64>,
    /// The column of the text, counted from 1, if known.
    pub column: Option<u64>,
    /// A description of the problem.
    pub message: String,
    /// An instruction for the user.
    pub remedy: &'static str,
}

struct Place<'a>(&'a RuleFileError);

impl fmt::Display for Place<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let RuleFileError { rule, key, line, column, .. } = self.0;
        let parts = [
            rule.map(|rule| format!("rule {rule}")),
            key.as_ref().map(|key| format!("key {key}")),
            line.map(|line| format!("line {line}")),
            column.map(|column| format!("column {column}")),
        ];
        let parts: Vec<_> = parts.into_iter().flatten().collect();
        if parts.is_empty() { Ok(()) } else { write!(f, "{}: ", parts.join(", ")) }
    }
}

impl RuleFileError {
    /// Creates an error without a place.
    fn new(message: String, remedy: &'static str) -> Self {
        Self { rule: None, key: None, line: None, column: None, message, remedy }
    }
}

impl Rule {
    /// Reads a YAML list of relabel rules.
    ///
    /// The keys can be spelled as in Prometheus (`source_labels`) or as in prometheus-operator
    /// (`sourceLabels`). If the keys fit both spellings, the list is read as Prometheus reads it.
    ///
    /// # Errors
    ///
    /// Returns an error if the text is not a list of rules: for example because of an unknown or
    /// repeated key, keys in both spellings, an unknown action, or a value of the wrong type.
    /// [`Rules::compile`](super::Rules::compile) checks whether Prometheus accepts the rules.
    #[cfg(feature = "yaml")]
    pub fn list_from_yaml(text: &str) -> Result<Vec<Self>, RuleFileError> {
        Reader::new(None).yaml(text)
    }

    /// Reads a YAML list of relabel rules, and accepts only the keys of `spelling`: either
    /// Prometheus' or prometheus-operator's.
    ///
    /// # Errors
    ///
    /// Returns an error if the text is not a list of rules in that spelling.
    #[cfg(feature = "yaml")]
    pub fn list_from_yaml_as(text: &str, spelling: Spelling) -> Result<Vec<Self>, RuleFileError> {
        Reader::new(Some(spelling)).yaml(text)
    }

    /// Reads a list of relabel rules from a part of a parsed file. `spelling` selects the key names
    /// of Prometheus or of prometheus-operator. With `None`, the spelling is detected from the
    /// keys, as in [`Self::list_from_yaml`].
    ///
    /// # Errors
    ///
    /// Returns an error if that part is not a list of rules.
    #[cfg(feature = "files")]
    pub(crate) fn list_from_document(
        list: &hcp_core::input::Document,
        spelling: Option<Spelling>,
    ) -> Result<Vec<Self>, RuleFileError> {
        Reader::new(spelling).document(list)
    }

    /// Reads a JSON list of relabel rules.
    ///
    /// The keys can be spelled as in Prometheus (`source_labels`) or as in prometheus-operator
    /// (`sourceLabels`). If the keys fit both spellings, the list is read as Prometheus reads it.
    ///
    /// # Errors
    ///
    /// Returns an error if the text is not a list of rules: for example because of an unknown or
    /// repeated key, an unknown action, or a value of the wrong type.
    pub fn list_from_json(text: &str) -> Result<Vec<Self>, RuleFileError> {
        Reader::new(None).json(text)
    }

    /// Reads a JSON list of relabel rules, and accepts only the keys of `spelling`: either
    /// Prometheus' or prometheus-operator's.
    ///
    /// # Errors
    ///
    /// Returns an error if the text is not a list of rules in that spelling.
    pub fn list_from_json_as(text: &str, spelling: Spelling) -> Result<Vec<Self>, RuleFileError> {
        Reader::new(Some(spelling)).json(text)
    }

    /// Writes relabel rules as a YAML list, with the keys of Prometheus or of prometheus-operator.
    /// Reading the list with the same `spelling` gives the same rules.
    ///
    /// # Errors
    ///
    /// Returns an error if a rule has an empty regex or an empty list of source labels, which
    /// [`Spelling::Operator`] cannot express.
    #[cfg(feature = "yaml")]
    pub fn list_to_yaml(rules: &[Self], spelling: Spelling) -> Result<String, RuleFileError> {
        let written = hcp_core::yaml::to_string(&Written::new(rules, spelling)?);
        written.map_err(|error| RuleFileError::new(error.to_string(), REPORT))
    }

    /// Writes relabel rules as a JSON list, with the keys of Prometheus or of prometheus-operator.
    /// Reading the list with the same `spelling` gives the same rules.
    ///
    /// # Errors
    ///
    /// Returns an error if a rule has an empty regex or an empty list of source labels, which
    /// [`Spelling::Operator`] cannot express.
    pub fn list_to_json(rules: &[Self], spelling: Spelling) -> Result<String, RuleFileError> {
        let written = serde_json::to_string_pretty(&Written::new(rules, spelling)?);
        written.map_err(|error| RuleFileError::new(error.to_string(), REPORT))
    }
}

const REPORT: &str = "this is a bug, because serializing rules should never fail; please report it";

#[derive(Serialize)]
#[serde(untagged)]
enum Written<'a> {
    Prometheus(Vec<PrometheusConfig<'a>>),
    Operator(Vec<RelabelConfig>),
}

impl<'a> Written<'a> {
    fn new(rules: &'a [Rule], spelling: Spelling) -> Result<Self, RuleFileError> {
        if spelling == Spelling::Prometheus {
            return Ok(Self::Prometheus(rules.iter().map(Into::into).collect()));
        }
        let write = |(index, rule)| {
            RelabelConfig::try_from(rule).map_err(|error: NotExpressible| RuleFileError {
                rule: Some(index),
                key: Some(key(error.field, spelling).to_owned()),
                ..RuleFileError::new(
                    "an empty value counts as missing in prometheus-operator".to_owned(),
                    error.remedy,
                )
            })
        };
        let list = rules.iter().enumerate().map(write).collect::<Result<_, _>>()?;
        Ok(Self::Operator(list))
    }
}

/// Returns the key of a field in this spelling.
pub(crate) const fn key(field: Field, spelling: Spelling) -> &'static str {
    match (field, spelling) {
        (Field::SourceLabels, Spelling::Prometheus) => "source_labels",
        (Field::SourceLabels, Spelling::Operator) => "sourceLabels",
        (Field::TargetLabel, Spelling::Prometheus) => "target_label",
        (Field::TargetLabel, Spelling::Operator) => "targetLabel",
        (Field::Separator, _) => "separator",
        (Field::Regex, _) => "regex",
        (Field::Modulus, _) => "modulus",
        (Field::Replacement, _) => "replacement",
        (Field::Action, _) => "action",
    }
}
