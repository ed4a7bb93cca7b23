//! Ctrl-C, SIGTERM and SIGHUP.

use std::io;

use anyhow::Result;
#[cfg(unix)]
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::exit::{Finding, Findings};

/// SIGTERM and Ctrl-C.
pub(crate) struct Terminations {
    #[cfg(unix)]
    signals: [Signal; 2],
}

/// SIGHUP.
pub(crate) struct Hangups {
    #[cfg(unix)]
    signal: Signal,
}

impl Terminations {
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self {
            #[cfg(unix)]
            signals: [signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?],
        })
    }

    pub(crate) async fn next(&mut self) {
        #[cfg(unix)]
        {
            let [terminate, interrupt] = &mut self.signals;
            tokio::select! {
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
            }
        }
        #[cfg(not(unix))]
        if tokio::signal::ctrl_c().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

impl Hangups {
    pub(crate) fn listen() -> io::Result<Self> {
        Ok(Self {
            #[cfg(unix)]
            signal: signal(SignalKind::hangup())?,
        })
    }

    pub(crate) async fn next(&mut self) {
        #[cfg(unix)]
        if self.signal.recv().await.is_some() {
            return;
        }
        std::future::pending::<()>().await;
    }
}

/// Waits until somebody asks a command to end, or closes its terminal. A service outlives SIGHUP.
pub(crate) async fn received() -> io::Result<()> {
    let mut terminations = Terminations::listen()?;
    if !ends_at_hangup() {
        terminations.next().await;
        return Ok(());
    }
    let mut hangups = Hangups::listen()?;
    tokio::select! {
        () = hangups.next() => {}
        () = terminations.next() => {}
    }
    Ok(())
}

/// Returns `false` below `nohup`, where a handler would undo its protection, and on systems that do not tell.
fn ends_at_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored
        .and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .is_some_and(|mask| mask & 1 == 0)
}

/// Drops the work at a signal, which removes its temporary files, and says how to go on.
pub(crate) fn interruptible(
    work: impl Future<Output = Result<Findings>>,
    remedy: &'static str,
) -> impl Future<Output = Result<Findings>> {
    let work = Box::pin(work);
    async move {
        tokio::select! {
            biased;
            Ok(()) = received() => Err(Finding::Interruption.because(format!("interrupted; {remedy}"))),
            result = work => result,
        }
    }
}
