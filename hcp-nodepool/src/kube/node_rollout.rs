//! [`NodeRollout`]: drains plain `Node`s in turn, for a host that updates them itself.
//!
//! A step reads the nodes and the record of [`updates`], asks the planner, lets [`adjust`] fit the
//! plan, and acts through the controller's code for drains.

mod adjust;
mod updates;

use std::collections::BTreeSet;
use std::error::Error;
use std::fmt;
use std::time::Duration;

use ::kube::api::{Api, DeleteParams, PostParams, Preconditions};
use ::kube::{Client, ResourceExt as _};
use futures_util::future::BoxFuture;
use futures_util::{StreamExt as _, stream};
use hcp_core::Severity;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ConfigMap, Node as KubeNode};
use tokio::time::{Instant, sleep, timeout};

use self::adjust::adjust;
use self::updates::Updates;
use super::controller::{LONGEST, now, wait};
use super::drain_record::DrainRecord;
use super::error::unless_gone;
use super::evictions::Evictions;
use super::gate::{Constraints, gate};
use super::nodes::{Nodes, PARALLEL};
use super::{ControllerError, Machine, Machines};
use crate::rollout::{self, Action, Observed, Plan, Strategy, Update};

/// The longest time between two steps of [`NodeRollout::next`].
const POLL_INTERVAL: SignedDuration = SignedDuration::from_secs(10);
/// The time for which [`NodeRollout::next`] repeats failed steps. An API server may be rebooting.
const RETRY_TIMEOUT: Duration = Duration::from_secs(300);

/// Drains the outdated nodes of any Kubernetes cluster in turn. You update them: reboot or reimage.
///
/// ```no_run
/// # use hcp_nodepool::k8s_openapi::api::core::v1::Node;
/// # use hcp_nodepool::kube::{ControllerError, NodeRollout};
/// # async fn reboot(_: &str) {}
/// # async fn example(client: kube::Client, is_outdated: fn(&Node) -> bool) -> Result<(), ControllerError> {
/// let mut rollout = NodeRollout::new(client, "default", "kernel");
/// while let Some(node) = rollout.next(is_outdated, |plan| println!("{plan}")).await? {
///     reboot(&node).await;
/// }
/// # Ok(()) }
/// ```
///
/// An update has ended when its node is ready and no longer outdated. The node is then uncordoned.
/// So `is_outdated` must read something that changes only *after* the update, such as the version
/// of the kernel or of the kubelet. To call a rollout off, run it with no outdated nodes.
///
/// Evictions respect `PodDisruptionBudget`s. The pods of `DaemonSet`s and static pods stay. Pods
/// without a controller, and the data in `emptyDir` volumes, are lost.
///
/// A node that somebody else has cordoned is neither drained nor uncordoned, and counts as out of
/// service. So does a node that is not ready, and one whose `Node` is deleted during its update.
///
/// # Restarts
///
/// The process may be killed at any time. Drains are recorded in annotations of the nodes, and
/// updates in the ConfigMap `hcp-nodepool-NAME`, which is deleted at the end. A new `NodeRollout`
/// returns the drained nodes again that are still outdated, so **your update must be safe to
/// repeat**. Run one process for each name.
///
/// # Permissions
///
/// `list` and `patch` for `nodes`, `list` for `pods` and `poddisruptionbudgets`, `create` for
/// `pods/eviction`, and in the namespace `get`, `create`, `update` and `delete` for `configmaps`.
pub struct NodeRollout {
    client: Client,
    namespace: String,
    name: String,
    strategy: Strategy,
    drain_timeout: Option<SignedDuration>,
    selects: Box<dyn Fn(&KubeNode) -> bool + Send + Sync>,
    evictions: Evictions,
    /// The nodes whose running update this value has asked for.
    returned: BTreeSet<String>,
    /// `true` once a step has succeeded. Before that, a failure is more likely a wrong address.
    has_worked: bool,
}

