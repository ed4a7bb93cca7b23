//! The errors of reading objects. None of them contains a stored value or a key.

use std::path::PathBuf;
use std::{fmt, io};

use hcp_etcd::backup::BackupError;
use hcp_etcd::snapshot::SnapshotError;
use serde::Serialize;

use super::id::ObjectId;
use super::note::UnknownField;
use super::selector::Selector;

/// An error of reading a backup.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ObjectsError {
    /// The file is missing or damaged.
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// The backup cannot be downloaded.
    #[error(transparent)]
    Backup(#[from] BackupError),
    /// The temporary copy of a backup cannot be used.
    #[error(
        "cannot use a temporary copy of the backup; check that the scratch directory, by \
        default the system's temporary directory, is writable and has free space"
    )]
    TemporaryCopy(#[source] io::Error),
    /// The resource is not built in, and has no objects.
    #[error(
        "the backup has no resource {0:?}; to see its resources, get its objects without naming \
        a resource, which lists them all"
    )]
    UnknownResource(String),
    /// No object matches.
    #[error(
        "the backup has no {0}; to list its objects, get them without naming a resource or an \
        object; or try an older backup"
    )]
    NotFound(Selector),
    /// Several objects match.
    #[error("{} objects match, such as {}; select one object by adding its name, its namespace or \
        its resource's API group", .0.len(), examples(.0))]
    Ambiguous(Vec<ObjectId>),
    /// The object exists, but cannot be decrypted or decoded.
    #[error("{id}: {reason}")]
    Unreadable {
        /// The object.
        id: Box<ObjectId>,
        /// The cause.
        reason: Unreadable,
    },
    /// An object with hidden values cannot be applied.
    #[error(
        "{0}: cannot be applied while its secret values are hidden; repeat the request with the \
        option that shows secrets"
    )]
    SecretsHidden(Box<ObjectId>),
    /// An object with a field that this version does not know cannot be applied.
    #[error(
        "{id}: cannot be applied, because {field} is unknown to this version of hcp, and would be \
         lost; use a newer hcp, or print the object as it is stored, and edit it by hand"
    )]
    #[non_exhaustive]
    UnknownField {
        /// The object.
        id: Box<ObjectId>,
        /// The first such field.
        field: Box<UnknownField>,
    },
    /// The object cannot be written as YAML.
    #[error(transparent)]
    Yaml(#[from] hcp_core::yaml::YamlError),
    /// No key is that of an object, so a list or a comparison would say nothing.
    #[error(
        "the backup has no object below /registry/, /kubernetes.io/ or /openshift.io/; if this \
         etcd belongs to a Kubernetes API server, give the key prefix that is set in that \
         server's --etcd-prefix"
    )]
    NoObjects,
    /// The deletion of this namespace had begun, so some of its objects may be gone.
    #[error(
        "the namespace {0:?} is already being deleted (Terminating) in this backup, and may lack \
         objects; choose an older backup or an earlier point in time"
    )]
    Terminating(String),
    /// No key below the given prefix is that of an object.
    #[error(
        "the backup has no object below {0:?}; give the key prefix that is set in the \
        Kubernetes API server's --etcd-prefix"
    )]
    NoObjectsBelow(String),
}

impl ObjectsError {
    pub(super) fn no_objects(prefix: Option<&str>) -> Self {
        prefix.map_or(Self::NoObjects, |prefix| Self::NoObjectsBelow(prefix.to_owned()))
    }

    /// Returns `true` if the same call can succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(self, Self::Backup(error) if error.is_retryable())
    }

    /// Returns `true` if a permission is missing.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        match self {
            Self::Backup(error) => error.is_forbidden(),
            Self::Snapshot(SnapshotError::Io { source, .. }) => {
                source.kind() == io::ErrorKind::PermissionDenied
            }
            _ => false,
        }
    }
}

/// The reason why a stored object cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, thiserror::Error)]
#[serde(tag = "cause", rename_all = "snake_case")]
#[non_exhaustive]
pub enum Unreadable {
    /// The object is encrypted, and no key was given.
    #[error(
        "encrypted with the key {name:?}; to decrypt it, give that key; for a hosted cluster, \
         save the Secret named in the HostedCluster's spec.secretEncryption to a file, and use it \
         as the key file"
    )]
    KeyMissing {
        /// The name of the key.
        name: String,
    },
    /// None of the given keys decrypts the object.
    #[error(
        "wrong key: encrypted with the key {name:?}; give the key that the cluster had at the time of the backup"
    )]
    WrongKey {
        /// The name of the right key.
        name: String,
    },
    /// Only a key management service can decrypt the object.
    #[error(
        "encrypted by the KMS plugin {name:?}, whose key never leaves the KMS; to read this \
         object, restore the backup into an etcd whose API server uses that plugin"
    )]
    Kms {
        /// The name of the plugin.
        name: String,
    },
    /// The object is encrypted with a provider that this version does not know.
    #[error(
        "encrypted with {provider:?}, but only aescbc, aesgcm and secretbox are supported; to \
         read this object, restore the backup into an etcd whose API server has that encryption \
         provider and its key"
    )]
    UnsupportedProvider {
        /// The provider.
        provider: String,
    },
    /// The schema lacks this kind.
    #[error("no protobuf schema for the kind {kind:?} of {api_version:?}; use a newer hcp")]
    UnknownKind {
        /// The stored group and version.
        api_version: String,
        /// The stored kind.
        kind: String,
    },
    /// The value is not an object in JSON, CBOR or protobuf.
    #[error("not an object in JSON, CBOR or protobuf: {detail}; try another backup")]
    Malformed {
        /// The broken rule.
        detail: String,
    },
}

/// An error of reading encryption keys.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum KeyError {
    /// The file cannot be read.
    #[error("{}: cannot read the key file", .path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// The reason of the operating system.
        source: io::Error,
    },
    /// The input has none of the known forms.
    #[error(
        "the key file is not a key of 16, 24 or 32 bytes (raw or base64), nor a Secret or an EncryptionConfiguration with its `kind`"
    )]
    UnknownForm,
    /// The input is not a key, and its YAML has an error in this line.
    #[error(
        "the key file is not a key, and its line {0} is not valid YAML; it must hold the \
         encryption-at-rest key (raw or base64), a Secret with that key, or an \
         EncryptionConfiguration; for a hosted cluster, save the Secret that \
         spec.secretEncryption of its HostedCluster names with `kubectl get -o yaml`"
    )]
    Syntax(usize),
    /// The objects have no key.
    #[error(
        "the key file has no key; a Secret needs the entry `key`, and an EncryptionConfiguration the provider `aescbc`, `aesgcm` or `secretbox`"
    )]
    NoKey,
    /// A key in an object is damaged.
    #[error(
        "the entry {0:?} of the key file is not a key of 16, 24 or 32 bytes in base64; copy it again"
    )]
    BadKey(String),
}

impl Unreadable {
    pub(super) fn malformed(detail: impl fmt::Display) -> Self {
        Self::Malformed { detail: detail.to_string() }
    }
}

fn examples(ids: &[ObjectId]) -> String {
    ids.iter().take(3).map(ToString::to_string).collect::<Vec<_>>().join(", ")
}
