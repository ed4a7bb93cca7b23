//! [`MoveCluster`]: a hosted cluster gets its control plane on another management cluster.
//!
//! This file connects the pure decisions in its submodules to the engine. Begin with `table.rs`.

pub(super) mod decide;
pub(super) mod forward;
mod guards;
pub(super) mod look;
mod machines;
pub(super) mod network;
mod obstacles;
pub(super) mod outage;
pub(super) mod phase;
pub(super) mod plan;
pub(super) mod state;
pub(super) mod table;
mod tail;
pub(super) mod turn;
mod undo;

use std::fmt;
use std::future::ready;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, TryFutureExt as _};
use hcp_core::jiff::{SignedDuration, Timestamp};
use hcp_etcd::backup::BackupStore;
use hcp_etcd::kube::Access;
use hcp_etcd::{Clock as _, SystemClock};
use kube::Client;
use serde::{Serialize, Serializer};
use serde_json::json;

use self::look::{Look, wanted_nodes};
use self::state::{Event, MoveState};
use self::table::{Step, Transfer};
use super::adapter::connection::Connections;
use super::bundle::Bundle;
use super::decision::{Decision, Views};
use super::delivery::Delivery;
use super::driver::{self, Opening, Runbook, Shell, Work, claim, drive};
use super::effect::joined;
use super::engine;
use super::error::{Fault, RunbookError, Stopped};
use super::journal::{Journal, new_run};
use super::location::Location;
use super::notice::Notice;
use super::options::MoveChoices;
use super::outage::Estimate;
use super::reason::Refusal;
use super::result::RunResult;
use super::steps::{Direction, Progress, RunState as _, Steps};
use super::view::object::Namespace;
use crate::NextAction;

/// Moves the control plane of a hosted cluster to another management cluster. The machines stay as
/// they are, and go on running.
///
/// The API is down from the stop of the old control plane until the new one serves. All members of
/// the new etcd hold the last write of the old one before the API starts. The old control plane is
/// removed only after the new one has taken over every machine.
///
/// `docs/MOVE.md` has the requirements, and what people must not do during a run.
pub struct MoveCluster {
    shell: Shell<MoveState>,
    choices: MoveChoices,
    /// `true` if the store has recipients, so that the backups of the move are whole.
    backs_up_whole: bool,
    /// `true` if step 12 restarts the OVN pods, unless the caller leaves that out.
    uses_ovn: bool,
    notices: Vec<Notice>,
    /// The expected outage, unless it has begun.
    estimate: Option<Estimate>,
}

/// The result of [`MoveCluster::try_plan`].
#[derive(Debug)]
#[expect(clippy::exhaustive_enums, reason = "a move has finished, or it has not")]
pub enum MovePlan {
    /// The move can begin or continue.
    Ready(Box<MoveCluster>),
    /// A move has brought the cluster to the destination, and has removed it from the source.
    Finished,
}

impl MoveCluster {
    /// Plans to move `cluster`, such as `clusters/prod`. Changes nothing. If a process was killed
    /// during a move, the plan continues it.
    ///
    /// # Errors
    /// [`RunbookError`] with all reasons why the move must not begin. A move that has finished is
    /// refused, too; [`try_plan`](Self::try_plan) tells the two apart.
    pub async fn plan(
        source: &Client,
        destination: &Client,
        cluster: &str,
        store: &BackupStore,
    ) -> Result<Self, RunbookError> {
        let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
        match Self::try_plan(source, destination, cluster, store).await? {
            MovePlan::Ready(plan) => Ok(*plan),
            MovePlan::Finished => {
                Err(Fault::from(Refusal::OnlyOnDestination).describe(&location).error)
            }
        }
    }

    /// Does the same as [`plan`](Self::plan), for programs.
    ///
    /// # Errors
    /// [`Stopped`] with each obstacle as a value.
    pub async fn try_plan(
        source: &Client,
        destination: &Client,
        cluster: &str,
        store: &BackupStore,
    ) -> Result<MovePlan, Stopped> {
        let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
        let connections = Connections::new(&[source, destination], location.clone(), store);
        Self::find(connections, None).boxed().await.map_err(|fault| fault.describe(&location))
    }

