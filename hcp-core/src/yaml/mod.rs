//! Writes YAML from which Kubernetes reads back exactly what was written. To read YAML, use [`input`](crate::input).

mod emitter;
mod text;

use serde::Serialize;

/// A value that JSON cannot express, such as a map with lists as keys.
#[derive(Debug, thiserror::Error)]
#[error("the value cannot be written as YAML")]
pub struct YamlError(#[source] serde_json::Error);

/// Writes one document in the layout of `kubectl`, without `---`.
///
/// Fields keep their order. Long lines are not folded, so that `grep` finds them. Control characters are escaped.
///
/// # Errors
///
/// Returns an error if the value cannot be written as JSON.
///
/// ```
/// let value = serde_json::json!({ "args": ["on", "a b"], "script": "one\ntwo\n" });
/// assert_eq!(hcp_core::yaml::to_string(&value)?, "args:\n- \"on\"\n- a b\nscript: |\n  one\n  two\n");
/// # Ok::<(), hcp_core::yaml::YamlError>(())
/// ```
pub fn to_string<T: Serialize + ?Sized>(value: &T) -> Result<String, YamlError> {
    let mut emitter = emitter::Emitter::default();
    let mut serializer = serde_json::Serializer::with_formatter(std::io::sink(), &mut emitter);
    value.serialize(&mut serializer).map_err(YamlError)?;
    Ok(emitter.finish())
}
