//! Replaces the write-ahead log of an etcd with `--wal-dir`.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use super::{ids, secure};
use crate::snapshot::data_dir::{log_files, set_log_aside};

/// Moves the new log into `wal_dir`, and returns the folder with the old log, if there was one.
pub(super) fn replace(wal_dir: &Path, new_log: &Path) -> io::Result<Option<PathBuf>> {
    let owner = ids(&fs::metadata(new_log)?);
    if !wal_dir.exists() {
        fs::create_dir(wal_dir)?;
        secure(wal_dir, owner)?;
    }
    let aside = set_log_aside(wal_dir)?;
    for name in log_files(new_log)? {
        fs::copy(new_log.join(&name), wal_dir.join(&name))?;
        secure(&wal_dir.join(name), owner)?;
    }
    File::open(wal_dir)?.sync_all()?;
    // A data directory without a log tells the next restore that the log is elsewhere.
    fs::remove_dir_all(new_log)?;
    Ok(aside)
}
