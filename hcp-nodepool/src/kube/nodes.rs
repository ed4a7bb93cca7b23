//! The nodes of the hosted cluster: reads them, cordons and drains them.

use std::collections::BTreeMap;
use std::time::Duration;

use ::kube::api::{Api, ListParams, Patch, PatchParams};
use ::kube::{Client, ResourceExt as _};
use futures_util::{StreamExt as _, stream};
use hcp_core::NODE_POOL;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{Node as KubeNode, Pod};
use serde_json::{Value, json};

use super::drain_record::DrainRecord;
use super::error::unless_gone;
use super::evictions::Evictions;
use super::{ControllerError, Machine, Machines, tenant};
use crate::drain::{self, Drain, DrainState, PodStep, Step};
use crate::node::{ZONE, complete, is_cordoned, ready};
use crate::rollout::{Node, OtherDrain};

/// A node that has not responded for so long has no pods to save: Kubernetes has given them up.
const LOST: SignedDuration = SignedDuration::from_mins(15);

/// The longest time that a pass waits for the evictions of one node.
const EVICTIONS: Duration = Duration::from_secs(5);
/// The same for pods that are still there after earlier attempts. An admission webhook may take 30 seconds.
const SLOW_EVICTIONS: Duration = Duration::from_secs(35);
/// The number of nodes that are read or changed at the same time.
pub(super) const PARALLEL: usize = 10;

/// The nodes of a hosted cluster at one moment.
pub(super) struct Nodes {
    client: Client,
    /// The `NodeRollout` that looks at the nodes, or `None` for the controller.
    owner: Option<String>,
    all: BTreeMap<String, KubeNode>,
    drains: BTreeMap<String, Drain>,
    /// The first failure to read the pods of a node.
    pub(super) failure: Option<ControllerError>,
}

impl Nodes {
    /// Reads the nodes, and the pods of those that are being drained. `timeout` applies to the nodes for which `is_ours` holds. Without a
    /// `has_limit` on drains, the pods of other nodes do not matter.
    pub(super) async fn read(
        client: &Client,
        owner: Option<&str>,
        timeout: Option<SignedDuration>,
        is_ours: impl Fn(&KubeNode) -> bool,
        has_limit: bool,
        evicts_skipped_pods: bool,
        now: Timestamp,
    ) -> Result<Self, ControllerError> {
        let mut nodes = Self::list(client, &ListParams::default()).await?;
        nodes.owner = owner.map(str::to_owned);
        let draining = nodes.all.iter().filter(|(_, node)| {
            has_drain(node) && is_cordoned(node) && (has_limit || is_ours(node))
        });
        let draining: Vec<_> = draining.map(|(name, _)| name.clone()).collect();
        if draining.is_empty() {
            return Ok(nodes);
        }
        let budgets = tenant::budgets(client).await?;
        let lists =
            draining.into_iter().map(async |name| (tenant::pods_on(client, &name).await, name));
        let mut lists = stream::iter(lists).buffered(PARALLEL);
        // Otherwise each node would ask for the same disruption, and all but one would wait for their refusals.
        let mut shared = drain::Budgets::new(&budgets);
        while let Some((pods, name)) = lists.next().await {
            let Some(node) = nodes.all.get(&name) else { continue };
            let timeout = timeout.filter(|_| is_ours(node));
            let record = DrainRecord(node);
            let ended = record.ended();
            let started = record.started().zip(record.continued());
            // The time begins when the first pod is asked to leave.
            let started = started.map_or(now, |(started, continued)| {
                let until = ended.unwrap_or(now).min(now);
                // The time stands still after the end. Pods may have come back since.
                let took =
                    until.duration_since(drain::without_gap(started, continued, timeout, until));
                // System pods get half of the timeout, even if somebody has set or shortened it meanwhile.
                let most = timeout.filter(|it| it.is_positive() && record.holds_system_pods());
                now.saturating_sub(most.map_or(took, |it| took.min(it / 2))).unwrap_or(now)
            });
            let drain = match pods {
                Ok(mut pods) => {
                    pods.retain(|pod| !is_late_job(pod, ended));
                    if evicts_skipped_pods {
                        for pod in &mut pods {
                            pod.labels_mut()
                                .retain(|key, value| key != drain::DRAIN_LABEL || value != "skip");
                        }
                    }
                    let responds = ready(node).is_none_or(|ready| ready.status != "Unknown");
                    let plan =
                        |started| drain::plan(&pods, &budgets, responds, started, timeout, now);
                    let drain = if is_ours(node) {
                        drain::plan_with(&pods, &mut shared, responds, started, timeout, now)
                    } else {
                        plan(started)
                    };
                    if has_unasked_pods(node, &drain, &pods, now) { plan(now) } else { drain }
                }
                // Other nodes go on. This one waits for a pass in which its pods can be read.
                Err(error) => {
                    nodes.failure.get_or_insert(error);
                    let (ends, state, pods) = (None, DrainState::Waiting, Vec::new());
                    Drain { started, ends, ended: None, state, pods }
                }
            };
            let first = ended.map(|ended| record.first_ended().unwrap_or(ended));
            nodes.drains.insert(name, Drain { ended: first, ..drain });
        }
        Ok(nodes)
    }

