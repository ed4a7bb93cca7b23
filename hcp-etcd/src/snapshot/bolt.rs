//! Reads the bbolt file format, version 2: meta pages, page headers and elements.
//!
//! Each number in the file is compared with the size of the file before it is used. All integers are little-endian.
//! Offsets count from the start of the file.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::error::{Fault, Rule};
use super::source::{ReadAt, WINDOW, Window, u16_at, u32_at, u64_at};

pub(super) const MAGIC: u32 = 0xED0C_DAED;
pub(super) const VERSION: u32 = 2;
pub(super) const BRANCH: u16 = 0x01;
pub(super) const LEAF: u16 = 0x02;
pub(super) const META: u16 = 0x04;
const FREELIST: u16 = 0x10;
/// The value for "no freelist" in the meta page. etcd on Linux does not write its freelist.
pub(super) const NO_FREELIST: u64 = u64::MAX;
const PAGE_HEADER: u64 = 16;
const META_SIZE: usize = 64;
const ELEMENT: u64 = 16;
/// bbolt's `MaxKeySize`.
const MAX_KEY: u32 = 32_768;
/// The smallest page size. bbolt looks for the second meta page at each power of two between this size and the largest.
const MIN_PAGE_SIZE: u64 = 1024;
/// The largest page size.
const MAX_PAGE_SIZE: u64 = 1024 << 14;

/// The values in a valid meta page.
#[derive(Debug, Clone, Copy)]
struct Meta {
    page_size: u32,
    root: u64,
    freelist: u64,
    high_water: u64,
    txid: u64,
}

impl Meta {
    /// Returns the meta page at `offset`, or `None` if it is not valid.
    fn read<R: ReadAt + ?Sized>(
        source: &R,
        offset: u64,
        length: u64,
    ) -> Result<Option<Self>, Fault> {
        let mut raw = [0; 16 + META_SIZE];
        if offset.saturating_add(raw.len() as u64) > length {
            return Ok(None);
        }
        source.read_exact_at(&mut raw, offset)?;
        let (header, body) = raw.split_at(16);
        if offset == 0 && u32_at(body, 0) == MAGIC.swap_bytes() {
            return Err(Fault::at(0, Some(0), Rule::BigEndian));
        }
        let (summed, checksum) = body.split_at(META_SIZE - 8);
        let valid = u16_at(header, 8) == META
            && u32_at(body, 0) == MAGIC
            && u32_at(body, 4) == VERSION
            && u64_at(checksum, 0) == fnv1a(summed);
        Ok(valid.then(|| Self {
            page_size: u32_at(body, 8),
            root: u64_at(body, 16),
            freelist: u64_at(body, 32),
            high_water: u64_at(body, 40),
            txid: u64_at(body, 48),
        }))
    }

    /// Returns the valid meta page with the larger transaction id. Finds it in the same way as bbolt.
    fn newest<R: ReadAt + ?Sized>(source: &R, length: u64) -> Result<Self, Fault> {
        if let Some(first) = Self::read(source, 0, length)? {
            let size = first.checked_page_size(0)?;
            let second = Self::read(source, size, length)?;
            let Some(second) = second.filter(|second| second.txid > first.txid) else {
                return Ok(first);
            };
            return second.checked_page_size(size).map(|_| second);
        }
        let mut at = MIN_PAGE_SIZE;
        while at <= MAX_PAGE_SIZE {
            if let Some(second) = Self::read(source, at, length)? {
                return second.checked_page_size(at).map(|_| second);
            }
            at *= 2;
        }
        Err(Fault::at(0, Some(0), Rule::MetaInvalid))
    }

    /// Returns the page size, if it is possible for a meta page at `offset`.
    fn checked_page_size(&self, offset: u64) -> Result<u64, Fault> {
        let size = u64::from(self.page_size);
        let possible = size.is_power_of_two() && (MIN_PAGE_SIZE..=MAX_PAGE_SIZE).contains(&size);
        if possible && (offset == 0 || offset == size) {
            return Ok(size);
        }
        Err(Fault::at(offset, None, Rule::PageSize { size: self.page_size }))
    }
}

/// Returns the 64-bit FNV-1a checksum.
pub(super) fn fnv1a(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3)
    })
}

