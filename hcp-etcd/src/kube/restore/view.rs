//! [`SetView`]: the pods, claims and nodes of a `StatefulSet` at one moment. Pure.

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ContainerStatus, PersistentVolumeClaim, Pod};
use kube::ResourceExt as _;
use serde_json::json;

use super::obstacle::Obstacle;
use crate::kube::controller_pod::{REVISION, update_revision};
use crate::kube::scheduling::{MemberVolume, Unplaced, obstacle_to_member, unschedulable};
use crate::kube::spec::{pod_of_set, set_spec};
use crate::quorum::quorum_size;
use hcp_core::internal::denial::one_line;
use hcp_core::internal::placement::{Demands, ManagementNode, NodeState};

/// The finalizer that keeps a stopped pod, so that the controller creates no other.
pub(super) const HOLD: &str = "etcd.hcp/restore-v1";

#[derive(Debug, Default)]
pub(super) struct SetView {
    pub(super) set: Box<StatefulSet>,
    /// In the order of their ordinals.
    pub(super) members: Vec<MemberView>,
    /// Empty if the nodes cannot be read.
    pub(super) nodes: Vec<ManagementNode>,
    pub(super) volumes: Vec<MemberVolume>,
    /// The names of the pods for which the scheduler has long found no node.
    pub(super) rejected: Vec<String>,
    pub(super) unchecked: Vec<Obstacle>,
}

#[derive(Debug, Default)]
pub(super) struct MemberView {
    pub(super) name: String,
    pub(super) pod: Option<Box<Pod>>,
    pub(super) helper: Option<Box<Pod>>,
    pub(super) claims: Vec<PersistentVolumeClaim>,
}

impl SetView {
    pub(super) fn is_majority(&self, count: usize) -> bool {
        count >= quorum_size(self.members.len())
    }

    pub(super) fn is_ordered(&self) -> bool {
        set_spec(&self.set).and_then(|spec| spec.pod_management_policy.as_deref())
            != Some("Parallel")
    }

    pub(super) fn pods(&self) -> impl Iterator<Item = &Pod> {
        self.members.iter().filter_map(|member| member.pod.as_deref())
    }

    /// Returns `true` if the pod comes from an earlier template.
    pub(super) fn is_outdated(&self, pod: &Pod) -> bool {
        pod.labels()
            .get(REVISION)
            .zip(update_revision(&self.set))
            .is_some_and(|(own, newest)| own != newest)
    }

    /// Returns the node on which the member may have mounted its volume.
    pub(super) fn mounting_node<'a>(&self, member: &'a MemberView) -> Option<&'a str> {
        let node = node_of(member.pod.as_deref().filter(|pod| !is_stopped(pod))?)?;
        (self.state_of(node) != Some(NodeState::Off)).then_some(node)
    }

    /// Predicts why the next pod of a member would get no node.
    pub(super) fn unplaced(&self, member: &MemberView) -> Option<Unplaced> {
        if self.nodes.is_empty() {
            return None;
        }
        let placed = self.pods().filter_map(|pod| pod.metadata.name.as_deref().zip(node_of(pod)));
        let demands = Demands::read(&json!({ "spec": pod_of_set(&self.set) }));
        obstacle_to_member(
            &member.name,
            &demands,
            &self.nodes,
            &self.volumes,
            &placed.collect::<Vec<_>>(),
        )
    }

    /// Returns the verdict of the scheduler, once that verdict has lasted.
    pub(super) fn rejection(&self, pod: &Pod) -> Option<Unplaced> {
        let words = unschedulable(pod).filter(|_| self.rejected.contains(&pod.name_any()))?;
        Some(Unplaced::Rejected(one_line(words)))
    }

    /// Returns an obstacle if the pod may still run on a node that does not answer.
    pub(super) fn silence(&self, pod: &Pod) -> Option<Obstacle> {
        let node = node_of(pod).filter(|_| !is_stopped(pod))?;
        let is_silent = self
            .state_of(node)
            .map_or_else(|| looks_abandoned(pod), |state| state == NodeState::Silent);
        is_silent.then(|| Obstacle::NodeSilent { node: node.to_owned(), pod: pod.name_any() })
    }

    /// Returns the members whose pods the controller does not create, because an earlier pod cannot get ready.
    pub(super) fn blocked(&self, left_out: &[String]) -> Vec<&MemberView> {
        let is_down = |member: &&MemberView| {
            let is_stuck = |pod| unschedulable(pod).is_some() || self.silence(pod).is_some();
            left_out.contains(&member.name)
                || self.unplaced(member).is_some()
                || member.pod.as_deref().is_some_and(is_stuck)
        };
        let later = self.members.iter().skip_while(|member| !is_down(member));
        later.filter(|member| self.is_ordered() && !is_down(member)).collect()
    }

    /// Returns these obstacles as text, with their commands.
    pub(super) fn describe<'a>(&self, obstacles: impl IntoIterator<Item = &'a Obstacle>) -> String {
        let lines = obstacles.into_iter().map(|obstacle| obstacle.describe(&self.set).to_string());
        lines.collect::<Vec<_>>().join("\n  ")
    }

    fn state_of(&self, name: &str) -> Option<NodeState> {
        let found = self.nodes.iter().find(|node| node.name == name).map(|node| node.state);
        // Kubernetes removes the pods of a deleted node, as it does for a node that is out of service.
        found.or_else(|| (!self.nodes.is_empty()).then_some(NodeState::Off))
    }
}

