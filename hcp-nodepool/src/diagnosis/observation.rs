//! [`Observation`]: the objects that explain a rollout.

use std::fmt;

use hcp_core::Printable;
use hcp_core::redact;
use k8s_openapi::api::core::v1::{Node, Pod};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use kube_core::DynamicObject;
use serde::{Deserialize, Serialize};

/// The objects of one hosted cluster. Those of Cluster API may have the version `v1beta1` or `v1beta2`, and belong to any pool.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct Observation {
    /// The `Cluster` objects in the control-plane namespace.
    pub clusters: Vec<DynamicObject>,
    /// The `MachineDeployment` objects.
    pub deployments: Vec<DynamicObject>,
    /// The `MachineSet` objects.
    pub sets: Vec<DynamicObject>,
    /// The `Machine` objects.
    pub machines: Vec<DynamicObject>,
    /// The platform's machines, such as `AWSMachine`. Only those that are not ready matter.
    pub instances: Vec<DynamicObject>,
    /// The nodes.
    pub nodes: Vec<Node>,
    /// The pods of cordoned nodes.
    pub pods: Vec<Pod>,
    /// The budgets of these pods.
    pub budgets: Vec<PodDisruptionBudget>,
    /// The parts that could not be read.
    pub unchecked: Vec<Unchecked>,
}

/// Objects that could not be read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Unchecked {
    /// The objects.
    pub part: Part,
    /// The error.
    pub why: String,
}

/// A part of an [`Observation`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Part {
    /// The objects of Cluster API. Without them, only the `NodePool` is known.
    Machines,
    /// The platform's machines.
    Instances,
    /// The nodes, pods and budgets.
    HostedCluster,
    /// The pods and budgets.
    Pods,
}

impl fmt::Debug for Observation {
    /// Leaves out the objects, because a pod may have secrets in its environment.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Observation").field("unchecked", &self.unchecked).finish_non_exhaustive()
    }
}

impl Unchecked {
    /// Records why a part could not be read.
    #[must_use]
    pub fn new(part: Part, why: impl Into<String>) -> Self {
        Self { part, why: redact::text(&why.into()).into_owned() }
    }
}

impl fmt::Display for Unchecked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let part = match self.part {
            Part::Machines => "machines and their nodes",
            Part::Instances => "the platform's machines",
            Part::HostedCluster => "nodes, pods and budgets",
            Part::Pods => "pods and budgets",
        };
        write!(f, "{part} were not checked: {}", Printable::new(&self.why))
    }
}
