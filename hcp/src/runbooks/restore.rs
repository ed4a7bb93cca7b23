//! [`RestoreInPlace`]: all members of a hosted cluster's etcd get the data of one backup.
//!
//! This file connects the pure decisions in its submodules to the engine. Begin with `table.rs`.

mod choice;
pub(super) mod decide;
mod hindrance;
pub(super) mod plan;
pub(super) mod resume;
pub(super) mod state;
pub(super) mod table;

use std::fmt;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, TryFutureExt as _};
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::Access;
use kube::Client;
use serde::{Serialize, Serializer};
use serde_json::json;

use self::hindrance::Hindrance;
use self::plan::{Unfinished, etcd_generation};
use self::state::{Phase, RestoreState};
use self::table::Step;
use super::adapter::connection::Connections;
use super::decision::{Decision, Site};
use super::delivery::Delivery;
use super::engine::{self, Listener};
use super::error::{Fault, RunbookError, Stopped};
use super::journal::{Journal, new_run, unfinished};
use super::location::{Location, Side};
use super::reason::{Refusal, Remedy};
use super::rules::space::needed_space;
use super::steps::{Progress, RunState as _, Steps};
use super::view::survivors::{MemberData, Survivors};

/// Replaces the data of a hosted cluster's etcd by those of a backup, in all members at once.
///
/// The API of the hosted cluster is down meanwhile. Nodes and their pods go on running. What was written after the backup is
/// lost to the cluster; each volume keeps the old data in the directory `data.before-…`, until you delete it. The revision of etcd jumps
/// far ahead, so that all clients notice the restore.
///
/// A node that has joined after the backup is unknown to the cluster afterwards. Restart its kubelet, so that it registers again. In a pool
/// with `autoRepair`, its machine is replaced instead. So may be that of a node that was not ready in the backup. Switch `autoRepair` off
/// first if nodes have data of their own.
///
/// The backup may be in any store: see [`Delivery`]. Each pod of etcd
/// must be able to start: look at their nodes and volumes before you begin. The API servers start with their newest template,
/// so first take back a change whose rollout fails. Choose a backup from the present release: the restore does not compare versions.
/// Nor does it compare the size with the quota of etcd, so the backup of a full etcd gives a full one.
pub struct RestoreInPlace {
    connections: Connections,
    state: RestoreState,
    /// `true` if another process has begun the run.
    is_continued: bool,
    /// The reason why a restore that was killed in its first step can only be undone.
    obstacle: Option<Box<Stopped>>,
    /// The generation of etcd's StatefulSet at the time of the plan.
    etcd_generation: Option<i64>,
    hindrances: Vec<Hindrance>,
    /// The data of the members, if they are not all healthy.
    survivors: Option<Box<Survivors>>,
}

impl RestoreInPlace {
    /// Plans to restore a backup of `cluster`, by default the newest in the store. Changes nothing. If etcd has lost its data and
    /// was backed up again, name the backup.
    ///
    /// `cluster` is the namespace and the name of the `HostedCluster`, such as `clusters/prod`. The store must know the
    /// cluster by the same name, as in [`BackupStore::take`] and [`BackupStore::list`]. If a process was killed during a restore, the plan continues it.
    ///
    /// # Errors
    /// [`RunbookError`] with the reason why the restore must not begin.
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
    pub async fn try_plan(
        client: &Client,
        cluster: &str,
        store: &BackupStore,
        backup: Option<&Backup>,
    ) -> Result<Self, Stopped> {
        Self::find(client, cluster, store, backup, Unfinished::Continue).boxed().await
    }

    /// Plans a new restore in place of one that can neither be finished nor undone, for example because somebody has deleted the
    /// volumes. **The new restore cannot be undone.** If its process is killed after it has reported progress, continue it with
    /// [`plan`](Self::plan). Before that, `plan` still finds the earlier restore.
    ///
    /// # Errors
    /// As [`plan`](Self::plan).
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
    pub async fn try_plan_anew(
        client: &Client,
        cluster: &str,
        store: &BackupStore,
        backup: Option<&Backup>,
    ) -> Result<Self, Stopped> {
        Self::find(client, cluster, store, backup, Unfinished::Replace).boxed().await
    }

