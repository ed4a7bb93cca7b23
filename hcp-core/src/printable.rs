//! Prints texts that others have written.

use std::fmt;

/// A text from an object, which stays on its line. Otherwise somebody could write lines that look like ours.
pub(crate) struct Printable<'a>(pub(crate) &'a str);

impl fmt::Display for Printable<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Besides control characters, these are line breaks and changes of the writing direction.
        let is_special = |char: char| {
            let others = ['\u{2028}'..='\u{202e}', '\u{2066}'..='\u{2069}'];
            char.is_control() || others.iter().any(|range| range.contains(&char))
        };
        self.0.split_inclusive(is_special).try_for_each(|part| match part.chars().next_back() {
            Some(last) if is_special(last) => {
                write!(f, "{}{}", &part[..part.len() - last.len_utf8()], last.escape_default())
            }
            _ => f.write_str(part),
        })
    }
}
