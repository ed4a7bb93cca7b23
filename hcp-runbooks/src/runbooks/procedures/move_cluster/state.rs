//! [`MoveState`]: all that a later process needs, and cannot read from the two sides.

use std::collections::BTreeMap;
use std::sync::Arc;

use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::Backup;
use hcp_etcd::internal::raised_revision;
use hcp_etcd::snapshot::Sha256Digest;
use serde_json::Value;

use super::phase::{Phase, Route};
use super::table::{Guard, Row, Step, Transfer};
use crate::runbooks::data::effect::{Handover, ScriptArguments};
use crate::runbooks::data::location::Side;
use crate::runbooks::data::outage::Downtime;
use crate::runbooks::data::steps::{RunState, number};
use crate::runbooks::data::view::workloads::ETCD;
use crate::runbooks::rules::member_restore::MemberRestore;

pub(crate) type Hashes = BTreeMap<String, Sha256Digest>;

/// The state of a move. The values beside the phase outlast an undo that is abandoned.
#[derive(Clone, Debug)]
pub(crate) struct MoveState {
    pub(crate) run: String,
    /// The UID of the `HostedCluster` on the source.
    pub(crate) uid: String,
    pub(crate) phase: Phase,
    pub(crate) transfer: Transfer,
    pub(crate) before: Baseline,
    pub(crate) copies: Copies,
    pub(crate) backups: Backups,
    pub(crate) stop_generations: StopGenerations,
    /// `true` if a person has given up the writes on the destination.
    pub(crate) destination_is_given_up: bool,
    /// The time at which the undo unpaused the source. An older status says nothing about the nodes.
    pub(crate) unpaused: Option<Timestamp>,
    pub(crate) downtime: Downtime,
    /// The cause for which the move has begun its undo by itself.
    pub(crate) went_back_for: Option<String>,
    /// The note for a person who must restart the OVN pods.
    pub(crate) network_left: Option<String>,
}

/// The cluster before its stop on the source.
#[derive(Clone, Debug, Default)]
pub(crate) struct Baseline {
    pub(crate) replicas: BTreeMap<String, i32>,
    /// The Deployments that had a ready pod.
    pub(crate) working: Vec<String>,
    /// The highest number of ready nodes that the run has seen in each pool.
    pub(crate) nodes: BTreeMap<String, i64>,
    /// The reason for which a person had forbidden automatic repairs. It moves with the cluster.
    pub(crate) hands_off: Option<String>,
    pub(crate) infra_id: Option<String>,
    pub(crate) releases: Option<String>,
    /// `spec.secretEncryption`. The paused source runs with this, whatever its spec says later.
    pub(crate) encryption: Value,
    /// The keys that `encryption` names.
    pub(crate) keys: Hashes,
}

/// The objects that the run has made on the destination.
#[derive(Clone, Debug, Default)]
pub(crate) struct Copies {
    /// The identity of the destination.
    pub(crate) management_cluster: String,
    /// The UID of the control-plane namespace. A tool may remove its annotation.
    pub(crate) namespace: Option<String>,
    /// The CAs and signing keys.
    pub(crate) signers: Hashes,
    /// The names of the Machines. Once they are there, the cluster may start on the destination.
    pub(crate) machines: Option<Vec<String>>,
    /// `true` if the run has shielded the `ManagedCluster` on a hub.
    pub(crate) has_shield: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Backups {
    /// The backup with which the store was tried. It is the base of [`Transfer::BaseAndTail`].
    pub(crate) trial: Option<Arc<Backup>>,
    /// The end of the writes that were sent after that base.
    pub(crate) tail: Option<Handover>,
    /// The first backup of the destination, which has these writes.
    pub(crate) arrived: Option<Arc<Backup>>,
    /// The backup of the stopped source, for [`Transfer::Whole`].
    pub(crate) moved: Option<Arc<Backup>>,
    /// The last backup of the destination, which an undo gives to the source.
    pub(crate) returned: Option<Arc<Backup>>,
    /// The revision at which the source starts with each backup of the destination.
    pub(crate) refills: Vec<u64>,
    /// `true` if such a backup may have replaced the data of the source.
    pub(crate) source_is_replaced: bool,
}

/// The generation of each stopped `kube-apiserver`, at a time when its etcd had no unsaved write.
/// If etcd cannot be asked, another generation counts as a start.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct StopGenerations {
    pub(crate) source: Option<i64>,
    /// `None` until an undo has stopped the destination, and 0 if it had no API server.
    pub(crate) destination: Option<i64>,
}

