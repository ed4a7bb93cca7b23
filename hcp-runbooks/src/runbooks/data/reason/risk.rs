//! Everything that a plan or a result warns of. The worst comes first. Programs rely on the ids.

use hcp_core::jiff::SignedDuration;

use hcp_core::internal::commands::undo_rollout;
use hcp_core::internal::references::MissingReference;

use super::commands::{on_side, remedy_command, restart_dns};
use super::text::reasons;
use crate::GitOps;
use crate::NextAction::{MapImage, RepairEtcd, SkipDnsRestart};
use crate::runbooks::data::location::Side;
use hcp_etcd::internal::scheduling::Unplaced;

reasons! {
    /// A consequence that a person must know of. It does not stop the run.
    Risk(cluster, namespace):

    MajorityLost { members: String } = "majority-lost" {
        place: "StatefulSet {namespace}/etcd",
        problem: "no running node can mount the volumes of {members}, so the restore will wait at \
            the step that starts etcd",
        remedy: "bring a node back, or follow the commands that the waiting step prints; do not \
            delete any PersistentVolumeClaim until then",
    }
    StartDenied { side: Side, name: String, answer: String } = "start-denied" {
        place: "{namespace}/{name} on the {side}",
        problem: "once stopped, {name} cannot start on the {side}, because the API server denies its \
            pods: {answer}",
        remedy: "exempt namespace {namespace} from that policy, or repair the webhook",
    }
    StartLacksReference { name: String, cause: MissingReference, remedy: &'static str } = "start-lacks-reference" {
        place: "{namespace}/{name}",
        problem: "once stopped, {name} cannot start, because {cause}",
        remedy: "{remedy}",
    }
    TemplateUnproven { name: String } = "template-unproven" {
        place: "Deployment {namespace}/{name}",
        problem: "{name} is being rolled out, and no pod with the new template is ready yet",
        remedy: "if the new pods do not start, revert the change while the restore waits",
        commands: [undo_rollout(namespace, "deployment", name)],
    }
    CopyDenied { answer: String } = "copy-denied" {
        place: "the destination",
        problem: "the destination management cluster denies a dry run of the cluster's objects: {answer}",
        remedy: "change the policy on the destination that denies them; you can ignore this \
            warning if the policy only complains about missing Secrets that this operation copies \
            there anyway",
    }
    OriginUnproven = "origin-unproven" {
        place: "the store",
        problem: "the backup has no OpenShift cluster id, and is not from the etcd that runs now, \
            so it may be from another cluster with the name {cluster}",
        remedy: "look at its Nodes and namespaces first, with `hcpctl backup get {cluster}`, \
            which lists all objects; add the option backup with this backup's id",
    }
    AdmissionUnproven { name: String, answer: String } = "admission-unproven" {
        place: "{namespace}/{name}",
        problem: "the pods of {name} may not start again after a stop, because a dry-run creation \
            of such a pod has failed: {answer}",
        remedy: "admission can depend on the user, so check whether the API server also denies the \
            pod when its controller creates it; this program makes that check itself if you may \
            impersonate the service accounts of kube-system",
    }
    TooFewNodes { found: usize, members: usize } = "too-few-nodes" {
        place: "the nodes of the destination",
        problem: "the destination management cluster has suitable nodes for {found} of etcd's {members} members",
        remedy: "add ready nodes that fit the selector, the tolerations and the zones of etcd",
    }
    NoDefaultClass = "no-default-storage-class" {
        place: "the destination",
        problem: "etcd names no storage class, and the destination management cluster has no default StorageClass",
        remedy: "mark a StorageClass as the default, or create volumes without a class",
    }
    EndpointStays = "endpoint-stays" {
        place: "the network of the nodes",
        problem: "on Azure, an existing private endpoint keeps pointing at the old management cluster",
        remedy: "delete the private endpoint before the control plane starts",
    }
    PoolsRoll { pools: String } = "pools-roll" {
        place: "Deployment hypershift/operator on the destination",
        problem: "the destination uses a different image registry mirror, so it will roll all nodes of {pools}",
        remedy: "to avoid that, give the destination's HyperShift operator the --registry-overrides of the source",
    }
    MachinesOutdated { machines: String } = "machines-outdated" {
        place: "the store",
        problem: "the restored data have no ready Node for {machines}, so the recovery may wait for ever",
        remedy: "when the other nodes have sent a heartbeat, continue without the missing nodes; \
            the step that waits for the nodes says how",
    }
    NoOidcBucket = "no-oidc-bucket" {
        place: "Deployment hypershift/operator on the destination",
        problem: "the destination has no OIDC bucket, so its HyperShift operator will report an error",
        remedy: "install the HyperShift operator with the --oidc-storage-provider-s3 flags of the source",
    }
    OidcBucketDiffers { issuer: String, bucket: String } = "oidc-bucket-differs" {
        place: "HostedCluster {cluster}",
        problem: "the IAM roles trust {issuer}, but the destination uploads its OIDC documents to the bucket {bucket}",
        remedy: "keep the old bucket; if its OIDC documents are gone, copy the documents of the new bucket into the old bucket",
    }
    DnsStaysCached { lifetime: SignedDuration } = "dns-stays-cached" {
        place: "Deployment hypershift/external-dns on the destination",
        problem: "the cache of external DNS can prolong the downtime by {lifetime:#}, and this \
            program is not allowed to restart external DNS",
        remedy: "when the old DNS records are gone, run this on the destination",
        commands: [on_side(Side::Destination, restart_dns())],
    }
    EndpointReplaced = "endpoint-replaced" {
        place: "the network of the nodes",
        problem: "the destination management cluster replaces the private endpoint through which the nodes reach the control plane; this replacement has never been tested, so the nodes may not reconnect",
        remedy: "move a test cluster first",
    }
    ReleaseDiffers { saved: String, running: String } = "release-differs" {
        place: "HostedCluster {cluster}",
        problem: "the backup's data are from OpenShift {saved}, but the control plane has {running}",
        remedy: "prefer a backup of that release; otherwise, check the ClusterOperators afterwards",
    }
    VolumesGone { claims: String } = "volumes-gone" {
        place: "the hosted cluster {cluster}",
        problem: "the restore brings back PersistentVolumeClaims whose volumes were deleted since the backup: {claims}",
        remedy: "afterwards, delete these claims, or restore their disks",
    }
    VolumesForgotten { volumes: String } = "volumes-forgotten" {
        place: "the hosted cluster {cluster}",
        problem: "the restore removes the PersistentVolumes that were created after the backup, \
            which orphans their disks: {volumes}",
        remedy: "take a backup first, from which you can read these PersistentVolumes later",
    }
    MachinesHeld { nodes: String } = "machines-held" {
        place: "the Machines in {namespace}",
        problem: "the Nodes {nodes} are not known to be ready, so their Machines stay paused",
        remedy: "restart their kubelets, and run this command; it unpauses only Machines whose \
            Node is ready",
        commands: [remedy_command("release-machines", cluster)],
    }
    NodesAbsent { nodes: String } = "nodes-absent" {
        place: "the hosted cluster {cluster}",
        problem: "the Nodes {nodes} are not known to be ready",
        remedy: "restart their kubelets, so that they register again",
    }
    NodesNewer { nodes: String, remedy: &'static str } = "nodes-newer" {
        place: "the hosted cluster {cluster}",
        problem: "the backup has no ready Node object for these nodes, whose machines exist now: \
            {nodes}",
        remedy: "{remedy}",
    }
    MemberLeft { member: String, cause: String } = "member-left" {
        place: "Pod {namespace}/{member}",
        problem: "etcd has to serve without {member}, because {cause}",
        remedy: "this needs no action before the restore; afterwards, make sure that the member's \
            pod can be scheduled; only if it then does not join, replace it with \
            `hcpctl etcd repair {cluster}`, for which the storage class must provide a new volume; \
            until it joins, one more failure can stop the API",
        next: [RepairEtcd],
    }
    NoWayBack { name: String, cause: Unplaced } = "undo-cannot-start" {
        place: "{namespace}/{name} on the source",
        problem: "if the move had to be undone, {name} could not start again on the source, \
            because {cause}",
    }
    RoomContested { pods: String } = "room-contested" {
        place: "the nodes of the management cluster",
        problem: "nodes of the management cluster are full, and these pending pods may take the \
            room of the stopped control-plane pods, which then could not start again: {pods}",
        remedy: "add a node to the management cluster first",
    }
    QuotaOverdrawn { quota: String, resource: String } = "quota-overdrawn" {
        place: "ResourceQuota {namespace}/{quota}",
        problem: "ResourceQuota {quota} is exceeded for {resource}, so the pods that this \
            operation stops may not be created again",
        remedy: "raise the quota first",
    }
    OwnerMayUnpause { owner: GitOps, objects: String } = "owner-may-unpause" {
        place: "HostedCluster {cluster}",
        problem: "{owner} owns {objects}, and may remove the pause (spec.pausedUntil)",
        remedy: "make that tool ignore spec.pausedUntil, or switch off its sync until this operation has finished",
    }
    KeyRotates = "key-rotates" {
        place: "HostedCluster {cluster}",
        problem: "the encryption key is being rotated, and the operator drops the old key when the \
            rotation ends; Secrets that a backup holds under that key are then unreadable",
        remedy: "if the cluster's API is up, wait for the end of the key rotation",
    }
    JobsRepeat { jobs: String } = "jobs-repeat" {
        place: "the hosted cluster {cluster}",
        problem: "Jobs that have run since the backup may run again: {jobs}",
    }
    NodesOrphaned { nodes: String } = "nodes-orphaned" {
        place: "the hosted cluster {cluster}",
        problem: "the restored data have Nodes without a Machine: {nodes}",
        remedy: "delete the Nodes whose instances are gone, unless a cloud controller deletes them",
    }
    PartsBroken { names: String } = "parts-broken" {
        place: "the Deployments in {namespace} on the source",
        problem: "these Deployments had no ready pod on the source, and may stay broken: {names}",
    }
    ImageFollows { image: String } = "image-follows-mirror" {
        place: "StatefulSet {namespace}/etcd on the destination",
        problem: "the source and the destination use different registry mirrors, so etcd on the \
            destination will pull its image as {image}; if the destination cannot pull that image, \
            map it to another mirror",
        next: [MapImage],
    }
    DnsRestart = "dns-restart" {
        place: "Deployment hypershift/external-dns on the destination",
        problem: "this operation restarts external DNS on the destination, which all its clusters \
            share, to empty its cache",
        next: [SkipDnsRestart],
    }
    // A recovery would leave work for a person, which the text names.
    ManualWork { what: String } = "manual-work" {
        place: "HostedCluster {cluster}",
        problem: "{what}",
    }
    // The backup or the recording has a limit that does not prevent a recovery.
    Noticed { what: String } = "notice" {
        place: "HostedCluster {cluster}",
        problem: "{what}",
    }
    NotChecked { what: &'static str, cause: String } = "not-checked" {
        place: "HostedCluster {cluster}",
        problem: "{what} could not be checked: {cause}",
    }
}
