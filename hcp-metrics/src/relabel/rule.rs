//! A rule as it was written, before it is validated.

use super::Action;

/// One Prometheus relabel rule, as in `metric_relabel_configs`. The rule is not validated until
/// [`Rules::compile`](super::Rules::compile) is called.
///
/// ```
/// use hcp_metrics::relabel::{Action, Rule, Rules};
///
/// let rule = Rule::new(Action::Drop).with_source_labels(["job"]).with_regex("test-.*");
/// let rules = Rules::compile(&[rule])?;
/// assert!(rules.keep(&[("__name__", "up"), ("job", "etcd")].as_slice().into()));
/// assert!(!rules.keep(&[("__name__", "up"), ("job", "test-1")].as_slice().into()));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Defaults
///
/// As in Prometheus, the action is `replace`, the separator is `;`, the regex is `(.*)`, and the
/// replacement is `$1`. A field that is `None` was omitted, which is not the same as an empty
/// field.
///
/// # Formats
///
/// serde reads and writes a rule as a [`RelabelConfig`](super::RelabelConfig), with keys such as
/// `sourceLabels`, for custom resources. serde also reads Prometheus' keys, such as
/// `source_labels`.
///
/// Source: Prometheus, `relabel_config`; prometheus-operator, `RelabelConfig`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rule {
    /// The action.
    pub action: Action,
    /// The labels whose values are joined with the separator.
    pub source_labels: Option<Vec<String>>,
    /// The text between two source values. Default: `;`.
    pub separator: Option<String>,
    /// The regular expression that the joined values must match from end to end, in Go's syntax (RE2). Default: `(.*)`.
    pub regex: Option<String>,
    /// The number of shards for [`Action::HashMod`]. 0 stands for a field that was left out.
    pub modulus: u64,
    /// The label to set or to compare with. An empty name stands for a field that was left out.
    pub target_label: String,
    /// The new value of the target label: a template with `$1` and `${name}`. Default: `$1`.
    pub replacement: Option<String>,
}

impl Rule {
    /// Creates a rule with the given action. All other fields have their defaults.
    #[must_use]
    pub fn new(action: Action) -> Self {
        Self { action, ..Self::default() }
    }

    /// Creates a rule that drops every series whose whole metric name matches `regex`.
    #[must_use]
    pub fn drop_names(regex: impl Into<String>) -> Self {
        Self::new(Action::Drop).with_source_labels(["__name__"]).with_regex(regex)
    }

    /// Creates a rule that keeps only the series whose whole metric name matches `regex`.
    #[must_use]
    pub fn keep_names(regex: impl Into<String>) -> Self {
        Self::new(Action::Keep).with_source_labels(["__name__"]).with_regex(regex)
    }

    /// Sets the labels whose values the rule joins and reads. By default, the rule reads no label.
    #[must_use]
    pub fn with_source_labels<N: Into<String>>(
        mut self,
        names: impl IntoIterator<Item = N>,
    ) -> Self {
        self.source_labels = Some(names.into_iter().map(Into::into).collect());
        self
    }

    /// Sets the text between the joined values of the source labels. The default is `;`.
    #[must_use]
    pub fn with_separator(mut self, separator: impl Into<String>) -> Self {
        self.separator = Some(separator.into());
        self
    }

    /// Sets the regular expression, in Go's syntax (RE2). The expression must match the whole text.
    /// The default is `(.*)`.
    #[must_use]
    pub fn with_regex(mut self, regex: impl Into<String>) -> Self {
        self.regex = Some(regex.into());
        self
    }

    /// Sets the number of shards for [`Action::HashMod`], which has no default.
    #[must_use]
    pub const fn with_modulus(mut self, modulus: u64) -> Self {
        self.modulus = modulus;
        self
    }

    /// Sets the label that the rule writes, or with which the rule compares the source labels.
    #[must_use]
    pub fn with_target_label(mut self, name: impl Into<String>) -> Self {
        self.target_label = name.into();
        self
    }

    /// Sets the template for the value that the rule writes. `$1` and `${name}` insert the groups
    /// that the regex has captured. The default is `$1`.
    #[must_use]
    pub fn with_replacement(mut self, template: impl Into<String>) -> Self {
        self.replacement = Some(template.into());
        self
    }
}
