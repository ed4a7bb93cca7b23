//! The kinds that an API server serves in another form than it stores them.

use serde_json::{Map, Value};

/// The fields that a definition in `v1beta1` has once if all versions agree, with their names in a version.
const SHARED: [(&str, &str); 4] = [
    ("additionalPrinterColumns", "additionalPrinterColumns"),
    ("selectableFields", "selectableFields"),
    ("subresources", "subresources"),
    ("validation", "schema"),
];

/// Converts a stored object to its served form.
pub(super) fn convert(object: &mut Value) {
    match (object["apiVersion"].as_str(), object["kind"].as_str()) {
        (Some("apiextensions.k8s.io/v1beta1"), _) => convert_definition(object),
        (Some("apps/v1"), Some("StatefulSet")) => add_kind_to_claims(object),
        (Some("v1"), Some("PersistentVolume" | "PersistentVolumeClaim")) => add_phase(object),
        _ => {}
    }
}

/// Adds the phase that a new volume or claim has until a controller stores one.
fn add_phase(object: &mut Value) {
    if let Some(Value::Object(status)) = object.get_mut("status") {
        status.entry("phase").or_insert_with(|| "Pending".into());
    }
}

fn add_kind_to_claims(object: &mut Value) {
    let Some(Value::Object(spec)) = object.get_mut("spec") else { return };
    for claim in items(spec, "volumeClaimTemplates") {
        claim.insert("apiVersion".into(), "v1".into());
        claim.insert("kind".into(), "PersistentVolumeClaim".into());
    }
}

/// Converts a `CustomResourceDefinition`. API servers store `v1beta1`, but serve only `v1`.
fn convert_definition(object: &mut Value) {
    object["apiVersion"] = "apiextensions.k8s.io/v1".into();
    let Some(Value::Object(spec)) = object.get_mut("spec") else { return };
    spec.remove("version");
    if spec.get("preserveUnknownFields") == Some(&Value::Bool(false)) {
        spec.remove("preserveUnknownFields");
    }
    let shared = take(spec, &SHARED);
    for version in items(spec, "versions") {
        version.extend(shared.clone());
        for column in items(version, "additionalPrinterColumns") {
            let path = take(column, &[("JSONPath", "jsonPath")]);
            column.extend(path);
        }
    }
    if let Some(Value::Object(conversion)) = spec.get_mut("conversion") {
        let versions = "conversionReviewVersions";
        let webhook =
            take(conversion, &[("webhookClientConfig", "clientConfig"), (versions, versions)]);
        if !webhook.is_empty() {
            conversion.insert("webhook".into(), webhook.into());
        }
    }
}

/// Removes fields, and returns them with their new names.
fn take(from: &mut Map<String, Value>, names: &[(&str, &str)]) -> Map<String, Value> {
    names.iter().filter_map(|&(old, new)| Some((new.to_owned(), from.remove(old)?))).collect()
}

fn items<'a>(
    parent: &'a mut Map<String, Value>,
    list: &str,
) -> impl Iterator<Item = &'a mut Map<String, Value>> {
    parent
        .get_mut(list)
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
        .filter_map(Value::as_object_mut)
}
