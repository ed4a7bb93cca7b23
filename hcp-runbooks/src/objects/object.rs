//! [`Object`]: one decoded object.

use std::fmt;

use serde::Serialize;
use serde_json::Value;

use super::error::{ObjectsError, Unreadable};
use super::id::ObjectId;
use super::note::Note;
use super::{apply, cbor, protobuf, secrets, served};

/// An object from a backup. `Debug` does not print its content.
#[derive(Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Object {
    /// The identity.
    pub id: ObjectId,
    /// The object, as `kubectl get -o json` prints it.
    pub content: Value,
    /// The differences between `content` and the stored object. Show them to the user.
    pub notes: Vec<Note>,
}

impl Object {
    /// Decodes a stored value that is not encrypted.
    pub(super) fn decode(id: ObjectId, value: &[u8]) -> Result<Self, Unreadable> {
        let (mut content, unknown) = match value.strip_prefix(protobuf::MAGIC) {
            Some(message) => protobuf::decode(message)?,
            None if value.starts_with(cbor::MAGIC) => (cbor::decode(value)?, Vec::new()),
            None => (serde_json::from_slice(value).map_err(Unreadable::malformed)?, Vec::new()),
        };
        if !content["kind"].is_string() || !content["metadata"].is_object() {
            return Err(Unreadable::malformed("the kind or the metadata are missing"));
        }
        served::convert(&mut content);
        Ok(Self { id, content, notes: unknown.into_iter().map(Note::UnknownField).collect() })
    }

    pub(super) fn hide_secrets(&mut self) {
        if secrets::hide(&mut self.content) > 0 {
            self.notes.push(Note::SecretsHidden);
        }
    }

    pub(super) fn remove_managed_fields(&mut self) {
        if let Some(Value::Object(metadata)) = self.content.get_mut("metadata") {
            metadata.remove("managedFields");
        }
    }

    /// Returns the form that `kubectl apply` accepts: without status, UID, owners, and values that the cluster assigns.
    ///
    /// # Errors
    /// [`ObjectsError::SecretsHidden`] if values are hidden. See [`Objects::show_secrets`](super::Objects::show_secrets).
    /// [`ObjectsError::UnknownField`] if the result would lack a stored field.
    pub fn for_apply(mut self) -> Result<Self, ObjectsError> {
        if self.notes.contains(&Note::SecretsHidden) {
            return Err(ObjectsError::SecretsHidden(Box::new(self.id)));
        }
        for note in &self.notes {
            if let Note::UnknownField(field) = note
                && apply::needs(field)
            {
                let field = Box::new(field.clone());
                return Err(ObjectsError::UnknownField { id: Box::new(self.id), field });
            }
        }
        self.notes.extend(apply::prepare(&mut self.content));
        Ok(self)
    }

    /// Returns the content as YAML, after a comment for each note.
    ///
    /// # Errors
    /// [`ObjectsError::Yaml`] if the content cannot be written.
    pub fn to_yaml(&self) -> Result<String, ObjectsError> {
        let yaml = hcp_core::yaml::to_string(&self.content)?;
        Ok(self.notes.iter().map(|note| format!("# {note}\n")).chain([yaml]).collect())
    }
}

impl fmt::Debug for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Object")
            .field("id", &self.id)
            .field("notes", &self.notes)
            .finish_non_exhaustive()
    }
}
