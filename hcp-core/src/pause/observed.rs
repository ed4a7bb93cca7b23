//! The objects that prove a pause.

use jiff::Timestamp;
use serde::Deserialize as _;
use serde_json::Value;

use super::effective::PausedKind;
use super::object::Pausable;
use super::shape::{Shape, ShapeError};
use super::upstream;
use crate::Operator;
use crate::conditions::names::hosted_cluster_conditions::{
    PROGRESSING, RECONCILIATION_ACTIVE, RECONCILIATION_SUCCEEDED, SUPPORTED_HOSTED_CLUSTER,
    VALID_CONFIGURATION, VALID_RELEASE_IMAGE,
};
use crate::conditions::names::reasons::{BLOCKED, RECONCILIATION_PAUSED};
use crate::conditions::{Condition, ConditionStatus, Round, find};
use crate::names::{CAPI_PAUSED, NODE_POOL};

/// The Deployment of the machine provider, in the control-plane namespace.
pub(crate) const PROVIDER: &str = "capi-provider";

/// The conditions that the operator requires before it writes the control plane.
const GATES: [&str; 4] = [
    VALID_CONFIGURATION,
    SUPPORTED_HOSTED_CLUSTER,
    VALID_RELEASE_IMAGE,
    "PlatformCredentialsFound",
];

/// The objects of a hosted cluster that matter for a pause.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Observed {
    /// The `HostedCluster`.
    pub hosted_cluster: ObservedObject,
    /// The `HostedControlPlane`.
    pub control_plane: Option<ObservedObject>,
    /// The `Cluster` of Cluster API that `spec.infraID` names.
    pub cluster: Option<ObservedCluster>,
    /// `false` if the operator creates no `Cluster`: on the platform `None`, and on IBM Cloud with the provider type `UPI`.
    pub needs_cluster: bool,
    /// `true` if the hosted cluster has `spec.autoNode`, so that Karpenter creates and deletes nodes.
    pub auto_node: bool,
    /// The node pools in the namespace of the hosted cluster. Pools of other clusters are ignored.
    pub node_pools: Vec<ObservedNodePool>,
    /// The machine deployments and machine sets in the namespace of the control plane.
    pub machines: Vec<ObservedMachines>,
    /// The operator, if its `ConfigMap` is readable.
    pub operator: Option<Operator>,
    /// The state of the machine provider, on the platforms where it ignores a pause.
    pub provider: Option<ProviderState>,
}

/// The state of the Deployment `capi-provider` on the platforms Agent and `KubeVirt`.
///
/// These providers do not look at the pause of the `Cluster`. They go on binding hosts and creating
/// virtual machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ProviderState {
    /// The Deployment asks for pods.
    Running,
    /// The Deployment asks for no pod, but has one.
    Stopping,
    /// The Deployment has no pod.
    Stopped,
    /// The client must not read the Deployment or its pods.
    Hidden,
}

/// An object with its conditions.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct ObservedObject {
    /// The object.
    pub object: Pausable,
    /// `status.conditions`.
    pub conditions: Vec<Condition>,
}

/// A `Cluster` of Cluster API.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ObservedCluster {
    /// `metadata.namespace` and `metadata.name`.
    pub name: String,
    /// `spec.paused`.
    pub paused: bool,
}

/// A node pool.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct ObservedNodePool {
    /// The object and its conditions.
    pub observed: ObservedObject,
    /// `spec.clusterName`.
    pub cluster_name: String,
    /// `spec.management.autoRepair`.
    pub auto_repair: bool,
    /// `true` if the pool has `spec.autoScaling`.
    pub auto_scaling: bool,
    /// `true` if `spec.management.upgradeType` is `InPlace`.
    pub in_place: bool,
}

/// A machine deployment or machine set.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ObservedMachines {
    /// `MachineDeployment` or `MachineSet`.
    pub kind: String,
    /// `metadata.namespace`.
    pub namespace: String,
    /// `metadata.name`.
    pub name: String,
    /// The namespace and the name of the node pool.
    pub node_pool: Option<String>,
    /// `true` if the object has the annotation that pauses Cluster API.
    pub paused: bool,
}

