//! The one check before each backup and each recording: a store keeps its encryption and its signatures.
//!
//! The newest backup that was taken of a cluster sets the protection. An import or a fold can only raise it.

use futures_util::StreamExt as _;
use object_store::ObjectMeta;
use object_store::path::Path;

use super::BackupStore;
use super::check::TRIAL;
use super::objects::failed;
use crate::backup::formats::protection::{BackupFiles, backups_by_folder};
use crate::backup::{Backup, BackupError, MissingProtection};
use crate::clock::{Clock as _, SystemClock};

/// Only the existence of this file counts. No namespace of Kubernetes has its name.
const RULE: &str = "hcp.require-encryption";
const EXPLANATION: &str = "While this file exists, hcp writes only encrypted data to this store.\n";
/// The number of files that show the protection of a store for a new cluster.
const SAMPLE: usize = 1000;

/// The caller's choices about data without encryption or signatures.
#[derive(Clone, Copy, Default)]
pub(super) struct WritePolicy {
    requires_encryption: bool,
    allows_unencrypted: bool,
    allows_unsigned: bool,
}

impl BackupStore {
    /// Forbids unencrypted snapshots and recorded changes in this store, also for other programs
    /// that use this crate. The next write creates the marker file `hcp.require-encryption` in the
    /// store; delete the marker to allow unencrypted writes again. Default: encryption is required
    /// only if the marker exists.
    #[must_use]
    pub const fn with_required_encryption(mut self) -> Self {
        self.policy.requires_encryption = true;
        self
    }

    /// Lets a store without recipients write into an empty bucket, and after encrypted backups.
    /// Later writers need no such permission, until a backup is encrypted again.
    /// [Required encryption](Self::with_required_encryption) still holds. Default: both are refused.
    #[must_use]
    pub const fn allowing_unencrypted(mut self) -> Self {
        self.policy.allows_unencrypted = true;
        self
    }

    /// Lets a store without a signing key write after signed backups. Later writers need no such
    /// permission, until a backup is signed again. Default: that is refused.
    #[must_use]
    pub const fn allowing_unsigned(mut self) -> Self {
        self.policy.allows_unsigned = true;
        self
    }

    /// Checks that the store would accept a backup of this cluster, and writes nothing. Each write
    /// makes this check by itself, so only a plan needs to call it.
    ///
    /// # Errors
    /// [`BackupError::Unprotected`] if the backup would lack encryption or a signature,
    /// [`BackupError::StoreGone`], and [`BackupError::Store`] if the earlier backups cannot be listed.
    pub async fn check_writable(&self, cluster: &str) -> Result<(), BackupError> {
        Box::pin(self.checked_writer(cluster)).await.map(drop)
    }

    /// Returns the store with which data of this cluster may be written.
    pub(in crate::backup) async fn writer(&self, cluster: &str) -> Result<Self, BackupError> {
        let writer = Box::pin(self.checked_writer(cluster)).await?;
        self.mark_directory().await?;
        if self.policy.requires_encryption && !self.has_rule().await? {
            self.create(&Path::from(RULE), EXPLANATION.into()).await?;
        }
        Ok(writer)
    }

