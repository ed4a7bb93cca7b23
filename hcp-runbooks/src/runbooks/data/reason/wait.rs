//! Everything that a step can wait for. Programs rely on the ids.

use super::commands::{fence, placing, restart_dns};
use super::remedy::{ANEW, GIVE_UP, Remedy};
use super::text::reasons;
use crate::NextAction::{
    ExpectNodes, GiveStoreCa, GiveUpDestination, LeaveSilentNodes, MoveAddressesByHand,
    RestoreAnew, SkipNetworkRestart,
};
use crate::runbooks::data::location::Side;
use crate::runbooks::data::view::workloads::{ETCD, PREPARER, RECOVERY_JOB};
use hcp_etcd::internal::scheduling::Unplaced;

reasons! {
    /// The part of a step's goal that is missing.
    Wait(cluster, namespace):

    OldRecordsRemain = "old-records-remain" {
        place: "the DNS zone of {cluster}",
        problem: "waiting for external DNS on the management cluster that the hosted cluster is \
            leaving to delete the old DNS records",
    }
    DnsCached { side: Side } = "dns-cached" {
        place: "Deployment hypershift/external-dns on the {side}",
        problem: "no node reaches the {side}, whose external DNS may have the old records in its cache",
        remedy: "when external DNS on the other management cluster has deleted its records for the \
            cluster's host names, run this on the {side}",
        commands on side: [restart_dns()],
    }
    // Requests
    // A request to a Kubernetes API, etcd or the store has failed, and is repeated.
    RequestFailed { cause: String } = "request-failed" {
        place: "Namespace {namespace}",
        problem: "{cause}",
    }
    SlowAnswers = "slow-answers" {
        place: "Namespace {namespace}",
        problem: "a Kubernetes API or etcd answers slowly, or not at all; this program retries \
            until the step reaches its time limit",
    }
    ChangeReverted { side: Side, change: String } = "change-reverted" {
        place: "Namespace {namespace} on the {side}",
        problem: "somebody has reverted the change \"{change}\", which this program made \
            for the {side}, so this program makes the change again",
        remedy: "if this goes on, stop the tool that reverts the change, such as Argo CD",
    }

    // Operators
    PauseUnconfirmed { side: Side, gaps: String } = "pause-unconfirmed" {
        place: "HostedCluster {cluster} on the {side}",
        problem: "waiting for the operators to confirm the pause",
        details: "{gaps}",
    }
    // The operators have not confirmed the end of the pause.
    UnpauseUnconfirmed { side: Side, problem: String } = "unpause-unconfirmed" {
        place: "HostedCluster {cluster} on the {side}",
        problem: "{problem}",
    }
    PauseIsNew = "pause-is-new" {
        place: "HostedCluster {cluster}",
        problem: "checking for some seconds that nothing removes the cluster's pause (spec.pausedUntil); the API is not stopped yet",
    }
    RecoveryJobRuns { side: Side } = "recovery-job-runs" {
        place: "Job {namespace}/etcd-recovery on the {side}",
        problem: "waiting for the pods of HyperShift's Job etcd-recovery to stop",
    }
    OperatorNotReady { side: Side } = "operator-not-ready" {
        place: "Deployment hypershift/operator on the {side}",
        problem: "Deployment hypershift/operator on the {side} has no ready pod",
        remedy: "repair the operator",
    }
    PausedByPerson { side: Side, name: String, until: String } = "paused-by-person" {
        place: "{name} on the {side}",
        problem: "somebody has paused {name} (pausedUntil: {until}), so its status is outdated",
        remedy: "unpause {name}",
    }
    ClusterUnavailable { side: Side, message: String } = "cluster-unavailable" {
        place: "HostedCluster {cluster} on the {side}",
        problem: "the cluster is not available: {message}",
    }
    OperatorFails { side: Side, condition: String } = "operator-fails" {
        place: "HostedCluster {cluster} on the {side}",
        problem: "the HyperShift operator cannot start the control plane: {condition}",
        remedy: "if this lasts, correct the problem that this condition of the HostedCluster \
            reports",
    }
    ClusterUnseen { side: Side } = "cluster-unseen" {
        place: "HostedCluster {cluster} on the {side}",
        problem: "the HyperShift operator has not reconciled the cluster yet",
    }
    RoutesMissing = "routes-missing" {
        place: "Namespace {namespace} on the source",
        problem: "waiting for the operators on the source to recreate the cluster's Routes and \
            load balancers; nodes that cannot reach the API would look broken, and be replaced",
    }
    AddressesCannotFollow { cause: String } = "addresses-cannot-follow" {
        place: "HostedCluster {cluster} on the destination",
        problem: "the routes of the source cannot be deleted yet: {cause}",
        remedy: "correct this problem if you can, or else confirm that you will point DNS at the \
            destination yourself",
        next: [MoveAddressesByHand],
    }
    AddonMustPass = "addon-must-pass" {
        place: "the hub cluster of the multicluster engine (MCE) or of ACM",
        problem: "waiting a minute before the deletion protection of the ManagedCluster is \
            removed, so that the multicluster engine (MCE) does not delete the ManagedCluster",
    }
    GoingBack { cause: String } = "going-back" {
        place: "HostedCluster {cluster} on the destination",
        problem: "the move is being undone now: {cause}",
    }
    // The old control-plane namespace is being deleted, but something holds it.
    NamespaceRemains { side: Side, conditions: String } = "namespace-remains" {
        place: "Namespace {namespace} on the {side}",
        problem: "{conditions}",
    }

    // Pods
    PodsMustEnd { side: Side, pods: String } = "pods-must-end" {
        place: "Namespace {namespace} on the {side}",
        problem: "{pods} must terminate",
    }
    PodsDoNotEnd { side: Side, pods: String } = "pods-do-not-end" {
        place: "Namespace {namespace} on the {side}",
        problem: "{pods} must terminate before the operation can continue",
        remedy: "if the node of such a pod is dead, switch the node off, and then delete the pod \
            with --force",
    }
    NodeMustBeOff { side: Side, node: String, pods: String } = "node-must-be-off" {
        place: "Node {node} on the {side}",
        problem: "node {node} does not answer, so its pods do not terminate: {pods}",
        remedy: "bring the node back; or make sure that the node is switched off, and confirm that it is off",
        commands on side: fence(cluster, node),
    }
    PodUnplaced { name: String, cause: Unplaced, remedy: &'static str } = "pod-unplaced" {
        place: "{namespace}/{name}",
        problem: "{name} cannot start, because {cause}",
        remedy: "{remedy}",
        commands: placing(cause, cluster),
    }
    MajorityGone { members: String } = "majority-gone" {
        place: "StatefulSet {namespace}/etcd",
        problem: "etcd cannot get a quorum, because {members} have lost their nodes, or lack the data",
        remedy: "bring back the node that failed last among those of these members; or {ANEW}",
        next: [RestoreAnew],
    }
    NodesReturn { nodes: String } = "nodes-return" {
        place: "the hosted cluster {cluster}",
        problem: "the cluster's API is up; waiting for the kubelets of {nodes}",
    }
    PodsOutdated { side: Side } = "pods-outdated" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "waiting for the pods of etcd on the {side} to restart, which is normal; they \
            keep the data that are now on their volumes",
    }
    PodsNotReady { side: Side, name: String, ready: i32, replicas: i32, problems: String }
    = "pods-not-ready" {
        place: "{namespace}/{name} on the {side}",
        problem: "{ready} of {replicas} pods of {name} are ready{problems}",
    }
    PodsMissing { side: Side, count: i32, replicas: i32 } = "pods-missing" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "{count} of {replicas} pods of etcd exist",
    }
    ScriptRuns { side: Side, problems: String } = "script-runs" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "the init container hcp-restore has not finished{problems}",
    }
    StepGivenUp { cause: String } = "step-given-up" {
        place: "StatefulSet {namespace}/etcd",
        problem: "unpacking the backup in advance was abandoned, because {cause}; the operation \
            continues, and the pods of etcd will unpack the backup themselves, into new data \
            directories",
    }
    CertificatesMissing = "certificates-missing" {
        place: "the Secrets in {namespace}",
        problem: "the control-plane operator has not issued the new certificates of etcd yet",
        remedy: "if this lasts, read the log of that operator",
    }
    BackupUnpacks { pods: String } = "backup-unpacks" {
        place: "Namespace {namespace}",
        problem: "the backup is being transferred to {pods}; the API is not stopped yet",
    }
    DownloadUntrusted { side: Side, pod: String } = "download-untrusted" {
        place: "Pod {namespace}/{pod} on the {side}",
        problem: "{pod} cannot download the backup",
        remedy: "etcd does not trust the store's TLS certificate, so give the store's certificate \
            authority, and resume the operation",
        next: [GiveStoreCa],
    }
    DeploymentDown { side: Side, name: String } = "deployment-down" {
        place: "Deployment {namespace}/{name} on the {side}",
        problem: "{name} has no ready pod",
        remedy: "look at the pods of {name}, and at the kube-apiserver pods, which they may be \
            waiting for; if {name} stays at 0 replicas, look for a pause (spec.pausedUntil) that \
            somebody else has set",
    }
    DeploymentMissing { name: String } = "deployment-missing" {
        place: "Deployment {namespace}/{name} on the destination",
        problem: "Deployment {name} is missing or stopped on the destination",
        remedy: "look at the log of control-plane-operator there; if no operator creates {name}, \
            create that Deployment on the destination yourself; if the cluster does not need it, \
            delete it on the source, so that the move stops waiting for it",
    }

    // etcd
    MemberSilent { side: Side, member: String, table: String } = "member-silent" {
        place: "Pod {namespace}/{member} on the {side}",
        problem: "{member} does not answer this program yet, so the restored data of the etcd \
            members cannot be compared until it does",
        details: "{table}",
    }
    StoresDiffer { side: Side, table: String } = "stores-differ" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "the etcd members do not all hold the same restored data yet",
        details: "{table}",
    }
    AlarmInBackup { side: Side } = "alarm-in-backup" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "an alarm, such as NOSPACE, was active in etcd when the backup was taken; the \
            restored members have equal data, so this program disarms the alarm, and continues",
    }
    EtcdAlarm { side: Side, table: String } = "etcd-alarm" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "etcd has an alarm, and refuses writes",
        remedy: "resolve what has raised the alarm (for NOSPACE, compact and defragment etcd), \
            and disarm the alarm",
        details: "{table}",
    }
    EtcdDown { side: Side, table: String } = "etcd-down" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "etcd does not serve requests",
        details: "{table}",
    }
    OldDataDown { table: String } = "old-data-down" {
        place: "StatefulSet {namespace}/etcd",
        problem: "etcd does not serve requests yet with the data from before the restore",
        remedy: "if this lasts, read the logs of the etcd pods, and correct by hand what keeps \
            the members down, so that the undo can continue; \
            only if the logs show that their data are gone, {ANEW}",
        details: "{table}",
        next: [RestoreAnew],
    }
    MembersUnhealthy { side: Side, healthy: i32, members: i32, table: String }
    = "members-unhealthy" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "{healthy} of {members} members of etcd are healthy",
        remedy: "repair the unhealthy members",
        details: "{table}",
    }
    HistoryHidden { side: Side, remedy: Remedy } = "history-hidden" {
        place: "StatefulSet {namespace}/etcd on the {side}",
        problem: "etcd on the {side} does not answer this program, so it cannot be checked for new writes",
        remedy: "start etcd there or repair the connection, or {remedy}",
        next: remedy.actions(),
    }
    // The backup of the destination fails.
    DestinationBackupFails { cause: String } = "destination-backup-fails" {
        place: "StatefulSet {namespace}/etcd on the destination",
        problem: "{cause}",
        remedy: "the undo continues when this backup works, so wait, or correct the cause; only if \
            etcd there is lost for good, for example with its volumes, {GIVE_UP}",
        next: [GiveUpDestination],
    }

    // Nodes
    NodesUncounted { side: Side, pool: String, condition: String } = "nodes-uncounted" {
        place: "NodePool {pool} on the {side}",
        problem: "NodePool {pool} reports no nodes while {condition}; if this lasts, correct the \
            problem that this condition of the NodePool reports",
    }
    NodesMissing { side: Side, pool: String, ready: i64, wanted: i64 } = "nodes-missing" {
        place: "NodePool {pool} on the {side}",
        problem: "{ready} of {wanted} nodes of {pool} have connected to the {side}",
        remedy: "if no more nodes connect, check DNS, the conditions of the pool, and the \
            Machines in {namespace}: a paused Machine does not report its node; if an instance \
            has died, lower the expected number of nodes, and continue",
        next: [ExpectNodes],
    }
    HeartbeatMissing { side: Side, machine: String } = "heartbeat-missing" {
        place: "Machine {namespace}/{machine} on the {side}",
        problem: "waiting for a heartbeat of the node of Machine {machine}",
        remedy: "if no heartbeat reaches the {side} in a minute, check DNS, the conditions of its \
            pool, and that the Machine is not paused",
    }
    NodesMustReport = "nodes-must-report" {
        place: "HostedCluster {cluster} on the source",
        problem: "waiting two minutes for the nodes to report their status",
    }
    NetworkRestarts { node: String } = "network-restarts" {
        place: "Namespace openshift-ovn-kubernetes in the hosted cluster",
        problem: "the OVN pods of node {node} are starting again",
        remedy: "if this lasts, look at these pods, or continue without restarting the OVN pods",
        next: [SkipNetworkRestart],
    }

    // Hosts
    AgentsMissing { machines: String } = "agents-missing" {
        place: "Namespace {namespace} on the destination",
        problem: "waiting for the Agents of these machines on the destination: {machines}; the \
            machines stay paused, so that they provision no other bare-metal hosts",
        remedy: "if this lasts, see in the log of the Assisted Service there whether it deletes \
            the Agents; it does so before multicluster engine (MCE) 2.9, so the destination needs \
            MCE 2.9 or newer",
    }
    HostMustDetach { side: Side, host: String } = "host-must-detach" {
        place: "{host} on the {side}",
        problem: "waiting for Metal3 on the {side} to detach {host}",
        remedy: "if this lasts, check that the Bare Metal Operator runs",
    }
    AgentsRemain { side: Side, agents: String } = "agents-remain" {
        place: "Namespace {namespace} on the {side}",
        problem: "waiting for the Assisted Service on the {side} to remove the Agents {agents} \
            from its database",
        remedy: "if this lasts, check that the Assisted Service runs",
    }

    // A recovery
    Listening = "listening" {
        place: "HostedCluster {cluster} on the destination",
        problem: "waiting for the nodes to send heartbeats (renewals of their Leases in \
            kube-node-lease)",
    }
    NodesSilent { machines: String, hosts: String } = "nodes-silent" {
        place: "Namespace {namespace} on the destination",
        problem: "the nodes of these machines have not sent a heartbeat: {machines}",
        remedy: "check that the nodes reach the destination at {hosts}; if the instances are \
                 gone, continue without their nodes",
        next: [LeaveSilentNodes],
    }
    NoNodeReports { addresses: String } = "no-node-reports" {
        place: "HostedCluster {cluster} on the destination",
        problem: "no node of {cluster} reaches the control plane on the destination management cluster",
        remedy: "point {addresses} at the destination; if all nodes are gone, continue without the nodes",
        next: [LeaveSilentNodes],
    }
    SuccessorHasNoNode { addresses: String } = "successor-has-no-node" {
        place: "HostedCluster {cluster} on the destination",
        problem: "waiting for a heartbeat of a node on the destination",
        remedy: "if no heartbeat comes in a minute, point {addresses} at the destination",
    }
    RunUnfinished = "run-unfinished" {
        place: "Lease {namespace}/hcp-runbook on the destination",
        problem: "this step is waiting, because a move or a recovery on the destination has not \
            finished, and may still need the source",
        remedy: "finish that move or recovery with its own command, so that the clean-up can \
            continue",
    }
    MachineUnadopted { machine: String } = "machine-unadopted" {
        place: "Machine {namespace}/{machine} on the destination",
        problem: "Machine {machine} has no node with a heartbeat yet",
        remedy: "if this lasts, look at its conditions; if its instance has died, delete the \
                 Machine",
    }
}

