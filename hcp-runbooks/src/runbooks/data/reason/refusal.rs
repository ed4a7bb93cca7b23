//! Every cause for which a run must not begin or go on. Programs rely on the ids.

use hcp_core::ShellCommand;
use hcp_core::jiff::Timestamp;

use hcp_etcd::internal::commands::undo_rollout;
use hcp_etcd::internal::quota::raising;
use hcp_etcd::internal::references::MissingReference;

use super::commands::{enlarge_volume, fence, patch_cluster, placing, remedy_command};
use super::remedy::{
    ANEW, BY_HAND, Change, GIVE_UP, PLATFORMS, Remedy, STUCK_RECOVERY, TOUCH_NOTHING,
};
use super::text::reasons;
use crate::GitOps;
use crate::NextAction::{
    self, AbandonUndo, CleanUp, DeliverThroughApiServer, ExpectNodes, GiveHub, GiveStoreCa,
    GiveUpDestination, LeaveSilentNodes, MoveAddressesByHand, NameBackup, NameRecoveredRelease,
    NameSite, RestoreAnew, SkipTrial, SupplyKey, Undo, Unpause, Wait,
};
use crate::runbooks::data::location::Side;
use hcp_etcd::internal::scheduling::Unplaced;

fn wait_if(may_pass: bool) -> Vec<NextAction> {
    Vec::from_iter(may_pass.then_some(Wait))
}

