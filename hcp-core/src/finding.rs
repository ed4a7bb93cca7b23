//! Findings: what a check found, where, and what to do about it.

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize, Serializer};

use crate::path::JsonPath;
use crate::printable::Printable;
use crate::redact;

/// The severity of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Severity {
    /// For information only.
    Notice,
    /// A risk, or a probable mistake. The check still passes.
    Warning,
    /// The check fails.
    Refusal,
}

impl Severity {
    /// Returns the severity in lower case.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Notice => "notice",
            Self::Warning => "warning",
            Self::Refusal => "refusal",
        }
    }
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The kind of problem that a check has found, such as a violated version skew limit, together with
/// the values that caused the problem.
///
/// Each concern has one enumeration of rules. Write such an enumeration with [`rules!`](crate::rules). `Display` describes the problem in lower
/// case, without the place.
pub trait Rule: fmt::Debug + fmt::Display {
    /// A stable name in kebab case, for dashboards and for exceptions: `minor-skip`.
    fn id(&self) -> &'static str;

    /// An instruction for the user: `upgrade to 4.16 first`.
    fn remedy(&self) -> Cow<'static, str>;
}

/// One problem that a check found.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding<R> {
    /// The severity.
    pub severity: Severity,
    /// Kind, namespace and name of the object, as in `NodePool clusters/workers`. Empty if the check looks at a single object.
    pub object: String,
    /// The place in the object.
    pub path: JsonPath,
    /// The broken rule.
    pub rule: R,
}

/// The result of a check: a list of [`Finding`]s. `Display` prints one line for each finding, with
/// the problem and its remedy.
///
/// ```
/// use hcp_core::Severity;
/// use hcp_core::version::check_skew;
///
/// let report = check_skew("v1.31.2", "v1.28.9"); // the nodes are at the limit
/// assert!(report.is_allowed());
/// assert_eq!(report.worst(), Some(Severity::Notice));
/// assert_eq!(report.findings[0].row().rule, "skew-at-limit");
/// ```
///
/// # Defaults
///
/// Only a refusal fails a check; warnings and notices do not. `Report::default()` has no findings,
/// and so is allowed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[must_use]
pub struct Report<R> {
    /// The findings, in the order of the checks.
    pub findings: Vec<Finding<R>>,
}

/// A finding without its type, for tables and for JSON. Control characters in the texts are escaped,
/// and the credentials of URLs are hidden.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct FindingRow {
    /// The severity.
    pub severity: Severity,
    /// [`Rule::id`].
    pub rule: &'static str,
    /// [`Finding::object`].
    #[serde(skip_serializing_if = "String::is_empty")]
    pub object: String,
    /// The place in the object.
    pub path: JsonPath,
    /// A description of the problem.
    pub message: String,
    /// [`Rule::remedy`].
    pub remedy: Cow<'static, str>,
}

impl<R> Finding<R> {
    /// Creates a finding.
    pub const fn new(severity: Severity, path: JsonPath, rule: R) -> Self {
        Self { severity, object: String::new(), path, rule }
    }

    /// Creates a finding that makes the check fail.
    pub const fn refusal(path: JsonPath, rule: R) -> Self {
        Self::new(Severity::Refusal, path, rule)
    }

    /// Creates a warning.
    pub const fn warning(path: JsonPath, rule: R) -> Self {
        Self::new(Severity::Warning, path, rule)
    }

    /// Creates a notice.
    pub const fn notice(path: JsonPath, rule: R) -> Self {
        Self::new(Severity::Notice, path, rule)
    }

    /// Names the object that the finding is about.
    #[must_use]
    pub fn of(mut self, object: impl Into<String>) -> Self {
        self.object = object.into();
        self
    }
}

impl<R> Report<R> {
    /// Returns `true` if the check has passed: no finding has the severity
    /// [`Refusal`](Severity::Refusal). The report can still have warnings and notices.
    #[must_use]
    pub fn is_allowed(&self) -> bool {
        self.worst() < Some(Severity::Refusal)
    }

    /// Returns the highest severity among the findings, or `None` if the report has no findings.
    #[must_use]
    pub fn worst(&self) -> Option<Severity> {
        self.findings.iter().map(|finding| finding.severity).max()
    }
}

impl<R> Default for Report<R> {
    fn default() -> Self {
        Self { findings: Vec::new() }
    }
}

impl<R> From<Vec<Finding<R>>> for Report<R> {
    fn from(findings: Vec<Finding<R>>) -> Self {
        Self { findings }
    }
}

impl<R: Rule> Finding<R> {
    /// Returns the finding without its type.
    #[must_use]
    pub fn row(&self) -> FindingRow {
        FindingRow {
            severity: self.severity,
            rule: self.rule.id(),
            object: Printable(&self.object).to_string(),
            path: self.path.clone(),
            message: Printable(&redact::urls(&self.rule.to_string())).to_string(),
            remedy: Printable(&redact::urls(&self.rule.remedy())).to_string().into(),
        }
    }
}

