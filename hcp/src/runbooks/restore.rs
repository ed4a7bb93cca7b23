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
use hcp_core::jiff::Timestamp;
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::Access;
use kube::Client;
use serde::{Serialize, Serializer};
use serde_json::json;

use self::hindrance::Hindrance;
use self::plan::{Unfinished, etcd_generation};
use self::state::{Event, Phase, RestoreState};
use self::table::{Step, Way};
use super::adapter::connection::Connections;
use super::decision::{Decision, Site, Views};
use super::delivery::Delivery;
use super::driver::{self, Opening, Runbook, Shell, Work, claim, drive};
use super::engine;
use super::error::{Fault, RunbookError, Stopped};
use super::journal::new_run;
use super::location::{Location, Side};
use super::outage::{Downtime, Estimate, Starts};
use super::reason::{Refusal, Remedy, rust_names};
use super::result::RunResult;
use super::rules::contents;
use super::rules::space::needed_space;
use super::steps::{Direction, Progress, RunState as _, Steps};
use super::view::survivors::{MemberData, Survivors};
use crate::{BackupGap, NextAction};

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
    shell: Shell<RestoreState>,
    /// The generation of etcd's StatefulSet at the time of the plan.
    etcd_generation: Option<i64>,
    hindrances: Vec<Hindrance>,
    /// The data of the members, if they are not all healthy.
    survivors: Option<Box<Survivors>>,
    /// The data that do not go back with etcd.
    unsaved: Option<BackupGap>,
    starts: Starts,
    /// The reason why the backup cannot be unpacked before the stop.
    why_unprepared: Option<&'static str>,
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
        let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
        let connections = Connections::new(&[client], location, store);
        Self::find(connections, backup, Unfinished::Continue).boxed().await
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
        let location = Location::parse(cluster).map_err(Stopped::bad_name)?;
        let connections = Connections::new(&[client], location, store);
        Self::find(connections, backup, Unfinished::Replace).boxed().await
    }

    pub(super) async fn find(
        mut connections: Connections,
        named: Option<&Backup>,
        wish: Unfinished,
    ) -> Result<Self, Stopped> {
        let location = connections.location.clone();
        let describe = |fault: Fault| fault.describe(&location);
        let run = new_run();
        // The generation is read before the journal, so that a restore that ends meanwhile changes it.
        let surroundings = engine::attempt(&connections, &run, |views, now| {
            let site = views.site(Side::Only, now);
            let unsaved = contents::user_volumes(site)?;
            Ok((hindrance::all(site)?, etcd_generation(site)?, plan::survivors(site)?, unsaved))
        });
        let (hindrances, etcd_generation, survivors, unsaved) =
            surroundings.await.map_err(describe)?;
        let timing = engine::attempt(&connections, &run, |views, now| {
            let site = views.site(Side::Only, now);
            Ok((Starts::of(site.workloads()?), plan::why_unprepared(site)?))
        });
        let (starts, why_unprepared) = timing.await.map_err(describe)?;
        let found = claim(&connections).unfinished::<RestoreState>().await.map_err(describe)?;
        let found = found.map(|entry| entry.state);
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
        let shell = Shell { obstacle, ..Shell::new(connections, state, is_continued) };
        Ok(Self { shell, etcd_generation, hindrances, survivors, unsaved, starts, why_unprepared })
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

    /// Leaves out the [trial pod](super), and the pods that unpack the backup early, for example if a policy forbids them.
    /// The outage is longer then, and a fault on the way of the data shows only when the API is down.
    #[must_use]
    pub const fn skipping_trial(mut self) -> Self {
        self.shell.connections.options.skip_trial = true;
        if matches!(self.shell.state.phase, Phase::Forward(Step::Pause)) {
            self.shell.state.way = Way::Script;
        }
        self
    }

    /// Returns `true` if the plan continues an unfinished restore.
    ///
    /// After a finished restore, the next plan is for a new one, which loses all writes since. A program that starts again by
    /// itself, such as a Job, needs [`restore`](super::restore()) with a key.
    #[must_use]
    pub const fn is_continued(&self) -> bool {
        self.shell.is_continued
    }

    /// Returns the steps that the plan prints: those of the restore, or of an undo that has begun.
    #[must_use]
    pub fn steps(&self) -> Steps {
        self.shell.state.listing()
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

    fn attempt<T: Send + 'static>(&self, state: RestoreState, decide: Decide<T>) -> Work<'_, T> {
        self.shell
            .attempt(state, move |state, views, now| decide(state, views.site(Side::Only, now)))
    }

    /// Returns the expected outage, unless it has begun.
    fn estimate(&self) -> Option<Estimate> {
        let state = &self.shell.state;
        let estimate = match state.way {
            Way::Prepared => self.starts.prepared_restore(state.backup.size),
            Way::Script => self.starts.plain_restore(state.backup.size),
        };
        (!state.is_undo() && state.downtime == Downtime::default()).then_some(estimate)
    }

    fn write_outage(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = &self.shell.state;
        let [stop, start] = [Step::StopServers, Step::StartServers].map(|it| state.number_of(it));
        write!(f, "The API is down from step {stop} to step {start}")?;
        self.estimate().iter().try_for_each(|estimate| write!(f, ", for {estimate}"))?;
        let unprepared = self.why_unprepared.filter(|_| !state.has_begun());
        match state.detour.as_deref().or(unprepared) {
            Some(cause) => writeln!(f, ". The backup is transferred meanwhile, because {cause}."),
            None => writeln!(f, "."),
        }
    }

    /// Returns `true` if a member may have newer data than the backup.
    fn should_salvage(&self) -> bool {
        let backup = &self.shell.state.backup;
        let may_be_newer =
            |data: &MemberData| data.revision().is_none_or(|revision| revision > backup.revision);
        let mut members = self.survivors.iter().flat_map(|survivors| &survivors.members);
        backup.imported.is_none() && members.any(|member| may_be_newer(&member.data))
    }
}

type Decide<T> = fn(&RestoreState, Site<'_>) -> Decision<T>;

impl Runbook for RestoreInPlace {
    type State = RestoreState;
    type Prepared = ();

    fn shell(&self) -> &Shell<RestoreState> {
        &self.shell
    }

    fn shell_mut(&mut self) -> &mut Shell<RestoreState> {
        &mut self.shell
    }

    fn advice(&self) -> Vec<NextAction> {
        Vec::from_iter(self.should_salvage().then_some(NextAction::Salvage))
    }

    fn turned_back(&self, begun: RestoreState) -> Work<'_, RestoreState> {
        std::future::ready(resume::turned(&begun).map_err(Fault::from)).boxed()
    }

    fn prepare(&self, direction: Direction) -> Work<'_, ()> {
        async move {
            let Shell { state, is_continued, .. } = &self.shell;
            match direction {
                Direction::Undo if state.attempts > 0 => Err(Refusal::ReplacementHasNoUndo.into()),
                Direction::Run if !is_continued => {
                    let found =
                        self.attempt(state.clone(), |_, site| etcd_generation(site)).await?;
                    if found == self.etcd_generation {
                        Ok(())
                    } else {
                        Err(Refusal::EtcdChanged.into())
                    }
                }
                Direction::Run | Direction::Undo => Ok(()),
            }
        }
        .boxed()
    }

    fn replaces(&self, found: &RestoreState) -> Result<bool, Refusal> {
        resume::replaces(&self.shell.state, found)
    }

    fn open(&self, direction: Direction, state: RestoreState) -> Work<'_, Opening<RestoreState>> {
        async move {
            if self.attempt(state.clone(), resume::is_abandoned).await? {
                return self.attempt(state, resume::release).await.map(Opening::Over);
            }
            match direction {
                Direction::Run => self.attempt(state, resume::forward).await.map(Opening::Go),
                Direction::Undo if state.phase == Phase::Forward(Step::End) => {
                    Ok(Opening::Over(Refusal::RestoreComplete))
                }
                Direction::Undo => self.attempt(state, resume::back).await.map(Opening::Go),
            }
        }
        .boxed()
    }

    fn decide(&self, state: &RestoreState, views: &Views, now: Timestamp) -> Decision<Event> {
        decide::decide(state, views.site(Side::Only, now))
    }

    fn conclude(&self, state: RestoreState, mut result: RunResult) -> Work<'_, RunResult> {
        result.outage_seconds = state.downtime.longest;
        result.notes.extend(
            state
                .detour
                .iter()
                .filter(|_| !state.is_undo())
                .map(|cause| format!("the outage was longer than planned, because {cause}")),
        );
        self.attempt(state, resume::outdate_undone_backup).map_ok(|()| result).boxed()
    }

    /// Waiting does not bring a volume back.
    fn explain(stopped: Stopped) -> Stopped {
        stopped.or_if("etcd has lost a volume during this run", &Remedy::RestoreAnew)
    }
}

