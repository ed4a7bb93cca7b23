//! Splits the key under which an API server stores an object in etcd.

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

/// Returns the resource, the namespace and the name, or `None` if the key is not that of an object.
pub fn parts<'a>(prefix: Option<&str>, key: &'a str) -> Option<(String, Option<&'a str>, &'a str)> {
    split_path(below(prefix, key)?)
}

/// Returns the rest of a key after an API server's `--etcd-prefix`. `None` means the usual ones.
pub(crate) fn below<'a>(prefix: Option<&str>, key: &'a str) -> Option<&'a str> {
    match prefix.map(|prefix| prefix.trim_matches('/')) {
        None => ROOTS.iter().find_map(|root| key.strip_prefix(root)),
        Some("") => key.strip_prefix('/'),
        Some(prefix) => key.strip_prefix('/')?.strip_prefix(prefix)?.strip_prefix('/'),
    }
}

fn split_path(path: &str) -> Option<(String, Option<&str>, &str)> {
    let (resource, rest) = split_resource(path)?;
    Some(match rest.split_once('/') {
        Some((namespace, name)) => (resource, Some(namespace), name),
        None => (resource, None, rest),
    })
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