/// The result of [`NodeRollout::step`].
#[derive(Clone, Debug)]
#[non_exhaustive]
#[must_use]
pub struct NodeStep {
    /// The progress, the actions of this step, and the reasons why the rollout waits.
    pub plan: Plan,
    /// The drained nodes that you must update now. This `NodeRollout` does not return them again.
    pub drained: Vec<String>,
}

type IsOutdated<'a> = &'a (dyn Fn(&KubeNode) -> bool + Sync);

/// The state of the cluster in one step.
struct Seen {
    nodes: Nodes,
    /// A stand-in for each node, because the code for drains knows nodes by their machines.
    machines: Machines,
    observed: Observed,
    updates: Updates,
}

impl NodeRollout {
    /// A rollout over all nodes, one at a time. It keeps its ConfigMap in `namespace`.
    ///
    /// To continue a rollout, give the same namespace and name.
    #[must_use]
    pub fn new(client: Client, namespace: impl Into<String>, name: impl Into<String>) -> Self {
        Self {
            evictions: Evictions::new(client.clone()),
            client,
            namespace: namespace.into(),
            name: name.into(),
            strategy: Strategy::new(Update::in_place(1)),
            drain_timeout: None,
            selects: Box::new(|_| true),
            returned: BTreeSet::new(),
            has_worked: false,
        }
    }

    /// Limits the rollout to these nodes. Select the updated ones too: the budget counts them.
    #[must_use]
    pub fn with_nodes(
        mut self,
        selects: impl Fn(&KubeNode) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.selects = Box::new(selects);
        self
    }

    /// Sets the budget and the other limits. Use [`Update::InPlace`], without repairs.
    #[must_use]
    pub fn with_strategy(mut self, strategy: Strategy) -> Self {
        self.strategy = strategy;
        self
    }

    /// Returns a node after this time although pods are left, as `nodeDrainTimeout` does.
    /// This overrides `PodDisruptionBudget`s. By default, a drain has no limit.
    #[must_use]
    pub const fn with_drain_timeout(mut self, timeout: SignedDuration) -> Self {
        self.drain_timeout = Some(timeout);
        self
    }

    /// Takes steps until a node is drained, and returns its name. Returns `None` when all nodes are
    /// updated and in service. `report` gets the plan whenever it changes.
    ///
    /// # Errors
    ///
    /// The errors of [`Self::step`]. Once a step has succeeded, temporary ones are retried for five
    /// minutes. Also an error if an updated node is not ready after [`Strategy::deadline`].
    pub async fn next(
        &mut self,
        is_outdated: impl Fn(&KubeNode) -> bool + Sync,
        mut report: impl FnMut(&Plan),
    ) -> Result<Option<String>, ControllerError> {
        let mut reported = None;
        let mut succeeded = Instant::now();
        loop {
            let NodeStep { mut plan, mut drained } = match self.pass(&is_outdated, 1, now()).await {
                Ok(step) => step,
                Err(error) if self.may_retry(&error, succeeded) => {
                    tracing::warn!(rollout = self.name, error = &error as &dyn Error);
                    sleep(POLL_INTERVAL.unsigned_abs()).await;
                    continue;
                }
                Err(error) => return Err(error),
            };
            succeeded = Instant::now();
            let again = plan.look_again.take();
            if reported.as_ref() != Some(&plan) {
                report(&plan);
            }
            if !drained.is_empty() || plan.finished {
                return Ok(drained.pop());
            }
            let stop = plan.findings.iter().find(|finding| finding.severity == Severity::Refusal);
            // Other nodes go back into service first.
            if let Some(stop) = stop.filter(|_| !plan.actions.iter().any(is_uncordon)) {
                return Err(ControllerError::Refused(format!(
                    "rollout {} has stopped: {}; repair the node, and start the rollout again",
                    self.name, stop.rule
                )));
            }
            reported = Some(plan);
            let wait = again.map_or(POLL_INTERVAL, |time| time.duration_since(now()));
            sleep(wait.try_into().unwrap_or_default()).await;
        }
    }

