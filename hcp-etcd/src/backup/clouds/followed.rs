//! Keys, tokens and certificates whose files are read again, but never by an async task.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use hcp_core::Reloading;
use object_store::CredentialProvider;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tracing::warn;

use super::file_threads::FileThreads;
use crate::backup::BackupError;

/// The time after which a request uses the last good value.
const RELOAD_PATIENCE: Duration = Duration::from_secs(5);
/// The time limit for reading a token and exchanging it, with all retries.
const EXCHANGE_PATIENCE: Duration = Duration::from_secs(4 * 60);

/// A [`Reloading`] for async tasks. While its files hang, the last good value stays in use.
pub(in crate::backup) struct Followed<T> {
    last: Arc<Mutex<T>>,
    files: Option<FollowedFiles<T>>,
}

struct FollowedFiles<T> {
    subject: &'static str,
    value: Reloading<T, BackupError>,
    thread: FileThreads,
    is_hanging: AtomicBool,
}

/// A provider of `object_store` that reads the file of a token within its future.
#[derive(Debug)]
pub(in crate::backup) struct TokenExchange<T> {
    provider: Arc<dyn CredentialProvider<Credential = T>>,
    thread: FileThreads,
}

impl<T: Clone + Send + 'static> Followed<T> {
    pub(in crate::backup) fn fixed(value: T) -> Self {
        Self { last: Arc::new(Mutex::new(value)), files: None }
    }

    /// Blocks for the first load. [`Reloading::load`] describes the arguments.
    pub(in crate::backup) fn load(
        subject: &'static str,
        files: impl IntoIterator<Item = impl AsRef<Path>>,
        load: impl Fn() -> Result<T, BackupError> + Send + 'static,
    ) -> Result<Self, BackupError> {
        let mut files = files.into_iter().peekable();
        if files.peek().is_none() {
            return load().map(Self::fixed);
        }
        let value = Reloading::load(subject, files, load)?;
        let last = Arc::new(Mutex::new(value.current()));
        let (thread, is_hanging) = (FileThreads::new(1), AtomicBool::new(false));
        Ok(Self { last, files: Some(FollowedFiles { subject, value, thread, is_hanging }) })
    }

    pub(in crate::backup) async fn current(&self) -> T {
        if let Some(FollowedFiles { subject, value, thread, is_hanging }) = &self.files
            && !(is_hanging.load(Ordering::Relaxed) && thread.are_all_busy())
        {
            let (value, last) = (value.clone(), Arc::clone(&self.last));
            let reload = move || {
                let current = value.current();
                *last.lock().unwrap_or_else(PoisonError::into_inner) = current;
            };
            let failure = thread.run(RELOAD_PATIENCE, reload).await.err();
            let was_hanging = is_hanging.swap(failure.is_some(), Ordering::Relaxed);
            if let Some(error) = failure.filter(|_| !was_hanging) {
                warn!("cannot reload {subject}; the old value stays in use: {error}");
            }
        }
        self.last()
    }

    /// Returns the value without a look at its files.
    pub(in crate::backup) fn last(&self) -> T {
        self.last.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl<T> std::fmt::Debug for Followed<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Followed").finish_non_exhaustive()
    }
}

impl<T> TokenExchange<T> {
    pub(in crate::backup) fn new(provider: &Arc<dyn CredentialProvider<Credential = T>>) -> Self {
        Self { provider: Arc::clone(provider), thread: FileThreads::new(1) }
    }
}

#[async_trait]
impl<T: std::fmt::Debug + Send + Sync + 'static> CredentialProvider for TokenExchange<T> {
    type Credential = T;

    async fn get_credential(&self) -> object_store::Result<Arc<T>> {
        let (provider, runtime) = (Arc::clone(&self.provider), Handle::current());
        // The exchange ends with its caller, so that it does not outlive the runtime.
        let (_caller, given_up) = oneshot::channel::<()>();
        let exchange = async move {
            tokio::select! {
                biased;
                _ = given_up => Err(no_credentials("the request was cancelled")),
                credential = provider.get_credential() => credential,
            }
        };
        let exchanged = self.thread.run(EXCHANGE_PATIENCE, move || runtime.block_on(exchange));
        exchanged.await.map_err(|error| {
            no_credentials(format!("cannot read and exchange the file of the token: {error}"))
        })?
    }
}

pub(super) fn no_credentials(problem: impl Into<String>) -> object_store::Error {
    object_store::Error::Generic { store: "credentials", source: problem.into().into() }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::sync::mpsc::channel;

    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_last_value_stays_in_use_while_its_file_hangs() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let (path, (answer, answers)) = (file.path().to_owned(), channel());
        answer.send(()).unwrap();
        let load = move || {
            answers.recv().unwrap();
            Ok(fs::read_to_string(&path).unwrap())
        };
        fs::write(&file, "old").unwrap();
        let key = Followed::load("the key", [&file], load).unwrap();
        fs::write(&file, "new").unwrap();
        assert_eq!(tokio::join!(biased; key.current(), advance(RELOAD_PATIENCE)).0, "old");
        assert_eq!(key.current().await, "old");

        answer.send(()).unwrap();
        key.files.as_ref().unwrap().thread.run(Duration::MAX, || ()).await.unwrap();
        assert_eq!(key.current().await, "new");
    }
}
