//! Writes the files of a backup, and reads them back.

use std::fs::File;
use std::io::{Cursor, Read};
use std::time::Duration;

use jiff::Timestamp;
use object_store::path::Path;
use object_store::{ObjectStoreExt, WriteMultipart};
use tokio::io::sink;
use tokio::task::spawn_blocking;

use crate::backup::formats::codec::Encoding;
use crate::backup::formats::error::damaged;
use crate::backup::formats::error::unusable_file;
use crate::backup::formats::manifest::{Attached, Encoded, StoredFile, directory};
use crate::backup::formats::pipe::{self, Tally};
use crate::backup::{Attachment, Backup, BackupError};
use crate::clock::{Clock, SystemClock};
use crate::snapshot::Sha256Digest;
use crate::time::after;

use super::objects::{PATIENCE, ask_within};
use super::{BackupStore, LEFT_OVER};

/// The number of bytes in one request. S3 accepts 10,000 such parts.
const PART: usize = 8 << 20;
/// The number of parts that are sent at the same time.
const PARTS: usize = 4;

/// A temporary file with a verified snapshot, and the CRC-32C that it had then.
pub(super) struct Verified {
    pub(super) file: File,
    pub(super) crc: u32,
}

/// A file that was sent, and not yet read back.
pub(super) struct Sent {
    path: Path,
    encoding: Encoding,
    began: Timestamp,
    /// The CRC-32C of the plain content.
    crc: u32,
    size: u64,
    /// The digest of an encoded file. That of a plain one is known already.
    sha256: Option<Sha256Digest>,
    /// The error of the last request. The file may be complete in spite of it.
    failure: Option<BackupError>,
}

impl BackupStore {
    /// Stores a verified snapshot, which `backup` describes as a plain file. Returns the manifest that was written.
    pub(super) async fn put(
        &self,
        backup: Backup,
        snapshot: Verified,
    ) -> Result<Backup, BackupError> {
        match self.send_snapshot(&backup.cluster, &backup.file, snapshot.file).await {
            Ok(sent) => self.complete(backup, sent, snapshot.crc, None).await,
            Err(error) => {
                let _ = self.delete_files(&backup).await;
                Err(error)
            }
        }
    }

    /// Uploads a snapshot. `file` is its name without `.zst` and `.age`. A read error aborts the upload.
    pub(super) async fn send_snapshot(
        &self,
        cluster: &str,
        file: &str,
        content: impl Read + Send + 'static,
    ) -> Result<Sent, BackupError> {
        self.prepare_directory(cluster).await?;
        let encoding = self.codec.for_snapshots();
        let path = directory(cluster).join(format!("{file}{}", encoding.extensions()));
        Box::pin(self.send_file(content, encoding, path)).await
    }

    /// Reads a snapshot back, and writes its attachment and its manifest. `crc` is that of the verified snapshot.
    pub(super) async fn complete(
        &self,
        mut backup: Backup,
        sent: Sent,
        crc: u32,
        attachment: Option<Attachment>,
    ) -> Result<Backup, BackupError> {
        let began = sent.began;
        backup.file += &sent.encoding.extensions();
        if let Err(error) = Box::pin(self.complete_files(&mut backup, sent, crc, attachment)).await
        {
            let _ = self.delete_files(&backup).await;
            return Err(error);
        }
        backup.format = backup.lowest_format();
        backup.unsaved_keys = self.unsaved(&backup);
        // If this process was suspended for a day, `prune` may already have deleted its snapshot.
        if after(began, LEFT_OVER / 2) < SystemClock.now() {
            let problem = "was sent too slowly (the upload took more than 12 hours), so the \
                backup was not completed";
            return Err(damaged(&backup.path(), problem).with_remedy("try again"));
        }
        self.publish(&backup).await?;
        Ok(backup)
    }

    async fn complete_files(
        &self,
        backup: &mut Backup,
        sent: Sent,
        crc: u32,
        attachment: Option<Attachment>,
    ) -> Result<(), BackupError> {
        // Without a private key, only this proves that the stored file is made of the verified snapshot.
        if sent.crc != crc {
            let problem = "differs from the snapshot, because the disk of the scratch directory has \
                corrupted the temporary file";
            return Err(
                damaged(&backup.path(), problem).with_remedy("check that disk, and try again")
            );
        }
        let encoded = self.read_back(sent, backup.sha256).await?;
        backup.encoded = (!encoded.encoding.is_plain()).then(|| Box::new(encoded));

        let Some(Attachment { content, saved_keys, version, is_extra }) = attachment else {
            return Ok(());
        };
        let (path, encoding) = (backup.attachment_path(), self.codec.for_attachments()?);
        let stored = self.put_file(content, encoding, &path).await;
        if stored.is_err() {
            let _ = self.delete_object(&path).await;
        }
        backup.attachment =
            Some(Box::new(Attached { encoded: stored?, saved_keys, version, is_extra }));
        Ok(())
    }

