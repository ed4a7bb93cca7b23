//! `NodePool`: a group of equal nodes.

use std::collections::BTreeMap;

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::hosted_cluster::{PAUSED_UNTIL, PAUSED_UNTIL_MESSAGE};
use super::node_pool_management::{NodePoolAutoScaling, NodePoolManagement};
use super::node_pool_status::NodePoolStatus;
use super::platform::NodePoolPlatform;
use super::reference::LocalObjectReference;
use super::release::Release;
use super::schema::{cel, structural};
use crate::conditions::Condition;
use crate::platform::Architecture;
use crate::{GoDuration, Other};

string_enum! {
    /// The effect of a taint on pods that do not tolerate it.
    pub enum TaintEffect {
        /// New pods are not scheduled on the node.
        NoSchedule = "NoSchedule",
        /// New pods are scheduled on the node only if no other node is available.
        PreferNoSchedule = "PreferNoSchedule",
        /// New pods are not scheduled on the node, and running pods are evicted.
        NoExecute = "NoExecute",
    }
}

/// The specification of a node pool.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[kube(
    crates(kube_core = "::kube_core"),
    group = "hypershift.openshift.io",
    version = "v1beta1",
    kind = "NodePool",
    plural = "nodepools",
    shortname = "np",
    shortname = "nps",
    namespaced,
    status = "NodePoolStatus",
    derive = "PartialEq",
    attr = "non_exhaustive",
    doc = "A group of worker nodes of a hosted cluster that share one configuration.",
    scale(spec_replicas_path = ".spec.replicas", status_replicas_path = ".status.replicas"),
    printcolumn = r#"{"name": "Cluster", "type": "string", "jsonPath": ".spec.clusterName", "description": "The hosted cluster"}"#,
    printcolumn = r#"{"name": "Desired Nodes", "type": "integer", "jsonPath": ".spec.replicas", "description": "The desired number of nodes"}"#,
    printcolumn = r#"{"name": "Current Nodes", "type": "integer", "jsonPath": ".status.replicas", "description": "The number of available nodes"}"#,
    printcolumn = r#"{"name": "Autoscaling", "type": "string", "jsonPath": ".status.conditions[?(@.type==\"AutoscalingEnabled\")].status", "description": "The state of the autoscaler"}"#,
    printcolumn = r#"{"name": "Autorepair", "type": "string", "jsonPath": ".status.conditions[?(@.type==\"AutorepairEnabled\")].status", "description": "The state of automatic repairs"}"#,
    printcolumn = r#"{"name": "Version", "type": "string", "jsonPath": ".status.version", "description": "The version of the nodes"}"#,
    printcolumn = r#"{"name": "UpdatingVersion", "type": "string", "jsonPath": ".status.conditions[?(@.type==\"UpdatingVersion\")].status", "description": "The state of a version update"}"#,
    printcolumn = r#"{"name": "UpdatingConfig", "type": "string", "jsonPath": ".status.conditions[?(@.type==\"UpdatingConfig\")].status", "description": "The state of a configuration update"}"#,
    printcolumn = r#"{"name": "Message", "type": "string", "jsonPath": ".status.conditions[?(@.type==\"Ready\")].message", "description": "The reason for the readiness"}"#
)]
#[schemars(
    transform = structural,
    extend("x-kubernetes-validations" = cel(&[
        ("!has(oldSelf.arch) || has(self.arch)", "arch cannot be removed"),
        ("self.arch != 'arm64' || has(self.platform.aws) || has(self.platform.azure) || \
          has(self.platform.agent) || self.platform.type in ['GCP', 'None']",
         "arch arm64 is for the platforms AWS, Azure, Agent, GCP and None only"),
        ("self.arch != 's390x' || has(self.platform.kubevirt)", "s390x is for KubeVirt only"),
        ("!has(self.replicas) || !has(self.autoScaling)",
         "replicas and autoScaling cannot both be set"),
        ("!has(self.autoScaling) || self.autoScaling.min > 0 || self.platform.type in ['AWS', 'Azure']",
         "autoScaling.min is 0, which only AWS and Azure allow; set it to 1 or more"),
    ]))
)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct NodePoolSpec {
    /// The name of the `HostedCluster`, which is in the same namespace. Immutable.
    #[schemars(
        length(min = 1, max = 253),
        extend("x-kubernetes-validations" = cel(&[
            ("self == oldSelf", "clusterName is immutable"),
            ("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",
             "clusterName must consist of a-z, 0-9 and '-', and must not begin or end with '-'"),
        ]))
    )]
    pub cluster_name: String,
    /// The release of the nodes. Another release upgrades them.
    pub release: Release,
    /// The platform of the machines.
    pub platform: NodePoolPlatform,
    /// The number of nodes, for a pool without `autoScaling`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replicas: Option<i32>,
    /// The settings for upgrades and repairs.
    pub management: NodePoolManagement,
    /// The limits of the autoscaler.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auto_scaling: Option<NodePoolAutoScaling>,
    /// The ConfigMaps with machine configuration (key `config`). Another list updates the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 10))]
    pub config: Option<Vec<LocalObjectReference>>,
    /// The time limit for draining a node. 0 and an absent field mean no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node_drain_timeout: Option<GoDuration>,
    /// The time limit for detaching volumes. 0 and an absent field mean no limit. New in 4.16.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node_volume_detach_timeout: Option<GoDuration>,
    /// The labels of new nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node_labels: Option<BTreeMap<String, String>>,
    /// The taints of new nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 50))]
    pub taints: Option<Vec<Taint>>,
    /// The end of a pause: `true` or a time. See [`crate::pause`].
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 35),
        extend("x-kubernetes-validations" = cel(&[(PAUSED_UNTIL, PAUSED_UNTIL_MESSAGE)]))
    )]
    pub paused_until: Option<String>,
    /// The ConfigMaps with a `Tuned` or a `PerformanceProfile` (key `tuning`).
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 10))]
    pub tuning_config: Option<Vec<LocalObjectReference>>,
    /// The architecture of the machines. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend(
        "default" = "amd64",
        "x-kubernetes-validations" = super::schema::immutable("arch")
    ))]
    pub arch: Option<Architecture>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// A taint of new nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Taint {
    /// The key.
    #[schemars(
        length(min = 1, max = 253),
        extend("x-kubernetes-validations" = cel(&[(
            r"self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')",
            "the key of a taint must be NAME or PREFIX/NAME; PREFIX must be a DNS name in lower \
             case; NAME must have at most 63 letters, digits, '-', '_' or '.', and begin and end \
             with a letter or a digit",
        )]))
    )]
    pub key: String,
    /// The value.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 253),
        extend("x-kubernetes-validations" = cel(&[(
            "self.matches('^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$')",
            "the value of a taint must be empty, or consist of letters, digits, '-', '_' and '.', \
             and begin and end with a letter or a digit",
        )]))
    )]
    pub value: Option<String>,
    /// The effect.
    pub effect: TaintEffect,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

impl NodePool {
    /// Returns the lowest number of nodes that the spec allows.
    #[must_use]
    pub fn least_size(&self) -> i32 {
        let bounds = self.spec.auto_scaling.as_ref();
        bounds.map(|bounds| bounds.min).or(self.spec.replicas).unwrap_or(0)
    }

    /// Returns the conditions of the status.
    #[must_use]
    pub fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or(&[], NodePoolStatus::conditions)
    }

    /// Returns the version of the nodes, or an empty text before the first rollout.
    #[must_use]
    pub fn version(&self) -> &str {
        self.status.as_ref().and_then(|status| status.version.as_deref()).unwrap_or_default()
    }
}
