//! [`ClusterName`]: the namespace and the name of a hosted cluster.

use std::fmt;
use std::str::FromStr;

use crate::names::{NameError, control_plane_namespace, unchecked_control_plane_namespace};

/// The namespace and the name of a `HostedCluster`, written as `clusters/prod`. Both are valid.
///
/// ```
/// let cluster: hcp_core::ClusterName = "clusters/prod.eu".parse()?;
/// assert_eq!(cluster.control_plane_namespace(), "clusters-prod-eu");
/// # Ok::<(), hcp_core::NameError>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterName {
    namespace: String,
    name: String,
}

impl ClusterName {
    /// Joins a namespace and a name.
    ///
    /// # Errors
    /// [`NameError`] if no hosted cluster can have them.
    pub fn new(namespace: &str, name: &str) -> Result<Self, NameError> {
        control_plane_namespace(namespace, name)?;
        Ok(Self { namespace: namespace.to_owned(), name: name.to_owned() })
    }

    /// Returns the namespace of the `HostedCluster` and of its `NodePool`s.
    #[must_use]
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    /// Returns the name of the `HostedCluster`.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the namespace with the API server and etcd of the cluster.
    #[must_use]
    pub fn control_plane_namespace(&self) -> String {
        unchecked_control_plane_namespace(&self.namespace, &self.name)
    }
}

impl FromStr for ClusterName {
    type Err = NameError;

    fn from_str(text: &str) -> Result<Self, NameError> {
        let parts = text.split_once('/');
        let (namespace, name) =
            parts.ok_or_else(|| NameError::NoNamespace { value: text.to_owned() })?;
        Self::new(namespace, name)
    }
}

impl fmt::Display for ClusterName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_has_exactly_two_valid_parts() {
        let cluster: ClusterName = "clusters/prod".parse().unwrap();
        assert_eq!((cluster.namespace(), cluster.name()), ("clusters", "prod"));
        assert_eq!(cluster.to_string(), "clusters/prod");
        for text in ["", "prod", "/prod", "clusters/", "a/b/c", "clusters/Prod", " a/b"] {
            assert!(text.parse::<ClusterName>().is_err(), "{text}");
        }
    }
}
