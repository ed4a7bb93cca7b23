//! Finds the ends of tokens, 32 bytes at a time, with the instructions that the processor has.
//!
//! Code gets these instructions only if it is inlined into [`vectorized`]. Otherwise it is correct, but slow.
#![expect(clippy::inline_always, reason = "see above")]

use std::ops::Range;

use fearless_simd::prelude::*;
use fearless_simd::{mask8x32, u8x32};

/// The number of bytes in a [`Block`].
pub(super) const WIDTH: usize = 32;

/// Compiles an expression, and everything that is inlined into it, with the instructions of `$simd`.
macro_rules! vectorized {
    ($simd:ident, $work:expr) => {
        $crate::exposition::scan::apart(
            $simd,
            #[inline(always)]
            || $work,
        )
    };
}

/// Does the work in a function of its own. A hot loop then has all registers for itself.
#[inline(never)]
pub(super) fn apart<S: Simd, T>(simd: S, work: impl FnOnce() -> T) -> T {
    simd.vectorize(work)
}

/// Evaluates an expression with the instructions of a level. Other levels than AVX2 and SSE2 would only cost compile time.
#[cfg(target_arch = "x86_64")]
macro_rules! with_level {
    ($level:expr, $simd:ident => $work:expr) => {
        match ($level.as_avx2(), $level.as_sse2()) {
            (Some($simd), _) => $work,
            (None, Some($simd)) => $work,
            (None, None) => unreachable!("every x86-64 processor has SSE2"),
        }
    };
}

#[cfg(not(target_arch = "x86_64"))]
pub(super) use fearless_simd::dispatch as with_level;
pub(super) use vectorized;
#[cfg(target_arch = "x86_64")]
pub(super) use with_level;

/// A class of bytes that a token may contain. Every class excludes NUL.
#[derive(Clone, Copy)]
pub(super) enum Class {
    Digit,
    LabelName,
    MetricName,
    /// ASCII except for this byte, backslashes and control characters.
    PlainUntil(u8),
}

/// A part of a text. Its methods return one bit for each byte; the lowest bit is for the first byte.
#[derive(Clone, Copy)]
pub(super) struct Block<S: Simd>(u8x32<S>);

#[inline(always)]
#[expect(clippy::cast_possible_truncation, reason = "a block has 32 bytes")]
fn bits<S: Simd>(mask: mask8x32<S>) -> u32 {
    mask.to_bitmask() as u32
}

impl<S: Simd> Block<S> {
    /// Returns the bytes from `at` on. Bytes after the end of the text are NUL, which ends every token.
    #[inline(always)]
    pub(super) fn at(simd: S, text: &[u8], at: usize) -> Self {
        match text.get(at..at.wrapping_add(WIDTH)).and_then(<[u8]>::first_chunk) {
            Some(bytes) => Self::new(simd, bytes),
            None => Self::new(simd, &padded(text, at)),
        }
    }

    #[inline(always)]
    pub(super) fn new(simd: S, bytes: &[u8; WIDTH]) -> Self {
        Self(u8x32::load_array_ref(simd, bytes))
    }

    #[inline(always)]
    fn within(self, first: u8, last: u8) -> mask8x32<S> {
        (self.0 - first).simd_le(last - first)
    }

    #[inline(always)]
    pub(super) fn bytes(self) -> [u8; WIDTH] {
        self.0.to_array()
    }

    /// Marks a byte.
    #[inline(always)]
    pub(super) fn find(self, byte: u8) -> u32 {
        bits(self.0.simd_eq(byte))
    }

    /// Marks the bytes that differ.
    #[inline(always)]
    pub(super) fn differences(self, other: Self) -> u32 {
        !bits(self.0.simd_eq(other.0))
    }

    /// Sets the bits in which two blocks differ, as far as `mask` has them.
    #[inline(always)]
    pub(super) fn add_differences(self, one: Self, other: Self, mask: Self) -> Self {
        Self(self.0 | ((one.0 ^ other.0) & mask.0))
    }

