//! Checks on a schedule that the clusters of the store could be recovered here.

use std::sync::Arc;

use hcp_etcd::backup::BackupStore;
use hcp_etcd::{Clock as _, SystemClock};
use kube::Client;
use tokio::time::sleep;

use super::board::Board;
use super::supervisor::{Work, droppable};
use crate::dump::redact;
use crate::runbooks::{ClusterReadiness, ReadinessState, Standby};
use crate::runtime::config::StandbyConfig;
use crate::runtime::status::problem::Scope;
use crate::runtime::status::{RecoveryStatus, StandbyStatus};

pub(crate) fn task(
    client: &Client,
    store: &BackupStore,
    config: &StandbyConfig,
    board: &Arc<Board>,
) -> (Scope, Work) {
    let standby = Standby::new(client, store).except(config.except.clone()).parallel(1).read_only();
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
                    return Err("the store has no hosted cluster; check store.url".into());
                }
                let mut clusters: Vec<_> = readiness.clusters.iter().filter_map(status).collect();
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

fn status(found: &ClusterReadiness) -> Option<RecoveryStatus> {
    let reasons = found.obstacles.iter().chain(&found.warnings);
    let findings = reasons.map(|reason| redact::text(&format!("{reason:#}")).into_owned());
    let begun =
        (found.state == ReadinessState::Begun).then(|| "its recovery is unfinished".to_owned());
    (found.state != ReadinessState::Present).then(|| RecoveryStatus {
        cluster: found.cluster.clone(),
        is_ready: found.is_ready(),
        data_lost_seconds: found.data_lost_seconds,
        findings: begun.into_iter().chain(findings).collect(),
    })
}
