//! Finds the values of a cluster's `Secret`s in other places, whatever surrounds them.

use aho_corasick::{AhoCorasick, MatchKind};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::output::Output;
use super::redact::{REDACTED, is_random, is_secret_name};

/// The highest number of values in memory.
const MOST: usize = 20_000;

/// The passwords and tokens that a cluster keeps in `Secret`s.
#[derive(Clone, Default)]
pub(super) struct Known(Option<AhoCorasick>);

impl Known {
    /// Prepares the search. If some values are left out, this is a gap of the dump.
    pub(super) fn new(values: Vec<String>, output: &Output) -> Self {
        let count = values.len();
        let values = values.into_iter().take(MOST);
        let all = AhoCorasick::builder().match_kind(MatchKind::LeftmostLongest).build(values).ok();
        if all.is_none() || count > MOST {
            output.add_gap(
                "secrets",
                "there are too many to search for; the dump may contain some of their values",
            );
        }
        Self(all)
    }

    /// Replaces the known values in a text.
    pub(super) fn text(&self, text: &mut String) {
        let Some(all) = self.0.as_ref().filter(|all| all.is_match(&*text)) else { return };
        all.replace_all_with(&std::mem::take(text), text, |_, _, clean| {
            clean.push_str(REDACTED);
            true
        });
    }

    /// Replaces the known values in an object. Names stay, because later requests need them.
    pub(super) fn object(&self, value: &mut Value) {
        match value {
            Value::String(text) => self.text(text),
            Value::Array(items) => items.iter_mut().for_each(|item| self.object(item)),
            Value::Object(fields) => {
                let others = fields
                    .iter_mut()
                    .filter(|(key, _)| !["name", "namespace"].contains(&key.as_str()));
                others.for_each(|(_, value)| self.object(value));
            }
            _ => {}
        }
    }
}

/// Returns the passwords and tokens of a `Secret`, each also in base64. Short values and ordinary words occur everywhere, so they are left out.
pub(super) fn values(secret: &Value) -> impl Iterator<Item = String> {
    let data = secret["data"].as_object().into_iter().flatten();
    let forms = data.filter_map(|(key, code)| {
        let code = code.as_str().filter(|code| code.len() <= 256)?;
        let value = String::from_utf8(STANDARD.decode(code).ok()?).ok()?.trim().to_owned();
        let is_secret =
            is_secret_name(key) || key.to_ascii_lowercase().ends_with("key") || is_random(&value);
        let is_word = value.len() < 12 && value.bytes().all(|byte| byte.is_ascii_lowercase());
        (is_secret && value.len() >= 8 && !is_word).then(|| [value, code.to_owned()])
    });
    forms.flatten()
}
