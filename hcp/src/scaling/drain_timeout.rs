//! The `nodeDrainTimeout` for the way to zero, and the record of the pool's own one.

use std::str::FromStr;

use hcp_core::api::NodePool;
use hcp_core::{GoDuration, GoDurationError};
use kube::ResourceExt as _;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::error::{ANNOTATION, ScaleError};

const FORMAT: u32 = 1;
/// Cluster API counts whole seconds, and takes 0 for "no limit".
const MIN_NANOSECONDS: i64 = 1_000_000_000;

/// The time after which a node is deleted although pods are left on it, such as `5m`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DrainTimeout(GoDuration);

/// A text that is no [`DrainTimeout`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DrainTimeoutError {
    /// The text is not a duration.
    #[error(transparent)]
    Syntax(#[from] GoDurationError),
    /// The duration is below one second.
    #[error("Cluster API treats a timeout below one second as no limit; write 1s or more")]
    NoLimit,
}

#[derive(Serialize, Deserialize)]
struct Record {
    format: u32,
    /// The pool's own timeout.
    before: Option<GoDuration>,
    /// The timeout that was written. If the pool has another one, somebody has chosen that since.
    during: GoDuration,
}

impl DrainTimeout {
    /// Adds to a merge patch, unless the pool has this timeout already.
    pub(super) fn set(&self, pool: &NodePool, patch: &mut Value) -> Result<(), ScaleError> {
        let before = original(pool)?;
        if pool.spec.node_drain_timeout.as_ref() != Some(&self.0) {
            let record = Record { format: FORMAT, before, during: self.0.clone() };
            patch["metadata"]["annotations"][ANNOTATION] = json!(record).to_string().into();
            patch["spec"]["nodeDrainTimeout"] = json!(self.0);
        }
        Ok(())
    }
}

/// Adds the pool's own timeout to a merge patch, if one is recorded.
pub(super) fn restore(pool: &NodePool, patch: &mut Value) -> Result<(), ScaleError> {
    if pool.annotations().contains_key(ANNOTATION) {
        patch["spec"]["nodeDrainTimeout"] = json!(original(pool)?);
        patch["metadata"]["annotations"][ANNOTATION] = Value::Null;
    }
    Ok(())
}

/// Returns `true` if a drain with this timeout ends.
pub(super) fn is_limit(timeout: Option<&GoDuration>) -> bool {
    timeout.is_some_and(|timeout| timeout.nanoseconds() >= MIN_NANOSECONDS)
}

/// Returns the timeout that the owner of the pool has chosen last.
fn original(pool: &NodePool) -> Result<Option<GoDuration>, ScaleError> {
    let present = pool.spec.node_drain_timeout.clone();
    let Some(text) = pool.annotations().get(ANNOTATION) else { return Ok(present) };
    let record = serde_json::from_str::<Record>(text).ok().filter(|record| record.format == FORMAT);
    let record = record.ok_or_else(|| ScaleError::DrainTimeout { pool: id_of(pool) })?;
    Ok(if present == Some(record.during) { record.before } else { present })
}

fn id_of(pool: &NodePool) -> String {
    format!("{}/{}", pool.namespace().unwrap_or_default(), pool.name_any())
}

impl FromStr for DrainTimeout {
    type Err = DrainTimeoutError;

    fn from_str(text: &str) -> Result<Self, DrainTimeoutError> {
        let timeout = text.parse()?;
        if is_limit(Some(&timeout)) { Ok(Self(timeout)) } else { Err(DrainTimeoutError::NoLimit) }
    }
}
