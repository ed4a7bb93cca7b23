//! Everything that a runbook can change. Each effect can be applied again after a kill.

use std::fmt;
use std::sync::Arc;

use hcp_etcd::History;
use hcp_etcd::backup::Backup;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;

use super::view::hub::{HubChange, ManagedCluster};
use super::view::object::ObjectId;

/// A change on one side. An effect that copies names the originals on the other side.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Effect {
    /// Pauses the roots. Waits until the operators confirm that.
    Pause(PauseProof),
    /// Ends the pause of this run. Waits until the operators confirm that.
    Unpause,
    SetPausedUntil(ObjectId, Option<String>),
    /// Sets or removes the pause annotation of objects of Cluster API.
    SetMachinePause(Vec<ObjectId>, Option<String>),
    Scale(Vec<Scale>),
    DeletePod {
        name: String,
        uid: String,
    },
    /// Scales API servers to zero, and lets the kubelet kill these pods after a second.
    KillServers(Vec<Scale>, Vec<String>),

    SuspendRecoveryJob,
    ResumeRecoveryJob,
    /// Forbids automatic repairs of etcd for this reason, or allows them.
    SetHandsOff(Option<String>),
    /// Tells the automatic repairs that the members with the new data are the right cluster.
    AcceptCluster,
    SetRepairHistory(Box<History>),
    BackUp,
    /// Backs up etcd together with these objects.
    BackUpWhole(Vec<ObjectId>),
    RunTrial(Arc<Backup>),
    /// Lets the operator judge a paused copy of this `HostedCluster`, under another name.
    TryCluster(ObjectId),
    /// Tells the script its URL, or that it must wait for [`Self::SendBackup`].
    WriteUrl(Arc<Backup>),
    /// Sends these pods the part of the backup that they lack.
    SendBackup(Arc<Backup>, Vec<String>),
    DeleteUrl,
    AddScript(ScriptArguments),
    RemoveScript,
    DisarmAlarms,
    /// Starts a pod beside each of these members, which unpacks the backup on its volume.
    StartPreparers(ScriptArguments, Vec<String>),
    /// Lets these pods put their data in the place of the members' data. etcd must be stopped.
    SwapData(Vec<String>),
    /// Deletes these pods. Each removes its data, unless they are in use.
    DeletePreparers(Vec<String>),
    /// Gives etcd the writes that the other side has got since this backup.
    SendTail(Arc<Backup>),
    /// Keeps copies of these Nodes of the hosted cluster until the run is over.
    SaveNodes(Vec<String>),
    /// Creates these Nodes from their copies, as far as there are any.
    RecreateNodes(Vec<String>),
    /// Writes the Nodes of the held Machines onto this `HostedCluster`, or removes that annotation.
    NoteHeldNodes(ObjectId, Option<String>),
    /// Gives a node of the management cluster the taint with which Kubernetes removes its pods.
    FenceNode(String),
    /// Keeps this `PersistentVolume` when its claim is deleted.
    RetainVolume(String),
    DeleteClaim(String),
    DeleteSecret(&'static str),

    CreateNamespaces,
    /// Copies the Lease of the run, which keeps other runbooks away from the destination.
    CopyLease,
    /// Copies the StatefulSet of etcd, with no replicas.
    CopyEtcd,
    /// Creates copies, or brings those of this run up to date.
    CopySettings(Vec<ObjectId>),
    /// Creates copies, and leaves existing objects alone.
    CopyMissing(Vec<ObjectId>),
    /// Creates paused copies. Owners come first.
    CopyMachines(Vec<ObjectId>),
    /// Creates Agents and what they need, and leaves existing objects alone.
    CopyHosts(Vec<ObjectId>),
    /// Creates the paused copy of a root.
    CopyRoot(Origin, ObjectId),
    CopyPoolStatus(Origin, ObjectId),
    /// Marks an object as one that this run has created.
    Mark(ObjectId),
    MarkNamespace,
    /// Removes the mark which says that the API of this `HostedCluster` has served.
    ForgetAvailability(ObjectId),
    /// Gives a `HostedControlPlane` the label with the name of its `Cluster`.
    LabelPlane(ObjectId, String),
    SetOwners(ObjectId, Vec<OwnerReference>),
    /// Deletes these pods of OVN in the hosted cluster.
    RestartNetwork(Vec<String>),
    /// Restarts external DNS, which all clusters of the side share.
    RestartDns,
    ChangeHub(Box<ManagedCluster>, HubChange),

    /// Marks objects so that their deletion leaves the hosts running.
    ProtectHosts(Vec<ObjectId>),
    /// Removes `BareMetalHost`s, so quickly that Metal3 does not wipe them.
    ForgetHosts(Removal),
    SaveRoots(Vec<ObjectId>),
    DeleteSavedRoots,
    /// Deletes objects in the ordinary way, with what they stand for.
    Delete(Vec<ObjectId>),
    RemoveRoots(Removal),
    /// Removes a whole control plane. Instances, DNS names and all else outside of the side stay.
    RemoveSide(Removal),
    DeleteLease(ObjectId),
    /// Deletes the control-plane namespace with this UID, and waits until it is gone.
    DeleteNamespace(String),
}

