//! [`RestoreInPlace`]: all members of a hosted cluster's etcd get the data of one backup.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use hcp_core::api::HostedCluster;
use hcp_core::jiff::Timestamp;
use hcp_core::pause::{PausedKind, Target, effective_state, observe, unpause};
use hcp_core::with_time_limit;
use hcp_etcd::backup::{Backup, BackupStore};
use hcp_etcd::health::MemberObservation;
use hcp_etcd::kube::{HostedEtcd, LeaseLogbook};
use hcp_etcd::recovery::{Depth, LogbookStore as _};
use hcp_etcd::{Clock as _, ClusterId, SystemClock};
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::timeout;

use super::fitness::{ESSENTIAL, Etcd, Needs, working};
use super::journal::{Journal, Record, unfinished};
use super::refill::{Data, ETCD, OURS, Refill, URL_LIFE};
use super::space::{needed_space, refuse_small_volumes};
use super::workload::{API_SERVER, SERVERS, Workload, replicas_of};
use super::{ANSWER, LONGEST, Progress, Runbook, RunbookError, TURN, locate, refused, write_steps};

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
/// lost to the cluster; each volume keeps the old data in the directory `data.before-…`, until you delete it.
///
/// A node that has joined after the backup is unknown to the cluster afterwards. Restart its kubelet, so that it registers again. In a pool
/// with `autoRepair`, its machine is replaced instead; switch that off first if the node has data of its own.
///
/// The backup must be in S3, because the members download it themselves. Your program must reach the pods of etcd, and each of
/// them must be able to start: look at their nodes and volumes before you begin. The API servers start with their newest template,
/// so first take back a change whose rollout fails. Choose a backup from the present release: the restore does not compare versions.
/// Nor does it compare the size with the quota of etcd, so the backup of a full etcd gives a full one.
pub struct RestoreInPlace {
    client: Client,
    target: Target,
    namespace: String,
    store: BackupStore,
    ca: Option<String>,
    has_written_url: AtomicBool,
    /// The reason why a restore that was killed in its first step can only be undone.
    obstacle: Option<Box<RunbookError>>,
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
        let uid = observed.hosted_cluster.object.uid;
        let mut obstacle = None;
        let record = match unfinished::<Restore>(client, &namespace).await? {
            Some(mut record) if record.undo || record.done > 0 => {
                record.check(&uid, &namespace)?;
                if is_anew {
                    record.work.backup = choose(client, &target, &namespace, store, backup).await?;
                    record.work.attempts += 1;
                    record.work.since = SystemClock.now();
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
                let earlier = unbegun.as_ref().filter(|it| it.work.is_named && !it.work.is_old());
                let named = backup.or_else(|| Some(&earlier?.work.backup));
                let planned = async {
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
            ca: None,
            has_written_url: false.into(),
            obstacle,
            record,
        })
    }

    /// Sets the certificate authority of the store, in PEM, if the image of etcd does not trust it.
    #[must_use]
    pub fn with_ca(mut self, pem: impl Into<String>) -> Self {
        self.ca = Some(pem.into());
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
        let journal = self.journal().await?;
        let found = journal.record.clone();
        let journal = journal.guard(self.refuse_outdated(&found).boxed()).await?;
        super::run(&self, journal, progress).await?.close().await
    }

    /// Refuses to continue a restore that the caller may not mean: it is being undone, or the cluster has gone on without it.
    async fn refuse_outdated(&self, record: &Record<Restore>) -> Result<(), RunbookError> {
        let Restore { since, attempts, .. } = record.work;
        if record.undo {
            return Err(refused(format!(
                "this restore is being undone; finish that with `undo`; if you cannot, {ANEW}"
            )));
        } else if !record.is_old() {
            return Ok(());
        }
        let etcd = self.refill();
        let has_script = etcd.has_script().await?;
        if has_script || record.done >= Step::StartEtcd as usize {
            if etcd.revision().await < Some(record.data().revision()) {
                // The members may have lost the restored data, with all writes to them.
                if self.api_server().generation().await? != record.work.generation {
                    return Err(refused(format!(
                        "the API was started since the restore of {since:.0}, and etcd does not serve its data now; repair etcd and run again, or {ANEW}"
                    )));
                }
            } else if self.has_new_writes(record).await? == Some(true) {
                return Err(refused(format!(
                    "the restore of {since:.0} has put its data in place, and they have got writes since; repair the API servers and run again to close it; to restore once more, {ANEW}"
                )));
            }
        }
        if has_script || record.done > Step::StartEtcd as usize {
            return Ok(());
        }
        let backups = self.store.list(&self.target.to_string()).await?;
        let serves = self.api_server().ready().await? > 0;
        if serves || backups.iter().any(|it| it.time > since + LONGEST) {
            let remedy = match attempts {
                0 => "undo it, and plan again if you still need a restore".to_owned(),
                _ if serves => format!("unpause the cluster and run again to close it, or {ANEW}"),
                _ => ANEW.to_owned(),
            };
            return Err(refused(format!(
                "this restore was planned at {since:.0}, and the cluster has served or was backed up since; {remedy}"
            )));
        }
        Ok(())
    }

    /// Returns `true` if clients have written to the restored data, or `None` if they may have, and etcd cannot tell.
    async fn has_new_writes(&self, record: &Record<Restore>) -> Result<Option<bool>, RunbookError> {
        let etcd = self.refill();
        if etcd.revision().await.is_some() {
            return Ok(Some(etcd.first_write_after(record.data().revision()).await?.is_some()));
        }
        Ok((self.api_server().generation().await? == record.work.generation).then_some(false))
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
    /// While the newest backup has undone data, you must name the backup of a restore.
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
        super::run(&self, journal, progress).await?.close().await
    }

    /// Takes the Lease. Closes a restore whose cluster has long been in use again, because the caller cannot mean that one.
    async fn journal(&self) -> Result<Journal<Restore>, RunbookError> {
        let Self { client, namespace, target, .. } = self;
        let mut journal = Journal::take(client, namespace, self.record.clone()).await?;
        let (ours, found) = (&self.record.work, &journal.record.work);
        if ours.attempts < found.attempts
            || ours.attempts == found.attempts && ours.backup != found.backup
        {
            journal.release().await;
            return Err(refused("another restore has replaced this one; plan again to see it"));
        } else if ours.attempts > found.attempts {
            journal.record = self.record.clone();
            journal.save().await?;
        }
        if !self.is_in_use_again(&journal.record).await? {
            return Ok(journal);
        }
        let since = journal.record.work.since;
        // No operator does this if a person has paused the cluster, too.
        for server in servers(client, namespace) {
            if server.get().await?.is_some_and(|it| replicas_of(&it) == 0) {
                server.start(journal.record.replicas_of(&server.name), 0).await?;
            }
        }
        self.refill().forbid_repairs(None).await?;
        self.refill().delete_secret().await?;
        unpause(client, target, &journal.record.owner()?).await.map_err(Box::new)?;
        journal.close().await?;
        Err(refused(format!(
            "the cluster has been in use since the restore of {since:.0}, which is closed now; for a new restore, plan again"
        )))
    }

    /// Returns `true` if an hour has passed, and the cluster serves without the rest of the restore.
    async fn is_in_use_again(&self, record: &Record<Restore>) -> Result<bool, RunbookError> {
        if !record.is_old() {
            return Ok(false);
        }
        let cluster = observe(&self.client, &self.target).await.map_err(Box::new)?.hosted_cluster;
        let (until, now) = (cluster.object.paused_until, SystemClock.now());
        let is_paused = effective_state(until.as_deref(), PausedKind::HostedCluster, now).paused;
        if is_paused && !record.undo && record.done <= Step::StopServers as usize {
            // The run has not stopped the API yet.
            return Ok(false);
        }
        Ok(record.done > Step::StartServers as usize || self.api_server().ready().await? > 0)
    }

    /// Refuses an undo that could destroy the old data. Backs up the writes that a late undo takes from the cluster.
    async fn prepare_undo(&self, record: &Record<Restore>) -> Result<(), RunbookError> {
        if !record.undo && record.done >= Step::StopEtcd as usize && !record.had_quorum() {
            return Err(refused(format!(
                "etcd in {} had no quorum before this restore, so members without data might start an empty cluster; run the restore to its end, or {ANEW}; each volume keeps its old data in data.before-…; if etcd has healed, see \"Giving a run up by hand\" in the documentation of hcp::runbooks",
                self.namespace
            )));
        }
        let is_untouched = if record.undo {
            record.work.is_untouched
        } else {
            record.done < Step::AddRestore as usize
        };
        if is_untouched || !record.is_old() {
            return Ok(());
        }
        let has_writes = self.has_new_writes(record).await?.ok_or_else(|| {
            refused(format!(
                "etcd in {} does not serve, so the writes that it may have got since the restore cannot be backed up; repair etcd and undo again, or {ANEW}",
                self.namespace
            ))
        })?;
        if has_writes {
            self.store.take(&self.target.to_string(), &self.refill().connect().await?).await?;
        }
        Ok(())
    }

    async fn advance(
        &self,
        record: &mut Record<Restore>,
        step: Step,
    ) -> Result<Option<String>, RunbookError> {
        // Somebody may have undone what an earlier step did.
        let needs_no_pause = if record.undo { Step::AllowRepairs } else { Step::Unpause };
        if step < needs_no_pause
            && let Some(missing) = super::pause(&self.client, &self.target, record, false).await?
        {
            return Ok(Some(missing));
        }
        if (Step::StopServers..Step::AllowRepairs).contains(&step)
            && let Some(missing) = self.stop_servers().await?
        {
            return Ok(Some(missing));
        }
        if let Some(missing) = self.check_data(record, step).await? {
            return Ok(Some(missing));
        }
        match step {
            Step::Pause => {
                let logbook = LeaseLogbook::new(self.client.clone(), &self.namespace).load().await;
                record.work.history = logbook.map_err(RunbookError::etcd)?.history;
                Ok(None)
            }
            Step::StopServers => {
                record.work.generation = self.api_server().generation().await?;
                if !record.undo {
                    record.work.old = self.refill().state().await;
                    if let Some(newest) = record.work.old.revision {
                        // A broken etcd must not stop its own restore.
                        let last = timeout(ANSWER, self.refill().last_write(newest)).await;
                        record.work.last_write = last.ok().and_then(Result::ok).flatten();
                    }
                    record.work.ready = self.refill().etcd().ready().await?;
                }
                Ok(None)
            }
            Step::ForbidRepairs => {
                let why = format!("{OURS} restores the backup of {}", record.work.backup.time);
                self.refill().forbid_repairs(Some(&why)).await?;
                Ok(None)
            }
            Step::StopEtcd => {
                if !record.undo {
                    // Another restore may have ended since the plan.
                    record.work.since = SystemClock.now();
                }
                self.refill().etcd().stop().await
            }
            Step::AddRestore => self.refill().add(&record.data()).await,
            Step::StartEtcd if record.work.is_untouched => {
                self.refill().start(&record.data()).await
            }
            Step::StartEtcd => self.refill().start_with_script(&record.data()).await,
            Step::RemoveRestore => self.refill().remove(&record.data()).await,
            Step::AllowRepairs => {
                if !record.undo {
                    self.refill().accept().await?;
                } else if !record.work.is_untouched {
                    // If the old data had lost their history, the guard must say so again.
                    let store = LeaseLogbook::new(self.client.clone(), &self.namespace);
                    let mut logbook = store.load().await.map_err(RunbookError::etcd)?;
                    logbook.history = record.work.history.clone();
                    store.save(&logbook).await.map_err(RunbookError::etcd)?;
                }
                self.refill().forbid_repairs(None).await?;
                Ok(None)
            }
            Step::StartServers => {
                let mut missing = None;
                for server in servers(&self.client, &self.namespace) {
                    let replicas = record.replicas_of(&server.name);
                    // A zone may be down. Without etcd, no pod was ready before the run either.
                    let was_broken =
                        !record.had_quorum() || !record.work.working.contains(&server.name);
                    let ready = replicas.min((!(record.undo && was_broken)).into());
                    missing = missing.or(server.start(replicas, ready).await?);
                }
                Ok(missing)
            }
            Step::Unpause => {
                let missing = super::unpause(&self.client, &self.target, record).await?;
                // The operators may have to repair the rest, so this comes after the pause.
                if missing.is_some() {
                    Ok(missing)
                } else {
                    record.goal().unmet(&self.refill()).await
                }
            }
        }
    }

    /// Refuses to start the API on an etcd that has lost its data. Returns the diagnosis while etcd does not serve.
    async fn check_data(
        &self,
        record: &Record<Restore>,
        step: Step,
    ) -> Result<Option<String>, RunbookError> {
        if step < Step::AllowRepairs {
            return Ok(None);
        }
        let needs = record.needs();
        let missing = needs.unmet(&self.refill()).await?;
        let Some((least, _)) = needs.data.filter(|_| record.undo) else { return Ok(missing) };
        // A stale member and an empty one can form a quorum. Its revision grows, too, when leases end.
        if let (None, Some(last)) = (&missing, record.work.last_write)
            && self.refill().first_write_after(last - 1).await?.is_none()
        {
            return Err(refused(format!(
                "the members of etcd in {} that serve lack the last writes, which the volume of another member may have; {ANEW}; each volume keeps its data in data.before-…",
                self.namespace
            )));
        }
        let restored = record.data().revision();
        if least < restored && self.refill().revision().await >= Some(restored) {
            return Err(refused(format!(
                "etcd in {} still has the restored data, because the directories data.before-… are gone from its volumes; {ANEW}",
                self.namespace
            )));
        }
        Ok(missing.map(|missing| format!("{missing}\nif the old data are gone, {ANEW}")))
    }

    async fn stop_servers(&self) -> Result<Option<String>, RunbookError> {
        for server in servers(&self.client, &self.namespace) {
            let missing = server.stop().await?;
            if missing.is_some() {
                return Ok(missing);
            }
        }
        Ok(None)
    }

    fn refill(&self) -> Refill<'_> {
        let Self { client, namespace, store, ca, .. } = self;
        Refill { client, namespace, store, ca: ca.as_deref(), has_written: &self.has_written_url }
    }
}

