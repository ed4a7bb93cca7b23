//! [`KeptSnapshot`]: the last snapshot that a store has downloaded and verified, for a later transfer.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::sync::{Arc, Mutex, PoisonError};

use futures_util::stream::{self, BoxStream, StreamExt as _};
use hyper::body::Bytes;
use rustix::fs::fstatvfs;
use tokio::task::spawn_blocking;

use super::BackupStore;
use crate::backup::formats::error::unusable_file;
use crate::backup::formats::pipe::PIECE;
use crate::backup::{Backup, BackupError};
use crate::snapshot::Sha256Digest;

/// A file without a name. Its room is freed when the last clone of the store is dropped.
#[derive(Default)]
pub(super) struct KeptSnapshot(Mutex<Option<(Sha256Digest, Arc<File>)>>);

impl KeptSnapshot {
    fn set(&self, backup: &Backup, file: Option<Arc<File>>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) =
            file.map(|file| (backup.sha256, file));
    }

    pub(super) fn file_of(&self, backup: &Backup) -> Option<Arc<File>> {
        let kept = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        kept.filter(|(sha256, _)| *sha256 == backup.sha256).map(|(_, file)| file)
    }
}

impl BackupStore {
    /// Returns a store that keeps the file of its last [`index`](Self::index), and reads that backup from there.
    #[cfg(feature = "kube")]
    pub(crate) fn keeping_snapshot(&self) -> Self {
        Self { kept: Some(Arc::default()), ..self.clone() }
    }

    /// Downloads and verifies a snapshot, into a file without a name.
    pub(super) async fn download_unnamed(&self, backup: &Backup) -> Result<File, BackupError> {
        let file = self.unnamed_file().await?;
        let content = file.try_clone().map_err(unusable_file(&self.scratch))?;
        self.copy_to_file(backup, content.into(), &self.scratch).await?;
        // A local fold is on this disk already.
        let is_stored = self.unstored_snapshot(backup).is_none();
        if let Some(kept) = self.kept.as_ref().filter(|_| is_stored) {
            let copy = Arc::new(file.try_clone().map_err(unusable_file(&self.scratch))?);
            // Other work, such as a backup of the old data, may need room for one more snapshot.
            kept.set(backup, self.has_room(&copy, backup.size).await?.then_some(copy));
        }
        Ok(file)
    }

    /// Returns the verified snapshot as a file, or `None` if the scratch directory lacks room for
    /// that file and a copy.
    #[cfg(feature = "kube")]
    pub(crate) async fn snapshot_to_copy(
        &self,
        backup: &Backup,
    ) -> Result<Option<Arc<File>>, BackupError> {
        let kept = self.kept.as_ref().and_then(|kept| kept.file_of(backup));
        if let Some(file) = kept.or_else(|| self.unstored_snapshot(backup)) {
            return Ok(self.has_room(&file, backup.size).await?.then_some(file));
        }
        let probe = Arc::new(self.unnamed_file().await?);
        if !self.has_room(&probe, backup.size.saturating_mul(2)).await? {
            return Ok(None);
        }
        Ok(Some(Arc::new(self.download_unnamed(backup).await?)))
    }

    async fn has_room(&self, file: &Arc<File>, bytes: u64) -> Result<bool, BackupError> {
        let file = Arc::clone(file);
        let disk = self.with_local_path(&self.scratch, move |_| Ok(fstatvfs(&*file))).await?;
        Ok(disk.is_ok_and(|disk| disk.f_bavail.saturating_mul(disk.f_frsize) >= bytes))
    }
}

/// Reads a file in pieces. Several readers share the file, so none may move its position.
pub(super) fn pieces(file: Arc<File>, size: u64) -> BoxStream<'static, io::Result<Bytes>> {
    let read = move |offset| {
        let file = Arc::clone(&file);
        let reading = spawn_blocking(move || {
            let left = usize::try_from(size - offset).unwrap_or(PIECE);
            let mut piece = vec![0; left.min(PIECE)];
            file.read_exact_at(&mut piece, offset).map(|()| piece.into())
        });
        async { reading.await? }
    };
    stream::iter((0..size).step_by(PIECE)).then(read).boxed()
}
