//! [`RunInputs`]: finds the runbook for a request, and plans it.

use std::fmt;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp_core::NameError;
use hcp_etcd::backup::{BackupStore, Moment};
use kube::Client;
use tokio::time::timeout;

use super::planned::{Plan, Planned};
use crate::objects::Keys;
use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::adapter::process::Process;
use crate::runbooks::data::decision::Probe;
use crate::runbooks::data::delivery::Delivery;
use crate::runbooks::data::error::{Fault, Stopped};
use crate::runbooks::data::location::{Location, Side};
use crate::runbooks::data::options::{MoveChoices, RecoverChoices, RestoreChoices, RunOptions};
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::result::RunResult;
use crate::runbooks::data::steps::{Direction, RunState as _};
use crate::runbooks::engine::driver::{Runbook, claim};
use crate::runbooks::engine::journal::record::Stored;
use crate::runbooks::engine::key::{Key, Use};
use crate::runbooks::engine::step_loop;
use crate::runbooks::procedures::move_cluster::state::MoveState;
use crate::runbooks::procedures::recover::context::SilentNodes;
use crate::runbooks::procedures::recover::state::RecoverState;
use crate::runbooks::procedures::restore::plan::ResumeMode;
use crate::runbooks::procedures::restore::state::RestoreState;
use crate::runbooks::rules::preparation;
use crate::runbooks::tasks::backup_selector::BackupSelector;
use crate::runbooks::tasks::move_cluster::MoveCluster;
use crate::runbooks::tasks::recover::RecoverCluster;
use crate::runbooks::tasks::restore::RestoreInPlace;

#[derive(Clone)]
pub(super) struct RunInputs {
    /// The client of the management cluster, or those of the source and the destination.
    pub(super) clients: Vec<Client>,
    pub(super) cluster: String,
    pub(super) store: BackupStore,
    pub(super) key: Option<String>,
    pub(super) hub: Option<Client>,
    /// The person or the program that others see as the holder of the Lease.
    pub(super) user: Option<String>,
    pub(super) encryption_keys: Keys,
    pub(super) settings: RunSettings,
}

/// The part of the inputs that a caller can change during a run.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct RunSettings {
    pub(super) task: Task,
    pub(super) direction: Direction,
    pub(super) options: RunOptions,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Task {
    Restore(RestoreChoices),
    Move(MoveChoices),
    Recover(RecoverChoices),
}

impl Task {
    pub(super) const fn runbook(&self) -> &'static str {
        match self {
            Self::Restore(_) => RestoreState::RUNBOOK,
            Self::Move(_) => MoveState::RUNBOOK,
            Self::Recover(_) => RecoverState::RUNBOOK,
        }
    }
}

impl RunInputs {
    pub(super) fn connect(&self, process: &Process) -> Result<Connections, NameError> {
        let location = Location::parse(&self.cluster)?;
        let clients: Vec<_> = self.clients.iter().collect();
        let mut connections = match self.settings.task {
            Task::Restore(_) | Task::Move(_) => Connections::new(&clients, location, &self.store),
            Task::Recover(_) => Connections::to_recover(clients[0], location, &self.store),
        };
        connections.options = self.settings.options.clone();
        connections.process = process.clone();
        connections.process.holder.extend(self.user.iter().flat_map(|user| [" (", user, ")"]));
        connections.amendments.keys = self.encryption_keys.clone();
        if let Task::Recover(choices) = &self.settings.task {
            connections.amendments.release.clone_from(&choices.release);
        }
        connections.set_hub(self.hub.as_ref());
        Ok(connections)
    }

    /// Finds out what has become of the key.
    pub(super) async fn key_use(&self, connections: &Connections) -> Result<Use, Fault> {
        match self.settings.task {
            Task::Restore(_) => self.key_use_of::<RestoreState>(connections).await,
            Task::Move(_) => self.key_use_of::<MoveState>(connections).await,
            Task::Recover(_) => self.key_use_of::<RecoverState>(connections).await,
        }
    }

