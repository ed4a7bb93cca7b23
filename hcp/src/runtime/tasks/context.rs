//! [`Context`]: the parts that the tasks of all clusters share.

use std::sync::Arc;
use std::time::Duration;

use hcp_etcd::EtcdMetrics;
use hcp_etcd::backup::BackupStore;
use hcp_etcd::kube::{HostedEtcd, Repairer};
use kube::Client;
use tokio::sync::{Mutex, Semaphore};
use tokio::time::Instant;

use super::actions::Recorder;
use super::board::Board;
use super::cause_log::CauseLog;
use crate::config::Config;
use crate::runtime::limit::RequestLimit;

/// The time after which the settings of the HyperShift operator are read again.
pub(crate) const REPAIRER_MAX_AGE: Duration = Duration::from_secs(10 * 60);
/// The number of clusters that connect to etcd at the same time. If all did, probes would time out, and report false failures.
pub(crate) const STARTS: usize = 4;
/// The number of watched clusters that are probed at the same time. Health checks do not count.
pub(crate) const PROBES: usize = 16;
/// The number of clusters whose claims and certificates are read at the same time.
pub(crate) const SURVEYS: usize = 4;
/// The longest time for which the probe of a cluster holds up that of another.
pub(crate) const HEAD_START: Duration = Duration::from_secs(5);
/// The number of clusters that are connected for their backups. The store lets fewer of them work.
pub(crate) const BACKUPS: usize = 16;

pub(crate) struct Context {
    pub(crate) client: Client,
    /// The client for repairs, whose requests never wait.
    pub(crate) urgent_client: Client,
    pub(crate) pool_client: Client,
    pub(crate) limit: Arc<RequestLimit>,
    pub(crate) cause_log: Arc<CauseLog>,
    pub(crate) config: Config,
    pub(crate) store: Option<BackupStore>,
    pub(crate) board: Arc<Board>,
    pub(crate) metrics: EtcdMetrics,
    pub(crate) recorder: Recorder,
    pub(crate) replacements: Arc<Semaphore>,
    pub(crate) starts: Semaphore,
    /// Clusters with repairs do not wait for the start of all others.
    pub(crate) repair_starts: Semaphore,
    /// Nor do recordings, which get a gap if etcd compacts its history meanwhile.
    pub(crate) recording_starts: Semaphore,
    pub(crate) probes: Semaphore,
    pub(crate) surveys: Semaphore,
    pub(crate) backups: Arc<Semaphore>,
    pub(crate) drills: Arc<Semaphore>,
    /// The repairer for each number of members, with the time of the question.
    pub(crate) repairers: Mutex<std::collections::BTreeMap<usize, (Instant, Repairer)>>,
}

impl Context {
    /// Returns who repairs an etcd. One question serves all clusters, because it lists the Deployments of all namespaces.
    pub(crate) async fn repairer(&self, etcd: &HostedEtcd) -> Repairer {
        let (mut known, members) = (self.repairers.lock().await, etcd.topology().members().len());
        if let Some((_, repairer)) =
            known.get(&members).filter(|(at, _)| at.elapsed() < REPAIRER_MAX_AGE)
        {
            return *repairer;
        }
        let repairer = Box::pin(etcd.repairer()).await.unwrap_or(Repairer::Unknown);
        known.insert(members, (Instant::now(), repairer));
        repairer
    }
}
