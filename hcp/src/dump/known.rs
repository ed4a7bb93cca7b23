//! Finds the values of a cluster's `Secret`s in other places, whatever surrounds them.

use std::collections::BTreeSet;

use aho_corasick::{AhoCorasick, MatchKind};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hcp_core::input::Input;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::Value;

use super::output::Output;
use super::redact::{self, LogRedactor, REDACTED, is_random, is_secret_name};

/// The highest number of bytes of all values. The search needs about 60 times as much memory.
const MOST: usize = 4 << 20;
/// More characters of base64 around a value show that it is inside of a token.
const TOKEN: usize = 64;
/// The highest number of bytes in a field of a `Secret` that is searched.
const FILE: usize = 256 << 10;
/// The characters that Go escapes in a query.
const IN_URL: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');
/// The characters that Ignition and JavaScript escape.
const IN_FILE: &AsciiSet =
    &IN_URL.remove(b'!').remove(b'*').remove(b'\'').remove(b'(').remove(b')');

/// The passwords and tokens that a cluster keeps in `Secret`s.
#[derive(Clone, Default)]
pub(super) struct Known(Option<AhoCorasick>);

impl Known {
    /// Prepares the search. If some values are left out, this is a gap of the dump.
    pub(super) fn new(mut values: Vec<String>, output: &Output) -> Self {
        let mut seen = BTreeSet::new();
        values.retain(|it| seen.insert(it.clone()));
        // Long values, such as scripts, are the first to be left out.
        values.sort_by_key(|it| it.len() > 256);
        let mut bytes = 0;
        values.retain(|it| {
            bytes += it.len();
            bytes <= MOST
        });
        let all = AhoCorasick::builder().match_kind(MatchKind::LeftmostLongest).build(values).ok();
        if all.is_none() || bytes > MOST {
            output.add_gap(
                "secrets",
                "there are too many Secret values to search for them all, so some may remain \
                 unredacted in the dump's logs and objects; review these before you share the dump",
            );
        }
        Self(all)
    }

    /// Removes the known values and all other secrets from a line of a log.
    pub(super) fn redact_line(&self, redactor: &mut LogRedactor, mut line: String) -> String {
        self.replace(&mut line, is_no_name);
        let mut line = redactor.line(&line).into_owned();
        self.replace(&mut line, |_| true);
        line
    }

    /// Removes the known values and all other secrets from an object.
    pub(super) fn redact_object(&self, object: &mut Value) {
        self.replace_in(object, is_no_name);
        redact::object(object);
        self.replace_in(object, |_| true);
    }

    fn replace(&self, text: &mut String, which: fn(&str) -> bool) {
        let Some(all) = self.0.as_ref().filter(|all| all.is_match(&*text)) else { return };
        let is_code = |byte: &&u8| byte.is_ascii_alphanumeric() || b"+/_-.".contains(byte);
        let (old, mut done) = (std::mem::take(text), 0);
        for found in all.find_iter(&old).filter(|it| which(&old[it.range()])) {
            let (mut start, mut end) = (found.start().max(done), found.end());
            if end <= done {
                continue;
            }
            // A value may be a part of a token. With a hole in it, no pattern would find the rest.
            let before = old.as_bytes()[done..start].iter().rev().take_while(is_code).count();
            let after = old.as_bytes()[end..].iter().take_while(is_code).count();
            if before + after > TOKEN {
                (start, end) = (start - before, end + after);
            }
            text.extend([&old[done..start], REDACTED]);
            done = end;
        }
        text.push_str(&old[done..]);
    }

    /// Replaces values in an object. Names stay, because later requests need them.
    fn replace_in(&self, value: &mut Value, which: fn(&str) -> bool) {
        match value {
            Value::String(text) => self.replace(text, which),
            Value::Array(items) => items.iter_mut().for_each(|item| self.replace_in(item, which)),
            Value::Object(fields) => {
                for (key, value) in fields {
                    match (key.as_str(), value) {
                        ("name" | "namespace", _) => {}
                        ("data", Value::Object(data)) => {
                            data.values_mut().for_each(|it| self.replace_in(it, which));
                        }
                        (_, value) => self.replace_in(value, which),
                    }
                }
            }
            _ => {}
        }
    }
}

