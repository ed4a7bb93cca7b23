//! The meaning of a value without quotes.
//!
//! Source: `resolve.go` of `go.yaml.in/yaml/v2`, which Kubernetes, HyperShift and Prometheus use.

use serde_json::{Number, Value};

/// Returns the null, the truth value or the number that is written, or `None` for a text.
///
/// `.inf` and `.nan` stay texts, because JSON lacks them.
pub(crate) fn resolve(plain: &str) -> Option<Value> {
    match plain {
        "" | "~" | "null" | "Null" | "NULL" => Some(Value::Null),
        "y" | "Y" | "yes" | "Yes" | "YES" | "true" | "True" | "TRUE" | "on" | "On" | "ON" => {
            Some(true.into())
        }
        "n" | "N" | "no" | "No" | "NO" | "false" | "False" | "FALSE" | "off" | "Off" | "OFF" => {
            Some(false.into())
        }
        _ => number(plain).map(Value::Number),
    }
}

fn number(plain: &str) -> Option<Number> {
    let is_digit = |char: char| char.is_ascii_digit();
    let may_be_number = match plain.as_bytes() {
        [b'0'..=b'9' | b'+' | b'-', ..] => true,
        [b'.', ..] => plain.match_indices('_').all(|(at, _)| {
            plain[..at].ends_with(is_digit) && plain[at + 1..].starts_with(is_digit)
        }),
        _ => false,
    };
    let digits = may_be_number.then(|| plain.replace('_', ""))?;
    integer(&digits).or_else(|| Number::from_f64(digits.parse().ok()?))
}

fn integer(text: &str) -> Option<Number> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (radix, digits) = match unsigned.as_bytes() {
        [b'0', b'x' | b'X', ..] => (16, &unsigned[2..]),
        [b'0', b'o' | b'O', ..] => (8, &unsigned[2..]),
        [b'0', b'b' | b'B', ..] => (2, &unsigned[2..]),
        [b'0', ..] => (8, unsigned),
        _ => (10, unsigned),
    };
    // Go accepts a sign after this one prefix.
    if digits.starts_with(['+', '-']) && !text.starts_with("0b") {
        return None;
    }
    let size = i128::from_str_radix(digits, radix).ok()?;
    Number::from_i128(if text.starts_with('-') { -size } else { size })
}
