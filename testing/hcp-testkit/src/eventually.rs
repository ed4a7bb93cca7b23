//! [`eventually`]: waits for a change.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::TestkitError;
use crate::client::POLL;

/// Calls `ask` until it returns a value, and returns that value. Use it to wait for the work of a controller.
///
/// `what` is a noun for the error message, such as `two pods`.
///
/// # Errors
/// [`TestkitError::NotReady`] if `ask` returns no value within `patience`.
pub async fn eventually<T>(
    what: &str,
    patience: Duration,
    mut ask: impl AsyncFnMut() -> Option<T>,
) -> Result<T, TestkitError> {
    let asked = async {
        let mut pause = POLL;
        loop {
            if let Some(answer) = ask().await {
                return answer;
            }
            sleep(pause).await;
            // Each question takes processor time from the servers that do the work.
            pause = (pause * 5 / 4).min(6 * POLL);
        }
    };
    let answer = timeout(patience, asked).await;
    answer.map_err(|_| TestkitError::not_ready(what, patience, "no result"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_first_answer_counts_and_none_at_all_is_an_error() {
        let mut asked = 0;
        let answer = eventually("three", Duration::from_secs(60), async || {
            asked += 1;
            (asked == 3).then_some(asked)
        });
        assert_eq!(answer.await.unwrap(), 3);
        let none = eventually("nothing", Duration::ZERO, async || None::<()>).await;
        assert_eq!(
            none.unwrap_err().to_string(),
            "gave up waiting for nothing after 0 s: no result"
        );
    }
}
