//! [`Drills`]: tries the newest backup of one cluster on a schedule.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use object_store::path::Path;
use serde::{Deserialize, Serialize};
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

#[cfg(feature = "metrics")]
use super::metrics::TimeMetric;
use crate::backup::formats::manifest::directory;
use crate::backup::{Backup, BackupError, BackupStore, Chosen, DataChoice, Folded, Schedule};
use crate::clock::{Clock as _, SystemClock};

/// The longest pause after a failure, and while the store has no backup.
const RETRY_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// Runs a [`drill`](BackupStore::drill) with the newest backup of one cluster, and one with the
/// data that a restore would choose. The store keeps the result, so a new process drills at once only if a
/// drill is due, or the last one has failed.
///
/// It needs `etcd`, and the private key if the snapshots are encrypted.
#[derive(Debug)]
pub struct Drills {
    store: BackupStore,
    cluster: String,
    schedule: Schedule,
    permits: Arc<Semaphore>,
    state: watch::Sender<DrillState>,
    #[cfg(feature = "metrics")]
    metric: Option<TimeMetric>,
}

/// The results of [`Drills`].
#[non_exhaustive]
#[derive(Debug, Clone, Default)]
pub struct DrillState {
    /// The time of the last drill that has succeeded.
    pub proved: Option<Timestamp>,
    /// The error of the last drill, if it has failed.
    pub problem: Option<Arc<BackupError>>,
}

/// The record in the store.
#[derive(Serialize, Deserialize)]
struct LastDrill {
    proved: Option<Timestamp>,
    has_failed: bool,
}

impl Drills {
    /// Creates the drills. `cluster` is the name in the store.
    #[must_use]
    pub fn new(store: BackupStore, cluster: impl Into<String>, schedule: Schedule) -> Self {
        Self {
            store,
            cluster: cluster.into(),
            schedule,
            permits: Arc::new(Semaphore::new(1)),
            state: watch::Sender::default(),
            #[cfg(feature = "metrics")]
            metric: None,
        }
    }

    /// Holds a permit during each drill. Share the permits between clusters, because each drill runs an etcd.
    #[must_use]
    pub fn with_permits(mut self, permits: Arc<Semaphore>) -> Self {
        self.permits = permits;
        self
    }

    /// Keeps the time of the last good drill in a metric. `hosted_cluster` is its label.
    #[cfg(feature = "metrics")]
    #[must_use]
    pub fn with_metrics(mut self, metrics: &crate::EtcdMetrics, hosted_cluster: &str) -> Self {
        self.metric = Some(metrics.backup.drill(hosted_cluster));
        self
    }

    /// Returns a channel with the results.
    #[must_use]
    pub fn subscribe(&self) -> watch::Receiver<DrillState> {
        self.state.subscribe()
    }

    /// Runs drills until `stop` is cancelled. After a failure, it tries again within an hour.
    pub async fn run(self, stop: CancellationToken) {
        let working = async {
            let mut has_passed = Box::pin(self.recall()).await || self.turn().await;
            loop {
                let longest = if has_passed { Duration::MAX } else { RETRY_INTERVAL };
                let now = SystemClock.now();
                let pause = self.schedule.next(now).duration_since(now).unsigned_abs();
                tokio::time::sleep(pause.min(longest)).await;
                has_passed = self.turn().await;
            }
        };
        stop.run_until_cancelled(working).await;
    }

    /// Shows the result of an earlier process. Returns `true` if no drill is due.
    async fn recall(&self) -> bool {
        let stored = self.store.last_record(&self.path()).await.unwrap_or_else(|error| {
            warn!(cluster = self.cluster, %error, "the result of the last drill (test restore) is \
                unknown; no action is needed, because the next drill records a new result");
            None
        });
        let now = SystemClock.now();
        let Some(LastDrill { proved: Some(proved), has_failed }) = stored else { return false };
        if proved > now {
            return false;
        }
        self.show_proof(proved);
        !has_failed && proved >= self.schedule.last(now)
    }

    /// Returns `true` if a backup is proved.
    async fn turn(&self) -> bool {
        let _permit = self.permits.acquire().await;
        let cluster = &self.cluster;
        match Box::pin(self.drill_newest()).await {
            Ok(None) => false,
            Ok(Some(backup)) => {
                info!(name: "drill-passed", cluster, backup = backup.id(), "the backup has passed a drill (test restore)");
                let now = SystemClock.now();
                self.remember(LastDrill { proved: Some(now), has_failed: false }).await;
                self.show_proof(now);
                true
            }
            Err(error) => {
                warn!(cluster, error = &error as &dyn Error, "a drill has failed");
                let proved = self.state.borrow().proved;
                self.remember(LastDrill { proved, has_failed: true }).await;
                self.state.send_modify(|state| state.problem = Some(Arc::new(error)));
                false
            }
        }
    }

    async fn drill_newest(&self) -> Result<Option<Backup>, BackupError> {
        let listing = self.store.listing(&self.cluster).await?;
        let Some(newest) = listing.newest()? else { return Ok(None) };
        let drill = self.store.drill(newest).await?;
        let Chosen { store, backup, .. } =
            self.store.choose(&self.cluster, &DataChoice::default()).await?;
        if backup.id() != newest.id() {
            for warning in backup.folded.as_deref().map(Folded::warnings).unwrap_or_default() {
                warn!(cluster = self.cluster, "{warning}");
            }
            store.drill(&backup).await?;
        }
        Ok(Some(drill.backup))
    }

    fn show_proof(&self, time: Timestamp) {
        #[cfg(feature = "metrics")]
        self.metric.iter().for_each(|metric| metric.set(time));
        let _ = self.state.send_replace(DrillState { proved: Some(time), problem: None });
    }

    /// A drill needs no permission to write.
    async fn remember(&self, result: LastDrill) {
        if let Err(error) = Box::pin(self.store.put_record(&self.path(), &result)).await {
            warn!(cluster = self.cluster, %error, "the result of the drill (test restore) was not stored, so the drill will be repeated after a restart");
        }
    }

    fn path(&self) -> Path {
        directory(&self.cluster).join("last.drill")
    }
}