    /// Marks the bytes that are not in the class.
    #[inline(always)]
    pub(super) fn outside(self, class: Class) -> u32 {
        let letters = Self(self.0 | 0x20).within(b'a', b'z') | self.0.simd_eq(b'_');
        match class {
            Class::Digit => !bits(self.within(b'0', b'9')),
            Class::LabelName => !bits(letters | self.within(b'0', b'9')),
            // The colon follows the 9 in ASCII.
            Class::MetricName => !bits(letters | self.within(b'0', b':')),
            // With a sign, bytes beyond ASCII are negative.
            Class::PlainUntil(end) => bits(
                self.0.simd_eq(end) | self.0.simd_eq(b'\\') | self.0.cast_signed().simd_lt(0x20),
            ),
        }
    }
}

#[cold]
#[inline(never)]
fn padded(text: &[u8], at: usize) -> [u8; WIDTH] {
    let (rest, mut bytes) = (text.get(at..).unwrap_or_default(), [0; WIDTH]);
    bytes[..rest.len()].copy_from_slice(rest);
    bytes
}

/// Returns the place of the first byte from `at` on that is not in the class.
#[inline(always)]
pub(super) fn skip<S: Simd>(simd: S, text: &[u8], mut at: usize, class: Class) -> usize {
    loop {
        match Block::at(simd, text, at).outside(class) {
            0 => at += WIDTH,
            others => return at + others.trailing_zeros() as usize,
        }
    }
}

/// Returns the place of the first `end` that is not escaped, and `true` if there are escapes before it. Returns `None` for control
/// characters, and for bytes that are not UTF-8.
#[inline(always)]
pub(super) fn skip_escaped<S: Simd>(
    simd: S,
    text: &[u8],
    start: usize,
    end: u8,
) -> Option<(usize, bool)> {
    let (mut at, mut carry, mut escapes, mut beyond_ascii) = (start, false, 0, 0);
    loop {
        let block = Block::at(simd, text, at);
        let backslashes = block.find(b'\\');
        let ends = block.find(end) & !escaped(backslashes, &mut carry);
        let before_end = ends.wrapping_sub(1) & !ends;
        if bits(block.within(0, 0x1f)) & before_end != 0 {
            return None;
        }
        escapes |= backslashes & before_end;
        beyond_ascii |= bits(block.0.cast_signed().simd_lt(0)) & before_end;
        at += ends.trailing_zeros() as usize;
        if ends != 0 {
            let is_utf8 = beyond_ascii == 0 || std::str::from_utf8(&text[start..at]).is_ok();
            return is_utf8.then_some((at, escapes != 0));
        }
    }
}

/// Marks the bytes after an odd number of backslashes. `carry` is `true` if the first byte of a block is one of them.
///
/// Source: Langdale and Lemire, "Parsing Gigabytes of JSON per Second", 3.1.1.
#[inline(always)]
fn escaped(backslashes: u32, carry: &mut bool) -> u32 {
    const EVEN: u32 = 0x5555_5555;
    let backslashes = backslashes & !u32::from(*carry);
    let followers = (backslashes << 1) | u32::from(*carry);
    // The addition clears each run of backslashes that begins on an odd bit.
    let (even_runs, overflow) = (backslashes & !EVEN & !followers).overflowing_add(backslashes);
    *carry = overflow;
    (EVEN ^ (even_runs << 1)) & followers
}

/// Returns `true` if two texts have the same `length` bytes from these places on. Those of the first text must exist, and not be NUL.
#[inline(always)]
pub(super) fn is_equal<S: Simd>(
    simd: S,
    (known, from): (&[u8], usize),
    (new, at): (&[u8], usize),
    length: usize,
) -> bool {
    let differences = Block::at(simd, known, from).differences(Block::at(simd, new, at));
    differences.trailing_zeros() as usize >= length
        || (differences == 0 && known.get(from..from + length) == new.get(at..at + length))
}