impl Runbook for RestoreInPlace {
    type Step = Step;
    type Work = Restore;

    fn steps(record: &Record<Restore>) -> Vec<(Step, &'static str)> {
        let name = |(step, name)| match step {
            Step::AddRestore if record.undo => (step, "give the members their old data back"),
            _ => (step, name),
        };
        STEPS.map(name).into()
    }

    fn advance<'a>(
        &'a self,
        record: &'a mut Record<Restore>,
        step: Step,
    ) -> BoxFuture<'a, Result<Option<String>, RunbookError>> {
        self.advance(record, step).boxed()
    }

    fn turn(&self, step: Step) -> Duration {
        // This may defragment etcd.
        if step == Step::RemoveRestore { LONGEST } else { TURN }
    }
}

/// The values that a later process needs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Restore {
    backup: Backup,
    /// `true` if a person has chosen the backup.
    is_named: bool,
    /// The time at which etcd was stopped.
    since: Timestamp,
    /// The number of members of etcd that were ready before its stop.
    ready: i32,
    /// The Deployments that had a ready pod before the run.
    working: Vec<String>,
    /// `true` if the run is undone before any member could get other data.
    is_untouched: bool,
    /// `true` if the run is undone after etcd was stopped.
    has_stopped: bool,
    /// The state of etcd before its stop.
    old: Etcd,
    /// The revision of the last write to the old data, if it is known.
    last_write: Option<u64>,
    /// The generation of `kube-apiserver` after its last stop.
    generation: Option<i64>,
    /// The number of earlier restores that this one has replaced.
    attempts: u32,
    /// The history that the guard of etcd had before the run.
    history: hcp_etcd::History,
}

