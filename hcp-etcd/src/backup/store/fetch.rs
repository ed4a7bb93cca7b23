//! Reads backups, and restores them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::TryStreamExt as _;
use hyper::Method;
use object_store::path::Path as StorePath;
use tempfile::TempPath;
use tokio::fs::File;
use tokio::io::{AsyncWrite, AsyncWriteExt as _, sink};
use tokio::task::spawn_blocking;

use crate::backup::formats::error::unusable_file;
use crate::backup::store::scratch::Scratch;
use crate::backup::{Backup, BackupError};
use crate::grpc::Secret;
use crate::snapshot::etcdutl::ON_PATH;
use crate::snapshot::restore::restore_verified;
use crate::snapshot::{
    Index, RestoreError, RestoreMember, RestoreOptions, Restored, Sha256Digest, VerifiedSnapshot,
    verify, verify_hashed,
};

use super::BackupStore;

/// The longest life of a URL that S3 accepts.
const URL_LIFE: Duration = Duration::from_secs(7 * 24 * 60 * 60);

impl BackupStore {
    /// Reads all files of a backup completely, and verifies their checksums. Needs no private key.
    ///
    /// # Errors
    /// [`BackupError`] if the backup is gone or damaged.
    pub async fn verify(&self, backup: &Backup) -> Result<(), BackupError> {
        if let Some(attachment) = backup.attachment_file() {
            self.download(&attachment, &mut sink()).await?;
        }
        self.download(&backup.snapshot_file(), &mut sink()).await
    }

    /// Streams a backup's snapshot to `output`, decrypted and decompressed, and flushes `output`.
    /// Needs no temporary file.
    ///
    /// The checksum is verified only after the last byte, so discard the output after an error. To
    /// test only the private key and the file, pass [`sink`] as `output`.
    ///
    /// # Errors
    /// [`BackupError::Key`] if no private key fits, [`BackupError::Damaged`] if the file is
    /// truncated or altered, [`BackupError::Output`] if `output` fails.
    pub async fn copy_to(
        &self,
        backup: &Backup,
        output: &mut (impl AsyncWrite + Unpin + Send),
    ) -> Result<(), BackupError> {
        self.copy_hashed(backup, output).await.map(drop)
    }

    /// Also returns the digest of all but the last 32 bytes.
    async fn copy_hashed(
        &self,
        backup: &Backup,
        output: &mut (impl AsyncWrite + Unpin + Send),
    ) -> Result<Option<Sha256Digest>, BackupError> {
        self.signatures.warn_if_ignored();
        let file = backup.snapshot_file();
        if let Some(kept) = self.kept.as_ref().and_then(|kept| kept.file_of(backup)) {
            let refused = |source| BackupError::Output { object: file.path.to_string(), source };
            let mut pieces = super::kept::pieces(kept, backup.size);
            while let Some(piece) = pieces.try_next().await.map_err(unusable_file(&self.scratch))? {
                output.write_all(&piece).await.map_err(refused)?;
            }
            return output.flush().await.map(|()| None).map_err(refused);
        }
        match &backup.encoded {
            None => Ok(self.download_tallied(&file, output).await?.before_trailer),
            Some(encoded) => {
                let decoding = self.download_decoded(&file, &encoded.encoding, backup.size, output);
                let plain = Box::pin(decoding).await?;
                plain.check(&file.path, backup.size, backup.sha256)?;
                Ok(plain.before_trailer)
            }
        }
    }

    /// Returns the decrypted content of the backup's attachment, or `None` if the backup has none.
    /// An attachment is an extra file that is stored beside the snapshot, such as the cluster's
    /// Kubernetes objects.
    ///
    /// # Errors
    /// [`BackupError::Key`] if no private key fits, [`BackupError::Damaged`] if the file is
    /// truncated or altered.
    pub async fn attachment(&self, backup: &Backup) -> Result<Option<Vec<u8>>, BackupError> {
        let (Some(attached), Some(file)) = (&backup.attachment, backup.attachment_file()) else {
            return Ok(None);
        };
        let mut content = Vec::new();
        Box::pin(self.download_decoded(&file, &attached.encoded.encoding, file.size, &mut content))
            .await?;
        Ok(Some(content))
    }