impl MemberView {
    pub(super) fn deleted_claim(&self) -> Option<&PersistentVolumeClaim> {
        self.claims.iter().find(|claim| claim.metadata.deletion_timestamp.is_some())
    }

    /// Returns `true` if the restore has deleted the pod, and keeps its successor away.
    pub(super) fn is_kept_down(&self) -> bool {
        self.pod
            .as_ref()
            .is_some_and(|pod| is_held(pod) && pod.metadata.deletion_timestamp.is_some())
    }

    pub(super) fn without_node(&self, cause: Unplaced) -> Obstacle {
        let is_lost = |claim: &&PersistentVolumeClaim| matches!(&cause, Unplaced::VolumeLost { volume, .. } if volume_of(claim) == Some(volume));
        let lost_claim = self.claims.iter().find(is_lost).map(kube::ResourceExt::name_any);
        Obstacle::Unplaced { member: self.name.clone(), cause, lost_claim }
    }
}

pub(super) fn node_of(pod: &Pod) -> Option<&str> {
    pod.spec.as_ref()?.node_name.as_deref()
}

pub(super) fn volume_of(claim: &PersistentVolumeClaim) -> Option<&str> {
    claim.spec.as_ref()?.volume_name.as_deref()
}

pub(super) fn is_held(pod: &Pod) -> bool {
    pod.finalizers().iter().any(|finalizer| finalizer == HOLD)
}

/// The kubelet gives a deleted pod its last phase when all its processes have ended. Before
/// Kubernetes 1.27, the kubelet may only end the grace period.
pub(super) fn is_stopped(pod: &Pod) -> bool {
    let phase = pod.status.as_ref().and_then(|status| status.phase.as_deref());
    let has_ended = |container: &ContainerStatus| {
        container.state.as_ref().is_some_and(|state| state.terminated.is_some())
    };
    let is_given_up = pod.metadata.deletion_grace_period_seconds == Some(0)
        && containers(pod).next().is_some()
        && containers(pod).all(has_ended);
    pod.metadata.deletion_timestamp.is_some()
        && (node_of(pod).is_none() || matches!(phase, Some("Succeeded" | "Failed")) || is_given_up)
}

pub(super) fn containers(pod: &Pod) -> impl Iterator<Item = &ContainerStatus> {
    pod.status
        .iter()
        .flat_map(|status| status.init_container_statuses.iter().chain(&status.container_statuses))
        .flatten()
}

/// Returns the failure of a container. One failed pull is not a failure yet.
pub(super) fn problem_of(container: &ContainerStatus) -> Option<String> {
    const PASSING: [&str; 3] = ["ContainerCreating", "PodInitializing", "ErrImagePull"];
    let state = container.state.as_ref()?;
    let (reason, message) = if let Some(ended) =
        state.terminated.as_ref().filter(|ended| ended.exit_code != 0)
    {
        (ended.reason.as_deref()?, &ended.message)
    } else {
        let waiting = state.waiting.as_ref()?;
        (waiting.reason.as_deref().filter(|reason| !PASSING.contains(reason))?, &waiting.message)
    };
    let last_words =
        message.as_deref().unwrap_or_default().trim().lines().next_back().unwrap_or_default();
    Some(format!("container {}: {reason}: {}", container.name, one_line(last_words)))
}

/// On a dead node, a pod loses the condition `Ready`, while its containers stay ready.
fn looks_abandoned(pod: &Pod) -> bool {
    let has = |name: &str, value: &str| {
        let mut conditions = pod.status.iter().flat_map(|status| &status.conditions).flatten();
        conditions
            .any(|found| found.type_ == name && found.status == value && found.reason.is_none())
    };
    has("ContainersReady", "True") && has("Ready", "False")
}