/// An open database, and the pages that were read so far.
#[derive(Debug)]
pub(super) struct Database<'a, R: ?Sized> {
    pub(super) source: &'a R,
    page_size: u64,
    high_water: u64,
    root: u64,
    /// One bit for each page. A page that is found twice is part of a cycle, or has two parents.
    seen: Arc<[AtomicU64]>,
}

impl<'a, R: ReadAt + ?Sized> Database<'a, R> {
    /// Opens the database in the first `length` bytes of `source`.
    pub(super) fn open(source: &'a R, length: u64) -> Result<Self, Fault> {
        let meta = Meta::newest(source, length)?;
        let page_size = u64::from(meta.page_size);
        let held = length / page_size;
        let words = usize::try_from(meta.high_water.div_ceil(64)).ok();
        let (true, Some(words)) = (meta.high_water <= held, words) else {
            return Err(Fault::at(0, None, Rule::HighWater { pages: meta.high_water }));
        };
        let mut database = Self {
            source,
            page_size,
            high_water: meta.high_water,
            root: meta.root,
            seen: (0..words).map(|_| AtomicU64::new(0)).collect(),
        };
        if meta.freelist != NO_FREELIST {
            let page = database.claim(meta.freelist)?;
            page.expect_type(&[FREELIST])?;
        }
        Ok(database)
    }

    /// Returns the same database with another source, for another thread.
    pub(super) fn through<'b, S: ?Sized>(&self, source: &'b S) -> Database<'b, S> {
        let Self { page_size, high_water, root, .. } = *self;
        Database { source, page_size, high_water, root, seen: Arc::clone(&self.seen) }
    }

    /// Returns the page of the root bucket.
    pub(super) fn root(&self) -> u64 {
        self.root
    }

    /// Returns the size of the database in bytes: its high-water mark times its page size. The file is at least as
    /// long.
    pub(super) fn size(&self) -> u64 {
        self.high_water.saturating_mul(self.page_size)
    }

    /// Returns `true` if the page is a branch page. Does not count as reading the page.
    pub(super) fn is_branch(&self, id: u64) -> Result<bool, Fault> {
        let start = id.saturating_mul(self.page_size);
        let page = || Page::read(self.source, Some(id), start, start + self.page_size);
        Ok(id < self.high_water && page()?.is_branch())
    }

    /// Opens page `id` of a tree. The parent limits its keys: `lower <= key`, and `key < upper` if `upper` is given.
    pub(super) fn tree_page(
        &mut self,
        id: u64,
        lower: Vec<u8>,
        upper: Option<Vec<u8>>,
    ) -> Result<Page, Fault> {
        let mut page = self.claim(id)?;
        page.expect_type(&[BRANCH, LEAF])?;
        page.key = lower;
        page.upper = upper;
        page.check_table()?;
        Ok(page)
    }

    /// Opens the leaf page of an inline bucket. The page is at `start..end`, in the bucket's value after the header.
    pub(super) fn inline_page(&self, start: u64, end: u64) -> Result<Page, Fault> {
        if end.saturating_sub(start) < PAGE_HEADER {
            return Err(Fault::at(
                start,
                None,
                Rule::BucketHeader { size: end.saturating_sub(start) },
            ));
        }
        let page = Page::read(self.source, None, start, end)?;
        page.expect_type(&[LEAF])?;
        if page.overflow != 0 {
            return Err(page.fault(Rule::OverflowOutOfBounds { overflow: page.overflow }));
        }
        page.check_table()?;
        Ok(page)
    }

    /// Reads the header of page `id`, and marks the page and its overflow pages as used.
    fn claim(&mut self, id: u64) -> Result<Page, Fault> {
        if !(2..self.high_water).contains(&id) {
            let offset = id.saturating_mul(self.page_size);
            return Err(Fault::at(
                offset,
                Some(id),
                Rule::PageOutOfBounds { pages: self.high_water },
            ));
        }
        let start = id.saturating_mul(self.page_size);
        let mut page =
            Page::read(self.source, Some(id), start, start.saturating_add(self.page_size))?;
        if page.says != id {
            return Err(page.fault(Rule::PageIdMismatch { found: page.says }));
        }
        let last = id.saturating_add(u64::from(page.overflow));
        if last >= self.high_water {
            return Err(page.fault(Rule::OverflowOutOfBounds { overflow: page.overflow }));
        }
        for covered in id..=last {
            if !self.mark(covered) {
                return Err(page.fault(Rule::PageReferencedTwice));
            }
        }
        page.end = last.saturating_add(1).saturating_mul(self.page_size);
        if let Some(length) = page.short_length() {
            // Read the page at once.
            page.body.slice(self.source, start, length, page.end)?;
        }
        Ok(page)
    }

    /// Marks the page as used. Returns `false` if it was marked before.
    fn mark(&self, id: u64) -> bool {
        let word = usize::try_from(id / 64).ok().and_then(|word| self.seen.get(word));
        let bit = 1 << (id % 64);
        word.is_some_and(|word| word.fetch_or(bit, Ordering::Relaxed) & bit == 0)
    }
}

