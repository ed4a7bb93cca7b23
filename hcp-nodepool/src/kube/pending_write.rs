//! [`PendingWrite`]: a change that reading the machines has shown to be due.

use ::kube::Client;
use ::kube::api::{Api, Patch, PatchParams};
use k8s_openapi::api::core::v1::Node as KubeNode;
use serde_json::Value;

use super::error::unless_gone;
use super::{ControllerError, versions};

/// A merge patch that a [`MachineProvider`](super::MachineProvider) asks the controller to send.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PendingWrite {
    /// Gives a `Machine` in the management cluster the timeouts of its template.
    MachineTimeouts {
        /// The version of Cluster API for which the patch is written.
        api_version: String,
        /// The namespace of the machine.
        namespace: String,
        /// The name of the machine.
        name: String,
        /// The patch.
        patch: Value,
    },
    /// Takes back an update in place that no daemon has begun.
    WithdrawUpdate {
        /// The name of the node in the hosted cluster.
        node: String,
        /// The patch.
        patch: Value,
    },
}

impl PendingWrite {
    pub(super) async fn send(
        &self,
        management: &Client,
        hosted: &Client,
    ) -> Result<(), ControllerError> {
        let parameters = PatchParams::default();
        match self {
            Self::MachineTimeouts { api_version, namespace, name, patch } => {
                let machines = versions::objects(management, namespace, api_version, "Machine");
                unless_gone(machines.patch(name, &parameters, &Patch::Merge(patch)).await)
                    .map_err(ControllerError::api(format!("set the timeouts of machine {name}")))
            }
            Self::WithdrawUpdate { node, patch } => {
                let nodes = Api::<KubeNode>::all(hosted.clone());
                unless_gone(nodes.patch(node, &parameters, &Patch::Merge(patch)).await)
                    .map_err(ControllerError::api(format!("cancel the update of node {node}")))
            }
        }
    }
}
