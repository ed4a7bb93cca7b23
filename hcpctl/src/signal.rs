//! Ctrl-C and SIGTERM.

use std::io;

use anyhow::Result;

use crate::exit::Exit;

/// Waits until somebody asks the process to end.
pub(crate) async fn received() -> io::Result<()> {
    #[cfg(unix)]
    {
        use tokio::signal::unix::{SignalKind, signal};
        let mut terminate = signal(SignalKind::terminate())?;
        tokio::select! {
            result = tokio::signal::ctrl_c() => result,
            _ = terminate.recv() => Ok(()),
        }
    }
    #[cfg(not(unix))]
    tokio::signal::ctrl_c().await
}

/// Drops the work at a signal, which removes its temporary files, and says how to go on.
pub(crate) fn interruptible(
    work: impl Future<Output = Result<Exit>>,
    remedy: &'static str,
) -> impl Future<Output = Result<Exit>> {
    let work = Box::pin(work);
    async move {
        tokio::select! {
            biased;
            Ok(()) = received() => Err(Exit::Interrupted.because(format!("interrupted; {remedy}"))),
            result = work => result,
        }
    }
}
