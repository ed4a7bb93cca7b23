//! Hides the secret values of an object.

use serde_json::{Value, json};

/// The secret fields of each kind. `*` stands for all entries of a map or a list.
const SECRET_FIELDS: [(&str, &[&str]); 6] = [
    ("Secret", &["data.*", "stringData.*"]),
    ("Route", &["spec.tls.key"]),
    ("OAuthClient", &["secret", "additionalSecrets.*"]),
    ("OAuthAccessToken", &["authorizeToken", "refreshToken"]),
    ("BuildConfig", &["spec.triggers.*.*.secret"]),
    ("Build", &["spec.triggeredBy.*.*.secret"]),
];
/// The annotations that are never secret. Others can be: `kubectl`, `kapp` and OpenShift copy values into theirs.
const HARMLESS_ANNOTATIONS: [&str; 2] =
    ["kubernetes.io/service-account.name", "kubernetes.io/service-account.uid"];

/// Returns the replacement of a secret value. It is not a string, so an API server refuses it.
pub(super) fn placeholder() -> Value {
    json!({ "hidden": true })
}

/// Hides the secrets of an object, and of objects within it, such as those of a Template. Returns their number.
pub(super) fn hide(value: &mut Value) -> usize {
    let mut count = children(value).into_iter().map(hide).sum();
    if let Some((_, fields)) = SECRET_FIELDS.iter().find(|(kind, _)| value["kind"] == *kind) {
        count += fields.iter().map(|path| hide_at(value, path)).sum::<usize>();
    }
    let has_secrets = count > 0 || value["kind"] == "Secret";
    let annotations =
        value.get_mut("metadata").and_then(|metadata| metadata.get_mut("annotations"));
    for (name, annotation) in annotations.and_then(Value::as_object_mut).into_iter().flatten() {
        if (has_secrets && !HARMLESS_ANNOTATIONS.contains(&name.as_str()))
            || is_copy_with_secrets(annotation)
        {
            *annotation = placeholder();
            count += 1;
        }
    }
    count
}

/// Returns `true` for the JSON of an object with secrets. A last-applied copy can have some that the object has lost.
fn is_copy_with_secrets(annotation: &Value) -> bool {
    let copy = annotation.as_str().and_then(|text| serde_json::from_str(text).ok());
    copy.is_some_and(|mut copy| hide(&mut copy) > 0)
}

fn hide_at(value: &mut Value, path: &str) -> usize {
    match path.split_once('.').unwrap_or((path, "")) {
        ("", _) => {
            *value = placeholder();
            1
        }
        ("*", rest) => children(value).into_iter().map(|child| hide_at(child, rest)).sum(),
        (name, rest) => value.get_mut(name).map_or(0, |child| hide_at(child, rest)),
    }
}

fn children(value: &mut Value) -> Vec<&mut Value> {
    match value {
        Value::Array(items) => items.iter_mut().collect(),
        Value::Object(fields) => fields.values_mut().collect(),
        _ => Vec::new(),
    }
}
