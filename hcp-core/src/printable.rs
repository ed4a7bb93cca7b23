//! Prints texts that others have written.

use std::fmt;

/// A text from an object, which stays on its line. Otherwise somebody could write lines that look like ours.
#[derive(Clone, Copy, Debug)]
pub struct Printable<'a>(pub(crate) &'a str);

impl<'a> Printable<'a> {
    /// Wraps a text. `Display` then escapes its control characters.
    #[must_use]
    pub const fn new(text: &'a str) -> Self {
        Self(text)
    }

    /// Returns the text as the content of an element in XML or SVG.
    #[must_use]
    pub fn to_xml(self) -> String {
        let text = self.to_string().replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}");
        text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
    }
}

impl fmt::Display for Printable<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.split_inclusive(is_special).try_for_each(|part| match part.chars().next_back() {
            Some(last) if is_special(last) => {
                write!(f, "{}{}", &part[..part.len() - last.len_utf8()], last.escape_default())
            }
            _ => f.write_str(part),
        })
    }
}

/// Returns `true` for control characters, line breaks and changes of the writing direction.
pub(crate) fn is_special(char: char) -> bool {
    char.is_control() || matches!(char, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Removes the value from a message of serde, such as `invalid type: string "hunter2", expected a map`.
#[cfg(any(feature = "api", feature = "yaml"))]
pub(crate) fn without_value(message: &str) -> String {
    let starts = ["invalid type: ", "invalid value: ", "unknown variant "];
    match message.rsplit_once(", expected ") {
        Some((found, expected)) if starts.iter().any(|start| found.starts_with(start)) => {
            let found = found.split(['"', '`']).next().unwrap_or_default().trim_end();
            format!("{found}, expected {expected}")
        }
        _ => message.to_owned(),
    }
}
