//! Ctrl-C, SIGTERM and SIGHUP.

use std::io;

use anyhow::Result;

use crate::exit::Exit;

/// Waits until somebody asks the process to end.
pub(crate) async fn received() -> io::Result<()> {
    #[cfg(unix)]
    {
        use tokio::signal::unix::{SignalKind, signal};
        let mut terminate = signal(SignalKind::terminate())?;
        let hangup = async {
            if ends_at_hangup() { signal(SignalKind::hangup()).ok()?.recv().await } else { None }
        };
        tokio::select! {
            biased;
            Some(()) = hangup => Ok(()),
            result = tokio::signal::ctrl_c() => result,
            _ = terminate.recv() => Ok(()),
        }
    }
    #[cfg(not(unix))]
    tokio::signal::ctrl_c().await
}

/// Returns `false` below `nohup`, where a handler would undo its protection, and on systems that do not tell.
#[cfg(unix)]
fn ends_at_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored
        .and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .is_some_and(|mask| mask & 1 == 0)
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
