//! The tasks that repair and back up the etcd of one cluster.

use std::path::PathBuf;
use std::sync::Arc;

use hcp_etcd::backup::{BackupStore, Backups, Schedule};
use hcp_etcd::kube::{Access, HostedEtcd};
use hcp_etcd::{EtcdMetrics, Monitor};
use kube::Client;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::Cluster;
use super::board::Board;
use super::task::{Error, Work};

/// The parts that both tasks need.
#[derive(Clone)]
pub(super) struct EtcdTask {
    pub(super) client: Client,
    pub(super) cluster: Cluster,
    pub(super) access: Access,
    pub(super) board: Arc<Board>,
    pub(super) metrics: EtcdMetrics,
}

impl EtcdTask {
    pub(super) fn repairs(self, directory: PathBuf, permits: Arc<Semaphore>) -> Work {
        Arc::new(move |stop| {
            Box::pin(self.clone().repair(directory.clone(), Arc::clone(&permits), stop))
        })
    }

    pub(super) fn backups(self, store: BackupStore, schedule: Schedule) -> Work {
        Arc::new(move |stop| Box::pin(self.clone().back_up(store.clone(), schedule, stop)))
    }

    async fn repair(
        self,
        directory: PathBuf,
        permits: Arc<Semaphore>,
        stop: CancellationToken,
    ) -> Result<(), Error> {
        let Self { client, cluster, access, board, metrics } = self;
        let etcd = HostedEtcd::of_namespace(&client, &cluster.namespace).await?.with_access(access);
        let executor = etcd.executor(directory)?.with_permits(permits);
        let monitor = Monitor::recovering(executor).with_metrics(&metrics);
        board.watch_etcd(&cluster.id, monitor.subscribe());
        tokio::select! {
            () = monitor.run(stop) => {}
            () = board.follow_repairer(&cluster.id, &etcd) => {}
        }
        Ok(())
    }

    async fn back_up(
        self,
        store: BackupStore,
        schedule: Schedule,
        stop: CancellationToken,
    ) -> Result<(), Error> {
        let Self { client, cluster, access, board, metrics } = self;
        if stop.run_until_cancelled(board.until_runbook(&cluster.object, false)).await.is_none() {
            return Ok(());
        }
        let etcd = HostedEtcd::of_namespace(&client, &cluster.namespace).await?.with_access(access);
        let backups = Backups::new(store, cluster.id.clone(), etcd.client()?)
            .with_schedule(schedule)
            .with_metrics(&metrics);
        board.watch_backups(&cluster.id, &backups);
        let stop = stop.child_token();
        let mut run = Box::pin(backups.run(stop.clone()));
        tokio::select! {
            biased;
            () = board.until_runbook(&cluster.object, true) => stop.cancel(),
            () = &mut run => return Ok(()),
        }
        run.await;
        Err("none are taken during a runbook; finish it, or undo it".into())
    }
}
