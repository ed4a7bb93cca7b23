//! References to Secrets and ConfigMaps.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A reference to a Secret in the namespace of the `HostedCluster`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct SecretNameReference {
    /// The name. A reference with an empty name is ignored.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", required)]
    pub name: Option<String>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: BTreeMap<String, Value>,
}

/// A reference to a ConfigMap in the namespace of the `HostedCluster`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct ConfigMapNameReference {
    /// The name. A reference with an empty name is ignored.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String", required)]
    pub name: Option<String>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    #[schemars(skip)]
    pub other: BTreeMap<String, Value>,
}
