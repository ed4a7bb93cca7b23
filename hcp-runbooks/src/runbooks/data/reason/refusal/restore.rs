//! Refusals of a restore and its undo, and about the backup on its way to the members.

use super::subject::subject;

subject! {
    (cluster, namespace):

    // Obstacles to a restore
    NewerManifest { manifest: String } = "newer-manifest" {
        place: "the store",
        problem: "a newer version of this program has written {manifest}, which may be the newest \
            backup",
        remedy: "update this program, or name a backup",
        next: [NameBackup],
    }
    NewestInDoubt { entry: String } = "newest-backup-in-doubt" {
        place: "the store",
        problem: "the newest backup is in doubt, because a newer entry in the store is unusable: {entry}",
        remedy: "repair or remove that entry, or name a backup",
        next: [NameBackup],
    }
    // Two clusters are backed up under one name, and the store cannot tell which is the production.
    BranchInDoubt { cause: String } = "branch-in-doubt" {
        place: "the store",
        problem: "{cause}",
        remedy: "for this operation, it is enough to name a backup of the production cluster by \
            its id",
        next: [NameBackup, AcceptBranch],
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
    NewestBackupLacksData { cause: String } = "newest-backup-lacks-data" {
        place: "the store",
        problem: "the newest backup lacks data: {cause}",
        remedy: "choose the last good data, or accept the present data",
        next: [ChooseLastGood, AcceptLoss],
    }
    // Recorded changes are missing or unusable, or an import may have later writes.
    NewestDataInDoubt { cause: String } = "newest-data-in-doubt" {
        place: "the store",
        problem: "{cause}",
        remedy: "name a backup, or a recorded moment",
        next: [NameBackup, NameMoment],
    }
    NewestBackupUndone { older: String, newest: String } = "newest-backup-undone" {
        place: "the store",
        problem: "etcd has gone back to the data of an earlier backup ({older}), as happens when a \
            restore is undone; the newest backup ({newest}) is of another etcd cluster, such as \
            the one that the undone restore had created",
        remedy: "choose a backup by its id: the earlier backup for the data that etcd is running \
            on now, or the newest backup only if you want the data of that other etcd cluster",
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
        problem: "the request names both a backup and a point in time",
        remedy: "choose either a backup or a point in time",
    }
    FoldDiffers { backup: String } = "fold-differs" {
        place: "the store",
        problem: "the point-in-time backup {backup} can no longer be rebuilt identically, because \
            the backup that it was built on is gone",
        remedy: "undo the operation, and begin again",
        next: [Undo],
    }
    NoReplicas { name: &'static str } = "no-replicas" {
        place: "{namespace}/{name}",
        problem: "{name} in {namespace} is missing or has no replicas, so it is unknown how many \
            replicas to start after the restore",
        remedy: "first make sure that {name} exists, and scale it to its normal number of replicas",
    }
    RestoreUnfinished { backup: String } = "restore-unfinished" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "a restore of {cluster} from {backup} is not finished",
        remedy: "resume that restore without naming a backup, undo it, or {ANEW}",
        next: [Undo, RestoreAnew],
    }
    RestoreForgotten { backup: String, since: Timestamp } = "restore-forgotten" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "a restore from {backup} was begun at {since:.0}, and is still in its first \
            step; after more than an hour, it is not resumed unless you name the backup to use",
        remedy: "choose a backup by its id, or undo that restore",
        next: [NameBackup, Undo],
    }
    EtcdChanged = "etcd-changed" {
        place: "StatefulSet {namespace}/etcd",
        problem: "etcd of {cluster} was changed since this restore was planned, for example by another restore",
        remedy: "look at the cluster, and plan again if you still need a restore",
    }

    // During a restore and its undo
    RestoreReplaced = "restore-replaced" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "another restore has replaced this restore, so this one cannot continue",
        remedy: "to see the other restore, repeat the command as a dry run",
    }
    RestoreBeingUndone = "restore-being-undone" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "this restore is being undone",
        remedy: "finish the undo; if you cannot, {ANEW}",
        next: [Undo, RestoreAnew],
    }
    RestoredDataNotServed { since: Timestamp } = "restored-data-not-served" {
        place: "StatefulSet {namespace}/etcd",
        problem: "the API servers were started after the restore that began at {since:.0}, but \
            etcd is now down or no longer has the restored data",
        remedy: "repair etcd and run again, or {ANEW}",
        next: [RestoreAnew],
    }
    RestoredDataWritten { since: Timestamp } = "restored-data-written" {
        place: "StatefulSet {namespace}/etcd",
        problem: "the unfinished restore that began at {since:.0} has replaced etcd's data, and \
            etcd has received writes since, which resuming the restore could erase; \
            kube-apiserver does not serve now",
        remedy: "to keep these writes, get Deployment {namespace}/kube-apiserver running and run \
            again, which only ends the restore; to discard them, {ANEW}",
        next: [RestoreAnew],
    }
    RestoreOutdated { since: Timestamp, remedy: Remedy } = "restore-outdated" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "an unfinished restore was planned at {since:.0}, and the cluster has served \
            requests or was backed up since then, so resuming that restore could discard newer \
            data",
        remedy: "{remedy}",
        next: remedy.actions(),
    }
    RestoreClosed { run: &'static str, since: Timestamp } = "restore-closed" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "{run} that began at {since:.0} was left unfinished, and the cluster has been in \
            use since then, so that operation has now been ended instead of resumed",
        remedy: "no new restore has begun; if you still need a restore, start a new one",
    }
    ReplacementHasNoUndo = "replacement-has-no-undo" {
        place: "Lease {namespace}/hcp-runbook",
        problem: "this restore replaces an earlier, unfinished restore, and cannot be undone",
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
        problem: "etcd in {namespace} had no quorum before this restore, so the restore cannot be \
            undone: members without data might start an empty cluster",
        remedy: "finish the restore (repeat the command that began it, without undo), or {ANEW}; \
            each etcd volume keeps its old data in the directory data.before-…; \
            if etcd has regained its quorum by itself, {BY_HAND}",
        next: [RestoreAnew],
    }
    WritesCannotBeSaved = "writes-cannot-be-saved" {
        place: "StatefulSet {namespace}/etcd",
        problem: "etcd in {namespace} does not serve requests, so the writes that it may have \
            received since the restore cannot be backed up",
        remedy: "repair etcd and undo again, or {ANEW}",
        next: [RestoreAnew],
    }
    LastWritesMissing = "last-writes-missing" {
        place: "StatefulSet {namespace}/etcd",
        problem: "the undo cannot finish: the members of etcd in {namespace} that answer lack the \
            last writes from before the restore, which the volume of another member may have",
        remedy: "a backup may lack these writes too, and a new restore does not merge them in, so \
            if you need them, first copy the old data from the volumes of all members (the \
            directories whose names begin with data.before-); then {ANEW}, \
            such as the newest from before the restore",
        next: [RestoreAnew],
    }
    OldDataGone = "old-data-gone" {
        place: "StatefulSet {namespace}/etcd",
        problem: "etcd in {namespace} still has the restored data after the undo, because the \
            directories data.before-…, which held the old data, are gone from its volumes",
        remedy: "{ANEW}",
        next: [RestoreAnew],
    }

    // Backups and their way to the members
    NoUrl = "no-url" {
        place: "the delivery of the backup",
        problem: "etcd members can download a backup themselves only if it is in S3, uncompressed and unencrypted",
        remedy: "send the backup through the API server",
        next: [DeliverThroughApiServer],
    }
    MemberUnreadable { member: String, cause: String } = "member-unreadable" {
        place: "Pod {namespace}/{member}",
        problem: "the data of etcd member {member} cannot be backed up: {cause}",
        remedy: "choose another member, or restore a backup",
    }
    NotWhole { state: &'static str, remedy: &'static str, may_pass: bool } = "not-whole" {
        place: "HostedCluster {cluster}",
        problem: "no backup of {cluster} with its Kubernetes objects was taken, because the \
            cluster {state}",
        remedy: "{remedy}",
        next: wait_if(*may_pass),
    }
}
