//! [`RememberedStore`]: the file in which a user remembers the store at one path.
//!
//! Its first line is the name of the store's marker, or empty. Its second line is the path, for people.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{self, Path, PathBuf};

use super::directory::make_private;
use super::sign::StoreSign;
use crate::backup::BackupError;
use crate::backup::formats::pipe::Tally;

/// Another format gets another folder.
const FOLDER: &str = "stores-1";

pub(super) struct RememberedStore {
    /// Links are not followed, because an unmount takes them away.
    store: PathBuf,
    file: PathBuf,
}

impl RememberedStore {
    pub(super) fn new(state_directory: &Path, store: &Path) -> Self {
        let store: PathBuf =
            path::absolute(store).as_deref().unwrap_or(store).components().collect();
        let mut name = Tally::default();
        name.add(store.as_os_str().as_bytes());
        Self { file: state_directory.join(FOLDER).join(name.sha256().to_string()), store }
    }

    pub(super) fn file(&self) -> &Path {
        &self.file
    }

    /// Fails if this user has written to a store at this path, and that store is not there.
    pub(super) fn check(&self) -> Result<(), BackupError> {
        // A user without a home directory has no such file.
        let Ok(content) = fs::read(&self.file) else { return Ok(()) };
        let text = String::from_utf8_lossy(&content);
        StoreSign::of_file(text.lines().next().unwrap_or_default()).check(&self.store)
    }

    pub(super) fn save(&self, sign: &StoreSign) -> io::Result<()> {
        let text = format!("{}\n{}\n", sign.marker().unwrap_or_default(), self.store.display());
        if fs::read(&self.file).is_ok_and(|saved| saved == text.as_bytes()) {
            return Ok(());
        }
        self.file.parent().map_or(Ok(()), make_private)?;
        // A truncated file still says that the directory must not be empty.
        let mut file =
            File::options().write(true).create(true).truncate(true).mode(0o600).open(&self.file)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()
    }
}