/// The end of a step.
#[derive(Debug)]
pub(crate) enum Event {
    /// The step has no values for the journal.
    Done,
    Paused(Baseline),
    StoreTried(Arc<Backup>),
    ConfigurationCopied {
        namespace: String,
        signers: Hashes,
        working: Vec<String>,
        has_shield: bool,
    },
    SourceStopped(Timestamp),
    SourceBackedUp {
        backup: Arc<Backup>,
        before: Baseline,
        generation: Option<i64>,
    },
    TailSent {
        tail: Handover,
        before: Baseline,
        generation: Option<i64>,
    },
    ScriptAdded,
    ApiStarted(Timestamp),
    MachinesCopied {
        machines: Vec<String>,
        signers: Hashes,
    },
    PoolsStarted {
        network_left: Option<String>,
        backup: Option<Arc<Backup>>,
        reached: Option<Timestamp>,
    },
    ChecksStarted {
        reached: Option<Timestamp>,
    },
    /// The destination may have got its first write during its stop, so the route can change.
    DestinationStopped {
        at: Timestamp,
        phase: Phase,
        stop_generations: StopGenerations,
    },
    DestinationBackedUp {
        backup: Arc<Backup>,
        stop_generations: StopGenerations,
    },
    Unpaused(Timestamp),
}

impl MoveState {
    /// The warning in a plan if the undo gives up the destination.
    pub(crate) const LOSS_OF_DESTINATION: &str = "`undo` loses all writes on the destination. \
        Afterwards, restart the kubelets and all other clients that have used the API on the destination.";

    pub(crate) fn new(run: String, destination: String) -> Self {
        Self {
            run,
            uid: String::new(),
            phase: Phase::Forward(Step::Pause),
            transfer: Transfer::BaseAndTail,
            before: Baseline::default(),
            copies: Copies { management_cluster: destination, ..Copies::default() },
            backups: Backups::default(),
            stop_generations: StopGenerations::default(),
            destination_is_given_up: false,
            unpaused: None,
            downtime: Downtime::default(),
            went_back_for: None,
            network_left: None,
        }
    }

    pub(crate) fn replicas_of(&self, workload: &str) -> i32 {
        self.before.replicas.get(workload).copied().unwrap_or(0)
    }

    fn note_arrival(&mut self, reached: Option<Timestamp>) {
        if let Some(time) = reached {
            self.downtime.end(time);
        }
    }

    /// Returns the number of a step in the plan of the move.
    pub(crate) fn number_of(&self, step: Step) -> usize {
        number(self.transfer.rows(), &step)
    }

    /// Returns the backup with which etcd starts on the destination.
    pub(crate) const fn base(&self) -> Option<&Arc<Backup>> {
        match self.transfer {
            Transfer::BaseAndTail => self.backups.trial.as_ref(),
            Transfer::Whole => self.backups.moved.as_ref(),
        }
    }

    /// Returns `true` if the writes of the destination stay given up in later calls. Until its stop,
    /// the destination gets writes that nobody has given up.
    pub(crate) fn stays_given_up(&self) -> bool {
        self.destination_is_given_up && self.done() > 0
    }

    /// Returns the side that stays, and the backup that has all its first data. Returns `None` if
    /// the source has kept its data, or if a backup of the destination already follows the tail.
    pub(crate) fn last_restored(&self) -> Option<(Side, &Arc<Backup>)> {
        if self.is_undo() {
            let returned = self.backups.returned.as_ref();
            return Some((Side::Source, returned.filter(|_| self.backups.source_is_replaced)?));
        }
        Some((
            Side::Destination,
            self.backups.moved.as_ref().filter(|_| self.backups.tail.is_none())?,
        ))
    }

    /// Returns the data that etcd gets on the side that stays.
    pub(crate) fn member_restore(&self) -> Option<MemberRestore> {
        // The volumes keep replaced data under this name, so each refill has its own.
        let (backup, directory) = if self.is_undo() {
            let backup = self.backups.returned.clone()?;
            let directory = format!("{}-back-{}", self.run, backup.time.as_millisecond());
            (backup, directory)
        } else {
            (self.base()?.clone(), self.run.clone())
        };
        let script =
            ScriptArguments { directory, revision: start_of(&backup), backup, undo: false };
        let replicas = self.replicas_of(ETCD);
        Some(MemberRestore { script, replicas, ready: replicas, absent: [].into() })
    }
}

