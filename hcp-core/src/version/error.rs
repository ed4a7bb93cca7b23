//! The error of a version that cannot be read.

/// A text that is not a version of OpenShift.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("version {text:?}: {cause}; write a version as 4.15.3 or 4.16.0-rc.2")]
#[non_exhaustive]
pub struct VersionError {
    /// The text.
    pub text: String,
    /// A description of the problem.
    pub cause: String,
}
