//! Waits for the proof of a pause, and for its end.

use std::time::Duration;

use ::kube::api::{Api, DynamicObject};
use ::kube::runtime::{WatchStreamExt as _, watcher};
use futures_util::FutureExt as _;
use futures_util::stream::{BoxStream, SelectAll, StreamExt as _, select_all};
use jiff::Timestamp;
use tokio::time::{Instant, sleep_until, timeout_at};

use super::Target;
use super::error::{PauseError, WaitError};
use super::observe::read;
use super::resources::{CAPI_VERSIONS, Resources};
use crate::client::retry::is_not_served;
use crate::pause::{NotProven, PauseExpectation, PauseGap, PauseProof, PausedKind, prove};

/// Ten years. A much longer time would overflow the clock.
const FOREVER: Duration = Duration::from_secs(10 * 365 * 24 * 60 * 60);

/// The settings of [`wait_paused`] and [`wait_unpaused`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct WaitOptions {
    /// The longest waiting time, by default 5 minutes.
    pub timeout: Duration,
    /// The longest time between two checks, by default 10 seconds.
    pub resync: Duration,
}

impl Default for WaitOptions {
    fn default() -> Self {
        Self { timeout: Duration::from_secs(300), resync: Duration::from_secs(10) }
    }
}

impl WaitOptions {
    /// Sets the longest waiting time. Default: 5 minutes.
    #[must_use]
    pub const fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Sets the longest time between two checks. Default: 10 seconds.
    #[must_use]
    pub const fn with_resync(mut self, resync: Duration) -> Self {
        self.resync = resync;
        self
    }
}

/// Waits until a hosted cluster is completely paused, and returns the proof.
///
/// # Errors
///
/// Returns an error after the timeout, or at once if somebody replaces, deletes or unpauses the hosted cluster.
#[tracing::instrument(skip_all, fields(hosted_cluster = %target))]
pub async fn wait_paused(
    client: &::kube::Client,
    target: &Target,
    expectation: &PauseExpectation,
    options: &WaitOptions,
    now: impl Fn() -> Timestamp,
) -> Result<PauseProof, WaitError> {
    let resources = Resources::new(client, target)?;
    // A watch only says when to read again. A late or lost event therefore costs time, but does no harm.
    let mut changes = watches(&resources, target);
    let started = Instant::now();
    let deadline = started + options.timeout.min(FOREVER);
    let mut last = None;
    loop {
        last = match timeout_at(deadline, read(&resources, target)).await {
            Ok(Ok(observed)) => match prove(&observed, expectation, now()) {
                Ok(proof) => return Ok(proof),
                Err(missing) if is_hopeless(&missing, expectation) => {
                    return Err(WaitError::Hopeless { missing });
                }
                Err(missing) => Some(Outcome::Missing(missing)),
            },
            Ok(Err(error)) if error.is_retryable() => Some(Outcome::Failed(error)),
            Ok(Err(error)) => return Err(error.into()),
            Err(_) => last,
        };
        tracing::debug!(missing = %Missing(last.as_ref()), "not paused yet");
        if !is_due(&mut changes, deadline, options).await {
            return Err(timed_out(last, options.timeout));
        }
    }
}

/// Waits until the operators have passed the end of a pause on to the control plane and the machines.
///
/// Objects stay paused if somebody else has paused their `HostedCluster` or `NodePool`. This is no error.
///
/// # Errors
///
/// Returns [`WaitError::StillPaused`] after the timeout, with the condition at which the operator stops.
#[tracing::instrument(skip_all, fields(hosted_cluster = %target))]
pub async fn wait_unpaused(
    client: &::kube::Client,
    target: &Target,
    options: &WaitOptions,
    now: impl Fn() -> Timestamp,
) -> Result<(), WaitError> {
    let resources = Resources::new(client, target)?;
    let mut changes = watches(&resources, target);
    let (waited, deadline) = (options.timeout, Instant::now() + options.timeout.min(FOREVER));
    let mut last = WaitError::NoAnswer { waited };
    loop {
        match timeout_at(deadline, read(&resources, target)).await {
            Ok(Ok(observed)) => match observed.still_paused(now()) {
                Some(problem) => last = WaitError::StillPaused { waited, problem },
                None => return Ok(()),
            },
            Ok(Err(error)) if error.is_retryable() => last = error.into(),
            Ok(Err(error)) => return Err(error.into()),
            Err(_) => {}
        }
        if !is_due(&mut changes, deadline, options).await {
            return Err(last);
        }
    }
}