/// A page whose elements are read one by one, in order.
///
/// bbolt writes the element table first, and then all keys and values in the order of the table. This reader refuses
/// another order. So it reads no byte twice, even in a forged file.
#[derive(Debug)]
pub(super) struct Page {
    /// The page's id, or `None` for the page of an inline bucket.
    id: Option<u64>,
    start: u64,
    end: u64,
    says: u64,
    flags: u16,
    count: u16,
    overflow: u32,
    next: u16,
    /// The end of the last element. The next element must not start before it.
    floor: u64,
    table: Window,
    body: Window,
    /// The key of the last element. Before the first element, it is the lower bound.
    key: Vec<u8>,
    upper: Option<Vec<u8>>,
}

/// An element of a page. [`Page::key`] returns its key.
#[derive(Debug, Clone, Copy)]
pub(super) struct Element {
    /// The flags of a leaf element. 0 in a branch page.
    pub(super) flags: u32,
    /// The page to which a branch element leads. 0 in a leaf page.
    pub(super) child: u64,
    /// The offset of the key.
    pub(super) key_start: u64,
    /// The offset of the value in a leaf page.
    pub(super) value_start: u64,
    /// The offset of the first byte after the value.
    pub(super) value_end: u64,
}

impl Page {
    fn read<R: ReadAt + ?Sized>(
        source: &R,
        id: Option<u64>,
        start: u64,
        end: u64,
    ) -> Result<Self, Fault> {
        let mut body = Window::default();
        let header = body.slice(source, start, 16, end)?;
        let (says, flags, count) = (u64_at(header, 0), u16_at(header, 8), u16_at(header, 10));
        let overflow = u32_at(header, 12);
        let floor = start + PAGE_HEADER + u64::from(count) * ELEMENT;
        let (table, key, upper) = (Window::default(), Vec::new(), None);
        Ok(Self {
            id,
            start,
            end,
            says,
            flags,
            count,
            overflow,
            next: 0,
            floor,
            table,
            body,
            key,
            upper,
        })
    }

    pub(super) fn is_branch(&self) -> bool {
        self.flags == BRANCH
    }

    /// Returns the length of a page that is read in one window. In a longer page, the table has its own window.
    fn short_length(&self) -> Option<usize> {
        usize::try_from(self.end - self.start).ok().filter(|length| *length <= WINDOW)
    }

    /// Copies a short page, so that it can be kept while others are read.
    pub(super) fn detach(&mut self) {
        if let Some(length) = self.short_length() {
            self.body.detach(self.start, length);
        }
    }

    /// Returns the key of the last element.
    pub(super) fn key(&self) -> &[u8] {
        &self.key
    }

    /// Returns the upper bound. All keys of this page are lower.
    pub(super) fn upper(&self) -> Option<&Vec<u8>> {
        self.upper.as_ref()
    }

    pub(super) fn fault(&self, rule: Rule) -> Fault {
        self.fault_at(self.start, rule)
    }

    pub(super) fn fault_at(&self, offset: u64, rule: Rule) -> Fault {
        Fault::at(offset, self.id, rule)
    }

    fn expect_type(&self, allowed: &[u16]) -> Result<(), Fault> {
        if allowed.contains(&self.flags) {
            return Ok(());
        }
        Err(self.fault(Rule::PageType { flags: self.flags }))
    }

    fn check_table(&self) -> Result<(), Fault> {
        if self.is_branch() && self.count == 0 {
            return Err(self.fault(Rule::BranchEmpty));
        }
        // Only a page below a branch has a lower bound.
        if self.count == 0 && !self.key.is_empty() {
            return Err(self.fault(Rule::LeafEmpty));
        }
        if self.floor > self.end {
            return Err(self.fault(Rule::ElementTable { count: self.count }));
        }
        Ok(())
    }

