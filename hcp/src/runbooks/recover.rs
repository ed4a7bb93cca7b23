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
pub(super) mod undo;

use std::fmt;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, TryFutureExt as _};
use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::Access;
use kube::Client;
use serde::{Serialize, Serializer};
use serde_json::json;

use self::look::{Look, SilentNodes};
use self::report::Recovered;
use self::state::{Event, RecoverState};
use self::table::Step;
use super::adapter::connection::Connections;
use super::decision::{Decision, Views};
use super::delivery::Delivery;
use super::driver::{self, Opening, Runbook, Shell, Work, claim, drive};
use super::engine;
use super::error::{Fault, Stopped};
use super::journal::{Journal, new_run};
use super::location::{Location, Side};
use super::notice::Notice;
use super::reason::Refusal;
use super::result::RunResult;
use super::steps::{Direction, Progress, RunState as _, Steps};
use super::view::addresses::Addresses;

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
    shell: Shell<RecoverState>,
    silent_nodes: SilentNodes,
    notices: Vec<Notice>,
    addresses: Addresses,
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
        let connections = Connections::to_recover(destination, location.clone(), store);
        Self::find(connections, backup).boxed().await.map_err(|fault| fault.describe(&location))
    }

    pub(super) async fn find(
        mut connections: Connections,
        named: Option<&Backup>,
    ) -> Result<Self, Fault> {
        let begun = claim(&connections).unfinished::<RecoverState>().await?;
        let begun = begun.map(|entry| entry.state);
        let run = new_run();
        let state = engine::attempt(&connections, &run, |views, now| {
            plan::choose(begun.as_ref(), named, &run, views.site(Side::Destination, now))
        })
        .await?;
        let of_archive = connections.open(&state.backup).await?;
        let mut planned = Self {
            shell: Shell::new(connections, state.clone(), begun.is_some()),
            silent_nodes: SilentNodes::Await,
            notices: Vec::new(),
            addresses: Addresses::default(),
        };
        if begun.is_none() {
            planned.attempt(state.clone(), plan::has_no_obstacle).await?;
        }
        planned.notices = planned.attempt(state.clone(), plan::notices).await?;
        planned.notices.extend(of_archive);
        planned.addresses = planned.attempt(state, plan::addresses).await?;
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
        self.shell.connections.options.delivery = delivery;
        self
    }

    /// Sets the certificate authority of the store, in PEM, for [`Delivery::PresignedUrl`].
    #[must_use]
    pub fn with_ca(mut self, pem: impl Into<String>) -> Self {
        self.shell.connections.options.store_ca = Some(pem.into());
        self
    }

    /// Chooses the way to the members of etcd. The default is [`Access::Auto`].
    #[must_use]
    pub const fn with_access(mut self, access: Access) -> Self {
        self.shell.connections.options.access = access;
        self
    }

    /// Leaves out the [trial pod](super), for example if a policy forbids it.
    #[must_use]
    pub const fn skipping_trial(mut self) -> Self {
        self.shell.connections.options.skip_trial = true;
        self
    }

    /// Returns `true` if the plan continues an unfinished recovery or undo.
    #[must_use]
    pub const fn is_continued(&self) -> bool {
        self.shell.is_continued
    }

    /// Returns the steps that the plan prints: those of the recovery, or of an undo that has begun.
    #[must_use]
    pub fn steps(&self) -> Steps {
        self.shell.state.listing()
    }

    /// Returns the steps that [`undo`](Self::undo) would take now. Changes nothing.
    ///
    /// # Errors
    /// [`Stopped`] if the recovery has not begun, or can no longer be undone.
    pub async fn undo_steps(&self) -> Result<Steps, Stopped> {
        driver::undo_steps(self).await
    }

    /// Rebuilds the cluster. If the process is killed, plan and run again to continue. After
    /// [`leaving_silent_nodes`](Self::leaving_silent_nodes), check [`Recovered::has_no_node`].
    ///
    /// # Errors
    /// [`Stopped`] with the step and what it lacks. The cluster stays as it is then.
    #[expect(clippy::missing_panics_doc, reason = "each finished recovery has a report")]
    pub fn run<'a>(
        self,
        progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<Recovered, Stopped>> {
        let recovered = |result: RunResult| result.recovered.expect("`conclude` adds the report");
        drive(self, Direction::Run, progress).map_ok(recovered).boxed()
    }

    /// Removes all that the recovery has created. This is possible until the API has started, and so written to etcd.
    ///
    /// # Errors
    /// As [`run`](Self::run).
    pub fn undo<'a>(
        self,
        progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<(), Stopped>> {
        drive(self, Direction::Undo, progress).map_ok(drop).boxed()
    }

    fn attempt<T: Send + 'static>(&self, state: RecoverState, decide: Decide<T>) -> Work<'_, T> {
        self.shell.attempt(state, move |state, views, now| {
            decide(Look::new(state, self.silent_nodes, views, now))
        })
    }
}

