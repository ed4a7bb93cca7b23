//! The JSON of a logbook, which replicas of several versions share.
//!
//! A newer version may add fields, and an older one keeps them. If an older version would misread the logbook, the newer one writes a
//! higher `format`. A logbook without this field has format 1.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

const FORMAT: u64 = 1;

/// Parses stored JSON. `place` names it in errors.
pub(crate) fn decode<T: DeserializeOwned>(json: &[u8], place: &str) -> Result<T, String> {
    let damaged = |error| {
        format!(
            "{place} is damaged ({error}); remove only this annotation or file; the repair \
             history is then lost, and the wait before a failed member is repaired starts again"
        )
    };
    let stored: Value = serde_json::from_slice(json).map_err(damaged)?;
    if let Some(format) = stored["format"].as_u64().filter(|format| *format > FORMAT) {
        return Err(format!(
            "{place} has format {format}, and this version knows format {FORMAT}; update this program"
        ));
    }
    serde_json::from_value(stored).map_err(damaged)
}

/// Returns the JSON of `new`, with the fields of the `stored` JSON that this version does not know.
pub(crate) fn encode<T: Serialize + DeserializeOwned>(
    new: &T,
    stored: &[u8],
) -> serde_json::Result<Value> {
    let stored: Value = serde_json::from_slice(stored)?;
    let understood = serde_json::to_value(T::deserialize(&stored)?)?;
    let mut new = serde_json::to_value(new)?;
    keep_unknown(&stored, &understood, &mut new);
    Ok(new)
}

/// Copies the fields that a round trip has lost. They go away with the object that has them.
fn keep_unknown(stored: &Value, understood: &Value, new: &mut Value) {
    let (Value::Object(stored), Value::Object(new)) = (stored, new) else { return };
    for (key, value) in stored {
        match (understood.get(key), new.get_mut(key)) {
            (Some(understood), Some(new)) => keep_unknown(value, understood, new),
            // The `cluster_id` of an earlier `History` is not lost, but has moved to `high_water`.
            (None, None) if key != "cluster_id" => drop(new.insert(key.clone(), value.clone())),
            _ => {}
        }
    }
}
