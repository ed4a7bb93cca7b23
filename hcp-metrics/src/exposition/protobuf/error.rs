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
        "in protobuf, a metric family must have its name and type before its metrics; fix the \
         target, or make Prometheus ask for text: set the job's scrape_protocols to a list \
         without PrometheusProto"
    )]
    LateHeader,
    /// A metric that is longer than `max_line_bytes`. Its name and labels count once for each bucket.
    #[error(
        "one metric is larger than the limit, which is 1 MiB by default; if such metrics are \
        expected, raise max_line_bytes in the library's FilterOptions"
    )]
    MetricTooLong,
    /// A family whose kept part is longer than `max_family_bytes`.
    #[error(
        "the kept series of one metric family are larger than the limit, which is 64 MiB by \
        default; drop more of these series with rules, or raise max_family_bytes in the library's \
        FilterOptions"
    )]
    FamilyTooLong,
    /// A name, a label or a type that is also invalid in text.
    #[error("{}; fix the target or the rules", .0.rule())]
    Invalid(ErrorKind),
}