    async fn find(
        client: &Client,
        cluster: &str,
        store: &BackupStore,
        named: Option<&Backup>,
        wish: Unfinished,
    ) -> Result<Self, Stopped> {
        let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
        let describe = |fault: Fault| fault.describe(&location);
        let mut connections = Connections::new(&[client], location.clone(), store);
        let run = new_run();
        // The generation is read before the journal, so that a restore that ends meanwhile changes it.
        let surroundings = engine::attempt(&connections, &run, |views, now| {
            let site = views.site(Side::Only, now);
            Ok((hindrance::all(site)?, etcd_generation(site)?, plan::survivors(site)?))
        });
        let (hindrances, etcd_generation, survivors) = surroundings.await.map_err(describe)?;
        let found: Option<RestoreState> =
            unfinished(connections.home(), &location.namespace).await.map_err(describe)?;
        let is_continued = found.is_some();
        let run = found.as_ref().map_or(run, |found| found.run.clone());
        let planned = engine::attempt(&connections, &run, |views, now| {
            plan::plan(found.as_ref(), wish, named, &run, views.site(Side::Only, now))
        })
        .await;
        let (state, obstacle) = match (planned.map_err(describe), found) {
            (Ok(state), _) => (state, None),
            // The run may have paused the cluster under its name, so `undo` must stay possible.
            (Err(obstacle), Some(found)) if !found.has_begun() => (found, Some(Box::new(obstacle))),
            (Err(obstacle), _) => return Err(obstacle),
        };
        connections.location.target.uid = Some(state.uid.clone());
        let survivors = survivors.filter(|_| !state.has_begun()).map(Box::new);
        Ok(Self {
            connections,
            state,
            is_continued,
            obstacle,
            etcd_generation,
            hindrances,
            survivors,
        })
    }

    /// Chooses the way of the backup to the members. The default is [`Delivery::Auto`].
    #[must_use]
    pub const fn with_delivery(mut self, delivery: Delivery) -> Self {
        self.connections.delivery = delivery;
        self
    }

    /// Sets the certificate authority of the store, in PEM, if the members download the backup and do not trust it.
    #[must_use]
    pub fn with_ca(mut self, pem: impl Into<String>) -> Self {
        self.connections.ca = Some(pem.into());
        self
    }

    /// Chooses the way to the members of etcd for `run` and `undo`. The default, which `plan` always uses, is [`Access::Auto`].
    #[must_use]
    pub const fn with_access(mut self, access: Access) -> Self {
        self.connections.access = access;
        self
    }

    /// Leaves out the [trial pod](super), for example if a policy forbids it. A fault on the way of the data then shows only when the API is down.
    #[must_use]
    pub const fn skipping_trial(mut self) -> Self {
        self.connections.skips_trial = true;
        self
    }

    /// Returns `true` if the plan continues an unfinished restore.
    ///
    /// A finished restore leaves no record, so the next plan is for a new one, which loses all writes since. A program that starts again by
    /// itself, such as a Job, must check this on its later starts.
    #[must_use]
    pub const fn is_continued(&self) -> bool {
        self.is_continued
    }

    /// Returns the steps that the plan prints: those of the restore, or of an undo that has begun.
    #[must_use]
    pub fn steps(&self) -> Steps {
        self.state.listing()
    }

    /// Returns the steps that [`undo`](Self::undo) would take now. Changes nothing. The steps that
    /// it does not need count as done.
    ///
    /// # Errors
    /// [`Stopped`] if the restore has not begun, or cannot be undone.
    pub async fn undo_steps(&self) -> Result<Steps, Stopped> {
        let turned = self.begun().await.and_then(|begun| Ok(resume::turned(&begun)?));
        turned
            .map(|state| state.listing())
            .map_err(|fault| fault.describe(&self.connections.location))
    }