type Decide<T> = fn(Look<'_>) -> Decision<T>;

impl Runbook for RecoverCluster {
    type State = RecoverState;
    type Prepared = ();

    fn shell(&self) -> &Shell<RecoverState> {
        &self.shell
    }

    fn shell_mut(&mut self) -> &mut Shell<RecoverState> {
        &mut self.shell
    }

    fn turned_back(&self, begun: RecoverState) -> Work<'_, RecoverState> {
        self.attempt(begun, undo::back)
    }

    fn prepare(&self, direction: Direction) -> Work<'_, ()> {
        if direction == Direction::Undo || self.shell.is_continued {
            return std::future::ready(Ok(())).boxed();
        }
        self.attempt(self.shell.state.clone(), decide::create_namespace)
    }

    fn replaces(&self, found: &RecoverState) -> Result<bool, Refusal> {
        if found.backup.file == self.shell.state.backup.file {
            Ok(false)
        } else {
            Err(Refusal::AnotherRun)
        }
    }

    fn open(&self, direction: Direction, state: RecoverState) -> Work<'_, Opening<RecoverState>> {
        let turn = match direction {
            Direction::Run => undo::forward,
            Direction::Undo => undo::back,
        };
        self.attempt(state, turn).map_ok(Opening::Go).boxed()
    }

    fn decide(&self, state: &RecoverState, views: &Views, now: Timestamp) -> Decision<Event> {
        decide::decide(Look::new(state, self.silent_nodes, views, now))
    }

    fn conclude(&self, state: RecoverState, mut result: RunResult) -> Work<'_, RunResult> {
        async move {
            if !state.is_undo {
                result.recovered = Some(self.attempt(state, adoption::report).await?);
            }
            Ok(result)
        }
        .boxed()
    }

    fn end(&self, journal: Journal<RecoverState>, (): ()) -> Work<'_, ()> {
        if journal.state.is_undo {
            self.attempt(journal.state, undo::remove_namespace)
        } else {
            journal.close().boxed()
        }
    }
}

impl Serialize for RecoverCluster {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Shell { connections, state, is_continued, .. } = &self.shell;
        let details = json!({
            "backup": *state.backup,
            "host_names": self.addresses.host_names,
            "notices": self.notices,
        });
        state.planned(&connections.location, *is_continued, details).serialize(to)
    }
}

impl fmt::Display for RecoverCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = &self.shell.state;
        writeln!(f, "recover {}", state.backup)?;
        self.steps().fmt(f)?;
        if state.is_undo {
            return f.write_str("This recovery is being undone.");
        }
        writeln!(
            f,
            "All writes since {:.0} are lost. The old control plane must never start again.",
            state.backup.time
        )?;
        self.notices.iter().try_for_each(|notice| writeln!(f, "{notice}"))?;
        let hosts = report::hosts(&self.addresses);
        let step = Step::StartCluster.number();
        writeln!(f, "From step {step} on, {hosts} must lead to the destination.")?;
        f.write_str("Until the API has started there, `undo` removes everything.")
    }
}

impl fmt::Debug for RecoverCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RecoverCluster").field("state", &self.shell.state).finish_non_exhaustive()
    }
}
