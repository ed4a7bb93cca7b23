//! The entries of bucket `key`: revisions, each with a protobuf message.

use std::ops::Range;

use super::bolt::{Element, Page};
use super::error::{Fault, Rule};
use super::source::ReadAt;

/// The length of a revision: main revision, `_`, sub revision.
const REVISION: usize = 17;
/// The length of a tombstone's revision, which ends with `t`.
const TOMBSTONE: usize = 18;
/// The greatest length of a varint in bytes.
const VARINT: usize = 10;
/// Field numbers of `mvccpb.KeyValue`.
const KEY: u64 = 1;
const CREATE_REVISION: u64 = 2;
const MOD_REVISION: u64 = 3;
const VALUE: u64 = 5;

/// A key of bucket `key`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct StoreKey {
    pub(super) main: u64,
    pub(super) tombstone: bool,
}

impl StoreKey {
    /// Parses a key by etcd's rules: both numbers are big-endian, and not negative as an `i64`.
    pub(super) fn parse(raw: &[u8]) -> Result<Self, Rule> {
        let malformed = Rule::RevisionMalformed { size: raw.len() };
        let tombstone = match raw.len() {
            REVISION => false,
            TOMBSTONE if raw.last() == Some(&b't') => true,
            _ => return Err(malformed),
        };
        let number = |at: usize| {
            let bytes = raw.get(at..).and_then(<[u8]>::first_chunk)?;
            u64::try_from(i64::from_be_bytes(*bytes)).ok()
        };
        match (number(0), raw.get(8), number(9)) {
            (Some(main), Some(b'_'), Some(_sub)) => Ok(Self { main, tombstone }),
            _ => Err(malformed),
        }
    }
}

/// The places of the key and the value in a valid `mvccpb.KeyValue`.
#[derive(Debug, Clone, Default)]
pub(super) struct KeyValue {
    pub(super) create_revision: u64,
    mod_revision: u64,
    pub(super) key: Range<u64>,
    pub(super) value: Range<u64>,
}

/// Checks that the value is a valid `mvccpb.KeyValue`, and that it repeats the revision in its key.
///
/// A tombstone has no `mod_revision`. `etcdutl snapshot restore --bump-revision` writes an empty value, for which this
/// function returns `None`.
pub(super) fn check_value<R: ReadAt + ?Sized>(
    page: &mut Page,
    source: &R,
    element: &Element,
    key: StoreKey,
) -> Result<Option<KeyValue>, Fault> {
    if element.value_start == element.value_end {
        return Ok(None);
    }
    let found = parse(page, source, element)?;
    if key.tombstone || found.mod_revision == key.main {
        return Ok(Some(found));
    }
    let rule = Rule::ModRevision { main: key.main, found: found.mod_revision };
    Err(page.fault_at(element.value_start, rule))
}

/// Parses the fields without reading their contents, because a value may have many MB.
fn parse<R: ReadAt + ?Sized>(
    page: &mut Page,
    source: &R,
    element: &Element,
) -> Result<KeyValue, Fault> {
    let (mut at, end) = (element.value_start, element.value_end);
    let mut found = KeyValue::default();
    while at < end {
        let field = field(page.part(source, at..end, 2 * VARINT)?, at);
        let Some((number, scalar, content)) = field.filter(|(.., content)| content.end <= end)
        else {
            return Err(page.fault_at(at, Rule::KeyValueMalformed));
        };
        at = content.end;
        match number {
            KEY => found.key = content,
            CREATE_REVISION => found.create_revision = scalar,
            MOD_REVISION => found.mod_revision = scalar,
            VALUE => found.value = content,
            _ => {}
        }
    }
    Ok(found)
}

/// Parses the field at `at`, whose first bytes are in `head`. Returns its number, its scalar value, and the place of
/// its content.
fn field(head: &[u8], at: u64) -> Option<(u64, u64, Range<u64>)> {
    let (tag, scalar) = varint(head)?;
    let (number, wire) = (tag >> 3, tag & 7);
    let expected = if matches!(number, KEY | VALUE) { 2 } else { 0 };
    if number == 0 || (number <= 6 && wire != expected) {
        return None;
    }
    let ((value, rest), length) = match wire {
        0 => (varint(scalar)?, 0),
        2 => varint(scalar).map(|found| (found, found.0))?,
        1 => ((0, scalar), 8),
        5 => ((0, scalar), 4),
        _ => return None,
    };
    let start = at + (head.len() - rest.len()) as u64;
    Some((number, value, start..start.checked_add(length)?))
}

/// Parses the varint at the beginning of `bytes`, and returns it with the bytes after it.
pub(super) fn varint(bytes: &[u8]) -> Option<(u64, &[u8])> {
    let mut value = 0;
    for (index, byte) in bytes.iter().take(VARINT).enumerate() {
        // Only one bit of the tenth byte fits into 64 bits.
        if index == 9 && *byte > 1 {
            return None;
        }
        value |= u64::from(byte & 0x7f) << (7 * index);
        if byte & 0x80 == 0 {
            return Some((value, bytes.get(index + 1..)?));
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn raw(main: i64, separator: u8, sub: i64, mark: &[u8]) -> Vec<u8> {
        [&main.to_be_bytes()[..], &[separator], &sub.to_be_bytes(), mark].concat()
    }

    #[test]
    fn revisions_parse() {
        let key = StoreKey::parse(&raw(7, b'_', 2, b""));
        assert_eq!(key, Ok(StoreKey { main: 7, tombstone: false }));
        let key = StoreKey::parse(&raw(i64::MAX, b'_', 0, b"t"));
        assert_eq!(key, Ok(StoreKey { main: u64::MAX >> 1, tombstone: true }));
    }

    #[test]
    fn what_etcd_refuses_is_refused() {
        let wrong = [
            raw(1, b'.', 0, b""),
            raw(-1, b'_', 0, b""),
            raw(1, b'_', -1, b""),
            raw(1, b'_', 0, b"x"),
            raw(1, b'_', 0, b"tt"),
            raw(1, b'_', 0, b"")[..16].to_vec(),
            Vec::new(),
        ];
        for key in wrong {
            let size = key.len();
            assert_eq!(StoreKey::parse(&key), Err(Rule::RevisionMalformed { size }), "{key:?}");
        }
    }
}
