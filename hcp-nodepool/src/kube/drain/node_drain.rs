//! [`NodeDrain`]: drains one node.
//!
//! This file has the public interface. [`turn`] decides and takes one step, by the [`rules`] that a rollout shares.

mod outcome;
mod rules;
mod status;
mod turn;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use ::kube::Client;
use futures_util::future::BoxFuture;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;
use tokio::time::timeout;

pub use self::outcome::{DrainOutcome, DrainPhase, DrainReason};
pub(in crate::kube) use self::rules::stand_in;
use self::status::DrainStatus;
use super::evictions::Evictions;
use super::pod_choice::PodChoice;
use crate::kube::pace::LONGEST;
use crate::kube::{ControllerError, Gate};

/// The time for which failed steps are repeated. An API server may be rebooting.
pub(in crate::kube) const RETRY_TIMEOUT: Duration = Duration::from_secs(300);

/// Drains one node at a time, for a program that chooses the nodes itself. Cheap to clone.
///
/// ```no_run
/// # use hcp_nodepool::kube::{ControllerError, NodeDrain};
/// # async fn reboot(_: &str) {}
/// # async fn example(client: kube::Client) -> Result<(), ControllerError> {
/// let drain = NodeDrain::plain(client, "my-operator");
/// if drain.finish("worker-1", |outcome| println!("{outcome}")).await?.is_drained() {
///     reboot("worker-1").await;
/// }
/// drain.undo("worker-1").await?;
/// # Ok(()) }
/// ```
///
/// Evictions respect `PodDisruptionBudget`s. All progress is stored in the node's annotations, so
/// the process may be killed at any time. Once the pods have left, only [`Self::undo`] uncordons
/// the node.
///
/// A drain handles only its own node. For control-plane nodes, or to wait until evicted pods are
/// back, use a [`NodeRollout`](crate::kube::NodeRollout).
///
/// # Defaults
///
/// - A drain has no timeout: see [`Self::with_deadline`] and [`Self::with_force_after`].
/// - Each pod gets its own termination grace period.
/// - The timeout for volumes to detach is two minutes.
/// - On an unresponsive node, the drain waits until five minutes after a pod's grace period.
/// - [`Self::plain`] takes no [`Precaution`]. [`Self::new`] takes all precautions, and so uncordons
///   the node after ten minutes without progress.
/// - There are no [gates](Gate), protected pods or spared pods.
///
/// # Permissions
///
/// `list` and `patch` for `nodes`, `list` for `pods` and `poddisruptionbudgets`, and `create` for
/// `pods/eviction`.
#[derive(Clone)]
pub struct NodeDrain {
    pub(in crate::kube) client: Client,
    pub(in crate::kube) owner: String,
    pub(in crate::kube) timeout: Option<SignedDuration>,
    pub(in crate::kube) patience: SignedDuration,
    pub(in crate::kube) volume_timeout: SignedDuration,
    pub(in crate::kube) pod_choice: PodChoice,
    pub(in crate::kube) evictions: Evictions,
    pub(in crate::kube) gates: Vec<Gate>,
    precautions: Vec<Precaution>,
}

/// A policy that `kubectl drain` lacks. [`NodeDrain::new`] and a rollout take all precautions, and
/// [`NodeDrain::plain`] takes none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Precaution {
    /// Does not cordon if a budget needs pods that can run on no other node. Turn this off if an autoscaler would add a node.
    RefuseHopeless,
    /// Keeps the other pods running while a budget or a webhook blocks a pod, or a virtual machine migrates.
    HoldNeighbours,
    /// Uncordons a ready node whose drain makes no progress: see [`NodeDrain::with_give_back_after`].
    GiveBack,
    /// Annotates the cordoned node, so that no autoscaler removes the node.
    BlockScaleDown,
}