    /// Restores the backup.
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
        mut progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<(), Stopped>> {
        async move {
            if let Some(obstacle) = self.obstacle {
                return Err(*obstacle);
            }
            let work = self.go_forward(&mut progress).boxed();
            engine::report(&self.connections.location, &self.state, work).await.map_err(with_remedy)
        }
        .boxed()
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
    /// If etcd had no quorum, the restore cannot be undone after step 3: members that have lost their volumes could start an empty cluster.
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
        mut progress: impl FnMut(&Progress<'_>) + Send + 'a,
    ) -> BoxFuture<'a, Result<(), Stopped>> {
        async move {
            let work = self.go_back(&mut progress).boxed();
            engine::report(&self.connections.location, &self.state, work).await.map_err(with_remedy)
        }
        .boxed()
    }

    async fn go_forward(&self, progress: Listener<'_>) -> Result<(), Fault> {
        if !self.is_continued
            && self.attempt(self.state.clone(), |_, site| etcd_generation(site)).await?
                != self.etcd_generation
        {
            return Err(Refusal::EtcdChanged.into());
        }
        let mut journal = self.close_if_abandoned(self.take_journal().await?).await?;
        let checked = self.attempt_in(&mut journal, resume::forward).await.map(drop);
        if checked.is_err() && !self.is_continued {
            // The trial has failed, and no process has paused the cluster.
            return journal.close().await.and(checked);
        }
        self.run_steps(journal.keep_if(checked).await?, progress).await
    }

    async fn go_back(&self, progress: Listener<'_>) -> Result<(), Fault> {
        self.begun().await?;
        if self.state.attempts > 0 {
            return Err(Refusal::ReplacementHasNoUndo.into());
        }
        let mut journal = self.close_if_abandoned(self.take_journal().await?).await?;
        if journal.state.phase == Phase::Forward(Step::End) {
            journal.close().await?;
            return Err(Refusal::RestoreComplete.into());
        }
        let turned = async {
            journal.state = self.attempt_in(&mut journal, resume::back).await?;
            journal.save().await
        }
        .await;
        self.run_steps(journal.keep_if(turned).await?, progress).await
    }

    /// Takes the Lease, and writes the plan of `plan_anew` into it.
    async fn take_journal(&self) -> Result<Journal<RestoreState>, Fault> {
        let namespace = &self.connections.location.namespace;
        let mut journal = Journal::take(
            self.connections.home(),
            namespace,
            self.state.clone(),
            self.is_continued,
        )
        .await?;
        let taken = match resume::replaces(&self.state, &journal.state) {
            Ok(true) => {
                journal.state = self.state.clone();
                journal.save().await
            }
            Ok(false) => Ok(()),
            Err(refusal) => Err(refusal.into()),
        };
        journal.keep_if(taken).await
    }

    async fn close_if_abandoned(
        &self,
        mut journal: Journal<RestoreState>,
    ) -> Result<Journal<RestoreState>, Fault> {
        let released = match self.attempt_in(&mut journal, resume::is_abandoned).await {
            Ok(false) => return Ok(journal),
            Ok(true) => self.attempt_in(&mut journal, resume::release).await,
            Err(fault) => Err(fault),
        };
        match released {
            Ok(closed) => {
                journal.close().await?;
                Err(closed.into())
            }
            Err(fault) => journal.keep_if(Err(fault)).await,
        }
    }

    async fn run_steps(
        &self,
        mut journal: Journal<RestoreState>,
        progress: Listener<'_>,
    ) -> Result<(), Fault> {
        let result = async {
            let attempt = |state| self.attempt(state, decide::decide);
            engine::run_steps(&self.connections.location, &mut journal, attempt, progress).await?;
            self.attempt_in(&mut journal, resume::outdate_undone_backup).await
        }
        .await;
        journal.keep_if(result).await?.close().await
    }

