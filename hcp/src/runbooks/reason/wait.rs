//! Everything that a step can wait for. Programs rely on the ids.

use super::remedy::{ANEW, GIVE_UP, Remedy};
use super::text::reasons;
use crate::NextAction::{
    ExpectNodes, GiveStoreCa, GiveUpDestination, LeaveSilentNodes, RestoreAnew,
};
use crate::runbooks::location::Side;

reasons! {
    /// The part of a step's goal that is missing.
    Wait(cluster, namespace):

    // Requests
    RequestFailed { cause: String } = "request-failed" {
        place: "Namespace {namespace}",
        problem: "{cause}",
    }
    SlowAnswers = "slow-answers" {
        place: "Namespace {namespace}",
        problem: "a Kubernetes API or etcd answers slowly, or not at all",
    }
    ChangeReverted { side: Side, change: String } = "change-reverted" {
        place: "Namespace {namespace} on the {side}",
        problem: "a change on the {side} has not lasted ({change})",
        remedy: "if this goes on, stop the tool that takes it back",
    }

    // Operators
    PauseUnconfirmed { side: Side, gaps: String } = "pause-unconfirmed" {
        place: "HostedCluster {cluster} on the {side}",
        problem: "waiting for the operators",
        details: "{gaps}",
    }
    UnpauseUnconfirmed { side: Side, problem: String } = "unpause-unconfirmed" {
        place: "HostedCluster {cluster} on the {side}",
        problem: "{problem}",
    }
    RecoveryJobRuns { side: Side } = "recovery-job-runs" {
        place: "Job {namespace}/etcd-recovery on the {side}",
        problem: "HyperShift's Job etcd-recovery must stop",
    }
    OperatorNotReady { side: Side } = "operator-not-ready" {
        place: "Deployment hypershift/operator on the {side}",
        problem: "Deployment hypershift/operator on the {side} has no ready pod",
        remedy: "repair the operator",
    }
    PausedByPerson { side: Side, name: String, until: String } = "paused-by-person" {
        place: "{name} on the {side}",
        problem: "somebody has paused {name} (pausedUntil: {until}), so its status is old",
        remedy: "unpause {name}",
    }
    ClusterUnavailable { side: Side, message: String } = "cluster-unavailable" {
        place: "HostedCluster {cluster} on the {side}",
        problem: "the cluster is not available: {message}",
    }
    ClusterUnseen { side: Side } = "cluster-unseen" {
        place: "HostedCluster {cluster} on the {side}",
        problem: "the operator has not looked at the cluster yet",
    }
    RoutesMissing = "routes-missing" {
        place: "Namespace {namespace} on the source",
        problem: "the operators have not created the routes and load balancers again",
    }
    NamespaceRemains { side: Side, conditions: String } = "namespace-remains" {
        place: "Namespace {namespace} on the {side}",
        problem: "{conditions}",
    }

    // Pods
    PodsMustEnd { side: Side, pods: String } = "pods-must-end" {
        place: "Namespace {namespace} on the {side}",
        problem: "{pods} must end",
    }
    PodsDoNotEnd { side: Side, pods: String } = "pods-do-not-end" {
        place: "Namespace {namespace} on the {side}",
        problem: "{pods} must end",
        remedy: "if a node is dead, switch it off, and delete its pod with --force",
    }
    PodsOutdated { side: Side } = "pods-outdated" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "pods of etcd must start anew",
    }
    PodsNotReady { side: Side, name: String, ready: i32, replicas: i32, problems: String }
    = "pods-not-ready" {
        place: "{namespace}/{name} on the {side}",
        problem: "{ready} of {replicas} pods of {name} are ready{problems}",
    }
    PodsMissing { side: Side, count: i32, replicas: i32 } = "pods-missing" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "{count} of {replicas} pods of etcd are there",
    }
    ScriptRuns { side: Side, problems: String } = "script-runs" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "hcp-restore has not ended{problems}",
    }
    DownloadUntrusted { side: Side, pod: String } = "download-untrusted" {
        place: "Pod {namespace}/{pod} on the {side}",
        problem: "{pod} cannot download the backup",
        remedy: "etcd does not trust the store, so give its certificate authority, and continue",
        next: [GiveStoreCa],
    }
    DeploymentDown { side: Side, name: String } = "deployment-down" {
        place: "Deployment {namespace}/{name} on the {side}",
        problem: "{name} has no ready pod",
        remedy: "look at its pods, and at those of kube-apiserver, which it may wait for; if the \
            Deployment is missing or has no replicas, end every pause of the cluster",
    }
    DeploymentMissing { name: String } = "deployment-missing" {
        place: "Deployment {namespace}/{name} on the destination",
        problem: "Deployment {name} is missing or stopped on the destination",
        remedy: "look at the log of control-plane-operator there; if no operator creates {name}, \
            create it there yourself, or delete it on the source",
    }

    // etcd
    MemberSilent { side: Side, member: String, table: String } = "member-silent" {
        place: "Pod {namespace}/{member} on the {side}",
        problem: "{member} does not answer this program, so the data cannot be compared",
        details: "{table}",
    }
    StoresDiffer { side: Side, table: String } = "stores-differ" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "the members do not hold the same restored data",
        details: "{table}",
    }
    AlarmInBackup { side: Side } = "alarm-in-backup" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "an alarm was raised when the backup was taken, and must end",
    }
    EtcdAlarm { side: Side, table: String } = "etcd-alarm" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "etcd has an alarm, and refuses writes",
        remedy: "remove the cause, and disarm it",
        details: "{table}",
    }
    EtcdDown { side: Side, table: String } = "etcd-down" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "etcd does not serve",
        details: "{table}",
    }
    OldDataDown { table: String } = "old-data-down" {
        place: "StatefulSet {namespace}/etcd",
        problem: "etcd does not serve",
        remedy: "if the old data are gone, {ANEW}",
        details: "{table}",
        next: [RestoreAnew],
    }
    MembersUnhealthy { side: Side, healthy: i32, members: i32, table: String }
    = "members-unhealthy" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "{healthy} of {members} members of etcd are healthy",
        remedy: "repair the others",
        details: "{table}",
    }
    HistoryHidden { side: Side, remedy: Remedy } = "history-hidden" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "etcd on the {side} does not tell this program if it has new writes",
        remedy: "start etcd there or repair the connection, or {remedy}",
        next: remedy.actions(),
    }
    DestinationBackupFails { cause: String } = "destination-backup-fails" {
        place: "StatefulSet {namespace}/etcd on the destination",
        problem: "{cause}",
        remedy: "if etcd there is lost, {GIVE_UP}",
        next: [GiveUpDestination],
    }

    // Nodes
    NodesUncounted { side: Side, pool: String, condition: String } = "nodes-uncounted" {
        place: "NodePool {pool} on the {side}",
        problem: "NodePool {pool} reports no nodes while {condition}",
    }
    NodesMissing { side: Side, pool: String, ready: i64, wanted: i64 } = "nodes-missing" {
        place: "NodePool {pool} on the {side}",
        problem: "{ready} of {wanted} nodes of {pool} have found the {side}",
        remedy: "if no more come, check DNS, the conditions of the pool, and the Machines in \
            {namespace}: a paused one does not report its node; if a computer has died, \
            expect fewer nodes, and go on",
        next: [ExpectNodes],
    }
    HeartbeatMissing { side: Side, machine: String } = "heartbeat-missing" {
        place: "Machine {namespace}/{machine} on the {side}",
        problem: "waiting for a heartbeat of the node of Machine {machine}",
        remedy: "if none reaches the {side} in a minute, check DNS, the conditions of its pool, \
            and that the Machine is not paused",
    }
    NodesMustReport = "nodes-must-report" {
        place: "HostedCluster {cluster} on the source",
        problem: "the nodes need two minutes to report",
    }

    // A recovery
    Listening = "listening" {
        place: "HostedCluster {cluster} on the destination",
        problem: "listening for the heartbeats of the nodes",
    }
    NodesSilent { machines: String, hosts: String } = "nodes-silent" {
        place: "Namespace {namespace} on the destination",
        problem: "the nodes of these machines have not reported: {machines}",
        remedy: "check that DNS leads {hosts} to the destination; if the instances are gone, \
                 go on without their nodes",
        next: [LeaveSilentNodes],
    }
    MachineUnadopted { machine: String } = "machine-unadopted" {
        place: "Machine {namespace}/{machine} on the destination",
        problem: "Machine {machine} has no node with a heartbeat yet",
        remedy: "if this lasts, look at its conditions; if its instance has died, delete the \
                 Machine",
    }
}
