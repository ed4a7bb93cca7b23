//! [`DumpFiles`]: the status of clusters from a dump, without a connection.

mod contents;
pub(crate) mod etcd;
mod inside;
mod management;
#[cfg(test)]
mod tests;
mod walk;

use std::io;
use std::path::{Path, PathBuf};

use hcp_core::jiff::Timestamp;

use self::contents::Contents;
use super::status::{FleetObservation, FleetStatus};

/// The observation in a dump of this crate, a `hypershift dump`, or a must-gather.
///
/// ```no_run
/// # fn example() -> Result<(), hcp::runtime::DumpFilesError> {
/// print!("{}", hcp::runtime::DumpFiles::read("must-gather.tar.gz")?.judge());
/// # Ok(()) }
/// ```
#[non_exhaustive]
#[derive(Clone, Debug)]
pub struct DumpFiles {
    /// The time at which the dump was taken.
    pub time: Timestamp,
    /// Its clusters. The status names each part that the files lack.
    pub observation: FleetObservation,
}

/// The reason why files give no status. A single damaged file is a problem in the status instead.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
#[error("cannot read the dump {}", path.display())]
pub struct DumpFilesError {
    /// The folder or the file.
    pub path: PathBuf,
    /// The cause, with its remedy.
    pub source: io::Error,
}

impl DumpFiles {
    /// Reads a folder, a `.tar`, a `.tar.gz`, or one file with YAML or JSON. This blocks.
    ///
    /// Nothing is unpacked to disk, and links and inner archives are not followed. The limits are
    /// two million entries, 64 GiB after decompression, 128 MiB for each file with objects, and
    /// 1 GiB for all such files.
    ///
    /// # Errors
    /// [`DumpFilesError`] if the path cannot be read, exceeds a limit, or has no cluster.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, DumpFilesError> {
        let path = path.as_ref();
        let read = || {
            let mut contents = Contents::default();
            walk::walk(path, &mut |name, file| contents.add(name, file))?;
            let (time, notice) = contents.time()?;
            let mut observation = management::observe(&contents, time);
            observation.notices.push(notice);
            observation.notices.extend(contents.forbidden());
            Ok(Self { time, observation })
        };
        read().map_err(|source| DumpFilesError { path: path.to_owned(), source })
    }

    /// Returns the status at the time of the dump.
    #[must_use]
    pub fn judge(&self) -> FleetStatus {
        self.observation.judge(self.time)
    }
}
