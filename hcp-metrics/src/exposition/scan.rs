//! Finds the ends of tokens, 16 bytes at a time.

use wide::u8x16;

/// The number of bytes in a [`Block`].
const WIDTH: usize = 16;

/// Sixteen bytes of a text. Its methods return one bit for each byte; the lowest bit is for the first byte.
#[derive(Clone, Copy)]
pub(super) struct Block(u8x16);

impl Block {
    /// Returns the bytes from `at` on. Bytes after the end of the text are NUL, which ends every token.
    #[inline]
    pub(super) fn at(text: &[u8], at: usize) -> Self {
        match text.get(at..at.wrapping_add(WIDTH)).and_then(<[u8]>::first_chunk) {
            Some(bytes) => Self(u8x16::from(*bytes)),
            None => Self::padded(text, at),
        }
    }

    #[cold]
    #[inline(never)]
    fn padded(text: &[u8], at: usize) -> Self {
        Self(u8x16::from(std::array::from_fn(|index| text.get(at + index).copied().unwrap_or(0))))
    }

    #[inline]
    fn is(self, byte: u8) -> u8x16 {
        self.0.simd_eq(u8x16::splat(byte))
    }

    #[inline]
    fn within(self, first: u8, last: u8) -> u8x16 {
        let shifted = self.0 - u8x16::splat(first);
        shifted.min(u8x16::splat(last - first)).simd_eq(shifted)
    }

    /// Marks the newlines.
    #[inline]
    pub(super) fn newlines(self) -> u32 {
        self.is(b'\n').to_bitmask()
    }

    /// Marks the digits.
    #[inline]
    pub(super) fn digits(self) -> u32 {
        self.within(b'0', b'9').to_bitmask()
    }

    /// Marks the bytes of names. Only metric names can contain colons.
    #[inline]
    pub(super) fn name(self, colons: bool) -> u32 {
        let letters = Self(self.0 | u8x16::splat(0x20)).within(b'a', b'z');
        // The colon follows the 9 in ASCII.
        let digits = self.within(b'0', if colons { b':' } else { b'9' });
        (letters | digits | self.is(b'_')).to_bitmask()
    }

    /// Marks all ASCII bytes except for `end`, backslashes and control characters.
    #[inline]
    pub(super) fn plain(self, end: u8) -> u32 {
        (self.is(end) | self.is(b'\\') | self.within(0, 0x1f) | self.0).to_bitmask() ^ ALL
    }
}

const ALL: u32 = (1 << WIDTH) - 1;

/// Returns the place of the first byte from `at` on that `marks` does not mark. It must not mark NUL.
#[inline]
pub(super) fn skip(text: &[u8], mut at: usize, mut marks: impl FnMut(Block) -> u32) -> usize {
    loop {
        match marks(Block::at(text, at)) ^ ALL {
            0 => at += WIDTH,
            others => return at + others.trailing_zeros() as usize,
        }
    }
}

/// Returns `true` if two texts have the same `length` bytes from these places on. Those of the first text must exist, and not be NUL.
#[inline]
pub(super) fn is_equal(
    (known, from): (&[u8], usize),
    (new, at): (&[u8], usize),
    length: usize,
) -> bool {
    let equal = Block::at(known, from).0.simd_eq(Block::at(new, at).0).to_bitmask();
    equal.trailing_ones() as usize >= length
        || known.get(from..from + length) == new.get(at..at + length)
}

/// Counts the equal bytes at the beginning of two texts, up to `limit`.
#[inline]
pub(super) fn common_prefix(known: &[u8], new: &[u8], limit: usize) -> usize {
    let mut at = 0;
    for (left, right) in known.as_chunks::<WIDTH>().0.iter().zip(new.as_chunks::<WIDTH>().0) {
        let equal = u8x16::from(*left).simd_eq(u8x16::from(*right)).to_bitmask();
        if equal != ALL || at + WIDTH >= limit {
            return limit.min(at + equal.trailing_ones() as usize);
        }
        at += WIDTH;
    }
    limit.min(at + common_bytes(&known[at..], &new[at..]))
}

#[cold]
fn common_bytes(known: &[u8], new: &[u8]) -> usize {
    known.iter().zip(new).take_while(|(left, right)| left == right).count()
}
