//! The rules that no other crate has.

use hcp_core::platform::PlatformType;
use hcp_core::version::{Minor, ReleaseVersion};

hcp_core::rules! {
    /// A finding about a whole cluster or pool.
    pub enum CheckRule {
        /// The cluster loses the user `kubeadmin`.
        KubeadminRemoved = "kubeadmin-removed",
            "HyperShift removes the user kubeadmin as soon as oauth is set",
            "keep the admin kubeconfig until a user of a provider has cluster-admin";
        /// The cluster loses its providers, and gets the user `kubeadmin` again.
        KubeadminReturns = "kubeadmin-returns",
            "without oauth, only kubeadmin can log in, with a new password",
            "keep oauth, or read the password from the Secret in status.kubeadminPassword";
        /// A pool names a ConfigMap that does not exist.
        ConfigMapMissing {
            /// Its namespace and name.
            name: String,
        } = "config-map-missing",
            "there is no ConfigMap {name}, so the pool gets no update", "create the ConfigMap, or remove this entry";
        /// A pool has tuning, but its cluster has no Node Tuning Operator.
        NodeTuningDisabled = "node-tuning-disabled",
            "the cluster has disabled the capability NodeTuning, so no node gets this tuning",
            "make these settings with a MachineConfig, and list its ConfigMap in the pool's \
             spec.config";
        /// A pool asks for an older minor version than its nodes run.
        PoolDowngrade {
            /// The version of the nodes.
            running: ReleaseVersion,
            /// The version in the spec.
            wanted: ReleaseVersion,
        } = "pool-downgrade",
            "the nodes ({running}) cannot go back to the older minor version of {wanted}",
            "keep the pool's current release, or create a new pool with the older release";
        /// The image of a pool or of its cluster names no version, so the two were not compared.
        SkewUnchecked = "skew-unchecked",
            "the version skew was not checked, because the image of the pool or of its cluster names no version",
            "put the version into the tag of each image; with a digest, write \
             IMAGE:VERSION@sha256:DIGEST";
        /// The source of the SR-IOV operator is not the name of a `CatalogSource`.
        SriovSource = "sriov-source",
            "this is not the name of a CatalogSource", "write a name such as redhat-operators";
        /// The SR-IOV operator would wait for a node of the control plane.
        SriovNodeSelector = "sriov-node-selector",
            "the operator needs a node selector in a hosted cluster, which has only workers",
            "select the label node-role.kubernetes.io/worker";
        /// The SR-IOV operator waits for its configuration.
        SriovNoConfig = "sriov-no-config",
            "there is no SriovOperatorConfig with the name default, so the operator starts no daemons",
            "create it";
        /// The operator would refuse the release of a cluster or a pool, and stop reconciling it.
        TooOldForOperator {
            /// The version of the operator.
            operator: Minor,
            /// The oldest version that it supports on the platform.
            oldest: Minor,
            /// The platform.
            platform: PlatformType,
            /// The release.
            version: ReleaseVersion,
        } = "too-old-for-operator",
            "operator {operator} supports {oldest} and newer on {platform}, not {version}",
            "finish an upgrade to {oldest} before you upgrade the operator";
        /// The release of a cluster or a pool is newer than the operator.
        TooNewForOperator {
            /// The version of the operator.
            operator: Minor,
            /// The release.
            version: ReleaseVersion,
        } = "too-new-for-operator",
            "operator {operator} does not support the newer release {version}", "choose a newer operator";
        /// The operator would report that a pool is too far from its control plane.
        SkewForOperator {
            /// The version of the operator.
            operator: Minor,
            /// The version of the pool.
            pool: Minor,
            /// The version of the control plane.
            cluster: Minor,
        } = "skew-for-operator",
            "operator {operator} does not support nodes of {pool} with a control plane of {cluster}",
            "upgrade the pool to {cluster}";
        /// The input may lack the pools of a cluster.
        PoolsUnchecked = "pools-unchecked",
            "the input has no NodePool of this cluster, so none is checked", "if the cluster has \
                NodePools, add their manifests to the input";
        /// The hosted cluster does not have the feature set of its `HostedCluster`.
        FeatureSetDiffers {
            /// The set in the `HostedCluster`.
            wanted: String,
            /// The set in `featuregate/cluster`.
            found: String,
        } = "feature-set-differs",
            "the HostedCluster asks for the feature set {wanted}, but the hosted cluster has {found}",
            "wait for the rollout of the control plane; if none is under way, run `hcpctl status <CLUSTER>`";
        /// The hub has no `ManagedCluster` for this cluster.
        NotImported = "not-imported",
            "the hub has no ManagedCluster with the name and the id of this cluster",
            "import the cluster into the multicluster engine; if the hub is another cluster, run \
             the check again with the kubeconfig of that hub";
        /// The `ManagedCluster` has not joined, or is unavailable.
        ImportUnfinished {
            /// The first condition that is not true.
            condition: String,
        } = "import-unfinished",
            "the condition {condition} is not True",
            "read the conditions of the ManagedCluster, and the log of its klusterlet";
    }
}
