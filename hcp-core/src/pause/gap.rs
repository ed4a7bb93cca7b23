//! The missing parts of a proof, and the limits of a pause.

use jiff::{SignedDuration, Timestamp};

crate::rules! {
    /// A missing part of the proof of a pause.
    pub enum PauseGap {
        /// The object does not exist.
        Missing = "pause-object-missing",
            "the object does not exist", "wait until the operator creates it";
        /// The object was deleted, and another one has its name.
        Replaced {
            /// The expected UID.
            expected: String,
            /// The present UID.
            found: String,
        } = "pause-object-replaced",
            "the UID is {found}, not {expected}: another object has this name",
            "stop, and find out who replaced the object";
        /// The object is being deleted.
        Deleting = "pause-object-deleting",
            "the object is being deleted, which a pause does not prevent",
            "do not rely on the pause; find out who is deleting the object";
        /// The object was read before it was written.
        Stale {
            /// The generation that was read.
            generation: i64,
            /// The generation that was written.
            at_least: i64,
        } = "pause-stale-read",
            "generation {generation} was read after generation {at_least} was written, so the API server's answer is stale",
            "check the pause again, to get a current answer";
        /// `pausedUntil` does not pause the object.
        NotPaused {
            /// The value, in quotes, or `unset`.
            found: String,
        } = "pause-not-set", "pausedUntil is {found}", "pause the object";
        /// `HyperShift` does not understand `pausedUntil`, and does not pause.
        Meaningless {
            /// The value.
            found: String,
        } = "pause-meaningless",
            "HyperShift does not understand pausedUntil {found:?}, and does not pause",
            "set pausedUntil to \"true\", or to a future RFC 3339 time with a time zone";
        /// The pause is too short.
        EndsTooSoon {
            /// The end of the pause.
            end: Timestamp,
            /// The remaining time.
            left: SignedDuration,
            /// The required time.
            needed: SignedDuration,
        } = "pause-ends-too-soon",
            "the pause ends at {end}, in {left:#}, but it must last for another {needed:#}",
            "pause for longer";
        /// The operator has not copied `pausedUntil` to the control plane yet.
        NotCopied {
            /// The value of the hosted cluster, in quotes, or `unset`.
            expected: String,
            /// The value of the control plane, in quotes, or `unset`.
            found: String,
        } = "pause-not-copied",
            "pausedUntil is {found} in this object, but {expected} in the HostedCluster",
            "wait; if nothing changes, check that the HyperShift operator runs";
        /// The controller has not reported the condition `ReconciliationActive`.
        NotReported = "pause-not-reported",
            "the condition ReconciliationActive is missing",
            "wait; if nothing changes, check that the HyperShift operator runs";
        /// The controller has not seen the present generation of the object.
        NotObserved {
            /// The observed generation, or `unknown`.
            observed: String,
            /// The present generation.
            generation: i64,
            /// An instruction for the user.
            remedy: String,
        } = "pause-not-observed",
            "the operator has not confirmed the latest spec: the condition ReconciliationActive \
             is for generation {observed}, but the object has generation {generation}",
            "{remedy}";
        /// The controller reports that it continues.
        StillActive {
            /// The status and the reason.
            says: String,
        } = "pause-still-active",
            "the operator does not report the object as paused: ReconciliationActive is {says}",
            "wait; if nothing changes, read the log of the HyperShift operator, or of \
             control-plane-operator for a HostedControlPlane";
        /// The `Cluster` of Cluster API is not paused, so machines are still created and deleted.
        ClusterActive = "pause-cluster-active",
            "the Cluster of Cluster API is not paused, so machines can still be created and deleted",
            "wait until the HyperShift operator pauses it; an operator before 4.18 never does, and \
             this check passes then, with a warning, only if it can read the operator's version: \
             make sure that the ConfigMap hypershift/supported-versions exists and that you may \
             read it";
        /// Cluster API still manages the machines of a node pool.
        MachinesActive {
            /// The node pool.
            node_pool: String,
            /// An instruction for the user.
            remedy: String,
        } = "pause-machines-active",
            "the machines of node pool {node_pool} are not paused", "{remedy}";
    }
}

crate::rules! {
    /// A limit of a pause.
    pub enum PauseWarning {
        /// The operator does not pause the `Cluster` of Cluster API.
        ClusterNotPaused = "pause-without-cluster",
            "this version of the operator does not pause the Cluster: machine sets still replace machines",
            "set spec.paused of the Cluster if no machine may be replaced, and remove it afterwards";
        /// Machine health checks are not paused.
        AutoRepair = "pause-auto-repair",
            "the pause of a node pool does not stop its machine health checks, which delete machines",
            "if no machine may be deleted, annotate the MachineHealthCheck with cluster.x-k8s.io/paused, and remove the annotation afterwards";
        /// Autoscalers are not paused.
        AutoScaling = "pause-auto-scaling",
            "the pause does not stop the autoscaler or Karpenter, which can drain and remove nodes",
            "if no node may be removed, switch off automatic scaling before the pause";
        /// Somebody else has paused the object, too.
        Shared = "pause-shared",
            "somebody else has paused the object too, and can end the pause at any time",
            "ask the owner of the other pause to wait for you, and verify the pause again before each dangerous step";
        /// The operator would not pass the end of the pause on.
        Blocked {
            /// The condition at which the operator stops.
            condition: String,
        } = "pause-blocked",
            "it is the later unpause that is blocked: the operator will not unpause the control \
             plane while {condition}",
            "fix the problem that this condition reports before you unpause";
        /// The repair of etcd by `HyperShift` is not paused.
        EtcdRecovery = "pause-etcd-recovery",
            "the pause does not stop HyperShift's etcd recovery job, which deletes pods and \
             volumes",
            "wait until EtcdRecoveryActive is False";
        /// A rollout in place is not paused.
        InPlace = "pause-in-place",
            "the pause does not stop an in-place rollout that has begun, so nodes can still be \
             drained and restarted",
            "unpause the node pool, wait until its rollout is finished, and pause it again";
        /// The pause ends by itself.
        Ends {
            /// The end of the pause.
            end: Timestamp,
        } = "pause-ends", "the pause ends at {end}", "finish earlier, or pause for longer";
        /// The provider for Agent or `KubeVirt` ignores the pause.
        ProviderRuns = "pause-provider-runs",
            "the machine provider ignores the pause, and may bind hosts or create virtual machines",
            "scale Deployment capi-provider to zero, which needs permission to get and patch the Deployment and to list pods; the operator starts it again after the pause";
    }
}