/// Returns `true` for a value that is removed before the patterns run, which might remove only a part of it. A value such as `PASSWORD`
/// must wait, because the patterns need the names that contain it.
fn is_no_name(value: &str) -> bool {
    is_random(value) || !value.bytes().all(|it| it.is_ascii_alphanumeric() || b"_-.".contains(&it))
}

/// Returns the passwords and tokens of a `Secret`, also those inside its configuration files, in all their forms.
/// Short values and ordinary words occur everywhere, so they are left out.
pub(super) fn values(secret: &Value) -> Vec<String> {
    let mut found = Vec::new();
    for (key, code) in secret["data"].as_object().into_iter().flatten() {
        let bytes =
            code.as_str().filter(|it| it.len() <= FILE).and_then(|it| STANDARD.decode(it).ok());
        let Some(text) = bytes.and_then(|it| String::from_utf8(it).ok()) else { continue };
        let whole = Some(text.trim()).filter(|it| {
            is_secret_name(key) || key.to_ascii_lowercase().ends_with("key") || is_random(it)
        });
        let document: Value = Input::from_text(&text)
            .documents()
            .flatten()
            .map(|part| part.to_json_lossy())
            .collect();
        let mut named: Vec<_> = whole.into_iter().chain(redact::settings(&text)).collect();
        add_fields(&document, &mut named);
        // In a connection string, a query or XML, other text follows the secret.
        let heads: Vec<_> = named.iter().filter_map(|it| it.split_once([';', '&', '<'])).collect();
        named.extend(
            heads.iter().filter(|(_, rest)| rest.contains(['=', '>'])).map(|(head, _)| head),
        );
        let unescaped = named.iter().filter(|it| it.contains('%'));
        let unescaped = unescaped.map(|it| percent_decode_str(it).decode_utf8_lossy().into_owned());
        let decoded: Vec<_> =
            named.iter().filter_map(|it| password_in(it)).chain(unescaped).collect();
        for value in named.into_iter().chain(decoded.iter().map(String::as_str)) {
            let is_word = value.len() < 12 && value.bytes().all(|byte| byte.is_ascii_lowercase());
            // A cluster has thousands of private keys and tokens of service accounts. The patterns already find these.
            let has_pattern = value.len() > 256 && redact::text(value).trim() == REDACTED;
            if !is_word && !has_pattern && (8..=4096).contains(&value.len()) {
                found.extend(forms(value));
            }
        }
    }
    found
}

/// Adds the texts of a document in YAML or JSON that have the name of a secret.
fn add_fields<'a>(document: &'a Value, found: &mut Vec<&'a str>) {
    for (key, value) in document.as_object().into_iter().flatten() {
        let name = if key == "value" { document["name"].as_str().unwrap_or(key) } else { key };
        found.extend(value.as_str().filter(|_| is_secret_name(name)));
        add_fields(value, found);
    }
    document.as_array().into_iter().flatten().for_each(|item| add_fields(item, found));
}

/// Returns the password in base64 of `user:password`, as a pull secret has it.
fn password_in(code: &str) -> Option<String> {
    Some(String::from_utf8(STANDARD.decode(code).ok()?).ok()?.split_once(':')?.1.to_owned())
}

