//! [`Cause`]: the reasons why a pool or a machine waits, with their remedies.

use std::borrow::Cow;
use std::fmt;

use hcp_core::redact;
use hcp_core::{Printable, Rule};
use serde::{Deserialize, Serialize};

use crate::drain::Step;

/// The reason why a pool or a machine waits. In JSON, the field `cause` has the [`Rule::id`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "cause", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Cause {
    /// HyperShift refuses the spec, or cannot generate the ignition payload.
    Refused {
        /// The condition of the pool.
        message: String,
    },
    /// The pool, its cluster or a machine is paused.
    Paused {
        /// The pause, such as `spec.paused of Cluster prod`.
        by: String,
    },
    /// HyperShift has not begun to roll out the spec.
    NotStarted,
    /// Cluster API has not dealt with the latest change of an object.
    ClusterApiBehind {
        /// The kind and the name.
        object: String,
    },
    /// A `MachineSet` cannot create machines.
    CannotCreate {
        /// The name of the set.
        set: String,
        /// The report of Cluster API.
        message: String,
    },
    /// The strategy is `OnDelete`, and nobody deletes the old machines.
    ManualDeletion,
    /// The pool is annotated for the controller of this crate, which has not reported on the spec.
    NoController,
    /// The controller of this crate rolls out the pool.
    Controller {
        /// Its progress, or the reason why it has stalled.
        message: String,
    },
    /// The platform refuses an instance, and its message names a quota or a limit.
    Quota {
        /// The report of the provider.
        message: String,
    },
    /// The instance of a machine is not ready.
    Instance {
        /// The report of the provider.
        message: String,
    },
    /// The provider has given a machine up.
    InstanceFailed {
        /// The report of the provider.
        message: String,
    },
    /// The instance runs, but no machine has fetched this configuration.
    Ignition,
    /// The instance runs, but has no node.
    NotJoined,
    /// The node is not ready, is under pressure, or is gone.
    NodeUnhealthy {
        /// The report of the kubelet or of Cluster API.
        message: String,
    },
    /// The deletion of a machine waits for the owners of hooks.
    Hook {
        /// The annotations of the machine.
        hooks: Vec<String>,
    },
    /// A `PodDisruptionBudget` forbids the eviction of a pod.
    Budget {
        /// The namespace and the name of the pod.
        pod: String,
        /// The budgets in that namespace. A pod with several can never be evicted.
        budgets: Vec<String>,
    },
    /// An evicted pod has not ended.
    PodTerminating {
        /// The namespace and the name of the pod.
        pod: String,
        /// Its finalizers.
        finalizers: Vec<String>,
    },
    /// A pod is labelled to run to its end.
    PodCompleting {
        /// The namespace and the name of the pod.
        pod: String,
    },
    /// The node is being drained, and no pod was seen that cannot leave.
    Drain {
        /// The report of Cluster API, which may name pods and budgets.
        message: String,
    },
    /// Volumes are still attached to a drained node.
    Volumes {
        /// The volumes in the status of the node, if it was read.
        volumes: Vec<String>,
        /// The report of Cluster API, which may name the claims.
        message: String,
    },
    /// The deletion of a machine waits for the platform or for Cluster API.
    Termination {
        /// Their report.
        message: String,
    },
    /// The node is being updated in place.
    Updating,
    /// An update in place has failed.
    UpdateFailed {
        /// The report of the daemon or of HyperShift.
        message: String,
    },
    /// The pool has not finished, and no object that was read says why.
    Unexplained {
        /// The state of the rollout.
        message: String,
    },
    /// A machine on bare metal has no host, because no free Agent fits.
    NoHost,
    /// A pod has come to the node during its drain, so each evicted copy may come back.
    PodReturns {
        /// The namespace and the name.
        pod: String,
    },
    /// A restore has paused the machine, because the restored data lack its Node.
    HeldByRestore,
    /// A new pool waits for the start of its control plane.
    #[non_exhaustive]
    ControlPlane {
        /// The condition of the pool.
        message: String,
    },
}

