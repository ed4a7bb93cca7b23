//! The frame of `serve`, `etcd protect`, `backup record` and `metrics proxy`: their signals, their
//! log, and the metrics of their process.
//!
//! The libraries read tokens, passwords and certificates again by themselves.

#[cfg(all(target_os = "linux", target_env = "gnu"))]
pub(crate) mod allocator;
pub(crate) mod log;
mod process;
pub(crate) mod protector;

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

pub(crate) use self::process::registry;
use crate::exit::{Finding, Findings};
use crate::signal::{Hangups, Terminations};

/// The time for running work after SIGTERM. The shutdown of the runtime may take another second.
const STOP_LIMIT: Duration = Duration::from_secs(23);
/// Keeps the promise of 25 seconds. By default, Kubernetes kills a pod after 30 seconds.
const EXIT_LIMIT: Duration = Duration::from_millis(24_500);

/// A command that runs until somebody stops it.
pub(crate) struct Service {
    stop: CancellationToken,
    hangups: Hangups,
}

impl Service {
    /// From now on, SIGHUP does not end the process. Call this before any slow preparation.
    pub(crate) fn new() -> Result<Self> {
        // A failed restart for the allocator leaves SIGPIPE fatal. A handler stays for good.
        #[cfg(unix)]
        drop(tokio::signal::unix::signal(tokio::signal::unix::SignalKind::pipe())?);
        Ok(Self { stop: CancellationToken::new(), hangups: Hangups::listen()? })
    }

    /// Returns the token that SIGTERM and Ctrl-C cancel.
    pub(crate) fn stop(&self) -> CancellationToken {
        self.stop.clone()
    }

    /// Runs `work`, which must end after the [stop](Self::stop). SIGHUP calls `reload`.
    pub(crate) async fn run(
        mut self,
        work: impl Future<Output = Result<Findings>>,
        mut reload: impl AsyncFnMut(),
    ) -> Result<Findings> {
        let mut terminations = Terminations::listen()?;
        let mut watchdog = JoinSet::new();
        watchdog.spawn(exit_in_time(Terminations::listen()?));
        let reloading = async {
            loop {
                self.hangups.next().await;
                tracing::info!(
                    "SIGHUP received; the process keeps running. Changed credential files are \
                     read again automatically, with or without this signal"
                );
                reload().await;
            }
        };
        let stopping = async {
            terminations.next().await;
            tracing::info!("stopping; running work has up to {STOP_LIMIT:?} to end");
            self.stop.cancel();
            tokio::select! {
                () = sleep(STOP_LIMIT) => {
                    Err(Finding::Unfinished.because(format!(
                        "exiting although a task, such as a backup, a repair or a scrape, has not \
                         ended within {STOP_LIMIT:?}; the next start resumes unfinished work by itself"
                    )))
                }
                () = terminations.next() => Err(Finding::Interruption
                    .because("interrupted; the next start resumes unfinished work")),
            }
        };
        tokio::select! {
            biased;
            ended = stopping => ended,
            never = reloading => never,
            ended = Box::pin(work) => ended,
        }
    }
}

/// Ends the process after a signal, even if a hung mount blocks the main thread, as a clean-up can.
async fn exit_in_time(mut terminations: Terminations) {
    terminations.next().await;
    // Unlike a task, a thread outlasts the shutdown of the runtime.
    std::thread::spawn(|| {
        std::thread::sleep(EXIT_LIMIT);
        log::note("error: exiting without the clean-up, because a file system does not answer");
        std::process::exit(Findings::from(Finding::Unfinished).exit_status().into());
    });
}

/// Binds the address of `--listen`.
pub(crate) async fn listen(address: SocketAddr) -> Result<TcpListener> {
    let listener = TcpListener::bind(address).await;
    listener.with_context(|| format!("cannot listen on {address}; change --listen"))
}