    /// Encodes and sends a small file, and reads it back.
    pub(super) async fn put_file(
        &self,
        content: Vec<u8>,
        encoding: Encoding,
        to: &Path,
    ) -> Result<Encoded, BackupError> {
        let mut plain = Tally::default();
        plain.add(&content);
        let sent = self.send_file(Cursor::new(content), encoding, to.clone()).await?;
        self.read_back(sent, plain.sha256()).await
    }

    async fn send_file(
        &self,
        content: impl Read + Send + 'static,
        encoding: Encoding,
        path: Path,
    ) -> Result<Sent, BackupError> {
        self.mark_directory().await?;
        let began = SystemClock.now();
        let upload = self.ask("write", &path, self.objects.put_multipart(&path)).await?;
        let mut upload = WriteMultipart::new_with_chunk_size(upload, PART);
        let (crc, stored) = match self.send(content, &encoding, &mut upload, &path).await {
            Ok(sent) => sent,
            Err(error) => {
                // Uploaded parts cost money until somebody aborts the upload.
                let _ = self.ask("abort", &path, upload.abort()).await;
                return Err(error);
            }
        };
        let failure = self.await_upload(&path, stored.size, upload.finish()).await.err();
        self.restrict(&path).await?;
        let sha256 = (!encoding.is_plain()).then(|| stored.sha256());
        Ok(Sent { path, encoding, began, crc, size: stored.size, sha256, failure })
    }

    /// Awaits a step of an upload, after which a directory may have to sync `unsynced` bytes. For a
    /// bucket, the step may take any time, as long as it makes progress.
    async fn await_upload<T>(
        &self,
        path: &Path,
        unsynced: u64,
        step: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T, BackupError> {
        let limit = self.local.as_ref().map(|_| PATIENCE + Duration::from_secs(unsynced >> 20));
        ask_within(limit.unwrap_or(Duration::MAX), "write", path, step).await
    }

    /// Compares the stored file with what was sent. `plain` is the digest of its content.
    async fn read_back(&self, sent: Sent, plain: Sha256Digest) -> Result<Encoded, BackupError> {
        let Sent { path, encoding, size, failure, .. } = sent;
        let sha256 = sent.sha256.unwrap_or(plain);
        match self.download(&StoredFile { path, size, sha256 }, &mut sink()).await {
            Ok(()) => Ok(Encoded { size, sha256, encoding }),
            Err(error) => Err(failure.unwrap_or(error)),
        }
    }

    /// Returns the CRC-32C of the content, and the tally of what was sent. A plain file is only counted.
    async fn send(
        &self,
        content: impl Read + Send + 'static,
        encoding: &Encoding,
        upload: &mut WriteMultipart,
        to: &Path,
    ) -> Result<(u32, Tally), BackupError> {
        let (output, mut pieces) = pipe::from_thread();
        let (codec, wanted) = (self.codec.clone(), encoding.clone());
        let encoder = spawn_blocking(move || codec.encode(&wanted, content, output));
        let mut stored = Tally::default();
        while let Some(piece) = pieces.recv().await {
            self.await_upload(to, 0, upload.wait_for_capacity(PARTS)).await?;
            if encoding.is_plain() {
                stored.size += piece.len() as u64;
            } else {
                stored.add(&piece);
            }
            upload.put(piece.into());
        }
        let crc = encoder.await.unwrap_or_else(|panic| Err(panic.into()));
        Ok((crc.map_err(unusable_file(&self.scratch))?, stored))
    }
}

#[cfg(all(test, feature = "compression"))]
mod tests {
    use object_store::memory::InMemory;

    use super::*;
    use crate::backup::history::retention::tests::backup;

    #[tokio::test]
    async fn a_manifest_that_is_too_large_to_read_is_not_written() {
        let store = BackupStore::new(std::sync::Arc::new(InMemory::new()));
        let mut large = backup(0, 1, true);
        large.etcd_version = "1".repeat(1 << 20);
        store.objects.put(&large.path(), "a snapshot".into()).await.unwrap();
        assert!(store.publish(&large).await.unwrap_err().to_string().contains("too large to read"));
        assert_eq!(store.files("clusters/prod").await.unwrap(), []);
    }

    #[tokio::test]
    async fn a_snapshot_that_has_changed_on_the_disk_is_not_stored() {
        let store = BackupStore::new(std::sync::Arc::new(InMemory::new())).with_compression();
        let changed = Verified { file: File::open("tests/data/small.db").unwrap(), crc: 1 };
        let error = store.put(backup(0, 1, true), changed).await.unwrap_err();
        assert!(error.to_string().contains("differs from the snapshot"), "{error}");
        assert_eq!(store.files("clusters/prod").await.unwrap(), []);
    }
}
