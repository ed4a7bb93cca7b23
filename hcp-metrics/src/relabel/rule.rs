//! A rule as it was written, before it is validated.

use super::Action;

/// A relabel rule as an operator wrote it. `None` stands for a field that was left out, which is not the same as an empty field.
///
/// serde reads and writes it as a [`RelabelConfig`](super::RelabelConfig), for custom resources. It also reads Prometheus' spelling.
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
    /// Creates a rule with this action and without any other field.
    #[must_use]
    pub fn new(action: Action) -> Self {
        Self { action, ..Self::default() }
    }

    /// Creates a rule that drops every series whose name matches.
    #[must_use]
    pub fn drop_names(regex: impl Into<String>) -> Self {
        Self::new(Action::Drop).with_source_labels(["__name__"]).with_regex(regex)
    }

    /// Creates a rule that drops every series whose name does not match.
    #[must_use]
    pub fn keep_names(regex: impl Into<String>) -> Self {
        Self::new(Action::Keep).with_source_labels(["__name__"]).with_regex(regex)
    }

    /// Sets [`Self::source_labels`].
    #[must_use]
    pub fn with_source_labels<N: Into<String>>(
        mut self,
        names: impl IntoIterator<Item = N>,
    ) -> Self {
        self.source_labels = Some(names.into_iter().map(Into::into).collect());
        self
    }

    /// Sets [`Self::separator`].
    #[must_use]
    pub fn with_separator(mut self, separator: impl Into<String>) -> Self {
        self.separator = Some(separator.into());
        self
    }

    /// Sets [`Self::regex`].
    #[must_use]
    pub fn with_regex(mut self, regex: impl Into<String>) -> Self {
        self.regex = Some(regex.into());
        self
    }

    /// Sets [`Self::modulus`].
    #[must_use]
    pub const fn with_modulus(mut self, modulus: u64) -> Self {
        self.modulus = modulus;
        self
    }

    /// Sets [`Self::target_label`].
    #[must_use]
    pub fn with_target_label(mut self, name: impl Into<String>) -> Self {
        self.target_label = name.into();
        self
    }

    /// Sets [`Self::replacement`].
    #[must_use]
    pub fn with_replacement(mut self, template: impl Into<String>) -> Self {
        self.replacement = Some(template.into());
        self
    }
}
