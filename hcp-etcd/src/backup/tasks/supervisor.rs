//! [`Supervisor`]: starts and stops the backups, the recording and the drills of one cluster.

use std::sync::Arc;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, join_all};
use tokio::sync::watch::Receiver;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::continuous::STOP_TIMEOUT;
use crate::backup::{BackupError, Backups, Drills, Recorder, Schedule};

type Part = BoxFuture<'static, Result<(), Arc<BackupError>>>;

/// Runs the [`Backups`], the [`Recorder`] and the [`Drills`] of one cluster together.
///
/// The recorder and the drills begin with the first backup. If one part gives up, all stop.
/// Subscribe to the parts before you pass them. A `Protector` creates the parts for you, and adds a
/// monitor and probes.
#[derive(Debug)]
pub struct Supervisor {
    backups: Backups,
    recorder: Option<Recorder>,
    drills: Option<Drills>,
    abort: CancellationToken,
}

impl Supervisor {
    /// Creates a supervisor. All parts must have the same store and cluster.
    #[must_use]
    pub fn new(backups: Backups, recorder: Option<Recorder>, drills: Option<Drills>) -> Self {
        Self { backups, recorder, drills, abort: CancellationToken::new() }
    }

    /// Abandons running backups when `abort` is cancelled, instead of giving them 15 seconds. Cancel
    /// it together with the stop, for example before a restore.
    #[must_use]
    pub fn with_abort(mut self, abort: CancellationToken) -> Self {
        self.abort = abort;
        self
    }

    /// Works until `stop` is cancelled. Then finishes a running backup, and stores the last writes.
    ///
    /// # Errors
    /// The error of [`Backups::try_run`] or [`Recorder::try_run`].
    #[must_use = "a future does nothing until it is awaited"]
    pub fn try_run(
        self,
        stop: &CancellationToken,
    ) -> BoxFuture<'static, Result<(), Arc<BackupError>>> {
        self.start(&stop.child_token(), true)
    }

    /// Does the same as [`try_run`](Self::try_run), but never gives up.
    #[must_use = "a future does nothing until it is awaited"]
    pub fn run(self, stop: &CancellationToken) -> BoxFuture<'static, ()> {
        self.start(&stop.child_token(), false).map(drop).boxed()
    }

    /// Each part is boxed, so that a cluster without it does not need its memory.
    fn start(self, stop: &CancellationToken, may_give_up: bool) -> Part {
        let Self { mut backups, recorder, drills, abort } = self;
        let has_backup = until(backups.subscribe(), Option::is_some).shared();
        let is_scheduled = backups.schedule != Schedule::NEVER;
        let mut before_backups = async {}.boxed();
        let mut parts = Vec::new();
        if let Some(drills) = drills {
            parts.push(after(has_backup.clone(), stop, drills.run(stop.clone()).map(Ok).boxed()));
        }
        if let Some(mut recorder) = recorder {
            backups.yield_to(&recorder);
            recorder.renews_base = !is_scheduled;
            if !is_scheduled {
                before_backups =
                    until(recorder.subscribe(), |state| state.proved.is_some()).boxed();
            }
            let (found_claim, period) = (backups.found_claim.clone(), recorder.period);
            // Without this wait, all recorders of a new process would take a backup at once.
            let before_recording = async move {
                // The claim may be of a killed process, and would take a minute to expire.
                let claim_outlasts_period = found_claim.cancelled().then(|()| sleep(period));
                tokio::select! {
                    () = has_backup, if is_scheduled => {}
                    () = claim_outlasts_period, if is_scheduled => {}
                    else => {}
                }
            };
            let recording = if may_give_up {
                recorder.try_run(stop.clone()).boxed()
            } else {
                recorder.run(stop.clone()).map(Ok).boxed()
            };
            let abort = abort.clone();
            let recording = async move {
                tokio::select! {
                    ended = recording => ended,
                    () = abort.cancelled().then(|()| sleep(STOP_TIMEOUT)) => Ok(()),
                }
            };
            parts.push(after(before_recording, stop, recording.boxed()));
        }
        let backups = backups.with_graceful_stop(stop.clone());
        let backing_up = if may_give_up {
            backups.try_run(abort).boxed()
        } else {
            backups.run(abort).map(Ok).boxed()
        };
        parts.insert(0, after(before_backups, stop, backing_up));
        join_all(parts).map(Result::from_iter).boxed()
    }
}

/// Runs a part after `condition`, unless the stop comes first. Its end stops the other parts.
fn after(
    condition: impl Future<Output = ()> + Send + 'static,
    stop: &CancellationToken,
    part: Part,
) -> Part {
    let stop = stop.clone();
    Box::pin(async move {
        let is_due = stop.run_until_cancelled(condition).await.is_some();
        let ended = if is_due { part.await } else { Ok(()) };
        stop.cancel();
        ended
    })
}

/// Waits for a state of a part. If the part ends without it, the stop follows.
async fn until<T>(mut states: Receiver<T>, is_reached: fn(&T) -> bool) {
    if states.wait_for(is_reached).await.is_err() {
        std::future::pending::<()>().await;
    }
}
