//! Compression of responses.

use std::io::{self, Write};
use std::mem;

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;

/// Compresses a response if the scraper accepts this.
pub(crate) enum Encoder {
    Identity,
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
            Self::Identity
        }
    }

    /// Compresses a piece, and returns all its bytes at once, so that the scraper does not have to wait for the next piece.
    pub(crate) fn encode(&mut self, piece: Bytes) -> io::Result<Bytes> {
        match self {
            Self::Identity => Ok(piece),
            Self::Gzip(encoder) => {
                encoder.write_all(&piece)?;
                encoder.flush()?;
                Ok(mem::take(encoder.get_mut()).into())
            }
        }
    }

    /// Returns the bytes to send after the last piece.
    pub(crate) fn finish(self) -> io::Result<Bytes> {
        match self {
            Self::Identity => Ok(Bytes::new()),
            Self::Gzip(encoder) => encoder.finish().map(Bytes::from),
        }
    }
}
