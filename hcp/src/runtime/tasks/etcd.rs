//! The tasks that watch, repair and back up the etcd of one cluster.

use std::convert::Infallible;
use std::sync::Arc;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, join};
use hcp_etcd::backup::{
    Backup, BackupStore, Backups, Drills, Recorder as ChangeRecorder, Supervisor,
};
use hcp_etcd::kube::{HostedEtcd, LeaseLogbook, PodMembers};
use hcp_etcd::recovery::{ClusterApi, Depth, Executor, MemberControl};
use hcp_etcd::{Client, Clock as _, ClusterState, Monitor, MonitorConfig, Report, SystemClock};
use tokio::sync::watch::Receiver;
use tokio::sync::{OnceCell, Semaphore, SemaphorePermit};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::context::{Context, HEAD_START, REPAIRER_MAX_AGE};
use super::prober::Prober;
use crate::config::{BackupRule, RepairRule};
use crate::readers::Error;
use crate::readers::live::{etcd_setup, monitor};
use crate::runtime::limit::Job;
use crate::status::Seen;
use crate::status::cluster::Cluster;
use crate::status::problem::Scope;
use crate::status::row::EtcdWatch;

/// The number of probes between two looks at the claims and certificates. That is half an hour by default.
const SETUP_EVERY: u32 = 60;
/// The number of probes between two checks for an extra backup, without a recording. That is ten minutes by default.
const CHECK_EVERY: u32 = 20;

/// The parts that the tasks of one cluster share.
pub(crate) struct EtcdTask {
    pub(crate) context: Arc<Context>,
    pub(crate) cluster: Arc<Cluster>,
    is_in_runbook: Receiver<bool>,
    /// Probes and backups use the same connections.
    connection: OnceCell<Connection>,
    /// Repairs have their own connections, which do not wait for the request limit.
    repair_connection: OnceCell<Box<Connection>>,
}

struct Connection {
    etcd: HostedEtcd,
    client: Client,
}

impl EtcdTask {
    pub(crate) fn new(
        context: Arc<Context>,
        cluster: Cluster,
        is_in_runbook: Receiver<bool>,
    ) -> Self {
        Self {
            context,
            cluster: Arc::new(cluster),
            is_in_runbook,
            connection: OnceCell::new(),
            repair_connection: OnceCell::new(),
        }
    }

