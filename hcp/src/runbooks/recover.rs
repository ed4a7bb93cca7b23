//! [`RecoverCluster`]: a hosted cluster is rebuilt from its store alone.
//!
//! This file connects the pure decisions in its submodules to the engine. Begin with `table.rs`.

pub(super) mod adoption;
pub(super) mod decide;
pub(super) mod look;
pub(super) mod plan;
pub(super) mod report;
pub(super) mod state;
pub(super) mod table;

use std::collections::BTreeSet;
use std::fmt;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::Access;
use kube::Client;
use serde::{Serialize, Serializer};
use serde_json::json;

use self::look::{Look, SilentNodes};
use self::report::{Notice, Recovered};
use self::state::RecoverState;
use super::adapter::connection::Connections;
use super::archive::Archive;
use super::decision::Decision;
use super::delivery::Delivery;
use super::engine::{self, Listener};
use super::error::{Fault, Stopped};
use super::journal::{Journal, new_run, unfinished};
use super::location::{Location, Side};
use super::reason::Refusal;
use super::steps::{Progress, RunState as _, Steps};

/// Your statement that the old control plane is off, and cannot start again.
///
/// A recovery cannot check this. If the source runs, two control planes create and delete the same machines.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::exhaustive_structs, reason = "callers make the statement by writing its name")]
pub struct SourceIsOff;

/// Rebuilds a hosted cluster from a [whole backup](super::back_up_cluster), and adopts its running
/// machines. Use it if the management cluster is gone, or if somebody has deleted the cluster.
///
/// ```no_run
/// # async fn example(destination: hcp::kube::Client, store: hcp::etcd::backup::BackupStore) -> Result<(), hcp::runbooks::Stopped> {
/// use hcp::runbooks::{RecoverCluster, SourceIsOff};
///
/// let recovery = RecoverCluster::plan(&destination, "clusters/prod", &store, None, SourceIsOff).await?;
/// println!("{recovery}");
/// println!("{}", recovery.run(|progress| println!("{progress}")).await?);
/// # Ok(()) }
/// ```
///
/// `docs/RECOVER.md` has the requirements, and the fate of the nodes on each platform.
pub struct RecoverCluster {
    connections: Connections,
    state: RecoverState,
    silent_nodes: SilentNodes,
    /// `true` if another process has begun the run.
    is_continued: bool,
    notices: Vec<Notice>,
    host_names: BTreeSet<String>,
}

impl RecoverCluster {
    /// Plans to rebuild `cluster`, by default from its newest whole backup. Changes nothing. If a
    /// process was killed during a recovery, the plan continues it. The store needs an `age` identity.
    ///
    /// # Errors
    /// [`Stopped`] with each obstacle. After a finished recovery, that is `cluster-exists`.
    pub async fn plan(
        destination: &Client,
        cluster: &str,
        store: &BackupStore,
        backup: Option<&Backup>,
        _: SourceIsOff,
    ) -> Result<Self, Stopped> {
        let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
        Self::find(destination, &location, store, backup)
            .boxed()
            .await
            .map_err(|fault| fault.describe(&location))
    }

    async fn find(
        destination: &Client,
        location: &Location,
        store: &BackupStore,
        named: Option<&Backup>,
    ) -> Result<Self, Fault> {
        let connect =
            |archive| Connections::with_archive(archive, destination, location.clone(), store);
        let closed = connect(Archive::new(Vec::new()));
        let begun: Option<RecoverState> =
            unfinished(closed.client(Side::Destination), &location.namespace).await?;
        let run = new_run();
        let state = engine::attempt(&closed, &run, |views, now| {
            plan::choose(begun.as_ref(), named, &run, views.site(Side::Destination, now))
        })
        .await?;
        let objects = store.attachment(&state.backup).await?.ok_or(Refusal::NoWholeBackup)?;
        let mut planned = Self {
            connections: connect(Archive::parse(&objects)?),
            state,
            silent_nodes: SilentNodes::Await,
            is_continued: begun.is_some(),
            notices: Vec::new(),
            host_names: BTreeSet::new(),
        };
        if !planned.is_continued {
            planned.attempt(planned.state.clone(), plan::has_no_obstacle).await?;
        }
        planned.notices = planned.attempt(planned.state.clone(), plan::notices).await?;
        planned.host_names = planned.attempt(planned.state.clone(), plan::host_names).await?;
        Ok(planned)
    }

    /// Goes on without the nodes that do not report. Their machines stay paused, and the result
    /// names them. Use this when DNS leads to the destination, and the missing instances are gone.
    #[must_use]
    pub const fn leaving_silent_nodes(mut self) -> Self {
        self.silent_nodes = SilentNodes::Leave;
        self
    }

    /// Chooses the way of the backup to the members. The default is [`Delivery::Auto`].
    #[must_use]
    pub const fn with_delivery(mut self, delivery: Delivery) -> Self {
        self.connections.delivery = delivery;
        self
    }

    /// Sets the certificate authority of the store, in PEM, for [`Delivery::PresignedUrl`].
    #[must_use]
    pub fn with_ca(mut self, pem: impl Into<String>) -> Self {
        self.connections.ca = Some(pem.into());
        self
    }

