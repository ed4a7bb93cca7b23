//! [`DumpFiles`]: the status of clusters from a dump, without a connection.

mod batches;
mod compact;
mod contents;
pub(crate) mod etcd;
mod folders;
mod inside;
mod layout;
mod management;
mod side;
#[cfg(test)]
mod tests;
mod walk;

use std::io;
use std::path::{Path, PathBuf};

use hcp_core::jiff::Timestamp;
use hcp_etcd::{Clock as _, SystemClock};

use self::folders::Folders;
use crate::status::places::Origin;
use crate::status::{FleetObservation, FleetStatus, StatusNotice};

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
    /// Reads a folder, a `.tar`, a `.tar.gz`, or one file with YAML or JSON, also with gzip. The path
    /// `-` is standard input. Of several dumps of one cluster, only the newest counts. This blocks.
    ///
    /// If the files have no time, a cluster with unfinished work is at best `unknown`. Use
    /// [`read_at`](Self::read_at) for such files.
    ///
    /// Nothing is unpacked to disk, and links and inner archives are not followed. The limits are
    /// two million entries, 64 GiB after decompression, 128 MiB for each file with objects, and
    /// 1 GiB for all such files.
    ///
    /// # Errors
    /// [`DumpFilesError`] if the path cannot be read, exceeds a limit, or has no cluster.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, DumpFilesError> {
        Self::read_all([path], None)
    }

    /// Reads files that were collected at this time.
    ///
    /// # Errors
    /// Those of [`read`](Self::read).
    pub fn read_at(path: impl AsRef<Path>, time: Timestamp) -> Result<Self, DumpFilesError> {
        Self::read_all([path], Some(time))
    }

    /// Reads several inputs as one, such as a file with clusters and a file with their pools. The
    /// limits hold for each input. `time` is the time at which they were collected, if you know it.
    ///
    /// # Errors
    /// Those of [`read`](Self::read). Only one of the inputs needs to have a cluster.
    pub fn read_all(
        paths: impl IntoIterator<Item = impl AsRef<Path>>,
        time: Option<Timestamp>,
    ) -> Result<Self, DumpFilesError> {
        let paths: Vec<_> = paths.into_iter().map(|path| path.as_ref().to_owned()).collect();
        Self::open(&paths, time, Path::new(""))
    }

    /// The next steps name their files as seen from the folder `base`.
    pub(crate) fn open(
        paths: &[PathBuf],
        given: Option<Timestamp>,
        base: &Path,
    ) -> Result<Self, DumpFilesError> {
        let mut inputs = Vec::new();
        for path in paths {
            let mut folders = Folders::default();
            let walked = walk::walk(path, &mut |name, mut origin, file| {
                if let Origin::File(path) = &mut origin
                    && let Ok(relative) = path.strip_prefix(base)
                {
                    *path = relative.into();
                }
                folders.add(name, origin, file)
            });
            walked.map_err(|source| DumpFilesError { path: path.clone(), source })?;
            inputs.push((path.display().to_string(), folders.into_contents()));
        }
        let read = || {
            let contents = Folders::join(inputs);
            let saved = paths.iter().map(|path| saved_by(path)).max().unwrap_or_default();
            let (time, is_known, notice) = contents.time(given, saved)?;
            let mut observation = management::observe(&contents, time);
            for seen in &mut observation.clusters {
                seen.reports.lacks_time = !is_known;
            }
            observation.notices.push(notice);
            observation
                .notices
                .extend(contents.notes.iter().map(|note| StatusNotice::new("dump", note)));
            observation.notices.extend(contents.forbidden());
            Ok(Self { time, observation })
        };
        read().map_err(|source| DumpFilesError {
            path: paths.first().cloned().unwrap_or_default(),
            source,
        })
    }

    /// Returns the status at the time of the dump.
    #[must_use]
    pub fn judge(&self) -> FleetStatus {
        FleetStatus { is_from_files: true, ..self.observation.judge(self.time) }
    }
}

/// Returns the time of the last write to a file. For a folder or a pipe, only the present is an upper limit.
fn saved_by(path: &Path) -> Timestamp {
    let file = path.metadata().ok().filter(|found| found.is_file() && path != Path::new("-"));
    let written = file.and_then(|file| file.modified().ok()?.try_into().ok());
    written.unwrap_or_else(|| SystemClock.now())
}