    async fn list(client: &Client, which: &ListParams) -> Result<Self, ControllerError> {
        let nodes = tenant::nodes(&Api::all(client.clone()), which, |_| true).await?;
        let all = nodes.into_iter().map(|node| (node.name_any(), node)).collect();
        Ok(Self {
            client: client.clone(),
            owner: None,
            all,
            drains: BTreeMap::new(),
            failure: None,
        })
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &KubeNode> {
        self.all.values()
    }

    /// Undoes all drains of a pool, for which somebody else is responsible now.
    pub(super) async fn release(client: &Client, pool: &str) -> Result<(), ControllerError> {
        let of_pool = ListParams::default().labels(&format!("{NODE_POOL}={pool}"));
        let nodes = Self::list(client, &of_pool).await?;
        let stays = |node: &KubeNode| !DrainRecord(node).is_machine_deleted();
        for (name, node) in nodes.all.iter().filter(|(_, node)| nodes.owns(node) && stays(node)) {
            nodes.undo(name, node).await?;
        }
        Ok(())
    }

    /// The state of a machine, completed with the state of its node.
    pub(super) fn complete(&self, machine: &Machine, now: Timestamp) -> Node {
        let state = machine.state.clone();
        let Some((_, node)) = self.of(machine) else {
            return Node { since: state.since.min(now.max(state.created)), ..state };
        };
        Node { drain: self.drain_of(machine).cloned(), ..complete(state, node) }
    }

    /// The drains of nodes that do not belong to these machines.
    pub(super) fn other_drains(&self, machines: &Machines) -> Vec<OtherDrain> {
        let other = |(name, node): (&String, &KubeNode)| {
            let drain =
                self.drains.get(name).filter(|drain| !drain.is_over() && drain.ended.is_none());
            let started = drain.map(|drain| DrainRecord(node).started().unwrap_or(drain.started));
            let is_empty = is_cordoned(node) && DrainRecord(node).is_machine_deleted();
            let leaving = machines.leaving.get(name).copied().filter(|_| !is_empty);
            let started = started.or(leaving)?;
            let zone = node.labels().get(ZONE).cloned().unwrap_or_default();
            let is_other = machines.all.iter().all(|it| it.node.as_ref() != Some(name));
            is_other.then(|| OtherDrain::new(name, zone, started))
        };
        self.all.iter().filter_map(other).collect()
    }

    /// The drain of a machine's node, if it has begun.
    pub(super) fn drain_of(&self, machine: &Machine) -> Option<&Drain> {
        let (name, node) = self.of(machine).filter(|(_, node)| self.owns(node))?;
        // The drain of an earlier machine with the same node says nothing about this one.
        let is_earlier = |started| started < machine.state.created;
        self.drains.get(name).filter(|_| !DrainRecord(node).started().is_some_and(is_earlier))
    }

    /// Returns `true` if the record of a drain is out of date: somebody has uncordoned the node, or the machine is new.
    pub(super) fn has_old_drain(&self, machine: &Machine) -> bool {
        // The cordon must outlast an update in place.
        let is_needed = |node| machine.state.updating.is_some() && is_cordoned(node);
        self.of(machine).is_some_and(|(_, node)| self.owns(node) && !is_needed(node))
            && self.drain_of(machine).is_none()
    }

    /// Cordons the node of a machine and records the start of the drain, evicts the pods that may go now, or records the end.
    ///
    /// Returns `false` if the machine has no node.
    pub(super) async fn drain(
        &self,
        machine: &Machine,
        evictions: &Evictions,
        now: Timestamp,
    ) -> Result<bool, ControllerError> {
        let Some((name, node)) = self.of(machine) else { return Ok(false) };
        // The clock of the API server may be ahead.
        let after_creation = |started: Timestamp| started.max(machine.state.created);
        let record = DrainRecord(node);
        let mut evicted = Ok(());
        let annotations = match self.drain_of(machine) {
            None => {
                let owner = self.owner.as_deref();
                DrainRecord::begin(after_creation(now), is_cordoned_by_others(node, owner), owner)
            }
            Some(drain) if drain.is_over() => {
                evicted = evictions.ask(drain.evictions().collect(), EVICTIONS, now).await;
                record.end(now)
            }
            Some(drain) => {
                let gap =
                    drain::longest_gap(drain.ends.map(|end| end.duration_since(drain.started)));
                let is_recent = |it: Timestamp| now.duration_since(it).abs() < gap / 2;
                // KubeVirt refuses each request until it has moved the machine.
                let is_slow = record.continued().is_some_and(|it| !is_recent(it))
                    && drain.evictions().any(|pod| !pod.name.starts_with("virt-launcher-"));
                let limit = if is_slow { SLOW_EVICTIONS } else { EVICTIONS };
                evicted = evictions.ask(drain.evictions().collect(), limit, now).await;
                // The timeout stands still while the requests cannot reach the pods.
                if evicted.as_ref().is_err_and(is_unasked)
                    || drain.pods.is_empty()
                    || record.continued().is_some_and(is_recent)
                {
                    return evicted.map(|()| true);
                }
                // The API server refuses these requests, but the webhook of an operator may wait for them.
                let blocked = drain.pods.iter().filter(|pod| matches!(pod.step, Step::Blocked(_)));
                let _ = evictions.ask(blocked.collect(), Duration::from_secs(1), now).await;
                record.progress(drain, after_creation(drain.started), now)
            }
        };
        match self.patch(name, node, true, &annotations).await {
            // Slow evictions can outlast every report of the kubelet, so each pass would end here.
            Err(error) if error.is_conflict() => {
                let named = ListParams::default().fields(&format!("metadata.name={name}"));
                let again = Self::list(&self.client, &named).await?;
                let is_same = |it: &&KubeNode| {
                    (it.uid(), it.annotations(), &it.spec)
                        == (node.uid(), node.annotations(), &node.spec)
                };
                let node =
                    again.all.get(name).filter(is_same).filter(|it| has_drain(it)).ok_or(error)?;
                self.patch(name, node, true, &annotations).await?;
            }
            patched => patched?,
        }
        evicted.map(|()| true)
    }

    /// Records the end of the drain of a machine's node, if there was one. The API server refuses this if the node has changed since it was
    /// read, for example because somebody has uncordoned it and new pods are starting.
    pub(super) async fn confirm(
        &self,
        machine: &Machine,
        now: Timestamp,
    ) -> Result<(), ControllerError> {
        let (Some((name, node)), Some(_)) = (self.of(machine), self.drain_of(machine)) else {
            return Ok(());
        };
        self.patch(name, node, true, &DrainRecord(node).end(now)).await
    }

    /// Records that a machine is being deleted, so that [`Self::release`] lets no pods onto its node.
    pub(super) async fn note_deletion(&self, machine: &Machine) -> Result<(), ControllerError> {
        let Some((name, _)) = self.of(machine) else { return Ok(()) };
        let patch = Patch::Merge(json!({ "metadata": { "annotations": DrainRecord::deletion() } }));
        let nodes = Api::<KubeNode>::all(self.client.clone());
        let patched = nodes.patch_metadata(name, &PatchParams::default(), &patch).await;
        unless_gone(patched).map_err(ControllerError::api(format!("annotate node {name}")))
    }

    /// Undoes [`Self::drain`].
    pub(super) async fn uncordon(&self, machine: &Machine) -> Result<(), ControllerError> {
        let Some((name, node)) = self.of(machine) else { return Ok(()) };
        self.undo(name, node).await
    }

    async fn undo(&self, name: &str, node: &KubeNode) -> Result<(), ControllerError> {
        let cordoned = is_cordoned_by_others(node, self.owner.as_deref());
        self.patch(name, node, cordoned, &DrainRecord::removal()).await
    }

    /// Returns `true` if the node has the record of a drain, and it is not that of another rollout.
    fn owns(&self, node: &KubeNode) -> bool {
        DrainRecord(node).is_of(self.owner.as_deref())
    }

    /// Writes both the cordon and its reason, so that nobody can see one without the other.
    async fn patch(
        &self,
        name: &str,
        node: &KubeNode,
        cordoned: bool,
        annotations: &Value,
    ) -> Result<(), ControllerError> {
        let patch = json!({
            "metadata": { "resourceVersion": node.resource_version(), "annotations": annotations },
            "spec": { "unschedulable": cordoned.then_some(true) },
        });
        let nodes = Api::<KubeNode>::all(self.client.clone());
        let patched = nodes.patch(name, &PatchParams::default(), &Patch::Merge(patch)).await;
        let action = if cordoned { "cordon" } else { "uncordon" };
        unless_gone(patched).map_err(ControllerError::api(format!("{action} node {name}")))
    }

    /// Returns `true` if a node has not responded for a long time.
    pub(super) fn is_lost(&self, name: &str, now: Timestamp) -> bool {
        let ready = self.all.get(name).and_then(ready).filter(|ready| ready.status == "Unknown");
        let since = ready.and_then(|ready| ready.last_transition_time.as_ref());
        since.is_some_and(|since| now.duration_since(since.0) > LOST)
    }

    fn of(&self, machine: &Machine) -> Option<(&String, &KubeNode)> {
        self.all.get_key_value(machine.node.as_ref()?)
    }
}

/// Returns `true` if a drain has timed out after an interruption, with pods that have had no chance to leave. Either they have come
/// since, or nothing blocks them any more. The time begins again then.
fn has_unasked_pods(node: &KubeNode, drain: &Drain, pods: &[Pod], now: Timestamp) -> bool {
    let gap = drain::longest_gap(None) * 2;
    let is_later = |at: Timestamp| {
        DrainRecord(node).continued().is_some_and(|continued| at.duration_since(continued) > gap)
    };
    let is_unasked = |it: &PodStep| match it.step {
        Step::Skip(_) => false,
        Step::Evict if !DrainRecord(node).has_asked() => true,
        _ => pods
            .iter()
            .filter(|pod| pod.metadata.uid.as_ref() == Some(&it.uid))
            .filter_map(Pod::creation_timestamp)
            .any(|at| is_later(at.0)),
    };
    drain.state == DrainState::TimedOut && is_later(now) && drain.pods.iter().any(is_unasked)
}

/// Returns `true` if an eviction has failed for lack of a connection or a permission, and not because of the pod.
fn is_unasked(error: &ControllerError) -> bool {
    match error {
        ControllerError::Api { source: ::kube::Error::Api(status), .. } => {
            let is_of_pod = |it: &&str| status.message.to_lowercase().contains(*it);
            matches!(status.code, 401 | 403)
                && !["admission", "being terminated"].iter().any(is_of_pod)
        }
        _ => true,
    }
}

/// Returns `true` for the pod of a Job that has ignored the cordon of an empty node. A `CronJob` would prolong the drain for ever.
fn is_late_job(pod: &Pod, ended: Option<Timestamp>) -> bool {
    ended.zip(pod.creation_timestamp()).is_some_and(|(ended, created)| created.0 >= ended)
        && pod.owner_references().iter().any(|owner| owner.kind == "Job")
        && !pod.labels().contains_key(drain::DRAIN_LABEL)
}

/// Returns `true` if the controller or a rollout has begun to drain the node.
pub(super) fn has_drain(node: &KubeNode) -> bool {
    DrainRecord(node).exists()
}

/// Returns `true` if the node is cordoned, and not only for a drain of `owner`.
fn is_cordoned_by_others(node: &KubeNode, owner: Option<&str>) -> bool {
    is_cordoned(node)
        && (!DrainRecord(node).is_of(owner) || DrainRecord(node).was_cordoned_before())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kube::drain_record::*;

    #[test]
    fn only_a_job_that_comes_after_the_end_of_a_drain_is_ignored() {
        let pod = |kind: &str| -> Pod {
            let owner = json!({ "apiVersion": "v1", "kind": kind, "name": "a", "uid": "a" });
            let metadata =
                json!({ "creationTimestamp": "1970-01-01T00:01:00Z", "ownerReferences": [owner] });
            serde_json::from_value(json!({ "metadata": metadata })).unwrap()
        };
        assert!(is_late_job(&pod("Job"), Some(Timestamp::UNIX_EPOCH)));
        assert!(!is_late_job(&pod("Job"), Some(Timestamp::MAX)) && !is_late_job(&pod("Job"), None));
        assert!(!is_late_job(&pod("ReplicaSet"), Some(Timestamp::UNIX_EPOCH)));
    }

    #[test]
    fn a_pod_that_may_leave_after_a_pause_is_asked_before_the_timeout_counts() {
        let at = |minutes| Timestamp::UNIX_EPOCH + SignedDuration::from_mins(minutes);
        let (pods, mut node) = ([Pod::default()], KubeNode::default());
        node.annotations_mut().insert(DRAIN_CONTINUED.to_owned(), at(9).to_string());
        let drain =
            drain::plan(&pods, &[], true, at(0), Some(SignedDuration::from_mins(10)), at(10));
        assert!(!has_unasked_pods(&node, &drain, &pods, at(10)));
        assert!(has_unasked_pods(&node, &drain, &pods, at(60)));
        node.annotations_mut().insert(DRAIN_ASKED.to_owned(), "true".to_owned());
        assert!(!has_unasked_pods(&node, &drain, &pods, at(60)));
    }

    #[test]
    fn a_drain_of_the_release_is_recognised_as_ours() {
        let node: KubeNode =
            serde_json::from_str(include_str!("../../tests/data/released/drained-node.json"))
                .unwrap();
        assert!(is_cordoned(&node) && !is_cordoned_by_others(&node, None));
        let times = [DRAIN_STARTED, DRAIN_CONTINUED, DRAIN_ENDED]
            .map(|name| DrainRecord(&node).time(name).unwrap().to_string());
        assert_eq!(
            times,
            [
                "2026-12-28T07:33:00.213822061Z",
                "2026-12-28T07:33:00.213822061Z",
                "2026-12-28T07:33:00.552081948Z"
            ]
        );
        assert_eq!(
            [DRAIN_ASKED, MACHINE_DELETED].map(|name| &node.annotations()[name]),
            ["true", ""]
        );
        // An undisturbed drain does not write these.
        assert_eq!(
            [DRAIN_FIRST_ENDED, DRAIN_HELD, CORDONED_BEFORE],
            [
                "hcp-nodepool/drain-first-ended",
                "hcp-nodepool/drain-held",
                "hcp-nodepool/cordoned-before"
            ]
        );
    }
}