impl Restore {
    fn is_old(&self) -> bool {
        SystemClock.now().duration_since(self.since).unsigned_abs() > LONGEST
    }
}

impl Record<Restore> {
    /// Returns `true` if the old data could serve when the API servers were stopped.
    fn had_quorum(&self) -> bool {
        self.work.old.revision.is_some() || self.work.ready > self.replicas_of(ETCD) / 2
    }

    /// Returns `true` if the run has begun, and etcd was stopped, or the plan was made, more than an hour ago.
    fn is_old(&self) -> bool {
        self.done > 0 && self.work.is_old()
    }

    /// Returns the state that etcd must have before the API starts.
    fn needs(&self) -> Needs<'_> {
        let Restore { old, backup, has_stopped, .. } = &self.work;
        match (self.undo, old.revision) {
            (false, _) => Needs { writes: true, ..Needs::data(self.data().revision(), ANEW) },
            _ if !has_stopped => Needs::default(),
            (true, Some(revision)) => Needs::data(revision, ANEW),
            // An etcd that did not serve before cannot be expected to serve now.
            (true, None) => Needs { members: 0, ..Needs::data(backup.revision, ANEW) },
        }
    }

    /// Returns the state in which the run may end. An undo cannot cure what was broken before.
    fn goal(&self) -> Needs<'_> {
        let mut goal = self.needs();
        if !self.undo {
            goal.members = self.replicas_of(ETCD);
            goal.deployments.extend(ESSENTIAL.into_iter().filter(|it| self.replicas_of(it) > 0));
        }
        if !self.undo || self.had_quorum() {
            goal.deployments.extend(self.work.working.iter().map(String::as_str));
        }
        goal.writes |= self.work.old.revision.is_some() && !self.work.old.has_alarm;
        goal
    }

    fn data(&self) -> Data<'_> {
        let replicas = self.replicas_of(ETCD);
        // With its old data, a majority can serve, though another member may have lost its volume since.
        let ready = if self.undo { self.work.ready.min(replicas / 2 + 1) } else { replicas };
        Data {
            run: format!("{}-{}", self.run, self.work.attempts),
            backup: &self.work.backup,
            since: self.work.since,
            undo: self.undo,
            replicas,
            ready,
        }
    }
}

