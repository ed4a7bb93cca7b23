//! Formats 10 to 12 of the record in the Lease. No module outside the journal knows the stored form.
//!
//! A record has the name of the step that comes next. So a table can get new steps, but a step must
//! keep its name.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hcp_core::jiff::Timestamp;
use hcp_etcd::History;
use hcp_etcd::backup::Backup;
use hcp_etcd::snapshot::Sha256Digest;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::internal::journal::migrate;
use crate::runbooks::data::effect::Handover;
use crate::runbooks::data::fold::{DataOrigin, Fold};
use crate::runbooks::data::outage::Downtime;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::steps::RunState;
use crate::runbooks::data::view::etcd::Health;
use crate::runbooks::procedures::move_cluster::phase::{Phase as MovePhase, Route};
use crate::runbooks::procedures::move_cluster::state::{
    Backups, Baseline, Copies, MoveState, StopGenerations,
};
use crate::runbooks::procedures::move_cluster::table::{Step as MoveStep, Transfer};
use crate::runbooks::procedures::recover::state::RecoverState;
use crate::runbooks::procedures::recover::table::Step as RecoverStep;
use crate::runbooks::procedures::restore::state::{
    OldData, Phase as RestorePhase, RestoreState, UndoScope, Workers,
};
use crate::runbooks::procedures::restore::table::{RestoreStrategy, Step as RestoreStep};

const FORMAT_10: u32 = 10;
/// The format of a run that sends its data before the stop. An older version would misjudge where they are.
const FORMAT_11: u32 = 11;
/// The format of a run with a local fold, absent members or changed nodes. An older version would
/// not find the backup, wait for ever, or leave machines paused.
const FORMAT_12: u32 = 12;

/// A state that the journal can keep.
pub(crate) trait Stored: RunState<Step: Serialize + DeserializeOwned> {
    /// The stored form of all values besides the position.
    type Work: Serialize + DeserializeOwned;

    /// Returns the lowest format that has this state.
    fn format(&self) -> u32 {
        FORMAT_10
    }

    fn work(&self) -> Self::Work;
    fn from_record(run: String, undo: bool, step: Self::Step, work: Self::Work) -> Self;
}

