//! The text that HyperShift reads where a number or a truth value is written.
//!
//! Source: `sigs.k8s.io/yaml`, `convertToJSONableObject`.

use serde_json::Value;

/// Returns the text of a scalar, or `None` for null, a list or a map.
pub(super) fn as_go_reads(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) if number.is_f64() => float(number.to_string().parse().ok()?),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

/// Go's format `g`.
fn float(number: f32) -> Option<String> {
    let scientific = format!("{number:e}");
    let (digits, exponent) = scientific.split_once('e')?;
    Some(match exponent.parse::<i32>().ok()? {
        -4..6 => number.to_string(),
        exponent => format!("{digits}e{exponent:+03}"),
    })
}
