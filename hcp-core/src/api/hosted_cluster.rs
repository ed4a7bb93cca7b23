//! `HostedCluster`: a cluster whose control plane runs as pods.

use std::collections::BTreeMap;

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::capabilities::Capabilities;
use super::configuration::ClusterConfiguration;
use super::encryption::SecretEncryptionSpec;
use super::etcd::EtcdSpec;
use super::hosted_cluster_status::HostedClusterStatus;
use super::networking::{ClusterNetworking, DOMAIN_OR_EMPTY, DnsSpec, ONCE, default_networking};
use super::platform::PlatformSpec;
use super::reference::{LocalObjectReference, Toleration};
use super::release::Release;
use super::schema::{cel, immutable, structural};
use super::services::ServicePublishingStrategyMapping;
use crate::conditions::Condition;
use crate::{NameError, Other};

string_enum! {
    /// The number of replicas.
    pub enum AvailabilityPolicy {
        /// Three replicas.
        HighlyAvailable = "HighlyAvailable",
        /// One replica.
        SingleReplica = "SingleReplica",
    }
}

string_enum! {
    /// The cluster that runs the catalogs of the Operator Lifecycle Manager.
    pub enum OlmCatalogPlacement {
        /// The management cluster.
        Management = "management",
        /// The hosted cluster.
        Guest = "guest",
    }
}

