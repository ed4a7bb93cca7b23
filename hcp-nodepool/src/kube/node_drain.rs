//! [`NodeDrain`]: drains one node, and gives it back if its drain cannot end.

mod rules;

use std::fmt;
use std::time::Duration;

use ::kube::Client;
use futures_util::future::BoxFuture;
use hcp_core::Rule as _;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep, timeout};

pub(super) use self::rules::stand_in;
use super::ControllerError;
use super::controller::{LONGEST, now};
use super::drain_record::DrainRecord;
use super::evictions::Evictions;
use super::pod_choice::PodChoice;
use crate::drain::{Drain, Skip, Step};
use crate::rollout::{Observed, RolloutRule};

/// The time between two steps of [`NodeDrain::run`].
const INTERVAL: Duration = Duration::from_secs(2);
/// The time for which failed steps are repeated. An API server may be rebooting.
pub(super) const RETRY_TIMEOUT: Duration = Duration::from_secs(300);

/// Drains single nodes, for a host that decides itself which node goes next.
///
/// ```no_run
/// # use hcp_nodepool::kube::{ControllerError, NodeDrain};
/// # async fn reboot(_: &str) {}
/// # async fn example(client: kube::Client) -> Result<(), ControllerError> {
/// let drain = NodeDrain::new(client, "my-operator");
/// drain.run("worker-1", |status| println!("{status}")).await?;
/// reboot("worker-1").await;
/// drain.undo("worker-1").await?;
/// # Ok(()) }
/// ```
///
/// Evictions respect `PodDisruptionBudget`s. While one pod is blocked, the others keep running. A
/// drain that cannot end is refused before the cordon, or [given back](Self::with_patience).
/// All progress is in annotations of the node, so the process may be killed at any time.
///
/// A drain knows nothing of other nodes. For control-plane nodes, or to wait until evicted pods are
/// back, use a [`NodeRollout`](super::NodeRollout).
///
/// # Permissions
///
/// `list` and `patch` for `nodes`, `list` for `pods` and `poddisruptionbudgets`, and `create` for `pods/eviction`.
pub struct NodeDrain {
    pub(super) client: Client,
    pub(super) owner: String,
    pub(super) timeout: Option<SignedDuration>,
    pub(super) patience: SignedDuration,
    pub(super) volume_timeout: SignedDuration,
    pub(super) pod_choice: PodChoice,
    pub(super) evictions: Evictions,
    /// The UID of the host's pod, or `None` if it runs outside the cluster.
    own_pod: OnceCell<Option<String>>,
}

/// The result of [`NodeDrain::step`]. `Display` says why it waits, and what to do.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
#[must_use]
pub enum DrainStatus {
    /// The node was cordoned in this step.
    Cordoned,
    /// Pods are leaving, or are blocked.
    Draining(Drain),
    /// The drain waits for something else, such as volumes or its next attempt.
    Waiting(RolloutRule),
    /// The drain could never end, so the node is not cordoned.
    Refused(RolloutRule),
    /// The node may go. `Display` names all that is left.
    #[non_exhaustive]
    Drained {
        /// The pods that stay, or are left after a timeout.
        drain: Drain,
        /// The volumes that have not detached within their timeout.
        volumes: Vec<String>,
    },
}

impl NodeDrain {
    /// Creates a drain that marks its cordons with `owner`, such as the name of your program.
    #[must_use]
    pub fn new(client: Client, owner: impl Into<String>) -> Self {
        Self {
            evictions: Evictions::new(client.clone()),
            client,
            owner: owner.into(),
            timeout: None,
            patience: SignedDuration::from_mins(10),
            volume_timeout: SignedDuration::from_mins(2),
            pod_choice: PodChoice::default(),
            own_pod: OnceCell::new(),
        }
    }

    /// Ends a drain after this time although pods are left. This overrides `PodDisruptionBudget`s,
    /// so no drain is refused or given back. By default, there is no timeout.
    #[must_use]
    pub const fn with_timeout(mut self, timeout: SignedDuration) -> Self {
        self.timeout = Some(timeout);
        self
    }

    /// Uncordons the node if no pod has left it for this time. Default: ten minutes.
    ///
    /// The next attempt begins when no pod is blocked any more, or after four times as long. Each
    /// attempt gets twice the time of the one before.
    #[must_use]
    pub const fn with_patience(mut self, time: SignedDuration) -> Self {
        self.patience = time;
        self
    }

    /// Waits at most this long for the volumes of a drained node to detach. Default: two minutes.
    #[must_use]
    pub const fn with_volume_timeout(mut self, timeout: SignedDuration) -> Self {
        self.volume_timeout = timeout;
        self
    }

    /// Never evicts these pods, and does not cordon their nodes. Each call adds pods. Default: none.
    #[must_use]
    pub fn with_protected_pods(
        mut self,
        selects: impl Fn(&Pod) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.pod_choice.protected.push(Box::new(selects));
        self
    }

    /// Leaves these pods on the node, as those of a `DaemonSet`. Each call adds pods. Default: none.
    #[must_use]
    pub fn with_spared_pods(
        mut self,
        selects: impl Fn(&Pod) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.pod_choice.spared.push(Box::new(selects));
        self
    }