    /// Downloads a backup's snapshot into a new file, decrypted and decompressed, and verifies its
    /// checksum. The functions in [`snapshot`](crate::snapshot) can read the file.
    ///
    /// # Errors
    /// [`BackupError`] if the file exists, or if the backup is gone or damaged.
    pub async fn fetch(&self, backup: &Backup, file: &Path) -> Result<(), BackupError> {
        let failed = unusable_file(file);
        let directory = match file.parent() {
            Some(parent) if !parent.as_os_str().is_empty() => parent,
            _ => Path::new("."),
        };
        // The file gets its name when it is complete.
        let scratch = self.with_local_path(directory, Scratch::create).await?;
        let new =
            TempPath::try_from_path(self.fetch_into(&scratch, backup).await?).map_err(&failed)?;
        File::open(&new).await.map_err(&failed)?.sync_all().await.map_err(&failed)?;
        let persist = move |file: &Path| new.persist_noclobber(file).map_err(|e| failed(e.error));
        self.with_local_path(file, persist).await
    }

    /// Downloads and verifies a backup, and indexes the etcd keys that begin with `prefix`. The
    /// temporary file is unlinked, and uses space in the scratch directory until the index is
    /// dropped.
    ///
    /// # Errors
    /// [`BackupError`] if the backup is gone or damaged, or the disk is full.
    pub async fn index(&self, backup: &Backup, prefix: &str) -> Result<Index, BackupError> {
        let file = self.download_unnamed(backup).await?;
        let (size, name, prefix) = (backup.size, backup.path().to_string(), prefix.to_owned());
        let finding =
            spawn_blocking(move || Index::of_file(file, size, name.as_ref(), prefix.as_bytes()));
        let found = finding.await.map_err(|panic| unusable_file(&self.scratch)(panic.into()))?;
        Ok(found.map_err(RestoreError::from)?)
    }