/// Returns the named backup, or else the newest one. Refuses if the restore of this backup would fail.
async fn choose(
    client: &Client,
    target: &Target,
    namespace: &str,
    store: &BackupStore,
    named: Option<&Backup>,
) -> Result<Backup, RunbookError> {
    let cluster = target.to_string();
    let hosted = Api::<HostedCluster>::namespaced(client.clone(), &target.namespace);
    let failed = RunbookError::api(format!("read HostedCluster {cluster}"));
    let id = hosted.get(&target.name).await.map_err(failed)?.spec.cluster_id;
    Workload::refuse_unfit(client, namespace).await?;
    let etcd = HostedEtcd::of_namespace(client, namespace).await.map_err(RunbookError::etcd)?;
    let members = etcd.client().map_err(RunbookError::etcd)?.observe(Depth::Status).await.members;
    let running = members.iter().filter_map(|it| it.status.as_ref().ok());
    let running: Vec<_> = running.map(|it| (it.cluster_id, it.revision)).collect();
    let chosen = match named {
        Some(backup) => Some(backup.clone()),
        None => newest_of(store.list(&cluster).await?, id.as_deref(), &running)?,
    };
    let Some(backup) = chosen else {
        return Err(refused(format!(
            "the store has no backup under the name {cluster} with the OpenShift id of this cluster; check the store; if `BackupStore::list` shows the right one, name it"
        )));
    };
    if backup.cluster != cluster || !backup.may_be_of(id.as_deref()) {
        return Err(refused(format!(
            "the backup is of {} (OpenShift id {}), not of {cluster} ({}); choose one of this cluster",
            backup.cluster,
            backup.openshift_id.as_deref().unwrap_or("unknown"),
            id.as_deref().unwrap_or("unknown"),
        )));
    }
    // These fail now rather than when the cluster is down.
    refuse_small_volumes(client, namespace, &members, &backup).await?;
    refuse_unreachable(client, namespace, &members).await?;
    store.verify(&backup).await?;
    store.presigned_url(&backup, URL_LIFE).await?;
    if let Some(key) = lost_key(client, namespace, &backup).await? {
        return Err(refused(format!(
            "Secrets in the backup cannot be read without the encryption key {key}, which the API server does not have; make it the backup key in spec.secretEncryption first"
        )));
    }
    Ok(backup)
}

