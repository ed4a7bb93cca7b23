//! Decompresses data in small pieces while they arrive.

use std::fmt;
use std::io::{self, BufRead, Read};

use bytes::{Buf, Bytes};
use flate2::bufread::MultiGzDecoder;

/// The largest size of a decompressed piece. Each piece costs a copy of 32 KiB in the decompressor,
/// a turn of the runtime, and a new start of the quick lexer. But a piece blocks all other tasks.
pub(crate) const PIECE: usize = 64 << 10;

/// A decompressor. Add data with [`feed`](Self::feed), and read them with [`piece`](Self::piece).
pub(crate) struct Gunzip {
    decoder: MultiGzDecoder<Feed>,
    piece: Box<[u8]>,
}

/// Data that are not decompressed yet. Reading from an empty feed fails with `WouldBlock` until the end of the data is known.
#[derive(Default)]
struct Feed {
    arrived: Bytes,
    ended: bool,
}

/// The result of [`Gunzip::piece`].
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Piece<'a> {
    /// Decompressed data.
    Data(&'a [u8]),
    /// More compressed data are needed.
    Starved,
    /// All data are decompressed, and their checksum is correct.
    End,
}

impl Gunzip {
    pub(crate) fn new() -> Self {
        let decoder = MultiGzDecoder::new(Feed::default());
        Self { decoder, piece: vec![0; PIECE].into_boxed_slice() }
    }

    /// Adds data. Call this only after [`Piece::Starved`], because it replaces the previous data.
    pub(crate) fn feed(&mut self, arrived: Bytes) {
        self.decoder.get_mut().arrived = arrived;
    }

    /// Marks the end of the data.
    pub(crate) fn end(&mut self) {
        self.decoder.get_mut().ended = true;
    }

    /// Decompresses the next piece.
    pub(crate) fn piece(&mut self) -> io::Result<Piece<'_>> {
        match self.decoder.read(&mut self.piece) {
            Ok(0) => Ok(Piece::End),
            Ok(length) => Ok(Piece::Data(&self.piece[..length])),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(Piece::Starved),
            Err(error) => Err(error),
        }
    }
}

impl Read for Feed {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let length = self.fill_buf()?.read(into)?;
        self.consume(length);
        Ok(length)
    }
}

impl BufRead for Feed {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.arrived.is_empty() && !self.ended {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        Ok(&self.arrived)
    }

    fn consume(&mut self, length: usize) {
        self.arrived.advance(length);
    }
}

impl fmt::Debug for Gunzip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Gunzip").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::GzEncoder;

    use super::*;

    fn compress(text: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(text).unwrap();
        encoder.finish().unwrap()
    }

    /// Adds `step` bytes at a time. Returns the text and the length of the longest piece.
    fn decompress(data: &[u8], step: usize) -> io::Result<(Vec<u8>, usize)> {
        let (mut gunzip, mut text, mut longest) = (Gunzip::new(), Vec::new(), 0);
        let mut steps = data.chunks(step);
        loop {
            match gunzip.piece()? {
                Piece::Data(piece) => {
                    longest = longest.max(piece.len());
                    text.extend_from_slice(piece);
                }
                Piece::Starved => match steps.next() {
                    Some(arrived) => gunzip.feed(Bytes::copy_from_slice(arrived)),
                    None => gunzip.end(),
                },
                Piece::End => return Ok((text, longest)),
            }
        }
    }

    #[test]
    fn it_does_not_matter_how_data_arrive() {
        let text: Vec<u8> =
            (0..200_000_u64).flat_map(|i| (i * i).to_string().into_bytes()).collect();
        let mut twice = compress(&text);
        twice.extend(compress(b"and more"));
        for step in [1, 7, 4096, usize::MAX / 2] {
            let (found, longest) = decompress(&twice, step).unwrap();
            assert_eq!(found.len(), text.len() + 8);
            assert!(found.starts_with(&text) && found.ends_with(b"and more"));
            assert!(longest <= PIECE);
        }
    }

    #[test]
    fn what_is_cut_off_or_broken_is_an_error() {
        let whole = compress(b"some text that is long enough to be compressed at all");
        for length in 0..whole.len() {
            assert!(decompress(&whole[..length], 5).is_err(), "{length} bytes");
        }
        for at in whole.len() - 8..whole.len() {
            let mut broken = whole.clone();
            broken[at] ^= 1;
            assert!(decompress(&broken, 5).is_err(), "byte {at}");
        }
    }
}
