//! The published endpoints of a control plane: `spec.services`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::schema::cel;
use crate::Other;

string_enum! {
    /// An endpoint of a control plane.
    pub enum ServiceType {
        /// The Kubernetes API server.
        ApiServer = "APIServer",
        /// The OAuth server.
        OAuthServer = "OAuthServer",
        /// Not used any more.
        Oidc = "OIDC",
        /// The tunnel between the control plane and the nodes.
        Konnectivity = "Konnectivity",
        /// The endpoint with the configuration of new nodes.
        Ignition = "Ignition",
        /// Not used any more.
        OvnSbDb = "OVNSbDb",
    }
}

string_enum! {
    /// The way to publish an endpoint.
    pub enum PublishingStrategyType {
        /// A load balancer.
        LoadBalancer = "LoadBalancer",
        /// A port on each node of the management cluster.
        NodePort = "NodePort",
        /// A route of an ingress controller.
        Route = "Route",
        /// The endpoint is not published.
        None = "None",
        /// An S3 bucket.
        S3 = "S3",
    }
}

/// A published endpoint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ServicePublishingStrategyMapping {
    /// The endpoint.
    pub service: ServiceType,
    /// The way to publish it.
    pub service_publishing_strategy: ServicePublishingStrategy,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The way to publish an endpoint, with the settings for its type.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("x-kubernetes-validations" = cel(&[
    ("has(self.nodePort) == (self.type == 'NodePort')",
     "nodePort is required when type is NodePort, and forbidden otherwise"),
    ("!has(self.route) || self.type == 'Route'", "route is forbidden when type is not Route"),
    ("!has(self.loadBalancer) || self.type == 'LoadBalancer'",
     "loadBalancer is forbidden when type is not LoadBalancer"),
])))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ServicePublishingStrategy {
    /// The type.
    #[serde(rename = "type")]
    pub kind: PublishingStrategyType,
    /// The settings for the type `NodePort`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node_port: Option<NodePortPublishingStrategy>,
    /// The settings for the type `LoadBalancer`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub load_balancer: Option<HostnamePublishingStrategy>,
    /// The settings for the type `Route`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub route: Option<HostnamePublishingStrategy>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The settings for the type `NodePort`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct NodePortPublishingStrategy {
    /// The host name or address of the nodes.
    #[schemars(
        length(min = 1, max = 253),
        extend("x-kubernetes-validations" = cel(&[(
            NODE_ADDRESS,
            "address must be a host name, an IPv4 address or an IPv6 address",
        )]))
    )]
    pub address: String,
    /// The port. By default, Kubernetes selects one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<i32>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The settings for the types `LoadBalancer` and `Route`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct HostnamePublishingStrategy {
    /// The host name. The platform selects one by default.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 253),
        extend("x-kubernetes-validations" = cel(&[(
            r"self.matches('^([a-zA-Z0-9-]+\\.)+[a-zA-Z]{2,}$')",
            "hostname must be a domain name with at least one dot, such as api.example.com",
        )]))
    )]
    pub hostname: Option<String>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The rule for a host name, an IPv4 address or an IPv6 address.
const NODE_ADDRESS: &str = concat!(
    r"self == 'localhost' || self.matches('^([a-zA-Z0-9][-a-zA-Z0-9]*\\.)+[a-zA-Z]{2,}$')",
    r" || self.matches('^[0-9]{1,3}(\\.[0-9]{1,3}){3}$')",
    r" || self.matches('^([0-9a-fA-F]{1,4}:){7}[0-9a-fA-F]{1,4}$')",
    r" || (self.matches('^([0-9a-fA-F]{1,4}(:[0-9a-fA-F]{1,4})*)?::([0-9a-fA-F]{1,4}(:[0-9a-fA-F]{1,4})*)?$')",
    r" && self.split(':').filter(group, group != '').size() <= 7)",
);