impl Backups {
    /// Returns `None` until the last write of the source is safe.
    pub(crate) fn handover(&self) -> Option<Handover> {
        let whole =
            |moved: &Backup| Handover { source: moved.revision, destination: start_of(moved) };
        self.tail.or_else(|| self.moved.as_deref().map(whole))
    }

    /// Returns the revisions of the source whose data the destination also has.
    pub(crate) fn of_source(&self) -> Vec<u64> {
        self.refills.iter().copied().chain(self.handover().map(|last| last.source)).collect()
    }

    /// Returns the revision of the destination up to which the source or a backup has its writes.
    pub(crate) fn of_destination(&self) -> Option<u64> {
        let returned = self.returned.as_ref().map(|backup| backup.revision);
        returned.or_else(|| self.handover().map(|last| last.destination))
    }
}

/// Returns the revision at which the other side starts with this backup.
pub(crate) fn start_of(backup: &Backup) -> u64 {
    raised_revision(backup.revision, backup.time)
}

impl RunState for MoveState {
    type Step = Step;
    type Guard = Guard;
    type Event = Event;

    const RUNBOOK: &'static str = "move";

    fn run(&self) -> &str {
        &self.run
    }

    fn is_undo(&self) -> bool {
        matches!(self.phase, Phase::Undo { .. })
    }

    fn loss_of_undo(&self) -> Option<&'static str> {
        self.destination_is_given_up.then_some(Self::LOSS_OF_DESTINATION)
    }

    fn backup(&self) -> Option<&Backup> {
        self.backups.arrived.as_ref().or_else(|| self.base()).map(AsRef::as_ref)
    }

    fn rows(&self) -> &'static [Row] {
        self.phase.route().map_or_else(|| self.transfer.rows(), Route::rows)
    }

    fn step(&self) -> Step {
        self.phase.step()
    }

    fn finish_step(&mut self, event: Event) {
        match event {
            Event::Done => {}
            Event::Paused(before) => self.before = before,
            Event::StoreTried(backup) => self.backups.trial = Some(backup),
            Event::ConfigurationCopied { namespace, signers, mut working, has_shield } => {
                self.copies.has_shield = has_shield;
                self.copies.namespace = Some(namespace);
                self.copies.signers = signers;
                // A Deployment may have been restarting in step 1.
                working.retain(|name| !self.before.working.contains(name));
                self.before.working.extend(working);
            }
            Event::SourceStopped(time) => self.downtime.begin(time),
            Event::ApiStarted(time) if self.phase.is_early_undo() => self.downtime.end(time),
            Event::ApiStarted(time) => self.downtime.lasts_until(time),
            Event::ChecksStarted { reached } => self.note_arrival(reached),
            Event::PoolsStarted { network_left, backup, reached } => {
                self.note_arrival(reached);
                self.network_left = network_left;
                self.backups.arrived = backup;
            }
            Event::TailSent { tail, before, generation } => {
                self.backups.tail = Some(tail);
                self.before = before;
                self.stop_generations.source = generation;
            }
            Event::SourceBackedUp { backup, before, generation } => {
                self.backups.moved = Some(backup);
                self.before = before;
                self.stop_generations.source = generation;
            }
            Event::ScriptAdded => self.backups.source_is_replaced = self.is_undo(),
            Event::MachinesCopied { machines, signers } => {
                self.copies.machines = Some(machines);
                self.copies.signers = signers;
            }
            Event::DestinationStopped { at, phase, stop_generations } => {
                if self.phase.has_reached(Step::StartPools) {
                    // The destination may have served for days.
                    self.downtime.since = None;
                }
                self.downtime.begin(at);
                self.phase = phase;
                self.stop_generations = stop_generations;
            }
            Event::DestinationBackedUp { backup, stop_generations } => {
                self.backups.refills.push(start_of(&backup));
                self.backups.returned = Some(backup);
                self.stop_generations = stop_generations;
            }
            Event::Unpaused(time) => self.unpaused = Some(time),
        }
        self.phase = self.phase.next(self.rows());
    }

    fn reopen(&mut self) {
        if let (Step::End, Some(last)) = (self.step(), self.rows().last()) {
            self.phase = self.phase.at(last.step);
        }
    }
}