    /// Chooses the way to the members of etcd. The default is [`Access::Auto`].
    #[must_use]
    pub const fn with_access(mut self, access: Access) -> Self {
        self.connections.access = access;
        self
    }

    /// Leaves out the [trial pod](super), for example if a policy forbids it.
    #[must_use]
    pub const fn skipping_trial(mut self) -> Self {
        self.connections.skips_trial = true;
        self
    }

    /// Returns `true` if the plan continues an unfinished recovery or undo.
    #[must_use]
    pub const fn is_continued(&self) -> bool {
        self.is_continued
    }

    /// Returns the steps that the plan prints: those of the recovery, or of an undo that has begun.
    #[must_use]
    pub fn steps(&self) -> Steps {
        self.state.listing()
    }

    /// Returns the steps that [`undo`](Self::undo) would take now. Changes nothing.
    ///
    /// # Errors
    /// [`Stopped`] if the recovery has not begun, or can no longer be undone.
    pub async fn undo_steps(&self) -> Result<Steps, Stopped> {
        let turned = if self.is_continued {
            self.attempt(self.state.clone(), plan::back).await
        } else {
            Err(Refusal::NothingToUndo { runbook: RecoverState::RUNBOOK }.into())
        };
        turned
            .map(|state| state.listing())
            .map_err(|fault| fault.describe(&self.connections.location))
    }

    /// Rebuilds the cluster. If the process is killed, plan and run again to continue.
    ///
    /// # Errors
    /// [`Stopped`] with the step and what it lacks. The cluster stays as it is then.
    pub fn run<'a>(
        self,
        mut progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<Recovered, Stopped>> {
        async move {
            engine::report(
                &self.connections.location,
                &self.state,
                self.go_forward(&mut progress).boxed(),
            )
            .await
        }
        .boxed()
    }

    /// Removes all that the recovery has created. This is possible until step 6 creates the `HostedCluster`.
    ///
    /// # Errors
    /// As [`run`](Self::run).
    pub fn undo<'a>(
        self,
        mut progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<(), Stopped>> {
        async move {
            engine::report(
                &self.connections.location,
                &self.state,
                self.go_back(&mut progress).boxed(),
            )
            .await
        }
        .boxed()
    }

    async fn go_forward(&self, progress: Listener<'_>) -> Result<Recovered, Fault> {
        if !self.is_continued {
            self.attempt(self.state.clone(), decide::create_namespace).await?;
        }
        let mut journal = self.work(plan::forward, progress).await?;
        let recovered =
            journal.hold(self.attempt(journal.state.clone(), adoption::report)).await??;
        journal.close().await?;
        Ok(recovered)
    }

    async fn go_back(&self, progress: Listener<'_>) -> Result<(), Fault> {
        if !self.is_continued {
            return Err(Refusal::NothingToUndo { runbook: RecoverState::RUNBOOK }.into());
        }
        self.work(plan::back, progress).await?;
        self.attempt(self.state.clone(), decide::remove_namespace).await
    }

    /// Takes the Lease, turns in one direction, and runs its steps.
    async fn work(
        &self,
        turn: Decide<RecoverState>,
        progress: Listener<'_>,
    ) -> Result<Journal<RecoverState>, Fault> {
        let location = &self.connections.location;
        let home = self.connections.client(Side::Destination);
        let mut journal =
            Journal::take(home, &location.namespace, self.state.clone(), self.is_continued).await?;
        let result = async {
            if journal.state.backup.file != self.state.backup.file {
                return Err(Refusal::AnotherRun.into());
            }
            journal.state = journal.hold(self.attempt(journal.state.clone(), turn)).await??;
            if journal.state.is_undo {
                journal.save().await?;
            }
            engine::run_steps(
                location,
                &mut journal,
                |state| self.attempt(state, decide::decide),
                progress,
            )
            .await
        }
        .await;
        journal.keep_if(result).await
    }

    fn attempt<T: Send + 'static>(
        &self,
        state: RecoverState,
        decide: Decide<T>,
    ) -> BoxFuture<'_, Result<T, Fault>> {
        engine::attempt(&self.connections, &self.state.run, move |views, now| {
            decide(Look::new(&state, self.silent_nodes, views, now))
        })
    }
}

type Decide<T> = fn(Look<'_>) -> Decision<T>;

impl Serialize for RecoverCluster {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let details = json!({
            "backup": *self.state.backup,
            "host_names": self.host_names,
            "notices": self.notices,
        });
        self.state.planned(&self.connections.location, self.is_continued, details).serialize(to)
    }
}

impl fmt::Display for RecoverCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "recover {}", self.state.backup)?;
        self.steps().fmt(f)?;
        if self.state.is_undo {
            return f.write_str("This recovery is being undone.");
        }
        writeln!(
            f,
            "All writes since {:.0} are lost. The old control plane must never start again.",
            self.state.backup.time
        )?;
        self.notices.iter().try_for_each(|notice| writeln!(f, "{notice}"))?;
        let hosts = report::hosts(&self.host_names);
        writeln!(f, "In step 6, DNS must lead {hosts} to the destination.")?;
        f.write_str("Before that step, `undo` removes everything.")
    }
}

impl fmt::Debug for RecoverCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RecoverCluster").field("state", &self.state).finish_non_exhaustive()
    }
}
