//! Errors in an exposition in protobuf.

use crate::exposition::ErrorKind;

/// An error of a [`ProtobufFilter`](super::ProtobufFilter). The message quotes no label.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("byte {offset}: {kind}")]
#[non_exhaustive]
pub struct ProtobufError {
    /// The first byte of the family or metric that has the error, counted from 0.
    pub offset: u64,
    /// The kind of error.
    pub kind: ProtobufErrorKind,
}

/// The kinds of [`ProtobufError`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ProtobufErrorKind {
    /// Bytes that are not a `MetricFamily`.
    #[error(
        "the bytes are not a MetricFamily; fix the target, or check that its Content-Type names the right format"
    )]
    Malformed,
    /// A body that ends within a family.
    #[error("the body ends within a family; scrape again")]
    Truncated,
    /// A family whose name is missing, or whose name or type follows a metric.
    #[error(
        "a family must have its name and type before its metrics; fix the target, or scrape it as text"
    )]
    LateHeader,
    /// A metric that is longer than `max_line_bytes`. Its name and labels count once for each bucket.
    #[error("a metric is longer than the limit; raise max_line_bytes if such metrics are expected")]
    MetricTooLong,
    /// A family whose kept part is longer than `max_family_bytes`.
    #[error("a family is longer than the limit; drop more of it, or raise max_family_bytes")]
    FamilyTooLong,
    /// A name, a label or a type that is also invalid in text.
    #[error("{}; fix the target or the rules", .0.rule())]
    Invalid(ErrorKind),
    /// The rules separate series that protobuf writes as one metric.
    #[deprecated(
        since = "0.1.3",
        note = "never returned: the filter writes such series as separate metrics"
    )]
    #[error(
        "protobuf cannot express what the rules make of {family:?}; treat _count, _sum, le=\"+Inf\" and the native histogram alike, or use text"
    )]
    NeedsText {
        /// The name of the family, cut off after 200 characters.
        family: String,
    },
}
