//! Refusals of a recovery, and of the clean-up after it.

use super::subject::subject;

subject! {
    (cluster, namespace):

    // A recovery
    NoWholeBackup = "no-whole-backup" {
        place: "the store",
        problem: "no backup of {cluster} with its Kubernetes objects and encryption keys was found or named",
        remedy: "check the backup store and the cluster name; a backup of etcd alone can only be \
                 restored in place",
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
        problem: "Secrets in the backup need the encryption key {key}, which is not among the Kubernetes objects saved with the backup",
        remedy: "supply that key, or name a backup from before or after the key's rotation",
        next: [SupplyKey, NameBackup],
    }
    TooManyKeys { keys: String } = "too-many-keys" {
        place: "the store",
        problem: "Secrets in the backup need more encryption keys than a new control plane keeps: \
            {keys}",
        remedy: "name a backup or a point in time from before or after the key rotation",
        next: [NameBackup],
    }
    DataNewer { data: String, objects: String } = "data-newer" {
        place: "the store",
        problem: "the etcd data are from OpenShift {data}, but the saved HostedCluster has {objects}",
        remedy: "name the release image that matches the etcd data, or a backup from before the upgrade",
        next: [NameRecoveredRelease, NameBackup],
    }
    OwnerRecreates { owner: GitOps, objects: String, command: ShellCommand } = "owner-recreates" {
        place: "HostedCluster {cluster} on the source",
        problem: "{owner} owns {objects}, and would create a twin of the cluster (a second cluster with the same infraID) on the source",
        remedy: "take the cluster out of GitOps: switch off that tool's sync, remove its ownership \
            labels and annotations on the source management cluster with the printed command, and \
            only then take these objects out of Git or the policy, with pruning off",
        commands: [command.clone()],
    }
    MirrorDiffers { pools: String, image: String } = "mirror-differs" {
        place: "Deployment hypershift/operator on the destination",
        problem: "the destination management cluster uses other names for the release's images \
            ({image}), so it would replace the nodes of {pools} during the move",
        remedy: "give the HyperShift operators of both management clusters the same --registry-overrides, and wait for the rollout",
    }
    NoPrivatePlatform { platform: String } = "no-private-platform" {
        place: "Deployment hypershift/operator on the destination",
        problem: "{cluster} is private, but the destination management cluster creates no private endpoints",
        remedy: "install its operator with --private-platform={platform}",
    }
    PrivateOnAzure = "private-on-azure" {
        place: "HostedCluster {cluster}",
        problem: "on Azure, the private endpoint of the nodes would keep pointing at the source management cluster",
        remedy: "leave this cluster on its management cluster",
    }
    Contested { what: String, other: String } = "contested" {
        place: "the destination",
        problem: "{other} also needs {what}",
        remedy: "recover one of the two clusters on another management cluster",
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
        problem: "{cluster} wrote a backup or continuous-backup data to the store at {time:.0}, so \
            its old control plane is still running",
        remedy: "move the cluster instead of recovering it, or switch the source off (the old \
            management cluster)",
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
        problem: "{cluster} has started on the destination management cluster, and may have new \
                  writes that an undo would lose",
        remedy: "finish the recovery, or {STUCK_RECOVERY}",
    }
    ClusterAppeared = "cluster-appeared" {
        place: "HostedCluster {cluster} on the destination",
        problem: "somebody has created {cluster} during its recovery, perhaps Argo CD",
        remedy: "the recovery cannot be resumed while that HostedCluster exists, but do not \
            delete it, because its operator would delete the machines; stop the tool that has \
            created it, and continue by hand: {STUCK_RECOVERY}",
    }
    SourceRuns { time: Timestamp } = "source-runs" {
        place: "the store",
        problem: "the old etcd of {cluster} was backed up at {time:.0}, so the old control plane is still running",
        remedy: "undo the recovery; then move the cluster instead of recovering it, or switch the \
            source off (the old management cluster) and begin again",
        next: [Undo],
    }
    SignerDiffers { name: String } = "signer-differs" {
        place: "Secret {namespace}/{name} on the destination",
        problem: "Secret {namespace}/{name} is missing or differs from the backup, so \
                  certificates or tokens of the cluster are invalid",
        remedy: "download the backup's Kubernetes objects (the file BACKUP-ID.json.age beside its \
            snapshot in the store), decrypt them with `age --decrypt` and the private age key of \
            this recovery, and copy the Secret's data from there",
    }
    MachinesGone { machines: String } = "machines-gone" {
        place: "Namespace {namespace} on the destination",
        problem: "somebody has deleted {machines}, so the NodePools would create new machines as \
            replacements",
        remedy: "to accept these replacements, continue without the missing nodes",
        next: [LeaveSilentNodes],
    }

    // A clean-up
    NotSuperseded { why: &'static str } = "not-superseded" {
        place: "HostedCluster {cluster} on the source",
        problem: "cannot confirm that {cluster} on the source management cluster is only an \
            outdated leftover that is safe to remove: {why}",
        remedy: "check the name, and that you have not swapped source and destination: give the \
            management cluster that has the cluster now as the destination",
    }
}
