//! The nodes of a cluster, and what pods and volumes demand of them. Pure.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{NodeSelector, PodSpec, Taint, Toleration};
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde::Deserialize as _;
use serde_json::Value;

pub use super::scheduling::CORDON;
use super::scheduling::{allows, tolerates};

/// The taint with which a person or a fencing agent confirms that a node is off.
pub const OUT_OF_SERVICE: &str = "node.kubernetes.io/out-of-service";
/// These taints only repeat the condition `Ready`.
const OF_READINESS: [&str; 2] = ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"];

#[derive(Clone, Debug, Default)]
pub struct ManagementNode {
    pub name: String,
    pub state: NodeState,
    pub labels: BTreeMap<String, String>,
    /// The taints that keep new pods away. A cordon counts as [`CORDON`].
    pub taints: Vec<Taint>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NodeState {
    #[default]
    Ready,
    /// The kubelet reports a problem. It can still stop pods.
    NotReady,
    /// The kubelet is silent. The node's processes may still run.
    Silent,
    /// The kubelet is silent, and the node has the taint `node.kubernetes.io/out-of-service`.
    Off,
}

/// The hard constraints of a pod template.
#[derive(Clone, Debug, Default)]
pub struct Demands {
    /// The template's `nodeName`, which bypasses the scheduler.
    pub node: Option<String>,
    pub labels: BTreeMap<String, String>,
    pub affinity: Option<NodeSelector>,
    pub tolerations: Vec<Toleration>,
    /// The node labels in which any two pods must differ.
    pub spread: Vec<String>,
}

impl ManagementNode {
    pub fn read(node: &DynamicObject) -> Self {
        let spec = &node.data["spec"];
        let all = items(&spec["taints"]).iter().filter_map(|taint| Taint::deserialize(taint).ok());
        let mut taints: Vec<_> = all.filter(|taint| taint.effect != "PreferNoSchedule").collect();
        // The taint of a cordon follows the field with a delay.
        taints.retain(|taint| taint.key != CORDON && !OF_READINESS.contains(&taint.key.as_str()));
        if spec["unschedulable"] == true {
            let effect = "NoSchedule".to_owned();
            taints.insert(0, Taint { key: CORDON.to_owned(), effect, ..Taint::default() });
        }
        let ready =
            items(&node.data["status"]["conditions"]).iter().find(|it| it["type"] == "Ready");
        let state = match ready.and_then(|ready| ready["status"].as_str()) {
            None | Some("True") => NodeState::Ready,
            _ if taints.iter().any(|taint| taint.key == OUT_OF_SERVICE) => NodeState::Off,
            Some("False") => NodeState::NotReady,
            Some(_) => NodeState::Silent,
        };
        Self { name: node.name_any(), state, labels: node.labels().clone(), taints }
    }

    /// Returns `true` if a required node affinity allows this node.
    pub fn matches(&self, affinity: Option<&NodeSelector>) -> bool {
        affinity.is_none_or(|affinity| allows(affinity, &self.name, &self.labels))
    }
}

impl Demands {
    pub fn read(template: &Value) -> Self {
        let spec =
            serde_json::from_str::<PodSpec>(&template["spec"].to_string()).unwrap_or_default();
        let affinity = spec.affinity.unwrap_or_default();
        let apart = affinity.pod_anti_affinity.unwrap_or_default();
        let apart = apart.required_during_scheduling_ignored_during_execution.unwrap_or_default();
        let of_nodes = affinity.node_affinity.unwrap_or_default();
        Self {
            node: spec.node_name,
            labels: spec.node_selector.unwrap_or_default(),
            affinity: of_nodes.required_during_scheduling_ignored_during_execution,
            tolerations: spec.tolerations.unwrap_or_default(),
            spread: apart.into_iter().map(|term| term.topology_key).collect(),
        }
    }

    pub fn selects(&self, node: &ManagementNode) -> bool {
        self.node.as_ref().is_none_or(|name| *name == node.name)
            && self.labels.iter().all(|(key, value)| node.labels.get(key) == Some(value))
            && node.matches(self.affinity.as_ref())
    }

    /// Returns `true` if the anti-affinity allows this node beside the nodes of the other pods.
    pub fn is_apart(&self, node: &ManagementNode, others: &[&ManagementNode]) -> bool {
        let mut domains = self.spread.iter().filter_map(|key| node.labels.get_key_value(key));
        domains.all(|(key, value)| others.iter().all(|other| other.labels.get(key) != Some(value)))
    }

    /// Returns the first taint of the node that keeps these pods away.
    pub fn repelling<'a>(&self, node: &'a ManagementNode) -> Option<&'a Taint> {
        let counts = |taint: &&Taint| self.node.is_none() || taint.effect == "NoExecute";
        node.taints.iter().filter(counts).find(|taint| !tolerates(&self.tolerations, taint))
    }
}

pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}