    async fn begun(&self) -> Result<RestoreState, Fault> {
        let begun =
            unfinished(self.connections.home(), &self.connections.location.namespace).await?;
        Ok(begun.ok_or(Refusal::NothingToUndo { runbook: RestoreState::RUNBOOK })?)
    }

    /// Makes an attempt with the state in the journal, and renews the Lease meanwhile.
    async fn attempt_in<T: Send + 'static>(
        &self,
        journal: &mut Journal<RestoreState>,
        decide: Decide<T>,
    ) -> Result<T, Fault> {
        journal.hold(self.attempt(journal.state.clone(), decide)).await?
    }

    fn attempt<T: Send + 'static>(
        &self,
        state: RestoreState,
        decide: Decide<T>,
    ) -> BoxFuture<'_, Result<T, Fault>> {
        engine::attempt(&self.connections, &self.state.run, move |views, now| {
            decide(&state, views.site(Side::Only, now))
        })
    }
}

type Decide<T> = fn(&RestoreState, Site<'_>) -> Decision<T>;

/// Names the way out if a run is stuck, because waiting does not bring a volume back.
fn with_remedy(mut stopped: Stopped) -> Stopped {
    if let RunbookError::Stuck { missing, .. } = &mut stopped.error {
        *missing = format!(
            "{missing} (if etcd has lost a volume during this run, {})",
            Remedy::RestoreAnew
        );
    }
    stopped
}

impl Serialize for RestoreInPlace {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let details = json!({
            "backup": *self.state.backup,
            "needed_space": needed_space(&self.state.backup),
            "hindrances": self.hindrances,
            "survivors": self.survivors,
            "obstacle": self.obstacle.as_ref().map(ToString::to_string),
        });
        self.state.planned(&self.connections.location, self.is_continued, details).serialize(to)
    }
}

impl fmt::Display for RestoreInPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let backup = &self.state.backup;
        writeln!(f, "restore {} from {backup}", self.connections.location.target)?;
        self.steps().fmt(f)?;
        for hindrance in &self.hindrances {
            writeln!(f, "In the way: {hindrance}")?;
        }
        if self.state.is_undo() {
            return f.write_str("This restore is being undone.");
        }
        if let Some(obstacle) = &self.obstacle {
            return write!(f, "This plan can only be undone: {obstacle}");
        }
        if let Some(survivors) = &self.survivors {
            writeln!(f, "etcd is not healthy. These data are left:\n{survivors}")?;
            let may_be_newer = |data: &MemberData| {
                data.revision().is_none_or(|revision| revision > backup.revision)
            };
            if backup.imported.is_none()
                && survivors.members.iter().any(|member| may_be_newer(&member.data))
            {
                writeln!(
                    f,
                    "To lose less, make a backup of the newest member with `Salvage`, and restore that."
                )?;
            }
        }
        if backup.imported.is_some() {
            writeln!(f, "All writes after revision {} are lost.", backup.revision)?;
        } else {
            writeln!(
                f,
                "All writes since {:.0} are lost. If etcd serves, take a backup first, and name this one.",
                backup.time
            )?;
        }
        let space = needed_space(backup).div_ceil(1_000_000);
        writeln!(f, "Each volume of etcd needs {space} MB of free space.")?;
        f.write_str("The API is down from step 3 to step 9. ")?;
        f.write_str(if self.state.attempts > 0 {
            "This restore replaces another one, and cannot be undone."
        } else if self.state.had_quorum() {
            "`undo` gives the members their old data back, until step 10 is done. An hour after step 4, it refuses if the API serves again."
        } else {
            "etcd has no quorum, so the restore cannot be undone after step 3. The volumes keep their old data."
        })
    }
}

impl fmt::Debug for RestoreInPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RestoreInPlace").field("state", &self.state).finish_non_exhaustive()
    }
}
