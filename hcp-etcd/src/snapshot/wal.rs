//! Reads the beginning of a member's write-ahead log, which contains the ids of the member and its cluster.

use std::fs::{self, File};
use std::io::Read;
use std::path::Path;

use super::compare::value;
use super::key::varint;
use super::member::SnapshotMember;

/// The first bytes of a log file. They contain its first two records: a checksum, and the ids of the member and the
/// cluster.
const HEAD: usize = 128;

/// The ids of a member and of its cluster.
pub(crate) struct Writer {
    pub(crate) member: u64,
    #[cfg_attr(not(feature = "backup"), expect(dead_code, reason = "only a store knows clusters"))]
    pub(crate) cluster: u64,
}

/// Returns the name of the member that wrote the data in this directory `member`, or `None` if they do not contain it.
pub(crate) fn writer_of(data: &Path) -> Option<String> {
    name_in(data, writer(&data.join("wal"))?.member)
}

/// Returns the member that has written the log in this directory.
pub(crate) fn writer(wal_dir: &Path) -> Option<Writer> {
    let mut files = fs::read_dir(wal_dir).ok()?.flatten().map(|entry| entry.path());
    let log = files.find(|path| path.extension().is_some_and(|ending| ending == "wal"))?;
    let mut head = [0; HEAD];
    File::open(log).ok()?.read_exact(&mut head).ok()?;
    parse(&head)
}

/// Returns the name that the database in this directory `member` has for an id.
pub(crate) fn name_in(data: &Path, id: u64) -> Option<String> {
    let id = format!("{id:x}");
    let database = File::open(data.join("snap/db")).ok()?;
    let length = database.metadata().ok()?.len();
    let (_, member) = value(&database, length, b"members", id.as_bytes()).ok()??;
    Some(SnapshotMember::parse(id.as_bytes(), &member).ok()?.name)
}

/// Parses the ids from the second record. A record begins with its length in 7 bytes. The next byte contains
/// the number of padding bytes.
fn parse(head: &[u8; HEAD]) -> Option<Writer> {
    let (length, first) = head.split_first_chunk()?;
    let length = u64::from_le_bytes(*length);
    let (length, filling) = (length << 8 >> 8, (length >> 56) & 7);
    let second = first.get(usize::try_from(length + filling).ok()?..)?.get(8..)?;
    // The record has the type 1, a checksum, and a content with both ids.
    let (_checksum, rest) = varint(second.strip_prefix(&[0x08, 1, 0x10])?)?;
    let (_length, content) = varint(rest.strip_prefix(&[0x1a])?)?;
    let (member, rest) = varint(content.strip_prefix(&[0x08])?)?;
    let (cluster, _) = varint(rest.strip_prefix(&[0x10])?)?;
    Some(Writer { member, cluster })
}
