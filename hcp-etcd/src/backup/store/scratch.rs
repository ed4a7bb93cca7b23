//! The places for plain snapshots: [`Scratch`] directories, and files without a name.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::Duration;

use tempfile::TempDir;
use tracing::warn;

use super::BackupStore;
use super::janitor::Janitor;
use crate::backup::clouds::file_threads::FILE_PATIENCE;
use crate::backup::formats::error::{BackupError, unusable_file};

/// The beginning of the names of directories for temporary files. Old ones are removed, so no person may choose such a name.
const SCRATCH: &str = ".hcp-tmp-7f3a-";
/// The age at which a directory for temporary files must have a lock. A process locks it immediately after creating it.
const LOCKED_AFTER: Duration = Duration::from_secs(60);

/// A private directory for plain snapshots, which is removed when the value is dropped.
///
/// If its process is killed, a waiting `/bin/sh` removes it. Without a shell, or after a crash of the machine, the
/// next use of the same place removes it, once it is a minute old.
#[derive(Debug)]
pub struct Scratch {
    directory: TempDir,
    _lock: fs::File,
    janitor: Option<Janitor>,
}

impl Scratch {
    /// Creates a private directory, which is removed when the value is dropped.
    pub(in crate::backup) fn create(parent: &Path) -> Result<Self, BackupError> {
        let failed = unusable_file(parent);
        sweep(parent);
        let directory = tempfile::Builder::new()
            .prefix(SCRATCH)
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(parent);
        let directory = directory.map_err(&failed)?;
        let lock = fs::File::open(directory.path()).map_err(failed)?;
        // If the file system has no locks, nobody removes the directories of others.
        let _ = lock.try_lock();
        let janitor = Janitor::start(directory.path());
        let janitor = janitor.inspect_err(|error| {
            warn!(%error, "cannot start the cleanup helper /bin/sh, so temporary files stay behind if this process is killed");
        });
        Ok(Self { directory, _lock: lock, janitor: janitor.ok() })
    }

    /// Returns the process group for programs that work in this directory. A kill of this process ends them too.
    pub(in crate::backup) fn process_group(&self) -> Option<i32> {
        self.janitor.as_ref()?.process_group()
    }

    /// Returns the directory.
    #[must_use]
    pub fn path(&self) -> &Path {
        self.directory.path()
    }
}

impl BackupStore {
    /// Does the same as [`scratch`](Self::scratch), and does not block.
    pub(crate) async fn new_scratch(&self) -> Result<Scratch, BackupError> {
        self.with_local_path(&self.scratch, Scratch::create).await
    }

    pub(super) async fn unnamed_file(&self) -> Result<fs::File, BackupError> {
        self.with_local_path(&self.scratch, unnamed_file).await
    }

    /// Runs a few blocking calls on a path outside the store.
    pub(super) async fn with_local_path<T: Send + 'static>(
        &self,
        path: &Path,
        work: impl FnOnce(&Path) -> Result<T, BackupError> + Send + 'static,
    ) -> Result<T, BackupError> {
        let own = path.to_owned();
        let done = self.scratch_threads.run(FILE_PATIENCE, move || work(&own)).await;
        done.map_err(unusable_file(path))?
    }
}

/// Creates a file without a name, which cannot outlast the process.
pub(in crate::backup) fn unnamed_file(parent: &Path) -> Result<fs::File, BackupError> {
    sweep(parent);
    tempfile::tempfile_in(parent).map_err(unusable_file(parent))
}

/// Removes the directories of killed processes. They would soon fill the disk of a pod that is killed again and again.
fn sweep(parent: &Path) {
    fs::read_dir(parent).into_iter().flatten().flatten().for_each(|entry| remove_abandoned(&entry));
}

/// Removes a directory for temporary files if its process was killed.
fn remove_abandoned(entry: &fs::DirEntry) {
    let is_old = |metadata: fs::Metadata| {
        let age = metadata.modified().ok().and_then(|at| at.elapsed().ok());
        metadata.is_dir() && age.is_some_and(|age| age > LOCKED_AFTER)
    };
    let is_scratch = entry.file_name().to_string_lossy().starts_with(SCRATCH);
    if is_scratch && entry.metadata().is_ok_and(is_old) {
        let lock = fs::File::open(entry.path());
        if lock.is_ok_and(|lock| lock.try_lock().is_ok()) {
            // A directory that stays only costs space.
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}
