//! The public methods of [`RecoverCluster`].

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, TryFutureExt as _};
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::Access;
use kube::Client;

use crate::runbooks::adapter::connection::Connections;
use crate::runbooks::data::delivery::Delivery;
use crate::runbooks::data::error::Stopped;
use crate::runbooks::data::location::Location;
use crate::runbooks::data::recovered::Recovered;
use crate::runbooks::data::result::RunResult;
use crate::runbooks::data::steps::{Direction, Progress, RunState as _, Steps};
use crate::runbooks::engine::driver::{self, drive};
use crate::runbooks::procedures::recover::context::SilentNodes;
use crate::runbooks::tasks::backup_selector::BackupSelector;
use crate::runbooks::tasks::recover::{RecoverCluster, SourceIsOff};

impl RecoverCluster {
    /// Plans to rebuild `cluster`, by default from its newest whole backup. Changes nothing. If a
    /// process was killed during a recovery, the plan resumes it. The store needs an `age` identity.
    ///
    /// # Errors
    /// [`Stopped`] with each obstacle. After a finished recovery, that is `cluster-exists`.
    #[deprecated(since = "0.1.2", note = "use `hcp::recover`")]
    pub async fn plan(
        destination: &Client,
        cluster: &str,
        store: &BackupStore,
        backup: Option<&Backup>,
        _: SourceIsOff,
    ) -> Result<Self, Stopped> {
        let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
        let connections = Connections::to_recover(destination, location.clone(), store);
        Self::find(connections, BackupSelector::named(backup))
            .boxed()
            .await
            .map_err(|fault| fault.describe(&location))
    }

    /// Goes on without the nodes that do not report. Their machines stay paused, and the result
    /// names them. Use this when DNS points at the destination, and the missing instances are gone.
    #[must_use]
    pub const fn leaving_silent_nodes(mut self) -> Self {
        self.silent_nodes = SilentNodes::Leave;
        self
    }

    /// Chooses the way of the backup to the members. The default is [`Delivery::Auto`].
    #[must_use]
    pub const fn with_delivery(mut self, delivery: Delivery) -> Self {
        self.plan_state.connections.options.delivery = delivery;
        self
    }

    /// Sets the certificate authority of the store, in PEM, for [`Delivery::PresignedUrl`].
    #[must_use]
    pub fn with_ca(mut self, pem: impl Into<String>) -> Self {
        self.plan_state.connections.options.store_ca = Some(pem.into());
        self
    }

    /// Chooses the way to the members of etcd. The default is [`Access::Auto`].
    #[must_use]
    pub const fn with_access(mut self, access: Access) -> Self {
        self.plan_state.connections.options.access = access;
        self
    }

    /// Leaves out the [trial pod](crate::runbooks), for example if a policy forbids it.
    #[must_use]
    pub const fn skipping_trial(mut self) -> Self {
        self.plan_state.connections.options.skip_trial = true;
        self
    }

    /// Returns `true` if the plan resumes an unfinished recovery or undo.
    #[must_use]
    pub const fn is_continued(&self) -> bool {
        self.plan_state.is_continued
    }

    /// Returns the steps that the plan prints: those of the recovery, or of an undo that has begun.
    #[must_use]
    pub fn steps(&self) -> Steps {
        self.plan_state.state.listing()
    }

    /// Returns the steps that [`undo`](Self::undo) would take now. Changes nothing.
    ///
    /// # Errors
    /// [`Stopped`] if the recovery has not begun, or can no longer be undone.
    pub async fn undo_steps(&self) -> Result<Steps, Stopped> {
        driver::undo_steps(self).await
    }

    /// Rebuilds the cluster. If the process is killed, plan and run again to resume. After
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
}