    fn may_retry(&self, error: &ControllerError, succeeded: Instant) -> bool {
        self.has_worked && error.is_retryable() && succeeded.elapsed() < RETRY_TIMEOUT
    }

    /// Cordons, evicts and uncordons what is due, and returns. Call this from a loop of your own,
    /// again at [`Plan::look_again`]. Keep the rollout between calls: its evictions end with it.
    ///
    /// # Errors
    ///
    /// A request has failed, no node is selected, or the strategy is not one for updates in place.
    /// The next step continues.
    pub async fn step(
        &mut self,
        is_outdated: impl Fn(&KubeNode) -> bool + Sync,
        now: Timestamp,
    ) -> Result<NodeStep, ControllerError> {
        self.pass(&is_outdated, usize::MAX, now).await
    }

    /// Takes a step that returns at most `most` drained nodes.
    fn pass<'a>(
        &'a mut self,
        is_outdated: IsOutdated<'a>,
        most: usize,
        now: Timestamp,
    ) -> BoxFuture<'a, Result<NodeStep, ControllerError>> {
        Box::pin(async move {
            let pass = async {
                let seen = self.observe(is_outdated, now).await?;
                self.returned.retain(|node| seen.updates.is_running(node));
                let plan = self.plan(&seen, most, now);
                self.act(plan, seen, now).await
            };
            let step = timeout(LONGEST, pass).await.map_err(|_| ControllerError::Slow)??;
            self.returned.extend(step.drained.iter().cloned());
            self.has_worked = true;
            Ok(step)
        })
    }

    async fn observe(
        &self,
        is_outdated: IsOutdated<'_>,
        now: Timestamp,
    ) -> Result<Seen, ControllerError> {
        let Strategy { update, repair_after, max_drains, max_drains_per_zone, soak, .. } =
            self.strategy;
        if !matches!(update, Update::InPlace { .. }) || repair_after.is_some() {
            return Err(ControllerError::Refused(format!(
                "rollout {} cannot create or delete machines; use `Update::in_place`, without `repair_after`",
                self.name
            )));
        }
        let name = format!("hcp-nodepool-{}", self.name);
        let map = self.maps().get_opt(&name).await;
        let action = format!("read ConfigMap {}/{name}", self.namespace);
        let map = map.map_err(ControllerError::api(action))?;
        let mut updates = Updates::read(&self.namespace, &name, map.as_ref())?;

        let owner = format!("{}/{}", self.namespace, self.name);
        let is_ours = |node: &KubeNode| DrainRecord(node).is_of(Some(&owner));
        let has_limit = max_drains.or(max_drains_per_zone).is_some();
        let limit = self.drain_timeout;
        let nodes =
            Nodes::read(&self.client, Some(&owner), limit, is_ours, has_limit, false, now).await?;

        // A node that is no longer selected must not keep our cordon.
        let is_wanted = |node: &KubeNode| (self.selects)(node) || updates.has(&node.name_any());
        let members = nodes.iter().filter(|node| is_wanted(node) || is_ours(node));
        let mut observed =
            Observed::from_nodes(&self.name, members, |node| is_wanted(node) && is_outdated(node));
        let mut machines = Machines::default();
        for state in &mut observed.nodes {
            let machine = Machine { node: Some(state.name.clone()), ..Machine::new(state.clone()) };
            state.drain = nodes.drain_of(&machine).cloned();
            machines.all.push(machine);
        }
        observed.other_drains = nodes.other_drains(&machines);
        updates.apply(&mut observed, soak, now);
        if observed.nodes.is_empty() {
            return Err(ControllerError::Refused(format!(
                "rollout {} has no nodes; check the cluster of the client, and `with_nodes`",
                self.name
            )));
        }
        Ok(Seen { nodes, machines, observed, updates })
    }

    fn plan(&self, seen: &Seen, most: usize, now: Timestamp) -> Plan {
        let Seen { nodes, machines, observed, .. } = seen;
        let mut plan = rollout::plan(observed, &self.strategy, now);
        adjust(&mut plan, observed, &self.returned, most);
        let stale = machines.all.iter().filter(|machine| nodes.has_old_drain(machine));
        let stale_drains = stale.map(|machine| machine.state.name.clone()).collect();
        let mut plan = gate(plan, observed, Constraints { stale_drains, ..Constraints::default() });
        plan.finished &= plan.actions.is_empty();
        let next = now.saturating_add(wait(&plan, observed, now).min(POLL_INTERVAL)).unwrap_or(now);
        plan.look_again = Some(plan.look_again.map_or(next, |time| time.min(next)));
        plan
    }

    async fn act(
        &self,
        mut plan: Plan,
        mut seen: Seen,
        now: Timestamp,
    ) -> Result<NodeStep, ControllerError> {
        let steps: Vec<_> =
            plan.actions.iter().map(|action| self.carry_out(action, &seen, now)).collect();
        let results: Vec<_> = stream::iter(steps).buffered(PARALLEL).collect().await;
        let mut failure = seen.nodes.failure.take();
        let mut drained = Vec::new();
        for (action, result) in std::mem::take(&mut plan.actions).into_iter().zip(results) {
            match result {
                Ok(()) => {
                    if let Action::Update { node } = &action {
                        seen.updates.begin(node, seen.observed.replicas, now);
                        drained.push(node.clone());
                    }
                    plan.actions.push(action);
                }
                // The node has changed since it was read. The next step sees how.
                Err(error) if error.is_conflict() => {}
                Err(error) => failure = failure.or(Some(error)),
            }
        }
        // The record comes before the update, which may delete the node and its annotations.
        self.save(&seen.updates).await?;
        match failure {
            Some(error) if drained.is_empty() => return Err(error),
            // One node must not hold up the others. If the failure lasts, the next step returns it.
            Some(error) => tracing::warn!(rollout = self.name, error = &error as &dyn Error),
            None => {}
        }
        Ok(NodeStep { plan, drained })
    }

    async fn carry_out(
        &self,
        action: &Action,
        Seen { nodes, machines, .. }: &Seen,
        now: Timestamp,
    ) -> Result<(), ControllerError> {
        let machine = machines.all.iter().find(|machine| machine.node.as_deref() == action.node());
        match (action, machine) {
            (Action::Drain { .. }, Some(machine)) => {
                nodes.drain(machine, &self.evictions, now).await.map(drop)
            }
            (Action::Update { .. }, Some(machine)) => nodes.confirm(machine, now).await,
            (Action::Uncordon { .. }, Some(machine)) => nodes.uncordon(machine).await,
            (Action::Create { .. } | Action::Delete { .. }, _) | (_, None) => {
                Err(ControllerError::Refused(format!(
                    "rollout {} cannot {action}; report this as a fault of hcp-nodepool",
                    self.name
                )))
            }
        }
    }

    /// Writes the record if it has changed. The API server refuses this if somebody else has too.
    async fn save(&self, updates: &Updates) -> Result<(), ControllerError> {
        let Some(map) = updates.changed() else { return Ok(()) };
        let name = map.name_any();
        let maps = self.maps();
        let post = PostParams::default();
        let saved = match map.resource_version() {
            None => maps.create(&post, &map).await.map(drop),
            resource_version if updates.is_empty() => {
                let same = Preconditions { resource_version, uid: None };
                let delete = DeleteParams::default().preconditions(same);
                unless_gone(maps.delete(&name, &delete).await)
            }
            Some(_) => maps.replace(&name, &post, &map).await.map(drop),
        };
        saved.map_err(ControllerError::api(format!("write ConfigMap {}/{name}", self.namespace)))
    }

    fn maps(&self) -> Api<ConfigMap> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }
}

const fn is_uncordon(action: &Action) -> bool {
    matches!(action, Action::Uncordon { .. })
}

impl fmt::Debug for NodeRollout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeRollout")
            .field("namespace", &self.namespace)
            .field("name", &self.name)
            .field("strategy", &self.strategy)
            .finish_non_exhaustive()
    }
}