/// The contents of a journal.
#[derive(Clone, Debug)]
pub(crate) struct Entry<S> {
    pub(crate) state: S,
    /// The key that makes this run happen once.
    pub(crate) key: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Record<Step, Work> {
    format: u32,
    runbook: String,
    run: String,
    key: Option<String>,
    undo: bool,
    step: Step,
    work: Work,
}

pub(crate) fn encode<S: Stored>(state: &S, key: Option<&str>) -> serde_json::Result<String> {
    serde_json::to_string(&Record {
        format: state.format(),
        runbook: S::RUNBOOK.to_owned(),
        run: state.run().to_owned(),
        key: key.map(str::to_owned),
        undo: state.is_undo(),
        step: state.step(),
        work: state.work(),
    })
}

/// Opens a record of this or an earlier format.
pub(crate) fn decode<S: Stored>(text: &str) -> Result<Entry<S>, Refusal> {
    let found = serde_json::from_str(text).ok().and_then(migrate);
    let is_known = |found: &Value| (FORMAT_10..=FORMAT_12).any(|format| found["format"] == format);
    let found = found.filter(is_known).ok_or(Refusal::OtherFormat)?;
    if found["runbook"] != S::RUNBOOK {
        return Err(Refusal::OtherRunbook);
    }
    let is_at_end = found["step"] == "end";
    // A later version may have steps that this one lacks.
    let Record { run, key, undo, step, work, .. } =
        serde_json::from_value(found).map_err(|_| Refusal::OtherFormat)?;
    let state = S::from_record(run, undo, step, work);
    if is_at_end || state.row().is_some() {
        Ok(Entry { state, key })
    } else {
        Err(Refusal::OtherFormat)
    }
}

#[derive(Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "the fields of a stored format")]
pub(crate) struct Move {
    uid: String,
    replicas: BTreeMap<String, i32>,
    destination: String,
    namespace: Option<String>,
    nodes: BTreeMap<String, i64>,
    unpaused: Option<Timestamp>,
    working: Vec<String>,
    trial: Option<Backup>,
    moved: Option<Backup>,
    returned: Option<Backup>,
    refills: Vec<u64>,
    generation: Option<i64>,
    generation_back: Option<i64>,
    hands_off: Option<String>,
    has_machines: bool,
    machines: Vec<String>,
    turned_at: MoveStep,
    way: StoredRoute,
    is_replaced: bool,
    is_given_up: bool,
    infra_id: Option<String>,
    releases: Option<String>,
    encryption: Value,
    keys: BTreeMap<String, Sha256Digest>,
    #[serde(default)]
    signers: BTreeMap<String, Sha256Digest>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_shield: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    down_since: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    went_back_for: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    network_left: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    outage_seconds: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    sends_tail: bool,
    /// The revisions of the source and of the destination.
    #[serde(skip_serializing_if = "Option::is_none")]
    tail: Option<(u64, u64)>,
    #[serde(skip_serializing_if = "Option::is_none")]
    arrived: Option<Backup>,
}

#[derive(Serialize, Deserialize)]
enum StoredRoute {
    Early,
    Own,
    Refill,
}

#[derive(Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "the fields of a stored format")]
pub(crate) struct Restore {
    uid: String,
    replicas: BTreeMap<String, i32>,
    backup: Backup,
    is_named: bool,
    since: Timestamp,
    revision: u64,
    ready: i32,
    working: Vec<String>,
    is_untouched: bool,
    has_stopped: bool,
    old: Etcd,
    highest: Option<u64>,
    last_write: Option<u64>,
    generation: Option<i64>,
    attempts: u32,
    history: History,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_prepared: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    detour: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    down_since: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    outage_seconds: Option<u64>,
    #[serde(flatten)]
    origin: StoredOrigin,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    absent_members: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    newer_nodes: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    orphaned_nodes: BTreeSet<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    api_started: Option<Timestamp>,
}

#[derive(Serialize, Deserialize)]
struct Etcd {
    revision: Option<u64>,
    has_alarm: bool,
    healthy: i32,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Recovery {
    backup: Backup,
    since: Timestamp,
    revision: u64,
    nodes: BTreeSet<String>,
    #[serde(flatten)]
    origin: StoredOrigin,
}

#[derive(Serialize, Deserialize)]
struct StoredOrigin {
    #[serde(skip_serializing_if = "Option::is_none")]
    fold: Option<Fold>,
    /// An older version ignores this field, and still resumes the run. So it needs no new format.
    #[serde(skip_serializing_if = "Option::is_none")]
    at: Option<String>,
}

impl From<DataOrigin> for StoredOrigin {
    fn from(origin: DataOrigin) -> Self {
        match origin {
            DataOrigin::Backup => Self { fold: None, at: None },
            DataOrigin::BackupAt(at) => Self { fold: None, at: Some(at) },
            DataOrigin::Fold(fold) => Self { fold: Some(fold), at: None },
        }
    }
}

impl From<StoredOrigin> for DataOrigin {
    fn from(StoredOrigin { fold, at }: StoredOrigin) -> Self {
        fold.map(Self::Fold).or_else(|| at.map(Self::BackupAt)).unwrap_or_default()
    }
}

impl Stored for MoveState {
    type Work = Move;

    fn format(&self) -> u32 {
        if self.transfer == Transfer::Whole { FORMAT_10 } else { FORMAT_11 }
    }

