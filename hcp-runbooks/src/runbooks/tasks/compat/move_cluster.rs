//! The public methods of [`MoveCluster`].
#![expect(deprecated, reason = "the old constructors call each other")]

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, TryFutureExt as _};
use hcp_etcd::backup::BackupStore;
use hcp_etcd::kube::Access;
use kube::Client;

use crate::runbooks::adapter::bundle::Bundle;
use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::delivery::Delivery;
use crate::runbooks::data::error::{Fault, RunbookError, Stopped};
use crate::runbooks::data::location::Location;
use crate::runbooks::data::options::MoveChoices;
use crate::runbooks::data::reason::Refusal;
use crate::runbooks::data::steps::{Direction, Progress, RunState as _, Steps};
use crate::runbooks::engine::driver::{self, drive};
use crate::runbooks::tasks::move_cluster::{MoveCluster, MovePlan};

impl MoveCluster {
    /// Plans to move `cluster`, such as `clusters/prod`. Changes nothing. If a process was killed
    /// during a move, the plan resumes it.
    ///
    /// # Errors
    /// [`RunbookError`] with all reasons why the move must not begin. A move that has finished is
    /// refused, too; [`try_plan`](Self::try_plan) tells the two apart.
    #[deprecated(since = "0.1.2", note = "use `hcp::move_cluster`")]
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
    #[deprecated(since = "0.1.2", note = "use `hcp::move_cluster`")]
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

    /// Sets all choices of the move, such as a limit for the outage. This replaces earlier ones.
    #[must_use]
    pub fn with_choices(mut self, choices: MoveChoices) -> Self {
        self.choices = choices;
        self
    }

    /// Chooses the way of the backup to the members. The default is [`Delivery::Auto`].
    #[must_use]
    pub const fn with_delivery(mut self, delivery: Delivery) -> Self {
        self.plan_state.connections.options.delivery = delivery;
        self
    }

    /// Sets the certificate authority of the store, in PEM, if the members download the backup and do not trust it.
    #[must_use]
    pub fn with_ca(mut self, pem: impl Into<String>) -> Self {
        self.plan_state.connections.options.store_ca = Some(pem.into());
        self
    }

    /// Chooses the way to the members of etcd for `run` and `undo`. The default, which `plan` always uses, is [`Access::Auto`].
    #[must_use]
    pub const fn with_access(mut self, access: Access) -> Self {
        self.plan_state.connections.options.access = access;
        self
    }

    /// Leaves out the [trial pod](crate::runbooks) and the trial cluster, for example if a policy forbids them. A fault then shows only when the API is down.
    #[must_use]
    pub const fn skipping_trial(mut self) -> Self {
        self.plan_state.connections.options.skip_trial = true;
        self
    }

    /// Also saves the objects of the cluster with the backup of the source, for a person who must rebuild the cluster later. The move
    /// itself copies the objects directly. That backup is step 2, so call this again when you resume a move before
    /// step 3. Later, it has no effect.
    #[must_use]
    #[deprecated(
        since = "0.1.1",
        note = "give the store recipients: the move then takes whole backups, which a recovery reads"
    )]
    pub fn with_bundle(mut self, bundle: Bundle) -> Self {
        self.plan_state.connections.bundle = Some(bundle);
        self
    }

    /// Lets [`undo`](Self::undo) go back to the data that the source has. **All writes on the destination are lost.** Use this if etcd
    /// there is broken, or if somebody has started the source again and its writes matter more. If the source has got data of the
    /// destination already, it keeps them. Once the undo has finished its first step, this choice also holds for later calls,
    /// unless a person takes the cluster over on the destination.
    ///
    /// Afterwards, restart all clients that have used the destination, such as kubelets and operators. The source has lower
    /// revisions, so clients that watch would see no changes. If the store has a backup of the destination, you can restore it on the
    /// source then, with [`RestoreInPlace`](crate::runbooks::RestoreInPlace).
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

    /// Returns `true` if the plan resumes an unfinished move or undo.
    #[must_use]
    pub const fn is_continued(&self) -> bool {
        self.plan_state.is_continued
    }

    /// Returns the steps that the plan prints: those of the move, or of an undo that has begun.
    #[must_use]
    pub fn steps(&self) -> Steps {
        self.plan_state.state.listing()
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
    /// If the process is killed or the future is dropped, plan and run again to resume. If a step cannot be finished, repair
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
}
