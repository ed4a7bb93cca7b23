//! [`Logbook`]: the records about one cluster that all replicas of a host share. They survive restarts, decide which
//! replica acts, and can forbid all replicas to act.

use std::fmt;
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use crate::diagnosis::History;

use super::stored::{decode, encode};

/// The records about one cluster.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Logbook {
    /// The history that diagnoses need.
    pub history: History,
    /// The replica that acts now.
    pub holder: Option<Holder>,
    /// The reason why no replica may act, such as "restore in progress". `None` if replicas may act.
    pub hands_off: Option<String>,
    /// The version of the stored logbook. Only the store sets it.
    pub version: String,
}

/// The replica that acts on a cluster.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holder {
    /// The name of the replica.
    pub replica: String,
    /// The time at which another replica may take over, by the clock of this one. The others wait for the same duration
    /// after they have read this.
    pub until: Timestamp,
}

impl Holder {
    /// Creates a holder that acts until this time.
    #[must_use]
    pub fn new(replica: impl Into<String>, until: Timestamp) -> Self {
        Self { replica: replica.into(), until }
    }
}

/// A place for the logbook of one cluster: a directory, or an object in Kubernetes.
pub trait LogbookStore: fmt::Debug + Send + Sync {
    /// Reads the logbook. It is empty if nothing was stored yet.
    fn load(&self) -> BoxFuture<'_, Result<Logbook, LogbookError>>;

    /// Writes the logbook if the stored one still has `logbook.version`, and returns the new version.
    fn save<'a>(&'a self, logbook: &'a Logbook) -> BoxFuture<'a, Result<String, LogbookError>>;
}

const UNUSABLE: &str = "the repair logbook (the stored repair history and lock) cannot be used";

/// An error of a logbook's store.
#[non_exhaustive]
#[derive(Debug, Clone, thiserror::Error)]
pub enum LogbookError {
    /// Another replica has changed the logbook since it was read.
    #[error(
        "another replica of this program has changed the repair logbook (the stored repair history \
         and lock) since this replica read it, so this write was rejected; a running repair reads \
         the logbook again by itself"
    )]
    Conflict,
    /// The store is down or overloaded.
    #[error("{UNUSABLE}: {0}; check the store, and try again")]
    Unavailable(String),
    /// A permission for the store is missing.
    #[error("{UNUSABLE}: {0}; check the permissions")]
    Forbidden(String),
    /// The store has failed, and a retry cannot help.
    #[error("{UNUSABLE}: {0}")]
    Failed(String),
}

impl LogbookError {
    /// Returns `true` if the change can succeed later, after the logbook is read again.
    #[must_use]
    pub const fn is_retryable(&self) -> bool {
        matches!(self, Self::Conflict | Self::Unavailable(_))
    }

    /// Returns `true` if a permission is missing.
    #[must_use]
    pub const fn is_forbidden(&self) -> bool {
        matches!(self, Self::Forbidden(_))
    }
}

/// Forbids or allows all replicas to act on the cluster behind `store`.
///
/// A step that is under way may still finish. After that, a [`Monitor`](crate::Monitor) reports the reason as its
/// problem. When replicas may act again, it does so within half a minute. The time between does not count as a failure
/// of any member.
///
/// ```
/// # async fn example(store: &dyn hcp_etcd::recovery::LogbookStore) -> Result<(), hcp_etcd::recovery::LogbookError> {
/// use hcp_etcd::recovery::hands_off;
///
/// hands_off(store, Some("restoring last night's backup")).await?;
/// // … work on the members …
/// hands_off(store, None).await
/// # }
/// ```
///
/// # Errors
/// [`LogbookError`] if the store fails.
pub async fn hands_off(store: &dyn LogbookStore, why: Option<&str>) -> Result<(), LogbookError> {
    change(store, |logbook| logbook.hands_off = why.map(str::to_owned)).await.map(drop)
}

/// Changes the stored logbook. If others write at the same time, tries again.
pub(super) async fn change(
    store: &dyn LogbookStore,
    change: impl Fn(&mut Logbook),
) -> Result<Logbook, LogbookError> {
    loop {
        let mut logbook = in_time(store.load()).await?;
        change(&mut logbook);
        match in_time(store.save(&logbook)).await {
            Err(LogbookError::Conflict) => {}
            saved => {
                logbook.version = saved?;
                return Ok(logbook);
            }
        }
    }
}

/// The time limit for a store. Nobody watches the cluster meanwhile.
const PATIENCE: Duration = Duration::from_secs(10);

/// Waits for a store, with a time limit.
pub(super) async fn in_time<T>(
    answer: impl Future<Output = Result<T, LogbookError>>,
) -> Result<T, LogbookError> {
    let answer = tokio::time::timeout(PATIENCE, answer).await;
    answer.unwrap_or_else(|_| {
        let problem = format!(
            "its store (on Kubernetes, a Lease in the API server; elsewhere, usually a directory) \
             did not answer within {PATIENCE:?}"
        );
        Err(LogbookError::Unavailable(problem))
    })
}

