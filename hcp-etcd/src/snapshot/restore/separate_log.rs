//! Replaces the write-ahead log of an etcd with `--wal-dir`.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use super::{ids, secure};

/// Moves the new log into `wal_dir`, and returns the folder with the old log, if there was one.
///
/// `wal_dir` is often a mount point. So the old files go into a folder within it, which etcd ignores.
pub(super) fn replace(wal_dir: &Path, new_log: &Path) -> io::Result<Option<PathBuf>> {
    let owner = ids(&fs::metadata(new_log)?);
    if !wal_dir.exists() {
        fs::create_dir(wal_dir)?;
        secure(wal_dir, owner)?;
    }
    let old_files = log_files(wal_dir)?;
    let mut names = (1..u32::MAX).map(|number| wal_dir.join(format!("old-{number}")));
    let aside = names.find(|path| !path.exists()).filter(|_| !old_files.is_empty());
    if let Some(aside) = &aside {
        fs::create_dir(aside)?;
        old_files.iter().try_for_each(|name| fs::rename(wal_dir.join(name), aside.join(name)))?;
    }
    for name in log_files(new_log)? {
        fs::copy(new_log.join(&name), wal_dir.join(&name))?;
        secure(&wal_dir.join(name), owner)?;
    }
    File::open(wal_dir)?.sync_all()?;
    // A data directory without a log tells the next restore that the log is elsewhere.
    fs::remove_dir_all(new_log)?;
    Ok(aside)
}

fn log_files(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let names = fs::read_dir(directory)?.map(|entry| Ok(PathBuf::from(entry?.file_name())));
    let mut names = names.collect::<io::Result<Vec<_>>>()?;
    names.retain(|name| name.extension().is_some_and(|ending| ending == "wal" || ending == "tmp"));
    Ok(names)
}