    /// Takes steps until the node is drained. `report` gets the status whenever its text changes.
    ///
    /// # Errors
    ///
    /// The drain is refused, or a step fails. Temporary failures are retried for five minutes.
    pub async fn run(
        &self,
        node: &str,
        mut report: impl FnMut(&DrainStatus),
    ) -> Result<(), ControllerError> {
        let (mut reported, mut succeeded) = (String::new(), Instant::now());
        loop {
            match self.step(node, now()).await {
                Ok(refusal @ DrainStatus::Refused(_)) => {
                    return Err(ControllerError::Refused(refusal.to_string()));
                }
                Ok(status) => {
                    succeeded = Instant::now();
                    if std::mem::replace(&mut reported, status.to_string()) != reported {
                        report(&status);
                    }
                    if matches!(status, DrainStatus::Drained { .. }) {
                        return Ok(());
                    }
                }
                Err(error) if error.is_retryable() && succeeded.elapsed() < RETRY_TIMEOUT => {
                    tracing::warn!(node, error = &error as &dyn std::error::Error);
                }
                Err(error) => return Err(error),
            }
            sleep(INTERVAL).await;
        }
    }

    /// Cordons, evicts or gives back what is due, and returns. Call this every few seconds.
    ///
    /// # Errors
    ///
    /// The node does not exist, or a request has failed. The next step continues.
    pub fn step<'a>(
        &'a self,
        node: &'a str,
        now: Timestamp,
    ) -> BoxFuture<'a, Result<DrainStatus, ControllerError>> {
        within_limit(async move {
            match self.take_step(node, now).await {
                Err(error) if error.is_conflict() => {
                    Ok(DrainStatus::Waiting(RolloutRule::OtherReplica))
                }
                status => status,
            }
        })
    }

    /// Takes the cordon back, and removes all traces of the drain. A cordon from before the drain stays.
    ///
    /// # Errors
    ///
    /// A request has failed. Call this again.
    pub fn undo<'a>(&'a self, node: &'a str) -> BoxFuture<'a, Result<(), ControllerError>> {
        within_limit(async move {
            super::nodes::Nodes::release_all_of(&self.client, &self.owner, Some(node))
                .await
                .map(drop)
        })
    }

    async fn take_step(&self, name: &str, now: Timestamp) -> Result<DrainStatus, ControllerError> {
        let mut nodes = self.read(false, now).await?;
        nodes.failure.take().map_or(Ok(()), Err)?;
        let missing = || {
            ControllerError::Refused(format!("the cluster has no node {name:?}; check its name"))
        };
        let node = nodes.get(name).ok_or_else(missing)?;
        if let Some(rollout) = DrainRecord(node).other_owner(&self.owner) {
            return Ok(DrainStatus::Waiting(RolloutRule::OtherRollout {
                node: name.to_owned(),
                rollout,
            }));
        }
        let machine = stand_in(Observed::from_nodes("", [node], |_| true).nodes.remove(0));
        let Some(drain) = nodes.drain_of(&machine).cloned() else {
            return match self.obstacle(name, &nodes, now).await? {
                Some(rule @ RolloutRule::DrainHopeless { .. }) => Ok(DrainStatus::Refused(rule)),
                Some(rule) => Ok(DrainStatus::Waiting(rule)),
                None => {
                    nodes.drain(&machine, &self.evictions, now).await.map(|_| DrainStatus::Cordoned)
                }
            };
        };
        if let Some(postponed) = self.stall(node, &drain, now) {
            nodes.give_back(name, &postponed).await?;
            return Ok(DrainStatus::Waiting(postponed.rule(name)));
        } else if !drain.is_over() {
            nodes.drain(&machine, &self.evictions, now).await?;
            return Ok(DrainStatus::Draining(drain));
        }
        nodes.confirm(&machine, now).await?;
        Ok(match self.attached_volumes(name, &drain, &nodes, now) {
            Some((rule, true)) => DrainStatus::Waiting(rule),
            _ => DrainStatus::Drained { drain, volumes: nodes.volumes_to_detach(name).to_vec() },
        })
    }
}

pub(super) fn within_limit<'a, T>(
    work: impl Future<Output = Result<T, ControllerError>> + Send + 'a,
) -> BoxFuture<'a, Result<T, ControllerError>> {
    Box::pin(async { timeout(LONGEST, Box::pin(work)).await.map_err(|_| ControllerError::Slow)? })
}

impl fmt::Display for DrainStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cordoned => f.write_str("the node is cordoned"),
            Self::Draining(drain) => write!(f, "the drain {drain}"),
            Self::Drained { drain, volumes } => {
                write!(f, "the drain has ended: {drain}")?;
                let pods = drain.names(|step| {
                    matches!(
                        step,
                        Step::Skip(Skip::Returned | Skip::Spared | Skip::Label | Skip::Unreachable)
                    )
                });
                for (what, names) in
                    [("pods stay on the node", &pods), ("volumes are still attached", volumes)]
                {
                    if !names.is_empty() {
                        write!(f, "; these {what}: {}", names.join(", "))?;
                    }
                }
                Ok(())
            }
            Self::Waiting(rule) | Self::Refused(rule) => write!(f, "{rule}; {}", rule.remedy()),
        }
    }
}

impl fmt::Debug for NodeDrain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeDrain").field("owner", &self.owner).finish_non_exhaustive()
    }
}