impl NodeDrain {
    /// Creates a drain that only cordons, evicts and waits, as `kubectl drain` does. The drain
    /// marks each cordon with `owner`, such as your program's name.
    #[must_use]
    pub fn plain(client: Client, owner: impl Into<String>) -> Self {
        Self {
            evictions: Evictions::new(client.clone()),
            client,
            owner: owner.into(),
            timeout: None,
            patience: SignedDuration::from_mins(10),
            volume_timeout: SignedDuration::from_mins(2),
            pod_choice: PodChoice::default(),
            gates: Vec::new(),
            precautions: Vec::new(),
        }
    }

    /// Creates a [plain](Self::plain) drain with all additional safeguards turned on: see
    /// [`Precaution`].
    #[must_use]
    pub fn new(client: Client, owner: impl Into<String>) -> Self {
        use Precaution::{BlockScaleDown, GiveBack, HoldNeighbours, RefuseHopeless};
        let precautions = vec![RefuseHopeless, HoldNeighbours, GiveBack, BlockScaleDown];
        Self { precautions, ..Self::plain(client, owner) }
    }

    /// Turns off one [`Precaution`], a safeguard that [`Self::new`] turns on.
    #[must_use]
    pub fn without(mut self, precaution: Precaution) -> Self {
        self.precautions.retain(|taken| *taken != precaution);
        self
    }

    /// Sets the time at which an unfinished drain [fails](DrainPhase::Failed), like
    /// `kubectl drain --timeout`. After the deadline, the drain writes nothing more, and the node
    /// stays cordoned. Default: no deadline.
    #[must_use]
    pub const fn with_deadline(mut self, deadline: Timestamp) -> Self {
        self.evictions.deadline = Some(deadline);
        self
    }

    /// Sets a drain timeout, like `nodeDrainTimeout`: if pods are left after this time, the drain
    /// ends as [`Incomplete`](DrainPhase::Incomplete). A drain with a timeout starts even if some
    /// pods can never be evicted, never uncordons the node for lack of progress, and evicts the
    /// other pods without waiting for the blocked pods. Default, and the meaning of 0: no timeout.
    ///
    /// The timeout is paused while nobody calls the drain, so call again after
    /// [`DrainOutcome::again_after`].
    #[must_use]
    pub fn with_force_after(mut self, time: Duration) -> Self {
        self.timeout = Some(signed(time));
        self
    }

    /// Deletes the remaining pods shortly before the [drain timeout](Self::with_force_after), like
    /// `kubectl drain --disable-eviction`. **This bypasses their `PodDisruptionBudget`s,** but lets
    /// the pods shut down gracefully. Each pod is deleted one grace period before the timeout
    /// expires, but not in the first half of the timeout. Needs the permission `delete` for `pods`,
    /// and has no effect without a drain timeout. Default: the pods keep running.
    #[must_use]
    pub const fn with_deletion_before_forced_end(mut self) -> Self {
        self.evictions.deletes_before_end = true;
        self
    }

    /// Overrides the termination grace period of each evicted pod, in whole seconds. The minimum is
    /// one second, because 0 would remove a pod that still runs. Default: the pod's own grace
    /// period.
    #[must_use]
    pub fn with_grace_period(mut self, time: Duration) -> Self {
        let seconds = signed(time).as_secs().clamp(1, i32::MAX.into());
        self.evictions.grace = Some(seconds);
        self.pod_choice.grace = Some(seconds);
        self
    }

    /// Skips a pod on an unresponsive node this long after its eviction, so that the drain ends
    /// sooner. With this setting, the drain also does not wait for that node's volumes to detach.
    /// A node that is only cut off from the network still runs the skipped pods.
    /// Default: a pod is skipped five minutes after its grace period.
    #[must_use]
    pub fn with_dead_node_timeout(mut self, timeout: Duration) -> Self {
        self.pod_choice.dead_node_timeout = Some(signed(timeout));
        self
    }