/// Refuses if pods of etcd are ready, but none answers. This process could not check the restored members either.
async fn refuse_unreachable(
    client: &Client,
    namespace: &str,
    members: &[MemberObservation],
) -> Result<(), RunbookError> {
    let ready = Workload::new(client, namespace, "StatefulSet", ETCD).ready().await?;
    if ready == 0 || members.iter().any(|it| it.status.is_ok()) {
        return Ok(());
    }
    Err(refused(format!(
        "pods of etcd in {namespace} are ready, but none answers this program; give it the network access and the permissions that hcp_etcd::kube lists"
    )))
}

/// Returns the first backup of the cluster with that id, which is the newest. Refuses if etcd may have lost its data before it was
/// taken, or has gone back to older ones since. `running` has the cluster id and the revision of each member that answers.
fn newest_of(
    mut backups: Vec<Backup>,
    id: Option<&str>,
    running: &[(ClusterId, u64)],
) -> Result<Option<Backup>, RunbookError> {
    // Another management cluster may have a cluster of the same name in the store. While a cluster is being installed, and after
    // etcd has lost its data, backups have no id.
    backups.retain(|backup| id.is_none() || backup.openshift_id.as_deref() == id);
    let Some(newest) = backups.first() else { return Ok(None) };
    // The source of a move, or a restore that was undone, looks the same. Only a person knows which data count.
    if let Some(fuller) = backups.iter().find(|it| super::has_lost(it, newest)) {
        return Err(refused(format!(
            "etcd has lost data, or has gone back to older ones, since {fuller}; the newest backup is {newest}; name the right one"
        )));
    }
    let goes_on =
        |it: &&Backup| running.iter().any(|(id, now)| *id == it.cluster_id && *now >= it.revision);
    if let Some(older) =
        backups.iter().find(goes_on).filter(|it| it.cluster_id != newest.cluster_id)
    {
        return Err(refused(format!(
            "etcd has gone back to the data of {older}, as after an undo; the newest backup, {newest}, has other data; name the right one"
        )));
    }
    Ok(backups.into_iter().next())
}

