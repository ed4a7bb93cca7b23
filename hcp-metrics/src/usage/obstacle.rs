//! [`Obstacle`]: the ways in which reading a query can fail.

use hcp_core::Printable;
use serde::Serialize;

/// The reason why a query is not understood.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[serde(rename_all = "kebab-case", tag = "kind", content = "message")]
#[non_exhaustive]
pub enum Obstacle {
    /// The parser rejects the query with this message.
    #[error("{}", Printable::new(.0))]
    Syntax(String),
    /// The query is too long or too deep for the parser.
    #[error(
        "the query has too many operators and brackets for this check to analyze, although it \
        may be valid PromQL"
    )]
    TooComplex,
    /// A variable of the dashboard stands for a metric name or an expression.
    #[error("a variable chooses the metric")]
    VariableMetric,
    /// The file does not have the query, as for a library panel.
    #[error(
        "the text of the query is not in the file, for example because expr is missing, or \
        because the query is in a Grafana library panel whose file was not given"
    )]
    Missing,
}
