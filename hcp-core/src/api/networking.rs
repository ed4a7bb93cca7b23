//! The networks and domain names of a hosted cluster: `spec.networking` and `spec.dns`.

use schemars::{JsonSchema, Schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::schema::{cel, immutable};
use crate::Other;
use crate::platform::NetworkType;

string_enum! {
    /// The component that assigns pod networks to nodes.
    pub enum AllocateNodeCidrs {
        /// Kubernetes.
        Enabled = "Enabled",
        /// The network provider.
        Disabled = "Disabled",
    }
}

/// The networks of a hosted cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("x-kubernetes-validations" = cel(&[
    ("self.clusterNetwork.all(c, self.serviceNetwork.all(s, c.cidr != s.cidr)) && \
      (!has(self.machineNetwork) || self.machineNetwork.all(m, \
      self.clusterNetwork.all(c, m.cidr != c.cidr) && self.serviceNetwork.all(s, m.cidr != s.cidr)))",
     "the same CIDR must not be in more than one of machineNetwork, clusterNetwork and serviceNetwork"),
    ("!has(self.allocateNodeCIDRs) || self.allocateNodeCIDRs != 'Enabled' || self.networkType == 'Other'",
     "allocateNodeCIDRs can be Enabled only when networkType is Other"),
])))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ClusterNetworking {
    /// The networks of the machines. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 2),
        extend("x-kubernetes-validations" = immutable("machineNetwork"))
    )]
    pub machine_network: Option<Vec<NetworkEntry>>,
    /// The networks of the pods. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 2),
        extend(
            "default" = [{ "cidr": CLUSTER_NETWORK }],
            "x-kubernetes-validations" = immutable("clusterNetwork")
        )
    )]
    pub cluster_network: Option<Vec<ClusterNetworkEntry>>,
    /// The networks of the services. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 2),
        extend(
            "default" = [{ "cidr": SERVICE_NETWORK }],
            "x-kubernetes-validations" = immutable("serviceNetwork")
        )
    )]
    pub service_network: Option<Vec<NetworkEntry>>,
    /// The network provider. Do not change it, although the API server allows this.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = "OVNKubernetes"))]
    pub network_type: Option<NetworkType>,
    /// The address of the API server on the nodes.
    #[serde(rename = "apiServer", skip_serializing_if = "Option::is_none")]
    pub api_server: Option<ApiServerNetworking>,
    /// The component that assigns pod networks to nodes. Immutable.
    #[serde(rename = "allocateNodeCIDRs", skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-kubernetes-validations" = immutable("allocateNodeCIDRs")))]
    pub allocate_node_cidrs: Option<AllocateNodeCidrs>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// A network of machines or services.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct NetworkEntry {
    /// The addresses, as in `10.0.0.0/16`.
    #[schemars(
        length(max = 43),
        extend("x-kubernetes-validations" = cel(&[("isCIDR(self)", CIDR_MESSAGE)]))
    )]
    pub cidr: String,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// A network of pods.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ClusterNetworkEntry {
    /// The addresses, as in `10.132.0.0/14`.
    #[schemars(
        length(max = 43),
        extend("x-kubernetes-validations" = cel(&[("isCIDR(self)", CIDR_MESSAGE)]))
    )]
    pub cidr: String,
    /// The prefix length of the network of one node.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host_prefix: Option<i32>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The address of the API server on the nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ApiServerNetworking {
    /// The address on each node, by default `172.20.0.1` or `fd00::1`. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 255),
        extend("x-kubernetes-validations" = immutable("advertiseAddress"))
    )]
    pub advertise_address: Option<String>,
    /// The port on each node, by default 6443. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-kubernetes-validations" = immutable("port")))]
    pub port: Option<i32>,
    /// The networks that can connect to the API server, by default all.
    #[serde(rename = "allowedCIDRBlocks", skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 500),
        extend("x-kubernetes-list-type" = "set"),
        transform = each_is_a_network
    )]
    pub allowed_cidr_blocks: Option<Vec<String>>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The domain names of a hosted cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct DnsSpec {
    /// The parent domain of the cluster's domain. Immutable unless empty.
    #[schemars(
        length(max = 253),
        extend("x-kubernetes-validations" = cel(&[
            (DOMAIN_OR_EMPTY, "baseDomain must be a domain name, or empty"),
            (ONCE, "baseDomain is immutable"),
        ]))
    )]
    pub base_domain: String,
    /// The prefix of the cluster's domain, by default the name of the `HostedCluster`. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 253),
        extend("x-kubernetes-validations" = cel(&[
            (DOMAIN_OR_EMPTY, "baseDomainPrefix must be a domain name, or empty"),
            ("self == oldSelf", "baseDomainPrefix is immutable"),
        ]))
    )]
    pub base_domain_prefix: Option<String>,
    /// The ID of the public DNS zone. Immutable.
    #[serde(rename = "publicZoneID", skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 258),
        extend("x-kubernetes-validations" = cel(&[(ONCE, "publicZoneID is immutable")]))
    )]
    pub public_zone_id: Option<String>,
    /// The ID of the private DNS zone. Immutable.
    #[serde(rename = "privateZoneID", skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 265),
        extend("x-kubernetes-validations" = cel(&[(ONCE, "privateZoneID is immutable")]))
    )]
    pub private_zone_id: Option<String>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The default network of the pods.
const CLUSTER_NETWORK: &str = "10.132.0.0/14";
/// The default network of the services.
const SERVICE_NETWORK: &str = "172.31.0.0/16";
/// The rule for a value that is immutable unless it is empty.
pub(super) const ONCE: &str = "oldSelf == '' || self == oldSelf";
/// The rule for a domain name, or an empty string.
pub(super) const DOMAIN_OR_EMPTY: &str = r"self == '' || self.matches('^[a-zA-Z0-9-]+$') || self.matches('^([a-zA-Z0-9-]+\\.)+[a-zA-Z]{2,}$')";
const CIDR_MESSAGE: &str = "must be a CIDR, such as 192.168.1.0/24 or 2001:db8::/64";

fn each_is_a_network(schema: &mut Schema) {
    if let Some(Value::Object(items)) = schema.get_mut("items") {
        items.insert("maxLength".to_owned(), 43.into());
        items.insert("x-kubernetes-validations".to_owned(), cel(&[("isCIDR(self)", CIDR_MESSAGE)]));
    }
}

/// Returns the default of `spec.networking`.
pub(super) fn default_networking() -> Value {
    json!({
        "networkType": "OVNKubernetes",
        "clusterNetwork": [{ "cidr": CLUSTER_NETWORK }],
        "serviceNetwork": [{ "cidr": SERVICE_NETWORK }],
    })
}
