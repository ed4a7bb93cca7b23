//! Turns the private copy of an imported file into a snapshot. Errors have the name of the original.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::bolt::Database;
use super::digest::{Hasher, SECTOR, TRAILER, content_length, each_piece, trailer_and_actual};
use super::read::read_as;
use super::{SnapshotContents, SnapshotError, VerifiedSnapshot, verify_source};

/// The newest revision of a key.
pub(crate) struct Entry {
    pub(crate) create_revision: u64,
    pub(crate) value: Vec<u8>,
}

/// Returns `true` if a file of this size consists of pages alone, as `member/snap/db` does.
pub(crate) const fn is_raw(size: u64) -> bool {
    size.is_multiple_of(SECTOR)
}

/// Cuts off the bytes after the digest of a snapshot, such as the padding of a tape. Returns the new size.
///
/// Otherwise, a padded snapshot could pass as a raw database, whose values nothing checks.
pub(crate) fn cut_padding(copy: &File, size: u64) -> io::Result<u64> {
    let Ok(pages) = Database::open(copy, size).map(|database| database.size()) else {
        return Ok(size);
    };
    if size <= pages + TRAILER {
        return Ok(size);
    }
    let mut next = [0; 8];
    copy.read_exact_at(&mut next, pages)?;
    // After its last page, a raw database has zeros or an uncommitted page. A page begins with its page number.
    let number = u64::from_le_bytes(next);
    if number == 0 || (pages.is_multiple_of(number) && (pages / number).is_power_of_two()) {
        return Ok(size);
    }
    copy.set_len(pages + TRAILER).map(|()| pages + TRAILER)
}

/// Verifies a snapshot. A raw database first becomes the file that its member would have sent.
pub(crate) fn complete(
    name: &Path,
    copy: &File,
    size: u64,
) -> Result<VerifiedSnapshot, SnapshotError> {
    if content_length(size).is_some() {
        return verify_source(name, copy, size);
    }
    let contents = SnapshotContents::read(copy, size).map_err(|fault| fault.in_file(name))?;
    if !is_raw(size) {
        return Err(SnapshotError::NoTrailer { path: name.to_owned(), size });
    }
    // bbolt grows its file in advance. A snapshot ends with the last page in use.
    let length = contents.total_size;
    let append_digest = || {
        copy.set_len(length + TRAILER)?;
        let (_, digest, _) = trailer_and_actual(copy, length)?;
        copy.write_all_at(digest.as_bytes(), length)
    };
    append_digest()
        .map_err(|error| SnapshotError::io(name, "append a digest to its copy", error))?;
    verify_source(name, copy, length + TRAILER)
}

/// Checks the structure of a database that has just been written, and appends its digest. Also returns the CRC-32C of the
/// whole file, which its reader must compare.
pub(crate) fn seal(
    name: &Path,
    file: &File,
    length: u64,
) -> Result<(VerifiedSnapshot, u32), SnapshotError> {
    let contents = SnapshotContents::read(file, length).map_err(|fault| fault.in_file(name))?;
    let append_digest = || {
        let (mut hasher, mut crc) = (Hasher::default(), 0);
        each_piece(file, length, |piece| {
            hasher.update(piece);
            crc = crc32c::crc32c_append(crc, piece);
        })?;
        let sha256 = hasher.digest();
        file.write_all_at(sha256.as_bytes(), length)?;
        hasher.update(sha256.as_bytes());
        Ok((sha256, hasher.digest(), crc32c::crc32c_append(crc, sha256.as_bytes())))
    };
    let (sha256, file_sha256, crc) =
        append_digest().map_err(|error| SnapshotError::io(name, "append its digest", error))?;
    let path = name.to_owned();
    Ok((VerifiedSnapshot { path, size: length + TRAILER, sha256, file_sha256, contents }, crc))
}

/// Returns a key of the snapshot, or `None` if it does not exist.
pub(crate) fn entry(
    snapshot: &VerifiedSnapshot,
    copy: &File,
    key: &str,
) -> Result<Option<Entry>, SnapshotError> {
    let entry = |create_revision, value| Entry { create_revision, value };
    let found = read_as(copy, snapshot.size, key.as_bytes(), entry);
    Ok(found.map_err(|fault| fault.in_file(&snapshot.path))?.remove(key.as_bytes()))
}
