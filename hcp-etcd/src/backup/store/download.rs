//! Streams the files of a backup, and compares them with its manifest.

use std::io;

use futures_util::TryStreamExt;
use futures_util::stream::{BoxStream, try_unfold};
use hyper::body::Bytes;
use object_store::{GetOptions, GetRange, GetResult, GetResultPayload};
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::task::spawn_blocking;
use tracing::warn;

use crate::backup::BackupError;
use crate::backup::clouds::retries::Outage;
use crate::backup::formats::codec::Encoding;
use crate::backup::formats::error::damaged;
use crate::backup::formats::manifest::StoredFile;
use crate::backup::formats::pipe::{self, Tally};

use super::BackupStore;

/// The number of bytes that are read from a local file at once.
const PIECE: usize = 1 << 20;

/// The stream of a stored file. It ends without an error only if the file is unaltered.
struct Download<'a> {
    store: &'a BackupStore,
    file: &'a StoredFile,
    pieces: Option<BoxStream<'static, object_store::Result<Bytes>>>,
    is_remote: bool,
    tally: Tally,
}

impl BackupStore {
    /// Copies a file as it is stored.
    pub(super) async fn download(
        &self,
        file: &StoredFile,
        output: &mut (dyn AsyncWrite + Unpin + Send),
    ) -> Result<(), BackupError> {
        self.download_tallied(file, output).await.map(drop)
    }

    pub(super) async fn download_tallied(
        &self,
        file: &StoredFile,
        output: &mut (dyn AsyncWrite + Unpin + Send),
    ) -> Result<Tally, BackupError> {
        let mut download = Download::new(self, file);
        while let Some(piece) = download.next().await? {
            output.write_all(&piece).await.map_err(unwritten(file))?;
        }
        output.flush().await.map_err(unwritten(file))?;
        Ok(download.tally)
    }

    /// Copies the plain content of a file, which may have `limit` bytes, and returns its tally.
    pub(super) async fn download_decoded(
        &self,
        file: &StoredFile,
        encoding: &Encoding,
        limit: u64,
        output: &mut (dyn AsyncWrite + Unpin + Send),
    ) -> Result<Tally, BackupError> {
        self.codec.check_readable(encoding, file.path.as_ref())?;
        let mut download = Download::new(self, file);
        let ((stored, reader), (writer, mut plain)) = (pipe::to_thread(), pipe::from_thread());
        let (codec, encoding) = (self.codec.clone(), encoding.clone());
        let decoder = spawn_blocking(move || {
            let mut tally = Tally::expecting(limit);
            codec.decode(&encoding, reader, limit, writer, |piece| tally.add(piece)).map(|()| tally)
        });
        let feeding = async move {
            while let Some(piece) = download.next().await? {
                // A decoder that has ended reports its own reason.
                let _ = stored.send(piece).await;
            }
            Ok(())
        };
        let writing = async {
            while let Some(piece) = plain.recv().await {
                output.write_all(&piece).await.map_err(unwritten(file))?;
            }
            output.flush().await.map_err(unwritten(file))?;
            let result = decoder.await.unwrap_or_else(|panic| Err(panic.into()));
            result.map_err(|error| damaged(&file.path, format!("cannot be unpacked ({error})")))
        };
        tokio::try_join!(feeding, writing).map(|((), tally)| tally)
    }
}

impl<'a> Download<'a> {
    fn new(store: &'a BackupStore, file: &'a StoredFile) -> Self {
        let pieces = store.unstored_pieces(&file.path);
        let is_remote = store.local.is_none() && pieces.is_none();
        Self { store, file, pieces, is_remote, tally: Tally::expecting(file.size) }
    }

    async fn next(&mut self) -> Result<Option<Bytes>, BackupError> {
        let StoredFile { path, size, sha256 } = self.file;
        let mut outage = Outage::default();
        let piece = loop {
            match self.try_next().await {
                // A directory has no connection that could come back.
                Err(error) if error.is_retryable() && self.is_remote => {
                    if !outage.pause().await {
                        return Err(error);
                    }
                    warn!(%error, offset = self.tally.size, "the download from the backup store \
                        was interrupted; retrying automatically from where it stopped");
                }
                piece => break piece?,
            }
        };
        let Some(piece) = piece else {
            return self.tally.check(path, *size, *sha256).map(|()| None);
        };
        self.tally.add(&piece);
        if self.tally.size > *size {
            return Err(damaged(
                &self.file.path,
                format!(
                    "has more than its original {size} bytes, the \
                size recorded when it was written"
                ),
            ));
        }
        Ok(Some(piece))
    }

    /// After a failure, the next call asks for the rest of the file. The digest notices if the file has changed meanwhile.
    async fn try_next(&mut self) -> Result<Option<Bytes>, BackupError> {
        let (store, path) = (self.store, &self.file.path);
        let mut stream = match (self.pieces.take(), self.tally.size) {
            (Some(stream), _) => stream,
            (None, done) if done > 0 && done == self.file.size => return Ok(None),
            (None, done) => {
                let rest =
                    GetOptions::new().with_range((done > 0).then_some(GetRange::Offset(done)));
                pieces(store.ask("read", path, store.objects.get_opts(path, rest)).await?)
            }
        };
        let piece = store.ask("read", path, stream.try_next()).await?;
        self.pieces = Some(stream);
        Ok(piece)
    }
}

/// The store itself would read a local file in pieces of 8 KiB, each on another thread.
pub(super) fn pieces(found: GetResult) -> BoxStream<'static, object_store::Result<Bytes>> {
    let GetResultPayload::File(file, _) = found.payload else { return found.into_stream() };
    Box::pin(try_unfold(tokio::fs::File::from_std(file), |mut file| async move {
        let mut piece = Vec::with_capacity(PIECE);
        match file.read_buf(&mut piece).await {
            Ok(0) => Ok(None),
            Ok(_) => Ok(Some((piece.into(), file))),
            Err(error) => {
                Err(object_store::Error::Generic { store: "directory", source: error.into() })
            }
        }
    }))
}

fn unwritten(file: &StoredFile) -> impl Fn(io::Error) -> BackupError {
    |source| BackupError::Output { object: file.path.to_string(), source }
}
