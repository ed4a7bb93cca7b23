//! Stops a machine provider that ignores the pause.

use std::time::Duration;

use ::kube::api::{Api, DynamicObject, ListParams, Patch, PatchParams};
use jiff::Timestamp;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::Target;
use super::error::{PauseError, WaitError};
use super::resources::{Resources, get};
use super::wait::{WaitOptions, wait_paused};
use crate::pause::{PROVIDER, PauseExpectation, PauseProof, ProviderState};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Does the same as [`wait_paused`], and also stops the machine provider of Agent and `KubeVirt`.
///
/// The operator starts the provider again when the pause ends, so [`unpause`](super::unpause) needs
/// no more permissions. If the client must not stop the provider, or if its pod outlasts the
/// timeout, [`PauseProof::provider_runs`] says so.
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

/// Returns `None` if the control plane has no provider.
pub(super) async fn state(resources: &Resources) -> Result<Option<ProviderState>, PauseError> {
    match read(resources).await {
        Err(error) if error.is_forbidden() => Ok(Some(ProviderState::Hidden)),
        state => state,
    }
}

async fn read(resources: &Resources) -> Result<Option<ProviderState>, PauseError> {
    let described = format!("Deployment {PROVIDER}");
    let Some(provider) = get(&deployments(resources), PROVIDER, &described).await? else {
        return Ok(None);
    };
    let spec = &provider["spec"];
    if spec["replicas"] != 0 {
        return Ok(Some(ProviderState::Running));
    }
    // The status of a Deployment does not count the pods that are ending.
    let labels = spec["selector"]["matchLabels"].as_object().into_iter().flatten();
    let pair =
        |(key, value): (&String, &Value)| format!("{key}={}", value.as_str().unwrap_or_default());
    let selector = labels.map(pair).collect::<Vec<_>>().join(",");
    let running = ListParams::default().labels(&selector).fields("status.phase!=Failed");
    let pods = resources.resource("", "v1", "Pod", "pods", &resources.control_plane_namespace);
    let pods = pods.list_metadata(&running).await;
    let pods =
        pods.map_err(|cause| PauseError::api(format!("list the pods of {described}"), cause))?;
    Ok(Some(if pods.items.is_empty() { ProviderState::Stopped } else { ProviderState::Stopping }))
}

async fn scale_to_zero(resources: &Resources) -> Result<(), PauseError> {
    let patch = Patch::Merge(json!({ "spec": { "replicas": 0 } }));
    let patched = deployments(resources).patch(PROVIDER, &PatchParams::default(), &patch).await;
    patched.map(drop).map_err(|cause| PauseError::api(format!("stop Deployment {PROVIDER}"), cause))
}

fn deployments(resources: &Resources) -> Api<DynamicObject> {
    let namespace = &resources.control_plane_namespace;
    resources.resource("apps", "v1", "Deployment", "deployments", namespace)
}