/// The result of an effect that has succeeded.
#[derive(Clone, Debug)]
pub(crate) enum Outcome {
    Changed,
    Unchanged,
    BackedUp(Arc<Backup>),
    TailSent(Handover),
    /// The API server does not accept an object that the run can do without.
    Declined(String),
}

/// The revisions at which both sides of a move have the same data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Handover {
    pub(crate) source: u64,
    pub(crate) destination: u64,
}

/// The operators that must confirm a pause.
///
/// Pools count only in the first step. Later, a broken pool must not keep the cluster down.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum PauseProof {
    AllPools,
    /// The operator cannot pause the machines of a blocked pool. That must not keep etcd down.
    UnblockedPools,
    ControlPlane,
    /// The operator of the control plane does not run.
    StoppedControlPlane,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Scale {
    pub(crate) kind: &'static str,
    pub(crate) name: String,
    pub(crate) replicas: i32,
}

/// The arguments of `restore_member.sh`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ScriptArguments {
    /// A name for the directories on the volumes.
    pub(crate) directory: String,
    pub(crate) backup: Arc<Backup>,
    /// The revision at which the restored members start.
    pub(crate) revision: u64,
    /// `true` if the members get the data back that they had before.
    pub(crate) undo: bool,
}

impl ScriptArguments {
    /// Returns a text that differs for different data.
    pub(crate) fn identity(&self) -> String {
        format!("{} {}", self.directory, self.revision)
    }
}

/// The place of a root's original.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Origin {
    Source,
    /// The ConfigMap in which an undo has saved the roots of the destination.
    Saved,
}

/// Objects that must go so quickly that their controllers leave alone what they stand for.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Removal {
    /// The objects, each before its owners.
    pub(crate) objects: Vec<ObjectId>,
    /// The Secrets and ConfigMaps that the garbage collector must not take with them.
    pub(crate) kept: Vec<ObjectId>,
}

impl Effect {
    /// Returns `true` if the effect has nothing to work on.
    pub(crate) const fn is_empty(&self) -> bool {
        match self {
            Self::SetMachinePause(objects, _)
            | Self::CopySettings(objects)
            | Self::CopyMissing(objects)
            | Self::CopyMachines(objects)
            | Self::CopyHosts(objects)
            | Self::ProtectHosts(objects)
            | Self::ForgetHosts(Removal { objects, .. })
            | Self::Delete(objects) => objects.is_empty(),
            Self::RestartNetwork(pods) | Self::DeletePreparers(pods) => pods.is_empty(),
            Self::SaveNodes(nodes) | Self::RecreateNodes(nodes) => nodes.is_empty(),
            Self::Scale(workloads) => workloads.is_empty(),
            Self::KillServers(servers, pods) => servers.is_empty() && pods.is_empty(),
            _ => false,
        }
    }