    fn work(&self) -> Move {
        let Self {
            run: _,
            uid,
            phase,
            before,
            copies,
            backups,
            stop_generations,
            destination_is_given_up,
            unpaused,
            transfer,
            downtime,
            went_back_for,
            network_left,
        } = self.clone();
        let (way, turned_at) = match phase {
            MovePhase::Forward(_) => (StoredRoute::Early, MoveStep::Pause),
            MovePhase::Undo { route: Route::Early, turned_at, .. } => {
                (StoredRoute::Early, turned_at)
            }
            MovePhase::Undo { route: Route::OwnData, turned_at, .. } => {
                (StoredRoute::Own, turned_at)
            }
            MovePhase::Undo { route: Route::Refill, turned_at, .. } => {
                (StoredRoute::Refill, turned_at)
            }
        };
        Move {
            uid,
            replicas: before.replicas,
            destination: copies.management_cluster,
            namespace: copies.namespace,
            nodes: before.nodes,
            unpaused,
            working: before.working,
            trial: backups.trial.map(Arc::unwrap_or_clone),
            moved: backups.moved.map(Arc::unwrap_or_clone),
            returned: backups.returned.map(Arc::unwrap_or_clone),
            refills: backups.refills,
            generation: stop_generations.source,
            generation_back: stop_generations.destination,
            hands_off: before.hands_off,
            has_machines: copies.machines.is_some(),
            machines: copies.machines.unwrap_or_default(),
            turned_at,
            way,
            is_replaced: backups.source_is_replaced,
            is_given_up: destination_is_given_up,
            infra_id: before.infra_id,
            releases: before.releases,
            encryption: before.encryption,
            keys: before.keys,
            signers: copies.signers,
            has_shield: copies.has_shield,
            down_since: downtime.since,
            went_back_for,
            network_left,
            outage_seconds: downtime.longest,
            sends_tail: transfer == Transfer::BaseAndTail,
            tail: backups.tail.map(|tail| (tail.source, tail.destination)),
            arrived: backups.arrived.map(Arc::unwrap_or_clone),
        }
    }

    fn from_record(run: String, undo: bool, step: MoveStep, work: Move) -> Self {
        let route = match work.way {
            StoredRoute::Early => Route::Early,
            StoredRoute::Own => Route::OwnData,
            StoredRoute::Refill => Route::Refill,
        };
        let phase = if undo {
            MovePhase::Undo { route, step, turned_at: work.turned_at }
        } else {
            MovePhase::Forward(step)
        };
        let Move {
            uid,
            replicas,
            nodes,
            working,
            hands_off,
            infra_id,
            releases,
            encryption,
            keys,
            ..
        } = work;
        Self {
            run,
            uid,
            phase,
            before: Baseline {
                replicas,
                working,
                nodes,
                hands_off,
                infra_id,
                releases,
                encryption,
                keys,
            },
            copies: Copies {
                management_cluster: work.destination,
                namespace: work.namespace,
                signers: work.signers,
                machines: work.has_machines.then_some(work.machines),
                has_shield: work.has_shield,
            },
            backups: Backups {
                trial: work.trial.map(Arc::new),
                tail: work.tail.map(|(source, destination)| Handover { source, destination }),
                arrived: work.arrived.map(Arc::new),
                moved: work.moved.map(Arc::new),
                returned: work.returned.map(Arc::new),
                refills: work.refills,
                source_is_replaced: work.is_replaced,
            },
            stop_generations: StopGenerations {
                source: work.generation,
                destination: work.generation_back,
            },
            destination_is_given_up: work.is_given_up,
            unpaused: work.unpaused,
            transfer: if work.sends_tail { Transfer::BaseAndTail } else { Transfer::Whole },
            downtime: Downtime { since: work.down_since, longest: work.outage_seconds },
            went_back_for: work.went_back_for,
            network_left: work.network_left,
        }
    }
}

impl Stored for RestoreState {
    type Work = Restore;

    fn format(&self) -> u32 {
        let sets = [&self.absent, &self.workers.newer, &self.workers.orphaned];
        if self.origin.fold().is_some() || sets.iter().any(|set| !set.is_empty()) {
            FORMAT_12
        } else if self.strategy == RestoreStrategy::Script {
            FORMAT_10
        } else {
            FORMAT_11
        }
    }