    /// Adds a [`Gate`], a check of your own, such as "no critical alert fires". While the check
    /// fails, the drain neither cordons the node nor reports the node as drained. Each call adds a
    /// gate. Default: none.
    #[must_use]
    pub fn with_gate(mut self, gate: Gate) -> Self {
        self.pod_choice.servers.extend(gate.is_server.clone());
        self.gates.push(gate);
        self
    }

    /// Sets how long a drain may make no progress before [`Precaution::GiveBack`] uncordons the
    /// node. Progress means that a pod has left, or is using its grace period. Default: ten
    /// minutes.
    ///
    /// The next attempt begins when no pod is blocked any more, or after four times this duration.
    /// Each attempt gets twice as much time as the previous attempt.
    #[must_use]
    pub fn with_give_back_after(mut self, time: Duration) -> Self {
        self.patience = signed(time);
        self
    }

    /// Waits at most this long for the volumes of a drained node to detach. Default: two minutes.
    #[must_use]
    pub fn with_detach_timeout(mut self, timeout: Duration) -> Self {
        self.volume_timeout = signed(timeout);
        self
    }

    /// Selects pods that must never be evicted. A node with such a pod is not cordoned. Each call
    /// adds pods. Default: none.
    #[must_use]
    pub fn with_protected_pods(
        mut self,
        selects: impl Fn(&Pod) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.pod_choice.protected.push(Arc::new(selects));
        self
    }

    /// Selects pods that the drain leaves running on the node, like `DaemonSet` pods. Each call
    /// adds pods. Default: none.
    #[must_use]
    pub fn with_spared_pods(
        mut self,
        selects: impl Fn(&Pod) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.pod_choice.spared.push(Arc::new(selects));
        self
    }

    /// Drains the node, and waits until the drain has ended, successfully or not: check
    /// [`DrainOutcome::is_drained`]. `report` gets the outcome whenever its text changes.
    ///
    /// # Errors
    ///
    /// A request has failed. Temporary failures are retried for five minutes, or until the
    /// deadline.
    pub async fn finish(
        &self,
        node: &str,
        report: impl FnMut(&DrainOutcome),
    ) -> Result<DrainOutcome, ControllerError> {
        self.take_turns(node, report).await
    }

    /// Runs one step of the drain, without waiting for the drain to finish: cordons, evicts or
    /// uncordons as needed, and returns. Call this from your `reconcile`, and again after
    /// [`DrainOutcome::recheck_after`].
    ///
    /// # Errors
    ///
    /// A request has failed. The next call continues the drain.
    pub async fn turn(&self, node: &str, now: Timestamp) -> Result<DrainOutcome, ControllerError> {
        self.bounded_turn(node, now).await
    }

    /// Returns what a drain would do with each pod, and changes nothing. Your own checks
    /// ([`Gate`]s) are run, but admission webhooks are not. The phase is [`DrainPhase::Planned`] or
    /// [`DrainPhase::Refused`].
    ///
    /// # Errors
    ///
    /// A request has failed, or the drain would lack the permission to evict.
    pub async fn dry_run(
        &self,
        node: &str,
        now: Timestamp,
    ) -> Result<DrainOutcome, ControllerError> {
        within_limit(self.plan_turn(node, now)).await
    }

    /// Uncordons the node, and removes all traces of the drain. A cordon that somebody else has set
    /// stays, even if that person has uncordoned the node during this drain and then cordoned the
    /// node again.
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
}

pub(in crate::kube) fn signed(time: Duration) -> SignedDuration {
    time.try_into().unwrap_or(SignedDuration::MAX)
}

pub(in crate::kube) fn within_limit<'a, T>(
    work: impl Future<Output = Result<T, ControllerError>> + Send + 'a,
) -> BoxFuture<'a, Result<T, ControllerError>> {
    Box::pin(async { timeout(LONGEST, Box::pin(work)).await.map_err(|_| ControllerError::Slow)? })
}

impl fmt::Debug for NodeDrain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeDrain").field("owner", &self.owner).finish_non_exhaustive()
    }
}
