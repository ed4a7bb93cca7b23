//! [`StoreSign`]: tells a directory store from the empty directory below its mount point.

use std::path::Path;
use std::{fs, io};

use crate::backup::BackupError;

pub(super) const MARKER_PREFIX: &str = "hcp.store-";

/// The sign by which a store is recognized.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum StoreSign {
    /// The directory exists, and may be empty.
    Directory,
    /// The directory is not empty. Versions before 0.2.0 have written no marker.
    AnyFile,
    /// The directory has the marker with this name.
    Marker(String),
}

impl StoreSign {
    /// Returns the sign for a store that has a file with this name.
    pub(super) fn of_file(name: &str) -> Self {
        match name.strip_prefix(MARKER_PREFIX) {
            Some(id) if id.len() == 16 && u64::from_str_radix(id, 16).is_ok() => {
                Self::Marker(name.to_owned())
            }
            _ => Self::AnyFile,
        }
    }

    pub(super) fn of_directory(root: &Path) -> Self {
        let mut found = Self::Directory;
        for entry in fs::read_dir(root).into_iter().flatten().flatten() {
            found = Self::of_file(&entry.file_name().to_string_lossy());
            if found != Self::AnyFile {
                break;
            }
        }
        found
    }

    pub(super) fn marker(&self) -> Option<&str> {
        match self {
            Self::Marker(name) => Some(name),
            Self::Directory | Self::AnyFile => None,
        }
    }

    /// Fails unless `root` has this sign.
    pub(super) fn check(&self, root: &Path) -> Result<(), BackupError> {
        let found = match self {
            Self::Directory => root.try_exists(),
            Self::AnyFile => fs::read_dir(root).map(|mut entries| entries.next().is_some()),
            Self::Marker(name) => root.join(name).try_exists(),
        };
        match found {
            Ok(true) => Ok(()),
            // The request itself reports that.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(()),
            Ok(false) | Err(_) => Err(BackupError::StoreGone {
                path: root.to_owned(),
                marker: self.marker().map(str::to_owned),
                has_other_store: Self::of_directory(root).marker().is_some(),
            }),
        }
    }
}