impl Observed {
    /// Creates an observation that has only the hosted cluster.
    #[must_use]
    pub const fn new(hosted_cluster: ObservedObject) -> Self {
        Self {
            hosted_cluster,
            control_plane: None,
            cluster: None,
            needs_cluster: true,
            auto_node: false,
            node_pools: Vec::new(),
            machines: Vec::new(),
            operator: None,
            provider: None,
        }
    }

    /// Returns the condition at which the operator stops. It then passes a pause on to the control plane, but not the end of a pause.
    ///
    /// Source: `HyperShift`, `hostedcluster_controller.go`.
    #[must_use]
    pub fn blocked_by(&self) -> Option<&Condition> {
        self.hosted_cluster.gate()
    }

    /// Returns an object that is still paused although its `HostedCluster` or `NodePool` is not, with the remedy.
    #[must_use]
    pub fn still_paused(&self, now: Timestamp) -> Option<String> {
        let pauses = |it: &ObservedObject| {
            let value = it.object.paused_until.as_deref();
            value.is_some_and(|text| upstream::parse(text).meaning.pauses_at(now))
        };
        let left = |object: String, cause: Option<&Condition>| match cause {
            Some(cause) => format!("{object} is still paused; remove this cause: {cause}"),
            None if self.hosted_cluster.object.deleting => {
                format!(
                    "{object} is still paused, and the operator might not unpause it while the \
                     HostedCluster is being deleted; unpause it yourself: remove its \
                     spec.pausedUntil, spec.paused or annotation {CAPI_PAUSED}, or scale it up if \
                     it is a Deployment"
                )
            }
            None => format!("{object} is still paused; check that the HyperShift operator runs"),
        };
        if !pauses(&self.hosted_cluster) {
            let cause = self.hosted_cluster.obstacle();
            let is_operators = self.operator.is_none_or(|it| it.pauses_cluster_api());
            if let Some(cluster) = self.cluster.as_ref().filter(|it| it.paused && is_operators) {
                return Some(left(format!("Cluster {}", cluster.name), cause));
            } else if let Some(plane) = &self.control_plane {
                let name = plane.object.describe();
                if pauses(plane) {
                    return Some(left(name, cause));
                } else if plane.conditions.iter().any(|it| it.reason() == RECONCILIATION_PAUSED) {
                    return Some(format!(
                        "{name} is still paused; check that control-plane-operator runs"
                    ));
                }
            }
            // The operator may be about to pass the pause on.
            let cluster = &self.hosted_cluster;
            if !cluster.object.deleting
                && cluster.conditions.iter().any(|it| it.reason() == RECONCILIATION_PAUSED)
            {
                return Some(left(cluster.object.describe(), cause));
            }
            if matches!(self.provider, Some(ProviderState::Stopping | ProviderState::Stopped)) {
                return Some(left(format!("Deployment {PROVIDER}"), cause));
            }
        }
        let pools = self.node_pools.iter().map(|pool| &pool.observed);
        // A pool without machines can be deleted during a pause.
        let is_orphan = |it: &&ObservedMachines| {
            let pool = it.node_pool.as_deref().and_then(|pool| pool.split_once('/'));
            it.paused
                && pool.is_some_and(|(_, name)| {
                    name == it.name && pools.clone().all(|it| it.object.name != name)
                })
        };
        if let Some(ObservedMachines { kind, namespace, name, .. }) =
            self.machines.iter().find(is_orphan)
        {
            return Some(format!(
                "{kind} {namespace}/{name} is still paused, and its pool is gone; remove its annotation {CAPI_PAUSED}"
            ));
        }
        pools.filter(|pool| !pauses(pool)).find_map(|pool| {
            let machines =
                self.machines.iter().find(|it| it.paused && it.pauses_with(&pool.object))?;
            let name = format!("{} {}/{}", machines.kind, machines.namespace, machines.name);
            if pool.object.deleting {
                // The operator does not unpause the machines of such a pool, and Cluster API deletes nothing that is paused.
                return Some(format!(
                    "somebody has asked to delete NodePool {}, but its {name} is still paused, so \
                     the pool is never deleted; remove its annotation {CAPI_PAUSED} to let that \
                     deletion finish, which deletes the pool's machines",
                    pool.object.name
                ));
            }
            Some(left(name, Round::of(&pool.conditions).stopped_by()))
        })
    }
}

