//! Refusals before a move begins.

use super::subject::subject;

subject! {
    (cluster, namespace):

    // Obstacles to a move
    SameSides = "same-sides" {
        place: "the two clients",
        problem: "the source and the destination are the same management cluster",
        remedy: "check the kubeconfig contexts of the source and the destination",
    }
    OtherSides = "other-sides" {
        place: "the two clients",
        problem: "{cluster} is being moved to a different destination than the one given now",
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
        remedy: "check the cluster's name and both kubeconfig contexts",
    }
    OnBothSides = "on-both-sides" {
        place: "Lease {namespace}/hcp-runbook on the source",
        problem: "both management clusters have {cluster} with the same spec.infraID, and no move \
            is on record (Lease {namespace}/hcp-runbook on the source)",
        remedy: "{TOUCH_NOTHING}; to find the live copy, look on both for replicas of Deployment \
            {namespace}/kube-apiserver, and at which one the nodes reach; to keep one copy and \
            stop the other (pause it, and scale its Deployments to 0), {BY_HAND}",
    }
    PausedByLostRun = "paused-by-lost-run" {
        place: "Lease {namespace}/hcp-runbook on the source",
        problem: "a move or a restore has paused {cluster}, and the saved progress of that \
            operation is gone (Lease {namespace}/hcp-runbook on the source)",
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
            destination would not find the host of that AgentMachine, and would provision another \
            bare-metal host",
        remedy: "update the multicluster engine (MCE) to 2.9 or newer, whose Cluster API provider \
            for Agents writes the AgentMachine's name into that label",
    }
    HostAttached { host: String } = "host-attached" {
        place: "{host} on the source",
        problem: "{cluster} cannot move: Metal3 controls {host}, and Metal3 on both management \
            clusters would control that host during the move",
        remedy: "give the host the annotation baremetalhost.metal3.io/detached until the move has ended",
    }
    HostTaken { host: String } = "host-taken" {
        place: "{host} on the destination",
        problem: "the destination has {host} already",
        remedy: "the move is refused until that object is deleted on the destination; find out who \
            has created it; deleting it can wipe the running host, so \
            first protect the host as {PLATFORMS} says",
    }
    NoAgentNamespace { agents: String } = "no-agent-namespace" {
        place: "Namespace {agents} on the destination",
        problem: "the destination has no namespace {agents}, which the Agents of {cluster} need",
        remedy: "create it",
    }
    PortTaken { port: i64, service: String } = "port-taken" {
        place: "{service} on the destination",
        problem: "the nodes of {cluster} connect to node port {port}, which {service} already uses \
            on the destination",
        remedy: "give that Service another node port, or choose another destination",
    }
    AddressesStay { cause: String } = "addresses-stay" {
        place: "HostedCluster {cluster} on the source",
        problem: "nodes and users would not find {cluster} after the move: {cause}",
        remedy: "if the problem is with external DNS, correct it; otherwise confirm that you will \
            point the cluster's addresses at the destination yourself, by changing their DNS \
            records or by moving an IP address there",
        next: [MoveAddressesByHand],
    }
    NoWayBack = "no-way-back" {
        place: "the backup store",
        problem: "the store has no recipients (public age keys), so the move cannot back up the \
            objects and keys of {cluster}, and losing a management cluster could lose the cluster",
        remedy: "give the store recipients, or confirm that the move may begin without a whole backup",
        next: [GiveRecipients, MoveWithoutWholeBackup],
    }
    DestinationRefuses { problem: String } = "destination-refuses" {
        place: "the HyperShift operator on the destination",
        problem: "a test with a paused copy of the HostedCluster (hcp-trial-…) shows that the \
            operator of the destination would not start {cluster}: {problem}; the cluster's API \
            was not stopped for this test",
        remedy: "repair the cause and try again, or undo the move; if the problem affects only the \
            copy, and would not affect the real cluster, skip this test (the trial)",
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
        problem: "{cluster} cannot move, because status.version.history has no valid version ({error})",
        remedy: "wait until the status of the HostedCluster has a version",
        next: [Wait],
    }
    UnsupportedVersion { version: String, oldest: String, newest: String }
    = "unsupported-version" {
        place: "the HyperShift operator on the destination",
        problem: "{cluster} cannot move: it has version {version}, and the operator of the \
            destination only supports {oldest} to {newest}",
        remedy: "first upgrade the destination's operator if the version is above that range, or \
            the hosted cluster if it is below",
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
        problem: "the HyperShift operator would not start the control plane of {cluster} on any \
            management cluster while {condition}",
        remedy: "first correct the problem that this condition of the HostedCluster reports",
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
        problem: "the destination has another {object}, which would conflict with the \
            HostedCluster or the NodePools of {cluster}",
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
        problem: "{object} on the destination would be garbage-collected with its owner {owner}, \
            but {cluster} needs that object, too",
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
        problem: "this operation would delete namespace {namespace} on the {side}, which contains \
            HostedCluster {name}",
        remedy: "do not delete that HostedCluster by hand, because its operator would delete what the \
            running cluster needs; if it is a twin (a leftover copy of a cluster that runs \
            elsewhere with the same infraID), remove it with the clean-up operation for \
            {namespace}/{name}, not for {cluster}; otherwise, {BY_HAND}",
        next: [CleanUp],
    }
}
