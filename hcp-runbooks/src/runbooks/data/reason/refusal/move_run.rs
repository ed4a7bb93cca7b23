//! Refusals during a move and its undo.

use super::subject::subject;

subject! {
    (cluster, namespace):

    // During a move
    PlanOutdated = "plan-outdated" {
        place: "HostedCluster {cluster} on the source",
        problem: "the release or the secret encryption of {cluster} has changed since the move was \
            planned",
        remedy: "repeat the command to plan again with the current settings",
        next: [Wait],
    }
    NoLongerMovable = "no-longer-movable" {
        place: "HostedCluster {cluster} on the source",
        problem: "{cluster} or one of the management clusters has changed since the move began, \
            and the checks that the move repeats before it stops the cluster's API no longer pass",
        remedy: "undo the move first; then remove the other obstacles in this list, and begin a \
            new move",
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
        problem: "somebody has started or recreated {cluster} on the destination outside of this \
            move, so this move must not change either management cluster",
        remedy: "instead of repeating the command, finish by hand: keep the management cluster whose \
            kube-apiserver has the newest writes, and stop the control plane on the other one \
            (pause it, and scale its Deployments to 0); for a table that tells which side to keep, \
            and for the commands, {BY_HAND}",
    }
    AnotherCluster { side: Side, uid: String } = "another-cluster" {
        place: "HostedCluster {cluster} on the {side}",
        problem: "somebody has created another {cluster} (a HostedCluster with UID {uid}) on the \
            {side}, and this operation would delete its control-plane namespace {namespace} \
            there",
        remedy: "to continue, remove the HostedCluster with that UID on the {side}; if its \
            spec.infraID is that of the cluster that moves, pause it and remove its finalizers \
            first, or its operator deletes what the running cluster needs",
    }
    SmallTemplate { size: String, needed: u64 } = "small-template" {
        place: "StatefulSet {namespace}/etcd on the source",
        problem: "the volumes of etcd on the destination would have a size of only {size}, and the \
            backup needs {needed} MB",
        remedy: "if the move or recovery has begun (it is then reported as unfinished), undo it \
            with the option undo; then, for a move, compact and defragment etcd on the source; \
            for a recovery, choose a smaller backup",
    }
    FieldsDropped { object: String, answer: String } = "fields-dropped" {
        place: "{object} on the destination",
        problem: "the destination would drop fields of {object} ({answer})",
        remedy: "undo the operation, and give the destination the same CRDs and feature gates as \
            the source",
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
        problem: "the source has received so many writes since the first backup of this move that \
            the etcd revision would go backwards on the destination",
        remedy: "undo the move, and begin again",
        next: [Undo],
    }
    NoBackupOnRecord = "no-backup-on-record" {
        place: "Lease {namespace}/hcp-runbook on the source",
        problem: "the saved progress of this move names no backup to restore, so it is incomplete, and \
            the move cannot fill etcd on the destination",
        remedy: "do not resume; undo the move, by adding the option undo to its command; if that is \
            refused too, start the cluster on one management cluster \
            by hand: {BY_HAND}",
    }
    LateWrites { write: String } = "late-writes" {
        place: "StatefulSet {namespace}/etcd on the source",
        problem: "{cluster} has new writes on the source ({write}): somebody has started an API \
            server there, or an API server process still runs although its pod is gone",
        remedy: "undo the move, which keeps all writes, and begin again",
        next: [Undo],
    }
    WritesOnBothSides { write: String, remedy: Remedy } = "writes-on-both-sides" {
        place: "StatefulSet {namespace}/etcd on both sides",
        problem: "the API of {cluster} has run on the destination, and etcd on the source was also \
            written to after the move had stopped the API there ({write}), so both sides may have \
            new writes (split brain)",
        remedy: "two control planes may be running now, so act at once (this program stops the \
            control plane on the side that you give up): {remedy}",
        next: remedy.actions(),
    }
    SignerLost { side: Side, name: String } = "signer-lost" {
        place: "Secret {namespace}/{name} on the {side}",
        problem: "Secret {namespace}/{name} is missing or has a new key on the {side}, so \
            certificates or tokens of the cluster may be invalid there",
        remedy: "copy the Secret's data from the other management cluster, and restart the pods \
            that use the Secret; if you have replaced the key on purpose, delete the Secret on the \
            other management cluster",
    }
    MachinesDiffer { machines: String } = "machines-differ" {
        place: "Namespace {namespace} on the destination",
        problem: "Machines or the Cluster API objects that own them were created, changed or \
            deleted on the destination ({machines}); the Machines there are paused now",
        remedy: "find out why, then undo the move; if that is refused, {BY_HAND}",
        next: [Undo],
    }
    MachineLeftBehind { side: Side, name: String, provider_id: String } = "machine-left-behind" {
        place: "Machine {namespace}/{name} on the {side}",
        problem: "the hosted cluster no longer needs the {side}, but Machine {namespace}/{name} \
            exists only on the {side}, so removing the cluster there would orphan the Machine's \
            instance",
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
        problem: "a controller changes {object} continuously, so the object cannot be deleted \
            safely",
        remedy: "look for that controller in metadata.managedFields of the object, and stop it",
    }
    SavedRootDamaged { map: String, key: String, error: String } = "saved-root-damaged" {
        place: "ConfigMap {namespace}/{map} on the destination",
        problem: "the copy of a HostedCluster or NodePool that an undo has saved under the key \
            {key} in ConfigMap {namespace}/{map} on the destination is damaged ({error})",
        remedy: "correct the JSON under that key, or remove the key from the ConfigMap, which \
            discards the saved copy",
    }

    UserVolumes { side: Side, count: usize, claim: String } = "user-volumes" {
        place: "Namespace {namespace} on the {side}",
        problem: "namespace {namespace} on the {side} has persistent volumes of the cluster's \
            users ({count}, such as {claim}), which no backup of hcp has",
        remedy: "save these volumes with OADP (Velero), delete these claims yourself (all \
            PersistentVolumeClaims there whose names begin with pvc-), and try again",
    }
    HubMissing = "hub-missing" {
        place: "the hub cluster of the multicluster engine (MCE) or of ACM",
        problem: "this move has protected the ManagedCluster of {cluster} against deletion, and \
            does not find that ManagedCluster now",
        remedy: "name the same MCE or ACM hub cluster as when the move began",
        next: [GiveHub],
    }
    OutageTooLong { cause: String } = "outage-too-long" {
        place: "HostedCluster {cluster} on the destination",
        problem: "the cluster's API has not come up on the destination within the downtime limit: \
            {cause}",
        remedy: "undo the move",
        next: [Undo],
    }
    WentBack { cause: String } = "went-back" {
        place: "HostedCluster {cluster} on the destination",
        problem: "the move of {cluster} was undone automatically, and the cluster's API runs on \
            the source again, with all writes; the reason was: {cause}",
        remedy: "correct that problem, and begin a new move",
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
        remedy: "finish the undo; if you cannot, abandon the undo, and resume the move",
        next: [Undo, AbandonUndo],
    }
    TooLateToUndo = "too-late-to-undo" {
        place: "Lease {namespace}/hcp-runbook on the source",
        problem: "the move cannot be undone: its last step has begun, and may have deleted objects \
            of the cluster on the source",
        remedy: "finish the move by running its command without the option undo, then move the \
            cluster back",
    }
    MembersNotReady { ready: i32 } = "members-not-ready" {
        place: "StatefulSet {namespace}/etcd on the source",
        problem: "only {ready} pods of etcd in {namespace} on the source are ready, but the undo \
            must restore the destination's data on all members",
        remedy: "repair the members that are not ready first, or resume the move",
    }
    TooLateToGiveUp = "too-late-to-give-up" {
        place: "StatefulSet {namespace}/etcd on the source",
        problem: "it is too late to give up the destination: the undo has begun to restore the \
            destination's data on the source",
        remedy: "undo without giving up the destination, which brings the cluster back to the \
            source, or abandon the undo, which resumes the move; if neither can finish, {BY_HAND}",
        next: [AbandonUndo],
    }
    BackupUnreadable { backup: String, error: String } = "backup-unreadable" {
        place: "the store",
        problem: "a backup that the undo needs ({backup}) is unreadable ({error}), and the undo \
            cannot replace it with a new backup of etcd on the destination",
        remedy: "repair the store or etcd on the destination, and undo again; only if both are \
            lost, {GIVE_UP}",
        next: [GiveUpDestination],
    }
    WritesDuringUndo = "writes-during-undo" {
        place: "StatefulSet {namespace}/etcd on the destination",
        problem: "the data of {cluster} have changed during the undo, which has stopped so that \
            it does not lose these writes",
        remedy: "if an API server process still runs on a node of the source or the destination \
            although its pod is gone, stop that process; then undo again",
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
        problem: "{setting} has changed during the move, so after an undo, the control plane on \
            the source might be unable to read the etcd data",
        remedy: "{remedy} (run its command without the option undo), and then move the cluster \
            back",
        next: remedy.actions(),
    }
}
