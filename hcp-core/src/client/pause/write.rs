//! Changes objects, and repeats this after conflicts and lost connections.

use ::kube::Error;
use ::kube::api::{Api, DynamicObject, Patch, PatchParams};
use serde_json::Value;

use super::error::PauseError;
use super::resources::{get, to_json};
use crate::client::retry::{ATTEMPTS, back_off};
use crate::kube_error::is_retryable;
use crate::pause::Pausable;

/// A merge patch.
#[derive(Clone, Debug)]
pub(super) struct Change {
    patch: Value,
    /// The patch for an API server that finds the first one invalid.
    fallback: Option<Value>,
}

/// Applies the changes that `decide` returns.
#[derive(Debug)]
pub(super) struct Writer<D> {
    decide: D,
    /// The changed objects, in order.
    pub(super) written: Vec<String>,
}

impl Change {
    pub(super) const fn new(patch: Value) -> Self {
        Self { patch, fallback: None }
    }

    /// Sets the fallback.
    pub(super) fn or(mut self, fallback: Option<Value>) -> Self {
        self.fallback = fallback;
        self
    }
}

impl<D: FnMut(&Pausable) -> Result<Option<Change>, PauseError>> Writer<D> {
    pub(super) const fn new(decide: D) -> Self {
        Self { decide, written: Vec::new() }
    }

    /// Changes an object like [`Self::write`]. Ignores an object that does not exist any more.
    pub(super) async fn write_if_exists(
        &mut self,
        api: &Api<DynamicObject>,
        object: &Pausable,
    ) -> Result<(), PauseError> {
        self.write(api, object).await.map(drop)
    }

    /// Changes an object until `decide` returns nothing. Returns `None` if the object does not exist any more.
    ///
    /// After a conflict or a lost connection, the object is read again, because the change may have arrived. A `kube::Client` repeats some
    /// requests by itself, and can then report a conflict with its own change.
    pub(super) async fn write(
        &mut self,
        api: &Api<DynamicObject>,
        first: &Pausable,
    ) -> Result<Option<Pausable>, PauseError> {
        let described = first.describe();
        let perhaps = || format!("{} (perhaps)", first.describe());
        let mut object = first.clone();
        for attempt in 0..ATTEMPTS {
            let Some(change) = (self.decide)(&object)? else {
                if attempt > 0 {
                    self.written.push(described);
                }
                return Ok(Some(object));
            };
            match apply(api, &object.name, &change).await {
                Ok(written) => {
                    tracing::info!(object = described, "made this change");
                    self.written.push(described);
                    return Ok(Some(identified(first, &to_json(&written, "read the answer")?)?));
                }
                Err(Error::Api(status)) if status.is_conflict() => {}
                Err(error) if is_retryable(&error) && attempt + 1 < ATTEMPTS => {
                    back_off(attempt, &error).await;
                }
                Err(Error::Api(status)) if status.is_not_found() => return Ok(None),
                Err(cause) => {
                    // Without an answer, the change may have arrived.
                    if !matches!(&cause, Error::Api(status) if status.code != 504) {
                        self.written.push(perhaps());
                    }
                    return Err(PauseError::api(format!("write {described}"), cause));
                }
            }
            let found = read_again(api, first).await;
            if matches!(found, Err(PauseError::Api { .. })) {
                self.written.push(perhaps());
            }
            match found? {
                Some(found) => object = found,
                None => return Ok(None),
            }
        }
        Err(PauseError::Contended { object: described, attempts: ATTEMPTS })
    }
}

async fn read_again(
    api: &Api<DynamicObject>,
    first: &Pausable,
) -> Result<Option<Pausable>, PauseError> {
    let found = get(api, &first.name, &first.describe()).await?;
    found.map(|object| identified(first, &object)).transpose()
}

/// Returns an error if the UID has changed.
fn identified(first: &Pausable, object: &Value) -> Result<Pausable, PauseError> {
    let found = Pausable::from_json(first.kind, object)?;
    if found.uid == first.uid {
        return Ok(found);
    }
    Err(PauseError::Replaced {
        object: first.describe(),
        expected: first.uid.clone(),
        found: found.uid,
    })
}

async fn apply(
    api: &Api<DynamicObject>,
    name: &str,
    change: &Change,
) -> Result<DynamicObject, Error> {
    let params =
        PatchParams { field_manager: Some("hcp-core".to_owned()), ..PatchParams::default() };
    match (api.patch(name, &params, &Patch::Merge(&change.patch)).await, &change.fallback) {
        (Err(Error::Api(status)), Some(fallback)) if status.is_invalid() => {
            api.patch(name, &params, &Patch::Merge(fallback)).await
        }
        (result, _) => result,
    }
}