/// The specification of a hosted cluster.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[kube(
    crates(kube_core = "::kube_core"),
    group = "hypershift.openshift.io",
    version = "v1beta1",
    kind = "HostedCluster",
    plural = "hostedclusters",
    shortname = "hc",
    shortname = "hcs",
    namespaced,
    status = "HostedClusterStatus",
    derive = "PartialEq",
    attr = "non_exhaustive",
    doc = "A cluster whose control plane runs as pods in a management cluster.",
    printcolumn = r#"{"name": "Version", "type": "string", "jsonPath": ".status.version.history[?(@.state==\"Completed\")].version", "description": "The version of the cluster"}"#,
    printcolumn = r#"{"name": "CP Version", "type": "string", "jsonPath": ".status.controlPlaneVersion.history[?(@.state==\"Completed\")].version", "description": "The version of the control plane"}"#,
    printcolumn = r#"{"name": "KubeConfig", "type": "string", "jsonPath": ".status.kubeconfig.name", "description": "The Secret with the kubeconfig"}"#,
    printcolumn = r#"{"name": "Progress", "type": "string", "jsonPath": ".status.version.history[?(@.state!=\"\")].state", "description": "The progress of the rollout"}"#,
    printcolumn = r#"{"name": "Available", "type": "string", "jsonPath": ".status.conditions[?(@.type==\"Available\")].status", "description": "The availability of the control plane"}"#,
    printcolumn = r#"{"name": "Progressing", "type": "string", "jsonPath": ".status.conditions[?(@.type==\"Progressing\")].status", "description": "The state of the rollout"}"#,
    printcolumn = r#"{"name": "Message", "type": "string", "jsonPath": ".status.conditions[?(@.type==\"Available\")].message", "description": "The reason for the availability"}"#,
    printcolumn = r#"{"name": "CP Progress", "type": "string", "jsonPath": ".status.controlPlaneVersion.history[0].state", "description": "The progress of the control plane", "priority": 1}"#,
    printcolumn = r#"{"name": "DP Progress", "type": "string", "jsonPath": ".status.version.history[0].state", "description": "The progress of the data plane", "priority": 1}"#
)]
#[schemars(
    transform = structural,
    extend("x-kubernetes-validations" = cel(&[
        ("size(self.services) >= (self.platform.type == 'IBMCloud' ? 3 : 4)",
         "services must have at least 4 entries, or at least 3 on IBMCloud"),
        ("self.platform.type == 'IBMCloud' || self.services == oldSelf.services",
         "services is immutable"),
        ("self.platform.type != 'Azure' || ['Konnectivity', 'Ignition'].all(name, self.services.exists(s, \
          s.service == name && s.servicePublishingStrategy.type == 'Route'))",
         "Azure publishes Konnectivity and Ignition only by Route, so services must list both \
          with servicePublishingStrategy.type Route"),
        ("self.platform.type != 'Azure' || self.services.exists(s, s.service == 'OAuthServer' && \
          s.servicePublishingStrategy.type in ['Route', 'LoadBalancer'])",
         "on Azure, services must list OAuthServer with servicePublishingStrategy.type Route or \
          LoadBalancer"),
        ("has(self.issuerURL) || !has(self.serviceAccountSigningKey)",
         "serviceAccountSigningKey needs issuerURL"),
        ("!has(oldSelf.clusterID) || has(self.clusterID)", "clusterID cannot be removed"),
        ("!has(oldSelf.infraID) || has(self.infraID)", "infraID cannot be removed"),
        ("!has(oldSelf.secretEncryption) || has(self.secretEncryption)",
         "secretEncryption cannot be removed"),
    ]))
)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct HostedClusterSpec {
    /// The release of the hosted cluster.
    pub release: Release,
    /// Another release for the components in the management cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub control_plane_release: Option<Release>,
    /// The UUID of the cluster. HyperShift creates one by default. Immutable.
    #[serde(rename = "clusterID", skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 36, max = 36),
        extend("x-kubernetes-validations" = cel(&[
            ("self.matches('[a-fA-F0-9]{8}(-[a-fA-F0-9]{4}){3}-[a-fA-F0-9]{12}')",
             "clusterID must be a UUID"),
            (ONCE, "clusterID is immutable"),
        ]))
    )]
    pub cluster_id: Option<String>,
    /// The identifier of the cluster in its infrastructure. HyperShift creates one by default. Immutable.
    #[serde(rename = "infraID", skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 253),
        extend("x-kubernetes-validations" = cel(&[
            ("self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",
             "infraID must consist of a-z, 0-9 and '-', and must not begin or end with '-'"),
            (ONCE, "infraID is immutable"),
        ]))
    )]
    pub infra_id: Option<String>,
    /// The URL of the update service.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-kubernetes-validations" = cel(&[(
        "isURL(self)",
        "updateService must be an absolute URL",
    )])))]
    pub update_service: Option<String>,
    /// The update channel, for example `stable-4.15`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 100))]
    pub channel: Option<String>,
    /// The platform of the machines.
    pub platform: PlatformSpec,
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
    /// The number of replicas of the control plane. The default is `HighlyAvailable`, before 4.16 `SingleReplica`. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend(
        "default" = "HighlyAvailable",
        "x-kubernetes-validations" = immutable("controllerAvailabilityPolicy")
    ))]
    pub controller_availability_policy: Option<AvailabilityPolicy>,
    /// The number of replicas of infrastructure pods on the nodes. The default is `SingleReplica`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = "SingleReplica"))]
    pub infrastructure_availability_policy: Option<AvailabilityPolicy>,
    /// The domain names of the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dns: Option<DnsSpec>,
    /// The networks of the cluster.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(required, extend("default" = default_networking()))]
    pub networking: Option<ClusterNetworking>,
    /// The etcd of the control plane.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(required, extend("default" = {
        "managementType": "Managed",
        "managed": { "storage": { "type": "PersistentVolume", "persistentVolume": { "size": "8Gi" } } },
    }))]
    pub etcd: Option<EtcdSpec>,
    /// The published endpoints of the control plane. Immutable, except on IBM Cloud.
    #[schemars(length(max = 6))]
    pub services: Vec<ServicePublishingStrategyMapping>,
    /// The Secret with the pull secret (key `.dockerconfigjson`). Another name replaces the nodes of all node pools, other data does not.
    pub pull_secret: LocalObjectReference,
    /// The Secret with the SSH public key for the nodes (key `id_rsa.pub`). Required before 4.16.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ssh_key: Option<LocalObjectReference>,
    /// The issuer of service account tokens. Immutable.
    #[serde(rename = "issuerURL", skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 255),
        extend(
            "default" = "https://kubernetes.default.svc",
            "x-kubernetes-validations" = cel(&[
                ("self == oldSelf", "issuerURL is immutable"),
                ("isURL(self)", "issuerURL must be an absolute URL"),
            ])
        )
    )]
    pub issuer_url: Option<String>,
    /// The Secret with the private key for service account tokens (key `key`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub service_account_signing_key: Option<LocalObjectReference>,
    /// The configuration of OpenShift.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub configuration: Option<ClusterConfiguration>,
    /// The Secret with the kubeconfig of the audit webhook (key `webhook-kubeconfig`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audit_webhook: Option<LocalObjectReference>,
    /// The image mirrors for the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 255))]
    pub image_content_sources: Option<Vec<ImageContentSource>>,
    /// The ConfigMap with additional certificate authorities (key `ca-bundle.crt`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub additional_trust_bundle: Option<LocalObjectReference>,
    /// The encryption of Secrets. It cannot be removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret_encryption: Option<SecretEncryptionSpec>,
    /// `true` if the nodes are in FIPS mode. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-kubernetes-validations" = immutable("fips")))]
    pub fips: Option<bool>,
    /// The end of a pause: `true` or a time. See [`crate::pause`].
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 4, max = 35),
        extend("x-kubernetes-validations" = cel(&[(PAUSED_UNTIL, PAUSED_UNTIL_MESSAGE)]))
    )]
    pub paused_until: Option<String>,
    /// The cluster that runs the catalogs of the Operator Lifecycle Manager. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend(
        "default" = "management",
        "x-kubernetes-validations" = immutable("olmCatalogPlacement")
    ))]
    pub olm_catalog_placement: Option<OlmCatalogPlacement>,
    /// The labels of the management cluster's nodes that can run the control plane.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-kubernetes-validations" = cel(&[(
        "size(self) <= 20",
        "nodeSelector must have at most 20 entries",
    )])))]
    pub node_selector: Option<BTreeMap<String, String>>,
    /// The tolerations of the control plane's pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 25))]
    pub tolerations: Option<Vec<Toleration>>,
    /// The labels of the control plane's pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("maxProperties" = 20))]
    pub labels: Option<BTreeMap<String, String>>,
    /// The optional components. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = {}))]
    pub capabilities: Option<Capabilities>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// Mirrors of one registry or repository.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ImageContentSource {
    /// The registry or repository in image references.
    #[schemars(length(max = 255))]
    pub source: String,
    /// The registries or repositories with the same images.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 255),
        inner(length(max = 255)),
        extend("x-kubernetes-list-type" = "set")
    )]
    pub mirrors: Option<Vec<String>>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The rule of HyperShift's CRD for `pausedUntil`. It also accepts values that do not pause.
