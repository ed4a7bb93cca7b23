//! Access to single fields of an object.

use serde_json::Value;

use crate::path::JsonPath;

/// A field with the wrong type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{kind} {name}: {path} is {found}, not {expected}, so the object was read incomplete or \
     malformed; try again, and if the error repeats, inspect that field with kubectl get -o yaml"
)]
#[non_exhaustive]
pub struct ShapeError {
    /// The kind of the object.
    pub kind: String,
    /// The namespace and the name of the object.
    pub name: String,
    /// The place of the field.
    pub path: JsonPath,
    /// The expected type.
    pub expected: &'static str,
    /// The present type, or `missing`.
    pub found: &'static str,
}

/// An object, or a part of it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shape<'a> {
    value: &'a Value,
    kind: &'a str,
}

impl<'a> Shape<'a> {
    /// Wraps an object.
    pub(crate) const fn new(value: &'a Value, kind: &'a str) -> Self {
        Self { value, kind }
    }

    /// Returns the value of a field, or `None` if the field is absent or `null`.
    fn get(self, path: &[&str]) -> Option<&'a Value> {
        let found = path.iter().try_fold(self.value, |value, key| value.get(key));
        found.filter(|value| !value.is_null())
    }

    /// Returns the text of a field.
    pub(crate) fn text(self, path: &[&str]) -> Result<Option<&'a str>, ShapeError> {
        self.read(path, "a string", Value::as_str)
    }

    /// Returns the text of a required field.
    pub(crate) fn required(self, path: &[&str]) -> Result<&'a str, ShapeError> {
        self.text(path)?.ok_or_else(|| self.error(path, "a string"))
    }

    /// Returns the number of a field.
    pub(crate) fn integer(self, path: &[&str]) -> Result<Option<i64>, ShapeError> {
        self.read(path, "an integer", Value::as_i64)
    }

    /// Returns the truth value of a field, `false` if the field is absent.
    pub(crate) fn boolean(self, path: &[&str]) -> Result<bool, ShapeError> {
        Ok(self.read(path, "a boolean", Value::as_bool)?.unwrap_or(false))
    }

    /// Returns the elements of a list.
    pub(crate) fn list(self, path: &[&str]) -> Result<Vec<Self>, ShapeError> {
        let list = self.read(path, "a list", Value::as_array)?;
        Ok(list.into_iter().flatten().map(|value| Self { value, ..self }).collect())
    }

    /// Returns the JSON value.
    pub(crate) const fn value(self) -> &'a Value {
        self.value
    }

    /// Creates an error at a place in the whole object.
    pub(crate) fn error_of(
        self,
        whole: &Value,
        path: &[&str],
        expected: &'static str,
    ) -> ShapeError {
        Shape::new(whole, self.kind).error(path, expected)
    }

    fn read<T>(
        self,
        path: &[&str],
        expected: &'static str,
        read: impl FnOnce(&'a Value) -> Option<T>,
    ) -> Result<Option<T>, ShapeError> {
        self.get(path)
            .map(|value| read(value).ok_or_else(|| self.error(path, expected)))
            .transpose()
    }

    fn error(self, path: &[&str], expected: &'static str) -> ShapeError {
        let name = |key| self.value["metadata"][key].as_str().unwrap_or("?");
        let place = path.iter().fold(JsonPath::root(), |place, step| {
            if step.contains(['.', '/']) { place.key(*step) } else { place.field(*step) }
        });
        let found = match self.get(path) {
            None => "missing",
            Some(Value::Bool(_)) => "a boolean",
            Some(Value::Number(_)) => "a number",
            Some(Value::String(_)) => "a string",
            Some(Value::Array(_)) => "a list",
            Some(_) => "an object",
        };
        ShapeError {
            kind: self.kind.to_owned(),
            name: format!("{}/{}", name("namespace"), name("name")),
            path: place,
            expected,
            found,
        }
    }
}
