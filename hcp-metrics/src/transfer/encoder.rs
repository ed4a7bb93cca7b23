//! Compression of responses.

use std::io::{self, Write};
use std::mem;

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;

/// Compresses a response if the scraper accepts this.
pub(crate) enum Encoder {
    /// The vector has the text that is not sent yet.
    Identity(Vec<u8>),
    /// The vector has the compressed bytes that are not sent yet.
    Gzip(Box<GzEncoder<Vec<u8>>>),
}

impl Encoder {
    pub(crate) fn new(gzip: bool) -> Self {
        if gzip {
            // Samples compress well even at the fastest level.
            let level = Compression::fast();
            Self::Gzip(Box::new(GzEncoder::new(Vec::new(), level)))
        } else {
            Self::Identity(Vec::new())
        }
    }

    /// Compresses a piece, and returns all its bytes at once, so that the scraper does not have to wait for the next piece.
    pub(crate) fn encode(&mut self, piece: Bytes) -> io::Result<Bytes> {
        if matches!(self, Self::Identity(held) if held.is_empty()) {
            return Ok(piece);
        }
        self.write(&piece)?;
        self.flush()
    }

    /// Adds text. Returns about the number of bytes that wait for [`Self::flush`].
    pub(crate) fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        match self {
            Self::Identity(held) => held.write_all(text).map(|()| held.len()),
            Self::Gzip(encoder) => encoder.write_all(text).map(|()| encoder.get_ref().len()),
        }
    }

    /// Returns the bytes from which the scraper gets all text so far.
    pub(crate) fn flush(&mut self) -> io::Result<Bytes> {
        match self {
            Self::Identity(held) => Ok(mem::take(held).into()),
            Self::Gzip(encoder) => {
                encoder.flush()?;
                Ok(mem::take(encoder.get_mut()).into())
            }
        }
    }

    /// Returns the bytes to send after the last piece.
    pub(crate) fn finish(self) -> io::Result<Bytes> {
        match self {
            Self::Identity(held) => Ok(held.into()),
            Self::Gzip(encoder) => encoder.finish().map(Bytes::from),
        }
    }
}
