//! Chooses the form of a text: plain, in quotes, or as a block.

use std::borrow::Cow;
use std::fmt::Write as _;

use crate::input::scalar;

/// Returns a text on one line, in quotes if it needs them.
pub(super) fn inline(text: &str) -> Cow<'_, str> {
    if is_plain(text) && !looks_typed(text) {
        return text.into();
    }
    let mut quoted = String::from('"');
    for char in text.chars() {
        match char {
            '"' | '\\' | '\n' | '\r' | '\t' => quoted.extend(char.escape_default()),
            _ if needs_escape(char) => _ = write!(quoted, "\\u{:04x}", u32::from(char)),
            _ => quoted.push(char),
        }
    }
    (quoted + "\"").into()
}

/// Returns `true` for several lines that a block keeps unchanged. White space at the start would be read as indentation.
pub(super) fn fits_block(text: &str) -> bool {
    let body = text.strip_suffix('\n').unwrap_or(text);
    text.contains('\n')
        && !body.is_empty()
        && body.trim() == body
        && body.chars().all(|char| matches!(char, '\n' | '\t') || !needs_escape(char))
}

fn needs_escape(char: char) -> bool {
    crate::printable::is_special(char) || matches!(char, '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

/// Returns `true` if no part of the text has a meaning in YAML.
fn is_plain(text: &str) -> bool {
    let start = text.strip_prefix("--").unwrap_or(text);
    start.starts_with(|first| !"-?:,[]{}#&*!|>'\"%@`".contains(first))
        && !text.starts_with("...")
        && text.trim() == text
        && !text.ends_with(':')
        && !text.contains(": ")
        && !text.contains(" #")
        && !text.contains(needs_escape)
}

/// Returns `true` if Kubernetes, or another reader of YAML 1.1 or 1.2, may take the text for something else.
fn looks_typed(text: &str) -> bool {
    let lower = text.to_ascii_lowercase();
    let unsigned = lower.trim_start_matches('+');
    let is_digits =
        |text: &str| text.bytes().all(|byte| byte.is_ascii_digit() || b"_.".contains(&byte));
    let is_date = text.split_once('-').is_some_and(|(year, _)| year.len() == 4 && is_digits(year));
    let is_base_60 = text.contains(':') && unsigned.split(':').all(is_digits);
    scalar::resolve(&lower).is_some()
        || unsigned.replace('_', "").parse::<f64>().is_ok()
        || ["<<", "=", ".inf", ".nan"].contains(&unsigned)
        || ["0x", "0o"].iter().any(|radix| unsigned.starts_with(radix))
        || is_date
        || is_base_60
}