    /// Returns the keys that begin with `prefix`, with their values at the time of the backup.
    /// [`snapshot::read`](crate::snapshot::read) describes the details.
    ///
    /// ```no_run
    /// # async fn example(store: hcp_etcd::backup::BackupStore, hour_ago: hcp_etcd::jiff::Timestamp) -> Result<(), Box<dyn std::error::Error>> {
    /// let backups = store.listing("clusters/prod").await?.backups;
    /// let then = backups.iter().find(|backup| backup.time <= hour_ago).ok_or("no backup is so old")?;
    /// for (key, value) in store.read(then, "/kubernetes.io/configmaps/default/settings").await? {
    ///     println!("{}\n{}", String::from_utf8_lossy(&key), String::from_utf8_lossy(&value));
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`BackupError`] if the backup is gone or damaged.
    pub async fn read(
        &self,
        backup: &Backup,
        prefix: &str,
    ) -> Result<BTreeMap<Vec<u8>, Vec<u8>>, BackupError> {
        let index = self.index(backup, prefix).await?;
        let reading = spawn_blocking(move || {
            let read = |(key, entry): (&[u8], _)| Ok((key.to_vec(), index.value(entry)?));
            index.entries().map(read).collect::<Result<_, RestoreError>>()
        });
        Ok(reading.await.map_err(|panic| unusable_file(&self.scratch)(panic.into()))??)
    }

    pub(in crate::backup) async fn restore_through(
        &self,
        scratch: &Scratch,
        backup: &Backup,
        members: &[RestoreMember],
    ) -> Result<Restored, BackupError> {
        let snapshot = self.fetch_verified(scratch, backup).await?;
        let file = snapshot.path.clone();
        let members = members.to_vec();
        let options = RestoreOptions {
            etcdutl: self.etcdutl().await,
            process_group: scratch.process_group(),
            ..RestoreOptions::default()
        };
        let failed = unusable_file(&file);
        let restoring = spawn_blocking(move || {
            let restored = restore_verified(snapshot, &members, &options);
            // A drill needs the room for etcd. If this fails, the file goes with its directory.
            let _ = std::fs::remove_file(file);
            restored
        });
        Ok(restoring.await.map_err(|panic| failed(panic.into()))??)
    }

    /// Returns the value for [`RestoreOptions::etcdutl`]. A directory of programs may have only the etcd for drills.
    pub(in crate::backup) async fn etcdutl(&self) -> PathBuf {
        let named = self.programs.join(ON_PATH);
        let exists = self.with_local_path(&named, |named| Ok(named.exists())).await;
        if exists.is_ok_and(|exists| exists) { named } else { ON_PATH.into() }
    }

    /// Returns a presigned download URL for a backup. Anybody who knows the URL can download the
    /// backup until the URL expires. The URL leads to the stored file, which is a usable snapshot
    /// only if the backup is neither compressed nor encrypted ([`Backup::is_plain`]).
    ///
    /// A URL that is signed with temporary credentials expires with those credentials, and exceeds
    /// the 1024 characters that `HyperShift` accepts in `restoreSnapshotURL`.
    ///
    /// # Errors
    /// [`BackupError::Config`] if the store is not S3, or if the URL would last longer than 7 days.
    pub async fn presigned_url(
        &self,
        backup: &Backup,
        valid: Duration,
    ) -> Result<Secret, BackupError> {
        let refused = |problem: &str| BackupError::Config(problem.to_owned());
        let signer =
            self.signer.as_ref().ok_or_else(|| refused("only S3 stores support presigned URLs"))?;
        if self.unstored_backup(&backup.cluster).is_some_and(|fold| fold.file == backup.file) {
            return Err(refused(
                "a point-in-time backup that was built only in a temporary file is not in the \
                 store, so it has no presigned URL; store it with `BackupStore::fold`, and use \
                 that backup",
            ));
        } else if valid > URL_LIFE {
            return Err(refused("a presigned URL can be valid for at most 7 days"));
        }
        self.signatures.warn_if_ignored();
        let path: StorePath = self.folder.parts().chain(backup.path().parts()).collect();
        let url = self.ask("sign", &path, signer.signed_url(Method::GET, &path, valid)).await?;
        Ok(Secret::new(url))
    }

    /// Verifies a backup, and returns a URL for `restoreSnapshotURL` of a new `HostedCluster`.
    ///
    /// # Errors
    /// [`BackupError`] if the backup is damaged, or if `HyperShift` could not use the file or its
    /// URL.
    pub async fn restore_snapshot_url(
        &self,
        backup: &Backup,
        valid: Duration,
    ) -> Result<Secret, BackupError> {
        let refused = |problem: &str| Err(BackupError::Config(problem.to_owned()));
        if !backup.is_plain() {
            return refused(
                "HyperShift cannot read a compressed or encrypted backup; export the backup to a \
                 local file instead of a URL, import that file into an S3 backup store without \
                 setting compression (off by default) or encryption, and presign the imported \
                 backup",
            );
        }
        let url = self.presigned_url(backup, valid).await?;
        if url.reveal().len() > 1024 {
            return refused(
                "the presigned URL exceeds the 1024 characters that HyperShift accepts; \
                 sign it with credentials that have no session token",
            );
        }
        self.copy_to(backup, &mut sink()).await.map(|()| url)
    }

    pub(in crate::backup) async fn fetch_into(
        &self,
        scratch: &Scratch,
        backup: &Backup,
    ) -> Result<PathBuf, BackupError> {
        Ok(self.fetch_hashed(scratch, backup).await?.0)
    }

    /// Downloads and verifies a snapshot, and hashes each plain byte only once.
    pub(in crate::backup) async fn fetch_verified(
        &self,
        scratch: &Scratch,
        backup: &Backup,
    ) -> Result<VerifiedSnapshot, BackupError> {
        let (file, sha256) = self.fetch_hashed(scratch, backup).await?;
        let file_sha256 = backup.sha256;
        self.blocking(move || {
            let verified = sha256
                .map_or_else(|| verify(&file), |sha256| verify_hashed(&file, sha256, file_sha256));
            Ok(verified.map_err(RestoreError::from)?)
        })
        .await
    }

    /// The file is temporary, so it is not synced.
    async fn fetch_hashed(
        &self,
        scratch: &Scratch,
        backup: &Backup,
    ) -> Result<(PathBuf, Option<Sha256Digest>), BackupError> {
        let file = scratch.path().join("snapshot.db");
        let content = File::options().write(true).create_new(true).mode(0o600).open(&file).await;
        let sha256 =
            self.copy_to_file(backup, content.map_err(unusable_file(&file))?, &file).await?;
        Ok((file, sha256))
    }

    pub(super) async fn copy_to_file(
        &self,
        backup: &Backup,
        mut file: File,
        name: &Path,
    ) -> Result<Option<Sha256Digest>, BackupError> {
        match self.copy_hashed(backup, &mut file).await {
            Err(BackupError::Output { source, .. }) => Err(unusable_file(name)(source)),
            copied => copied,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;

    use object_store::ObjectStoreExt;
    use object_store::memory::InMemory;
    use sha2::{Digest, Sha256};

    use super::*;
    use crate::backup::history::retention::tests::backup;

    #[tokio::test]
    async fn a_copy_on_a_full_disk_is_no_copy() {
        let store = BackupStore::new(std::sync::Arc::new(InMemory::new()));
        let content = b"a snapshot";
        let mut backup = backup(0, 1, true);
        backup.size = content.len() as u64;
        backup.sha256 = <[u8; 32]>::from(Sha256::digest(content)).into();
        store.objects.put(&backup.path(), content.to_vec().into()).await.unwrap();
        let full = Path::new("/dev/full");
        let file = File::options().write(true).open(full).await.unwrap();
        match store.copy_to_file(&backup, file, full).await.unwrap_err() {
            BackupError::File { path, source } => {
                assert_eq!((path.as_path(), source.kind()), (full, ErrorKind::StorageFull));
            }
            other => panic!("{other}"),
        }
    }
}
