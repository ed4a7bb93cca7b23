//! Finds secrets in the fields of an object, and in the documents that these fields contain.

use serde_json::{Map, Value};

use super::text::{DEPTH, FLAG, REDACTED, SHORT_FLAG, TEMPLATE, is_random, is_secret_name, text};
use crate::input::{Input, InputError};
use crate::yaml;

/// [`REDACTED`] in base64, for fields that other tools decode.
const REDACTED_BASE64: &str = "PHJlZGFjdGVkPg==";
/// The annotation in which `kubectl apply` repeats the whole object.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// Removes the secrets of an object of the Kubernetes API. The names and the types of `Secret`s stay, and so do their keys.
pub fn object(object: &mut Value) {
    nested(object, 0);
}

/// Redacts a value inside of `depth` documents, each of which is a text in another one.
fn nested(object: &mut Value, depth: u8) {
    match object {
        Value::Object(fields) => redact_fields(fields, depth),
        Value::Array(items) => {
            hide_in_command(items);
            // A flag and its value can be separate arguments.
            for place in 1..items.len() {
                let [flag, value] = [place - 1, place].map(|at| items[at].as_str().unwrap_or("-"));
                if !flag.starts_with('-') || value.starts_with('-') {
                    continue;
                }
                let both = format!("{flag} {value}");
                if is_secret_name(flag) || FLAG.find(&both).is_some_and(|it| it.start() == 0) {
                    hide(&mut items[place]);
                }
            }
            for item in items {
                nested(item, depth);
            }
        }
        Value::String(value) => {
            if let Some(clean) = document(value, depth) {
                *value = clean;
            }
        }
        _ => {}
    }
}

/// Replaces arguments that are secrets because of an earlier word of their command, as in `["redis-cli", "-a", "…"]`.
fn hide_in_command(items: &mut [Value]) {
    let Some(words) = items.iter().map(Value::as_str).collect::<Option<Vec<_>>>() else { return };
    let command = words.join(" ");
    let mut matches =
        SHORT_FLAG.captures_iter(&command).filter_map(|it| Some(it.get(1)?.range())).peekable();
    let mut start = 0;
    for item in items {
        let end = start + item.as_str().map_or(0, str::len);
        while let Some(before_secret) = matches.next_if(|it| it.end < end) {
            if before_secret.start < start {
                hide(item);
            }
        }
        start = end + 1;
    }
}

fn redact_fields(fields: &mut Map<String, Value>, depth: u8) {
    fields.remove(LAST_APPLIED);
    fields.remove("managedFields");
    let opaque: &[&str] = match fields.get("kind").and_then(Value::as_str) {
        Some("Secret") => &["data", "stringData"],
        Some("ConfigMap") => &["binaryData"],
        _ => &[],
    };
    if opaque.contains(&"data")
        && let Some(annotations) =
            fields.get_mut("metadata").and_then(|it| it.get_mut("annotations"))
    {
        // Tools such as kapp and kopf repeat the data there, each in its own encoding.
        for (key, value) in annotations.as_object_mut().into_iter().flatten() {
            let domain = key.split('/').next().unwrap_or_default();
            let is_free_text = key.ends_with("/change-cause") || key.ends_with("/description");
            if is_free_text
                || !["kubernetes.io", "openshift.io"].iter().any(|it| domain.ends_with(it))
            {
                hide(value);
            }
        }
    }
    // Environment variables, and other lists of names and values.
    let text = |key| fields.get(key).and_then(Value::as_str).unwrap_or_default();
    let is_secret_pair = ["name", "key"].into_iter().any(|key| is_secret_name(text(key)))
        || is_random(text("value"));
    for (key, value) in fields {
        if opaque.contains(&key.as_str()) {
            match value {
                Value::Object(data) => {
                    data.values_mut().for_each(|value| *value = REDACTED_BASE64.into());
                }
                _ => *value = Value::Null,
            }
            continue;
        }
        if is_secret_name(key) || (is_secret_pair && matches!(&**key, "value" | "default")) {
            hide(value);
            if ["passwords", "apiKeys"].iter().any(|plural| key.ends_with(plural)) {
                value.as_object_mut().into_iter().flat_map(Map::values_mut).for_each(hide);
            }
        }
        if !is_config_hash(key, value) {
            nested(value, depth);
        }
    }
}

/// Returns `true` for the annotation that explains why HyperShift has restarted a pod. It joins many short hashes, and so looks like a key.
fn is_config_hash(key: &str, value: &Value) -> bool {
    key.ends_with("hypershift.openshift.io/config-hash")
        && value.as_str().is_some_and(|text| text.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Replaces a value, or the values of a list. Of an object, only the field `value` is replaced. All others refer to a secret.
fn hide(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(hide),
        Value::Object(fields) => fields.get_mut("value").into_iter().for_each(hide),
        Value::String(text) if text.is_empty() => {}
        Value::String(_) | Value::Number(_) => *value = REDACTED.into(),
        _ => {}
    }
}

/// Redacts a field of an object. If it contains JSON or YAML, the rules for objects apply to that. Returns `None` if it has no secrets.
fn document(value: &str, depth: u8) -> Option<String> {
    if depth > DEPTH {
        return Some(REDACTED.to_owned());
    }
    let is_json = value.trim_start().starts_with(['{', '[']);
    if (is_json || value.contains('\n'))
        && let Ok(documents) = read_yaml(value)
        && documents.iter().any(|document| document.is_object() || document.is_array())
    {
        let mut clean = documents.clone();
        for document in &mut clean {
            nested(document, depth + 1);
        }
        if clean != documents {
            let written = match &*clean {
                [document] if is_json => serde_json::to_string(document).ok(),
                _ => write_yaml(&clean),
            };
            return Some(written.map_or_else(|| REDACTED.to_owned(), |it| text(&it).into_owned()));
        }
    }
    // The template of a `Secret` is not valid YAML, so the rules for objects cannot find its data.
    if TEMPLATE.is_match(value) {
        return Some(REDACTED.to_owned());
    }
    let clean = text(value);
    (clean != value).then(|| clean.into_owned())
}

fn read_yaml(text: &str) -> Result<Vec<Value>, InputError> {
    Input::from_text(text).documents().map(|document| document?.to_json()).collect()
}

fn write_yaml(documents: &[Value]) -> Option<String> {
    let texts: Result<Vec<_>, _> = documents.iter().map(yaml::to_string).collect();
    Some(texts.ok()?.join("---\n"))
}