impl Serialize for RestoreInPlace {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Shell { connections, state, is_continued, .. } = &self.shell;
        let details = json!({
            "backup": *state.backup,
            "needed_space": needed_space(&state.backup),
            "estimated_outage_seconds": self.estimate(),
            "hindrances": self.hindrances,
            "survivors": self.survivors,
            "unsaved": self.unsaved,
            "obstacle": self.shell.obstacle.as_ref().map(ToString::to_string),
        });
        state.planned(&connections.location, *is_continued, details).serialize(to)
    }
}

impl fmt::Display for RestoreInPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Shell { connections, state, obstacle, .. } = &self.shell;
        let backup = &state.backup;
        writeln!(f, "restore {} from {backup}", connections.location.target)?;
        self.steps().fmt(f)?;
        for hindrance in &self.hindrances {
            writeln!(f, "In the way: {hindrance}")?;
        }
        if state.is_undo() {
            return f.write_str("This restore is being undone.");
        }
        if let Some(obstacle) = obstacle {
            f.write_str("This plan can only be undone: ")?;
            return obstacle.fmt(f);
        }
        if let Some(survivors) = &self.survivors {
            writeln!(f, "etcd is not healthy. These data are left:\n{survivors}")?;
        }
        if self.should_salvage() {
            let names = if f.alternate() { String::new() } else { rust_names(&self.advice()) };
            writeln!(
                f,
                "To lose less, make a backup of the newest member{names}, and restore that."
            )?;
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
        if !backup.unsaved_keys.is_empty() {
            // Otherwise, the plan has been refused.
            writeln!(
                f,
                "The cluster still has the encryption key, so this backup is enough for a restore."
            )?;
        }
        self.unsaved.iter().try_for_each(|gap| writeln!(f, "{gap}"))?;
        let space = needed_space(backup).div_ceil(1_000_000);
        writeln!(f, "Each volume of etcd needs {space} MB of free space.")?;
        self.write_outage(f)?;
        let stop = state.number_of(Step::StopServers);
        if state.attempts > 0 {
            f.write_str("This restore replaces another one, and cannot be undone.")
        } else if state.had_quorum() {
            write!(
                f,
                "`undo` gives the members their old data back, until step {} is done. An hour \
                 after step {}, it refuses if the API serves again.",
                state.number_of(Step::Unpause),
                state.number_of(Step::StopEtcd)
            )
        } else {
            write!(
                f,
                "etcd has no quorum, so the restore cannot be undone after step {stop}. The \
                 volumes keep their old data."
            )
        }
    }
}

impl fmt::Debug for RestoreInPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RestoreInPlace").field("state", &self.shell.state).finish_non_exhaustive()
    }
}