impl Rule for Cause {
    fn id(&self) -> &'static str {
        match self {
            Self::Refused { .. } => "refused",
            Self::Paused { .. } => "paused",
            Self::NotStarted => "not-started",
            Self::ClusterApiBehind { .. } => "cluster-api-behind",
            Self::CannotCreate { .. } => "cannot-create",
            Self::ManualDeletion => "manual-deletion",
            Self::NoController => "no-controller",
            Self::Controller { .. } => "controller",
            Self::Quota { .. } => "quota",
            Self::Instance { .. } => "instance",
            Self::InstanceFailed { .. } => "instance-failed",
            Self::Ignition => "ignition",
            Self::NotJoined => "not-joined",
            Self::NodeUnhealthy { .. } => "node-unhealthy",
            Self::Hook { .. } => "hook",
            Self::Budget { .. } => "budget",
            Self::PodTerminating { .. } => "pod-terminating",
            Self::PodCompleting { .. } => "pod-completing",
            Self::Drain { .. } => "drain",
            Self::Volumes { .. } => "volumes",
            Self::Termination { .. } => "termination",
            Self::Updating => "updating",
            Self::UpdateFailed { .. } => "update-failed",
            Self::Unexplained { .. } => "unexplained",
            Self::NoHost => "no-host",
            Self::HeldByRestore => "held-by-restore",
            Self::PodReturns { .. } => "pod-returns",
            Self::ControlPlane { .. } => "control-plane",
        }
    }

    fn remedy(&self) -> Cow<'static, str> {
        Cow::Borrowed(match self {
            Self::Refused { .. } => "correct the NodePool, or the object that the message names",
            Self::Paused { .. } => {
                "find out who needs the pause; if a cluster move, restore or recovery has set it, \
                 let that operation finish, and it ends the pause itself"
            }
            Self::HeldByRestore => {
                "wait until the restore has ended, then restart the kubelet on this machine, and \
                 run `hcpctl remedy release-machines <CLUSTER>` once its Node is ready"
            }
            Self::ControlPlane { .. } => {
                "run `hcpctl status <CLUSTER>`, and repair the control plane; the pool needs no change"
            }
            Self::NotStarted => "check that the HyperShift operator runs, and read its log",
            Self::ClusterApiBehind { .. } => {
                "check the Deployment cluster-api in the control-plane namespace"
            }
            Self::CannotCreate { .. } => "correct the object that the message names",
            Self::ManualDeletion => {
                "delete the old machines one by one, or choose a rolling update"
            }
            Self::NoController => {
                "the pool's annotation hcp-nodepool/strategy or hcp-nodepool/replicas asks for \
                 the hcp-nodepool controller, so run that controller for this cluster; or, if the \
                 pool has no hcp-nodepool/replicas, give it back to HyperShift: remove \
                 hcp-nodepool/strategy, and change a replace strategy of OnDelete to \
                 RollingUpdate"
            }
            Self::Controller { .. } => {
                "follow the advice in the controller's message, or read the log of the \
                 hcp-nodepool controller"
            }
            Self::Quota { .. } => "raise the quota, or roll with maxSurge 0 and maxUnavailable 1",
            Self::Instance { .. } => "read the log of capi-provider in the control-plane namespace",
            Self::InstanceFailed { .. } => {
                "fix the error that the infrastructure provider reports, and delete the machine to \
                 get a new one"
            }
            Self::Ignition => {
                "read the console log of the instance; check DNS, proxy and firewall between the instance and the ignition endpoint"
            }
            Self::NotJoined => {
                "read the console log of the instance; look for pending certificate signing requests in the hosted cluster"
            }
            Self::NodeUnhealthy { .. } => "repair the node, or delete its machine",
            Self::Hook { .. } => {
                "check the controller that owns the hook; if you remove the hook's annotation \
                 from the Machine, the deletion goes on without that controller's work"
            }
            Self::Budget { .. } => {
                "if one PodDisruptionBudget selects the pod, run more ready replicas or correct \
                 that budget; if several do, change them so that only one selects it; if the pool \
                 sets nodeDrainTimeout, the pod is terminated with its node after that time"
            }
            Self::PodTerminating { .. } => {
                "look at the pod's finalizers and grace period; if its node is dead, power the \
                 node off, and then delete the pod with --force"
            }
            Self::PodCompleting { .. } => {
                "wait, or remove the label cluster.x-k8s.io/drain from the pod"
            }
            Self::PodReturns { .. } => {
                "change the pod's template, so that it does not tolerate the taint node.kubernetes.io/unschedulable"
            }
            Self::Drain { .. } => {
                "look at the pods of the node, their budgets, and webhooks that refuse evictions"
            }
            Self::Volumes { .. } => {
                "check the CSI driver and the VolumeAttachments of the node, or set nodeVolumeDetachTimeout"
            }
            Self::Termination { .. } => {
                "read the logs of capi-provider and cluster-api in the control-plane namespace"
            }
            Self::Updating => "read the log of the node's machine-config-daemon pod",
            Self::UpdateFailed { .. } => {
                "read the log of the node's machine-config-daemon pod; repair the node, or delete its machine"
            }
            Self::NoHost => {
                "boot and approve another host, or scale the pool down; a free Agent must be connected and validated, and match the pool's agentLabelSelector"
            }
            Self::Unexplained { .. } => {
                "read the logs of the HyperShift operator, and of cluster-api in the control-plane namespace"
            }
        })
    }
}

