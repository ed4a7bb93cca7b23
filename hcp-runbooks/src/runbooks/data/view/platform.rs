//! [`NodeHome`]: what the platform of a cluster means for a runbook.

use hcp_core::platform::PlatformType;
use serde_json::Value;

use super::object::text;

/// The place of a cluster's nodes, and the objects that hold them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NodeHome {
    /// Outside the management cluster. The objects of Cluster API hold them, if anything does.
    Elsewhere,
    /// On hosts that the Agents in this namespace of the management cluster hold.
    Agents { namespace: String },
    /// In virtual machines in the control-plane namespace.
    ManagementCluster,
}

impl NodeHome {
    /// Classifies `spec.platform`, whose type is `kind`.
    pub(super) fn of(kind: &PlatformType, platform: &Value) -> Self {
        let infra = &platform["kubevirt"]["credentials"]["infraKubeConfigSecret"];
        match kind {
            PlatformType::Agent => Self::Agents {
                namespace: text(&platform["agent"]["agentNamespace"]).unwrap_or_default(),
            },
            PlatformType::KubeVirt if !infra.is_object() => Self::ManagementCluster,
            // The clouds, KubeVirt on a third cluster, and platforms without machines. The plan
            // names those that have never run.
            _ => Self::Elsewhere,
        }
    }

    /// Returns the namespace of the Agents, on bare metal.
    pub(crate) fn agent_namespace(&self) -> Option<&str> {
        match self {
            Self::Agents { namespace } => Some(namespace),
            Self::Elsewhere | Self::ManagementCluster => None,
        }
    }
}