    /// Also refuses an undo without a run, before a plan can find other obstacles.
    async fn key_use_of<S: Stored>(&self, connections: &Connections) -> Result<Use, Fault> {
        let journal = claim(connections);
        let found = match &self.key {
            Some(key) => Key::new::<S>(connections, key)?.find::<S>(&journal).await?,
            None => Use::Unused { unfinished: None },
        };
        let has_nothing_to_undo = self.settings.direction == Direction::Undo
            && match &found {
                // A run gets its key just before its first step. A key must not undo another run.
                Use::Unused { .. } => journal.unfinished::<S>().await?.is_none_or(|entry| {
                    self.key.is_some() && (entry.key.is_some() || entry.state.has_begun())
                }),
                Use::Running => false,
                Use::Ended(result) => !result.is_undone,
            };
        if has_nothing_to_undo {
            return Err(Refusal::NothingToUndo { runbook: S::RUNBOOK }.into());
        }
        Ok(found)
    }

    pub(super) async fn plan(&self, process: &Process) -> Result<Planned, Stopped> {
        let mut connections = self.connect(process).map_err(Stopped::bad_name)?;
        let location = connections.location.clone();
        let stores_fold = self.must_store_fold(&connections).await;
        connections.stores_fold = stores_fold;
        let planned = match self.find(connections).boxed().await {
            Ok(planned) => planned,
            Err(stopped) => return Err(self.with_situation(stopped, process).boxed().await),
        };
        match planned {
            Planned::Ready(mut plan)
                if stores_fold && plan.backup().is_some_and(|backup| backup.folded.is_some()) =>
            {
                let revision = plan.backup().map_or(0, |backup| backup.revision);
                plan.replan_with(self.clone().with_stored_fold(
                    revision,
                    location,
                    process.clone(),
                ));
                Ok(Planned::Ready(plan))
            }
            planned => Ok(planned),
        }
    }

    /// Adds what is down to the error of a plan that was to resume a run, if the journal can be read.
    async fn with_situation(&self, mut stopped: Stopped, process: &Process) -> Stopped {
        let resumes = self.settings.direction == Direction::Run && !stopped.has("another-key");
        if resumes
            && stopped.unfinished.is_none()
            && let Ok(connections) = self.connect(process)
        {
            stopped.unfinished = match self.settings.task {
                Task::Restore(_) => situation::<RestoreState>(&connections).await,
                Task::Move(_) => situation::<MoveState>(&connections).await,
                Task::Recover(_) => situation::<RecoverState>(&connections).await,
            };
        }
        stopped
    }

    /// Returns `true` if the members cannot get a local fold, which goes through `pods/exec`.
    async fn must_store_fold(&self, connections: &Connections) -> bool {
        let (Task::Restore(RestoreChoices { backup: None, at, .. })
        | Task::Recover(RecoverChoices { backup: None, at, .. })) = &self.settings.task
        else {
            return false;
        };
        if self.settings.direction == Direction::Undo {
            return false;
        }
        // The plan reports an error of this question.
        if at.is_none()
            && !matches!(
                BackupSelector::Default.with_fold(connections).await,
                Ok(BackupSelector::At(_))
            )
        {
            return false;
        }
        let may_exec = step_loop::attempt(connections, "", |views, now| {
            views.reader(connections.home, now).probe(Probe::MayExec)
        });
        let is_broken = step_loop::attempt(connections, "", |views, now| {
            let reader = views.reader(connections.home, now);
            Ok(connections.home == Side::Only && preparation::exec_is_broken(reader)?)
        });
        match self.settings.options.delivery {
            Delivery::Auto => {
                matches!(may_exec.await, Err(Fault::Refused(_)))
                    || matches!(is_broken.await, Ok(true))
            }
            other => other == Delivery::PresignedUrl,
        }
    }

