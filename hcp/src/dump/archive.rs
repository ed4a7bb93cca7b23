//! The `.tar.gz` of a dump.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;
use tokio::task::spawn_blocking;

/// A new file that only its owner can read. It is removed again unless it gets a whole archive.
pub(super) struct Archive {
    path: PathBuf,
    file: File,
    is_complete: bool,
}

impl Archive {
    pub(super) fn create(path: &Path) -> io::Result<Self> {
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
        Ok(Self { path: path.to_owned(), file, is_complete: false })
    }

    /// Packs a directory under its own name.
    pub(super) async fn fill(mut self, directory: &Path) -> io::Result<()> {
        let file = self.file.try_clone()?;
        let directory = directory.to_owned();
        spawn_blocking(move || pack(&directory, file)).await??;
        self.is_complete = true;
        Ok(())
    }
}

impl Drop for Archive {
    fn drop(&mut self) {
        if !self.is_complete {
            let _ = fs::remove_file(&self.path);
        }
    }
}

fn pack(directory: &Path, file: File) -> io::Result<()> {
    let mut archive = tar::Builder::new(GzEncoder::new(file, Compression::default()));
    archive.follow_symlinks(false);
    archive.append_dir_all(directory.file_name().unwrap_or_else(|| "dump".as_ref()), directory)?;
    archive.into_inner()?.finish()?.sync_all()
}