    /// Without `choices`, the caller may still make them. Step 1 then checks what depends on them.
    pub(super) async fn find(
        mut connections: Connections,
        choices: Option<MoveChoices>,
    ) -> Result<MovePlan, Fault> {
        let begun = claim(&connections).unfinished::<MoveState>().await?.map(|entry| entry.state);
        let run = begun.as_ref().map_or_else(new_run, |begun| begun.run.clone());
        let lenient = MoveChoices { addresses_by_hand: true, ..MoveChoices::default() };
        let planned = engine::attempt(&connections, &run, |views, now| {
            let choices = choices.as_ref().unwrap_or(&lenient);
            let Some(state) = plan::plan(begun.as_ref(), choices, &run, views, now)? else {
                return Ok(None);
            };
            let look = Look::new(&state, choices, views, now);
            let notices = plan::notices(look)?;
            let uses_ovn = look.source.cluster()?.is_some_and(|cluster| cluster.uses_ovn);
            let estimate = outage::estimate(look)?;
            Ok(Some((state, notices, uses_ovn, estimate)))
        });
        let Some((state, notices, uses_ovn, estimate)) = planned.await? else {
            return Ok(MovePlan::Finished);
        };
        connections.location.target.uid = Some(state.uid.clone());
        let backs_up_whole = connections.store.has_recipients();
        let shell = Shell::new(connections, state, begun.is_some());
        let choices = choices.unwrap_or_default();
        Ok(MovePlan::Ready(Box::new(Self {
            shell,
            choices,
            backs_up_whole,
            uses_ovn,
            notices,
            estimate,
        })))
    }

    /// Sets all choices of the move, such as a limit for the outage. This replaces earlier ones.
    #[must_use]
    pub fn with_choices(mut self, choices: MoveChoices) -> Self {
        self.choices = choices;
        self
    }

    /// Chooses the way of the backup to the members. The default is [`Delivery::Auto`].
    #[must_use]
    pub const fn with_delivery(mut self, delivery: Delivery) -> Self {
        self.shell.connections.options.delivery = delivery;
        self
    }

    /// Sets the certificate authority of the store, in PEM, if the members download the backup and do not trust it.
    #[must_use]
    pub fn with_ca(mut self, pem: impl Into<String>) -> Self {
        self.shell.connections.options.store_ca = Some(pem.into());
        self
    }

    /// Chooses the way to the members of etcd for `run` and `undo`. The default, which `plan` always uses, is [`Access::Auto`].
    #[must_use]
    pub const fn with_access(mut self, access: Access) -> Self {
        self.shell.connections.options.access = access;
        self
    }

    /// Leaves out the [trial pod](super) and the trial cluster, for example if a policy forbids them. A fault then shows only when the API is down.
    #[must_use]
    pub const fn skipping_trial(mut self) -> Self {
        self.shell.connections.options.skip_trial = true;
        self
    }