/// Returns the forms in which programs print a value: as it is, in JSON, in a URL, and at any place of a text in base64.
fn forms(value: &str) -> BTreeSet<String> {
    let quoted = Value::from(value).to_string();
    let quoted = &quoted[1..quoted.len() - 1];
    let by_go = quoted.replace('&', "\\u0026").replace('<', "\\u003c").replace('>', "\\u003e");
    let in_urls = [IN_URL, IN_FILE].map(|set| utf8_percent_encode(value, set).to_string());
    let codes = (0..3).map(|before| {
        // The characters at both ends also depend on the neighbours.
        let code = STANDARD.encode([&"  "[..before], value].concat());
        code[(before * 4).div_ceil(3)..(before + value.len()) * 4 / 3].to_owned()
    });
    let in_query = in_urls[0].replace("%20", "+");
    codes.chain([value.to_owned(), quoted.to_owned(), by_go, in_query]).chain(in_urls).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn clean(key: &str, value: &str, line: &str) -> String {
        let values = values(&json!({ "data": { key: STANDARD.encode(value) } }));
        Known(AhoCorasick::new(values).ok())
            .redact_line(&mut LogRedactor::default(), line.to_owned())
    }

    #[test]
    fn a_placeholder_does_not_hide_the_name_of_another_secret() {
        assert_eq!(
            clean("password", "PASSWORD", "DB_PASSWORD=hunter2"),
            "DB_<redacted>=<redacted>"
        );
        assert_eq!(clean("password", "two words", "a password=two words"), "a password=<redacted>");
    }

    #[test]
    fn a_value_is_known_whatever_encodes_it() {
        let auth = json!({ "auths": { "quay.io": { "auth": STANDARD.encode("me:pa&&word-1") } } })
            .to_string();
        assert_eq!(
            clean(".dockerconfigjson", &auth, r"pa&&word-1 pa\u0026\u0026word-1"),
            "<redacted> <redacted>"
        );
        assert_eq!(
            clean("a.yaml", "url: https://nosnch.in/c2354d53d2", "POST /c2354d53d2"),
            "POST /<redacted>"
        );
        assert_eq!(
            clean("a.yaml", "a: [{bindPassword: two long words}]", "two long words"),
            REDACTED
        );
        for (file, line) in [
            ("AccountKey=hunter-22;EndpointSuffix=a", "hunter-22"),
            ("<password>hunter-22</password>", "hunter-22"),
            ("- {name: DB_PASSWORD, value: hunter-22}", "hunter-22"),
            ("postgres://app:Pg%40ss-w0rd@db", "Pg@ss-w0rd"),
            ("password: two long words", "two+long+words"),
        ] {
            assert_eq!(clean("a", file, line), REDACTED);
        }
        let user = "Ab3dEfG4hIjK5mNpQ6rS";
        assert_eq!(clean("user", user, &format!("s3://{user}:old@a")), "s3://<redacted>@a");
        let admin = "Ab3dE-fG4hI-jK5mN-pQ6rS";
        assert_eq!(clean("password", admin, &format!("%22{admin}")), "%22<redacted>");
        for script in ["echo hunter-22 | a", "echo  hunter-22 | a", "echo   hunter-22 | a"] {
            assert!(
                clean("password", "hunter-22", &STANDARD.encode(script)).contains(REDACTED),
                "{script}"
            );
        }
    }

    #[test]
    fn a_known_value_inside_of_a_token_does_not_hide_the_token() {
        let issuer = "2a9k4m7q1r5s8t3v6w0x2y4z6b8c1d3e";
        let claims =
            STANDARD.encode(format!(r#"{{"iss":"https://a.example/{issuer}","sub":"robot"}}"#));
        let line = format!(
            "with eyJhbGciOiJSUzI1NiJ9.{}.{} failed",
            claims.trim_end_matches('='),
            "Sig9".repeat(20)
        );
        assert_eq!(clean("token", issuer, &line), "with <redacted> failed");
    }

    #[test]
    fn a_token_inside_a_file_is_known_in_all_its_forms() {
        let file = "receivers:\n- bot_token: '1234:AAbbCC-dd'\n  url: https://me:pass!word9@example.com\n  name: telegram-bot";
        let line = "telegram-bot: POST /bot1234:AAbbCC-dd/send, 1234%3AAAbbCC-dd, pass!word9";
        let expected = "telegram-bot: POST /bot<redacted>/send, <redacted>, <redacted>";
        assert_eq!(clean("alertmanager.yaml", file, line), expected);
    }
}
