//! Moves bytes between async code and a blocking thread, and counts them. The thread ends when the async side is dropped.

use std::io::{self, Cursor, Read, Write};

use hyper::body::Bytes;
use object_store::path::Path;
use tokio::sync::mpsc::{Receiver, Sender, channel};

use super::error::damaged;
use crate::snapshot::{Hasher, Sha256Digest};

use crate::backup::BackupError;

/// The number of bytes that are read and hashed at once.
pub(in crate::backup) const PIECE: usize = 256 << 10;
/// The number of pieces that may wait in a pipe.
const WAITING: usize = 8;

/// The length and the SHA-256 of a stream so far.
#[derive(Clone, Default)]
pub(in crate::backup) struct Tally {
    pub(in crate::backup) size: u64,
    hasher: Hasher,
    /// The offset of the digest at the end of a snapshot.
    trailer: Option<u64>,
    /// The digest of the bytes before that offset.
    pub(in crate::backup) before_trailer: Option<Sha256Digest>,
}

struct Writer(Sender<Vec<u8>>);

struct Reader {
    pieces: Receiver<Bytes>,
    current: Cursor<Bytes>,
}

impl Tally {
    /// Creates the tally of a stream that may be a snapshot of this size.
    pub(in crate::backup) fn expecting(size: u64) -> Self {
        Self { trailer: size.checked_sub(32), ..Self::default() }
    }

    pub(in crate::backup) fn add(&mut self, piece: &[u8]) {
        let left = self.trailer.and_then(|at| usize::try_from(at.checked_sub(self.size)?).ok());
        self.size += piece.len() as u64;
        let Some((content, rest)) = left.and_then(|left| piece.split_at_checked(left)) else {
            return self.hasher.update(piece);
        };
        self.hasher.update(content);
        self.before_trailer = Some(self.sha256());
        self.hasher.update(rest);
    }

    pub(in crate::backup) fn sha256(&self) -> Sha256Digest {
        self.hasher.digest()
    }

    /// Compares the stream of `object` with what it must be.
    pub(in crate::backup) fn check(
        &self,
        object: &Path,
        size: u64,
        sha256: Sha256Digest,
    ) -> Result<(), BackupError> {
        let found = self.sha256();
        if (self.size, found) == (size, sha256) {
            return Ok(());
        }
        let problem = format!(
            "has {} bytes with SHA-256 {found}, but should have {size} bytes with SHA-256 {sha256}",
            self.size
        );
        Err(damaged(&object, problem))
    }
}

/// Creates a pipe to which a thread writes.
pub(in crate::backup) fn from_thread() -> (impl Write + Send, Receiver<Vec<u8>>) {
    let (sender, receiver) = channel(WAITING);
    (Writer(sender), receiver)
}

/// Creates a pipe from which a thread reads.
pub(in crate::backup) fn to_thread() -> (Sender<Bytes>, impl Read + Send) {
    let (sender, pieces) = channel(WAITING);
    (sender, Reader { pieces, current: Cursor::default() })
}

/// Copies a stream to its end, and returns its CRC-32C.
pub(in crate::backup) fn copy_with_crc(input: impl Read, output: impl Write) -> io::Result<u32> {
    let mut crc = 0;
    copy(input, output, |piece| crc = crc32c::crc32c_append(crc, piece))?;
    Ok(crc)
}

/// Copies a stream to its end, and shows each piece to `observe`.
pub(in crate::backup) fn copy(
    mut input: impl Read,
    mut output: impl Write,
    mut observe: impl FnMut(&[u8]),
) -> io::Result<()> {
    let mut piece = Vec::with_capacity(PIECE);
    while input.by_ref().take(PIECE as u64).read_to_end(&mut piece)? > 0 {
        observe(&piece);
        output.write_all(&piece)?;
        piece.clear();
    }
    Ok(())
}

impl Write for Writer {
    fn write(&mut self, piece: &[u8]) -> io::Result<usize> {
        self.0.blocking_send(piece.to_vec()).map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.current.position() == self.current.get_ref().len() as u64 {
            let Some(piece) = self.pieces.blocking_recv() else { return Ok(0) };
            self.current = Cursor::new(piece);
        }
        self.current.read(buffer)
    }
}