pub(super) const PAUSED_UNTIL: &str = r"self in ['true', 'false', 'True', 'False'] || self.matches('^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}')";
pub(super) const PAUSED_UNTIL_MESSAGE: &str =
    "pausedUntil must be an RFC 3339 time, or one of true, True, false and False";

impl HostedCluster {
    /// Returns the conditions of the status.
    #[must_use]
    pub fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or(&[], HostedClusterStatus::conditions)
    }

    /// Returns the namespace of the control plane's pods.
    ///
    /// # Errors
    ///
    /// Returns an error if the name or the namespace is missing or not valid, or if the result is too long.
    pub fn control_plane_namespace(&self) -> Result<String, NameError> {
        let part = |part: &Option<String>| part.clone().unwrap_or_default();
        crate::control_plane_namespace(&part(&self.metadata.namespace), &part(&self.metadata.name))
    }
}

impl HostedClusterSpec {
    /// Returns `true` if `spec.autoNode` lets Karpenter create nodes, which belong to no node pool.
    #[must_use]
    pub fn has_auto_node(&self) -> bool {
        let settings = self.other.get("autoNode").and_then(|settings| settings.as_object());
        settings.is_some_and(|settings| !settings.is_empty())
    }

    /// Returns the release image of the components in the management cluster.
    #[must_use]
    pub fn control_plane_image(&self) -> &str {
        &self.control_plane_release.as_ref().unwrap_or(&self.release).image
    }

    /// Returns `true` if some resources are kept in further etcd clusters.
    #[must_use]
    pub fn has_etcd_shards(&self) -> bool {
        let shards = self.etcd.as_ref().and_then(|it| it.managed.as_ref()?.other.get("shards"));
        shards.is_some_and(|shards| shards.get(0).is_some())
    }
}
