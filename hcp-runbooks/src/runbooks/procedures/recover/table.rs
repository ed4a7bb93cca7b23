//! The steps of a recovery and of its undo, each with its guards.

use serde::{Deserialize, Serialize};

use self::Guard::{HasData, NoCluster, SignersKept, SourceSilent};
use crate::runbooks::data::steps::{self, row};

pub(crate) type Row = steps::Row<Step, Guard>;

/// A step. The journal stores these names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Step {
    CopyConfiguration,
    AddScript,
    StartEtcd,
    RemoveScript,
    CopyMachines,
    StartCluster,
    AwaitNodes,
    AdoptMachines,
    /// The first step of an undo.
    StopCluster,
    RemoveCopies,
    /// All steps are done.
    End,
}

impl Step {
    /// Returns the number of this step in the plan.
    pub(crate) fn number(self) -> usize {
        steps::number(RECOVER, &self)
    }
}

/// A condition of a step. Somebody may have undone an earlier step, so each attempt checks again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guard {
    /// Nobody has created the `HostedCluster`. Its operator would start an empty etcd.
    NoCluster,
    /// The old etcd has not been backed up since the plan.
    SourceSilent,
    /// etcd serves the data of the backup.
    HasData,
    /// The destination has each CA and signing key of the backup.
    SignersKept,
}

#[rustfmt::skip]
pub(crate) const RECOVER: &[Row] = &[
    row(Step::CopyConfiguration, "create Secrets, ConfigMaps and the definition of etcd", &[NoCluster])
        .until("a test pod can receive backup data, and this program can connect to that pod").slow(),
    row(Step::AddScript, "give the backup to etcd", &[NoCluster]),
    row(Step::StartEtcd, "start etcd", &[NoCluster])
        .until("every member has switched its data directory to the backup's data").slow(),
    row(Step::RemoveScript, "start etcd again, without the backup", &[NoCluster])
        .until("etcd's pods have restarted with the same data but without the init container \
            hcp-restore, the members answer, and their data hashes are equal").slow(),
    row(Step::CopyMachines, "create the machines, paused", &[NoCluster, SourceSilent]).slow(),
    row(Step::StartCluster, "start the control plane", &[HasData, SignersKept])
        .until("the API is available"),
    row(Step::AwaitNodes, "wait for the nodes", &[HasData])
        .until("the node of each machine renews its Lease"),
    row(Step::AdoptMachines, "adopt the machines whose nodes have reported", &[HasData, SignersKept])
        .until("the Machines are linked to their nodes, and etcd and the Deployments work"),
];

#[rustfmt::skip]
pub(super) const UNDO: &[Row] = &[
    row(Step::StopCluster, "stop the control plane", &[])
        .until("the control plane's pods have ended. The undo is refused if a client has written \
            to the recovered etcd. Before you confirm, export the YAML of the hub's \
            ManagedCluster yourself: the multicluster engine (MCE) deletes it in this step"),
    row(Step::RemoveCopies, "remove all that the recovery has created", &[])
        .until("the recovered cluster's etcd, Machines, NodePools, Secrets and ConfigMaps are gone; instances and backups stay")
        .slow(),
];
