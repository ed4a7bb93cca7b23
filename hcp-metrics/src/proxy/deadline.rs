//! Deadlines of scrapes.

use std::future::Future;
use std::time::Duration;

use tokio::task::yield_now;
use tokio::time::{Instant, timeout};

use super::error::ScrapeError;

/// The time at which a response must be complete.
#[derive(Clone, Copy, Debug)]
pub(super) struct Deadline {
    started: Instant,
    timeout: Duration,
}

impl Deadline {
    pub(super) const fn new(started: Instant, timeout: Duration) -> Self {
        Self { started, timeout }
    }

    /// Returns an earlier deadline if `timeout` is shorter.
    pub(super) fn at_most(self, timeout: Option<Duration>) -> Self {
        Self { timeout: timeout.map_or(self.timeout, |own| own.min(self.timeout)), ..self }
    }

    /// Returns the deadline for a part of the work, which gets so many eighths of the time.
    pub(super) fn eighths(self, count: u32) -> Self {
        Self { timeout: self.timeout / 8 * count, ..self }
    }

    pub(super) fn left(self) -> Duration {
        self.timeout.saturating_sub(self.started.elapsed())
    }

    /// Waits for `work`, or fails at the deadline.
    pub(super) async fn limit<T>(self, work: impl Future<Output = T>) -> Result<T, ScrapeError> {
        timeout(self.left(), work).await.map_err(|_| ScrapeError::Timeout { after: self.timeout })
    }

    /// Lets other tasks run, and then fails if the deadline has passed.
    ///
    /// Call this regularly in loops that may never have to wait. Otherwise, a fast peer could block a thread of the runtime.
    pub(super) async fn check(self) -> Result<(), ScrapeError> {
        yield_now().await;
        if self.left().is_zero() {
            return Err(ScrapeError::Timeout { after: self.timeout });
        }
        Ok(())
    }
}
