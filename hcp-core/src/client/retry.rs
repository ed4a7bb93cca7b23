//! Repeats requests after errors that pass.

use std::time::Duration;

use ::kube::Error;
use ::kube::core::Status;
use backon::{BackoffBuilder as _, ExponentialBuilder};

use crate::kube_error::is_retryable;

/// The highest number of attempts.
pub(super) const ATTEMPTS: u32 = 6;
/// The delays between two attempts.
const BACKOFF: ExponentialBuilder =
    ExponentialBuilder::new().with_min_delay(Duration::from_millis(100)).without_max_times();

/// Waits after a failed attempt, at least as long as the server asks for (up to 30 seconds).
pub(super) async fn back_off(attempt: u32, error: &Error) {
    let asked = match error {
        Error::Api(status) => {
            status.details.as_ref().map_or(0, |details| details.retry_after_seconds)
        }
        _ => 0,
    };
    let asked = Duration::from_secs(u64::from(asked.min(30)));
    let delay = BACKOFF.build().nth(attempt as usize).unwrap_or_default();
    tokio::time::sleep(asked.max(delay)).await;
}

/// The attempts of a request that only reads.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    made: u32,
}

impl Attempts {
    /// Waits after a failed attempt. Returns `false` if another attempt makes no sense.
    pub(super) async fn again(&mut self, error: &Error) -> bool {
        if !is_retryable(error) || self.made + 1 >= ATTEMPTS {
            return false;
        }
        back_off(self.made, error).await;
        self.made += 1;
        true
    }
}

/// Returns `true` if the API server does not have the resource.
pub(super) const fn is_not_served(status: &Status) -> bool {
    // `is_not_found()` needs a reason, which the answer for an unknown API group does not have.
    status.code == 404
}
