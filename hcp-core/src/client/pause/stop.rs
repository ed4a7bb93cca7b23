//! Stops a machine provider that ignores the pause.

use std::time::Duration;

use jiff::Timestamp;
use tokio::time::{Instant, sleep};

use super::Target;
use super::error::WaitError;
use super::provider::{scale_to_zero, state};
use super::resources::Resources;
use super::wait::{WaitOptions, wait_paused};
use crate::pause::{PauseExpectation, PauseProof, ProviderState};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Does the same as [`wait_paused`], and also stops the machine provider of Agent and `KubeVirt`.
///
/// The operator restarts the provider when the pause ends, so [`unpause`](super::unpause) needs no
/// extra permission. [`PauseProof::provider_runs`] reports a provider that still runs, either
/// because the client lacks the permission to stop it, or because its pod outlasts the timeout.
///
/// # Errors
///
/// As [`wait_paused`].
#[tracing::instrument(skip_all, fields(hosted_cluster = %target))]
pub async fn stop_provider(
    client: &::kube::Client,
    target: &Target,
    expectation: &PauseExpectation,
    options: &WaitOptions,
    now: impl Fn() -> Timestamp,
) -> Result<PauseProof, WaitError> {
    let resources = Resources::new(client, target)?;
    let begun = Instant::now();
    loop {
        // An operator that has not seen the pause would start the provider again.
        let proof = wait_paused(client, target, expectation, options, &now).await?;
        if !proof.provider_runs() || begun.elapsed() > options.timeout {
            return Ok(proof);
        }
        let stopped = match state(&resources).await? {
            Some(ProviderState::Hidden) => return Ok(proof),
            Some(ProviderState::Running) => scale_to_zero(&resources).await,
            Some(ProviderState::Stopping | ProviderState::Stopped) | None => Ok(()),
        };
        match stopped {
            Err(error) if error.is_forbidden() => return Ok(proof),
            Err(error) if !error.is_retryable() => return Err(error.into()),
            _ => sleep(POLL_INTERVAL).await,
        }
    }
}
