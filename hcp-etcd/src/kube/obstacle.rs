//! [`RepairObstacle`]: the reasons why the members of a `StatefulSet` are not repaired.

use std::fmt;

use serde::Serialize;

/// A property of a `StatefulSet` with which a repair could fail halfway, or do harm.
///
/// A repair removes a member, adds it again, and deletes its pod and its claim. The new pod must
/// then join the running cluster with an empty volume. `Display` ends with the remedy.
#[non_exhaustive]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "rule")]
pub enum RepairObstacle {
    /// `--initial-cluster-state` is not `existing`.
    StartsNewCluster,
    /// The container runs a script, or the entry point of its image.
    Script,
    /// A setting hides others, or gives a new member other peers or an old log.
    Setting {
        /// The flag of etcd, or the field of the container.
        name: String,
    },
    /// `--data-dir` is not on a volume of `volumeClaimTemplates`.
    NoClaim,
    /// The template of the claim names a volume or a data source.
    FilledClaim,
    /// An init container mounts the volume with the data.
    InitContainer {
        /// The container.
        name: String,
    },
    /// A controller owns the `StatefulSet`.
    Operator {
        /// The kind of the owner.
        kind: String,
    },
    /// `podManagementPolicy` is not `Parallel`.
    OrderedPods,
    /// A rolling update has a partition.
    Partition,
    /// The Service of the pods is missing, or lacks `publishNotReadyAddresses`.
    HiddenUntilReady,
    /// `--initial-cluster` does not name exactly the pods.
    OtherMembers,
}

impl fmt::Display for RepairObstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::StartsNewCluster => f.write_str(
                "a pod without data would begin a new cluster; set --initial-cluster-state=existing, \
                 which members with data ignore",
            ),
            Self::Script => f.write_str(
                "a script or the image decides what a pod without data does; let `command` start \
                 only etcd, or follow the manual of the chart",
            ),
            Self::Setting { name } => write!(
                f,
                "with {name}, a new pod may get an old log, or other peers than the member list \
                 has; remove it"
            ),
            Self::NoClaim => f.write_str(
                "the data cannot be set aside; put --data-dir on a volume of volumeClaimTemplates",
            ),
            Self::FilledClaim => f.write_str(
                "a new claim would not be empty; remove dataSource and volumeName from its template",
            ),
            Self::InitContainer { name } => write!(
                f,
                "the init container {name} may write data into a new volume; do not mount the claim there"
            ),
            Self::Operator { kind } => write!(
                f,
                "the operator of {kind} owns it, and two repairs would undo each other; use that \
                 operator, or name the hosted cluster"
            ),
            Self::OrderedPods => f.write_str(
                "a deleted pod would not return while another one is down; use podManagementPolicy Parallel",
            ),
            Self::Partition => f.write_str(
                "a new pod may get an older template; finish the rolling update, with partition 0",
            ),
            Self::HiddenUntilReady => f.write_str(
                "the other members would not find a new pod; give the Service of serviceName \
                 publishNotReadyAddresses",
            ),
            Self::OtherMembers => f.write_str(
                "--initial-cluster does not name exactly its pods; correct it, or the replicas",
            ),
        }
    }
}