impl Cause {
    /// Returns the words in which the platform or the kubelet reports the fault of a machine.
    #[must_use]
    pub fn machine_message(&self) -> Option<&str> {
        match self {
            Self::Quota { message }
            | Self::Instance { message }
            | Self::InstanceFailed { message }
            | Self::NodeUnhealthy { message } => Some(message),
            _ => None,
        }
    }

    /// Removes the secrets from the message of another program.
    pub(super) fn redact(&mut self) {
        let (Self::Refused { message }
        | Self::ControlPlane { message }
        | Self::CannotCreate { message, .. }
        | Self::Controller { message }
        | Self::Quota { message }
        | Self::Instance { message }
        | Self::InstanceFailed { message }
        | Self::NodeUnhealthy { message }
        | Self::Drain { message }
        | Self::Volumes { message, .. }
        | Self::Termination { message }
        | Self::UpdateFailed { message }
        | Self::Unexplained { message }) = self
        else {
            return;
        };
        *message = redact::text(message).into_owned();
    }
}

impl fmt::Display for Cause {
    /// Writes one line, whatever the objects contain.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::Refused { message } => format!(
                "HyperShift has stopped updating this pool: \
                {message}"
            ),
            Self::ControlPlane { message } => format!("the control plane is not ready: {message}"),
            Self::Paused { by } => format!("paused by {by}"),
            Self::NotStarted => "HyperShift has not begun to roll out the spec".to_owned(),
            Self::ClusterApiBehind { object } => format!("Cluster API has not reconciled {object}"),
            Self::CannotCreate { set, message } => {
                format!("MachineSet {set} cannot create a machine: {message}")
            }
            Self::ManualDeletion => {
                "the strategy OnDelete keeps old machines until somebody deletes them".to_owned()
            }
            Self::NoController => "no hcp-nodepool controller has reported a status for the \
                pool's current spec"
                .to_owned(),
            Self::Controller { message } => format!("the controller reports: {message}"),
            Self::Quota { message } => format!("a quota is used up: {message}"),
            Self::Instance { message } => format!("the instance is not ready: {message}"),
            Self::InstanceFailed { message } => format!("the instance has failed: {message}"),
            Self::Ignition => {
                "the instance runs, but has not reached the ignition server".to_owned()
            }
            Self::NotJoined => "the instance runs, but its node has not joined".to_owned(),
            Self::NodeUnhealthy { message } => format!("the node is not healthy: {message}"),
            Self::Hook { hooks } => format!("the deletion waits{}", listed("hooks", hooks)),
            Self::Budget { pod, budgets } => {
                format!("the drain waits for pod {pod}{}", Step::Blocked(budgets.clone()))
            }
            Self::PodTerminating { pod, finalizers } => {
                format!("pod {pod} has not terminated{}", listed("finalizers", finalizers))
            }
            Self::PodCompleting { pod } => format!("the drain waits for pod {pod} to complete"),
            Self::PodReturns { pod } => {
                format!("pod {pod} tolerates the cordon, and has come to the node during its drain")
            }
            Self::Drain { message } => format!("the node is being drained: {message}"),
            Self::Volumes { volumes, message } => {
                format!("volumes are still attached: {message}{}", listed("volumes", volumes))
            }
            Self::Termination { message } => format!("the deletion has not finished: {message}"),
            Self::Updating => "the node is being updated in place".to_owned(),
            Self::UpdateFailed { message } => format!("the update in place has failed: {message}"),
            Self::Unexplained { message } => format!(
                "no cause was found; the state of the \
                rollout is: {message}"
            ),
            Self::HeldByRestore => {
                "a restore keeps the machine paused until its Node is ready".to_owned()
            }
            Self::NoHost => "no host is free for this machine".to_owned(),
        };
        let words: Vec<_> = text.split_whitespace().filter(|word| *word != "*").collect();
        write!(f, "{}", Printable::new(&words.join(" ")))
    }
}

fn listed(label: &str, names: &[String]) -> String {
    if names.is_empty() { String::new() } else { format!(" ({label}: {})", names.join(", ")) }
}
