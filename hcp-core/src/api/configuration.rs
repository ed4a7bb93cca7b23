//! The configuration of OpenShift: `spec.configuration`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::schema::cel;
use crate::Other;
use crate::features::FeatureGateSpec;
use crate::oauth::AuthenticationType;
use crate::oauth::OAuthSpec;

/// The configuration of OpenShift. Each field is the `spec` of a configuration object.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ClusterConfiguration {
    /// The authentication of users.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub authentication: Option<AuthenticationSpec>,
    /// The feature gates.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub feature_gate: Option<FeatureGateSpec>,
    /// The OAuth server. HyperShift removes the user `kubeadmin` if this field is set, even without identity providers.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-kubernetes-validations" = cel(&[(
        "!has(self.tokenConfig) || !has(self.tokenConfig.accessTokenInactivityTimeout) || \
         duration(self.tokenConfig.accessTokenInactivityTimeout).getSeconds() >= 300",
        "accessTokenInactivityTimeout must be at least 300s",
    )])))]
    pub oauth: Option<OAuthSpec>,
    /// The fields that this crate does not model, such as `apiServer` and `proxy`.
    #[serde(flatten)]
    pub other: Other,
}

/// The authentication of users.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct AuthenticationSpec {
    /// The type.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    pub kind: Option<AuthenticationType>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}
