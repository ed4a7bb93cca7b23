//! [`RestoreState`]: all that a later process needs, and cannot read from the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_etcd::History;
use hcp_etcd::backup::Backup;
use hcp_etcd::internal::raised_revision;

use super::table::{Guard, PREPARED, RestoreStrategy, Row, Step, UNDO, WITH_SCRIPT};
use crate::runbooks::data::effect::ScriptArguments;
use crate::runbooks::data::fold::DataOrigin;
use crate::runbooks::data::outage::Downtime;
use crate::runbooks::data::reason::Remedy;
use crate::runbooks::data::steps::{RunState, number, position};
use crate::runbooks::data::view::etcd::Health;
use crate::runbooks::data::view::workloads::ETCD;
use crate::runbooks::rules::fitness::{ESSENTIAL, ReadinessCriteria};
use crate::runbooks::rules::member_restore::MemberRestore;

/// The age from which a cluster may have gone on without its unfinished restore.
pub(super) const STALE_AFTER: SignedDuration = SignedDuration::from_hours(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    Forward(Step),
    Undo { undo_scope: UndoScope, step: Step },
}

/// The deepest part of the cluster that a restore may have touched.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UndoScope {
    /// etcd has run all the time.
    Servers,
    /// etcd may have stopped, but has its old data.
    Etcd,
    /// Members may have got the data of the backup.
    Data,
}

#[derive(Clone, Debug)]
pub(crate) struct RestoreState {
    pub(crate) run: String,
    /// The UID of the `HostedCluster`.
    pub(crate) uid: String,
    pub(crate) phase: Phase,
    pub(crate) strategy: RestoreStrategy,
    /// The reason why the run has left [`RestoreStrategy::Prepared`].
    pub(crate) detour: Option<String>,
    pub(crate) downtime: Downtime,
    pub(crate) backup: Arc<Backup>,
    /// `true` if a person has chosen the backup.
    pub(crate) is_named: bool,
    /// The time of the plan, and later that of etcd's stop.
    pub(crate) since: Timestamp,
    /// The revision at which the restored members start.
    pub(crate) revision: u64,
    /// The replicas of each workload before the run.
    pub(crate) replicas: BTreeMap<String, i32>,
    /// The Deployments that had a ready pod before the run.
    pub(crate) working: Vec<String>,
    pub(crate) old: OldData,
    /// The generation of `kube-apiserver` after its last stop.
    pub(crate) api_generation: Option<i64>,
    /// The number of earlier restores that this one has replaced.
    pub(crate) attempts: u32,
    pub(crate) origin: DataOrigin,
    /// The members that could not start when the run last looked.
    pub(crate) absent: BTreeSet<String>,
    pub(crate) workers: Workers,
}

/// The nodes of the hosted cluster in which the backup and the Machines differ.
#[derive(Clone, Debug, Default)]
pub(crate) struct Workers {
    /// The nodes that the backup lacks, or shows as unhealthy.
    pub(crate) newer: BTreeSet<String>,
    /// The Nodes in the backup whose Machines are gone.
    pub(crate) orphaned: BTreeSet<String>,
    /// The time from which the kubelets of newer nodes can report.
    pub(crate) api_started: Option<Timestamp>,
}

/// etcd before its stop.
#[derive(Clone, Debug, Default)]
pub(crate) struct OldData {
    pub(crate) health: Health,
    /// The number of ready pods.
    pub(crate) ready: i32,
    /// The highest revision that the run has seen.
    pub(crate) highest: Option<u64>,
    /// The revision of the last write of a client, if it is known.
    pub(crate) last_write: Option<u64>,
    /// The history in the logbook of the automatic repairs.
    pub(crate) history: History,
}

/// The end of a step.
#[derive(Debug)]
pub(crate) enum Event {
    /// The step has no values for the journal.
    Done,
    OldDataSeen(OldData),
    RepairsForbidden(OldData, Timestamp),
    ServersStopped {
        at: Timestamp,
        generation: Option<i64>,
        old: OldData,
    },
    /// etcd has stopped, and these members will not start again.
    EtcdStopped(Timestamp, BTreeSet<String>),
    /// etcd runs without these members.
    EtcdStarted(BTreeSet<String>),
    /// The restored data lack these Nodes.
    NodesMissing(BTreeSet<String>),
    /// The script must do the work after all.
    PreparationGivenUp(String),
    ServersStarted(Timestamp),
}

