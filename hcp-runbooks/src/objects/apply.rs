//! Removes the fields that must not be applied when an object is created again.

use hcp_core::JsonPath;
use serde_json::Value;

use super::note::{Note, Removal, UnknownField, child_path};

/// A field: the path of its parent with dots, and its name.
type Field = (&'static str, &'static str);

const ANNOTATIONS: &str = "metadata.annotations";
/// The fields that only record the life of the old object. Their removal needs no note.
const RECORDS: [Field; 11] = [
    ("", "status"),
    ("metadata", "creationTimestamp"),
    ("metadata", "deletionGracePeriodSeconds"),
    ("metadata", "deletionTimestamp"),
    ("metadata", "generation"),
    ("metadata", "managedFields"),
    ("metadata", "resourceVersion"),
    ("metadata", "selfLink"),
    ("metadata", "uid"),
    (ANNOTATIONS, "deployment.kubernetes.io/revision"),
    (ANNOTATIONS, "kubectl.kubernetes.io/last-applied-configuration"),
];

/// Removes the fields, and returns a note for each that a user may miss.
pub(super) fn prepare(object: &mut Value) -> Vec<Note> {
    let mut fields = vec![(("metadata", "ownerReferences"), Removal::OwnerMayBeGone)];
    fields.extend(assigned_fields(object).iter().map(|field| (*field, Removal::AssignedByCluster)));
    if kind(object) == ("v1", "Pod") {
        fields.push((("spec", "ephemeralContainers"), Removal::NotInNewObject));
    }
    let mut notes: Vec<_> = fields
        .into_iter()
        .filter_map(|(field, reason)| Some(Note::Removed { path: remove(object, field)?, reason }))
        .collect();
    if has_pushed_tags(object) {
        let path = JsonPath::fields("status.tags");
        notes.push(Note::Removed { path, reason: Removal::PushedTags });
    }
    if let (("v1", "PersistentVolumeClaim"), Some(volume)) =
        (kind(object), object["spec"]["volumeName"].as_str())
    {
        notes.push(Note::NeedsVolume { volume: volume.to_owned() });
    }
    for field in RECORDS {
        remove(object, field);
    }
    if object["metadata"]["annotations"].as_object().is_some_and(serde_json::Map::is_empty) {
        remove(object, ("metadata", "annotations"));
    }
    notes
}

/// Returns `false` for a field in a part that is not applied anyway, such as the status.
pub(super) fn needs(field: &UnknownField) -> bool {
    !RECORDS.iter().any(|(parent, name)| {
        field.parent.steps().starts_with(child_path(&JsonPath::fields(parent), name).steps())
    })
}

/// Returns `true` for an `ImageStream` with tags that only its status has.
fn has_pushed_tags(object: &Value) -> bool {
    let tags = |part: &str| object[part]["tags"].as_array().into_iter().flatten();
    let is_pushed = |found: &Value| {
        !tags("spec").any(|tag| tag["name"] == found["tag"] && tag["from"].is_object())
    };
    kind(object) == ("image.openshift.io/v1", "ImageStream") && tags("status").any(is_pushed)
}

fn assigned_fields(object: &Value) -> &'static [Field] {
    let spec = &object["spec"];
    match kind(object) {
        ("v1", "Service") if spec["clusterIP"] != "None" => {
            &[("spec", "clusterIP"), ("spec", "clusterIPs")]
        }
        ("v1", "PersistentVolume") => {
            &[("spec.claimRef", "uid"), ("spec.claimRef", "resourceVersion")]
        }
        ("v1", "PersistentVolumeClaim") => &[
            (ANNOTATIONS, "pv.kubernetes.io/bind-completed"),
            (ANNOTATIONS, "pv.kubernetes.io/bound-by-controller"),
        ],
        // A token names the UID of its account.
        ("v1", "Secret") if object["type"] == "kubernetes.io/service-account-token" => {
            &[(ANNOTATIONS, "kubernetes.io/service-account.uid"), ("data", "token")]
        }
        ("batch/v1", "Job") if spec["manualSelector"] != true => &[
            ("spec", "selector"),
            ("metadata.labels", "controller-uid"),
            ("metadata.labels", "batch.kubernetes.io/controller-uid"),
            ("spec.template.metadata.labels", "controller-uid"),
            ("spec.template.metadata.labels", "batch.kubernetes.io/controller-uid"),
        ],
        _ => &[],
    }
}

fn kind(object: &Value) -> (&str, &str) {
    ["apiVersion", "kind"].map(|field| object[field].as_str().unwrap_or_default()).into()
}

/// Removes a field, and returns its path if it existed.
fn remove(object: &mut Value, (parent, name): Field) -> Option<JsonPath> {
    let fields =
        parent.split_terminator('.').try_fold(object, |value, step| value.get_mut(step))?;
    fields.as_object_mut()?.remove(name)?;
    Some(child_path(&JsonPath::fields(parent), name))
}
