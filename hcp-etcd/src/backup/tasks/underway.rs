//! [`Underway`]: lets a task that is stopped wait for its running backup.

use std::time::Duration;

use tokio::sync::watch::Sender;
use tokio::time::timeout;
use tracing::warn;

/// The longest wait. Kubernetes kills a pod 30 seconds after SIGTERM, and a clean-up must follow.
const GRACE: Duration = Duration::from_secs(15);

/// Knows if a backup is running. All clones share the state.
#[derive(Clone, Default)]
pub(super) struct Underway(Sender<bool>);

/// A running backup. Dropping the value ends the wait.
pub(super) struct RunningBackup(Sender<bool>);

impl Underway {
    pub(super) fn begin(&self) -> RunningBackup {
        self.0.send_replace(true);
        RunningBackup(self.0.clone())
    }

    /// Waits until no backup is running, or the grace period is over. Returns `true` if a backup
    /// is abandoned.
    pub(super) async fn finish(&self, cluster: &str) -> bool {
        let mut state = self.0.subscribe();
        let is_abandoned = timeout(GRACE, state.wait_for(|is_running| !is_running)).await.is_err();
        if is_abandoned {
            warn!(
                name: "backup-abandoned",
                cluster,
                "the running backup is abandoned, because it has not finished within the shutdown timeout of {GRACE:?}"
            );
        }
        is_abandoned
    }
}

impl Drop for RunningBackup {
    fn drop(&mut self) {
        self.0.send_replace(false);
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_stop_waits_for_a_backup_within_the_grace_period() {
        for (backup_seconds, waited_seconds) in [(0, 0), (7, 7), (600, 15)] {
            let underway = Underway::default();
            let running = underway.begin();
            let began = Instant::now();
            let backup = async {
                sleep(Duration::from_secs(backup_seconds)).await;
                drop(running);
            };
            let stop = async {
                assert_eq!(underway.finish("main").await, backup_seconds > waited_seconds);
                began.elapsed()
            };
            assert_eq!(tokio::join!(backup, stop).1.as_secs(), waited_seconds);
        }
    }
}
