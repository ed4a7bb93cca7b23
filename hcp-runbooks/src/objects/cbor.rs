//! Decodes custom resources that an API server has stored as CBOR.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use ciborium::Value as Cbor;
use serde_json::Value;

use super::error::Unreadable;

/// The tag "self-described CBOR", with which Kubernetes begins each object.
pub(super) const MAGIC: &[u8] = b"\xd9\xd9\xf7";
/// The tag of bytes that JSON has in base64. Kubernetes writes its strings as bytes without a tag.
const BASE64: u64 = 22;

pub(super) fn decode(value: &[u8]) -> Result<Value, Unreadable> {
    // The parser's own error can repeat a value.
    let broken = || {
        Unreadable::malformed(
            "the CBOR is truncated or malformed, or has a value \
        that cannot be converted to JSON",
        )
    };
    let mut rest = value;
    let parsed = ciborium::from_reader(&mut rest).ok().filter(|_| rest.is_empty());
    parsed.and_then(to_json).ok_or_else(broken)
}

fn to_json(value: Cbor) -> Option<Value> {
    Some(match value {
        Cbor::Null => Value::Null,
        Cbor::Bool(flag) => flag.into(),
        Cbor::Integer(number) => i64::try_from(number).ok()?.into(),
        Cbor::Float(number) => serde_json::Number::from_f64(number)?.into(),
        Cbor::Text(text) => text.into(),
        Cbor::Bytes(text) => String::from_utf8_lossy(&text).into(),
        Cbor::Tag(BASE64, bytes) => BASE64_STANDARD.encode(bytes.as_bytes()?).into(),
        Cbor::Tag(_, inner) => to_json(*inner)?,
        Cbor::Array(items) => Value::Array(items.into_iter().map(to_json).collect::<Option<_>>()?),
        Cbor::Map(fields) => {
            let field =
                |(name, value)| Some((to_json(name)?.as_str()?.to_owned(), to_json(value)?));
            Value::Object(fields.into_iter().map(field).collect::<Option<_>>()?)
        }
        _ => return None,
    })
}
