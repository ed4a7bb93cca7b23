//! The settings of the validation.

use crate::finding::Severity;
use crate::path::JsonPath;

/// The settings of [`validate`](super::validate).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Policy {
    /// The place of the configuration in its object, by default `spec.configuration.oauth`.
    pub at: JsonPath,
    /// The severity of unknown fields, by default a warning.
    pub unknown_fields: Severity,
    /// The severity of LDAP without TLS, by default a warning.
    pub insecure_ldap: Severity,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            at: JsonPath::fields("spec.configuration.oauth"),
            unknown_fields: Severity::Warning,
            insecure_ldap: Severity::Warning,
        }
    }
}

impl Policy {
    /// Sets the place of the configuration. Default: `spec.configuration.oauth`.
    #[must_use]
    pub fn with_at(mut self, at: JsonPath) -> Self {
        self.at = at;
        self
    }
}
