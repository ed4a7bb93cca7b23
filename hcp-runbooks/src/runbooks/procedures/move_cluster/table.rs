//! The steps of a move and of its undo, each with its guards.

use serde::{Deserialize, Serialize};

use self::Guard::{
    AddressesFollow, AsExpected, BaseServes, DestinationDown, Fit, Movable, NamesFollow,
    NoLateWrites, NoOtherCluster, NoTakeover, PlanHolds, RouteHolds, SameDestination, SignersKept,
    SourceEtcdUp, SourcePaused, SourceStopped, SourceUnpublished,
};
use crate::runbooks::data::steps::{self, row};

pub(crate) type Row = steps::Row<Step, Guard>;

/// A step. Those of a move are in their order. The journal stores these names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Step {
    Pause,
    TryStore,
    CopyConfiguration,
    AddBase,
    StartBase,
    RestartBase,
    StopSource,
    BackUp,
    AddScript,
    StartEtcd,
    RemoveScript,
    SendTail,
    CopyMachines,
    StartCluster,
    Unpublish,
    StartPools,
    RemoveSource,
    StopDestination,
    BackUpDestination,
    StopEtcd,
    StartSource,
    Unpause,
    StartChecks,
    RemoveDestination,
    /// All steps are done.
    End,
}

/// The way in which the destination gets the data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Transfer {
    /// It starts with a backup while the source serves, and gets only the later writes after the stop.
    BaseAndTail,
    /// It gets a backup after the stop. Only runs that an older version has begun do this.
    Whole,
}

impl Transfer {
    pub(crate) const fn rows(self) -> &'static [Row] {
        match self {
            Self::BaseAndTail => &FORWARD,
            Self::Whole => &FORWARD_WHOLE,
        }
    }
}

/// A condition of a step. Somebody may have undone an earlier step, so each attempt checks again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guard {
    /// The move has no obstacle, and the release and the keys are those of the plan.
    PlanHolds,
    /// While the source serves, the cluster is still one that can move.
    Movable,
    /// While the source serves, etcd on the destination is ready for the last writes.
    BaseServes,
    /// The destination answers, and is the management cluster of the plan.
    SameDestination,
    /// Nobody has released or rebuilt the cluster on the destination.
    NoTakeover,
    /// No other cluster depends on the namespace that the run will remove.
    NoOtherCluster,
    /// No object differs from what the run expects.
    AsExpected,
    /// The side that stays has each CA and signing key.
    SignersKept,
    /// The source has no write that the destination lacks.
    NoLateWrites,
    /// The route of the undo still gives the source the newest writes.
    RouteHolds,
    /// The side that stays has the data, and works as far as the step needs.
    Fit,
    /// External DNS on the destination can take over the names that the source gives up.
    AddressesFollow,
    /// The source is paused. This guard and the next ones act until their condition holds.
    SourcePaused,
    /// Only etcd runs on the source, unless an undo leaves the data there as they are.
    SourceStopped,
    /// The source has no routes and load balancers, so that DNS follows the destination.
    SourceUnpublished,
    /// External DNS on the side that stays has forgotten the records of the other one.
    NamesFollow,
    /// etcd on the source has its replicas. An undo may have stopped it before it changed its route.
    SourceEtcdUp,
    /// A destination that answers runs no control plane. An operator or Argo CD may start one again.
    DestinationDown,
}

const BACKUP_VERIFIED: &str = "the backup is read back and verified";
const PODS_ENDED: &str = "all pods have ended";
const DATA_IN_PLACE: &str = "every member has switched its data directory to the backup's data";
const HASHES_EQUAL: &str = "etcd's pods have restarted with the same data but without the init \
    container hcp-restore, the members answer, and their data hashes are equal";
const API_AVAILABLE: &str = "the API is available";

const PREPARING: &[Guard] = &[SameDestination, AsExpected, SourcePaused];
const STOPPING: &[Guard] =
    &[SameDestination, NoTakeover, AsExpected, SourcePaused, Movable, SourceStopped];
const FILLING: &[Guard] =
    &[SameDestination, NoTakeover, NoLateWrites, AsExpected, SourcePaused, SourceStopped];
const FILLING_BACK: &[Guard] = &[AsExpected, RouteHolds, SourcePaused, SourceStopped];
const LEAVING: &[Guard] = &[
    SameDestination,
    NoTakeover,
    NoOtherCluster,
    AsExpected,
    RouteHolds,
    SourcePaused,
    SourceStopped,
];

const SENDING: &[Guard] = &[SameDestination, NoTakeover, AsExpected, SourcePaused];

