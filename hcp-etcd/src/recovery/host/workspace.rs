//! [`Workspace`]: the directory of one replacement. It has the logbook, the snapshot, and the peer
//! URL, which the member list lacks between the removal of the old member and the new learner.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::error::{ReplacementError, unusable};
use crate::topology::{ClusterId, EtcdUrl, MemberName};

/// Another format gets another name.
const RECORD: &str = "replacement-1.json";

#[derive(Debug)]
pub(super) struct Workspace {
    pub(super) directory: PathBuf,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct ReplacementRecord {
    member: MemberName,
    peer_url: EtcdUrl,
}

impl Workspace {
    pub(super) fn new(parent: &Path, cluster: ClusterId, member: &MemberName) -> Self {
        // A name may have a slash, and must not leave the directory.
        let member = member.as_str().replace('/', "_");
        Self { directory: parent.join(format!("{cluster}-{member}")) }
    }

    /// Returns the peer URL of an unfinished replacement. Blocks.
    pub(super) fn peer_url(&self) -> Result<Option<EtcdUrl>, ReplacementError> {
        let path = self.directory.join(RECORD);
        let json = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            read => read.map_err(unusable(&path))?,
        };
        // The record is complete before any change, so a cut record belongs to no replacement.
        let record = serde_json::from_slice::<ReplacementRecord>(&json).ok();
        Ok(record.map(|record| record.peer_url))
    }

    /// Records the replacement, and returns the lock that keeps a second process out. Blocks.
    pub(super) fn begin(
        &self,
        member: &MemberName,
        peer_url: &EtcdUrl,
    ) -> Result<File, ReplacementError> {
        let directory = &self.directory;
        let created = DirBuilder::new().recursive(true).mode(0o700).create(directory);
        let lock = created.and_then(|()| File::open(directory)).map_err(unusable(directory))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(ReplacementError::Busy { directory: directory.clone() });
            }
            Err(TryLockError::Error(error)) => return Err(unusable(directory)(error)),
        }
        let record = ReplacementRecord { member: member.clone(), peer_url: peer_url.clone() };
        let write = || {
            let unfinished = directory.join("replacement.new");
            let mut file = File::create(&unfinished)?;
            file.write_all(&serde_json::to_vec(&record)?)?;
            file.sync_all()?;
            fs::rename(&unfinished, directory.join(RECORD))?;
            lock.sync_all()
        };
        write().map_err(unusable(directory))?;
        Ok(lock)
    }

    /// Deletes the directory, with the unencrypted snapshot. Blocks.
    pub(super) fn finish(&self) -> Result<(), ReplacementError> {
        fs::remove_dir_all(&self.directory).map_err(unusable(&self.directory))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_frozen_record_is_read_and_written_and_keeps_a_second_process_out() {
        let frozen = Workspace { directory: "tests/data/released/replacement".into() };
        let peer_url: EtcdUrl = "https://10.0.0.12:2380".parse().unwrap();
        assert_eq!(frozen.peer_url().unwrap(), Some(peer_url.clone()));

        let parent = tempfile::tempdir().unwrap();
        let member = "etcd-2".parse().unwrap();
        let workspace = Workspace::new(parent.path(), ClusterId::new(1), &member);
        let _lock = workspace.begin(&member, &peer_url).unwrap();
        let read = |workspace: &Workspace| fs::read(workspace.directory.join(RECORD)).unwrap();
        assert_eq!(read(&workspace), read(&frozen));
        let second = workspace.begin(&member, &peer_url);
        assert!(matches!(second, Err(ReplacementError::Busy { .. })));
    }
}
