//! [`SnapshotWriter`]: writes a snapshot stream to a file.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use super::incoming::Incoming;
use super::{SnapshotError, VerifiedSnapshot, verify};

/// Writes the messages of a `Maintenance.Snapshot` stream to a file. The file gets its name only if it is complete and
/// valid.
///
/// The stream has database pages, and then one message with their raw SHA-256 digest. The file contains both. Until the
/// end, its name is `<path>.part`. It has mode 0600, and is locked against a second writer. If the writer is dropped
/// before [`finish`](Self::finish) has returned, it removes this file. It replaces a file that a killed process has
/// left.
///
/// The writer does not depend on gRPC: give it the `blob` and the `remaining_bytes` of each message.
#[derive(Debug)]
pub struct SnapshotWriter {
    target: PathBuf,
    part: PathBuf,
    file: File,
    incoming: Incoming,
    /// The CRC-32C of the written bytes.
    crc: u32,
}

impl SnapshotWriter {
    /// Creates `<path>.part`. The directory must exist.
    ///
    /// # Errors
    ///
    /// [`SnapshotError::AlreadyExists`] if something is at `path`, [`SnapshotError::Busy`] if another writer uses the
    /// same path, [`SnapshotError::Io`] if the file cannot be created.
    pub fn create(path: &Path) -> Result<Self, SnapshotError> {
        if fs::symlink_metadata(path).is_ok() {
            return Err(SnapshotError::AlreadyExists { path: path.to_owned() });
        }
        let mut part = path.as_os_str().to_owned();
        part.push(".part");
        let part = PathBuf::from(part);
        let file = open_part(&part)?;
        let incoming = Incoming::new(&part);
        Ok(Self { target: path.to_owned(), part, file, incoming, crc: 0 })
    }

    /// Adds one message of the stream: its `blob` and its `remaining_bytes`.
    ///
    /// The first message tells how much follows, and each further message must agree. So a lost, repeated or reordered
    /// message is noticed at once. A member that cannot read its own database sends empty messages without end. The
    /// first of them is an error.
    ///
    /// # Errors
    ///
    /// [`SnapshotError::StreamBroken`], [`SnapshotError::StreamCut`] for an empty message, [`SnapshotError::Io`]. After
    /// an error, drop the writer.
    pub fn write_chunk(&mut self, blob: &[u8], remaining_bytes: u64) -> Result<(), SnapshotError> {
        let database = self.incoming.take(blob, remaining_bytes)?;
        self.write(database)
    }

    /// Returns the number of received bytes, to show progress.
    #[must_use]
    pub fn received(&self) -> u64 {
        self.incoming.received()
    }

    /// Returns the number of database bytes that are still missing, or `None` before the first message.
    #[must_use]
    pub fn remaining(&self) -> Option<u64> {
        self.incoming.remaining()
    }

    /// Ends the stream. Compares the digest, syncs the file to disk, reads it back, and verifies it. Only then does the
    /// file get its name.
    ///
    /// # Errors
    ///
    /// [`SnapshotError::StreamCut`] if bytes are missing, the errors of [`verify`], [`SnapshotError::AlreadyExists`] if
    /// something has appeared at the path meanwhile, [`SnapshotError::Io`]. After an error, the `.part` file is gone,
    /// and no unverified file has the name. If only the sync of the directory fails, the verified file keeps its name.
    pub fn finish(mut self) -> Result<VerifiedSnapshot, SnapshotError> {
        let digest = self.incoming.finish()?;
        self.write(digest.as_bytes())?;
        self.file
            .sync_all()
            .map_err(|error| SnapshotError::io(&self.part, "sync the file to disk", error))?;
        let mut verified = verify(&self.part)?;
        if !self.owns_part() {
            return Err(SnapshotError::Busy { path: self.part.clone() });
        }
        publish(&self.part, &self.target)?;
        verified.path.clone_from(&self.target);
        Ok(verified)
    }

