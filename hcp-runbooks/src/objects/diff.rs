//! [`Difference`]: compares two versions of an object.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use hcp_core::JsonPath;
use serde::Serialize;
use serde_json::Value;
use serde_json::value::Index;

use super::error::Unreadable;
use super::id::ObjectId;
use super::note::{Note, UnknownField, child_path};
use super::object::Object;
use super::secrets;

/// An object that differs between two backups. It is printed with `+`, `-`, `~` or `?`, and a line for each field.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Difference {
    /// The object.
    pub id: ObjectId,
    /// The change from the older backup to the newer one.
    #[serde(flatten)]
    pub change: Change,
}

/// The change of an object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "change", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Change {
    /// Only the newer backup has the object.
    Added,
    /// Only the older backup has the object.
    Deleted,
    /// Fields differ.
    Modified {
        /// The known fields that differ.
        fields: Vec<FieldChange>,
        /// The unknown fields that differ.
        unknown_fields: Vec<UnknownField>,
    },
    /// The stored bytes differ, but cannot be read. The object may only have been encrypted again.
    NotCompared {
        /// The cause.
        reason: Unreadable,
    },
}

/// A field that differs. `Debug` does not print its values.
#[derive(Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct FieldChange {
    /// The field. Lists are compared by position.
    pub path: JsonPath,
    /// The older value, or `None` if the field was added.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub before: Option<Value>,
    /// The newer value, or `None` if the field was removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<Value>,
}

/// One version of a field: the value to compare, and the value to print.
#[derive(Clone, Copy)]
struct Side<'a> {
    real: Option<&'a Value>,
    shown: Option<&'a Value>,
}

/// Compares two objects whose secrets are not hidden yet. Returns `None` if they are equal.
pub(super) fn compare(before: &Object, after: &Object, show_secrets: bool) -> Option<Change> {
    let [shown_before, shown_after] = [before, after].map(|object| {
        let mut shown = object.content.clone();
        if !show_secrets {
            secrets::hide(&mut shown);
        }
        shown
    });
    let mut fields = Vec::new();
    compare_fields(
        &JsonPath::root(),
        Side { real: Some(&before.content), shown: Some(&shown_before) },
        Side { real: Some(&after.content), shown: Some(&shown_after) },
        &mut fields,
    );
    let unknown_fields = compare_unknown(before, after);
    let is_equal = fields.is_empty() && unknown_fields.is_empty();
    (!is_equal).then_some(Change::Modified { fields, unknown_fields })
}

fn compare_fields(
    path: &JsonPath,
    before: Side<'_>,
    after: Side<'_>,
    found: &mut Vec<FieldChange>,
) {
    if before.real == after.real {
        return;
    }
    let is_visible = !before.is_hidden() && !after.is_hidden();
    match (before.real, after.real) {
        (Some(Value::Object(old)), Some(Value::Object(new))) if is_visible => {
            for name in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
                compare_fields(
                    &child_path(path, name),
                    before.child(name),
                    after.child(name),
                    found,
                );
            }
        }
        (Some(Value::Array(old)), Some(Value::Array(new))) if is_visible => {
            for index in 0..old.len().max(new.len()) {
                compare_fields(&path.index(index), before.child(index), after.child(index), found);
            }
        }
        _ => found.push(FieldChange {
            path: path.clone(),
            before: before.shown.cloned(),
            after: after.shown.cloned(),
        }),
    }
}

fn compare_unknown(before: &Object, after: &Object) -> Vec<UnknownField> {
    // A repeated field occurs several times, and its order counts.
    let mut versions = BTreeMap::<_, [Vec<&UnknownField>; 2]>::new();
    for (side, object) in [before, after].into_iter().enumerate() {
        for note in &object.notes {
            if let Note::UnknownField(field) = note {
                versions.entry((&field.parent, field.number)).or_default()[side].push(field);
            }
        }
    }
    let changed = versions.into_values().filter(|[old, new]| old != new);
    changed.filter_map(|both| both.into_iter().flatten().next().cloned()).collect()
}

impl Side<'_> {
    fn child(self, index: impl Index + Copy) -> Self {
        let [real, shown] = [self.real, self.shown].map(|value| value?.get(index));
        Self { real, shown }
    }

    fn is_hidden(self) -> bool {
        self.shown == Some(&secrets::placeholder())
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = &self.id;
        match &self.change {
            Change::Added => write!(f, "+ {id}"),
            Change::Deleted => write!(f, "- {id}"),
            Change::NotCompared { reason } => write!(f, "? {id}: {reason}"),
            Change::Modified { fields, unknown_fields } => {
                write!(f, "~ {id}")?;
                fields.iter().try_for_each(|field| write!(f, "\n    {field}"))?;
                unknown_fields.iter().try_for_each(|field| write!(f, "\n    unknown {field}"))
            }
        }
    }
}

impl fmt::Display for FieldChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [before, after] = [&self.before, &self.after].map(|value| match value {
            None => "(none)".to_owned(),
            Some(value) if *value == secrets::placeholder() => "(hidden)".to_owned(),
            Some(value) => value.to_string(),
        });
        write!(f, "{}: {before} -> {after}", self.path)
    }
}

impl fmt::Debug for FieldChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FieldChange").field("path", &self.path).finish_non_exhaustive()
    }
}