#[rustfmt::skip]
const FORWARD: [Row; 13] = [
    row(Step::Pause, "pause the cluster", &[PlanHolds, SameDestination, SourcePaused, AsExpected])
        .until("HyperShift's operators confirm the pause"),
    row(Step::TryStore, "back up etcd, to try the store", PREPARING).until(BACKUP_VERIFIED).slow(),
    row(Step::CopyConfiguration,
        "copy Secrets, ConfigMaps and the definition of etcd to the destination", PREPARING)
        .until("the destination's HyperShift operator accepts a paused test HostedCluster, and a test \
            pod there can receive backup data").slow(),
    row(Step::AddBase, "give the backup to etcd on the destination", SENDING),
    row(Step::StartBase, "start etcd on the destination", SENDING).until(DATA_IN_PLACE).slow(),
    row(Step::RestartBase, "start etcd again, without the backup", SENDING)
        .until(HASHES_EQUAL).slow(),
    row(Step::StopSource, "stop the control plane on the source, except for etcd",
        &[SameDestination, NoTakeover, AsExpected, SourcePaused, Movable, BaseServes, SourceStopped])
        .until(PODS_ENDED),
    row(Step::SendTail, "send the last writes to the destination", STOPPING)
        .until("etcd has the same keys on the source and on the destination").slow(),
    row(Step::CopyMachines, "copy the machines, paused", FILLING).slow(),
    row(Step::StartCluster, "start the control plane on the destination",
        &[SameDestination, NoTakeover, NoLateWrites, SourcePaused, SourceStopped, AsExpected, Fit])
        .until(API_AVAILABLE),
    row(Step::Unpublish, "remove the routes and load balancers of the source",
        &[SameDestination, NoTakeover, NoLateWrites, SourcePaused, SourceStopped, AsExpected,
          SignersKept, Fit, AddressesFollow, SourceUnpublished]),
    row(Step::StartPools, "let the destination look after the machines",
        &[SameDestination, NoTakeover, NoLateWrites, SourcePaused, SourceStopped, AsExpected,
          SignersKept, SourceUnpublished, NamesFollow, Fit])
        .until("the move no longer pauses the Machines and NodePools, all Deployments run, no Machine \
            was replaced, the nodes send heartbeats to the destination, and the destination's etcd is \
            backed up").slow(),
    row(Step::RemoveSource, "remove the cluster from the source",
        &[SameDestination, NoOtherCluster, NoLateWrites, SourcePaused, SourceStopped, AsExpected,
          SignersKept, SourceUnpublished, Fit]).slow(),
];

/// The steps of a move that an older version has begun.
#[rustfmt::skip]
const FORWARD_WHOLE: [Row; 13] = {
    let [pause, try_store, copy_configuration, .., mut stop_source, _, copy_machines, start_cluster,
         unpublish, start_pools, remove_source] = FORWARD;
    stop_source.guards = STOPPING;
    [
        pause,
        try_store,
        copy_configuration,
        stop_source,
        row(Step::BackUp, "back up etcd", STOPPING).until(BACKUP_VERIFIED).slow(),
        row(Step::AddScript, "give the backup to etcd on the destination", FILLING),
        row(Step::StartEtcd, "start etcd on the destination", FILLING).until(DATA_IN_PLACE).slow(),
        row(Step::RemoveScript, "start etcd again, without the backup", FILLING)
            .until(HASHES_EQUAL).slow(),
        copy_machines,
        start_cluster,
        unpublish,
        start_pools.until("the move no longer pauses the Machines and NodePools, all Deployments run, \
            no Machine was replaced, and the nodes send heartbeats to the destination"),
        remove_source,
    ]
};

const STOP_DESTINATION: Row = row(
    Step::StopDestination,
    "stop the control plane on the destination, except for etcd",
    LEAVING,
)
.until(PODS_ENDED);
const START_SOURCE: Row = row(
    Step::StartSource,
    "start the control plane on the source",
    &[DestinationDown, AsExpected, RouteHolds, SourceEtcdUp, Fit],
)
.until(API_AVAILABLE);
const UNPAUSE: Row = row(
    Step::Unpause,
    "unpause the cluster",
    &[DestinationDown, AsExpected, RouteHolds, SignersKept, Fit],
)
.until(
    "HyperShift's operators confirm the end of the pause, and the control plane's controllers \
    run",
);
const START_CHECKS: Row = row(
    Step::StartChecks,
    "let the source repair machines again",
    &[DestinationDown, AsExpected, RouteHolds, NamesFollow, Fit],
)
.until(
    "the source publishes the API's host names again, the nodes send heartbeats to the source, and \
    the undo no longer pauses the MachineHealthChecks",
);
const REMOVE_DESTINATION: Row = row(
    Step::RemoveDestination,
    "remove the cluster from the destination",
    &[SameDestination, NoTakeover, DestinationDown, NoOtherCluster, AsExpected, RouteHolds, Fit],
)
.slow();

pub(super) const UNDO_EARLY: &[Row] = &[START_SOURCE, UNPAUSE, REMOVE_DESTINATION];
pub(super) const UNDO_WITH_OWN_DATA: &[Row] =
    &[STOP_DESTINATION, START_SOURCE, UNPAUSE, START_CHECKS, REMOVE_DESTINATION];
pub(super) const UNDO_WITH_REFILL: &[Row] = &[
    STOP_DESTINATION,
    row(Step::BackUpDestination, "back up the destination's etcd", LEAVING)
        .until(BACKUP_VERIFIED)
        .slow(),
    row(Step::StopEtcd, "stop etcd on the source", FILLING_BACK).until(PODS_ENDED),
    row(Step::AddScript, "give the backup to etcd on the source", FILLING_BACK),
    row(Step::StartEtcd, "start etcd on the source", FILLING_BACK).until(DATA_IN_PLACE).slow(),
    row(Step::RemoveScript, "start etcd again, without the backup", FILLING_BACK)
        .until(HASHES_EQUAL)
        .slow(),
    START_SOURCE,
    UNPAUSE,
    START_CHECKS,
    REMOVE_DESTINATION,
];