    /// Writes to a file without a name. Errors name its `directory`.
    #[cfg(feature = "backup")]
    pub(crate) fn unnamed(file: File, directory: &Path) -> Self {
        let (target, part) = (directory.to_owned(), directory.to_owned());
        Self { target, part, file, incoming: Incoming::new(directory), crc: 0 }
    }

    /// Ends the stream for a file without a name. Checks the stream's digest and the file's structure.
    /// The reader must compare the returned CRC-32C, which finds a fault of the disk much faster than another SHA-256.
    #[cfg(feature = "backup")]
    pub(crate) fn finish_unnamed(mut self) -> Result<(VerifiedSnapshot, u32), SnapshotError> {
        let sha256 = self.incoming.finish()?;
        let (size, file_sha256) = (self.received(), self.incoming.file_sha256());
        let contents = super::SnapshotContents::read(&self.file, size - super::digest::TRAILER)
            .map_err(|fault| fault.in_file(&self.part))?;
        self.write(sha256.as_bytes())?;
        Ok((
            VerifiedSnapshot { path: self.target.clone(), size, sha256, file_sha256, contents },
            self.crc,
        ))
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), SnapshotError> {
        self.crc = crc32c::crc32c_append(self.crc, bytes);
        let written = self.file.write_all(bytes);
        written.map_err(|error| SnapshotError::io(&self.part, "write the snapshot", error))
    }

    /// Returns `true` if the `.part` name still leads to the file that this writer has locked.
    fn owns_part(&self) -> bool {
        same_file(&self.file, &self.part).unwrap_or(false)
    }
}

impl Drop for SnapshotWriter {
    fn drop(&mut self) {
        if self.owns_part() {
            // An error cannot be reported here. The next writer replaces the file.
            let _ = fs::remove_file(&self.part);
        }
    }
}

/// Creates the `.part` file, and locks it. Removes an old one, unless its writer is alive.
fn open_part(part: &Path) -> Result<File, SnapshotError> {
    let fail = |operation| move |error| SnapshotError::io(part, operation, error);
    let busy = || SnapshotError::Busy { path: part.to_owned() };
    let create = || OpenOptions::new().write(true).create_new(true).mode(0o600).open(part);
    let mut created = create();
    // The old file stays locked until the new one exists. So if two writers find the same old file, one of them fails.
    let mut _left_over = None;
    if created.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::AlreadyExists) {
        let kind = fs::symlink_metadata(part).map_err(fail("read the file's metadata"))?;
        if !kind.is_file() {
            return Err(SnapshotError::NotAFile { path: part.to_owned() });
        }
        let old = OpenOptions::new().write(true).open(part).map_err(fail("open the file"))?;
        lock(&old, part)?;
        if !same_file(&old, part).map_err(fail("read the file's metadata"))? {
            return Err(busy());
        }
        fs::remove_file(part).map_err(fail("remove this leftover file"))?;
        _left_over = Some(old);
        created = create();
    }
    let file = match created {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => return Err(busy()),
        created => created.map_err(fail("create the file"))?,
    };
    lock(&file, part)?;
    if same_file(&file, part).map_err(fail("read the file's metadata"))? {
        Ok(file)
    } else {
        Err(busy())
    }
}

fn lock(file: &File, path: &Path) -> Result<(), SnapshotError> {
    match file.try_lock() {
        Ok(()) => Ok(()),
        Err(TryLockError::WouldBlock) => Err(SnapshotError::Busy { path: path.to_owned() }),
        // Some file systems have no locks. Two writers still cannot create the same new file.
        Err(TryLockError::Error(error)) if error.kind() == io::ErrorKind::Unsupported => Ok(()),
        Err(TryLockError::Error(error)) => Err(SnapshotError::io(path, "lock the file", error)),
    }
}