impl Wait {
    /// Returns the side and the name of the workload whose Events may explain the wait. An empty
    /// name stands for the whole control plane.
    pub(crate) fn workload(&self) -> Option<(Side, &str)> {
        Some(match self {
            Self::PodsNotReady { side, name, .. } | Self::DeploymentDown { side, name } => {
                (*side, name)
            }
            Self::PodsOutdated { side }
            | Self::PodsMissing { side, .. }
            | Self::ScriptRuns { side, .. }
            | Self::MemberSilent { side, .. }
            | Self::EtcdDown { side, .. }
            | Self::MembersUnhealthy { side, .. } => (*side, ETCD),
            Self::PodsMustEnd { side, .. }
            | Self::PodsDoNotEnd { side, .. }
            | Self::ClusterUnavailable { side, .. } => (*side, ""),
            Self::RecoveryJobRuns { side } => (*side, RECOVERY_JOB),
            Self::PauseUnconfirmed { side, .. } | Self::UnpauseUnconfirmed { side, .. } => {
                (*side, "control-plane-operator")
            }
            Self::BackupUnpacks { .. } => (Side::Only, PREPARER),
            Self::PodUnplaced { name, .. } => (Side::Only, name),
            Self::HeartbeatMissing { side, machine } => (*side, machine),
            Self::MachineUnadopted { machine } => (Side::Destination, machine),
            _ => return None,
        })
    }
}
