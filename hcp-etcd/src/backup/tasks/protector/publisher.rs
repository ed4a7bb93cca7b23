//! [`Publisher`]: gives the state of a protector to its subscribers, its metrics and its probes.

use std::convert::Infallible;
use std::time::Duration;

use jiff::Timestamp;
use tokio::sync::watch::Sender;
use tokio::time::timeout;

use super::metrics::{ClusterMetrics, ProtectorMetrics};
use super::problems::{Problem, Protection};
use crate::backup::{NotReady, Recording};
use crate::clock::{Clock as _, SystemClock};

/// All clones share the state.
#[derive(Debug, Clone)]
pub(super) struct Publisher {
    pub(super) state: Sender<Protection>,
    /// The recorder writes to this channel, so no other task can delay the readiness.
    pub(super) recording: Sender<Recording>,
    /// The start of the protector.
    since: Timestamp,
    metrics: Option<ClusterMetrics>,
}

/// Dropping the value ends the readiness, and removes the series of the cluster.
pub(super) struct Publishing(Publisher);

impl Publisher {
    pub(super) fn new() -> Self {
        let (state, recording) = Default::default();
        Self { state, recording, since: SystemClock.now(), metrics: None }
    }

    pub(super) fn start(
        &mut self,
        metrics: &ProtectorMetrics,
        cluster: &str,
        hosted_cluster: &str,
    ) -> Publishing {
        self.since = SystemClock.now();
        self.metrics = Some(metrics.of_cluster(cluster, hosted_cluster));
        self.judge_now();
        Publishing(self.clone())
    }

    /// Replaces the problems of all parts but the recorder.
    pub(super) fn publish(&self, problems: Vec<Problem>) {
        self.update(|state| state.problems = problems);
    }

    pub(super) fn note_end(&self, is_complete: bool) {
        self.update(|state| state.is_complete = is_complete);
    }

    /// Judges the readiness at this moment, and publishes it.
    pub(super) fn judge_now(&self) -> Protection {
        self.update(|_| ());
        self.state.borrow().clone()
    }

    /// Publishes each change of the readiness at once.
    pub(super) async fn follow_recording(&self) -> Infallible {
        let mut recording = self.recording.subscribe();
        loop {
            let left = recording.borrow_and_update().time_left(SystemClock.now());
            self.update(|_| ());
            let _ = timeout(left.unwrap_or(Duration::MAX), recording.changed()).await;
        }
    }

    fn update(&self, change: impl FnOnce(&mut Protection)) {
        self.state.send_if_modified(|state| {
            // A last probe must not bring the series back.
            if state.not_ready == Some(NotReady::Stopped) {
                return false;
            }
            let before = state.clone();
            change(state);
            state.judge_readiness(&self.recording.borrow(), self.since, SystemClock.now());
            self.metrics.iter().for_each(|metrics| metrics.update(&before, state));
            *state != before
        });
    }
}

impl Drop for Publishing {
    fn drop(&mut self) {
        self.0.state.send_modify(|state| {
            (state.is_ready, state.not_ready) = (false, Some(NotReady::Stopped));
            self.0.metrics.iter().for_each(|metrics| metrics.remove(state));
        });
    }
}
