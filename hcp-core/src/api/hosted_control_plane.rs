//! `HostedControlPlane`, which HyperShift creates for each `HostedCluster`.

use std::collections::BTreeMap;

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::capabilities::Capabilities;
use super::configuration::ClusterConfiguration;
use super::encryption::SecretEncryptionSpec;
use super::etcd::EtcdSpec;
use super::hosted_cluster::{AvailabilityPolicy, ImageContentSource, OlmCatalogPlacement};
use super::hosted_cluster_status::ApiEndpoint;
use super::networking::{ClusterNetworking, DOMAIN_OR_EMPTY, DnsSpec};
use super::platform::PlatformSpec;
use super::reference::{KubeconfigSecretRef, LocalObjectReference, Toleration};
use super::release::{ClusterVersionStatus, ControlPlaneVersionStatus};
use super::schema::{cel, immutable, metav1_conditions, structural};
use super::services::ServicePublishingStrategyMapping;
use super::values::Opaque;
use crate::conditions::Condition;
use crate::{Other, Time};

/// The specification of a control plane. HyperShift writes it.
///
/// The platform is `None` if that of the `HostedCluster` is `Agent`.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[kube(
    crates(kube_core = "::kube_core"),
    group = "hypershift.openshift.io",
    version = "v1beta1",
    kind = "HostedControlPlane",
    plural = "hostedcontrolplanes",
    shortname = "hcp",
    shortname = "hcps",
    category = "cluster-api",
    namespaced,
    status = "HostedControlPlaneStatus",
    derive = "PartialEq",
    attr = "non_exhaustive",
    doc = "A control plane that runs as pods in this namespace."
)]
#[schemars(
    transform = structural,
    extend("x-kubernetes-validations" = cel(&[
        ("size(self.services) >= (self.platform.type == 'IBMCloud' ? 3 : 4)",
         "services must have at least 4 entries, or at least 3 on IBMCloud"),
        ("!has(oldSelf.secretEncryption) || has(self.secretEncryption)",
         "secretEncryption cannot be removed"),
    ]))
)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct HostedControlPlaneSpec {
    /// The release image.
    #[schemars(length(max = 255))]
    pub release_image: String,
    /// Another release image for the components in the management cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub control_plane_release_image: Option<String>,
    /// The URL of the update service.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub update_service: Option<String>,
    /// The update channel.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub channel: Option<String>,
    /// The Secret with the pull secret.
    pub pull_secret: LocalObjectReference,
    /// The issuer of service account tokens.
    #[serde(rename = "issuerURL")]
    #[schemars(length(max = 255))]
    pub issuer_url: String,
    /// The networks of the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub networking: Option<ClusterNetworking>,
    /// The Secret with the SSH public key for the nodes.
    pub ssh_key: LocalObjectReference,
    /// The UUID of the cluster.
    #[serde(rename = "clusterID", skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub cluster_id: Option<String>,
    /// The identifier of the cluster in its infrastructure.
    #[serde(rename = "infraID")]
    #[schemars(length(max = 255))]
    pub infra_id: String,
    /// The platform of the machines.
    pub platform: PlatformSpec,
    /// The domain names of the cluster.
    pub dns: DnsSpec,
    /// The Secret with the private key for service account tokens.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service_account_signing_key: Option<LocalObjectReference>,
    /// The number of replicas of the control plane.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend(
        "default" = "HighlyAvailable",
        "x-kubernetes-validations" = immutable("controllerAvailabilityPolicy")
    ))]
    pub controller_availability_policy: Option<AvailabilityPolicy>,
    /// The number of replicas of infrastructure pods on the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = "SingleReplica"))]
    pub infrastructure_availability_policy: Option<AvailabilityPolicy>,
    /// `true` if the nodes are in FIPS mode.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fips: Option<bool>,
    /// The Secret for the kubeconfig of the administrator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kubeconfig: Option<KubeconfigSecretRef>,
    /// An additional domain name for the API server.
    #[serde(rename = "kubeAPIServerDNSName", skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 253),
        extend("x-kubernetes-validations" = cel(&[(
            DOMAIN_OR_EMPTY,
            "kubeAPIServerDNSName must be a domain name, or empty",
        )]))
    )]
    pub kube_api_server_dns_name: Option<String>,
    /// The published endpoints of the control plane.
    #[schemars(length(max = 6))]
    pub services: Vec<ServicePublishingStrategyMapping>,
    /// The Secret with the kubeconfig of the audit webhook.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit_webhook: Option<LocalObjectReference>,
    /// The etcd of the control plane.
    pub etcd: EtcdSpec,
    /// The configuration of OpenShift.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub configuration: Option<ClusterConfiguration>,
    /// The image mirrors for the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub image_content_sources: Option<Vec<ImageContentSource>>,
    /// The ConfigMap with additional certificate authorities.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub additional_trust_bundle: Option<LocalObjectReference>,
    /// The encryption of Secrets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret_encryption: Option<SecretEncryptionSpec>,
    /// The end of a pause. HyperShift copies it from the `HostedCluster`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub paused_until: Option<String>,
    /// The cluster that runs the catalogs of the Operator Lifecycle Manager.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = "management"))]
    pub olm_catalog_placement: Option<OlmCatalogPlacement>,
    /// The labels of the management cluster's nodes that can run the pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node_selector: Option<BTreeMap<String, String>>,
    /// The tolerations of the pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 25))]
    pub tolerations: Option<Vec<Toleration>>,
    /// The labels of the pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("maxProperties" = 20))]
    pub labels: Option<BTreeMap<String, String>>,
    /// The optional components.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = {}))]
    pub capabilities: Option<Capabilities>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The status of a control plane.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(transform = structural)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct HostedControlPlaneStatus {
    /// The conditions that controllers report.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 100), transform = metav1_conditions)]
    pub conditions: Option<Vec<Condition>>,
    /// `true` if the API server accepts requests.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(required, extend("default" = false))]
    pub ready: Option<bool>,
    /// `true` if the control plane has been ready before.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(required, extend("default" = false))]
    pub initialized: Option<bool>,
    /// `true` if Cluster API does not run the control plane.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = true))]
    pub external_managed_control_plane: Option<bool>,
    /// The address of the API server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub control_plane_endpoint: Option<ApiEndpoint>,
    /// The redirect URL for identity providers, with the placeholder `[identity-provider-name]`.
    #[serde(rename = "oauthCallbackURLTemplate", skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub oauth_callback_url_template: Option<String>,
    /// The rollout of the components in the management cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub control_plane_version: Option<ControlPlaneVersionStatus>,
    /// The rollout of the whole cluster, as its `ClusterVersion` reports it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version_status: Option<ClusterVersionStatus>,
    /// The version. See also `versionStatus`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub version: Option<String>,
    /// The release image. See also `versionStatus`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub release_image: Option<String>,
    /// The time when `releaseImage` last changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_release_image_transition_time: Option<Time>,
    /// The Secret with the kubeconfig of the administrator.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kube_config: Option<KubeconfigSecretRef>,
    /// The Secret with a kubeconfig for the additional domain name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub custom_kubeconfig: Option<KubeconfigSecretRef>,
    /// The Secret with the password of `kubeadmin`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kubeadmin_password: Option<LocalObjectReference>,
    /// The status of the platform.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub platform: Option<Opaque>,
    /// The number of nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node_count: Option<i64>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

impl HostedControlPlaneStatus {
    /// The conditions that controllers report.
    #[must_use]
    pub fn conditions(&self) -> &[Condition] {
        self.conditions.as_deref().unwrap_or_default()
    }
}