    /// Also saves the objects of the cluster with the backup of the source, for a person who must rebuild the cluster later. The move
    /// itself copies the objects directly. That backup is step 2, so call this again when you continue a move before
    /// step 3. Later, it has no effect.
    #[must_use]
    #[deprecated(
        since = "0.1.1",
        note = "give the store recipients: the move then takes whole backups, which a recovery reads"
    )]
    pub fn with_bundle(mut self, bundle: Bundle) -> Self {
        self.shell.connections.bundle = Some(bundle);
        self
    }

    /// Lets [`undo`](Self::undo) go back to the data that the source has. **All writes on the destination are lost.** Use this if etcd
    /// there is broken, or if somebody has started the source again and its writes matter more. If the source has got data of the
    /// destination already, it keeps them. Once the undo has finished its first step, this choice also holds for later calls,
    /// unless a person takes the cluster over on the destination.
    ///
    /// Afterwards, restart all clients that have used the destination, such as kubelets and operators. The source has lower
    /// revisions, so clients that watch would see no changes. If the store has a backup of the destination, you can restore it on the
    /// source then, with [`RestoreInPlace`](super::RestoreInPlace).
    #[must_use]
    pub const fn giving_up_destination(mut self) -> Self {
        self.choices.give_up_destination = true;
        self
    }

    /// Lets [`run`](Self::run) or [`undo`](Self::undo) go on with the data of the destination, though the source has got writes
    /// since its stop. **These writes are lost.** First end the API server that makes them. Once an undo has finished the start of the source, this
    /// has no effect.
    #[must_use]
    pub const fn giving_up_source(mut self) -> Self {
        self.choices.give_up_source = true;
        self
    }

    /// Lets [`run`](Self::run) go on with a move whose [`undo`](Self::undo) cannot end, for example because the source cannot download the
    /// data. The destination starts again, with the specs that it had before the undo, except for their pauses.
    /// This is possible until the undo has finished the start of the source.
    #[must_use]
    pub const fn abandoning_undo(mut self) -> Self {
        self.choices.abandon_undo = true;
        self
    }

    /// Lets [`run`](Self::run) or [`undo`](Self::undo) go on as soon as `pool` has `ready` ready nodes. Use this if a node has died during the
    /// move, and do not delete its `Machine` before the move has ended. The choice holds only for this call.
    ///
    /// The health check of the pool then replaces all machines whose nodes are not ready. So first make sure that these nodes are dead, and
    /// not only unable to reach the API.
    #[must_use]
    pub fn expecting_nodes(mut self, pool: impl Into<String>, ready: u32) -> Self {
        self.choices.expected_nodes.insert(pool.into(), ready);
        self
    }

    /// Returns `true` if the plan continues an unfinished move or undo.
    #[must_use]
    pub const fn is_continued(&self) -> bool {
        self.shell.is_continued
    }

    /// Returns the steps that the plan prints: those of the move, or of an undo that has begun.
    #[must_use]
    pub fn steps(&self) -> Steps {
        self.shell.state.listing()
    }

    /// Returns the steps that [`undo`](Self::undo) would take now. Changes nothing.
    ///
    /// The route depends on the writes, so a destination that serves can still make it longer.
    /// `undo` also tries the way of the data before it stops anything, and may refuse then.
    ///
    /// # Errors
    /// [`Stopped`] if the move has not begun, or has no route back.
    pub async fn undo_steps(&self) -> Result<Steps, Stopped> {
        driver::undo_steps(self).await
    }

    /// Moves the cluster. After the last step, this waits until the old namespace is gone, and reports no progress meanwhile.
    ///
    /// If the process is killed or the future is dropped, plan and run again to continue. If a step cannot be finished, repair
    /// what the error names and do the same, or call [`undo`](Self::undo).
    ///
    /// # Errors
    /// [`RunbookError`] with the step and what it lacks. The cluster stays as it is then.
    pub fn run<'a>(
        self,
        progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<(), RunbookError>> {
        self.try_run(progress).err_into().boxed()
    }

    /// Does the same as [`run`](Self::run), for programs.
    ///
    /// # Errors
    /// [`Stopped`] with the reason as a value.
    pub fn try_run<'a>(
        self,
        progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<(), Stopped>> {
        drive(self, Direction::Run, progress).map_ok(drop).boxed()
    }

    /// Brings the cluster back to the source, with everything that was written to its API. Possible
    /// until step 12 has ended. [`undo_steps`](Self::undo_steps) shows the steps first.
    ///
    /// From step 10 on, an undo stops the API again, and gives the data of the destination to the
    /// source. Changes of the `HostedCluster`, its pools and their Secrets and ConfigMaps do not come
    /// back. `docs/MOVE.md` says what each route needs.
    ///
    /// # Errors
    /// As [`run`](Self::run).
    pub fn undo<'a>(
        self,
        progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<(), RunbookError>> {
        self.try_undo(progress).err_into().boxed()
    }

    /// Does the same as [`undo`](Self::undo), for programs.
    ///
    /// # Errors
    /// [`Stopped`] with the reason as a value.
    pub fn try_undo<'a>(
        self,
        progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<(), Stopped>> {
        drive(self, Direction::Undo, progress).map_ok(drop).boxed()
    }

    /// Writes what the choices mean for the steps that are still to come.
    fn write_choices(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = &self.shell.state;
        if state.is_undo() || state.phase.has_reached(Step::RemoveSource) {
            return Ok(());
        }
        writeln!(
            f,
            "Secrets that the cluster only names, such as its encryption key, also stay on the source."
        )?;
        if self.uses_ovn && self.choices.skip_network_restart {
            writeln!(f, "The OVN pods are not restarted, so new workloads may not start.")?;
        } else if self.uses_ovn {
            let step = state.number_of(Step::StartPools);
            writeln!(f, "Step {step} restarts all OVN pods of the hosted cluster.")?;
        }
        match self.choices.max_outage_seconds {
            _ if state.phase.has_reached(Step::Unpublish) => Ok(()),
            Some(seconds) => writeln!(
                f,
                "If the destination has not served after {:#}, the move goes back by itself.",
                SignedDuration::from_secs(seconds.into())
            ),
            None => writeln!(
                f,
                "The outage has no limit: if the destination does not start, the API stays down until you undo the move."
            ),
        }
    }

    fn attempt<'a, T: Send + 'a>(
        &'a self,
        state: MoveState,
        decide: impl Fn(Look<'_>) -> Decision<T> + Send + 'a,
    ) -> Work<'a, T> {
        self.shell.attempt(state, move |state, views, now| {
            decide(Look::new(state, &self.choices, views, now))
        })
    }
}