    /// Returns the next element, after checks of its place and the order of its key.
    pub(super) fn next_element<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
    ) -> Result<Option<Element>, Fault> {
        if self.next >= self.count {
            return Ok(None);
        }
        let at = self.start + PAGE_HEADER + u64::from(self.next) * ELEMENT;
        let (element, key_size) = self.read_entry(source, at)?;
        if element.key_start < self.floor {
            return Err(self.fault_at(at, Rule::ElementOverlap));
        }
        if element.value_end > self.end {
            return Err(self.fault_at(at, Rule::ElementOutOfBounds));
        }
        self.floor = element.value_end;
        self.read_key(source, element.key_start, key_size)?;
        self.next += 1;
        Ok(Some(element))
    }

    /// Returns the unchecked entry at `at` of the element table, with the size of its key.
    fn read_entry<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
        at: u64,
    ) -> Result<(Element, u32), Fault> {
        let branch = self.is_branch();
        let is_short = self.short_length().is_some();
        let window = if is_short { &mut self.body } else { &mut self.table };
        let raw = window.slice(source, at, 16, self.end)?;
        let (flags, child, position, key_size, value_size) = if branch {
            (0, u64_at(raw, 8), u32_at(raw, 0), u32_at(raw, 4), 0)
        } else {
            (u32_at(raw, 0), 0, u32_at(raw, 4), u32_at(raw, 8), u32_at(raw, 12))
        };
        let key_start = at + u64::from(position);
        let value_start = key_start + u64::from(key_size);
        let value_end = value_start + u64::from(value_size);
        Ok((Element { flags, child, key_start, value_start, value_end }, key_size))
    }

    fn read_key<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
        start: u64,
        size: u32,
    ) -> Result<(), Fault> {
        let length = match usize::try_from(size) {
            Ok(length) if (1..=MAX_KEY).contains(&size) => length,
            _ => return Err(self.fault_at(start, Rule::KeySize { size })),
        };
        let key = self.body.slice(source, start, length, self.end)?;
        // The first key is equal to the parent's key, or greater if that entry was deleted since.
        let rule = if self.next == 0 && *key < *self.key {
            Some(Rule::KeyOutsideParent)
        } else if self.next > 0 && *key <= *self.key {
            Some(Rule::KeyOrder)
        } else if self.next + 1 == self.count
            && self.upper.as_ref().is_some_and(|upper| *key >= **upper)
        {
            // The last key is the greatest.
            Some(Rule::KeyOutsideParent)
        } else {
            None
        };
        if let Some(rule) = rule {
            return Err(self.fault_at(start, rule));
        }
        self.key.clear();
        self.key.extend_from_slice(key);
        Ok(())
    }

    /// Returns up to `length` bytes of this page at `offset`. There are fewer only at the end of the page.
    pub(super) fn peek<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
        offset: u64,
        length: usize,
    ) -> Result<&[u8], Fault> {
        let room = usize::try_from(self.end.saturating_sub(offset)).unwrap_or(usize::MAX);
        Ok(self.body.slice(source, offset, length.min(room), self.end)?)
    }

    /// Returns the bytes of a range in this page, but at most `limit`.
    pub(super) fn part<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
        range: Range<u64>,
        limit: usize,
    ) -> Result<&[u8], Fault> {
        // An empty value has no place, so do not look for it.
        if range.is_empty() {
            return Ok(&[]);
        }
        let length = usize::try_from(range.end.saturating_sub(range.start)).unwrap_or(limit);
        self.peek(source, range.start, length.min(limit))
    }

    /// Passes the bytes `start..end` of this page to `take`, piece by piece.
    pub(super) fn stream<R: ReadAt + ?Sized>(
        &mut self,
        source: &R,
        start: u64,
        end: u64,
        mut take: impl FnMut(&[u8]),
    ) -> Result<(), Fault> {
        let mut at = start;
        while at < end {
            let left = usize::try_from(end - at).unwrap_or(usize::MAX);
            let piece = self.peek(source, at, left.min(WINDOW))?;
            if piece.is_empty() {
                return Err(self.fault_at(at, Rule::ElementOutOfBounds));
            }
            take(piece);
            at += piece.len() as u64;
        }
        Ok(())
    }
}
