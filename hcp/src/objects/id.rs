//! [`ObjectId`]: the resource, namespace and name in a key of etcd.

use std::fmt;

use serde::Serialize;

const ROOTS: [&str; 3] = ["/registry/", "/kubernetes.io/", "/openshift.io/"];
/// The API server's own records, which no API serves.
const INTERNAL: [&str; 3] = ["masterleases", "peerserverleases", "ranges"];
/// The resources that are stored under another name.
const RENAMED: [(&str, &str); 10] = [
    ("controllers/", "replicationcontrollers"),
    ("ingress/", "ingresses"),
    ("minions/", "nodes"),
    ("oauth/accesstokens/", "oauthaccesstokens"),
    ("oauth/authorizetokens/", "oauthauthorizetokens"),
    ("oauth/clientauthorizations/", "oauthclientauthorizations"),
    ("oauth/clients/", "oauthclients"),
    ("services/endpoints/", "endpoints"),
    ("services/specs/", "services"),
    ("useridentities/", "identities"),
];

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
        let key = str::from_utf8(key).ok()?;
        let (resource, rest) =
            split_resource(ROOTS.iter().find_map(|root| key.strip_prefix(root))?)?;
        let (namespace, name) = match rest.split_once('/') {
            Some((namespace, name)) => (Some(namespace.to_owned()), name),
            None => (None, rest),
        };
        Some(Self { resource, namespace, name: name.to_owned(), key: key.to_owned() })
    }

    /// Returns `true` if the key names no group, which is so for most resources of Kubernetes and OpenShift.
    pub(super) fn is_built_in(&self) -> bool {
        !self.resource.contains('.')
    }
}

fn split_resource(path: &str) -> Option<(String, &str)> {
    for (stored, resource) in RENAMED {
        if let Some(rest) = path.strip_prefix(stored) {
            return Some((resource.to_owned(), rest));
        }
    }
    let (first, rest) = path.split_once('/')?;
    // The group of a custom resource must contain a dot.
    if first.contains('.') {
        let (plural, rest) = rest.split_once('/')?;
        return Some((format!("{plural}.{first}"), rest));
    }
    (!INTERNAL.contains(&first)).then(|| (first.to_owned(), rest))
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
