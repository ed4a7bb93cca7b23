//! Refusals about the workloads, etcd and the surroundings of a cluster. All runbooks share them.

use super::subject::subject;

subject! {
    (cluster, namespace):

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
        problem: "StatefulSet {namespace}/etcd has {replicas} replicas, but its pod template \
            configures {members} members",
        remedy: "scale the StatefulSet to {members} first, even if the pods do not get ready",
    }
    EtcdSharded { side: Side, name: String } = "etcd-sharded" {
        place: "StatefulSet {namespace}/{name} on the {side}",
        problem: "StatefulSet {namespace}/{name} is a shard of etcd, and backups do not contain shards",
        remedy: "this program does not support a sharded etcd, so use the backup and restore \
            procedure in HyperShift's own documentation",
    }
    EtcdGone { side: Side } = "etcd-gone" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "StatefulSet {namespace}/etcd is gone, and only the control-plane operator can create it",
        remedy: "that operator must run and the cluster must not be paused for this, but first keep \
            the nodes away from the API, for example in DNS, because they terminate their pods \
            if etcd starts empty, and restore a backup before you let them back; \
            before you change anything, {BY_HAND}",
    }
    NoEtcdContainer { side: Side } = "no-etcd-container" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "StatefulSet {namespace}/etcd has no container etcd",
        remedy: "this program supports only the layout with a container of that name, so use the \
            backup and restore procedure in HyperShift's own documentation",
    }
    EtcdUnreachable { side: Side, error: String } = "etcd-unreachable" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "pods of etcd in {namespace} are ready, but none answers this program: {error}",
        remedy: "restore network access from this program to etcd",
    }
    DataLost { side: Side, remedy: Remedy } = "data-lost" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "etcd in {namespace} has lost its data while this operation was running",
        remedy: "{remedy}",
        next: remedy.actions(),
    }
    EtcdUnfit { side: Side, problem: String, remedy: Remedy } = "etcd-unfit" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "etcd on the {side} is too unhealthy to serve the Kubernetes API ({problem})",
        remedy: "repair etcd on the {side} first, or {remedy}",
        next: remedy.actions(),
    }
    ClaimDeleted { side: Side, claim: String } = "claim-deleted" {
        place: "PersistentVolumeClaim {namespace}/{claim} on the {side}",
        problem: "PersistentVolumeClaim {claim} is being deleted, so a stop of etcd would destroy \
            its data",
        remedy: "take a backup if etcd still answers; then let the deletion finish: delete the pod \
            that uses the claim, which destroys that member's data unless its volume has the \
            reclaim policy Retain",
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
        problem: "the trial pod {namespace}/hcp-trial {problem}; the cluster's API was not stopped for this test",
        remedy: "{remedy}",
        next: [*way],
    }
    NamespaceOfNeighbour { side: Side, owner: String } = "namespace-of-neighbour" {
        place: "Namespace {namespace} on the {side}",
        problem: "{namespace} has the control plane of the hosted cluster {owner}, not that of \
            {cluster}",
        remedy: "check the cluster's name; the control-plane namespace is named NAMESPACE-NAME, so \
            two clusters such as a-b/c and a/b-c cannot share a management cluster",
    }
    StoreUntrusted { side: Side, output: String } = "store-untrusted" {
        place: "Pod {namespace}/hcp-trial on the {side}",
        problem: "the trial pod {namespace}/hcp-trial cannot get the backup: {output}; the \
            cluster's API was not stopped for this test",
        remedy: "etcd does not trust the store's TLS certificate, so give the store's certificate \
            authority, or send the backup through the API server",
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
        problem: "{name} has to be stopped, but would be unable to start after a stop, because \
            {cause}",
        remedy: "{remedy}",
        commands: placing(cause, cluster),
    }
    PodsDenied { name: String, answer: String } = "pods-denied" {
        place: "{namespace}/{name}",
        problem: "{name} has to be stopped, but would be unable to start after a stop, because the \
            API server denies its pods: {answer}",
        remedy: "exempt namespace {namespace} from that policy, or repair the webhook",
    }
    ReferenceMissing { name: String, cause: MissingReference, remedy: &'static str } = "reference-missing" {
        place: "{namespace}/{name}",
        problem: "{name} has to be stopped, but would be unable to start after a stop, because \
            {cause}",
        remedy: "{remedy}",
    }
    CannotPause { cause: String } = "cannot-pause" {
        place: "HostedCluster {cluster}",
        problem: "the restore cannot pause the cluster: {cause}",
        remedy: "a restore must set its own pause (spec.pausedUntil) on the HostedCluster and its \
            NodePools; if the cause is somebody else's pause, ask its owner to end it, and repeat \
            the restore right afterwards; for any other cause, check whether the HostedCluster or \
            NodePool is being deleted or has an invalid annotation hcp-core/pause",
        next: [Unpause],
    }
    SignerReplaced = "etcd-signer-replaced" {
        place: "Secret {namespace}/etcd-signer",
        problem: "the CA in ConfigMap {namespace}/etcd-ca has not signed the certificates of etcd, \
            so a member that restarts cannot join",
        remedy: "renew the certificates, which restarts etcd and the API servers; after that, a restore may be unnecessary",
        commands: [remedy_command("renew-etcd-certificates", cluster)],
    }
    // The condition under which a remedy is safe does not hold.
    RemedyUnsafe { cause: String } = "remedy-unsafe" {
        place: "HostedCluster {cluster}",
        problem: "this repair command does not apply now: {cause}",
        remedy: "if another command suggested this repair, \
            run that command again to see whether the repair is still needed",
    }
    NamespaceTerminating { name: String } = "namespace-terminating" {
        place: "Namespace {name} on the destination",
        problem: "namespace {name} on the destination is terminating, so it accepts no objects",
        remedy: "wait until the namespace is gone; its conditions name what blocks the deletion",
        next: [Wait],
    }
    SiteIsSource = "site-is-source" {
        place: "the management cluster",
        problem: "the backups come from this very management cluster, so no standby management cluster was checked",
        remedy: "use the kubeconfig context of the standby management cluster",
    }
    QuotaExceeded { quota: String, resource: String, used: String, hard: String } = "quota-exceeded" {
        place: "ResourceQuota {namespace}/{quota}",
        problem: "ResourceQuota {quota} allows {hard} for {resource}, and {used} are in use, so \
            the pods that this operation stops could not be created again",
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
        problem: "somebody has removed the pause (spec.pausedUntil) of {object}, so the API was \
            not stopped; the field managers of its spec are: {managers}",
        remedy: "find the field manager or the policy that resets spec.pausedUntil, keep it from \
            doing so, and run again; or undo the operation",
        next: [Undo],
    }
}
