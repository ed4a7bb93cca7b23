//! The status of a `NodePool`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::schema::{cel, structural};
use super::values::Opaque;
use crate::Other;
use crate::conditions::Condition;

/// The status of a node pool.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(transform = structural)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct NodePoolStatus {
    /// The number of available nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replicas: Option<i32>,
    /// The version of the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub version: Option<String>,
    /// The versions of the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nodes_info: Option<NodePoolNodesInfo>,
    /// The status of the platform.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub platform: Option<Opaque>,
    /// The conditions that controllers report.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 100))]
    pub conditions: Option<Vec<Condition>>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The versions of the nodes of a pool.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct NodePoolNodesInfo {
    /// One entry for each combination of versions.
    #[schemars(length(min = 1, max = 100), extend("x-kubernetes-list-type" = "atomic"))]
    pub node_versions: Vec<NodeVersion>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The nodes with the same versions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct NodeVersion {
    /// The version of OpenShift.
    #[schemars(
        length(min = 1, max = 64),
        extend("x-kubernetes-validations" = cel(&[(
            r"self.matches('^[0-9]+\\.[0-9]+\\.[0-9]+')",
            "ocpVersion must begin with three numbers, as in 4.15.3",
        )]))
    )]
    pub ocp_version: String,
    /// The version of the kubelet.
    #[schemars(
        length(min = 1, max = 64),
        extend("x-kubernetes-validations" = cel(&[(
            r"self.matches('^v?[0-9]+\\.[0-9]+\\.[0-9]+')",
            "kubeletVersion must begin with three numbers, as in v1.28.6",
        )]))
    )]
    pub kubelet_version: String,
    /// The number of healthy nodes.
    #[schemars(range(min = 0))]
    pub ready_node_count: i32,
    /// The number of unhealthy nodes.
    #[schemars(range(min = 0))]
    pub unready_node_count: i32,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

impl NodePoolStatus {
    /// The conditions that controllers report.
    #[must_use]
    pub fn conditions(&self) -> &[Condition] {
        self.conditions.as_deref().unwrap_or_default()
    }
}
