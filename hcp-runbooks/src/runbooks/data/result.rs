//! [`RunResult`]: the end of a run.

use serde::{Deserialize, Serialize};

use super::recovered::Recovered;

/// The end of a restore, a move or a recovery.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct RunResult {
    /// `true` if the run was taken back.
    pub is_undone: bool,
    /// The id of the backup that the run has used, if it is known.
    pub backup: Option<String>,
    /// The report of a recovery. It says what is left for a person to do.
    pub recovered: Option<Recovered>,
    /// The longest time from a stop of the API until it was ready again, in seconds; in a move,
    /// until a node reached it. `None` for a recovery, and if the run has not stopped the API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outage_seconds: Option<u64>,
    /// Sentences that a person must read: the work that the run has left, the reason why a move has gone back, or the cause of a longer outage.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}