impl Runbook for MoveCluster {
    type State = MoveState;
    /// The old namespace. Later, the cluster may have been moved back, and have a new one.
    type Prepared = Option<Namespace>;

    fn shell(&self) -> &Shell<MoveState> {
        &self.shell
    }

    fn shell_mut(&mut self) -> &mut Shell<MoveState> {
        &mut self.shell
    }

    fn advice(&self) -> Vec<NextAction> {
        Vec::from_iter(self.notices.contains(&Notice::HubOutOfReach).then_some(NextAction::GiveHub))
    }

    fn turned_back(&self, begun: MoveState) -> Work<'_, MoveState> {
        self.attempt(begun, turn::routed)
    }

    fn prepare(&self, direction: Direction) -> Work<'_, Option<Namespace>> {
        let state = &self.shell.state;
        let pools = &state.before.nodes;
        let mut expected = self.choices.expected_nodes.keys();
        if let Some(pool) = expected.find(|pool| !pools.contains_key(*pool)) {
            let unknown = Refusal::UnknownPool { pool: pool.clone(), known: joined(pools.keys()) };
            return ready(Err(unknown.into())).boxed();
        }
        match direction {
            Direction::Run => self.attempt(state.clone(), |look| look.source.namespace().cloned()),
            Direction::Undo => ready(Ok(None)).boxed(),
        }
    }

    fn open(&self, direction: Direction, state: MoveState) -> Work<'_, Opening<MoveState>> {
        let turn = match direction {
            Direction::Run => turn::forward,
            Direction::Undo => turn::back,
        };
        self.attempt(state, turn).map_ok(Opening::Go).boxed()
    }

    fn decide(&self, state: &MoveState, views: &Views, now: Timestamp) -> Decision<Event> {
        decide::decide(Look::new(state, &self.choices, views, now))
    }

    fn time_left(&self, state: &MoveState) -> Option<(Duration, Refusal)> {
        outage::time_left(state, &self.choices, SystemClock.now())
    }

    fn retreat(&self, state: &MoveState, fault: &Fault) -> Option<(MoveState, String)> {
        outage::retreat(state, &self.choices, fault, &self.shell.connections.location)
    }

    fn conclude(&self, state: MoveState, mut result: RunResult) -> Work<'_, RunResult> {
        result.outage_seconds = state.downtime.longest;
        let note = if state.is_undo() { state.went_back_for } else { state.network_left };
        result.notes.extend(note.inspect(|note| tracing::warn!("{note}")));
        ready(Ok(result)).boxed()
    }

    fn end(&self, journal: Journal<MoveState>, old: Option<Namespace>) -> Work<'_, ()> {
        // A move that has gone back by itself was prepared as one that ends on the destination.
        let Some(old) = old.filter(|_| !journal.state.is_undo()) else {
            return journal.close().boxed();
        };
        self.attempt(journal.state, move |look| forward::remove_namespace(look.source, &old.uid))
    }
}