impl OldData {
    pub(super) fn with_health(&self, health: Health) -> Self {
        Self { health, highest: self.highest.max(health.revision), ..self.clone() }
    }
}

impl RestoreState {
    pub(crate) fn replicas_of(&self, workload: &str) -> i32 {
        self.replicas.get(workload).copied().unwrap_or(0)
    }

    /// Returns `true` if the run is past this step, in its present direction.
    pub(super) fn has_passed(&self, step: Step) -> bool {
        position(self.rows(), &step) < self.done()
    }

    /// Returns the number of a step in the plan.
    pub(crate) fn number_of(&self, step: Step) -> usize {
        number(self.rows(), &step)
    }

    pub(super) fn undo_scope(&self) -> UndoScope {
        match self.phase {
            Phase::Undo { undo_scope, .. } => undo_scope,
            Phase::Forward(_) if self.has_passed(Step::StopEtcd) => UndoScope::Data,
            Phase::Forward(Step::StopEtcd) => UndoScope::Etcd,
            Phase::Forward(_) => UndoScope::Servers,
        }
    }

    /// Sets the time of the restore, and the revision that follows from it.
    pub(crate) fn stamp(&mut self, now: Timestamp) {
        // An earlier restore may have had a clock that was ahead.
        let latest = self.backup.revision.max(self.revision).max(self.old.highest.unwrap_or(0));
        self.revision = raised_revision(latest, now);
        self.since = now;
    }

    pub(super) fn is_stale(&self, now: Timestamp) -> bool {
        now.duration_since(self.since).abs() > STALE_AFTER
    }

    /// Returns `true` if the old data could serve when the API servers were stopped.
    pub(crate) fn had_quorum(&self) -> bool {
        self.old.health.revision.is_some() || self.old.ready > self.replicas_of(ETCD) / 2
    }

    /// Returns the state that etcd must have before the API starts.
    pub(super) fn criteria(&self) -> ReadinessCriteria<'_> {
        match (self.phase, self.old.highest) {
            (Phase::Forward(_), _) => ReadinessCriteria {
                writes: true,
                ..ReadinessCriteria::data(self.revision, Remedy::RestoreAnew)
            },
            // The undo began before the stop of the API, or etcd did not serve before the run.
            (Phase::Undo { undo_scope: UndoScope::Servers, .. }, None) => {
                ReadinessCriteria::default()
            }
            (Phase::Undo { .. }, highest) => ReadinessCriteria::data(
                highest.unwrap_or(self.backup.revision),
                Remedy::SaveVolumesAndRestoreAnew,
            ),
        }
    }

    /// Returns the state in which the run may end. An undo cannot cure what was broken before.
    pub(super) fn goal(&self, absent: &BTreeSet<String>) -> ReadinessCriteria<'_> {
        let mut goal = self.criteria();
        if !self.is_undo() {
            goal.members = self.members_without(absent);
            goal.deployments
                .extend(ESSENTIAL.into_iter().filter(|name| self.replicas_of(name) > 0));
        }
        if !self.is_undo() || self.had_quorum() {
            goal.deployments.extend(self.working.iter().map(String::as_str));
        }
        goal.writes |= self.old.health.revision.is_some() && !self.old.health.has_alarm;
        goal
    }

    /// Returns the number of members that must serve. It is never less than a majority.
    fn members_without(&self, absent: &BTreeSet<String>) -> i32 {
        let all = self.replicas_of(ETCD);
        (all - i32::try_from(absent.len()).unwrap_or(all)).max(all / 2 + 1)
    }

    pub(super) fn member_restore(&self, absent: BTreeSet<String>) -> MemberRestore {
        let undo = self.is_undo();
        let replicas = self.replicas_of(ETCD);
        // With its old data, a majority can serve, though another member may have lost its volume.
        let ready =
            if undo { self.old.ready.min(replicas / 2 + 1) } else { self.members_without(&absent) };
        let directory = format!("{}-{}", self.run, self.attempts);
        let script = ScriptArguments {
            directory,
            backup: self.backup.clone(),
            revision: self.revision,
            undo,
        };
        MemberRestore { script, replicas, ready, absent }
    }

    fn note_stop_of_etcd(&mut self, now: Timestamp) {
        if self.strategy == RestoreStrategy::Prepared && self.old.highest >= Some(self.revision) {
            self.take_detour(
                "the live data have reached a higher revision than the unpacked backup".into(),
            );
        }
        match self.strategy {
            RestoreStrategy::Prepared => self.since = now,
            // Another restore may have ended since the plan.
            RestoreStrategy::Script => self.stamp(now),
        }
    }

    fn take_detour(&mut self, cause: String) {
        self.strategy = RestoreStrategy::Script;
        self.detour = Some(cause);
    }

    const fn go_to(&mut self, next: Step) {
        let (Phase::Forward(step) | Phase::Undo { step, .. }) = &mut self.phase;
        *step = next;
    }
}

