//! The steps of a restore and of its undo, each with its guards.

use serde::{Deserialize, Serialize};

use self::Guard::{HasData, MayStop, Paused, RecoveryJobSuspended, ServersStopped};
use crate::runbooks::data::steps::{self, row};

pub(crate) type Row = steps::Row<Step, Guard>;

/// A step. An undo takes the same steps, with the old data. The journal stores these names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Step {
    Pause,
    ForbidRepairs,
    Prepare,
    StopServers,
    StopEtcd,
    Swap,
    AddScript,
    StartEtcd,
    RemoveScript,
    AllowRepairs,
    StartServers,
    Unpause,
    /// All steps are done.
    End,
}

/// How the members get the backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RestoreStrategy {
    /// Pods beside the members unpack it while the API serves.
    Prepared,
    /// An init container of etcd's pods does that while the API is down. An undo always uses it.
    Script,
}

/// A condition of a step. Somebody may have undone an earlier step, so each attempt checks again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guard {
    Paused,
    RecoveryJobSuspended,
    /// While the API runs, the pause holds, and the forecast still allows the stop.
    MayStop,
    ServersStopped,
    /// etcd serves the data that the API must get.
    HasData,
}

const API_DOWN: &[Guard] = &[Paused, RecoveryJobSuspended, ServersStopped];

const SCRIPT: [Row; 10] = rows("add the restore to etcd's pods", &[Paused, HasData]);
pub(super) const WITH_SCRIPT: &[Row] = &SCRIPT;
pub(super) const PREPARED: &[Row] = &{
    let [pause, forbid_repairs, stop_servers, stop_etcd, .., allow_repairs, start_servers, unpause] =
        SCRIPT;
    [
        pause,
        forbid_repairs,
        row(
            Step::Prepare,
            "unpack the backup beside the live data",
            &[Paused, RecoveryJobSuspended],
        )
        .until("each volume has the unpacked backup")
        .slow(),
        stop_servers,
        stop_etcd,
        row(Step::Swap, "put the backup in place", API_DOWN),
        row(Step::StartEtcd, "start etcd", API_DOWN)
            .until("the etcd members answer, and their data hashes are equal")
            .slow(),
        allow_repairs,
        start_servers,
        unpause,
    ]
};
/// An undo starts the API without the operators, which may be the reason for it.
pub(super) const UNDO: &[Row] = &rows("give the members their old data back", &[HasData]);

const fn rows(add_script: &'static str, starting: &'static [Guard]) -> [Row; 10] {
    [
        row(Step::Pause, "pause the cluster", &[Paused]).until("HyperShift's operators confirm the pause"),
        row(
            Step::ForbidRepairs,
            "forbid automatic repairs of etcd",
            &[Paused, RecoveryJobSuspended],
        )
        .until("no pod of HyperShift's Job etcd-recovery runs"),
        row(
            Step::StopServers,
            "stop the API servers",
            &[Paused, RecoveryJobSuspended, MayStop, ServersStopped],
        )
        .until("all pods have ended"),
        row(Step::StopEtcd, "stop etcd", API_DOWN).until("all pods have ended"),
        row(Step::AddScript, add_script, API_DOWN),
        row(Step::StartEtcd, "start etcd", API_DOWN)
            .until("every member has switched its data directory: to the backup's data in a \
                restore, or back to its old data in an undo")
            .slow(),
        row(Step::RemoveScript, "remove the restore from etcd's pods", API_DOWN)
            .until("etcd's pods have restarted with the same data but without the init container \
                hcp-restore, the members answer, and their data hashes are equal")
            .slow(),
        row(Step::AllowRepairs, "allow automatic repairs of etcd", starting),
        row(Step::StartServers, "start the API servers", starting)
            .until("each API server Deployment has its replicas again, and a pod that is ready"),
        row(Step::Unpause, "unpause the cluster", &[HasData])
            .until("HyperShift's operators confirm the end of the pause, and etcd and the Deployments work"),
    ]
}
