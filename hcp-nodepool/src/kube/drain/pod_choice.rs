//! [`PodChoice`]: the pods that the host protects, spares, hurries or gives up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ::kube::{Client, ResourceExt as _};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{Node, Pod};
use tokio::sync::OnceCell;

use super::placement::may_move_to;
use super::tenant;
use crate::drain::{DRAIN_LABEL, Skip, Step, controller_of, has_finished};
use crate::kube::ControllerError;

pub(in crate::kube) type Selects = Arc<dyn Fn(&Pod) -> bool + Send + Sync>;

#[derive(Clone, Default)]
pub(in crate::kube) struct PodChoice {
    pub(in crate::kube) protected: Vec<Selects>,
    pub(in crate::kube) spared: Vec<Selects>,
    /// The pods that gates need for their answers.
    pub(in crate::kube) servers: Vec<Selects>,
    /// The UID of the host's pod, or `None` if the host runs outside the cluster.
    pub(in crate::kube) own_pod: OnceCell<Option<String>>,
    /// A terminating pod with more seconds of grace is evicted again.
    pub(in crate::kube) grace: Option<i64>,
    pub(in crate::kube) dead_node_timeout: Option<SignedDuration>,
}

/// The pods of one node. To save memory, they have no containers.
pub(in crate::kube) struct NodePods {
    pub(in crate::kube) all: Vec<Pod>,
    /// The steps that the host's filters have chosen for the whole pods, by UID.
    filtered: BTreeMap<String, Step>,
    /// The workloads of the pods that gates need.
    pub(in crate::kube) servers: BTreeSet<String>,
}

impl PodChoice {
    pub(in crate::kube) async fn pods_on(
        &self,
        client: &Client,
        node: &str,
    ) -> Result<NodePods, ControllerError> {
        let mut filtered = BTreeMap::new();
        let mut servers = BTreeSet::new();
        let keep = |pod: &Pod| {
            filtered.extend(pod.uid().zip(self.filter(pod)));
            if !has_finished(pod) && self.servers.iter().any(|selects| selects(pod)) {
                servers.insert(workload_of(pod));
            }
            true
        };
        let all = tenant::wanted_pods_on(client, node, keep).await?;
        Ok(NodePods { all, filtered, servers })
    }

    /// Returns `true` if [`Self::step`] asks whether another node would take the host's pod.
    pub(in crate::kube) fn needs_other_nodes(&self, pods: &NodePods) -> bool {
        self.own(pods).and_then(controller_of).is_some_and(|owner| owner.kind != "DaemonSet")
    }

    /// Returns the step that replaces the usual step of a pod.
    pub(in crate::kube) fn step<'a>(
        &self,
        pod: &Pod,
        pods: &NodePods,
        mut nodes: impl Iterator<Item = &'a Node>,
        responds: bool,
        now: Timestamp,
    ) -> Option<Step> {
        let is_stranded = self.own(pods).is_some_and(|own| match controller_of(own) {
            None => pod.uid() == own.uid(),
            // Two replicas on the only node would otherwise evict each other.
            owner => controller_of(pod) == owner && !nodes.any(|to| may_move_to(own, to)),
        });
        if is_stranded {
            return Some(Step::Skip(Skip::Spared));
        }
        let filtered = pod.metadata.uid.as_ref().and_then(|uid| pods.filtered.get(uid));
        filtered.cloned().or_else(|| self.shortened_wait(pod, responds, now))
    }

    fn filter(&self, pod: &Pod) -> Option<Step> {
        if self.spared.iter().any(|selects| selects(pod)) {
            Some(Step::Skip(Skip::Spared))
        } else {
            self.protected.iter().any(|selects| selects(pod)).then_some(Step::Protected)
        }
    }

    fn shortened_wait(&self, pod: &Pod, responds: bool, now: Timestamp) -> Option<Step> {
        let grace_ends = pod.metadata.deletion_timestamp.as_ref()?.0;
        let grace = pod.metadata.deletion_grace_period_seconds.unwrap_or_default();
        let waited =
            now.duration_since(grace_ends).saturating_add(SignedDuration::from_secs(grace));
        if self.grace.is_some_and(|most| grace > most) && !pod.labels().contains_key(DRAIN_LABEL) {
            return Some(Step::Evict);
        }
        let is_lost = !responds && self.dead_node_timeout.is_some_and(|timeout| waited >= timeout);
        is_lost.then_some(Step::Skip(Skip::Unreachable))
    }

    fn own<'a>(&self, pods: &'a NodePods) -> Option<&'a Pod> {
        let uid = self.own_pod.get()?.as_ref()?;
        pods.all.iter().find(|pod| pod.metadata.uid.as_ref() == Some(uid))
    }
}

/// Returns `NAMESPACE/KIND/NAME` of the pod's controller, or of a bare pod.
pub(in crate::kube) fn workload_of(pod: &Pod) -> String {
    let namespace = pod.namespace().unwrap_or_default();
    controller_of(pod).map_or_else(
        || format!("{namespace}/Pod/{}", pod.name_any()),
        |owner| format!("{namespace}/{}/{}", owner.kind, owner.name),
    )
}
