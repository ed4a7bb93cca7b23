//! The public methods of [`RestoreInPlace`].
#![expect(deprecated, reason = "the old constructors call each other")]

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, TryFutureExt as _};
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::Access;
use kube::Client;

use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::delivery::Delivery;
use crate::runbooks::data::error::{RunbookError, Stopped};
use crate::runbooks::data::location::Location;
use crate::runbooks::data::steps::{Direction, Progress, RunState as _, Steps};
use crate::runbooks::engine::driver::{self, drive};
use crate::runbooks::procedures::restore::plan::ResumeMode;
use crate::runbooks::procedures::restore::state::Phase;
use crate::runbooks::procedures::restore::table::{RestoreStrategy, Step};
use crate::runbooks::tasks::backup_selector::BackupSelector;
use crate::runbooks::tasks::restore::RestoreInPlace;

impl RestoreInPlace {
    /// Plans to restore a backup of `cluster`, by default the newest in the store. Changes nothing. If etcd has lost its data and
    /// was backed up again, name the backup.
    ///
    /// `cluster` is the namespace and the name of the `HostedCluster`, such as `clusters/prod`. The store must know the
    /// cluster by the same name, as in [`BackupStore::take`] and [`BackupStore::list`]. If a process was killed during a restore, the plan resumes it.
    ///
    /// # Errors
    /// [`RunbookError`] with the reason why the restore must not begin.
    #[deprecated(since = "0.1.2", note = "use `hcp::restore`")]
    pub async fn plan(
        client: &Client,
        cluster: &str,
        store: &BackupStore,
        backup: Option<&Backup>,
    ) -> Result<Self, RunbookError> {
        Ok(Self::try_plan(client, cluster, store, backup).await?)
    }

    /// Does the same as [`plan`](Self::plan), for programs.
    ///
    /// # Errors
    /// [`Stopped`] with each obstacle as a value.
    #[deprecated(since = "0.1.2", note = "use `hcp::restore`")]
    pub async fn try_plan(
        client: &Client,
        cluster: &str,
        store: &BackupStore,
        backup: Option<&Backup>,
    ) -> Result<Self, Stopped> {
        let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
        let connections = Connections::new(&[client], location, store);
        Self::find(connections, BackupSelector::named(backup), ResumeMode::Continue).boxed().await
    }

    /// Plans a new restore in place of one that can neither be finished nor undone, for example because somebody has deleted the
    /// volumes. **The new restore cannot be undone.** If its process is killed after it has reported progress, resume it with
    /// [`plan`](Self::plan). Before that, `plan` still finds the earlier restore.
    ///
    /// # Errors
    /// As [`plan`](Self::plan).
    #[deprecated(since = "0.1.2", note = "use `hcp::restore`")]
    pub async fn plan_anew(
        client: &Client,
        cluster: &str,
        store: &BackupStore,
        backup: Option<&Backup>,
    ) -> Result<Self, RunbookError> {
        Ok(Self::try_plan_anew(client, cluster, store, backup).await?)
    }

    /// Does the same as [`plan_anew`](Self::plan_anew), for programs.
    ///
    /// # Errors
    /// [`Stopped`] with each obstacle as a value.
    #[deprecated(since = "0.1.2", note = "use `hcp::restore`")]
    pub async fn try_plan_anew(
        client: &Client,
        cluster: &str,
        store: &BackupStore,
        backup: Option<&Backup>,
    ) -> Result<Self, Stopped> {
        let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
        let connections = Connections::new(&[client], location, store);
        Self::find(connections, BackupSelector::named(backup), ResumeMode::Replace).boxed().await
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

    /// Leaves out the [trial pod](crate::runbooks), and the pods that unpack the backup early, for example if a policy forbids them.
    /// The outage is longer then, and a fault on the way of the data shows only when the API is down.
    #[must_use]
    pub const fn skipping_trial(mut self) -> Self {
        self.plan_state.connections.options.skip_trial = true;
        if matches!(self.plan_state.state.phase, Phase::Forward(Step::Pause)) {
            self.plan_state.state.strategy = RestoreStrategy::Script;
        }
        self
    }

    /// Returns `true` if the plan resumes an unfinished restore.
    ///
    /// After a finished restore, the next plan is for a new one, which loses all writes since. A program that starts again by
    /// itself, such as a Job, needs [`restore`](crate::runbooks::restore()) with a key.
    #[must_use]
    pub const fn is_continued(&self) -> bool {
        self.plan_state.is_continued
    }

    /// Returns the steps that the plan prints: those of the restore, or of an undo that has begun.
    #[must_use]
    pub fn steps(&self) -> Steps {
        self.plan_state.state.listing()
    }

    /// Returns the steps that [`undo`](Self::undo) would take now. Changes nothing. The steps that
    /// it does not need count as done.
    ///
    /// # Errors
    /// [`Stopped`] if the restore has not begun, or cannot be undone.
    pub async fn undo_steps(&self) -> Result<Steps, Stopped> {
        driver::undo_steps(self).await
    }

    /// Restores the backup.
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

    /// Gives all members of an unfinished restore the data back that they had before it, and starts the cluster again.
    ///
    /// If the API has already served the restored data, restart all its clients afterwards, such as kubelets and the rest of the
    /// control plane. The old data have lower revisions, so clients that watch would see no changes.
    ///
    /// An hour after the stop of etcd, a restore that has passed step 9, or whose API serves again, can no longer be undone: `run` and `undo` close it. If the API is down
    /// then, `undo` first backs up the writes that the restored data have got. Each volume also keeps them, in `data.restored-….undone`.
    /// If the store has a backup of the undone data, `undo` tries to back up the old data at its end. From then on, you must name the backup of a restore.
    ///
    /// If etcd had no quorum, the restore cannot be undone after the stop of the API: members that have lost their volumes could start an empty cluster.
    /// `undo` needs a majority of members with their old data. It waits five minutes for a pod that cannot start, and does not repair its member.
    ///
    /// If the old data are gone, for example because somebody has deleted the volumes, the API stays down. Use
    /// [`plan_anew`](Self::plan_anew) then.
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
