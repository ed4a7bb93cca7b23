//! [`RestoreInPlace`]: all members of a hosted cluster's etcd get the data of one backup.

mod choice;
mod hindrance;
mod record;
mod resume;
mod steps;

use std::fmt;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp_core::pause::{Target, observe};
use hcp_core::with_time_limit;
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::kube::Access;
use hcp_etcd::{Clock as _, SystemClock};
use kube::Client;

use self::choice::choose;
use self::hindrance::Hindrance;
use self::record::{Restore, begin};
use super::journal::{Record, unfinished};
use super::refill::{ETCD, Options, Refill};
use super::space::needed_space;
use super::workload::{SERVERS, Workload};
use super::{ANSWER, Progress, Runbook, RunbookError, locate, refused, trial, write_steps};

/// The remedy if a restore can go neither way.
const ANEW: &str = "begin a new restore with `plan_anew`, and name its backup";

/// The steps in their order.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) enum Step {
    Pause,
    ForbidRepairs,
    StopServers,
    StopEtcd,
    AddRestore,
    StartEtcd,
    RemoveRestore,
    AllowRepairs,
    StartServers,
    Unpause,
}

const STEPS: [(Step, &str); 10] = [
    (Step::Pause, "pause the cluster"),
    (Step::ForbidRepairs, "forbid automatic repairs of etcd"),
    (Step::StopServers, "stop the API servers"),
    (Step::StopEtcd, "stop etcd"),
    (Step::AddRestore, "add the restore to etcd's pods"),
    (Step::StartEtcd, "start etcd"),
    (Step::RemoveRestore, "remove the restore from etcd's pods"),
    (Step::AllowRepairs, "allow automatic repairs of etcd"),
    (Step::StartServers, "start the API servers"),
    (Step::Unpause, "unpause the cluster"),
];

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
/// The backup must be in S3, because the members download it themselves. Each pod of etcd
/// must be able to start: look at their nodes and volumes before you begin. The API servers start with their newest template,
/// so first take back a change whose rollout fails. Choose a backup from the present release: the restore does not compare versions.
/// Nor does it compare the size with the quota of etcd, so the backup of a full etcd gives a full one.
pub struct RestoreInPlace {
    client: Client,
    target: Target,
    namespace: String,
    store: BackupStore,
    options: Options,
    /// The reason why a restore that was killed in its first step can only be undone.
    obstacle: Option<Box<RunbookError>>,
    /// The generation of the `StatefulSet` of etcd at the time of the plan. Every restore changes it.
    generation: Option<i64>,
    hindrances: Vec<Hindrance>,
    record: Record<Restore>,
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
        Self::prepare(client, cluster, store, backup, false).boxed().await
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
        Self::prepare(client, cluster, store, backup, true).boxed().await
    }

    async fn prepare(
        client: &Client,
        cluster: &str,
        store: &BackupStore,
        backup: Option<&Backup>,
        is_anew: bool,
    ) -> Result<Self, RunbookError> {
        let (target, namespace) = locate(cluster)?;
        let client = &with_time_limit(client, ANSWER);
        let observed = observe(client, &target).await.map_err(Box::new)?;
        let mut hindrances = hindrance::of_conditions(&observed);
        hindrances.extend(hindrance::of_operators(client, &namespace).await?);
        let uid = observed.hosted_cluster.object.uid;
        let generation =
            Workload::new(client, &namespace, "StatefulSet", ETCD).generation().await?;
        let mut obstacle = None;
        let record = match unfinished::<Restore>(client, &namespace).await? {
            Some(mut record) if record.undo || record.done > 0 => {
                record.check(&uid, &namespace)?;
                if is_anew {
                    record.work.backup = choose(client, &target, &namespace, store, backup).await?;
                    record.work.attempts += 1;
                    record.work.stamp(SystemClock.now());
                    (record.undo, record.work.is_untouched) = (false, false);
                    record.done = Step::ForbidRepairs as usize;
                } else if backup.is_some_and(|backup| *backup != record.work.backup) {
                    return Err(refused(format!(
                        "a restore of {cluster} from {} is not finished; continue it without naming a backup, undo it, or {ANEW}",
                        record.work.backup
                    )));
                }
                record
            }
            unbegun => {
                let earlier = unbegun.as_ref().map(|it| &it.work).filter(|it| it.is_named);
                let named = backup.or_else(|| Some(&earlier?.backup));
                let planned = async {
                    // The caller may have forgotten the old run, so no default is safe.
                    if let Some(old) = earlier.filter(|it| backup.is_none() && it.is_old()) {
                        return Err(refused(format!(
                            "a restore from {} was begun at {:.0}, and is still in its first step; name the right backup, or undo that restore",
                            old.backup, old.since
                        )));
                    }
                    let backup = choose(client, &target, &namespace, store, named).await?;
                    let mut planned = begin(client, &namespace, uid, backup).await?;
                    planned.work.is_named = named.is_some();
                    Ok(planned)
                };
                // The run may have paused the cluster under its name, but has changed nothing else.
                match (planned.await, unbegun) {
                    (planned, None) => planned?,
                    (Ok(planned), Some(unbegun)) => planned.continuing(unbegun.run),
                    (Err(error), Some(unbegun)) => {
                        obstacle = Some(Box::new(error));
                        unbegun
                    }
                }
            }
        };
        Ok(Self {
            client: client.clone(),
            target: target.with_uid(&record.uid),
            namespace,
            store: store.clone(),
            options: Options::default(),
            obstacle,
            generation,
            hindrances,
            record,
        })
    }

    /// Sets the certificate authority of the store, in PEM, if the image of etcd does not trust it.
    #[must_use]
    pub fn with_ca(mut self, pem: impl Into<String>) -> Self {
        self.options.ca = Some(pem.into());
        self
    }

    /// Chooses the way to the members of etcd for `run` and `undo`. The default, which `plan` always uses, is [`Access::Auto`].
    #[must_use]
    pub const fn with_access(mut self, access: Access) -> Self {
        self.options.access = access;
        self
    }

    /// Leaves out the [trial pod](super), for example if a policy forbids it. A fault on the way of the data then shows only when the API is down.
    #[must_use]
    pub const fn skipping_trial(mut self) -> Self {
        self.options.skips_trial = true;
        self
    }

    /// Returns `true` if the plan continues an unfinished restore.
    ///
    /// A finished restore leaves no record, so the next plan is for a new one, which loses all writes since. A program that starts again by
    /// itself, such as a Job, must check this on its later starts.
    #[must_use]
    pub const fn is_continued(&self) -> bool {
        self.record.is_continued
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
        self.begin(progress).boxed()
    }

    async fn begin(mut self, progress: impl FnMut(&Progress<'_>)) -> Result<(), RunbookError> {
        if let Some(obstacle) = self.obstacle.take() {
            return Err(*obstacle);
        }
        if !self.record.is_continued && self.refill().etcd().generation().await? != self.generation
        {
            return Err(refused(format!(
                "etcd of {} was changed since this plan, for example by another restore; look at the cluster, and plan again if you still need a restore",
                self.target
            )));
        }
        let journal = self.journal().await?;
        let found = journal.record.clone();
        let mut journal = journal.guard(self.refuse_outdated(&found).boxed()).await?;
        if found.done == 0
            && let Err(error) =
                journal.hold(trial::run(&self.refill(), &found.work.backup).boxed()).await?
        {
            // Only an earlier process can have paused the cluster.
            if found.is_continued {
                journal.release().await;
            } else {
                journal.close().await?;
            }
            return Err(error);
        }
        super::run(&self, journal, progress).await.map_err(with_remedy)?.close().await
    }

    fn api_server(&self) -> Workload {
        Workload::api_server(&self.client, &self.namespace)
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
        self.go_back(progress).boxed()
    }

    async fn go_back(self, progress: impl FnMut(&Progress<'_>)) -> Result<(), RunbookError> {
        if unfinished::<Restore>(&self.client, &self.namespace).await?.is_none() {
            return Err(refused(format!(
                "no restore of {} is unfinished; there is nothing to undo",
                self.target
            )));
        }
        if self.record.work.attempts > 0 {
            return Err(refused(format!(
                "this restore replaces another one, and cannot be undone; run it to its end, or {ANEW}"
            )));
        }
        let mut journal = self.journal().await?;
        if !journal.record.undo && journal.record.done == STEPS.len() {
            journal.close().await?;
            return Err(refused(
                "the restore is complete, and cannot be undone; restore another backup instead",
            ));
        }
        let found = journal.record.clone();
        journal = journal.guard(self.prepare_undo(&found).boxed()).await?;
        let record = &mut journal.record;
        if !record.undo {
            record.undo = true;
            record.work.is_untouched = record.done < Step::AddRestore as usize;
            record.work.has_stopped = record.done >= Step::StopEtcd as usize;
            record.done = match record.done {
                0 => Step::Unpause,
                // Until the restore is added to the pods, the members have their old data.
                _ if !record.work.is_untouched => Step::ForbidRepairs,
                done if done >= Step::StopEtcd as usize => Step::StartEtcd,
                // etcd was not touched, and the API stays up.
                _ => Step::AllowRepairs,
            } as usize;
            journal.save().await?;
        }
        self.close(super::run(&self, journal, progress).await.map_err(with_remedy)?).await
    }

    fn refill(&self) -> Refill<'_> {
        let Self { client, namespace, store, options, .. } = self;
        Refill { client, namespace, store, options }
    }
}

