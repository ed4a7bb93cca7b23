//! Places in objects.

use std::fmt;

use serde::{Serialize, Serializer};

use crate::printable::Printable;

/// A place in an object: `spec.configuration.oauth.identityProviders[0].name`.
///
/// `Display` uses the format of Kubernetes' error messages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct JsonPath(Vec<Step>);

/// A step of a [`JsonPath`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Step {
    /// A field.
    Field(String),
    /// An element of a list, counted from 0.
    Index(usize),
    /// A key of a map, for example an annotation.
    Key(String),
}

impl JsonPath {
    /// Returns the path of the whole object.
    #[must_use]
    pub const fn root() -> Self {
        Self(Vec::new())
    }

    /// Parses fields with dots between them, as in `spec.release.image`. Use [`Self::key`] for keys that contain dots.
    #[must_use]
    pub fn fields(dotted: &str) -> Self {
        Self(
            dotted
                .split('.')
                .filter(|name| !name.is_empty())
                .map(|name| Step::Field(name.to_owned()))
                .collect(),
        )
    }

    /// Adds a field.
    #[must_use]
    pub fn field(&self, name: impl Into<String>) -> Self {
        self.with(Step::Field(name.into()))
    }

    /// Adds an element of a list.
    #[must_use]
    pub fn index(&self, index: usize) -> Self {
        self.with(Step::Index(index))
    }

    /// Adds a key of a map.
    #[must_use]
    pub fn key(&self, key: impl Into<String>) -> Self {
        self.with(Step::Key(key.into()))
    }

    /// Returns the steps from the whole object to the place.
    #[must_use]
    pub fn steps(&self) -> &[Step] {
        &self.0
    }

    pub(crate) fn with(&self, step: Step) -> Self {
        let mut steps = self.0.clone();
        steps.push(step);
        Self(steps)
    }
}

impl fmt::Display for JsonPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (depth, step) in self.0.iter().enumerate() {
            match step {
                Step::Field(name) if depth == 0 => Printable(name).fmt(f)?,
                Step::Field(name) => write!(f, ".{}", Printable(name))?,
                Step::Index(index) => write!(f, "[{index}]")?,
                Step::Key(key) => write!(f, "[{key:?}]")?,
            }
        }
        Ok(())
    }
}

impl Serialize for JsonPath {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

#[cfg(test)]
mod tests {
    use super::JsonPath;

    #[test]
    fn it_is_printed_as_kubernetes_names_fields() {
        let path = JsonPath::fields("spec.configuration.oauth")
            .field("identityProviders")
            .index(2)
            .field("name");
        assert_eq!(path.to_string(), "spec.configuration.oauth.identityProviders[2].name");
        let path = JsonPath::fields("metadata.annotations")
            .key("hypershift.openshift.io/force-upgrade-to");
        assert_eq!(
            path.to_string(),
            r#"metadata.annotations["hypershift.openshift.io/force-upgrade-to"]"#
        );
        assert_eq!(JsonPath::root().to_string(), "");
    }
}
