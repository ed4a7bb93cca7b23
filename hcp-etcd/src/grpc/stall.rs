//! Tells a slow member from a slow observer. If this process gets no processor time, its time limits prove nothing.

use std::pin::pin;
use std::time::Duration;

use tokio::time::{Instant, timeout};

const TICK: Duration = Duration::from_millis(50);

/// Runs `work`. Also returns the time by which this task was woken too late, in total.
pub(super) async fn measured<T>(work: impl Future<Output = T>) -> (T, Duration) {
    let (mut work, mut stalled) = (pin!(work), Duration::ZERO);
    loop {
        let begun = Instant::now();
        let ended = timeout(TICK, &mut work).await;
        stalled += begun.elapsed().saturating_sub(TICK);
        if let Ok(output) = ended {
            return (output, stalled);
        }
    }
}

/// Runs `work` with a time limit, which stands still while this task is stalled.
pub(super) async fn within<T>(limit: Duration, work: impl Future<Output = T>) -> Option<T> {
    let mut work = pin!(work);
    for _ in 0..limit.as_millis().div_ceil(TICK.as_millis()) {
        if let Ok(output) = timeout(TICK, &mut work).await {
            return Some(output);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use tokio::time::{advance, sleep};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn waiting_is_no_stall_and_a_stall_uses_up_no_time_limit() {
        let (limit, long) = (Duration::from_secs(2), Duration::from_secs(9));
        let stalling = async || {
            advance(long).await;
            sleep(limit / 2).await;
        };
        assert_eq!(measured(sleep(long)).await.1, Duration::ZERO);
        assert_eq!(measured(stalling()).await.1 + TICK, long);
        assert_eq!(within(limit, sleep(long)).await, None);
        assert_eq!(within(limit, stalling()).await, Some(()));
    }
}