impl<R: Rule> fmt::Display for Finding<R> {
    /// Writes `refusal minor-skip: spec.release.image: the problem; the remedy`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.row().fmt(f)
    }
}

impl<R: Rule> fmt::Display for Report<R> {
    /// Writes one line for each finding.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.findings.iter().try_for_each(|finding| writeln!(f, "{finding}"))
    }
}

impl<R: Rule> Serialize for Finding<R> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.row().serialize(serializer)
    }
}

impl<R: Rule> Serialize for Report<R> {
    /// Writes the list of findings.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.findings.serialize(serializer)
    }
}

impl fmt::Display for FindingRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}: ", self.severity, self.rule)?;
        if !self.object.is_empty() {
            write!(f, "{}: ", self.object)?;
        }
        if !self.path.steps().is_empty() {
            write!(f, "{}: ", self.path)?;
        }
        write!(f, "{}; {}", self.message, self.remedy)
    }
}

/// Defines an enumeration of rules. Each variant has an id, a description of the problem, and a remedy.
///
/// The two texts are format strings that can use the fields of the variant. Fields therefore need `Display`, or `Debug` for `{field:?}`.
///
/// ```
/// use hcp_core::Rule;
///
/// hcp_core::rules! {
///     /// Problems of a pod.
///     pub enum PodRule {
///         /// The pod has no container.
///         NoContainer = "no-container", "the pod has no container", "add one";
///         /// A container name is used twice.
///         DuplicateName {
///             /// The name.
///             name: String,
///         } = "duplicate-name", "two containers are named {name:?}", "rename one of them";
///     }
/// }
///
/// let rule = PodRule::DuplicateName { name: "proxy".to_owned() };
/// assert_eq!((rule.id(), rule.to_string()), ("duplicate-name", "two containers are named \"proxy\"".to_owned()));
/// ```
#[macro_export]
macro_rules! rules {
    (
        $(#[$outer:meta])*
        pub enum $name:ident {
            $(
                $(#[$inner:meta])*
                $variant:ident $({ $( $(#[$about:meta])* $field:ident: $type:ty, )+ })?
                    = $id:literal, $message:literal, $remedy:literal;
            )+
        }
    ) => {
        $(#[$outer])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum $name {
            $(
                $(#[$inner])*
                $variant $({ $( $(#[$about])* $field: $type, )+ })?,
            )+
        }

        impl $name {
            /// The ids of all rules, in the order of the variants.
            pub const IDS: &'static [&'static str] = &[$($id),+];
        }

        impl ::std::fmt::Display for $name {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                match self {
                    $( Self::$variant $({ $($field),+ })? => {
                        $( $( let _ = $field; )+ )?
                        ::std::write!(f, $message)
                    } )+
                }
            }
        }

        impl $crate::Rule for $name {
            fn id(&self) -> &'static str {
                match self {
                    $( Self::$variant { .. } => $id, )+
                }
            }

            fn remedy(&self) -> ::std::borrow::Cow<'static, str> {
                match self {
                    $( Self::$variant $({ $($field),+ })? => {
                        $( $( let _ = $field; )+ )?
                        ::std::borrow::Cow::Owned(::std::format!($remedy))
                    } )+
                }
            }
        }
    };
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::{PlatformRule, PlatformType};

    fn rule() -> PlatformRule {
        PlatformRule::ScaleFromZero { platform: PlatformType::KubeVirt }
    }

    #[test]
    fn a_finding_names_severity_rule_object_place_problem_and_remedy() {
        let finding = Finding::refusal(JsonPath::fields("spec.autoScaling.min"), rule());
        assert_eq!(
            finding.to_string(),
            "refusal platform-scale-from-zero: spec.autoScaling.min: \
             a node pool on KubeVirt cannot scale up from 0 nodes; use a minimum of 1 or more"
        );
        let json = serde_json::to_value(finding.of("NodePool clusters/workers")).unwrap();
        assert_eq!(json["rule"], "platform-scale-from-zero");
        assert_eq!(json["object"], "NodePool clusters/workers");
    }

    #[test]
    fn a_text_from_an_object_stays_on_its_line() {
        assert_eq!(Printable("<a>&\0").to_xml(), r"&lt;a&gt;&amp;\u{0}");
        let forged = Printable("a\n\u{1b}[32mb: allowed\u{202e}\té");
        assert_eq!(forged.to_string(), r"a\n\u{1b}[32mb: allowed\u{202e}\té");
    }

    #[test]
    fn only_a_refusal_makes_a_check_fail() {
        let mut report = Report::default();
        assert!(report.is_allowed() && report.worst().is_none());
        report.findings.push(Finding::warning(JsonPath::root(), rule()));
        assert!(report.is_allowed());
        report.findings.push(Finding::refusal(JsonPath::root(), rule()));
        report.findings.push(Finding::notice(JsonPath::root(), rule()));
        assert!(!report.is_allowed());
    }
}
