//! The retries of requests to a store. A transfer is worth minutes of waiting. Any other request fails within
//! seconds, so that a person soon learns of a wrong endpoint.

use std::time::Duration;

use object_store::RetryConfig;
use tokio::time::{Instant, sleep};

/// The time without progress after which a transfer is given up.
const OUTAGE: Duration = Duration::from_secs(3 * 60);
const SHORTEST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// The time since the first failure of a transfer, which has made no progress since.
#[derive(Default)]
pub(in crate::backup) struct Outage(Option<Instant>);

impl Outage {
    /// Waits after a failure. Returns `false` if the transfer must be given up.
    pub(in crate::backup) async fn pause(&mut self) -> bool {
        let lasted = self.0.get_or_insert_with(Instant::now).elapsed();
        if lasted >= OUTAGE {
            return false;
        }
        sleep(lasted.clamp(SHORTEST_PAUSE, LONGEST_PAUSE)).await;
        true
    }
}

/// Returns the retries that `object_store` makes for each request. They end before they could repeat an [`Outage`].
pub(in crate::backup) fn quick_retries() -> RetryConfig {
    RetryConfig { retry_timeout: Duration::from_secs(30), ..RetryConfig::default() }
}