impl Serialize for MoveCluster {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Shell { connections, state, is_continued, .. } = &self.shell;
        let details = json!({
            "wanted_nodes": wanted_nodes(&self.choices, state),
            "gives_up_source": self.choices.give_up_source,
            "gives_up_destination": self.choices.give_up_destination || state.stays_given_up(),
            "backs_up_whole": self.backs_up_whole,
            "restarts_network": self.uses_ovn && !self.choices.skip_network_restart,
            "max_outage_seconds": self.choices.max_outage_seconds,
            "estimated_outage_seconds": self.estimate,
            "notices": self.notices,
        });
        state.planned(&connections.location, *is_continued, details).serialize(to)
    }
}

impl fmt::Display for MoveCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { shell: Shell { connections, state, .. }, choices, backs_up_whole, .. } = self;
        let trial = state.number_of(Step::TryStore);
        let is_whole = state.transfer == Transfer::Whole;
        let backup = state.number_of(if is_whole { Step::BackUp } else { Step::StartPools });
        let what = if state.is_undo() { "undo the move of" } else { "move" };
        writeln!(f, "{what} {} to another management cluster", connections.location.target)?;
        self.steps().fmt(f)?;
        if !state.is_undo() && !state.phase.has_reached(Step::AddScript) {
            if let Some(bundle) = &connections.bundle {
                let directory = bundle.directory.display();
                writeln!(
                    f,
                    "Each backup of the source writes a bundle to {directory}; keep the newest."
                )?;
            } else if *backs_up_whole {
                writeln!(
                    f,
                    "Steps {trial} and {backup} take whole backups, for a recovery if a side dies."
                )?;
            } else {
                writeln!(
                    f,
                    "The store has no recipients, so the move takes no whole backup. Without one, the loss of the source can lose the cluster."
                )?;
            }
        }
        self.notices.iter().try_for_each(|notice| writeln!(f, "{notice}"))?;
        self.write_choices(f)?;
        for (pool, nodes) in
            wanted_nodes(choices, state).into_iter().filter(|(_, nodes)| *nodes > 0)
        {
            writeln!(f, "Ready nodes that NodePool {pool} must get back: {nodes}.")?;
        }
        if choices.give_up_source {
            writeln!(f, "All writes on the source since its stop are lost.")?;
        }
        f.write_str(if choices.give_up_destination || state.stays_given_up() {
            "`undo` loses all writes on the destination. Afterwards, restart the kubelets and all \
             other clients that have used it."
        } else if state.is_undo() {
            "This move is being undone. After a stop of the control plane, the API is down until \
             its start on the source has ended."
        } else if state.phase.has_reached(Step::RemoveSource) {
            "The cluster runs on the destination, and `undo` is no longer possible."
        } else {
            return write!(
                f,
                "The API is down from step {} to step {}{}. Until step {} has ended, `undo` brings \
                 the cluster back.",
                state.number_of(Step::StopSource),
                state.number_of(Step::Unpublish),
                self.estimate
                    .map(|it| format!(", for {it} and until DNS follows"))
                    .unwrap_or_default(),
                state.number_of(Step::StartPools)
            );
        })
    }
}

impl fmt::Debug for MoveCluster {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MoveCluster").field("state", &self.shell.state).finish_non_exhaustive()
    }
}