/// Returns an encryption key that the backup needs and the API server does not have.
async fn lost_key(
    client: &Client,
    namespace: &str,
    backup: &Backup,
) -> Result<Option<String>, RunbookError> {
    let server = Workload::api_server(client, namespace).get().await?;
    let volumes = server.as_ref().map(|server| &server.data["spec"]["template"]["spec"]["volumes"]);
    let mut volumes = volumes.and_then(Value::as_array).into_iter().flatten();
    let config = volumes.find(|volume| volume["name"] == "kas-secret-encryption-config");
    let Some(name) = config.and_then(|volume| volume["secret"]["secretName"].as_str()) else {
        return Ok(backup.encryption_keys.first().map(|key| key.name.clone()));
    };
    let secrets = Api::<Secret>::namespaced(client.clone(), namespace);
    let secret = secrets.get(name).await;
    let secret = secret.map_err(RunbookError::api(format!("read Secret {namespace}/{name}")))?;
    let config = secret.data.unwrap_or_default().remove("config.yaml").unwrap_or_default();
    let config = String::from_utf8_lossy(&config.0);
    let mut needed = backup.encryption_keys.iter().map(|key| &key.name);
    let words = || config.split(|it: char| it.is_whitespace() || "\"',{}".contains(it));
    Ok(needed.find(|name| words().all(|word| word != *name)).cloned())
}

