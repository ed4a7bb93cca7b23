//! Format 8 of the record in the Lease. No other module knows the stored form.
//!
//! A record has only the number of its step. So a new step, or another order, needs a new format.

use std::collections::BTreeMap;
use std::sync::Arc;

use hcp_core::jiff::Timestamp;
use hcp_etcd::History;
use hcp_etcd::backup::Backup;
use hcp_etcd::snapshot::Sha256Digest;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::runbooks::move_cluster::phase::{Phase as MovePhase, Route};
use crate::runbooks::move_cluster::state::{Backups, Baseline, Copies, MoveState, Stops};
use crate::runbooks::move_cluster::table::{FORWARD, Step as MoveStep};
use crate::runbooks::reason::Refusal;
use crate::runbooks::restore::state::{OldData, Phase as RestorePhase, Reached, RestoreState};
use crate::runbooks::restore::table::{RESTORE, Step as RestoreStep};
use crate::runbooks::steps::{Row, RunState, position};
use crate::runbooks::view::etcd::Health;

const FORMAT: u32 = 8;

/// A state that the journal can keep.
pub(crate) trait Stored: RunState {
    fn encode(&self) -> serde_json::Result<String>;
    fn decode(text: &str) -> Result<Self, Refusal>;
}

#[derive(Serialize, Deserialize)]
struct Record<W> {
    format: u32,
    run: String,
    uid: String,
    undo: bool,
    done: usize,
    replicas: BTreeMap<String, i32>,
    work: W,
}

#[derive(Serialize, Deserialize)]
struct Move {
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
    turned_at: usize,
    way: Way,
    is_replaced: bool,
    is_given_up: bool,
    infra_id: Option<String>,
    releases: Option<String>,
    encryption: Value,
    keys: BTreeMap<String, Sha256Digest>,
    #[serde(default)]
    signers: BTreeMap<String, Sha256Digest>,
}

#[derive(Serialize, Deserialize)]
enum Way {
    Early,
    Own,
    Refill,
}

#[derive(Serialize, Deserialize)]
struct Restore {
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
}

#[derive(Serialize, Deserialize)]
struct Etcd {
    revision: Option<u64>,
    has_alarm: bool,
    healthy: i32,
}

impl Stored for MoveState {
    fn encode(&self) -> serde_json::Result<String> {
        let Self {
            run,
            uid,
            phase,
            before,
            copies,
            backups,
            stops,
            destination_is_given_up,
            unpaused,
        } = self.clone();
        let (way, turned_at) = match phase {
            MovePhase::Forward(_) => (Way::Early, MoveStep::Pause),
            MovePhase::Undo { route: Route::Early, turned_at, .. } => (Way::Early, turned_at),
            MovePhase::Undo { route: Route::OwnData, turned_at, .. } => (Way::Own, turned_at),
            MovePhase::Undo { route: Route::Refill, turned_at, .. } => (Way::Refill, turned_at),
        };
        let work = Move {
            destination: copies.management_cluster,
            namespace: copies.namespace,
            nodes: before.nodes,
            unpaused,
            working: before.working,
            trial: backups.trial.map(Arc::unwrap_or_clone),
            moved: backups.moved.map(Arc::unwrap_or_clone),
            returned: backups.returned.map(Arc::unwrap_or_clone),
            refills: backups.refills,
            generation: stops.source,
            generation_back: stops.destination,
            hands_off: before.hands_off,
            has_machines: copies.machines.is_some(),
            machines: copies.machines.unwrap_or_default(),
            turned_at: position(FORWARD, &turned_at),
            way,
            is_replaced: backups.source_is_replaced,
            is_given_up: destination_is_given_up,
            infra_id: before.infra_id,
            releases: before.releases,
            encryption: before.encryption,
            keys: before.keys,
            signers: copies.signers,
        };
        serde_json::to_string(&Record {
            format: FORMAT,
            run,
            uid,
            undo: self.is_undo(),
            done: self.done(),
            replicas: before.replicas,
            work,
        })
    }

    fn decode(text: &str) -> Result<Self, Refusal> {
        let Record { run, uid, undo, done, replicas, work, .. } = parse::<Move>(text)?;
        let route = match work.way {
            Way::Early => Route::Early,
            Way::Own => Route::OwnData,
            Way::Refill => Route::Refill,
        };
        let phase = if undo {
            let step = step_at(route.rows(), done, MoveStep::End)?;
            MovePhase::Undo {
                route,
                step,
                turned_at: step_at(FORWARD, work.turned_at, MoveStep::End)?,
            }
        } else {
            MovePhase::Forward(step_at(FORWARD, done, MoveStep::End)?)
        };
        let Move { nodes, working, hands_off, infra_id, releases, encryption, keys, .. } = work;
        Ok(Self {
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
            },
            backups: Backups {
                trial: work.trial.map(Arc::new),
                moved: work.moved.map(Arc::new),
                returned: work.returned.map(Arc::new),
                refills: work.refills,
                source_is_replaced: work.is_replaced,
            },
            stops: Stops { source: work.generation, destination: work.generation_back },
            destination_is_given_up: work.is_given_up,
            unpaused: work.unpaused,
        })
    }
}

impl Stored for RestoreState {
    fn encode(&self) -> serde_json::Result<String> {
        let Self {
            run,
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
        } = self.clone();
        let (is_untouched, has_stopped) = match phase {
            RestorePhase::Forward(_) => (false, false),
            RestorePhase::Undo { reached: Reached::Servers, .. } => (true, false),
            RestorePhase::Undo { reached: Reached::Etcd, .. } => (true, true),
            RestorePhase::Undo { reached: Reached::Data, .. } => (false, true),
        };
        let work = Restore {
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
        };
        serde_json::to_string(&Record {
            format: FORMAT,
            run,
            uid,
            undo: self.is_undo(),
            done: self.done(),
            replicas,
            work,
        })
    }

    fn decode(text: &str) -> Result<Self, Refusal> {
        let Record { run, uid, undo, done, replicas, work, .. } = parse::<Restore>(text)?;
        let step = step_at(RESTORE, done, RestoreStep::End)?;
        let reached = match (work.is_untouched, work.has_stopped) {
            (true, false) => Reached::Servers,
            (true, true) => Reached::Etcd,
            (false, _) => Reached::Data,
        };
        let Restore {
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
        Ok(Self {
            run,
            uid,
            phase: if undo {
                RestorePhase::Undo { reached, step }
            } else {
                RestorePhase::Forward(step)
            },
            backup: Arc::new(work.backup),
            is_named,
            since,
            revision,
            replicas,
            working,
            old: OldData { health, ready, highest, last_write, history },
            api_generation: work.generation,
            attempts,
        })
    }
}

fn parse<W: DeserializeOwned>(text: &str) -> Result<Record<W>, Refusal> {
    parse_format(text, FORMAT)
}

pub(super) fn parse_format<R: DeserializeOwned>(text: &str, format: u32) -> Result<R, Refusal> {
    let found: Value = serde_json::from_str(text).unwrap_or_default();
    match found["format"].as_u64() {
        Some(own) if own == u64::from(format) => {
            serde_json::from_value(found).map_err(|_| Refusal::OtherRunbook)
        }
        Some(8 | 9) => Err(Refusal::OtherRunbook),
        _ => Err(Refusal::OtherFormat),
    }
}

pub(super) fn step_at<Step: Copy, Guard>(
    rows: &[Row<Step, Guard>],
    done: usize,
    end: Step,
) -> Result<Step, Refusal> {
    rows.iter().map(|row| row.step).chain([end]).nth(done).ok_or(Refusal::OtherFormat)
}
