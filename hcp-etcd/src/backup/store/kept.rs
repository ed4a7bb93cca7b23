//! [`KeptSnapshot`]: the last snapshot that a store has downloaded and verified, for a later transfer.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::sync::{Arc, Mutex, PoisonError};

use futures_util::stream::{self, BoxStream, StreamExt as _};
use hyper::body::Bytes;
use tokio::task::spawn_blocking;

use super::BackupStore;
use super::scratch::unnamed_file;
use crate::backup::formats::error::unusable_file;
use crate::backup::formats::pipe::PIECE;
use crate::backup::{Backup, BackupError};
use crate::snapshot::Sha256Digest;

/// A file without a name. Its room is freed when the last clone of the store is dropped.
#[derive(Default)]
pub(super) struct KeptSnapshot(Mutex<Option<(Sha256Digest, Arc<File>)>>);

impl KeptSnapshot {
    /// Keeps the verified file, unless its disk lacks room for one more snapshot. Other work, such
    /// as a backup of the old data, may need that room.
    fn offer(&self, backup: &Backup, file: &File) {
        let file = file.try_clone().ok().filter(|file| has_room(file, backup.size));
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) =
            file.map(|file| (backup.sha256, Arc::new(file)));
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
        let file = unnamed_file(&self.scratch)?;
        let content = file.try_clone().map_err(unusable_file(&self.scratch))?;
        self.copy_to_file(backup, content.into(), &self.scratch).await?;
        // A local fold is on this disk already.
        let is_stored = self.unstored_snapshot(backup).is_none();
        if let Some(kept) = self.kept.as_ref().filter(|_| is_stored) {
            kept.offer(backup, &file);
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
            return Ok(has_room(&file, backup.size).then_some(file));
        }
        if !has_room(&unnamed_file(&self.scratch)?, backup.size.saturating_mul(2)) {
            return Ok(None);
        }
        Ok(Some(Arc::new(self.download_unnamed(backup).await?)))
    }
}

fn has_room(file: &File, bytes: u64) -> bool {
    rustix::fs::fstatvfs(file)
        .is_ok_and(|disk| disk.f_bavail.saturating_mul(disk.f_frsize) >= bytes)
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
