//! Turns an object in Kubernetes' protobuf into the JSON that an API server returns.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use hcp_core::JsonPath;
use hcp_core::jiff::SignedDuration;
use hcp_core::jiff::civil::date;
use prost_reflect::prost::bytes::Bytes;
use prost_reflect::{DynamicMessage, Value as Stored};
use serde_json::{Map, Value};

use super::error::Unreadable;
use super::note::UnknownField;
use super::schema::{Field, Rule, SCHEMA, Shape};

/// The first bytes of an object in protobuf.
pub(super) const MAGIC: &[u8] = b"k8s\0";

/// A place in an object. Its [`JsonPath`] is rarely needed, so it is only built on demand.
type Place<'a> = &'a dyn Fn() -> JsonPath;

#[derive(Default)]
struct Converter {
    unknown: Vec<UnknownField>,
}

/// Decodes the bytes after [`MAGIC`].
pub(super) fn decode(bytes: &[u8]) -> Result<(Value, Vec<UnknownField>), Unreadable> {
    let envelope = parse("runtime.Unknown", Bytes::copy_from_slice(bytes))?;
    let header = envelope.get_field_by_number(1);
    let header = header.as_deref().and_then(Stored::as_message);
    let [api_version, kind] = [1, 2]
        .map(|number| header.map(|header| text(&bytes_of(header, number))).unwrap_or_default());
    if kind.is_empty() || !envelope.has_field_by_number(2) {
        return Err(Unreadable::malformed("the kind or the content is missing"));
    }
    let Some(name) = SCHEMA.message_of(&api_version, &kind) else {
        return Err(Unreadable::UnknownKind { api_version, kind });
    };
    let mut converter = Converter::default();
    let mut content =
        converter.message(name, &parse(name, bytes_of(&envelope, 2))?, &JsonPath::root)?;
    content["apiVersion"] = api_version.into();
    content["kind"] = kind.into();
    Ok((content, converter.unknown))
}

fn parse(message: &str, bytes: Bytes) -> Result<DynamicMessage, Unreadable> {
    let missing = || Unreadable::malformed(format!("the schema lacks {message}"));
    DynamicMessage::decode(SCHEMA.descriptor(message).ok_or_else(missing)?, bytes)
        .map_err(Unreadable::malformed)
}

impl Converter {
    fn message(
        &mut self,
        name: &str,
        message: &DynamicMessage,
        place: Place<'_>,
    ) -> Result<Value, Unreadable> {
        for field in message.unknown_fields() {
            let mut bytes = Vec::new();
            field.encode(&mut bytes);
            self.unknown.push(UnknownField { parent: place(), number: field.number(), bytes });
        }
        let mut object = Map::new();
        for field in SCHEMA.fields(name) {
            let inner =
                || if field.rule == Rule::Inline { place() } else { place().field(field.name) };
            match (field.rule, self.field(field, message, &inner)?) {
                (Rule::Inline, Some(Value::Object(fields))) => object.extend(fields),
                (Rule::Inline, Some(value)) => return Ok(value),
                (Rule::Inline, None) if field.shape == Shape::List => {
                    return Ok(Value::Array(Vec::new()));
                }
                (Rule::Inline, None) if field.type_name == "json" => return Ok(Value::Null),
                (Rule::OmitZero, Some(value)) if is_zero(&value) => {}
                (Rule::Inline | Rule::OmitZero | Rule::Plain, None) => {}
                (_, value) => {
                    object.insert(field.name.to_owned(), value.unwrap_or_default());
                }
            }
        }
        let object = Value::Object(object);
        match name {
            "meta.v1.Time" => time(&object, 0, place),
            "meta.v1.MicroTime" => time(&object, 6, place),
            "util.intstr.IntOrString" if object["type"] == 1 => Ok(object["strVal"].clone()),
            "util.intstr.IntOrString" => Ok(object["intVal"].clone()),
            _ => Ok(object),
        }
    }

    /// Returns the value of a field, or `None` if it is not stored.
    fn field(
        &mut self,
        field: &Field,
        message: &DynamicMessage,
        place: Place<'_>,
    ) -> Result<Option<Value>, Unreadable> {
        let is_stored = message.has_field_by_number(field.number);
        let Some(stored) = is_stored.then(|| message.get_field_by_number(field.number)).flatten()
        else {
            return Ok(None);
        };
        let items = stored.as_list().unwrap_or_default().iter();
        let value = match field.shape {
            Shape::One => self.value(field.type_name, &stored, place)?,
            Shape::List => items
                .enumerate()
                .map(|(index, item)| self.value(field.type_name, item, &|| place().index(index)))
                .collect::<Result<_, _>>()?,
            Shape::Map => {
                let mut map = Map::new();
                for entry in items.filter_map(Stored::as_message) {
                    let key = text(&bytes_of(entry, 1));
                    let value = match entry.get_field_by_number(2) {
                        Some(value) => {
                            self.value(field.type_name, &value, &|| place().key(&key))?
                        }
                        None => Value::Null,
                    };
                    map.insert(key, value);
                }
                Value::Object(map)
            }
        };
        Ok(Some(value))
    }

    fn value(
        &mut self,
        type_name: &str,
        stored: &Stored,
        place: Place<'_>,
    ) -> Result<Value, Unreadable> {
        let malformed = || Unreadable::malformed(format!("{} is not {type_name}", place()));
        Ok(match (stored, type_name) {
            (Stored::Bool(value), _) => (*value).into(),
            (Stored::I32(value), _) => (*value).into(),
            (Stored::I64(value), _) => (*value).into(),
            (Stored::Bytes(bytes), "string") => text(bytes).into(),
            (Stored::Bytes(bytes), "json") if bytes.is_empty() => Value::Null,
            (Stored::Bytes(bytes), "json") => {
                serde_json::from_slice(bytes).map_err(|_| malformed())?
            }
            (Stored::Bytes(bytes), _) => BASE64_STANDARD.encode(bytes).into(),
            (Stored::Message(message), _) => self.message(type_name, message, place)?,
            _ => return Err(malformed()),
        })
    }
}

fn bytes_of(message: &DynamicMessage, number: u32) -> Bytes {
    message
        .get_field_by_number(number)
        .and_then(|value| value.as_bytes().cloned())
        .unwrap_or_default()
}

/// Replaces bytes that are not UTF-8, as the API server does in JSON.
fn text(bytes: &[u8]) -> String {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().map(|_| char::REPLACEMENT_CHARACTER));
    }
    text
}

fn time(stored: &Value, digits: usize, place: Place<'_>) -> Result<Value, Unreadable> {
    let Some(seconds) = stored["seconds"].as_i64() else { return Ok(Value::Null) };
    // A `Timestamp` ends before 9999-12-31, which people write for "never".
    let since_1970 = SignedDuration::from_secs(seconds)
        .checked_add(SignedDuration::from_nanos(stored["nanos"].as_i64().unwrap_or(0)));
    let time = since_1970.and_then(|since| date(1970, 1, 1).at(0, 0, 0, 0).checked_add(since).ok());
    let time = time.ok_or_else(|| Unreadable::malformed(format!("{} is not a time", place())))?;
    Ok(format!("{time:.digits$}Z").into())
}

fn is_zero(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(value) => !value,
        Value::Number(number) => number.as_i64() == Some(0),
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
    }
}