    /// Returns `true` if the engine does not read the side again after this effect.
    ///
    /// No guard reads the result of most of them. A step must note the generations from before its
    /// backup. And the guards would misjudge a side that is half removed.
    pub(crate) const fn keeps_views(&self) -> bool {
        matches!(
            self,
            Self::ResumeRecoveryJob
                | Self::SetHandsOff(_)
                | Self::AcceptCluster
                | Self::SetRepairHistory(_)
                | Self::BackUp
                | Self::BackUpWhole(_)
                | Self::RunTrial(_)
                | Self::TryCluster(_)
                | Self::WriteUrl(_)
                | Self::SendBackup(..)
                | Self::SwapData(_)
                | Self::SaveNodes(_)
                | Self::DeletePreparers(_)
                | Self::DeleteUrl
                | Self::RemoveSide(_)
                | Self::DeleteLease(_)
        )
    }
}

impl fmt::Display for Scale {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to {}", self.name, self.replicas)
    }
}

impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Pause(_) => f.write_str("pause the cluster"),
            Self::Unpause => f.write_str("unpause the cluster"),
            Self::SetPausedUntil(root, None) => write!(f, "unpause {root}"),
            Self::SetPausedUntil(root, Some(until)) => {
                write!(f, "set pausedUntil of {root} to {until}")
            }
            Self::SetMachinePause(objects, Some(_)) => write!(f, "pause {}", joined(objects)),
            Self::SetMachinePause(objects, None) => write!(f, "unpause {}", joined(objects)),
            Self::Scale(workloads) => write!(f, "scale {}", joined(workloads)),
            Self::DeletePod { name, .. } => write!(f, "delete pod {name}"),
            Self::KillServers(servers, pods) if servers.is_empty() => {
                write!(f, "kill {}", joined(pods))
            }
            Self::KillServers(servers, pods) => {
                write!(f, "scale [{}], and kill [{}]", joined(servers), joined(pods))
            }
            Self::StartPreparers(script, members) => {
                write!(f, "unpack {} beside {}", script.backup.file, joined(members))
            }
            Self::SwapData(pods) => write!(f, "switch {} to the restored data", joined(pods)),
            Self::DeletePreparers(pods) => write!(f, "delete {}", joined(pods)),
            Self::SendTail(base) => write!(f, "send the writes since {}", base.file),
            Self::SaveNodes(nodes) => write!(f, "save the Nodes {}", joined(nodes)),
            Self::RecreateNodes(nodes) => write!(f, "create the Nodes {}", joined(nodes)),
            Self::NoteHeldNodes(cluster, _) => {
                write!(f, "record on {cluster} which Machines stay paused")
            }
            Self::FenceNode(node) => write!(f, "taint node {node} as out of service"),
            Self::RetainVolume(volume) => write!(f, "keep the data of volume {volume}"),
            Self::DeleteClaim(claim) => write!(f, "delete claim {claim}"),
            Self::DeleteSecret(secret) => write!(f, "delete Secret {secret}"),
            Self::SuspendRecoveryJob => f.write_str("suspend Job etcd-recovery"),
            Self::ResumeRecoveryJob => f.write_str("resume Job etcd-recovery"),
            Self::SetHandsOff(Some(_)) => f.write_str("forbid automatic repairs of etcd"),
            Self::SetHandsOff(None) => f.write_str("allow automatic repairs of etcd"),
            Self::AcceptCluster => f.write_str(
                "record the restored etcd cluster as the one that automatic repairs accept",
            ),
            Self::SetRepairHistory(_) => f.write_str("write etcd's earlier repair history back"),
            Self::BackUp => f.write_str("back up etcd"),
            Self::BackUpWhole(_) => f.write_str("back up etcd and the objects of the cluster"),
            Self::RunTrial(backup) => {
                write!(f, "run a test pod that fetches the backup {}", backup.file)
            }
            Self::WriteUrl(backup) => {
                write!(f, "write the Secret with the download URL of {}", backup.file)
            }
            Self::SendBackup(backup, pods) => write!(f, "send {} to {}", backup.file, joined(pods)),
            Self::DeleteUrl => {
                f.write_str("delete Secret hcp-restore, which has the backup's download URL")
            }
            Self::AddScript(_) => f.write_str("add the restore script to etcd"),
            Self::RemoveScript => f.write_str("remove the restore script from etcd"),
            Self::DisarmAlarms => f.write_str("disarm the alarms of etcd"),
            Self::CreateNamespaces => f.write_str("create the namespaces"),
            Self::CopyLease => f.write_str("copy Lease hcp-runbook"),
            Self::CopyEtcd => f.write_str("copy StatefulSet etcd"),
            Self::CopySettings(objects)
            | Self::CopyMissing(objects)
            | Self::CopyHosts(objects)
            | Self::CopyMachines(objects) => write!(f, "copy {}", joined(objects)),
            Self::CopyRoot(_, root) => write!(f, "copy {root}"),
            Self::CopyPoolStatus(_, pool) => write!(f, "copy the status of {pool}"),
            Self::Mark(object) => write!(f, "mark {object} as a copy"),
            Self::MarkNamespace => f.write_str(
                "annotate the namespace as created by this operation, so that an undo deletes it",
            ),
            Self::ForgetAvailability(cluster) => write!(f, "mark {cluster} as not yet available"),
            Self::LabelPlane(plane, _) => write!(f, "label {plane} for Cluster API"),
            Self::SetOwners(object, _) => write!(f, "set the owners of {object}"),
            Self::TryCluster(cluster) => {
                write!(f, "create, validate and delete again a paused test copy of {cluster}")
            }
            Self::RestartNetwork(pods) => write!(f, "delete the OVN pods {}", joined(pods)),
            Self::RestartDns => f.write_str("restart Deployment hypershift/external-dns"),
            Self::ChangeHub(cluster, change) => {
                let verb = match change {
                    HubChange::Shield => "add deletion protection to",
                    HubChange::Rehost => {
                        "set the move's destination as the hosting cluster in the hub's"
                    }
                    HubChange::NoteRemoval(_) => "record the time of the source's removal on",
                    HubChange::Unshield => "remove the deletion protection from",
                };
                write!(f, "{verb} ManagedCluster {}", cluster.name)
            }
            Self::ProtectHosts(objects) => write!(f, "protect the hosts of {}", joined(objects)),
            Self::SaveRoots(roots) => write!(f, "save {}", joined(roots)),
            Self::DeleteSavedRoots => f.write_str("delete the saved HostedCluster and NodePools"),
            Self::Delete(objects) => write!(f, "delete {}", joined(objects)),
            Self::RemoveRoots(removal) | Self::RemoveSide(removal) | Self::ForgetHosts(removal) => {
                write!(f, "remove without finalizers: {}", joined(&removal.objects))
            }
            Self::DeleteLease(lease) => write!(f, "delete {lease}"),
            Self::DeleteNamespace(_) => f.write_str("delete the control-plane namespace"),
        }
    }
}

/// Returns the items with commas between them.
pub(crate) fn joined(items: impl IntoIterator<Item = impl fmt::Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

/// Lists items on which a person must work, so none is left out. The items may be text of a tenant.
pub(crate) fn every_one(items: impl IntoIterator<Item = impl fmt::Display>) -> String {
    hcp_core::Printable::new(&joined(items)).to_string()
}

/// Lists the first items, and counts the others. The items may be text of a tenant.
pub(crate) fn some_of(items: impl IntoIterator<Item = impl fmt::Display>) -> String {
    let mut items = items.into_iter();
    let first = every_one(items.by_ref().take(4));
    match items.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