impl RunState for RestoreState {
    type Step = Step;
    type Guard = Guard;
    type Event = Event;

    const RUNBOOK: &'static str = "restore";

    fn run(&self) -> &str {
        &self.run
    }

    fn is_undo(&self) -> bool {
        matches!(self.phase, Phase::Undo { .. })
    }

    fn backup(&self) -> Option<&Backup> {
        Some(&self.backup)
    }

    fn rows(&self) -> &'static [Row] {
        match (self.phase, self.strategy) {
            (Phase::Undo { .. }, _) => UNDO,
            (Phase::Forward(_), RestoreStrategy::Prepared) => PREPARED,
            (Phase::Forward(_), RestoreStrategy::Script) => WITH_SCRIPT,
        }
    }

    fn step(&self) -> Step {
        let (Phase::Forward(step) | Phase::Undo { step, .. }) = self.phase;
        step
    }

    fn finish_step(&mut self, event: Event) {
        match event {
            Event::Done => {}
            Event::OldDataSeen(old) => self.old = old,
            Event::RepairsForbidden(old, now) => {
                self.old = old;
                if self.strategy == RestoreStrategy::Prepared {
                    // The unpacked data have their revision, so it cannot wait for etcd's stop.
                    self.stamp(now);
                }
            }
            Event::ServersStopped { at, generation, old } => {
                self.downtime.begin(at);
                self.api_generation = generation;
                self.old = old;
            }
            Event::EtcdStopped(now, absent) => {
                self.absent = absent;
                self.note_stop_of_etcd(now);
            }
            Event::EtcdStarted(absent) => self.absent = absent,
            Event::NodesMissing(nodes) => self.workers.newer.extend(nodes),
            Event::PreparationGivenUp(cause) => {
                let is_early = self.step() == Step::Prepare;
                self.take_detour(cause);
                return self.go_to(if is_early { Step::StopServers } else { Step::AddScript });
            }
            Event::ServersStarted(now) => {
                self.downtime.end(now);
                self.workers.api_started = (!self.workers.newer.is_empty()).then_some(now);
            }
        }
        self.go_to(self.rows().get(self.done() + 1).map_or(Step::End, |row| row.step));
    }

    fn why_given_up(event: &Event) -> Option<&str> {
        if let Event::PreparationGivenUp(cause) = event { Some(cause) } else { None }
    }

    fn situation(&self) -> &'static str {
        if self.downtime.since.is_some() {
            "the restore is unfinished: THE API OF THE CLUSTER STAYS DOWN, and the cluster is paused"
        } else if self.is_undo() || self.step() == Step::StopServers {
            "the restore is unfinished: the cluster is paused, and its API may be down"
        } else if self.has_passed(Step::StartServers) {
            "the restore is unfinished: the API was started again, but the cluster may still be paused"
        } else {
            "the restore is unfinished: it has not stopped the API, but the cluster may be paused"
        }
    }

    fn loss_of_undo(&self) -> Option<&'static str> {
        (self.undo_scope() == UndoScope::Data).then_some(
            "`undo` loses all writes on the restored data. If the API has served the restored data, \
             restart the kubelets and all other clients afterwards.",
        )
    }

    fn reopen(&mut self) {
        if self.step() == Step::End {
            self.go_to(Step::Unpause);
        }
    }
}
