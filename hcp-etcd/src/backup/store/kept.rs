//! [`KeptSnapshot`]: the last snapshot that a store has downloaded and verified, for a later transfer.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::io::{AsyncWrite, AsyncWriteExt as _};
use tokio::task::spawn_blocking;

use crate::backup::Backup;
use crate::snapshot::Sha256Digest;

const PIECE: u64 = 1 << 20;

/// A file without a name. Its room is freed when the last clone of the store is dropped.
#[derive(Default)]
pub(super) struct KeptSnapshot(Mutex<Option<(Sha256Digest, Arc<File>)>>);

impl KeptSnapshot {
    /// Keeps the verified file, unless its disk lacks room for one more snapshot. Other work, such
    /// as a backup of the old data, may need that room.
    pub(super) fn offer(&self, backup: &Backup, file: &File) {
        let free = rustix::fs::fstatvfs(file).map(|it| it.f_bavail.saturating_mul(it.f_frsize));
        let file = file.try_clone().ok().filter(|_| free.is_ok_and(|free| free >= backup.size));
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) =
            file.map(|file| (backup.sha256, Arc::new(file)));
    }

    pub(super) fn file_of(&self, backup: &Backup) -> Option<Arc<File>> {
        let kept = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        kept.filter(|(sha256, _)| *sha256 == backup.sha256).map(|(_, file)| file)
    }
}

/// Several readers share the file, so none may move its position.
pub(super) async fn copy(
    file: Arc<File>,
    size: u64,
    output: &mut (impl AsyncWrite + Unpin + Send),
) -> io::Result<()> {
    let mut offset = 0;
    while offset < size {
        let length = PIECE.min(size - offset);
        let file = Arc::clone(&file);
        let reading = spawn_blocking(move || {
            let mut piece = vec![0; usize::try_from(length).map_err(io::Error::other)?];
            file.read_exact_at(&mut piece, offset).map(|()| piece)
        });
        output.write_all(&reading.await??).await?;
        offset += length;
    }
    output.flush().await
}
