//! The kinds of failures of a store and of etcd's members. Retries follow from them.

use crate::health::ProbeError;

use super::error::BackupError;

/// The kind of a [`BackupError::Store`].
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StoreFailure {
    /// The store is down, slow or full.
    Transient,
    /// The credentials are wrong, or lack a permission.
    Denied,
    /// A retention policy lets nobody replace or delete the object until it is old enough.
    Locked,
    /// The server lacks a feature that a setting needs.
    Unsupported,
    /// Another failure that a retry cannot end, such as a wrong address.
    Lasting,
}

/// The kind of a [`BackupError::Untrusted`].
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Distrust {
    /// The members are down or unhealthy, or could not be compared.
    Transient,
    /// Credentials, certificates or addresses keep this program out.
    ShutOut,
    /// A user of etcd or of Kubernetes lacks a permission.
    Forbidden,
    /// A person must look at the data, for example because the members differ.
    Lasting,
}

impl StoreFailure {
    /// Returns the words that follow the store's answer.
    pub(in crate::backup) const fn words(self) -> &'static str {
        match self {
            Self::Transient => "",
            Self::Denied => " (access denied)",
            Self::Locked => " (locked by a retention policy)",
            Self::Unsupported => " (not supported by the server)",
            Self::Lasting => " (a retry cannot help)",
        }
    }

    /// Creates the error, with the usual remedy for a bucket.
    pub(in crate::backup) fn of(
        self,
        action: &'static str,
        object: &dyn ToString,
        reason: String,
    ) -> BackupError {
        let remedy = match self {
            Self::Transient if action == "write" => {
                "check that the backup store can be reached, and has free space"
            }
            Self::Transient => "check that the backup store is running and can be reached",
            Self::Denied => {
                "check that your credentials for the backup store are valid, and have permission \
                 for this request"
            }
            Self::Locked => {
                "keep backups and recorded changes for longer than the bucket locks them, or \
                 shorten its retention policy"
            }
            Self::Unsupported => {
                "omit the setting that needs this, such as a KMS key, or configure the server for it"
            }
            Self::Lasting => {
                "check the backup store's address, bucket, region, credentials and CA certificate"
            }
        };
        BackupError::Store { kind: self, action, object: object.to_string(), reason, remedy }
    }
}

impl Distrust {
    pub(in crate::backup) fn of(self, cluster: &str, reason: String) -> BackupError {
        BackupError::Untrusted { kind: self, cluster: cluster.to_owned(), reason }
    }
}

/// Creates the error for a failure of `who` that a retry cannot end.
pub(in crate::backup) fn not_asked(cluster: &str, who: &str, error: &ProbeError) -> BackupError {
    let kind = if error.is_forbidden() { Distrust::Forbidden } else { Distrust::ShutOut };
    kind.of(cluster, format!("{who} cannot be asked: {error}"))
}
