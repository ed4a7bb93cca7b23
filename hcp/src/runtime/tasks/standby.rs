//! Checks on a schedule that the clusters of the store could be recovered here.

use std::sync::Arc;
use std::time::Duration;

use hcp_etcd::backup::BackupStore;
use hcp_etcd::{Clock as _, SystemClock};
use kube::Client;
use tokio::time::sleep;

use super::board::Board;
use super::supervisor::{Work, droppable};
use crate::config::StandbyConfig;
use crate::runbooks::{ClusterReadiness, ReadinessState, Standby};
use crate::status::problem::Scope;
use crate::status::{RecoveryStatus, StandbyStatus};
use hcp_core::redact;

const MAX_DATA_LOSS: Duration = Duration::from_secs(26 * 60 * 60);

pub(crate) fn task(
    client: &Client,
    store: &BackupStore,
    config: &StandbyConfig,
    board: &Arc<Board>,
) -> (Scope, Work) {
    let standby = Standby::new(client, store).except(config.except.clone()).parallel(1).read_only();
    let rpo = config.max_data_loss.unwrap_or(MAX_DATA_LOSS);
    let (schedule, board) = (config.schedule, Arc::clone(board));
    board.surroundings().standby = Some(StandbyStatus::default());
    let work = droppable(move || {
        let (standby, board) = (standby.clone(), Arc::clone(&board));
        async move {
            loop {
                let readiness = standby.check().await;
                // An old verdict must not outlive a store that cannot be read.
                board.surroundings().standby = Some(StandbyStatus::default());
                let readiness = readiness?;
                if readiness.clusters.is_empty() {
                    return Err("the store has no backup of a hosted cluster, so no recovery \
                        to this management cluster can be checked; check store.url"
                        .into());
                }
                let mut clusters: Vec<_> =
                    readiness.clusters.iter().filter_map(|found| status(found, rpo)).collect();
                clusters.sort_by_key(|cluster| cluster.is_ready);
                let not_checked = readiness.not_checked.iter().map(ToString::to_string).collect();
                board.surroundings().standby =
                    Some(StandbyStatus { time: Some(readiness.time), clusters, not_checked });
                let now = SystemClock.now();
                sleep(schedule.next(now).duration_since(now).unsigned_abs()).await;
            }
        }
    });
    (Scope::Task("standby".to_owned()), work)
}

fn status(found: &ClusterReadiness, rpo: Duration) -> Option<RecoveryStatus> {
    let reasons = found.obstacles.iter().chain(&found.warnings);
    let findings = reasons.map(|reason| redact::text(&format!("{reason:#}")).into_owned());
    let begun =
        (found.state == ReadinessState::Begun).then(|| "its recovery is unfinished".to_owned());
    let old = found.recovery_point.filter(|_| found.data_lost_seconds > Some(rpo.as_secs()));
    let old = old.map(|time| {
        format!(
            "its newest data in the backup store, from {time:.0}, are older than \
             standby.max_data_loss; check its backups, and the replication of the store"
        )
    });
    (found.state != ReadinessState::Present).then(|| RecoveryStatus {
        cluster: found.cluster.clone(),
        is_ready: found.is_ready() && old.is_none(),
        data_lost_seconds: found.data_lost_seconds,
        findings: begun.into_iter().chain(old).chain(findings).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_that_no_longer_syncs_is_not_ready() {
        for (hours, is_ready) in [(25, true), (27, false)] {
            let mut found = ClusterReadiness::default();
            found.state = ReadinessState::Ready;
            found.recovery_point = Some(crate::incidents::tests::now());
            found.data_lost_seconds = Some(hours * 3600);
            let shown = status(&found, MAX_DATA_LOSS).unwrap();
            assert_eq!((shown.is_ready, shown.findings.is_empty()), (is_ready, is_ready));
        }
    }
}