    /// Stores the fold of this revision, and plans the same run with that backup.
    fn with_stored_fold(
        mut self,
        revision: u64,
        location: Location,
        process: Process,
    ) -> BoxFuture<'static, Result<Planned, Stopped>> {
        Box::pin(async move {
            // A missing key must not block a restore. A fold of encrypted data is still encrypted.
            let store = self.store.clone().allowing_unsigned().allowing_unencrypted();
            let stored = store.fold(&self.cluster, Moment::Revision(revision)).boxed().await;
            let stored = stored.map_err(|error| Fault::from(error).describe(&location))?;
            if let Task::Restore(RestoreChoices { backup, at, .. })
            | Task::Recover(RecoverChoices { backup, at, .. }) = &mut self.settings.task
            {
                (*backup, *at) = (Some(stored.id().to_owned()), None);
            }
            self.find(self.connect(&process).map_err(Stopped::bad_name)?).boxed().await
        })
    }

    async fn find(&self, connections: Connections) -> Result<Planned, Stopped> {
        let location = connections.location.clone();
        let describe = |fault: Fault| fault.describe(&location);
        let is_anew = matches!(&self.settings.task, Task::Restore(choices) if choices.anew)
            && self.settings.direction == Direction::Run;
        let resume_mode = match self.key_use(&connections).await.map_err(describe)? {
            Use::Ended(result) => return Ok(Planned::Ended(result)),
            Use::Unused { .. } if is_anew => ResumeMode::Replace,
            Use::Unused { unfinished: Some(key) } => {
                return Err(describe(Refusal::AnotherKey { key }.into()));
            }
            _ if self.settings.direction == Direction::Undo => ResumeMode::Undo,
            // A Job that starts again must not replace its own restore.
            Use::Running | Use::Unused { unfinished: None } => ResumeMode::Continue,
        };
        match &self.settings.task {
            Task::Restore(choices) => {
                let selector = selector(&connections, choices.backup.as_deref(), choices.at).await;
                self.ready(
                    RestoreInPlace::find(connections, selector.map_err(describe)?, resume_mode)
                        .boxed()
                        .await?,
                )
                .await
            }
            Task::Move(choices) => {
                let mut choices = choices.clone();
                // An undo begins no move.
                choices.without_whole_backup |= self.settings.direction == Direction::Undo;
                match MoveCluster::find(connections, choices).await.map_err(describe)? {
                    Some(plan) => self.ready(plan).await,
                    None => Ok(Planned::Ended(Box::<RunResult>::default())),
                }
            }
            Task::Recover(choices) => {
                let selector = selector(&connections, choices.backup.as_deref(), choices.at).await;
                let plan =
                    RecoverCluster::find(connections, selector.map_err(describe)?).boxed().await;
                let mut plan = plan.map_err(describe)?;
                if choices.leave_silent_nodes {
                    plan.silent_nodes = SilentNodes::Leave;
                }
                self.ready(plan).await
            }
        }
    }

    async fn ready<R: Runbook>(&self, mut runbook: R) -> Result<Planned, Stopped> {
        runbook.plan_state_mut().key.clone_from(&self.key);
        let plan_state = runbook.plan_state();
        if self.key.is_some() {
            let home = plan_state.connections.home;
            let may_record = step_loop::attempt(
                &plan_state.connections,
                plan_state.state.run(),
                |views, now| views.reader(home, now).probe(Probe::MayRecordKey),
            );
            may_record.await.map_err(|fault| plan_state.describe(fault))?;
        }
        Ok(Planned::Ready(Box::new(Plan::new(runbook, self.settings.direction).await?)))
    }
}

async fn situation<S: Stored>(connections: &Connections) -> Option<&'static str> {
    let read = timeout(Duration::from_secs(3), claim(connections).unfinished::<S>()).await;
    Some(read.ok()?.ok()??.state.situation())
}

async fn selector(
    connections: &Connections,
    backup: Option<&str>,
    at: Option<Moment>,
) -> Result<BackupSelector, Fault> {
    match at {
        Some(_) if backup.is_some() => Err(Refusal::BackupAndMoment.into()),
        Some(moment) => Ok(BackupSelector::At(moment)),
        None => Ok(BackupSelector::named(connections.named(backup).await?.as_ref())),
    }
}

impl fmt::Debug for RunInputs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RunInputs")
            .field("cluster", &self.cluster)
            .field("key", &self.key)
            .field("settings", &self.settings)
            .finish_non_exhaustive()
    }
}
