//! A number with its noun, for messages.

use std::fmt::Display;

/// Returns a text such as "1 key" or "2 keys". `noun` must have a regular plural.
pub(crate) fn counted(number: impl Display, noun: &str) -> String {
    let number = number.to_string();
    format!("{number} {noun}{}", if number == "1" { "" } else { "s" })
}
