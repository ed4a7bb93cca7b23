//! The encryption and the signatures that the names of stored files show, and that a write lacks.

use std::collections::BTreeMap;
use std::fmt;

use object_store::ObjectMeta;
use object_store::path::Path;

use super::manifest::{SIGNATURE, is_snapshot, stem_of};

/// A reason for [`BackupError::Unprotected`](crate::backup::BackupError::Unprotected).
#[non_exhaustive]
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MissingProtection {
    /// The earlier backups are encrypted, and the new data would not be.
    Encryption,
    /// The store [requires encryption](crate::backup::BackupStore::with_required_encryption), and
    /// the new data would not be encrypted.
    RequiredEncryption,
    /// The file that requires encryption cannot be read, and the new data would not be encrypted.
    UnreadableRule,
    /// A bucket or a replaced store has no backup yet, and nobody has chosen between encrypted and unencrypted data.
    EncryptionChoice,
    /// The earlier backups are signed, and the new data would not be.
    Signature,
}

/// One backup, as far as the names of its files describe it.
#[derive(Debug, Default, PartialEq, Eq)]
pub(in crate::backup) struct BackupFiles {
    /// `None` while the backup is being written or deleted.
    pub(in crate::backup) manifest: Option<Path>,
    pub(in crate::backup) is_encrypted: bool,
    pub(in crate::backup) is_signed: bool,
    has_snapshot: bool,
}

impl MissingProtection {
    /// Returns `true` if [`allowing_unencrypted`](crate::backup::BackupStore::allowing_unencrypted)
    /// ends this refusal.
    #[must_use]
    pub const fn allows_unencrypted(self) -> bool {
        matches!(self, Self::Encryption | Self::UnreadableRule | Self::EncryptionChoice)
    }
}

/// Returns the backups of each folder, the last written first.
pub(in crate::backup) fn backups_by_folder(files: &[ObjectMeta]) -> Vec<Vec<BackupFiles>> {
    let mut folders = BTreeMap::<_, BTreeMap<_, BackupFiles>>::new();
    for ObjectMeta { location, .. } in files {
        let Some(stem) = stem_of(location) else { continue };
        let folder = location.as_ref().rsplit_once('/').map(|(folder, _)| folder);
        let backup = folders.entry(folder).or_default().entry(stem).or_default();
        match location.extension() {
            Some("json") => backup.manifest = Some(location.clone()),
            Some(SIGNATURE) => backup.is_signed = true,
            extension if is_snapshot(location) => {
                backup.has_snapshot = true;
                backup.is_encrypted |= extension == Some("age");
            }
            _ => {}
        }
    }
    let with_snapshots = folders.into_values().map(|backups| {
        backups.into_values().rev().filter(|backup| backup.has_snapshot).collect::<Vec<_>>()
    });
    with_snapshots.filter(|backups| !backups.is_empty()).collect()
}

impl fmt::Display for MissingProtection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Encryption => {
                "the earlier backups are encrypted, but no recipients (public age keys) are given"
            }
            Self::RequiredEncryption => {
                "the store requires encryption, but the data would be unencrypted"
            }
            Self::UnreadableRule => {
                "the store may require encryption, because its file hcp.require-encryption cannot \
                 be read, and no recipients (public age keys) are given"
            }
            Self::EncryptionChoice => {
                "the first backup in this store needs recipients (public age keys), or the setting \
                 `unencrypted`, with which each reader of the store can read all Secrets"
            }
            Self::Signature => "the earlier backups are signed, but no signing key is given",
        })
    }
}
