//! [`FileThreads`]: keeps a file system that hangs away from async tasks.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::spawn_blocking;
use tokio::time::timeout;

/// The time limit for a few calls to a file system. A disk may have to spin up first.
pub(in crate::backup) const FILE_PATIENCE: Duration = Duration::from_secs(60);

/// A limited number of blocking threads, shared by all clones.
///
/// Nobody can cancel a call to a file system. So a call keeps its place until it returns, even if
/// its caller has given up, and a hung mount cannot use up the threads of the runtime.
#[derive(Debug, Clone)]
pub(in crate::backup) struct FileThreads(Arc<Semaphore>);

impl FileThreads {
    pub(in crate::backup) fn new(threads: usize) -> Self {
        Self(Arc::new(Semaphore::new(threads)))
    }

    /// Runs blocking work. Fails with [`io::ErrorKind::TimedOut`] after `patience`.
    pub(in crate::backup) async fn run<T: Send + 'static>(
        &self,
        patience: Duration,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<T> {
        let running = async {
            let place = self.place().await?;
            let work = move || {
                let _place = place;
                work()
            };
            Ok(spawn_blocking(work).await?)
        };
        let late = |_| io::Error::new(io::ErrorKind::TimedOut, no_answer(patience));
        timeout(patience, running).await.map_err(late)?
    }

    /// Awaits a future that starts a blocking thread by itself.
    #[expect(clippy::disallowed_methods, reason = "the task ends with its blocking thread")]
    pub(in crate::backup) async fn admit<T: Send + 'static>(
        &self,
        call: impl Future<Output = T> + Send + 'static,
    ) -> io::Result<T> {
        let place = self.place().await?;
        let call = async move {
            let _place = place;
            call.await
        };
        Ok(tokio::spawn(call).await?)
    }

    pub(in crate::backup) fn are_all_busy(&self) -> bool {
        self.0.available_permits() == 0
    }

    async fn place(&self) -> io::Result<OwnedSemaphorePermit> {
        Arc::clone(&self.0).acquire_owned().await.map_err(io::Error::other)
    }
}

pub(in crate::backup) fn no_answer(patience: Duration) -> String {
    format!("no answer within {patience:?}")
}

#[cfg(test)]
mod tests {
    use std::future::ready;
    use std::sync::mpsc::channel;

    use super::*;

    #[tokio::test]
    async fn a_call_that_hangs_keeps_its_place_after_its_caller_has_given_up() {
        let short = Duration::from_millis(10);
        let threads = FileThreads::new(2);
        let [(first, hangs), (second, hangs_too)] = [(); 2].map(|()| channel::<()>());
        let late = threads.run(short, move || hangs.recv()).await.unwrap_err();
        assert_eq!(late.kind(), io::ErrorKind::TimedOut);
        let call = async { spawn_blocking(move || hangs_too.recv()).await };
        timeout(short, threads.admit(call)).await.unwrap_err();

        threads.run(short, || ()).await.unwrap_err();
        timeout(short, threads.admit(ready(()))).await.unwrap_err();
        drop((first, second));
        threads.run(Duration::MAX, || ()).await.unwrap();
    }
}
