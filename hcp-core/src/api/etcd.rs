//! The etcd of a control plane: `spec.etcd`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::reference::LocalObjectReference;
use super::schema::{cel, immutable};
use super::values::Quantity;
use crate::Other;

string_enum! {
    /// The operator of an etcd.
    pub enum EtcdManagementType {
        /// HyperShift.
        Managed = "Managed",
        /// Another operator.
        Unmanaged = "Unmanaged",
    }
}

string_enum! {
    /// The storage of an etcd.
    pub enum EtcdStorageType {
        /// A persistent volume for each member.
        PersistentVolume = "PersistentVolume",
    }
}

/// The etcd of a control plane.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("x-kubernetes-validations" = cel(&[
    ("has(self.managed) == (self.managementType == 'Managed')",
     "managed is required when managementType is Managed, and forbidden otherwise"),
    ("has(self.unmanaged) == (self.managementType == 'Unmanaged')",
     "unmanaged is required when managementType is Unmanaged, and forbidden otherwise"),
])))]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct EtcdSpec {
    /// The operator. Immutable.
    #[schemars(extend("x-kubernetes-validations" = immutable("managementType")))]
    pub management_type: EtcdManagementType,
    /// The settings for an etcd that HyperShift runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub managed: Option<ManagedEtcdSpec>,
    /// The address of an etcd that another operator runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unmanaged: Option<UnmanagedEtcdSpec>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// An etcd that HyperShift runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ManagedEtcdSpec {
    /// The storage.
    #[schemars(extend("x-kubernetes-validations" = cel(&[(
        "has(self.restoreSnapshotURL) == has(oldSelf.restoreSnapshotURL)",
        "restoreSnapshotURL cannot be added or removed after the cluster is created",
    )])))]
    pub storage: ManagedEtcdStorageSpec,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The storage of an etcd that HyperShift runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct ManagedEtcdStorageSpec {
    /// The kind of storage.
    #[serde(rename = "type")]
    pub kind: EtcdStorageType,
    /// The volume of each member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub persistent_volume: Option<PersistentVolumeEtcdStorageSpec>,
    /// A presigned URL of a snapshot for a new cluster. Immutable.
    #[serde(rename = "restoreSnapshotURL", skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 1),
        inner(length(max = 1024)),
        extend("x-kubernetes-list-type" = "set", "x-kubernetes-validations" = cel(&[
            ("self == oldSelf", "restoreSnapshotURL is immutable"),
            ("self.all(url, url.matches('^(https|s3)://'))",
             "a snapshot's URL must begin with https:// or s3://"),
        ]))
    )]
    pub restore_snapshot_url: Option<Vec<String>>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The volume of an etcd member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct PersistentVolumeEtcdStorageSpec {
    /// The storage class. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 255),
        extend("x-kubernetes-validations" = immutable("storageClassName"))
    )]
    pub storage_class_name: Option<String>,
    /// The size, by default 8Gi. Immutable.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend(
        "default" = "8Gi",
        "x-kubernetes-validations" = immutable("the size of an etcd volume")
    ))]
    pub size: Option<Quantity>,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// An etcd that another operator runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct UnmanagedEtcdSpec {
    /// The URL of the client endpoint.
    #[schemars(length(max = 255), pattern(r"^https://"))]
    pub endpoint: String,
    /// The certificates.
    pub tls: EtcdTlsConfig,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}

/// The certificates for an etcd that another operator runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct EtcdTlsConfig {
    /// The Secret with the keys `etcd-client-ca.crt`, `etcd-client.crt` and `etcd-client.key`.
    pub client_secret: LocalObjectReference,
    /// The fields that this crate does not model.
    #[serde(flatten)]
    pub other: Other,
}