impl ObservedObject {
    fn gate(&self) -> Option<&Condition> {
        self.conditions.iter().find(|condition| {
            let is_gate = GATES.contains(&&*condition.kind)
                || condition.kind == PROGRESSING
                    && condition.reason() == BLOCKED
                    // Every pause gives this condition.
                    && !condition.message().contains(RECONCILIATION_ACTIVE);
            is_gate && condition.status == ConditionStatus::False
        })
    }

    /// Returns the condition at which the operator of a `HostedCluster` stops or fails.
    #[must_use]
    pub fn obstacle(&self) -> Option<&Condition> {
        let failure = find(&self.conditions, RECONCILIATION_SUCCEEDED);
        self.gate().or_else(|| failure.filter(|it| it.status == ConditionStatus::False))
    }

    /// Reads an object.
    ///
    /// # Errors
    ///
    /// Returns an error if a field has the wrong type.
    pub fn from_json(kind: PausedKind, object: &Value) -> Result<Self, ShapeError> {
        let conditions = Shape::new(object, kind.name()).list(&["status", "conditions"])?;
        let read = |condition: Shape<'_>| {
            Condition::deserialize(condition.value())
                .map_err(|_| condition.error_of(object, &["status", "conditions"], "conditions"))
        };
        Ok(Self {
            object: Pausable::from_json(kind, object)?,
            conditions: conditions.into_iter().map(read).collect::<Result<_, _>>()?,
        })
    }
}

impl ObservedCluster {
    /// Reads a `Cluster`.
    ///
    /// # Errors
    ///
    /// Returns an error if a field has the wrong type.
    pub fn from_json(object: &Value) -> Result<Self, ShapeError> {
        let shape = Shape::new(object, "Cluster");
        let namespace = shape.text(&["metadata", "namespace"])?.unwrap_or_default();
        Ok(Self {
            name: format!("{namespace}/{}", shape.required(&["metadata", "name"])?),
            paused: shape.boolean(&["spec", "paused"])?,
        })
    }
}

impl ObservedNodePool {
    /// Returns the condition at which the operator stops working on the pool. It then neither pauses its machines nor counts its nodes.
    #[must_use]
    pub fn blocked_by(&self) -> Option<&Condition> {
        Round::of(&self.observed.conditions).stopped_by()
    }

    /// Reads a `NodePool`.
    ///
    /// # Errors
    ///
    /// Returns an error if a field has the wrong type.
    pub fn from_json(object: &Value) -> Result<Self, ShapeError> {
        let shape = Shape::new(object, PausedKind::NodePool.name());
        Ok(Self {
            observed: ObservedObject::from_json(PausedKind::NodePool, object)?,
            cluster_name: shape.required(&["spec", "clusterName"])?.to_owned(),
            auto_repair: shape.boolean(&["spec", "management", "autoRepair"])?,
            auto_scaling: object["spec"]["autoScaling"].is_object(),
            in_place: shape.text(&["spec", "management", "upgradeType"])? == Some("InPlace"),
        })
    }
}

impl ObservedMachines {
    /// Reads a `MachineDeployment` or a `MachineSet`.
    ///
    /// # Errors
    ///
    /// Returns an error if a field has the wrong type.
    pub fn from_json(kind: &str, object: &Value) -> Result<Self, ShapeError> {
        let shape = Shape::new(object, kind);
        let annotation = |key| shape.text(&["metadata", "annotations", key]);
        Ok(Self {
            kind: kind.to_owned(),
            namespace: shape.text(&["metadata", "namespace"])?.unwrap_or_default().to_owned(),
            name: shape.required(&["metadata", "name"])?.to_owned(),
            node_pool: annotation(NODE_POOL)?.map(str::to_owned),
            paused: annotation(CAPI_PAUSED)?.is_some(),
        })
    }

    /// Returns `true` if `HyperShift` pauses the object together with this node pool.
    ///
    /// A machine set that has another name than the pool belongs to a machine deployment. It only stops with the `Cluster`.
    ///
    /// Source: `HyperShift`, `CAPI.Pause`.
    pub(super) fn pauses_with(&self, pool: &Pausable) -> bool {
        let has_its_name = self.name == pool.name;
        match &self.node_pool {
            Some(named) => {
                named.split_once('/') == Some((&pool.namespace, &pool.name))
                    && (has_its_name || self.kind != "MachineSet")
            }
            None => has_its_name,
        }
    }
}