/// Returns `true` if the path leads to the open file, and is not a symbolic link.
fn same_file(file: &File, path: &Path) -> io::Result<bool> {
    let open = file.metadata()?;
    match fs::symlink_metadata(path) {
        Ok(named) => Ok((open.dev(), open.ino()) == (named.dev(), named.ino())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Gives the finished file its name, unless the name is taken, and syncs the directory.
fn publish(part: &Path, target: &Path) -> Result<(), SnapshotError> {
    let fail = |operation| move |error| SnapshotError::io(target, operation, error);
    // A rename would replace a file that has appeared meanwhile. A hard link does not.
    match fs::hard_link(part, target) {
        Ok(()) => {
            fs::remove_file(part)
                .map_err(|error| SnapshotError::io(part, "remove the file", error))?;
        }
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            return Err(SnapshotError::AlreadyExists { path: target.to_owned() });
        }
        // Some file systems have no hard links.
        Err(_) if fs::symlink_metadata(target).is_ok() => {
            return Err(SnapshotError::AlreadyExists { path: target.to_owned() });
        }
        Err(_) => fs::rename(part, target).map_err(fail("rename the .part file to this path"))?,
    }
    let directory = match target.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    };
    File::open(directory)
        .and_then(|directory| directory.sync_all())
        .map_err(|error| SnapshotError::io(directory, "sync the directory to disk", error))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use sha2::{Digest, Sha256};

    use super::*;

    const CHUNK: usize = 32 * 1024;

    /// Returns the messages with which a member sends the small fixture: each part with the number of remaining bytes,
    /// and then the digest.
    fn messages() -> Vec<(Vec<u8>, u64)> {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/small.db");
        let bytes = fs::read(path).unwrap();
        let (content, digest) = bytes.split_at(bytes.len() - 32);
        let mut left = content.len();
        let mut messages = Vec::new();
        for chunk in content.chunks(CHUNK) {
            left -= chunk.len();
            messages.push((chunk.to_vec(), left as u64));
        }
        messages.push((digest.to_vec(), 0));
        messages
    }

    fn send(writer: &mut SnapshotWriter, messages: &[(Vec<u8>, u64)]) -> Result<(), SnapshotError> {
        messages.iter().try_for_each(|(blob, left)| writer.write_chunk(blob, *left))
    }

    fn names(directory: &Path) -> Vec<String> {
        let mut names: Vec<_> = fs::read_dir(directory)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        names.sort();
        names
    }

    #[test]
    fn complete_stream_becomes_a_verified_private_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.db");
        let mut writer = SnapshotWriter::create(&path).unwrap();
        assert_eq!(names(directory.path()), ["a.db.part"]);
        send(&mut writer, &messages()).unwrap();
        assert_eq!((writer.received(), writer.remaining()), (36_896, Some(0)));
        let verified = writer.finish().unwrap();
        assert_eq!(names(directory.path()), ["a.db"]);
        assert_eq!(verify(&path).unwrap(), verified);
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let refused = SnapshotWriter::create(&path).unwrap_err();
        assert!(matches!(refused, SnapshotError::AlreadyExists { .. }));
    }

    #[test]
    fn digest_may_come_in_pieces() {
        let directory = tempfile::tempdir().unwrap();
        let mut writer = SnapshotWriter::create(&directory.path().join("a.db")).unwrap();
        let mut messages = messages();
        let (digest, _) = messages.pop().unwrap();
        messages.extend(digest.chunks(5).map(|piece| (piece.to_vec(), 0)));
        send(&mut writer, &messages).unwrap();
        writer.finish().unwrap();
    }

    #[test]
    fn broken_streams_leave_nothing() {
        type Change = fn(&mut Vec<(Vec<u8>, u64)>);
        let changes: [(&str, Change); 9] = [
            ("lost", |all| drop(all.remove(1))),
            ("repeated", |all| all.insert(1, all[0].clone())),
            ("reordered", |all| all.swap(0, 1)),
            ("shortened", |all| all[1].0.truncate(100)),
            ("no digest", |all| drop(all.pop())),
            ("half a digest", |all| all[2].0.truncate(16)),
            ("more than a digest", |all| all[2].0.push(0)),
            ("stalled", |all| all.insert(1, (Vec::new(), all[0].1))),
            ("nothing", |all| all.clear()),
        ];
        for (name, change) in changes {
            let directory = tempfile::tempdir().unwrap();
            let mut writer = SnapshotWriter::create(&directory.path().join("a.db")).unwrap();
            let mut messages = messages();
            assert_eq!(messages.len(), 3);
            change(&mut messages);
            let error = match send(&mut writer, &messages) {
                Ok(()) => writer.finish().unwrap_err(),
                Err(error) => {
                    drop(writer);
                    error
                }
            };
            let expected = matches!(
                error,
                SnapshotError::StreamBroken { .. } | SnapshotError::StreamCut { .. }
            );
            assert!(expected && error.wants_new_snapshot(), "{name}: {error}");
            assert!(names(directory.path()).is_empty(), "{name}");
        }
    }

    #[test]
    fn altered_or_unsound_content_leaves_nothing() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.db");
        let mut messages = messages();
        messages[0].0[20_000] ^= 1;
        let mut writer = SnapshotWriter::create(&path).unwrap();
        send(&mut writer, &messages).unwrap();
        assert!(matches!(writer.finish(), Err(SnapshotError::DigestMismatch { .. })));

        // A member with a damaged database sends the right digest of wrong pages.
        let content = vec![7; 4096];
        let mut writer = SnapshotWriter::create(&path).unwrap();
        writer.write_chunk(&content, 0).unwrap();
        writer.write_chunk(&Sha256::digest(&content), 0).unwrap();
        assert!(matches!(writer.finish(), Err(SnapshotError::Damaged { .. })));

        // No database is 100 bytes long.
        let mut writer = SnapshotWriter::create(&path).unwrap();
        writer.write_chunk(&[7; 100], 0).unwrap();
        writer.write_chunk(&Sha256::digest([7; 100]), 0).unwrap();
        assert!(matches!(writer.finish(), Err(SnapshotError::NoTrailer { size: 132, .. })));
        assert!(names(directory.path()).is_empty());
    }

    #[test]
    fn left_over_part_is_replaced_and_a_live_one_is_not() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.db");
        let part = directory.path().join("a.db.part");
        fs::write(&part, "left by a killed process").unwrap();
        fs::set_permissions(&part, fs::Permissions::from_mode(0o644)).unwrap();
        let mut writer = SnapshotWriter::create(&path).unwrap();
        let busy = SnapshotWriter::create(&path).unwrap_err();
        assert!(matches!(busy, SnapshotError::Busy { .. }), "{busy}");
        send(&mut writer, &messages()).unwrap();
        writer.finish().unwrap();
        assert_eq!(names(directory.path()), ["a.db"]);
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn file_that_appears_meanwhile_is_kept() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.db");
        let mut writer = SnapshotWriter::create(&path).unwrap();
        send(&mut writer, &messages()).unwrap();
        fs::write(&path, "precious").unwrap();
        assert!(matches!(writer.finish(), Err(SnapshotError::AlreadyExists { .. })));
        assert_eq!(fs::read_to_string(&path).unwrap(), "precious");
        assert_eq!(names(directory.path()), ["a.db"]);
    }

    #[test]
    fn part_that_is_not_ours_is_neither_followed_nor_removed() {
        let directory = tempfile::tempdir().unwrap();
        let (path, part) = (directory.path().join("a.db"), directory.path().join("a.db.part"));
        let other = directory.path().join("other");
        fs::write(&other, "precious").unwrap();
        std::os::unix::fs::symlink(&other, &part).unwrap();
        assert!(matches!(SnapshotWriter::create(&path), Err(SnapshotError::NotAFile { .. })));
        assert_eq!(fs::read_to_string(&other).unwrap(), "precious");

        fs::remove_file(&part).unwrap();
        let mut writer = SnapshotWriter::create(&path).unwrap();
        send(&mut writer, &messages()).unwrap();
        fs::rename(&other, &part).unwrap();
        assert!(writer.finish().is_err());
        assert_eq!(names(directory.path()), ["a.db.part"]);
        assert_eq!(fs::read_to_string(&part).unwrap(), "precious");
    }
}