    fn work(&self) -> Restore {
        let Self {
            run: _,
            uid,
            phase,
            backup,
            is_named,
            since,
            revision,
            replicas,
            working,
            old,
            api_generation,
            attempts,
            strategy,
            detour,
            downtime,
            origin,
            absent,
            workers,
        } = self.clone();
        let (is_untouched, has_stopped) = match phase {
            RestorePhase::Forward(_) => (false, false),
            RestorePhase::Undo { undo_scope: UndoScope::Servers, .. } => (true, false),
            RestorePhase::Undo { undo_scope: UndoScope::Etcd, .. } => (true, true),
            RestorePhase::Undo { undo_scope: UndoScope::Data, .. } => (false, true),
        };
        Restore {
            uid,
            replicas,
            backup: Arc::unwrap_or_clone(backup),
            is_named,
            since,
            revision,
            ready: old.ready,
            working,
            is_untouched,
            has_stopped,
            old: Etcd {
                revision: old.health.revision,
                has_alarm: old.health.has_alarm,
                healthy: old.health.healthy,
            },
            highest: old.highest,
            last_write: old.last_write,
            generation: api_generation,
            attempts,
            history: old.history,
            is_prepared: strategy == RestoreStrategy::Prepared,
            detour,
            down_since: downtime.since,
            outage_seconds: downtime.longest,
            origin: origin.into(),
            absent_members: absent,
            newer_nodes: workers.newer,
            orphaned_nodes: workers.orphaned,
            api_started: workers.api_started,
        }
    }

    fn from_record(run: String, undo: bool, step: RestoreStep, work: Restore) -> Self {
        let undo_scope = match (work.is_untouched, work.has_stopped) {
            (true, false) => UndoScope::Servers,
            (true, true) => UndoScope::Etcd,
            (false, _) => UndoScope::Data,
        };
        let Restore {
            uid,
            replicas,
            is_named,
            since,
            revision,
            ready,
            working,
            old,
            highest,
            last_write,
            attempts,
            history,
            ..
        } = work;
        let health =
            Health { revision: old.revision, has_alarm: old.has_alarm, healthy: old.healthy };
        Self {
            run,
            uid,
            phase: if undo {
                RestorePhase::Undo { undo_scope, step }
            } else {
                RestorePhase::Forward(step)
            },
            strategy: if work.is_prepared {
                RestoreStrategy::Prepared
            } else {
                RestoreStrategy::Script
            },
            detour: work.detour,
            downtime: Downtime { since: work.down_since, longest: work.outage_seconds },
            backup: Arc::new(work.backup),
            is_named,
            since,
            revision,
            replicas,
            working,
            old: OldData { health, ready, highest, last_write, history },
            api_generation: work.generation,
            origin: work.origin.into(),
            absent: work.absent_members,
            workers: Workers {
                newer: work.newer_nodes,
                orphaned: work.orphaned_nodes,
                api_started: work.api_started,
            },
            attempts,
        }
    }
}

impl Stored for RecoverState {
    type Work = Recovery;

    fn format(&self) -> u32 {
        if self.origin.fold().is_some() { FORMAT_12 } else { FORMAT_10 }
    }

    fn work(&self) -> Recovery {
        let Self { run: _, is_undo: _, step: _, backup, since, revision, nodes, origin } =
            self.clone();
        let backup = Arc::unwrap_or_clone(backup);
        Recovery { backup, since, revision, nodes, origin: origin.into() }
    }

    fn from_record(run: String, is_undo: bool, step: RecoverStep, work: Recovery) -> Self {
        let Recovery { backup, since, revision, nodes, origin } = work;
        let origin = origin.into();
        Self { run, is_undo, step, backup: backup.into(), since, revision, nodes, origin }
    }
}
