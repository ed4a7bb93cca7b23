//! The API types of hosted control planes: `hypershift.openshift.io/v1beta1`.
//!
//! The fields that this crate uses have types. The field `other` keeps all other fields, so an object that is read and written again is unchanged.
//! A `null` means that a field is absent, as in Kubernetes. [`Nullable`] fields are the exception: there the API distinguishes both.
//!
//! Do not write whole objects back to a cluster, because another controller may have changed them. Use a [`FieldPatch`](patch::FieldPatch).
//!
//! ```
//! use hcp_core::api::NodePoolSpec;
//!
//! let json = serde_json::json!({
//!     "clusterName": "prod",
//!     "release": { "image": "quay.io/openshift-release-dev/ocp-release:4.17.3-x86_64" },
//!     "platform": { "type": "None" },
//!     "management": { "upgradeType": "Replace" },
//!     "fieldOfALaterVersion": true,
//! });
//! let spec: NodePoolSpec = serde_json::from_value(json.clone())?;
//! assert_eq!(spec.cluster_name, "prod");
//! assert_eq!(serde_json::to_value(&spec)?, json);
//! # Ok::<(), serde_json::Error>(())
//! ```

pub mod annotations;
mod capabilities;
mod configuration;
mod crds;
mod encryption;
mod etcd;
mod hosted_cluster;
mod hosted_cluster_status;
mod hosted_control_plane;
mod networking;
mod node_pool;
mod node_pool_management;
mod node_pool_status;
pub mod patch;
mod platform;
pub mod read;
#[cfg(feature = "yaml")]
mod read_input;
mod read_rule;
mod read_value;
mod reference;
mod release;
mod schema;
mod services;
mod strict;
mod v1alpha1;
mod values;

pub use capabilities::{Capabilities, OptionalCapability};
pub use configuration::{AuthenticationSpec, ClusterConfiguration};
pub use crds::crds;
#[cfg(feature = "yaml")]
pub use crds::{CrdError, crd_to_yaml};
pub use encryption::{
    AescbcSpec, KmsProvider, KmsSpec, SecretEncryptionSpec, SecretEncryptionType,
};
pub use etcd::{
    EtcdManagementType, EtcdSpec, EtcdStorageType, EtcdTlsConfig, ManagedEtcdSpec,
    ManagedEtcdStorageSpec, PersistentVolumeEtcdStorageSpec, UnmanagedEtcdSpec,
};
pub use hosted_cluster::{
    AvailabilityPolicy, HostedCluster, HostedClusterSpec, ImageContentSource, OlmCatalogPlacement,
};
pub use hosted_cluster_status::{ApiEndpoint, HostedClusterStatus, PayloadArch};
pub use hosted_control_plane::{
    HostedControlPlane, HostedControlPlaneSpec, HostedControlPlaneStatus,
};
pub use networking::{
    AllocateNodeCidrs, ApiServerNetworking, ClusterNetworkEntry, ClusterNetworking, DnsSpec,
    NetworkEntry,
};
pub use node_pool::{NodePool, NodePoolSpec, Taint, TaintEffect};
pub use node_pool_management::{
    InPlaceUpgrade, NodePoolAutoScaling, NodePoolManagement, ReplaceUpgrade, RollingUpdate,
    UpgradeStrategy, UpgradeType,
};
pub use node_pool_status::{NodePoolNodesInfo, NodePoolStatus, NodeVersion};
pub use platform::{AgentPlatformSpec, AwsNodePoolPlatform, NodePoolPlatform, PlatformSpec};
pub use reference::{KubeconfigSecretRef, LocalObjectReference, Toleration};
pub use release::{
    ClusterVersionStatus, ControlPlaneVersionStatus, Release, ReportedRelease, UpdateHistory,
    UpdateState,
};
pub use services::{
    HostnamePublishingStrategy, NodePortPublishingStrategy, PublishingStrategyType,
    ServicePublishingStrategy, ServicePublishingStrategyMapping, ServiceType,
};
pub use values::{IntOrString, Nullable, Opaque, Quantity, QuantityError};