reasons! {
    /// A cause for which a run stops. Only those with the action `Wait` can end by themselves.
    Refusal(cluster, namespace):

    // Arguments
    NotPem = "not-pem" {
        place: "the certificate authority of the store",
        problem: "the certificate authority must be the text of a certificate in PEM, not the name \
            of its file",
        remedy: "read the file, and give its text",
        next: [GiveStoreCa],
    }
    UnknownPool { pool: String, known: String } = "unknown-pool" {
        place: "the expected nodes",
        problem: "{cluster} has no NodePool {pool}",
        remedy: "expect nodes only for {known}",
        next: [ExpectNodes],
    }
    BundleFailed { directory: String, program: String, error: String } = "bundle-failed" {
        place: "{directory}",
        problem: "cannot write a bundle to {directory}: {error}",
        remedy: "check the directory, the recipient and the program {program}, and run again or \
            undo; the cluster is paused",
    }

    // The journal
    ClusterRecreated = "cluster-recreated" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "a run on a deleted HostedCluster of this name is not finished",
        remedy: "delete Lease {namespace}/hcp-runbook to abandon that run",
    }
    AnotherRun = "another-run" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "another run has begun in {namespace}",
        remedy: "plan again to see the other run",
        next: [Wait],
    }
    RunEnded = "run-ended" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "this run in {namespace} has ended since it was planned",
        remedy: "plan again to see the state of the cluster",
    }
    JournalGone = "journal-gone" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "Lease {namespace}/hcp-runbook with the record of this run is gone",
        remedy: "unless another process has ended the run, {BY_HAND}",
    }
    JournalLeft { error: String } = "journal-left" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "the run is complete, so do not run it again",
        remedy: "delete Lease {namespace}/hcp-runbook if it is left ({error})",
    }
    OtherFormat = "other-format" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "Lease {namespace}/hcp-runbook has an unfinished run of another version of this \
            crate",
        remedy: "finish or undo the run with the program that began it, or {BY_HAND}",
    }
    OtherRunbook = "other-runbook" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "Lease {namespace}/hcp-runbook has an unfinished run of another runbook (a move, \
                  a restore or a recovery)",
        remedy: "finish or undo the run with the program that began it, or {BY_HAND}",
    }
    NothingToUndo { runbook: &'static str } = "nothing-to-undo" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "no {runbook} of {cluster} is unfinished",
        remedy: "there is nothing to undo, and a finished run cannot be undone",
    }
    Unchecked { cause: String } = "unchecked" {
        place: "HostedCluster {cluster}",
        problem: "one check could not be made: {cause}",
        remedy: "remove the cause, and plan again",
        next: [Wait],
    }

    // Keys
    BadKey = "bad-key" {
        place: "the key of the run",
        problem: "the key of a run must have 1 to 253 bytes",
        remedy: "give a key that only this run has, such as the UID of its Job",
    }
    AnotherKey { key: String } = "another-key" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "a run with the key {key:?} is not finished",
        remedy: "wait until it finishes, or resume it with that key",
        next: [Wait],
    }
    ResultUnknown { key: String, lease: String, begun: Timestamp } = "result-unknown" {
        place: "Lease {lease}",
        problem: "the run with the key {key:?} began at {begun:.0}, and has ended without a \
            result: it was closed or replaced, or somebody has deleted its journal",
        remedy: "look at the cluster, and use another key if you need a new run",
    }
    KeyUnreadable { lease: String } = "key-unreadable" {
        place: "Lease {lease}",
        problem: "this key was used before, and this version cannot read its record in Lease \
            {lease}",
        remedy: "update this program, or use another key if you need a new run",
    }

    // Workloads and etcd
    Permissions { side: Side, denied: String, namespaces: String } = "permissions" {
        place: "RBAC on the {side}",
        problem: "on the {side}, you lack permission to {denied}",
        remedy: "ask for these permissions in {namespaces}",
    }
    VolatileVolumes { side: Side, name: String } = "volatile-volumes" {
        place: "StatefulSet {namespace}/{name} on the {side}",
        problem: "StatefulSet {namespace}/{name} deletes its volumes when it is stopped",
        remedy: "set spec.persistentVolumeClaimRetentionPolicy.whenScaled to Retain",
    }
    WorkloadRollsOut { side: Side, kind: &'static str, name: String } = "workload-rolls-out" {
        place: "{kind} {namespace}/{name} on the {side}",
        problem: "{kind} {namespace}/{name} is being rolled out, and might not start again after a \
            stop",
        remedy: "wait until the rollout has finished; if the rollout is stuck, revert the change that \
            started it: in the HostedCluster, or else with this command",
        commands on side: [undo_rollout(namespace, kind, name)],
        next: [Wait],
    }
    EtcdScaled { side: Side, replicas: i32, members: i32 } = "etcd-scaled" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "StatefulSet {namespace}/etcd has {replicas} replicas for {members} members",
        remedy: "scale the StatefulSet to {members} first, even if the pods do not get ready",
    }
    EtcdSharded { side: Side, name: String } = "etcd-sharded" {
        place: "StatefulSet {namespace}/{name} on the {side}",
        problem: "StatefulSet {namespace}/{name} is a shard of etcd, which backups do not contain",
        remedy: "use the procedure of HyperShift for this cluster",
    }
    EtcdGone { side: Side } = "etcd-gone" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "StatefulSet {namespace}/etcd is gone, and only the operator can create it",
        remedy: "{BY_HAND}",
    }
    NoEtcdContainer { side: Side } = "no-etcd-container" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "StatefulSet {namespace}/etcd has no container etcd",
        remedy: "use the procedure of HyperShift for this cluster",
    }
    EtcdUnreachable { side: Side, error: String } = "etcd-unreachable" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "pods of etcd in {namespace} are ready, but none answers this program: {error}",
        remedy: "restore network access from this program to etcd",
    }
    DataLost { side: Side, remedy: Remedy } = "data-lost" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "etcd in {namespace} has lost its data during this run",
        remedy: "{remedy}",
        next: remedy.actions(),
    }
    EtcdUnfit { side: Side, problem: String, remedy: Remedy } = "etcd-unfit" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "etcd on the {side} is too unhealthy for the API ({problem})",
        remedy: "repair etcd on the {side} first, or {remedy}",
        next: remedy.actions(),
    }
    ClaimDeleted { side: Side, claim: String } = "claim-deleted" {
        place: "PersistentVolumeClaim {namespace}/{claim} on the {side}",
        problem: "claim {claim} is being deleted, so a stop of etcd would destroy its data",
        remedy: "take a backup if etcd serves, then delete the pod that uses the claim",
    }
    SmallVolume { side: Side, claim: String, capacity: u64, free: u64, needed: u64, remedy: Remedy }
    = "small-volume" {
        place: "PersistentVolumeClaim {namespace}/{claim} on the {side}",
        problem: "claim {namespace}/{claim} has {capacity} MB, of which {free} MB are free, and \
            the backup needs {needed} MB",
        remedy: "{remedy}",
        next: remedy.actions(),
    }
    TrialFailed { side: Side, problem: String, remedy: &'static str, way: NextAction } = "trial-failed" {
        place: "Pod {namespace}/hcp-trial on the {side}",
        problem: "the trial pod {namespace}/hcp-trial {problem}; no API was stopped for this",
        remedy: "{remedy}",
        next: [*way],
    }
    NamespaceOfNeighbour { side: Side, owner: String } = "namespace-of-neighbour" {
        place: "Namespace {namespace} on the {side}",
        problem: "{namespace} has the control plane of the hosted cluster {owner}, not that of \
            {cluster}",
        remedy: "check the name; two clusters whose namespace and name are the same when a dash \
            joins them cannot share a management cluster",
    }
    StoreUntrusted { side: Side, output: String } = "store-untrusted" {
        place: "Pod {namespace}/hcp-trial on the {side}",
        problem: "the trial pod {namespace}/hcp-trial cannot get the backup: {output}; no API was \
            stopped for this",
        remedy: "etcd does not trust the store, so give its certificate authority, or send the \
            backup through the API server",
        next: [GiveStoreCa, DeliverThroughApiServer],
    }

    // The surroundings
    NodeSilent { side: Side, node: String, pods: String } = "node-silent" {
        place: "Node {node} on the {side}",
        problem: "node {node} does not answer, so its pods cannot be stopped: {pods}",
        remedy: "bring the node back; or make sure that the node is switched off, and confirm that it is off",
        commands on side: fence(cluster, node),
    }
    CannotStartAgain { name: String, cause: Unplaced, remedy: &'static str } = "cannot-start-again" {
        place: "{namespace}/{name}",
        problem: "{name} could not start after a stop, because {cause}",
        remedy: "{remedy}",
        commands: placing(cause, cluster),
    }
    PodsDenied { name: String, answer: String } = "pods-denied" {
        place: "{namespace}/{name}",
        problem: "{name} could not start after a stop, because the API server denies its pods: {answer}",
        remedy: "exempt namespace {namespace} from that policy, or repair the webhook",
    }
    ReferenceMissing { name: String, cause: MissingReference, remedy: &'static str } = "reference-missing" {
        place: "{namespace}/{name}",
        problem: "{name} could not start after a stop, because {cause}",
        remedy: "{remedy}",
    }
    CannotPause { cause: String } = "cannot-pause" {
        place: "HostedCluster {cluster}",
        problem: "the restore cannot pause the cluster: {cause}",
        remedy: "a restore sets its own pause, so end the other pause just before you repeat the restore",
        next: [Unpause],
    }
    SignerReplaced = "etcd-signer-replaced" {
        place: "Secret {namespace}/etcd-signer",
        problem: "the CA in ConfigMap {namespace}/etcd-ca has not signed the certificates of etcd, \
            so a member that restarts cannot join",
        remedy: "renew the certificates, which restarts etcd and the API servers; you may need no restore then",
        commands: [remedy_command("renew-etcd-certificates", cluster)],
    }
    // The condition under which a remedy is safe does not hold.
    RemedyUnsafe { cause: String } = "remedy-unsafe" {
        place: "HostedCluster {cluster}",
        problem: "this remedy does not apply now: {cause}",
        remedy: "check the arguments and the context, or repeat the command that printed the remedy",
    }
    NamespaceTerminating { name: String } = "namespace-terminating" {
        place: "Namespace {name} on the destination",
        problem: "namespace {name} on the destination is terminating, so it accepts no objects",
        remedy: "wait until the namespace is gone; its conditions name what blocks the deletion",
        next: [Wait],
    }
    SiteIsSource = "site-is-source" {
        place: "the management cluster",
        problem: "the backups come from this very management cluster, so no standby site was checked",
        remedy: "use the context of the standby site",
    }
    QuotaExceeded { quota: String, resource: String, used: String, hard: String } = "quota-exceeded" {
        place: "ResourceQuota {namespace}/{quota}",
        problem: "ResourceQuota {quota} allows {hard} for {resource}, and {used} are in use, so \
            stopped pods could not return",
        remedy: "raise the quota",
        commands: [raising(namespace, quota, resource, used)],
    }
    DiskFull { side: Side, member: String, size: u64 } = "disk-full" {
        place: "PersistentVolumeClaim {namespace}/data-{member} on the {side}",
        problem: "{member} is down because its disk is full, so the backup does not fit there",
        remedy: "enlarge the volume, and restart the member; etcd may then recover without a restore",
        commands on side: enlarge_volume(namespace, member, *size),
    }
    PauseRemoved { side: Side, object: String, managers: String } = "pause-removed" {
        place: "{object} on the {side}",
        problem: "somebody has removed the pause of {object}, so the API was not stopped; the \
            field managers of its spec are: {managers}",
        remedy: "keep that tool or policy from resetting spec.pausedUntil, and run again; or undo \
            the run",
        next: [Undo],
    }

    // Obstacles to a move
    SameSides = "same-sides" {
        place: "the two clients",
        problem: "the source and the destination are the same management cluster",
        remedy: "check both contexts",
    }
    OtherSides = "other-sides" {
        place: "the two clients",
        problem: "{cluster} is being moved between two other management clusters",
        remedy: "to resume or undo that move, name the same source and destination as at its \
            start",
    }
    OnlyOnDestination = "only-on-destination" {
        place: "HostedCluster {cluster}",
        problem: "only the destination has {cluster}",
        remedy: "the move has already finished, or the source and the destination are swapped",
    }
    NoSuchCluster = "no-such-cluster" {
        place: "HostedCluster {cluster}",
        problem: "neither the source nor the destination has {cluster}",
        remedy: "check the name and both contexts",
    }
    OnBothSides = "on-both-sides" {
        place: "Lease {namespace}/hcp-runbook on the source",
        problem: "both sides have {cluster} with the same spec.infraID, and no move is on record \
            (Lease {namespace}/hcp-runbook on the source)",
        remedy: "{TOUCH_NOTHING}; {BY_HAND}",
    }
    PausedByLostRun = "paused-by-lost-run" {
        place: "Lease {namespace}/hcp-runbook on the source",
        problem: "a move or a restore has paused {cluster}, and its record is gone (Lease \
            {namespace}/hcp-runbook on the source)",
        remedy: "{TOUCH_NOTHING}; {BY_HAND}",
    }
    NodesOnSource = "nodes-on-source" {
        place: "HostedCluster {cluster} on the source",
        problem: "{cluster} cannot move: its nodes are virtual machines on the source; their \
            disks and the persistent volumes of its users are in namespace {namespace} there",
        remedy: "create a new cluster on the destination instead, and bring the workloads and \
            their volumes over with OADP (Velero)",
    }
    AgentUnlabelled { machine: String } = "agents-on-source" {
        place: "AgentMachine {namespace}/{machine} on the source",
        problem: "{cluster} cannot move: no Agent has the label agentMachineRef={machine}, so the \
            destination would install another host",
        remedy: "update MCE to 2.9 or newer, whose provider writes the name there",
    }
    HostAttached { host: String } = "host-attached" {
        place: "{host} on the source",
        problem: "{cluster} cannot move: Metal3 controls {host}, and would do so from both sides",
        remedy: "give the host the annotation baremetalhost.metal3.io/detached until the move has ended",
    }
    HostTaken { host: String } = "host-taken" {
        place: "{host} on the destination",
        problem: "the destination has {host} already",
        remedy: "find out who has created that object; do not delete the object before you have protected the host, \
            as {PLATFORMS} says",
    }
    NoAgentNamespace { agents: String } = "no-agent-namespace" {
        place: "Namespace {agents} on the destination",
        problem: "the destination has no namespace {agents}, which the Agents of {cluster} need",
        remedy: "create it",
    }
    PortTaken { port: i64, service: String } = "port-taken" {
        place: "{service} on the destination",
        problem: "the nodes of {cluster} call port {port}, which {service} has on the destination",
        remedy: "give that Service another node port, or choose another destination",
    }
    AddressesStay { cause: String } = "addresses-stay" {
        place: "HostedCluster {cluster} on the source",
        problem: "nodes and users would not find {cluster} after the move: {cause}",
        remedy: "remove the cause, or state that you point DNS at the destination yourself",
        next: [MoveAddressesByHand],
    }
    DestinationRefuses { problem: String } = "destination-refuses" {
        place: "the HyperShift operator on the destination",
        problem: "the operator of the destination would not start {cluster}: {problem}; no API \
            was stopped for this",
        remedy: "repair the cause and try again, or undo the move; leave out the trial if only the trial cluster is \
            affected",
        next: [Undo, SkipTrial],
    }
    ReleaseInstalling = "release-installing" {
        place: "HostedCluster {cluster} on the source",
        problem: "{cluster} cannot move: a release is being installed",
        remedy: "wait until that change has finished, and plan the move again",
        next: [Wait],
    }
    ReleasePending { wanted: String } = "release-pending" {
        place: "HostedCluster {cluster} on the source",
        problem: "{cluster} cannot move: its spec asks for {wanted}, which is not installed",
        remedy: "wait until that release is installed, or revert the change of the spec",
        next: [Wait],
    }
    KeyRotating = "key-rotating" {
        place: "HostedCluster {cluster} on the source",
        problem: "{cluster} cannot move: its encryption key is being rotated",
        remedy: "wait until that change has finished, and plan the move again",
        next: [Wait],
    }
    NoHostName { service: String } = "no-host-name" {
        place: "HostedCluster {cluster} on the source",
        problem: "{cluster} cannot move: {service} in spec.services has no host name of its own; \
            after the move, nodes and users would still look for {service} on the source",
        remedy: "create a new cluster on the destination instead",
    }
    UnknownVersion { error: String } = "unknown-version" {
        place: "HostedCluster {cluster} on the source",
        problem: "{cluster} cannot move: {error}",
        remedy: "wait until the status of the HostedCluster has a version",
        next: [Wait],
    }
    UnsupportedVersion { version: String, oldest: String, newest: String }
    = "unsupported-version" {
        place: "the HyperShift operator on the destination",
        problem: "{cluster} cannot move: it has version {version}, and the operator of the \
            destination only supports {oldest} to {newest}",
        remedy: "upgrade the hosted cluster or the destination's operator first",
    }
    OlderOperator { source: String, destination: String } = "older-operator" {
        place: "the HyperShift operator on the destination",
        problem: "{cluster} cannot move: the operator of the destination ({destination}) is older \
            than that of the source ({source}), and may drop fields that it does not know",
        remedy: "upgrade the destination's operator first",
    }
    NoSupportedVersions = "no-supported-versions" {
        place: "ConfigMap hypershift/supported-versions on the destination",
        problem: "the destination has no ConfigMap hypershift/supported-versions, which says what \
            its HyperShift operator supports",
        remedy: "install the operator, or copy the ConfigMap there if the operator runs in \
            another namespace",
    }
    BadSupportedVersions { error: String } = "bad-supported-versions" {
        place: "ConfigMap hypershift/supported-versions on the destination",
        problem: "ConfigMap hypershift/supported-versions on the destination: {error}",
        remedy: "restart the operator, which writes the ConfigMap",
    }
    OperatorDown { side: Side } = "operator-down" {
        place: "Deployment hypershift/operator on the {side}",
        problem: "Deployment hypershift/operator on the {side} has no ready pod, so the cluster \
            could not start there",
        remedy: "repair the operator first",
    }
    ClusterBlocked { condition: String } = "cluster-blocked" {
        place: "HostedCluster {cluster} on the source",
        problem: "no operator starts the control plane of {cluster} while {condition}",
        remedy: "remove this cause first",
    }
    PoolRollsOut { pool: String } = "pool-rolls-out" {
        place: "NodePool {pool} on the source",
        problem: "NodePool {pool} is rolling out a change",
        remedy: "wait until the rollout has finished; if the rollout is stuck, repair or delete the Machine that is \
            not ready",
        next: [Wait],
    }
    Unsettled { object: String } = "unsettled" {
        place: "{object} on the source",
        problem: "{object} is being created or deleted",
        remedy: "wait until the creation or deletion has finished, or repair the object",
        next: [Wait],
    }
    AlreadyPaused { object: String } = "already-paused" {
        place: "{object} on the source",
        problem: "somebody has paused {object}",
        remedy: "find out who needs the pause, and unpause the object first",
    }
    RootNameTaken { object: String } = "root-name-taken" {
        place: "{object} on the destination",
        problem: "the destination has another {object}",
        remedy: "choose another destination",
    }
    NamespaceTaken = "namespace-taken" {
        place: "Namespace {namespace} on the destination",
        problem: "the destination has a namespace {namespace} already",
        remedy: "if the namespace has the Lease hcp-runbook, another move uses it; otherwise, check its contents, \
            and delete the namespace",
    }
    NameTaken { object: String } = "name-taken" {
        place: "{object} on the destination",
        problem: "the destination has another {object}",
        remedy: "find out who owns the object on the destination; then give both objects the same data, or rename or \
            remove that object; if a tool writes its data, stop the tool first; an object with the annotation \
            hcp/run may be left from an earlier move",
    }
    OwnedByNeighbour { object: String, owner: String } = "owned-by-neighbour" {
        place: "{object} on the destination",
        problem: "{object} on the destination would be deleted with {owner}, and {cluster} needs \
            it, too",
        remedy: "remove its ownerReferences",
    }
    NoStorageClass { class: String } = "no-storage-class" {
        place: "StorageClass {class} on the destination",
        problem: "the destination has no StorageClass {class}, which the volumes of etcd need",
        remedy: "create it",
    }
    NoMembers = "no-members" {
        place: "StatefulSet {namespace}/etcd on the source",
        problem: "{namespace} on the source has no members of etcd",
        remedy: "scale StatefulSet {namespace}/etcd up",
    }
    KeyMissing { secret: String } = "key-missing" {
        place: "{secret} on the source",
        problem: "the source lacks {secret}, which spec.secretEncryption names",
        remedy: "create the Secret again, with the same key",
    }
    NestedCluster { side: Side, name: String } = "nested-cluster" {
        place: "HostedCluster {namespace}/{name} on the {side}",
        problem: "the move would delete namespace {namespace}, which contains HostedCluster {name}",
        remedy: "do not delete that HostedCluster, because its operator would delete what the running cluster needs; \
            clean up a twin on the source, or else {BY_HAND}",
        next: [CleanUp],
    }

    // During a move
    PlanOutdated = "plan-outdated" {
        place: "HostedCluster {cluster} on the source",
        problem: "the release or the encryption of {cluster} has changed since the plan",
        remedy: "plan again",
        next: [Wait],
    }
    NoLongerMovable = "no-longer-movable" {
        place: "HostedCluster {cluster} on the source",
        problem: "{cluster} has changed since the move began",
        remedy: "undo the move first",
        next: [Undo],
    }
    ObjectDiffers { side: Side, change: Change, object: String, remedy: Remedy }
    = "object-differs" {
        place: "{object} on the {side}",
        problem: "somebody has {change} {object} on the {side}",
        remedy: "{remedy}",
        next: remedy.actions(),
    }
    TakenOver = "taken-over" {
        place: "HostedCluster {cluster} on the destination",
        problem: "somebody has taken {cluster} over on the destination, so this move must touch \
            neither side",
        remedy: "{BY_HAND}",
    }
    AnotherCluster { side: Side, uid: String } = "another-cluster" {
        place: "HostedCluster {cluster} on the {side}",
        problem: "somebody has created another {cluster} (UID {uid}) in namespace {namespace}, \
            which this run would remove",
        remedy: "remove the new HostedCluster to continue; if its spec.infraID is that of the cluster that moves, \
            pause it and remove its finalizers first, or its operator deletes what the running cluster needs",
    }
    SmallTemplate { size: String, needed: u64 } = "small-template" {
        place: "StatefulSet {namespace}/etcd on the source",
        problem: "the volumes of etcd on the destination would have {size}, and the backup needs \
            {needed} MB",
        remedy: "undo a run that has begun; compact and defragment etcd, or choose a smaller backup",
    }
    FieldsDropped { object: String, answer: String } = "fields-dropped" {
        place: "{object} on the destination",
        problem: "the destination would drop fields of {object} ({answer})",
        remedy: "undo the run, and give the destination the same CRDs and feature gates as the \
            source",
        next: [Undo],
    }
    SourceLostData { remedy: Remedy } = "source-lost-data" {
        place: "StatefulSet {namespace}/etcd on the source",
        problem: "etcd on the source has lost data during this move",
        remedy: "{remedy}",
        next: remedy.actions(),
    }
    BaseOutdated = "base-outdated" {
        place: "StatefulSet {namespace}/etcd on the source",
        problem: "the source has got so many writes since the first backup of this move that the \
            destination would have lower revisions",
        remedy: "undo the move, and begin again",
        next: [Undo],
    }
    NoBackupOnRecord = "no-backup-on-record" {
        place: "Lease {namespace}/hcp-runbook on the source",
        problem: "the run has no backup",
        remedy: "{BY_HAND}",
    }
    LateWrites { write: String } = "late-writes" {
        place: "StatefulSet {namespace}/etcd on the source",
        problem: "{cluster} has new writes on the source ({write}): somebody has started an API \
            server there, or one runs without a pod",
        remedy: "undo the move, which keeps all writes, and begin again",
        next: [Undo],
    }
    WritesOnBothSides { write: String, remedy: Remedy } = "writes-on-both-sides" {
        place: "StatefulSet {namespace}/etcd on both sides",
        problem: "{cluster} has served on the destination, and after its stop also on the source \
            ({write}), so both sides may have new writes",
        remedy: "two control planes may be running now, so choose at once, which stops one of \
            them: {remedy}",
        next: remedy.actions(),
    }
    SignerLost { side: Side, name: String } = "signer-lost" {
        place: "Secret {namespace}/{name} on the {side}",
        problem: "Secret {namespace}/{name} is missing or has a new key on the {side}, so \
            certificates or tokens of the cluster may be invalid there",
        remedy: "copy its data from the other side, and restart the pods that use it; if you have \
            replaced the key on purpose, delete the Secret on the other side",
    }
    MachinesDiffer { machines: String } = "machines-differ" {
        place: "Namespace {namespace} on the destination",
        problem: "the destination has created, changed or deleted machines or their owners \
            ({machines}); the machines are paused now",
        remedy: "find out why, then undo the move; if that is refused, {BY_HAND}",
        next: [Undo],
    }
    MachineLeftBehind { side: Side, name: String, provider_id: String } = "machine-left-behind" {
        place: "Machine {namespace}/{name} on the {side}",
        problem: "the cluster works without the {side}, but only the {side} knows Machine \
            {namespace}/{name}",
        remedy: "drain its node, terminate its instance ({provider_id}), remove the finalizers of the Machine, \
            delete it, and try again",
    }
    FinalizersKept { object: String, finalizers: String } = "finalizers-kept" {
        place: "{object}",
        problem: "a webhook keeps the finalizers {finalizers} on {object}, so its controller would delete what the \
            cluster still needs",
        remedy: "exempt this object from the webhook, and try again",
    }
    ObjectContended { object: String } = "object-contended" {
        place: "{object}",
        problem: "a controller changes {object} all the time, so that it cannot be deleted without \
            harm",
        remedy: "stop that controller",
    }
    SavedRootDamaged { map: String, key: String, error: String } = "saved-root-damaged" {
        place: "ConfigMap {namespace}/{map} on the destination",
        problem: "{key} in ConfigMap {namespace}/{map} on the destination is damaged ({error})",
        remedy: "repair or remove this key",
    }

    UserVolumes { side: Side, count: usize, claim: String } = "user-volumes" {
        place: "Namespace {namespace} on the {side}",
        problem: "namespace {namespace} on the {side} has persistent volumes of the cluster's \
            users ({count}, such as {claim}), which no backup of hcp has",
        remedy: "save these volumes with OADP (Velero), delete these claims yourself, and try again",
    }
    HubMissing = "hub-missing" {
        place: "the hub of MCE or ACM",
        problem: "this move has marked the ManagedCluster of {cluster}, and does not find it now",
        remedy: "name the same hub as when the move began",
        next: [GiveHub],
    }
    OutageTooLong { cause: String } = "outage-too-long" {
        place: "HostedCluster {cluster} on the destination",
        problem: "the destination has not served within the limit for the outage: {cause}",
        remedy: "undo the move",
        next: [Undo],
    }
    WentBack { cause: String } = "went-back" {
        place: "HostedCluster {cluster} on the destination",
        problem: "the move of {cluster} was undone automatically, and the source serves again with all writes; the \
            reason was: {cause}",
        remedy: "remove the cause, and begin a new move",
    }

    // The undo of a move
    MustFinishUndo = "must-finish-undo" {
        place: "Lease {namespace}/hcp-runbook on the source",
        problem: "this move is being undone",
        remedy: "finish the undo",
        next: [Undo],
    }
    MoveBeingUndone = "move-being-undone" {
        place: "Lease {namespace}/hcp-runbook on the source",
        problem: "this move is being undone",
        remedy: "finish the undo; if you cannot, abandon it, and resume the move",
        next: [Undo, AbandonUndo],
    }
    TooLateToUndo = "too-late-to-undo" {
        place: "Lease {namespace}/hcp-runbook on the source",
        problem: "the last step has begun, and may have removed parts of the source",
        remedy: "finish the move, then move the cluster back",
    }
    MembersNotReady { ready: i32 } = "members-not-ready" {
        place: "StatefulSet {namespace}/etcd on the source",
        problem: "only {ready} pods of etcd in {namespace} on the source are ready, and all must \
            get the data back",
        remedy: "repair the other members first, or resume the move",
    }
    TooLateToGiveUp = "too-late-to-give-up" {
        place: "StatefulSet {namespace}/etcd on the source",
        problem: "the undo has begun to restore the destination's data on the source",
        remedy: "undo without giving up the destination, or abandon the undo; if neither can finish, {BY_HAND}",
        next: [AbandonUndo],
    }
    BackupUnreadable { backup: String, error: String } = "backup-unreadable" {
        place: "the store",
        problem: "the undo needs {backup}, and cannot take a new backup of the destination: \
            {error}",
        remedy: "repair the store or etcd on the destination, and undo again; only if both are \
            lost, {GIVE_UP}",
        next: [GiveUpDestination],
    }
    WritesDuringUndo = "writes-during-undo" {
        place: "StatefulSet {namespace}/etcd on the destination",
        problem: "the data of {cluster} have changed during the undo",
        remedy: "if an API server runs without a pod, stop its process; then undo again",
    }
    DestinationLacksData = "destination-lacks-data" {
        place: "StatefulSet {namespace}/etcd on the destination",
        problem: "etcd on the destination lacks data that the source has",
        remedy: "to go back to the data of the source, {GIVE_UP}",
        next: [GiveUpDestination],
    }
    OnlyVolumesLeft = "only-volumes-left" {
        place: "StatefulSet {namespace}/etcd on the destination",
        problem: "etcd on the destination is gone, but its volumes have the newest writes",
        remedy: "unpause the cluster there, so that etcd starts again; or {GIVE_UP}",
        next: [GiveUpDestination],
    }
    SettingChanged { setting: &'static str, remedy: Remedy } = "setting-changed" {
        place: "HostedCluster {cluster}",
        problem: "{setting} has changed during the move, so the source might not read its data",
        remedy: "{remedy}, and then move the cluster back",
        next: remedy.actions(),
    }

    // Obstacles to a restore
    NewerManifest { manifest: String } = "newer-manifest" {
        place: "the store",
        problem: "a newer version of this crate has written {manifest}, which may be the newest \
            backup",
        remedy: "update this program, or name a backup",
        next: [NameBackup],
    }
    NewestInDoubt { entry: String } = "newest-backup-in-doubt" {
        place: "the store",
        problem: "the newest backup is in doubt: {entry}",
        remedy: "repair or remove that entry, or name a backup",
        next: [NameBackup],
    }
    NoBackup = "no-backup" {
        place: "the store",
        problem: "the store has no backup under the name {cluster} with the OpenShift id of this \
            cluster",
        remedy: "check the store; if its list of backups has the right backup, choose that backup by its id",
        next: [NameBackup],
    }
    UnknownBackup { id: String } = "unknown-backup" {
        place: "the store",
        problem: "the store has no backup {id:?} of {cluster}",
        remedy: "check the store, and choose an id from its list of backups",
        next: [NameBackup],
    }
    ForeignBackup { name: String, its_id: String, id: String } = "foreign-backup" {
        place: "the store",
        problem: "the backup is of {name} (OpenShift id {its_id}), not of {cluster} ({id})",
        remedy: "choose a backup of this cluster",
        next: [NameBackup],
    }
    NewestBackupLacksData { fuller: String, newest: String } = "newest-backup-lacks-data" {
        place: "the store",
        problem: "etcd has lost data, or has gone back to older ones, since {fuller}; the newest \
            backup is {newest}",
        remedy: "choose a backup by its id, or accept the loss",
        next: [NameBackup],
    }
    NewestBackupUndone { older: String, newest: String } = "newest-backup-undone" {
        place: "the store",
        problem: "etcd has gone back to the data of {older}, as after an undo; the newest backup, \
            {newest}, has other data",
        remedy: "choose a backup by id",
        next: [NameBackup],
    }
    BackupKeyMissing { key: String, remedy: &'static str, patch: Option<String> } = "backup-key-missing" {
        place: "Deployment {namespace}/kube-apiserver",
        problem: "Secrets in the backup cannot be read without the encryption key {key}, which the \
            API server does not have",
        remedy: "{remedy}",
        commands: patch.as_ref().map(|patch| patch_cluster(cluster, patch)),
    }
    BackupAndMoment = "backup-and-moment" {
        place: "the choices of the run",
        problem: "the request names both a backup and a moment",
        remedy: "choose either a backup or a moment",
    }
    FoldDiffers { backup: String } = "fold-differs" {
        place: "the store",
        problem: "the recording no longer gives the same file for {backup}, because the backup \
            that it was built on is gone",
        remedy: "undo the run, and begin again",
        next: [Undo],
    }
    NoReplicas { name: &'static str } = "no-replicas" {
        place: "{namespace}/{name}",
        problem: "{name} in {namespace} has no replicas, so it is unknown how many it must have \
            afterwards",
        remedy: "scale that workload up first",
    }
    RestoreUnfinished { backup: String } = "restore-unfinished" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "a restore of {cluster} from {backup} is not finished",
        remedy: "resume that restore without naming a backup, undo it, or {ANEW}",
        next: [Undo, RestoreAnew],
    }
    RestoreForgotten { backup: String, since: Timestamp } = "restore-forgotten" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "a restore from {backup} was begun at {since:.0}, and is still in its first step",
        remedy: "choose a backup by its id, or undo that restore",
        next: [NameBackup, Undo],
    }
    EtcdChanged = "etcd-changed" {
        place: "StatefulSet {namespace}/etcd",
        problem: "etcd of {cluster} was changed since this plan, for example by another restore",
        remedy: "look at the cluster, and plan again if you still need a restore",
    }

    // During a restore and its undo
    RestoreReplaced = "restore-replaced" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "another restore has replaced this one",
        remedy: "plan again to see the other run",
    }
    RestoreBeingUndone = "restore-being-undone" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "this restore is being undone",
        remedy: "finish the undo; if you cannot, {ANEW}",
        next: [Undo, RestoreAnew],
    }
    RestoredDataNotServed { since: Timestamp } = "restored-data-not-served" {
        place: "StatefulSet {namespace}/etcd",
        problem: "the API was started since the restore of {since:.0}, and etcd does not serve its \
            data now",
        remedy: "repair etcd and run again, or {ANEW}",
        next: [RestoreAnew],
    }
    RestoredDataWritten { since: Timestamp } = "restored-data-written" {
        place: "StatefulSet {namespace}/etcd",
        problem: "the restore of {since:.0} has put its data in place, and etcd has received writes since",
        remedy: "repair the API servers and run again to finish the restore; to restore once more, {ANEW}",
        next: [RestoreAnew],
    }
    RestoreOutdated { since: Timestamp, remedy: Remedy } = "restore-outdated" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "this restore was planned at {since:.0}, and the cluster has served or was backed \
            up since",
        remedy: "{remedy}",
        next: remedy.actions(),
    }
    RestoreClosed { run: &'static str, since: Timestamp } = "restore-closed" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "the cluster has been in use since {run} of {since:.0}, which is closed now",
        remedy: "for a new restore, plan again",
    }
    ReplacementHasNoUndo = "replacement-has-no-undo" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "this restore replaces another one, and cannot be undone",
        remedy: "finish this restore, or {ANEW}",
        next: [RestoreAnew],
    }
    RestoreComplete = "restore-complete" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "the restore is complete, and cannot be undone",
        remedy: "restore another backup instead",
    }
    NoQuorumBefore = "no-quorum-before" {
        place: "StatefulSet {namespace}/etcd",
        problem: "etcd in {namespace} had no quorum before this restore, so members without data \
            might start an empty cluster",
        remedy: "finish the restore, or {ANEW}; each volume keeps its old data in data.before-…; if etcd has healed, \
            {BY_HAND}",
        next: [RestoreAnew],
    }
    WritesCannotBeSaved = "writes-cannot-be-saved" {
        place: "StatefulSet {namespace}/etcd",
        problem: "etcd in {namespace} does not serve, so the writes that it may have got since the \
            restore cannot be backed up",
        remedy: "repair etcd and undo again, or {ANEW}",
        next: [RestoreAnew],
    }
    LastWritesMissing = "last-writes-missing" {
        place: "StatefulSet {namespace}/etcd",
        problem: "the members of etcd in {namespace} that serve lack the last writes, which the \
            volume of another member may have",
        remedy: "{ANEW}; each volume keeps its data in data.before-…",
        next: [RestoreAnew],
    }
    OldDataGone = "old-data-gone" {
        place: "StatefulSet {namespace}/etcd",
        problem: "etcd in {namespace} still has the restored data, because the directories \
            data.before-… are gone from its volumes",
        remedy: "{ANEW}",
        next: [RestoreAnew],
    }

    // Backups and their way to the members
    NoUrl = "no-url" {
        place: "the delivery of the backup",
        problem: "members can download only a plain backup in S3",
        remedy: "send the backup through the API server",
        next: [DeliverThroughApiServer],
    }
    MemberUnreadable { member: String, cause: String } = "member-unreadable" {
        place: "Pod {namespace}/{member}",
        problem: "{member} cannot be saved: {cause}",
        remedy: "choose another member, or restore a backup",
    }
    NotWhole { state: &'static str, may_pass: bool } = "not-whole" {
        place: "HostedCluster {cluster}",
        problem: "the objects of {cluster} were not saved, because it {state}",
        remedy: "check the name, and try again when the cluster runs normally",
        next: wait_if(*may_pass),
    }

    // A recovery
    NoWholeBackup = "no-whole-backup" {
        place: "the store",
        problem: "no backup of {cluster} with its objects and keys was found or named",
        remedy: "check the store and the name; a backup of etcd alone can only be restored in \
                 place",
    }
    SeveralClusters { ids: String } = "several-clusters" {
        place: "the store",
        problem: "the store has backups of several clusters with the name {cluster} (OpenShift \
                  ids {ids})",
        remedy: "choose a backup by its id",
        next: [NameBackup],
    }
    ArchiveOverreaches { object: String, problem: &'static str } = "archive-overreaches" {
        place: "the store",
        problem: "{object} in the backup of {cluster} {problem}, so somebody may have rewritten \
                  the backup",
        remedy: "find out who can write to the store, and name another backup",
        next: [NameBackup],
    }
    ArchiveUnreadable = "archive-unreadable" {
        place: "the store",
        problem: "the objects in the backup of {cluster} have a format that this version cannot \
                  read",
        remedy: "update this program, or name another backup",
        next: [NameBackup],
    }
    KeyNotInBackup { key: String } = "key-not-in-backup" {
        place: "the store",
        problem: "Secrets in the backup need the encryption key {key}, which its objects lack",
        remedy: "supply that key, or name a backup from before or after its rotation",
        next: [SupplyKey, NameBackup],
    }
    TooManyKeys { keys: String } = "too-many-keys" {
        place: "the store",
        problem: "Secrets in the backup need more encryption keys than a new control plane keeps: \
            {keys}",
        remedy: "name a backup or a moment from before or after that rotation",
        next: [NameBackup],
    }
    DataNewer { data: String, objects: String } = "data-newer" {
        place: "the store",
        problem: "the data are from OpenShift {data}, but the saved HostedCluster has {objects}",
        remedy: "name the release image of the data, or a backup from before the upgrade",
        next: [NameRecoveredRelease, NameBackup],
    }
    OwnerRecreates { owner: GitOps, objects: String, command: ShellCommand } = "owner-recreates" {
        place: "HostedCluster {cluster} on the source",
        problem: "{owner} owns {objects}, and would create a twin of the cluster on the source",
        remedy: "hand the cluster over: switch off its sync, run this on the source, and only then \
            take these objects out of Git or the policy, with pruning off",
        commands: [command.clone()],
    }
    MirrorDiffers { pools: String, image: String } = "mirror-differs" {
        place: "Deployment hypershift/operator on the destination",
        problem: "the destination uses other names for the release's images ({image}), so it would replace the nodes \
            of {pools} during the move",
        remedy: "give both operators the same --registry-overrides, and wait for the rollout",
    }
    NoPrivatePlatform { platform: String } = "no-private-platform" {
        place: "Deployment hypershift/operator on the destination",
        problem: "{cluster} is private, but the destination creates no private endpoints",
        remedy: "install its operator with --private-platform={platform}",
    }
    PrivateOnAzure = "private-on-azure" {
        place: "HostedCluster {cluster}",
        problem: "on Azure, the private endpoint of the nodes would keep pointing at the source",
        remedy: "leave this cluster on its management cluster",
    }
    Contested { what: String, other: String } = "contested" {
        place: "the destination",
        problem: "{other} also needs {what}",
        remedy: "recover one of the two clusters at another site",
    }
    SeveralSites { sites: String } = "several-sites" {
        place: "the store",
        problem: "the clusters come from several management clusters, and some may still run: \
            {sites}",
        remedy: "name the management cluster that is lost",
        next: [NameSite],
    }
    SourceRecords { time: Timestamp } = "source-records" {
        place: "the store",
        problem: "{cluster} was backed up or recorded at {time:.0}, so its source is not off",
        remedy: "move the cluster, or switch the source off",
    }
    ClusterExists { is_deleted: bool } = "cluster-exists" {
        place: "HostedCluster {cluster} on the destination",
        problem: "the destination has {cluster} already",
        remedy: "if that cluster is being deleted, wait until it is gone; to give it older data, restore it in \
                 place",
        next: wait_if(*is_deleted),
    }
    RecoveryUnfinished { backup: String } = "recovery-unfinished" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "a recovery from {backup} is not finished",
        remedy: "resume that recovery without naming a backup, or undo it",
        next: [Undo],
    }
    RecoveryBeingUndone = "recovery-being-undone" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "this recovery is being undone",
        remedy: "finish the undo, and plan again",
        next: [Undo],
    }
    RecoveryServes = "recovery-serves" {
        place: "HostedCluster {cluster} on the destination",
        problem: "{cluster} has started on the destination, and may have new writes that an undo \
                  would lose",
        remedy: "finish the recovery, or {STUCK_RECOVERY}",
    }
    ClusterAppeared = "cluster-appeared" {
        place: "HostedCluster {cluster} on the destination",
        problem: "somebody has created {cluster} during its recovery, perhaps Argo CD",
        remedy: "stop that tool, do not delete the cluster, and {STUCK_RECOVERY}",
    }
    SourceRuns { time: Timestamp } = "source-runs" {
        place: "the store",
        problem: "the old etcd of {cluster} was backed up at {time:.0}, so the source is not off",
        remedy: "undo the recovery; then move the cluster, or switch the source off and begin \
                 again",
        next: [Undo],
    }
    SignerDiffers { name: String } = "signer-differs" {
        place: "Secret {namespace}/{name} on the destination",
        problem: "Secret {namespace}/{name} is missing or differs from the backup, so \
                  certificates or tokens of the cluster are invalid",
        remedy: "write its data back from the objects in the backup, which `age --decrypt` opens",
    }
    MachinesGone { machines: String } = "machines-gone" {
        place: "Namespace {namespace} on the destination",
        problem: "somebody has deleted {machines}, so the pools would create new machines",
        remedy: "if you want new machines, go on without the old nodes",
        next: [LeaveSilentNodes],
    }

    // A clean-up
    NotSuperseded { why: &'static str } = "not-superseded" {
        place: "HostedCluster {cluster} on the source",
        problem: "nothing proves that the source has only an old copy of {cluster}: {why}",
        remedy: "check the name, and that you have not swapped the sides: give the management \
            cluster that has the cluster now as the destination",
    }
}
