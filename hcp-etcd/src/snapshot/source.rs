//! Reads a file at any offset, with little memory.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::{Arc, Mutex, PoisonError};

/// A source of bytes that can be read at any offset. So a file of several GB does not have to be in memory.
pub(super) trait ReadAt {
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;

    /// Returns the `length` bytes at `offset`, and some more before `end`.
    fn piece(&self, offset: u64, length: usize, end: u64) -> io::Result<Piece> {
        let mut piece = Piece::default();
        piece.refill(self, offset, length.max(at_most(WINDOW, offset, end)))?;
        Ok(piece)
    }
}

impl ReadAt for File {
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        FileExt::read_exact_at(self, buffer, offset)
    }
}

impl ReadAt for [u8] {
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let piece = usize::try_from(offset)
            .ok()
            .and_then(|start| self.get(start..start.checked_add(buffer.len())?))
            .ok_or(io::ErrorKind::UnexpectedEof)?;
        buffer.copy_from_slice(piece);
        Ok(())
    }
}

/// The number of bytes that one read fetches, if the page has so many.
pub(super) const WINDOW: usize = 64 * 1024;
/// The greatest number of bytes that one read fetches when it reads ahead.
const AHEAD: usize = 128 * 1024;

/// A buffer begins at a multiple of this many bytes, as the pages of the source do. Otherwise some processors need
/// several times as long to copy a page into it.
const ALIGNMENT: usize = 4096;

/// A piece of the source. Copies share the bytes.
#[derive(Debug, Clone, Default)]
pub(super) struct Piece {
    start: u64,
    length: usize,
    bytes: Arc<Vec<u8>>,
    /// The number of bytes before the piece.
    skipped: usize,
}

impl Piece {
    /// Reads another piece. Uses the same buffer again, unless a copy still needs it.
    fn refill<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
        start: u64,
        length: usize,
    ) -> io::Result<()> {
        self.length = 0;
        if Arc::get_mut(&mut self.bytes).is_none() {
            self.bytes = Arc::default();
        }
        let bytes = Arc::get_mut(&mut self.bytes).ok_or(io::ErrorKind::Other)?;
        if bytes.len() < length + ALIGNMENT {
            bytes.resize(length + ALIGNMENT, 0);
        }
        self.skipped = bytes.as_ptr().align_offset(ALIGNMENT).min(ALIGNMENT);
        let buffer = bytes.get_mut(self.skipped..self.skipped + length).unwrap_or_default();
        source.read_exact_at(buffer, start)?;
        (self.start, self.length) = (start, length);
        Ok(())
    }

    /// Returns the place of some bytes in the buffer, or `None` if the piece does not have them.
    fn place_of(&self, offset: u64, length: usize) -> Option<Range<usize>> {
        let from = usize::try_from(offset.checked_sub(self.start)?).ok()?;
        let to = from.checked_add(length)?;
        (to <= self.length).then(|| self.skipped + from..self.skipped + to)
    }
}

/// A source that reads ahead. In most databases, the pages are nearly in the order of their keys, but some are together
/// in another place.
#[derive(Debug)]
pub(super) struct ReadAhead<'a, R: ?Sized> {
    source: &'a R,
    length: u64,
    /// The places of the last reads, the latest first.
    places: Mutex<[Place; 2]>,
}

#[derive(Debug, Default)]
struct Place {
    piece: Piece,
    /// The number of bytes that the last read fetched.
    ahead: usize,
}

impl Place {
    fn is_near(&self, offset: u64) -> bool {
        let end = self.piece.start + self.piece.length as u64;
        (self.piece.start..end + AHEAD as u64).contains(&offset)
    }
}

impl<'a, R: ?Sized> ReadAhead<'a, R> {
    /// Creates a source that reads no further than `length`.
    pub(super) fn new(source: &'a R, length: u64) -> Self {
        Self { source, length, places: Mutex::default() }
    }

    /// Creates another reader of the same source, for a thread that reads in other places.
    pub(super) fn another(&self) -> Self {
        Self::new(self.source, self.length)
    }
}

impl<R: ReadAt + ?Sized> ReadAt for ReadAhead<'_, R> {
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.source.read_exact_at(buffer, offset)
    }

    fn piece(&self, offset: u64, length: usize, _: u64) -> io::Result<Piece> {
        let mut places = self.places.lock().unwrap_or_else(PoisonError::into_inner);
        if !places[0].is_near(offset) {
            places.swap(0, 1);
        }
        let is_near = places[0].is_near(offset);
        let Place { piece, ahead } = &mut places[0];
        if piece.place_of(offset, length).is_none() {
            *ahead = if is_near { (*ahead * 2).clamp(AHEAD / 8, AHEAD) } else { AHEAD / 8 };
            let wanted = at_most(*ahead, offset, self.length);
            piece.refill(self.source, offset, wanted.max(length))?;
        }
        Ok(piece.clone())
    }
}

fn at_most(most: usize, start: u64, end: u64) -> usize {
    usize::try_from(end.saturating_sub(start)).unwrap_or(most).min(most)
}

/// The piece of the source in which a page is read. A page of ordinary size fits into one piece, but overflow pages
/// need several.
#[derive(Debug, Default)]
pub(super) struct Window(Option<Piece>);

impl Window {
    /// Returns the `length` bytes at `offset`. The caller makes sure that they end at or before `end`.
    pub(super) fn slice<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
        offset: u64,
        length: usize,
        end: u64,
    ) -> io::Result<&[u8]> {
        let mut place = self.0.as_ref().and_then(|piece| piece.place_of(offset, length));
        if place.is_none() {
            // Release the old piece first, so that its buffer can be used again.
            self.0 = None;
            place = self.0.insert(source.piece(offset, length, end)?).place_of(offset, length);
        }
        let piece = self.0.as_ref().zip(place).and_then(|(piece, place)| piece.bytes.get(place));
        piece.ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
    }

    /// Copies the bytes, so that the window no longer needs the buffer of its source.
    pub(super) fn detach(&mut self, offset: u64, length: usize) {
        let Some(piece) = &mut self.0 else { return };
        let own = piece.place_of(offset, length).and_then(|place| piece.bytes.get(place));
        if let Some(own) = own.map(<[u8]>::to_vec) {
            *piece = Piece { start: offset, length, bytes: Arc::new(own), skipped: 0 };
        }
    }
}

/// Returns the little-endian `u16` at `at`, or 0 if the slice is too short. Callers check the length before.
pub(super) fn u16_at(bytes: &[u8], at: usize) -> u16 {
    bytes.get(at..).and_then(<[u8]>::first_chunk).map_or(0, |raw| u16::from_le_bytes(*raw))
}

/// Returns the little-endian `u32` at `at`.
pub(super) fn u32_at(bytes: &[u8], at: usize) -> u32 {
    bytes.get(at..).and_then(<[u8]>::first_chunk).map_or(0, |raw| u32::from_le_bytes(*raw))
}

/// Returns the little-endian `u64` at `at`.
pub(super) fn u64_at(bytes: &[u8], at: usize) -> u64 {
    bytes.get(at..).and_then(<[u8]>::first_chunk).map_or(0, |raw| u64::from_le_bytes(*raw))
}
