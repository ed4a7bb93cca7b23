//! [`LogRedactor`]: finds secrets that span several lines of a log.

use std::borrow::Cow;
use std::sync::LazyLock;

use regex::Regex;

use super::text::{REDACTED, is_secret_name, regex, text};

/// The number of lines without base64 after which a private key has ended, even if its last line is missing. An encrypted key has three
/// such lines at its beginning.
const PATIENCE: u8 = 4;

/// Removes the secrets of a log, line by line. It remembers whether a private key has begun.
#[derive(Clone, Debug, Default)]
pub struct LogRedactor {
    /// There were lines already. The first line can be the rest of a private key.
    started: bool,
    /// The number of lines that may still belong to a private key.
    inside: u8,
    /// The last line has named a secret variable.
    value_follows: bool,
    /// The indentation of a line that has opened a block with secrets, in YAML or JSON.
    block: Option<usize>,
}

impl LogRedactor {
    /// Returns the next line without its secrets.
    pub fn line<'a>(&mut self, line: &'a str) -> Cow<'a, str> {
        static TIME: LazyLock<Regex> = LazyLock::new(|| regex(r"^\d{4}-\d\d-\d\dT[\d:.Z+-]+ "));
        let (time, message) = line.split_at(TIME.find(line).map_or(0, |time| time.end()));
        let is_secret = [self.is_in_key(message), self.is_in_document(message)].contains(&true);
        let clean = if is_secret { Cow::Borrowed(REDACTED) } else { text(message) };
        if clean == message { Cow::Borrowed(line) } else { Cow::Owned(format!("{time}{clean}")) }
    }

    /// Returns `true` if earlier lines of YAML or JSON show that this one has a secret.
    fn is_in_document(&mut self, line: &str) -> bool {
        let indent = line.len() - line.trim_start().len();
        if self.block.is_some_and(|block| {
            indent > block
                || indent == line.len()
                || indent == block && line[indent..].starts_with("- ")
        }) {
            return true;
        }
        let (key, value) = line.split_once(':').unwrap_or_default();
        let [key, value] =
            [key, value].map(|it| it.trim().trim_matches(['-', ' ', '"', '\'', ',']));
        let opens = matches!(value, "" | "|" | "|+" | ">" | "{" | "[")
            && (matches!(key, "data" | "stringData") || is_secret_name(key));
        let is_value = self.value_follows && key == "value";
        self.block = (opens || is_value).then_some(indent);
        self.value_follows = key == "name" && is_secret_name(value);
        is_value
    }

    /// Returns `true` if the line belongs to a private key.
    fn is_in_key(&mut self, line: &str) -> bool {
        static BODY: LazyLock<Regex> = LazyLock::new(|| regex(r"[A-Za-z0-9+/]{40,}={0,2}\W*$"));
        let end = line.rfind("-----END");
        let begins = line.rfind("-----BEGIN").is_some_and(|begin| {
            line[begin..].contains("PRIVATE KEY") && end.is_none_or(|end| end < begin)
        });
        // The first line can be a part of a key. `base64` writes a secret on many lines, too.
        let word = line.rsplit(' ').next().unwrap_or_default().trim_end_matches('=');
        let is_base64 = |it: u8| b"+/".contains(&it) || it.is_ascii_alphanumeric();
        let can_be_first = || word.bytes().all(is_base64) && (!self.started || text(word) != word);
        let is_body = BODY.is_match(line) && (self.inside > 0 || can_be_first());
        let is_inside = self.inside > 0 || is_body;
        self.started = true;
        self.inside = match self.inside {
            _ if begins || is_body => PATIENCE,
            _ if end.is_some() => 0,
            inside => inside.saturating_sub(1),
        };
        is_inside
    }
}