/// A logbook in a directory, for replicas that share a file system.
#[derive(Debug, Clone)]
pub struct LogbookFile {
    directory: Arc<Path>,
    /// Locked by the thread that works. So a file system that hangs blocks only one thread.
    busy: Arc<Mutex<()>>,
}

impl LogbookFile {
    /// Creates the logbook in this directory, which must belong to one cluster only. An [`Executor`](super::Executor)
    /// with the same directory uses the same logbook.
    #[must_use]
    pub fn new(directory: impl Into<PathBuf>) -> Self {
        Self { directory: directory.into().into(), busy: Arc::default() }
    }

    fn path(&self) -> PathBuf {
        self.directory.join("logbook.json")
    }

    /// Returns the logbook, and its JSON.
    fn read(&self) -> Result<(Logbook, Vec<u8>), LogbookError> {
        let path = self.path();
        let json = match std::fs::read(&path) {
            Ok(json) => json,
            Err(error) if error.kind() == io::ErrorKind::NotFound => b"{}".to_vec(),
            Err(error) => return Err(failed(&path, &error)),
        };
        let logbook = decode(&json, &path.display().to_string()).map_err(LogbookError::Failed)?;
        Ok((logbook, json))
    }

    fn write(&self, mut logbook: Logbook) -> Result<String, LogbookError> {
        let path = self.path();
        let mut private = OpenOptions::new();
        private.write(true).create(true).mode(0o600);
        let locked = DirBuilder::new().recursive(true).mode(0o700).create(&self.directory);
        let locked = locked
            .and_then(|()| private.clone().truncate(false).open(self.directory.join("lock")))
            .and_then(|file| file.lock().map(|()| file));
        let _lock = locked.map_err(|error| failed(&path, &error))?;
        let (stored, json) = self.read()?;
        if stored.version != logbook.version {
            return Err(LogbookError::Conflict);
        }
        let number = logbook.version.parse::<u64>().unwrap_or(0);
        logbook.version = number.wrapping_add(1).to_string();
        let mut replace = || {
            let new = path.with_extension("new");
            let mut file = private.truncate(true).open(&new)?;
            file.write_all(&serde_json::to_vec_pretty(&encode(&logbook, &json)?)?)?;
            file.sync_all()?;
            std::fs::rename(&new, &path)?;
            File::open(&self.directory)?.sync_all()
        };
        replace().map_err(|error| failed(&path, &error))?;
        Ok(logbook.version)
    }

    async fn off_thread<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> Result<T, LogbookError> + Send + 'static,
    ) -> Result<T, LogbookError> {
        let (file, busy) = (self.clone(), Arc::clone(&self.busy).lock_owned().await);
        let done = tokio::task::spawn_blocking(move || {
            let _busy = busy;
            work(&file)
        });
        done.await.map_err(|error| LogbookError::Failed(error.to_string()))?
    }
}

impl LogbookStore for LogbookFile {
    fn load(&self) -> BoxFuture<'_, Result<Logbook, LogbookError>> {
        Box::pin(self.off_thread(|file| Ok(file.read()?.0)))
    }

    fn save<'a>(&'a self, logbook: &'a Logbook) -> BoxFuture<'a, Result<String, LogbookError>> {
        let logbook = logbook.clone();
        Box::pin(self.off_thread(|file| file.write(logbook)))
    }
}

fn failed(path: &Path, error: &io::Error) -> LogbookError {
    LogbookError::Failed(format!(
        "{}: {error}; give a directory that this process can write",
        path.display()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn of_two_writers_with_one_version_the_second_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let store = LogbookFile::new(dir.path().join("made/if/missing"));
        let first = store.load().await.unwrap();
        assert_eq!(first, Logbook::default());
        let version = store.save(&first).await.unwrap();
        assert!(matches!(store.save(&first).await, Err(LogbookError::Conflict)));

        hands_off(&store, Some("maintenance")).await.unwrap();
        let stored = store.load().await.unwrap();
        assert_eq!(stored.hands_off.as_deref(), Some("maintenance"));
        assert_ne!(stored.version, version);
    }

    #[tokio::test]
    async fn a_damaged_logbook_is_named_and_not_overwritten() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("logbook.json"), "{").unwrap();
        let store = LogbookFile::new(dir.path());
        let error = store.save(&Logbook::default()).await.unwrap_err().to_string();
        assert!(error.contains("logbook.json is damaged"), "{error}");
        assert_eq!(std::fs::read_to_string(dir.path().join("logbook.json")).unwrap(), "{");
    }
}