/// Waits until the next check is due. Returns `false` at the deadline.
async fn is_due(changes: &mut Changes, deadline: Instant, options: &WaitOptions) -> bool {
    let look = deadline.min(Instant::now() + options.resync.min(FOREVER));
    tokio::select! {
        () = changed(changes) => {}
        () = sleep_until(look) => {}
    }
    Instant::now() < deadline
}

/// The result of the last check.
enum Outcome {
    Missing(NotProven),
    Failed(PauseError),
}

/// The missing parts, for the log.
struct Missing<'a>(Option<&'a Outcome>);

impl std::fmt::Display for Missing<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.0 {
            Some(Outcome::Missing(missing)) => write!(f, "{}", missing.gaps.len()),
            Some(Outcome::Failed(error)) => error.fmt(f),
            None => f.write_str("unknown"),
        }
    }
}

fn timed_out(last: Option<Outcome>, waited: Duration) -> WaitError {
    match last {
        Some(Outcome::Failed(error)) => error.into(),
        Some(Outcome::Missing(missing)) => WaitError::TimedOut { waited, missing },
        None => WaitError::NoAnswer { waited },
    }
}

/// Returns `true` if waiting cannot help: the hosted cluster was replaced, deleted or unpaused.
fn is_hopeless(missing: &NotProven, expectation: &PauseExpectation) -> bool {
    let of_cluster = PausedKind::HostedCluster.name();
    let mut gaps = missing.gaps.iter().filter(|gap| gap.object.starts_with(of_cluster));
    if gaps.clone().any(|gap| matches!(gap.rule, PauseGap::Stale { .. })) {
        return false;
    }
    gaps.any(|gap| match gap.rule {
        PauseGap::Replaced { .. } | PauseGap::Deleting => true,
        PauseGap::NotPaused { .. }
        | PauseGap::Meaningless { .. }
        | PauseGap::EndsTooSoon { .. } => expectation.generation.is_some(),
        _ => false,
    })
}

type Changes = SelectAll<BoxStream<'static, ()>>;

/// Watches the objects that can complete the proof.
fn watches(resources: &Resources, target: &Target) -> Changes {
    let named = watcher::Config::default().fields(&format!("metadata.name={}", target.name));
    let all = watcher::Config::default;
    let mut streams = vec![
        watch(resources.api(PausedKind::HostedCluster), named.clone()),
        watch(resources.api(PausedKind::HostedControlPlane), named),
        watch(resources.api(PausedKind::NodePool), all()),
    ];
    for kind in ["Cluster", "MachineDeployment", "MachineSet"] {
        let [older, newer] = CAPI_VERSIONS.map(|version| resources.capi(version, kind));
        streams.push(watch_while_served(older).chain(watch(newer, all())).boxed());
    }
    select_all(streams)
}

/// Returns a stream with one item for each change.
fn watch(api: Api<DynamicObject>, config: watcher::Config) -> BoxStream<'static, ()> {
    let events = watcher(api, config).default_backoff();
    events.filter_map(|event| async move { event.ok().map(drop) }).boxed()
}

/// Does the same as [`watch`], but ends if the API server does not have this version of the resource.
fn watch_while_served(api: Api<DynamicObject>) -> BoxStream<'static, ()> {
    use watcher::Error::{InitialListFailed, WatchStartFailed};
    let events = watcher(api, watcher::Config::default()).default_backoff().take_while(|event| {
        std::future::ready(match event {
            Err(
                InitialListFailed(::kube::Error::Api(status))
                | WatchStartFailed(::kube::Error::Api(status)),
            ) => !is_not_served(status),
            _ => true,
        })
    });
    events.filter_map(|event| async move { event.ok().map(drop) }).boxed()
}

/// Waits for a change, and discards all further changes that have arrived.
async fn changed(changes: &mut Changes) {
    if changes.next().await.is_none() {
        std::future::pending::<()>().await;
    }
    while let Some(Some(())) = changes.next().now_or_never() {}
}