    /// Waits for the turn of this cluster, and finds its members.
    async fn connect<'a>(
        &self,
        starts: &'a Semaphore,
    ) -> Result<(&Connection, SemaphorePermit<'a>), Error> {
        let turn = starts.acquire().await?;
        let find = || self.discover(&self.context.client);
        Ok((self.connection.get_or_try_init(find).await?, turn))
    }

    /// Does the same for repairs.
    async fn connect_for_repairs(&self) -> Result<(&Connection, SemaphorePermit<'_>), Error> {
        let turn = self.context.repair_starts.acquire().await?;
        let find = || async { self.discover(&self.context.urgent_client).await.map(Box::new) };
        let connection = self.repair_connection.get_or_try_init(find).await?;
        Ok((connection, turn))
    }

    async fn discover(&self, client: &kube::Client) -> Result<Connection, Error> {
        let Cluster { control_plane, name, .. } = &*self.cluster;
        self.context.limit.turn(Job::Discovery).await;
        let etcd = Box::pin(HostedEtcd::of_cluster(client, control_plane, name)).await?;
        let etcd = etcd.with_access(self.context.config.etcd.access);
        Ok(Connection { client: etcd.client()?, etcd })
    }

    /// Watches etcd, and repairs it if there is the index of a rule.
    pub(crate) async fn monitor(
        self: Arc<Self>,
        rule: Option<usize>,
        stop: CancellationToken,
    ) -> Result<(), Error> {
        let (Context { config, board, .. }, id) = (&*self.context, &self.cluster.id);
        let rule = rule.map(|index| &config.repairs[index]);
        let mut pace = MonitorConfig::default();
        pace.interval =
            rule.map_or(config.etcd.interval, |rule| rule.interval.unwrap_or(pace.interval));
        let watch = EtcdWatch { interval: pace.interval, repairs: rule.is_some() };
        board.note(id, |notes| {
            notes.etcd_watch = Some(watch);
            notes.etcd_setup = Seen::Pending;
        });
        let connecting = if watch.repairs {
            self.connect_for_repairs().boxed()
        } else {
            self.connect(&self.context.starts).boxed()
        };
        let Some(connected) = stop.run_until_cancelled(connecting).await else {
            return Ok(());
        };
        let (connection, turn) = connected?;
        let (mut reports, running) = match rule {
            Some(rule) => self.start(self.recovering(connection, rule)?, Job::Repair, pace, stop),
            None => self.start(self.watching(connection), Job::Probe, pace, stop),
        };
        board.note(id, |notes| notes.etcd = Some(reports.clone()));
        board.report(id, &Scope::Etcd, None);
        let beside = async {
            let _ = timeout(HEAD_START, reports.changed()).await;
            drop(turn);
            join(
                self.follow_repairer(&connection.etcd, watch.repairs),
                self.follow_setup(connection),
            )
            .await;
        };
        tokio::select! {
            () = running => {}
            () = beside => {}
        }
        Ok(())
    }

    fn watching(
        &self,
        Connection { etcd, client }: &Connection,
    ) -> Monitor<Prober, impl MemberControl + use<>> {
        let (context, cluster) = (Arc::clone(&self.context), Arc::clone(&self.cluster));
        let prober = |knowledge| Prober::new(client.clone(), context, cluster, knowledge);
        monitor::monitor(&self.context.client, etcd, prober)
    }

    fn recovering(
        &self,
        Connection { etcd, client }: &Connection,
        rule: &RepairRule,
    ) -> Result<Monitor<Client, PodMembers>, Error> {
        let directory = self.context.config.directory.as_ref().ok_or("repairs need a directory")?;
        let executor =
            Executor::new(client.clone(), etcd.members(), directory.join(etcd.namespace()))
                .with_logbook(Arc::new(LeaseLogbook::new(
                    self.context.urgent_client.clone(),
                    etcd.namespace(),
                )))
                .with_policy(rule.policy())
                .with_permits(Arc::clone(&self.context.replacements));
        let (recorder, cluster) = (self.context.recorder.clone(), Arc::clone(&self.cluster));
        Ok(Monitor::recovering(executor).with_listener(move |plan| recorder.repair(&cluster, plan)))
    }

    /// `probe` is the job for a probe of an etcd that is not known to be healthy.
    fn start(
        &self,
        monitor: Monitor<impl ClusterApi + 'static, impl MemberControl + 'static>,
        probe: Job,
        pace: MonitorConfig,
        stop: CancellationToken,
    ) -> (Receiver<Option<Arc<Report>>>, BoxFuture<'static, ()>) {
        let reports = monitor.subscribe();
        let limit = Arc::clone(&self.context.limit);
        let monitor = monitor.with_throttle(move |depth| {
            let state = reports.borrow().as_ref().map(|report| report.diagnosis.cluster);
            let job = job_of_probe(probe, state, depth);
            let limit = Arc::clone(&limit);
            async move {
                if let Some(job) = job {
                    limit.turn(job).await;
                }
            }
        });
        let log = Arc::clone(&self.context.cause_log);
        let cluster = Arc::clone(&self.cluster);
        let monitor = monitor.with_log_filter(move |diagnosis| {
            log.admits(&cluster, "cluster state changed", &diagnosis.to_string())
        });
        let monitor = monitor.with_config(pace).with_metrics(&self.context.metrics);
        (monitor.subscribe(), monitor.run(stop).boxed())
    }

    /// Notes who repairs this etcd. Never ends.
    async fn follow_repairer(&self, etcd: &HostedEtcd, logs_changes: bool) {
        loop {
            let repairer = self.context.repairer(etcd).boxed().await;
            let before =
                self.context.board.note(&self.cluster.id, |notes| notes.repairer.replace(repairer));
            if logs_changes && before != Some(repairer) {
                tracing::info!(hosted_cluster = self.cluster.id, "{repairer}");
            }
            sleep(REPAIRER_MAX_AGE).await;
        }
    }

    /// Notes the claims, nodes and certificates of the members. Never ends.
    async fn follow_setup(&self, Connection { etcd, client }: &Connection) {
        let Context { client: kube, config, board, surveys, .. } = &*self.context;
        loop {
            let permit = surveys.acquire().await;
            self.context.limit.turn(Job::Survey).await;
            let setup = etcd_setup::read(kube, etcd, client).boxed().await;
            drop(permit);
            let is_whole =
                setup.get().is_some_and(|setup| !matches!(setup.served, Seen::Failed(_)));
            board.note(&self.cluster.id, |notes| notes.etcd_setup = setup);
            sleep(config.etcd.interval.saturating_mul(if is_whole { SETUP_EVERY } else { 2 }))
                .await;
        }
    }

    /// Takes backups by the rule with this index.
    pub(crate) async fn back_up(
        self: Arc<Self>,
        rule: usize,
        stop: CancellationToken,
    ) -> Result<(), Error> {
        let Context { config, store, board, starts, recording_starts, .. } = &*self.context;
        let rule = &config.backups[rule];
        let starts = if rule.continuous.is_some() { recording_starts } else { starts };
        board.note(&self.cluster.id, |notes| {
            notes.takes_whole_backups = rule.whole;
            notes.must_record = rule.continuous.is_some();
        });
        let connecting = async {
            self.until_runbook(false).await;
            self.connect(starts).await.map(|(connection, _turn)| connection.client.clone())
        };
        let Some(client) = stop.run_until_cancelled(connecting.boxed()).await else {
            return Ok(());
        };
        let (store, client) = (store.as_ref().ok_or("backups need a store")?, client?);
        let recorder = rule.continuous.map(|time| {
            let mut recorder =
                ChangeRecorder::new(store.clone(), self.cluster.id.clone(), client.clone());
            if let Some(period) = rule.continuous_period {
                recorder = recorder.with_period(period);
            }
            let filter =
                self.context.cause_log.filter(&self.cluster, "the continuous backup is suspended");
            let recorder = recorder.with_log_filter(filter);
            recorder.keeping(time).with_metrics(&self.context.metrics)
        });
        let drills = rule.drill.map(|schedule| {
            Drills::new(store.clone(), self.cluster.id.clone(), schedule)
                .with_permits(Arc::clone(&self.context.drills))
                .with_metrics(&self.context.metrics, client.topology().name())
        });
        let backups = self.scheduler(store, client, rule);
        board.note(&self.cluster.id, |notes| {
            notes.schedule = Some(rule.schedule);
            notes.backup = Some(backups.subscribe());
            notes.backup_problem = Some(backups.problem());
            notes.abandoned_backup = Some(backups.abandoned());
            notes.recording = recorder.as_ref().map(|it| (it.subscribe(), SystemClock.now()));
            notes.drills = drills.as_ref().map(Drills::subscribe);
        });
        let (newest, stop) = (backups.subscribe(), stop.child_token());
        let abandon = CancellationToken::new();
        let mut run =
            Supervisor::new(backups, recorder, drills).with_abort(abandon.clone()).run(&stop);
        tokio::select! {
            biased;
            () = self.until_runbook(true) => stop.cancel(),
            never = self.record_backups(newest) => match never {},
            () = &mut run => return Ok(()),
        }
        abandon.cancel();
        run.await;
        Err("no backups are taken during a restore, a move or a recovery; they resume when it has \
            ended; if its command is no longer running, run that command again to finish the \
            work, or with --undo to revert it"
            .into())
    }

    /// Waits until a runbook has paused the cluster, or until none has.
    async fn until_runbook(&self, runs: bool) {
        let is_gone = self.is_in_runbook.clone().wait_for(|now| *now == runs).await.is_err();
        if is_gone {
            // The task is about to be cancelled.
            std::future::pending::<()>().await;
        }
    }

    fn scheduler(&self, store: &BackupStore, client: Client, rule: &BackupRule) -> Backups {
        let (recorder, cluster) = (self.context.recorder.clone(), Arc::clone(&self.cluster));
        let probes = if rule.continuous.is_some() { 1 } else { CHECK_EVERY };
        let limit = Arc::clone(&self.context.limit);
        let backups = Backups::new(store.clone(), self.cluster.id.clone(), client)
            .with_change_checks(self.context.config.etcd.interval.saturating_mul(probes))
            .with_check_throttle(move || {
                let limit = Arc::clone(&limit);
                async move { limit.turn(Job::Comparison).await }
            })
            .with_schedule(rule.schedule)
            .with_retention(rule.retention.clone())
            .with_permits(Arc::clone(&self.context.backups))
            .with_log_filter(self.context.cause_log.filter(&self.cluster, "backups have failed"))
            .with_deletion_listener(move |backup| recorder.deletion(&cluster, backup))
            .with_metrics(&self.context.metrics);
        #[cfg(feature = "runbooks")]
        if rule.whole {
            let parts = (self.context.client.clone(), self.cluster.id.clone(), store.clone());
            let (board, id) = (Arc::clone(&self.context.board), self.cluster.id.clone());
            let period =
                rule.whole_after_changes.unwrap_or(std::time::Duration::from_secs(10 * 60));
            let backups =
                backups.with_attachment_version(period, move || board.objects_version(&id));
            return backups.with_attachment(move || {
                let (client, cluster, store) = parts.clone();
                async move { Ok(crate::runbooks::cluster_objects(&client, &cluster, &store).await?) }
            });
        }
        backups
    }

    /// Records each backup that is taken from now on.
    async fn record_backups(&self, mut newest: Receiver<Option<Backup>>) -> Infallible {
        let mut last = SystemClock.now();
        while newest.changed().await.is_ok() {
            let backup = newest.borrow_and_update().clone();
            if let Some(backup) = backup.filter(|backup| backup.time > last) {
                last = backup.time;
                self.context.recorder.backup(&self.cluster, &backup);
            }
        }
        // The scheduler has ended, but the recorder may still be storing the last writes.
        std::future::pending().await
    }
}

/// Returns the turn that the next probe needs. A healthy etcd needs few requests, or none.
fn job_of_probe(probe: Job, state: Option<ClusterState>, depth: Depth) -> Option<Job> {
    if state != Some(ClusterState::Healthy) {
        return Some(probe);
    }
    if probe == Job::Probe && depth != Depth::Status {
        return Some(Job::Comparison);
    }
    None
}
