//! Types and reasons of conditions, as `HyperShift` writes them.

/// Types of conditions of a `HostedCluster`.
pub mod hosted_cluster_conditions {
    /// The control plane is healthy.
    pub const AVAILABLE: &str = "Available";
    /// The cluster is being installed or upgraded. `False` with the reason `Blocked` means that an upgrade was refused.
    pub const PROGRESSING: &str = "Progressing";
    /// A Deployment of the control plane lacks replicas. `StatefulSet`s such as etcd do not count.
    pub const DEGRADED: &str = "Degraded";
    /// The operator is replacing a member of etcd.
    pub const ETCD_RECOVERY_ACTIVE: &str = "EtcdRecoveryActive";
    /// The configuration is valid.
    pub const VALID_CONFIGURATION: &str = "ValidConfiguration";
    /// The operator is set up for this kind of cluster.
    pub const SUPPORTED_HOSTED_CLUSTER: &str = "SupportedHostedCluster";
    /// The release image is valid and supported.
    pub const VALID_RELEASE_IMAGE: &str = "ValidReleaseImage";
    /// The cluster is not paused.
    pub const RECONCILIATION_ACTIVE: &str = "ReconciliationActive";
    /// The operator applied the whole spec in its last round.
    pub const RECONCILIATION_SUCCEEDED: &str = "ReconciliationSucceeded";
    /// Etcd has quorum.
    pub const ETCD_AVAILABLE: &str = "EtcdAvailable";
    /// The API server responds.
    pub const KUBE_API_SERVER_AVAILABLE: &str = "KubeAPIServerAvailable";
    /// Load balancers and other infrastructure are ready.
    pub const INFRASTRUCTURE_READY: &str = "InfrastructureReady";
    /// New nodes can get their configuration. On a `NodePool`, the condition exists only while they cannot.
    pub const IGNITION_ENDPOINT_AVAILABLE: &str = "IgnitionEndpointAvailable";
    /// `Failing` of the `ClusterVersion`, inverted.
    pub const CLUSTER_VERSION_SUCCEEDING: &str = "ClusterVersionSucceeding";
    /// `Progressing` of the `ClusterVersion`.
    pub const CLUSTER_VERSION_PROGRESSING: &str = "ClusterVersionProgressing";
    /// `ReleaseAccepted` of the `ClusterVersion`: the payload is loaded, but not yet rolled out.
    pub const CLUSTER_VERSION_RELEASE_ACCEPTED: &str = "ClusterVersionReleaseAccepted";
    /// `Upgradeable` of the `ClusterVersion`. `False` blocks new minor versions.
    pub const CLUSTER_VERSION_UPGRADEABLE: &str = "ClusterVersionUpgradeable";
}

/// Types of conditions of a `NodePool`, besides those that a `HostedCluster` has too.
pub mod node_pool_conditions {
    /// `spec.management` is valid.
    pub const UPDATE_MANAGEMENT_ENABLED: &str = "UpdateManagementEnabled";
    /// The pool scales automatically.
    pub const AUTOSCALING_ENABLED: &str = "AutoscalingEnabled";
    /// The platform supports the architecture.
    pub const VALID_ARCH_PLATFORM: &str = "ValidArchPlatform";
    /// The version fits the control plane. `HyperShift` reports a mismatch and continues.
    pub const SUPPORTED_VERSION_SKEW: &str = "SupportedVersionSkew";
    /// `spec.config` is valid.
    pub const VALID_MACHINE_CONFIG: &str = "ValidMachineConfig";
    /// A new configuration is being rolled out.
    pub const UPDATING_CONFIG: &str = "UpdatingConfig";
    /// A new version is being rolled out.
    pub const UPDATING_VERSION: &str = "UpdatingVersion";
    /// A new machine template is being rolled out.
    pub const UPDATING_PLATFORM_MACHINE_TEMPLATE: &str = "UpdatingPlatformMachineTemplate";
    /// The configuration for new nodes was generated.
    pub const VALID_GENERATED_PAYLOAD: &str = "ValidGeneratedPayload";
    /// A machine has fetched its configuration.
    pub const REACHED_IGNITION_ENDPOINT: &str = "ReachedIgnitionEndpoint";
    /// All machines are ready. `False` for a pool without replicas.
    pub const ALL_MACHINES_READY: &str = "AllMachinesReady";
    /// All nodes are healthy. `False` for a pool without replicas.
    pub const ALL_NODES_HEALTHY: &str = "AllNodesHealthy";
    /// The controller of `hcp-nodepool` still has to change nodes.
    pub const ROLLOUT_PROGRESSING: &str = "RolloutProgressing";
    /// The platform settings are valid.
    pub const VALID_PLATFORM_CONFIG: &str = "ValidPlatformConfig";
}

/// Reasons of conditions.
pub mod reasons {
    /// Everything is as expected.
    pub const AS_EXPECTED: &str = "AsExpected";
    /// The operator refuses to continue because of another condition.
    pub const BLOCKED: &str = "Blocked";
    /// The object is paused.
    pub const RECONCILIATION_PAUSED: &str = "ReconciliationPaused";
    /// `pausedUntil` is not valid, so the object is not paused.
    pub const INVALID_PAUSED_UNTIL_VALUE: &str = "InvalidPausedUntilValue";
    /// The object does not exist. A `NodePool` without machines reports this too.
    pub const NOT_FOUND: &str = "NotFound";
    /// The pull secret does not exist.
    pub const SECRET_NOT_FOUND: &str = "SecretNotFound";
    /// A setting of the `NodePool` is not valid.
    pub const VALIDATION_FAILED: &str = "ValidationFailed";
    /// An in-place upgrade of the `NodePool` failed.
    pub const INPLACE_UPGRADE_FAILED: &str = "InplaceUpgradeFailed";
}
