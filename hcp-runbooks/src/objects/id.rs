//! [`ObjectId`]: the resource, namespace and name in a key of etcd.

use std::fmt;

use serde::Serialize;

use crate::etcd_key;

/// The identity of an object in a backup. It is printed as `deployments shop/web`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[non_exhaustive]
pub struct ObjectId {
    /// The resource, such as `deployments`. A custom resource has its group: `databases.example.com`.
    pub resource: String,
    /// The namespace, or `None` for an object of the whole cluster.
    pub namespace: Option<String>,
    /// The name.
    pub name: String,
    /// The key in etcd.
    pub key: String,
}

impl ObjectId {
    /// Parses a key of etcd. Returns `None` if it is not the key of an object.
    #[must_use]
    pub fn of_key(key: &[u8]) -> Option<Self> {
        Self::below(None, key)
    }

    pub(super) fn below(prefix: Option<&str>, key: &[u8]) -> Option<Self> {
        let key = str::from_utf8(key).ok()?;
        let (resource, namespace, name) = etcd_key::parts(prefix, key)?;
        let namespace = namespace.map(str::to_owned);
        Some(Self { resource, namespace, name: name.to_owned(), key: key.to_owned() })
    }

    /// Returns `true` if the key names no group, which is so for most resources of Kubernetes and OpenShift.
    pub(super) fn is_built_in(&self) -> bool {
        !self.resource.contains('.')
    }
}

impl fmt::Display for ObjectId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ", self.resource.escape_debug())?;
        if let Some(namespace) = &self.namespace {
            write!(f, "{}/", namespace.escape_debug())?;
        }
        write!(f, "{}", self.name.escape_debug())
    }
}
