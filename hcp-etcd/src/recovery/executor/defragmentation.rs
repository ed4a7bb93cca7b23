//! [`DefragmentationBackoff`]: spaces out the attempts after a failure, because each attempt blocks the member.

use std::ops::Range;
use std::time::Duration;

use backon::{BackoffBuilder as _, ExponentialBackoff, ExponentialBuilder};
use jiff::Timestamp;

use super::RETRY_INTERVAL;
use crate::recovery::control::ApiError;
use crate::time::after;

/// The longest pause after a defragmentation has failed.
const LONGEST_BACKOFF: Duration = Duration::from_secs(10 * 60);
const BACKOFF: ExponentialBuilder = ExponentialBuilder::new()
    .with_min_delay(RETRY_INTERVAL)
    .with_max_delay(LONGEST_BACKOFF)
    .without_max_times();

pub(super) struct DefragmentationBackoff {
    delays: ExponentialBackoff,
    /// The last error, and the time in which no attempt follows it.
    failure: Option<(ApiError, Range<Timestamp>)>,
}

impl DefragmentationBackoff {
    pub(super) fn new() -> Self {
        Self { delays: BACKOFF.build(), failure: None }
    }

    /// Repeats the last error until the next attempt is due.
    pub(super) fn check(&self, now: Timestamp) -> Result<(), ApiError> {
        match &self.failure {
            Some((error, pause)) if pause.contains(&now) => Err(error.clone()),
            _ => Ok(()),
        }
    }

    /// Notes the result of an attempt that has ended at `now`.
    pub(super) fn note(&mut self, result: &Result<(), ApiError>, now: Timestamp) {
        match result {
            Ok(()) => *self = Self::new(),
            Err(error) => {
                let delay = self.delays.next().unwrap_or(LONGEST_BACKOFF);
                self.failure = Some((error.clone(), now..after(now, delay)));
            }
        }
    }
}