/// Names the way out if a run is stuck, because waiting does not bring a volume back.
fn with_remedy(mut error: RunbookError) -> RunbookError {
    if let RunbookError::Stuck { missing, .. } = &mut error {
        *missing = format!("{missing} (if etcd has lost a volume during this run, {ANEW})");
    }
    error
}

fn servers(client: &Client, namespace: &str) -> [Workload; 3] {
    SERVERS.map(|name| Workload::new(client, namespace, "Deployment", name))
}

impl fmt::Display for RestoreInPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Record { work: Restore { backup, .. }, done, undo, .. } = &self.record;
        writeln!(f, "restore {} from {backup}", self.target)?;
        write_steps(f, &Self::steps(&self.record), *done, |step| match step {
            Step::Pause => Some("the operators confirm the pause"),
            Step::ForbidRepairs => Some("no pod of HyperShift's Job etcd-recovery runs"),
            Step::StopServers | Step::StopEtcd => Some("all pods have ended"),
            Step::StartEtcd => Some("every member has put its data in place"),
            Step::RemoveRestore => Some("the members serve, and their hashes are equal"),
            Step::StartServers => Some("each has its replicas again, and a pod that is ready"),
            Step::Unpause => Some(
                "the operators confirm the end of the pause, and etcd and the Deployments work",
            ),
            _ => None,
        })?;
        for hindrance in &self.hindrances {
            writeln!(f, "In the way: {hindrance}")?;
        }
        if *undo {
            return f.write_str("This restore is being undone.");
        }
        if let Some(obstacle) = &self.obstacle {
            return write!(f, "This plan can only be undone: {obstacle}");
        }
        writeln!(
            f,
            "All writes since {:.0} are lost. If etcd serves, take a backup first, and name this one.",
            backup.time
        )?;
        let space = needed_space(backup).div_ceil(1_000_000);
        writeln!(f, "Each volume of etcd needs {space} MB of free space.")?;
        f.write_str("The API is down from step 3 to step 9. ")?;
        f.write_str(if self.record.work.attempts > 0 {
            "This restore replaces another one, and cannot be undone."
        } else if self.record.had_quorum() {
            "`undo` gives the members their old data back, until step 10 is done. An hour after step 4, it refuses if the API serves again."
        } else {
            "etcd has no quorum, so the restore cannot be undone after step 3. The volumes keep their old data."
        })
    }
}

impl fmt::Debug for RestoreInPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RestoreInPlace").field("record", &self.record).finish_non_exhaustive()
    }
}
