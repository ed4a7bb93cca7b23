//! The data directory of a member.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use hcp_etcd::health::DataState;
use jiff::Timestamp;

pub(super) const BACKEND: &str = "member/snap/db";
const ASIDE: &str = ".aside-";

/// Checks whether the directory contains a backend or a write-ahead log.
pub(super) fn state(data_dir: &Path) -> DataState {
    match holds_data(data_dir) {
        Ok(false) => DataState::Absent,
        Ok(true) => DataState::Present,
        Err(_) => DataState::Unknown,
    }
}

/// Returns an id of the data, or `None` if there are none. Other data in the same place have another id.
///
/// The id consists of the device, inode and creation time of `member/`. The creation time is necessary because a new
/// directory can get the inode of a deleted one.
pub(super) fn identity(data_dir: &Path) -> io::Result<Option<String>> {
    let metadata = match fs::metadata(data_dir.join("member")) {
        Ok(metadata) => metadata,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    let born = metadata.created().ok();
    let born = born.and_then(|born| born.duration_since(UNIX_EPOCH).ok());
    let born = born.map_or(0, |born| born.as_nanos());
    Ok(Some(format!("{:x}:{}:{born:x}", metadata.dev(), metadata.ino())))
}

/// Creates the directory and its missing parents. Only the owner can access them.
pub(super) fn make(data_dir: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(data_dir)
}

/// Returns `true` if a process has the backend open. etcd locks the file while it runs.
pub(super) fn is_in_use(data_dir: &Path) -> io::Result<bool> {
    let backend = match File::open(data_dir.join(BACKEND)) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        Err(error) => return Err(error),
    };
    match backend.try_lock() {
        Ok(()) => Ok(false),
        Err(TryLockError::WouldBlock) => Ok(true),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

/// Renames the directory to a name with the time, beside it. The change survives a crash of the machine.
pub(super) fn set_aside(data_dir: &Path, now: Timestamp) -> io::Result<()> {
    let mut name = data_dir.file_name().unwrap_or_default().to_owned();
    name.push(format!("{ASIDE}{}", now.as_millisecond()));
    fs::rename(data_dir, data_dir.with_file_name(name))?;
    match data_dir.parent() {
        Some(parent) => File::open(parent)?.sync_all(),
        None => Ok(()),
    }
}

/// Returns the id and the time of all data that were set aside from this directory.
pub(super) fn aside(data_dir: &Path) -> io::Result<Vec<(String, Timestamp)>> {
    let mut all = Vec::new();
    for directory in beside(data_dir)? {
        let name = directory.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let Some((_, time)) = name.rsplit_once(ASIDE) else { continue };
        let at = time.parse().ok().and_then(|millis| Timestamp::from_millisecond(millis).ok());
        if let (Some(at), Some(id)) = (at, identity(&directory)?) {
            all.push((id, at));
        }
    }
    Ok(all)
}

/// Returns the directory with these data: the member's own, or one that was set aside.
pub(super) fn find(data_dir: &Path, id: &str) -> io::Result<Option<PathBuf>> {
    for directory in std::iter::once(data_dir.to_owned()).chain(beside(data_dir)?) {
        if identity(&directory)?.as_deref() == Some(id) {
            return Ok(Some(directory));
        }
    }
    Ok(None)
}

fn beside(data_dir: &Path) -> io::Result<Vec<PathBuf>> {
    let own = data_dir.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let prefix = format!("{own}{ASIDE}");
    let Some(parent) = data_dir.parent() else { return Ok(Vec::new()) };
    let mut found = Vec::new();
    for entry in fs::read_dir(parent)? {
        let entry = entry?;
        if entry.file_name().to_str().is_some_and(|name| name.starts_with(&prefix)) {
            found.push(entry.path());
        }
    }
    Ok(found)
}

fn holds_data(data_dir: &Path) -> io::Result<bool> {
    if data_dir.join(BACKEND).try_exists()? {
        return Ok(true);
    }
    let segments = match fs::read_dir(data_dir.join("member/wal")) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        Err(error) => return Err(error),
    };
    for entry in segments {
        if entry?.path().extension().is_some_and(|ext| ext == "wal") {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backend_or_a_log_makes_data() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("etcd");
        assert_eq!(state(&data), DataState::Absent);
        fs::create_dir_all(data.join("member/wal")).unwrap();
        fs::write(data.join("member/wal/0.tmp"), "").unwrap();
        assert_eq!(state(&data), DataState::Absent);
        fs::write(data.join("member/wal/0-0.wal"), "").unwrap();
        assert_eq!(state(&data), DataState::Present);
    }

    #[test]
    fn a_directory_made_anew_is_another_one() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("etcd");
        assert_eq!(identity(&data).unwrap(), None);
        let mut seen = Vec::new();
        for _ in 0..3 {
            fs::create_dir_all(data.join("member")).unwrap();
            seen.push(identity(&data).unwrap().unwrap());
            fs::remove_dir_all(&data).unwrap();
        }
        seen.dedup();
        assert_eq!(seen.len(), 3, "{seen:?}");
    }

    #[test]
    fn data_are_set_aside_under_names_of_their_own() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().join("etcd");
        for millis in [1, 2] {
            fs::create_dir_all(data.join("member")).unwrap();
            set_aside(&data, Timestamp::from_millisecond(millis).unwrap()).unwrap();
            assert!(!data.exists());
        }
        let mut aside = aside(&data).unwrap();
        aside.sort_by_key(|(_, at)| *at);
        assert!(find(&data, &aside[1].0).unwrap().unwrap().ends_with("etcd.aside-2"));
        assert_eq!(find(&data, "nothing").unwrap(), None);
    }

    #[test]
    fn an_open_backend_is_noticed() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir_all(dir.path().join("member/snap")).unwrap();
        let backend = dir.path().join("member/snap/db");
        fs::write(&backend, "").unwrap();
        assert!(!is_in_use(dir.path()).unwrap());
        let open = File::open(&backend).unwrap();
        open.lock().unwrap();
        assert!(is_in_use(dir.path()).unwrap());
    }
}
