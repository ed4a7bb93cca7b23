//! Optional components of a hosted cluster: `spec.capabilities`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::schema::{cel, immutable};
use crate::Other;

string_enum! {
    /// An optional component.
    pub enum OptionalCapability {
        /// The image registry.
        ImageRegistry = "ImageRegistry",
        /// The samples operator.
        OpenShiftSamples = "openshift-samples",
        /// The insights operator.
        Insights = "Insights",
        /// The bare metal operator.
        Baremetal = "baremetal",
        /// The web console.
        Console = "Console",
        /// The node tuning operator.
        NodeTuning = "NodeTuning",
        /// The ingress operator.
        Ingress = "Ingress",
    }
}

/// The optional components. Immutable.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("x-kubernetes-validations" = cel(&[
    ("self == oldSelf", "capabilities is immutable"),
    ("!has(self.enabled) || !has(self.disabled) || !self.enabled.exists(c, c in self.disabled)",
     "a capability cannot be in both enabled and disabled"),
])))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct Capabilities {
    /// The enabled components.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 25), extend(
        "x-kubernetes-list-type" = "atomic",
        "x-kubernetes-validations" = immutable("enabled")
    ))]
    pub enabled: Option<Vec<OptionalCapability>>,
    /// The disabled components.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 25), extend(
        "x-kubernetes-list-type" = "atomic",
        "x-kubernetes-validations" = cel(&[
            ("self == oldSelf", "disabled is immutable"),
            ("!('Ingress' in self) || 'Console' in self",
             "to disable Ingress, you must also disable Console"),
        ])
    ))]
    pub disabled: Option<Vec<OptionalCapability>>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}
