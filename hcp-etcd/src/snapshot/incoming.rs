//! Checks a snapshot stream while it arrives.

use std::path::{Path, PathBuf};

use super::SnapshotError;
use super::digest::{Hasher, Sha256Digest, TRAILER, content_length};

/// A `Maintenance.Snapshot` stream: database pages, and then one message with their raw SHA-256 digest.
#[derive(Debug)]
pub(crate) struct Incoming {
    /// The destination, for error messages.
    path: PathBuf,
    hasher: Hasher,
    /// The part of the digest that has arrived.
    tail: Vec<u8>,
    received: u64,
    /// The number of database bytes that are still missing, or `None` before the first message.
    remaining: Option<u64>,
}

impl Incoming {
    pub(crate) fn new(path: &Path) -> Self {
        let (hasher, tail) = (Hasher::default(), Vec::new());
        Self { path: path.to_owned(), hasher, tail, received: 0, remaining: None }
    }

    /// Checks the next message, and returns the part of the database in it. The digest is held back, so that an
    /// incomplete file never looks complete.
    pub(crate) fn take<'a>(
        &mut self,
        blob: &'a [u8],
        remaining_bytes: u64,
    ) -> Result<&'a [u8], SnapshotError> {
        let length = blob.len() as u64;
        self.received = self.received.saturating_add(length);
        let expected = match self.remaining {
            None => remaining_bytes,
            // Only the digest follows the database.
            Some(0) if self.tail_owed() >= length => 0,
            Some(before) => {
                before.checked_sub(length).ok_or_else(|| self.broken(0, remaining_bytes))?
            }
        };
        if expected != remaining_bytes {
            return Err(self.broken(expected, remaining_bytes));
        }
        if blob.is_empty() && remaining_bytes > 0 {
            return Err(self.cut());
        }
        if self.remaining == Some(0) {
            self.tail.extend_from_slice(blob);
            return Ok(&[]);
        }
        self.hasher.update(blob);
        self.remaining = Some(remaining_bytes);
        Ok(blob)
    }

    /// Ends the stream, and returns the digest. The caller writes it after the database.
    pub(crate) fn finish(&mut self) -> Result<Sha256Digest, SnapshotError> {
        if self.remaining != Some(0) || self.tail_owed() > 0 {
            return Err(self.cut());
        }
        let path = self.path.clone();
        if content_length(self.received).is_none() {
            return Err(SnapshotError::NoTrailer { path, size: self.received });
        }
        let actual = self.hasher.digest();
        if self.tail == actual.as_bytes() {
            return Ok(actual);
        }
        let expected = <[u8; 32]>::try_from(self.tail.as_slice()).unwrap_or_default().into();
        Err(SnapshotError::DigestMismatch { path, expected, actual, damage: None })
    }

    /// Returns the digest of the whole stream, as `sha256sum` prints it.
    #[cfg(feature = "backup")]
    pub(super) fn file_sha256(&self) -> Sha256Digest {
        let mut hasher = self.hasher.clone();
        hasher.update(&self.tail);
        hasher.digest()
    }

    pub(crate) fn received(&self) -> u64 {
        self.received
    }

    pub(crate) fn remaining(&self) -> Option<u64> {
        self.remaining
    }

    fn tail_owed(&self) -> u64 {
        TRAILER.saturating_sub(self.tail.len() as u64)
    }

    fn broken(&self, expected: u64, remaining: u64) -> SnapshotError {
        let (path, received) = (self.path.clone(), self.received);
        SnapshotError::StreamBroken { path, received, expected, remaining }
    }

    fn cut(&self) -> SnapshotError {
        let missing = self.remaining.unwrap_or(0).saturating_add(self.tail_owed());
        SnapshotError::StreamCut { path: self.path.clone(), received: self.received, missing }
    }
}