/// Notes how the cluster is now.
async fn begin(
    client: &Client,
    namespace: &str,
    uid: String,
    backup: Backup,
) -> Result<Record<Restore>, RunbookError> {
    let etcd = Workload::new(client, namespace, "StatefulSet", ETCD);
    let (mut replicas, ready) = (BTreeMap::new(), etcd.ready().await?);
    let essential = ESSENTIAL.map(|name| Workload::new(client, namespace, "Deployment", name));
    for workload in essential.into_iter().chain([etcd]) {
        let object = workload.get().await?;
        replicas.extend(object.map(|object| (workload.name.clone(), replicas_of(&object))));
    }
    for needed in SERVERS.into_iter().chain([ETCD]) {
        // Some clusters have no API server for OAuth.
        let is_optional = ![API_SERVER, ETCD].contains(&needed);
        if replicas.get(needed).map_or(!is_optional, |it| *it == 0) {
            return Err(refused(format!(
                "{needed} in {namespace} has no replicas, so it is unknown how many it must have afterwards; scale it up first"
            )));
        }
    }
    let history = hcp_etcd::History::default();
    Ok(Record::new(
        uid,
        replicas,
        Restore {
            backup,
            is_named: false,
            since: SystemClock.now(),
            ready,
            working: working(client, namespace).await?,
            is_untouched: false,
            has_stopped: false,
            old: Etcd::default(),
            last_write: None,
            generation: None,
            attempts: 0,
            history,
        },
    ))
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
            Step::StopServers | Step::StopEtcd => Some("all pods have ended"),
            Step::StartEtcd => Some("every member has put its data in place"),
            Step::RemoveRestore => Some("the members serve, and their hashes are equal"),
            Step::StartServers => Some("each has its replicas again, and a pod that is ready"),
            Step::Unpause => Some(
                "the operators confirm the end of the pause, and etcd and the Deployments work",
            ),
            _ => None,
        })?;
        if *undo {
            return f.write_str("This restore is being undone.");
        }
        if let Some(obstacle) = &self.obstacle {
            return write!(f, "This restore can only be undone: {obstacle}");
        }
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn backup(revision: u64) -> Backup {
        let backup = json!({
            "format": 1, "cluster": "clusters/prod", "time": "2026-01-01T00:00:00Z", "cluster_id": "c494b4b56931f010",
            "revision": revision, "keys": 1, "size": 1, "sha256": "ab".repeat(32), "member": "etcd-0",
            "etcd_version": "3.5.33", "encryption_keys": [], "unsaved_keys": [], "file": "a.db",
        });
        serde_json::from_value(backup).unwrap()
    }

    #[test]
    fn the_backup_of_an_emptied_etcd_is_not_restored_by_default() {
        assert_eq!(newest_of(vec![], None, &[]).unwrap(), None);
        let newest = newest_of(vec![backup(9), backup(9), backup(3)], None, &[]).unwrap();
        assert_eq!(newest.unwrap().revision, 9);
        let refused =
            newest_of(vec![backup(4), backup(3), backup(9)], None, &[]).unwrap_err().to_string();
        assert!(refused.contains("etcd has lost data"), "{refused}");
        let (mut emptied, mut young) = (backup(9), backup(4));
        (emptied.born, young.born) = (Some(6), Some(3));
        newest_of(vec![emptied, young], None, &[]).unwrap_err();
    }

    #[test]
    fn a_backup_of_data_that_the_cluster_has_left_is_not_restored_by_default() {
        let of = |cluster_id: u64, revision| {
            let mut backup = backup(revision);
            (backup.cluster_id, backup.born) = (ClusterId::new(cluster_id), Some(3));
            backup
        };
        newest_of(vec![of(1, 9), of(2, 1_000), of(1, 9)], None, &[]).unwrap_err();
        // After an undo, the members have the first data again. An emptied member has their id, too.
        for (id, revision, is_refused) in [(1, 12, true), (1, 1, false), (2, 1_001, false)] {
            let running = [(ClusterId::new(id), revision)];
            assert_eq!(
                newest_of(vec![of(2, 1_000), of(1, 9)], None, &running).is_err(),
                is_refused
            );
        }
    }

    #[test]
    fn the_backup_of_another_cluster_of_that_name_is_not_restored_by_default() {
        let of = |id: &str, revision| {
            let mut backup = backup(revision);
            backup.openshift_id = Some(id.to_owned());
            backup
        };
        let both = vec![of("theirs", 9), of("ours", 5), of("theirs", 8)];
        assert_eq!(newest_of(both, Some("ours"), &[]).unwrap(), Some(of("ours", 5)));
        assert_eq!(newest_of(vec![of("theirs", 9)], Some("ours"), &[]).unwrap(), None);
        let installing = vec![backup(6), of("ours", 5)];
        assert_eq!(newest_of(installing, Some("ours"), &[]).unwrap(), Some(of("ours", 5)));
    }
}
