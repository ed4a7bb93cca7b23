//! Upgrades, repairs and scaling of node pools.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::schema::{cel, immutable};
use super::values::IntOrString;
use crate::Other;

string_enum! {
    /// The way to upgrade nodes.
    pub enum UpgradeType {
        /// New machines replace the old ones.
        Replace = "Replace",
        /// The machines stay, and restart.
        InPlace = "InPlace",
    }
}

string_enum! {
    /// The way to replace machines.
    pub enum UpgradeStrategy {
        /// A few machines at a time.
        RollingUpdate = "RollingUpdate",
        /// Only machines that somebody deletes.
        OnDelete = "OnDelete",
    }
}

/// The settings for upgrades and repairs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("x-kubernetes-validations" = cel(&[(
    "!has(self.inPlace) || self.upgradeType == 'InPlace'",
    "inPlace is forbidden when upgradeType is not InPlace",
)])))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct NodePoolManagement {
    /// The way to upgrade nodes. Immutable.
    #[schemars(extend("x-kubernetes-validations" = immutable("upgradeType")))]
    pub upgrade_type: UpgradeType,
    /// The settings for the upgrade type `Replace`. They have a default, even in pools of the type `InPlace`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = {
        "strategy": "RollingUpdate",
        "rollingUpdate": { "maxSurge": 1, "maxUnavailable": 0 },
    }))]
    pub replace: Option<ReplaceUpgrade>,
    /// The settings for the upgrade type `InPlace`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub in_place: Option<InPlaceUpgrade>,
    /// `true` if unhealthy machines are replaced.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = false))]
    pub auto_repair: Option<bool>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The settings for the upgrade type `Replace`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("x-kubernetes-validations" = cel(&[(
    "!has(self.rollingUpdate) || self.strategy == 'RollingUpdate'",
    "rollingUpdate is forbidden when strategy is not RollingUpdate",
)])))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ReplaceUpgrade {
    /// The strategy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub strategy: Option<UpgradeStrategy>,
    /// The limits of the strategy `RollingUpdate`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rolling_update: Option<RollingUpdate>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The limits of the strategy `RollingUpdate`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct RollingUpdate {
    /// The allowed number of missing nodes. A percentage is rounded down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_unavailable: Option<IntOrString>,
    /// The allowed number of additional machines. A percentage is rounded up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_surge: Option<IntOrString>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The settings for the upgrade type `InPlace`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct InPlaceUpgrade {
    /// The allowed number of missing nodes, by default 1. A percentage is rounded down.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_unavailable: Option<IntOrString>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The limits of the autoscaler.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("x-kubernetes-validations" = cel(&[(
    "self.max >= self.min",
    "autoScaling.max must not be less than autoScaling.min",
)])))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct NodePoolAutoScaling {
    /// The smallest number of nodes. Only AWS and Azure allow 0.
    #[schemars(range(min = 0))]
    pub min: i32,
    /// The largest number of nodes.
    #[schemars(range(min = 1))]
    pub max: i32,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}