/// Compares two texts of the same length.
#[inline(always)]
pub(super) fn is_same<S: Simd>(simd: S, known: &[u8], new: &[u8]) -> bool {
    let (Some(left), Some(right)) = (known.last_chunk(), new.last_chunk()) else {
        return known == new;
    };
    if Block::new(simd, left).differences(Block::new(simd, right)) != 0 {
        return false;
    }
    for (left, right) in known.as_chunks().0.iter().zip(new.as_chunks().0) {
        if Block::new(simd, left).differences(Block::new(simd, right)) != 0 {
            return false;
        }
    }
    true
}

/// A text that is compared with the beginnings of many lines.
#[derive(Clone, Copy)]
pub(super) struct Prefix<S: Simd, const BLOCKS: usize> {
    /// The places of the blocks. Those that would pass the end of the text repeat its last block.
    places: [u8; BLOCKS],
    blocks: [Block<S>; BLOCKS],
}

/// The bytes that a [`Prefix`] can read. With this length, no place needs a check.
pub(super) type Window = [u8; u8::MAX as usize + WIDTH];

impl<S: Simd, const BLOCKS: usize> Prefix<S, BLOCKS> {
    /// Takes the first `length` bytes. Returns `None` unless they fill one block, and fit into all.
    #[inline(always)]
    pub(super) fn new(simd: S, window: &Window, length: usize) -> Option<Self> {
        let last = length.checked_sub(WIDTH).filter(|_| length <= BLOCKS * WIDTH)?;
        let mut this = Self { places: [0; BLOCKS], blocks: [Block::at(simd, window, 0); BLOCKS] };
        for index in 1..BLOCKS {
            this.places[index] = u8::try_from(last.min(index * WIDTH)).ok()?;
            this.blocks[index] = Block::at(simd, window, this.places[index].into());
        }
        Some(this)
    }

    /// Compares all blocks without a branch, because the length of lines is hard to predict.
    #[inline(always)]
    pub(super) fn begins(&self, simd: S, window: &Window) -> bool {
        let mut differences = self.blocks[0].0 ^ Block::at(simd, window, 0).0;
        for index in 1..BLOCKS {
            let block = Block::at(simd, window, self.places[index].into());
            differences |= self.blocks[index].0 ^ block.0;
        }
        Block(differences).find(0) == u32::MAX
    }
}

/// Counts the equal bytes at the beginning of two texts, up to `limit`.
#[inline(always)]
pub(super) fn common_prefix<S: Simd>(simd: S, known: &[u8], new: &[u8], limit: usize) -> usize {
    let mut at = 0;
    for (left, right) in known.as_chunks().0.iter().zip(new.as_chunks().0) {
        let differences = Block::new(simd, left).differences(Block::new(simd, right));
        if differences != 0 || at + WIDTH >= limit {
            return limit.min(at + differences.trailing_zeros() as usize);
        }
        at += WIDTH;
    }
    limit.min(at + common_bytes(&known[at..], &new[at..]))
}

#[cold]
fn common_bytes(known: &[u8], new: &[u8]) -> usize {
    known.iter().zip(new).take_while(|(left, right)| left == right).count()
}

/// Appends a part of the text. A short part is copied as a whole block, which needs no call of `memcpy`.
#[inline(always)]
pub(super) fn copy(text: &[u8], part: Range<usize>, out: &mut Vec<u8>) {
    let (rest, length) = (&text[part.start..], part.end - part.start);
    match rest.first_chunk::<WIDTH>() {
        Some(block) if length <= WIDTH && out.capacity() - out.len() >= WIDTH => {
            let end = out.len() + length;
            out.extend_from_slice(block);
            out.truncate(end);
        }
        _ => out.extend_from_slice(&rest[..length]),
    }
}
