//! Checks backups, and the store itself.

use tokio::io::sink;

use crate::backup::formats::codec::Encoding;
use crate::backup::formats::manifest::{directory, new_file};
use crate::backup::{Backup, BackupError, Checked, StoreTrial, Unchecked};
use crate::clock::{Clock, SystemClock};

use super::BackupStore;

/// The directory for the object of a trial. No namespace of Kubernetes has this name.
pub(super) const TRIAL: &str = "hcp.trial";

impl BackupStore {
    /// Checks that a backup is intact: reads all its files, and decrypts the files if the store has
    /// a private key. Needs no disk space and no etcd.
    ///
    /// # Errors
    /// [`BackupError`] if a file is missing or damaged, or if no private key fits.
    pub async fn check(&self, backup: &Backup) -> Result<Checked, BackupError> {
        self.try_attachment(backup).await?;
        let is_closed = !self.codec.has_identities();
        if backup.is_encrypted() && is_closed {
            self.download(&backup.snapshot_file(), &mut sink()).await?;
        } else {
            self.copy_to(backup, &mut sink()).await?;
        }
        let has_secrets = backup.is_encrypted() || backup.has_attachment();
        let unchecked = [
            (has_secrets && is_closed).then_some(Unchecked::Decryption),
            (!self.signatures.are_required()).then_some(Unchecked::Signature),
        ];
        Ok(Checked { backup: backup.clone(), unchecked: unchecked.into_iter().flatten().collect() })
    }

    /// Tests the store's credentials and permissions: writes, reads and deletes one small object
    /// below `hcp.trial/`, with the same requests as a backup.
    ///
    /// # Errors
    /// [`BackupError`] with the request that has failed.
    pub async fn try_out(&self) -> Result<StoreTrial, BackupError> {
        self.prepare_directory(TRIAL).await?;
        let path = directory(TRIAL).join(new_file(SystemClock.now()));
        let trying = async {
            self.put_file("first".into(), Encoding::default(), &path).await?;
            let second = self.create(&path, "second".into()).await;
            match self.small(&path).await? {
                Some((content, _)) if content == b"second" => Ok(false),
                // Only a refusal that names the existing object proves that new manifests can be written.
                _ => second.map(|_| true),
            }
        };
        let tried = Box::pin(trying).await;
        let deleted = self.delete_object(&path).await;
        let refuses_overwrites = tried?;
        deleted.map(|()| StoreTrial { refuses_overwrites })
    }

    /// Proves the attachment that the manifest names. A listed backup no longer names one that is lost.
    pub(in crate::backup) async fn try_attachment(
        &self,
        backup: &Backup,
    ) -> Result<(), BackupError> {
        let stored = self.manifest(backup.manifest_path()).await?;
        let backup = stored.as_ref().unwrap_or(backup);
        let Some(file) = backup.attachment_file() else { return Ok(()) };
        if self.codec.has_identities() {
            return self.attachment(backup).await.map(drop);
        }
        self.download(&file, &mut sink()).await
    }
}
