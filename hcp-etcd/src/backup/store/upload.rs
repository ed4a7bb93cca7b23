//! Writes the files of a backup, and reads them back.

use std::fs::File;
use std::io::{Cursor, Read};

use object_store::path::Path;
use object_store::{ObjectStoreExt, WriteMultipart};
use tokio::io::sink;
use tokio::task::spawn_blocking;

use crate::backup::codec::Encoding;
use crate::backup::error::unusable_file;
use crate::backup::manifest::{Attached, Encoded, StoredFile};
use crate::backup::pipe::{self, Tally};
use crate::backup::{Attachment, Backup, BackupError};
use crate::clock::{Clock, SystemClock};
use crate::time::after;

use super::objects::failed;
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

impl BackupStore {
    /// Stores a verified snapshot, which `backup` describes as a plain file. Returns the manifest that was written.
    pub(super) async fn put(
        &self,
        mut backup: Backup,
        snapshot: Verified,
        attachment: Option<Attachment>,
    ) -> Result<Backup, BackupError> {
        let began = SystemClock.now();
        self.prepare_directory(&backup.cluster)?;
        if let Err(error) = Box::pin(self.put_files(&mut backup, snapshot, attachment)).await {
            let _ = self.delete_files(&backup).await;
            return Err(error);
        }
        backup.format = backup.lowest_format();
        backup.unsaved_keys = self.unsaved(&backup);
        // If this process was suspended for a day, `prune` may already have deleted its snapshot.
        if after(began, LEFT_OVER / 2) < SystemClock.now() {
            let problem = "was sent too slowly".to_owned();
            return Err(BackupError::Damaged { object: backup.path().to_string(), problem });
        }
        self.publish(&backup).await?;
        Ok(backup)
    }

    async fn put_files(
        &self,
        backup: &mut Backup,
        snapshot: Verified,
        attachment: Option<Attachment>,
    ) -> Result<(), BackupError> {
        let encoding = self.codec.for_snapshots();
        backup.file += &encoding.extensions();
        let (crc, encoded) = self.put_file(snapshot.file, encoding, &backup.path()).await?;
        // Without a private key, only this proves that the stored file is made of the verified snapshot.
        if crc != snapshot.crc || (encoded.encoding.is_plain() && encoded.sha256 != backup.sha256) {
            let problem = "differs from the snapshot, because the disk of the scratch directory has changed it";
            return Err(BackupError::Damaged {
                object: backup.path().to_string(),
                problem: problem.to_owned(),
            });
        }
        backup.encoded = (!encoded.encoding.is_plain()).then(|| Box::new(encoded));

        let Some(Attachment { content, saved_keys }) = attachment else { return Ok(()) };
        let (path, encoding) = (backup.attachment_path(), self.codec.for_attachments()?);
        let stored = self.put_file(Cursor::new(content), encoding, &path).await;
        if stored.is_err() {
            let _ = self.delete_object(&path).await;
        }
        backup.attachment = Some(Box::new(Attached { encoded: stored?.1, saved_keys }));
        Ok(())
    }

    /// Encodes and sends one file, and reads it back. Returns the CRC-32C of `content`, and what is stored.
    pub(super) async fn put_file(
        &self,
        content: impl Read + Send + 'static,
        encoding: Encoding,
        to: &Path,
    ) -> Result<(u32, Encoded), BackupError> {
        let upload = self.ask("write", to, self.objects.put_multipart(to)).await?;
        let mut upload = WriteMultipart::new_with_chunk_size(upload, PART);
        let (crc, stored) = match self.send(content, &encoding, &mut upload, to).await {
            Ok(sent) => sent,
            Err(error) => {
                // Uploaded parts cost money until somebody aborts the upload.
                let _ = self.ask("abort", to, upload.abort()).await;
                return Err(error);
            }
        };
        let finished = self.ask("write", to, upload.finish()).await;
        self.share(to);
        let (size, sha256) = (stored.size, stored.sha256());
        match self.download(&StoredFile { path: to.clone(), size, sha256 }, &mut sink()).await {
            // The file is complete, even if the last answer was lost.
            Ok(()) => Ok((crc, Encoded { size, sha256, encoding })),
            Err(error) => Err(finished.err().unwrap_or(error)),
        }
    }

    /// Returns the CRC-32C of the content, and the tally of what was sent.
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
            upload.wait_for_capacity(PARTS).await.map_err(|error| failed("write", to, &error))?;
            upload.write(&piece);
            stored.add(&piece);
        }
        let crc = encoder.await.unwrap_or_else(|panic| Err(panic.into()));
        Ok((crc.map_err(unusable_file(&self.scratch))?, stored))
    }
}

#[cfg(all(test, feature = "compression"))]
mod tests {
    use object_store::memory::InMemory;

    use super::*;
    use crate::backup::retention::tests::backup;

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
        let error = store.put(backup(0, 1, true), changed, None).await.unwrap_err();
        assert!(error.to_string().contains("differs from the snapshot"), "{error}");
        assert_eq!(store.files("clusters/prod").await.unwrap(), []);
    }
}
