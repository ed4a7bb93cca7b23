//! [`Row`]: the summary of one hosted cluster, and its problems.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::jiff::Timestamp;
use hcp_core::upgrade::rollout::RolloutState;
use hcp_etcd::backup::{Backup, Schedule};
use hcp_etcd::kube::Repairer;
use hcp_etcd::{ClusterState, Report};

use super::attention::{ClusterView, backup_age, is_in_runbook, of_backups, of_etcd};
use super::id;
use super::problem::Problem;

/// One hosted cluster.
pub(super) struct Row {
    pub(super) cluster: String,
    pub(super) version: String,
    pub(super) rollout: String,
    pub(super) pools: String,
    pub(super) etcd: String,
    pub(super) backup: String,
    /// `true` if some resources are kept in other etcd clusters, which are neither watched nor saved.
    has_shards: bool,
    is_in_runbook: bool,
    pub(super) problems: Vec<Problem>,
}

impl Row {
    pub(super) fn new(cluster: &HostedCluster, pools: &[Arc<NodePool>], now: Timestamp) -> Self {
        let view = ClusterView::new(cluster, pools, now);
        let finished = view.pools.iter().filter(|(_, state)| state.is_finished()).count();
        Self {
            cluster: id(cluster),
            version: view.version.unwrap_or("not installed").to_owned(),
            rollout: rollout_label(&view),
            pools: format!("{finished} of {} up to date", pools.len()),
            etcd: "not watched".to_owned(),
            backup: "not watched".to_owned(),
            has_shards: cluster.spec.has_etcd_shards(),
            is_in_runbook: is_in_runbook(cluster),
            problems: view.problems(),
        }
    }

    pub(super) fn set_etcd(&mut self, report: &Report, repairer: Option<Repairer>) {
        let diagnosis = &report.diagnosis;
        let state = diagnosis.cluster.name();
        self.etcd = match diagnosis.cluster {
            ClusterState::Unknown => state.to_owned(),
            _ => format!("{state}, {} may fail", diagnosis.quorum.fault_tolerance().max(0)),
        };
        if self.has_shards {
            self.etcd.push_str("; shards are not watched");
        }
        if !diagnosis.known_bugs.is_empty() {
            self.etcd.push_str("; its version has known bugs");
        }
        let rival = repairer.filter(|repairer| *repairer == Repairer::HyperShift);
        self.etcd.extend(rival.map(|_| "; HyperShift repairs first"));
        self.problems.extend(of_etcd(report, rival, self.is_in_runbook));
    }

    pub(super) fn set_backup(
        &mut self,
        newest: Option<&Backup>,
        schedule: &Schedule,
        now: Timestamp,
    ) {
        self.backup = backup_age(newest, now);
        if newest.is_some_and(|newest| !newest.unsaved_keys.is_empty()) {
            self.backup.push_str(", but its encryption key is not saved");
        }
        self.problems.extend(of_backups(newest, schedule, self.has_shards, now));
    }

    /// Adds the failure of a task, unless it is shown already. The controller of node pools also writes its errors into a condition.
    pub(super) fn add_failure(&mut self, failure: Problem) {
        if !self.problems.iter().any(|problem| problem.includes(&failure)) {
            self.problems.push(failure);
        }
    }
}

/// Returns the state of the rollout without its reason.
fn rollout_label(view: &ClusterView<'_>) -> String {
    match &view.rollout {
        _ if view.waits_for_nodes => "waits for nodes".to_owned(),
        RolloutState::Refused(_) => "refused".to_owned(),
        RolloutState::Failed(_) => "failed".to_owned(),
        RolloutState::Unhealthy(_) => "unhealthy".to_owned(),
        RolloutState::Stuck(_) => "stuck".to_owned(),
        state => state.to_string(),
    }
}