    async fn checked_writer(&self, cluster: &str) -> Result<Self, BackupError> {
        self.signatures.check_writable()?;
        self.check_present().await?;
        let mut writer = self.clone();
        let may_be_plain = self.policy.allows_unencrypted || self.codec.plain_snapshots;
        let lacks_recipients = !self.encrypts() && !may_be_plain;
        let lacks_signing_key = !self.signatures.are_made() && !self.policy.allows_unsigned;
        let mut folders = Vec::new();
        if lacks_recipients || lacks_signing_key {
            match self.earlier_backups(cluster).await {
                // An unsigned backup leaks nothing, so a job with recipients needs no permission to list.
                Err(error) if error.is_forbidden() && !lacks_recipients => {}
                listed => folders = listed?,
            }
        }

        let mut missing = Vec::new();
        if lacks_recipients {
            if let Some(encrypted) = self.last_with(&folders, |files| files.is_encrypted).await? {
                if let Some(encoded) =
                    self.usable_manifest(encrypted).await?.and_then(|last| last.encoded)
                {
                    writer.codec.encrypt_like(&encoded.encoding);
                }
                missing.extend((!writer.encrypts()).then_some(MissingProtection::Encryption));
            } else if folders.is_empty() && self.needs_encryption_choice {
                missing.push(MissingProtection::EncryptionChoice);
            }
        }
        if !writer.encrypts() {
            match self.forbids_plain_data().await {
                Ok(true) => missing = vec![MissingProtection::RequiredEncryption],
                Ok(false) => {}
                Err(error) if error.is_retryable() => return Err(error),
                // The credentials may be limited to the folder of one cluster.
                Err(_) if may_be_plain || !missing.is_empty() => {}
                Err(_) => missing.push(MissingProtection::UnreadableRule),
            }
        }
        if lacks_signing_key && self.last_with(&folders, |files| files.is_signed).await?.is_some() {
            missing.push(MissingProtection::Signature);
        }
        if missing.is_empty() { Ok(writer) } else { Err(BackupError::Unprotected(missing)) }
    }

    fn encrypts(&self) -> bool {
        self.codec.for_snapshots().is_encrypted()
    }

    async fn forbids_plain_data(&self) -> Result<bool, BackupError> {
        Ok(self.policy.requires_encryption || self.has_rule().await?)
    }

    async fn has_rule(&self) -> Result<bool, BackupError> {
        let rule = Path::from(RULE);
        match self.small(&rule).await {
            // Another user may own the file.
            Err(error) if error.is_forbidden() => {
                let exists = self.with_file("read", &rule, std::path::Path::try_exists).await?;
                exists.and_then(Result::ok).ok_or(error)
            }
            read => Ok(read?.is_some()),
        }
    }

    /// Returns the backups of the cluster, or for a new cluster those of some other clusters.
    async fn earlier_backups(&self, cluster: &str) -> Result<Vec<Vec<BackupFiles>>, BackupError> {
        let own = backups_by_folder(&self.files(cluster).await?);
        if own.is_empty() { Ok(backups_by_folder(&self.sampled_files().await?)) } else { Ok(own) }
    }

    async fn sampled_files(&self) -> Result<Vec<ObjectMeta>, BackupError> {
        let root = Path::default();
        let listing = async { Ok(self.objects.list(None).take(SAMPLE).collect::<Vec<_>>().await) };
        let mut files = Vec::new();
        for listed in self.ask("list", &root, listing).await? {
            match listed.map_err(|error| failed("list", &root, &error)) {
                Ok(file) if file.location.prefix_matches(&Path::from(TRIAL)) => {}
                Ok(file) => files.push(file),
                Err(error) if error.is_retryable() && self.local.is_none() => return Err(error),
                // This user cannot enter `lost+found`, or the folders of other users.
                Err(_) => {}
            }
        }
        Ok(files)
    }

    /// Returns a backup with a protection, unless a later backup of its cluster was taken without it.
    async fn last_with<'a>(
        &self,
        folders: &'a [Vec<BackupFiles>],
        is_protected: fn(&BackupFiles) -> bool,
    ) -> Result<Option<&'a BackupFiles>, BackupError> {
        'folders: for backups in folders {
            let Some(position) = backups.iter().position(is_protected) else { continue };
            for later in &backups[..position] {
                if self.usable_manifest(later).await?.is_some_and(|backup| {
                    backup.imported.is_none() && !backup.is_from_future(SystemClock.now())
                }) {
                    continue 'folders;
                }
            }
            return Ok(Some(&backups[position]));
        }
        Ok(None)
    }

    /// Returns `None` for a manifest that is missing or unusable.
    async fn usable_manifest(&self, files: &BackupFiles) -> Result<Option<Backup>, BackupError> {
        let Some(path) = files.manifest.clone() else { return Ok(None) };
        match self.manifest(path).await {
            Err(error) if !error.is_retryable() => Ok(None),
            read => read,
        }
    }
}
