//! [`Row`]: the summary of one hosted cluster, and its problems.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use hcp_core::api::{HostedCluster, NodePool};
use hcp_core::jiff::Timestamp;
use hcp_core::platform::PlatformType;
use hcp_core::upgrade::rollout::RolloutPolicy;
use hcp_core::upgrade::{UpgradeProgress, UpgradeRecord};
use hcp_etcd::backup::{Backup, DrillState, Recording, Schedule};
use hcp_etcd::kube::Repairer;
use hcp_etcd::recovery::Action;
use hcp_etcd::{ClusterState, Report};

use super::attention::{
    ClusterView, backup_age, is_in_runbook, of_backups, of_etcd, of_recording, pause_marker,
    recorded_until, unprobed,
};
use super::cluster::Cluster;
use super::command::{self, BackupSettings, Subject};
use super::problem::{Problem, Scope};
use super::reason::{Reason, Severity};
use super::status::{
    BackupStatus, ClusterStatus, EtcdStatus, MemberStatus, PoolStatus, ProblemStatus,
};
use super::words::{age, rollout_word};
use crate::dump::redact;
use crate::{BackupGap, NextAction};

/// The time that a probe or a step may take, before the last report counts as stale.
const PROBE_GRACE: Duration = Duration::from_secs(3 * 60);

/// The status of one hosted cluster, while it is put together.
pub(super) struct Row {
    pub(super) status: ClusterStatus,
    pub(super) problems: Vec<Problem>,
    pub(super) backups: BackupSettings,
    namespace: String,
    pause_owner: Option<String>,
    freshness: Freshness,
    /// `true` if some resources are kept in other etcd clusters, which are neither watched nor saved.
    has_shards: bool,
    is_in_runbook: bool,
    is_deleted: bool,
}

/// Says if the objects of all clusters can be trusted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Freshness {
    Fresh,
    Stale,
    /// They are stale, and all work fails for the same reason.
    ApiDown,
}

/// The way in which an etcd is watched.
#[derive(Clone, Copy)]
pub(super) struct EtcdWatch {
    pub(super) interval: Duration,
    pub(super) repairs: bool,
}

/// Returns `true` for KubeVirt without external infrastructure.
fn hosts_its_volumes(cluster: &HostedCluster) -> bool {
    let platform = &cluster.spec.platform;
    let credentials = platform.kubevirt.as_ref().and_then(|found| found.other.get("credentials"));
    platform.kind == PlatformType::KubeVirt
        && credentials.is_none_or(|found| !found["infraKubeConfigSecret"].is_object())
}

impl Row {
    pub(super) fn new(cluster: &HostedCluster, pools: &[Arc<NodePool>], now: Timestamp) -> Self {
        let view = ClusterView::new(cluster, pools, now);
        let Cluster { id, namespace, control_plane, .. } = Cluster::of(cluster);
        let mut node_pools: Vec<_> =
            view.pools.iter().map(|(pool, state)| PoolStatus::of(pool, state)).collect();
        node_pools.sort_by(|a, b| a.name.cmp(&b.name));
        let rollout = if view.waits_for_nodes {
            "waits for nodes".to_owned()
        } else {
            rollout_word(&view.rollout)
        };
        let upgrade = UpgradeRecord::of(cluster).ok().flatten().map(|record| {
            let pools = view.pools.iter().map(|(pool, _)| *pool);
            let mut progress =
                UpgradeProgress::new(record, cluster, pools, &RolloutPolicy::default(), now);
            for text in progress.parts.iter_mut().flat_map(|part| &mut part.rollout) {
                *text = redact::text(text).into_owned();
            }
            progress
        });
        let volumes = BackupGap::UserVolumes { namespace: control_plane.clone() };
        let status = ClusterStatus {
            cluster: id,
            backup_gaps: Vec::from_iter(hosts_its_volumes(cluster).then_some(volumes)),
            control_plane_namespace: control_plane,
            severity: Severity::Unknown,
            version: view.version.map(str::to_owned),
            rollout,
            upgrade: upgrade.filter(UpgradeProgress::is_under_way),
            problems: Vec::new(),
            etcd: None,
            backups: None,
            node_pools,
            actions: Vec::new(),
        };
        Self {
            status,
            problems: view.problems(),
            backups: BackupSettings::default(),
            namespace,
            pause_owner: pause_marker(cluster).map(|marker| marker.owner.into()),
            freshness: Freshness::Fresh,
            has_shards: cluster.spec.has_etcd_shards(),
            is_in_runbook: is_in_runbook(cluster),
            is_deleted: cluster.metadata.deletion_timestamp.is_some(),
        }
    }

    pub(super) const fn with_freshness(mut self, freshness: Freshness) -> Self {
        self.freshness = freshness;
        self
    }

    pub(super) fn set_etcd(
        &mut self,
        watch: EtcdWatch,
        report: Option<&Report>,
        repairer: Option<Repairer>,
        now: Timestamp,
    ) {
        let mut etcd = EtcdStatus {
            state: ClusterState::Unknown,
            summary: ClusterState::Unknown.to_string(),
            probed_at: report.map(|report| report.observation.at),
            repairs: watch.repairs,
            plan: None,
            members: Vec::new(),
        };
        // The addresses of the members come from the API server.
        let is_blind = |report: &Report| {
            self.freshness == Freshness::ApiDown
                && report.diagnosis.members.iter().any(|member| member.fault_is_ours)
        };
        if let Some(why) = report.and_then(|report| unprobed(&report.observation)) {
            self.doubt_etcd(&why);
        } else if let Some(report) = report.filter(|report| !is_blind(report)) {
            let at = report.observation.at;
            let limit = watch.interval.saturating_mul(2).saturating_add(PROBE_GRACE);
            let rival = repairer.filter(|repairer| *repairer == Repairer::HyperShift);
            if now.duration_since(at).unsigned_abs() > limit {
                self.doubt_etcd(&format!("the last probe was {}", age(at, now)));
            } else {
                etcd.state = report.diagnosis.cluster;
                etcd.summary = self.etcd_summary(report, rival.is_some() && watch.repairs);
                etcd.plan = Some(report.plan.clone());
                etcd.members = MemberStatus::all_of(report);
            }
            self.problems.extend(of_etcd(report, rival, self.is_in_runbook));
        }
        self.status.etcd = Some(etcd);
    }

    /// Says that the state of etcd is unknown. The problems of the last report stay.
    pub(super) fn doubt_etcd(&mut self, why: &str) {
        self.problems.push(Problem::failure(Scope::Etcd, why).because(Reason::EtcdUnknown));
        if let Some(etcd) = &mut self.status.etcd {
            (etcd.state, etcd.plan) = (ClusterState::Unknown, None);
            etcd.summary = etcd.state.to_string();
            etcd.members.clear();
        }
    }

    fn etcd_summary(&self, Report { diagnosis, .. }: &Report, has_rival: bool) -> String {
        let state = diagnosis.cluster.name();
        let mut summary = match diagnosis.cluster {
            ClusterState::Unknown | ClusterState::QuorumLost => state.to_owned(),
            _ => format!("{state}, {} may fail", diagnosis.quorum.fault_tolerance().max(0)),
        };
        summary.extend(self.has_shards.then_some("; shards are not watched"));
        summary.extend(diagnosis.known_bugs.first().map(|_| "; its version has known bugs"));
        summary.extend(has_rival.then_some("; HyperShift repairs first"));
        summary
    }

    pub(super) fn set_backup(
        &mut self,
        newest: Option<&Backup>,
        schedule: Option<&Schedule>,
        now: Timestamp,
    ) {
        self.backups.are_whole |= newest.is_some_and(Backup::has_attachment);
        let mut summary = backup_age(newest, now);
        if newest.is_some_and(|newest| !newest.unsaved_keys.is_empty()) {
            summary.push_str(", but its encryption key is not saved");
        }
        self.status.backups = Some(BackupStatus {
            summary,
            recovery_point: None,
            drilled: None,
            list: newest.into_iter().cloned().collect(),
        });
        self.problems.extend(of_backups(newest, schedule, self.has_shards, now));
    }

    pub(super) fn set_recording(
        &mut self,
        recording: &Recording,
        since: Timestamp,
        now: Timestamp,
    ) {
        if let Some(backups) = &mut self.status.backups {
            backups.recovery_point = recording.proved;
            backups.summary = format!("{}; {}", backups.summary, recorded_until(recording, now));
        }
        self.problems.extend(of_recording(recording, since, now));
    }

    pub(super) fn set_drills(&mut self, drills: &DrillState, now: Timestamp) {
        if let Some(backups) = &mut self.status.backups {
            backups.drilled = drills.proved;
            let proved = |time| format!("a drill proved a backup {}", age(time, now));
            let proved = drills.proved.map_or_else(|| "no drill has passed yet".to_owned(), proved);
            backups.summary = format!("{}; {proved}", backups.summary);
        }
        if let Some(error) = &drills.problem {
            let text = format!("the last drill has failed: {}", crate::causes::causes(&**error));
            self.add_failure(Problem::failure(Scope::Backup, text));
        }
    }

    /// Adds the failure of a task, unless it is shown already. The controller of node pools also writes its errors into a condition.
    pub(super) fn add_failure(&mut self, failure: Problem) {
        if !self.problems.iter().any(|problem| problem.includes(&failure)) {
            self.problems.push(failure);
        }
    }

    /// Returns the status, with the worst problem first.
    pub(super) fn finish(mut self) -> ClusterStatus {
        let mut problems = std::mem::take(&mut self.problems);
        problems.retain(|problem| !self.is_expected(problem));
        problems.sort_by_key(|problem| problem.reason);
        self.status.problems = problems.iter().map(|problem| self.advise(problem)).collect();
        let is_known = self.freshness == Freshness::Fresh
            && self.status.etcd.as_ref().is_none_or(|etcd| etcd.state != ClusterState::Unknown);
        let least = if is_known { Severity::Ok } else { Severity::Unknown };
        self.status.severity =
            problems.iter().map(|problem| problem.reason.severity()).fold(least, Ord::max);
        self.status
    }

    /// Returns `true` if a problem only follows from something that is shown already.
    fn is_expected(&self, problem: &Problem) -> bool {
        let needs_etcd =
            matches!(problem.scope, Scope::Etcd | Scope::Backup | Scope::BackupScheduler);
        (self.freshness == Freshness::ApiDown && problem.is_failure())
            || (self.is_deleted && needs_etcd)
    }

    fn advise(&self, problem: &Problem) -> ProblemStatus {
        let usual = self.next_action(problem.reason);
        let is_of_pool = matches!(problem.scope, Scope::NodePool(_));
        let mut status = problem
            .status(usual.map(|usual| if is_of_pool { NextAction::InspectPool } else { usual }));
        if problem.reason == Reason::Paused {
            status.pause_owner.clone_from(&self.pause_owner);
        }
        let subject = Subject {
            cluster: &self.status.cluster,
            namespace: &self.namespace,
            backups: &self.backups,
        };
        status.command = command::of(&status, Some(&subject));
        status
    }

    /// Returns the next action for a reason. Nothing may disturb a runbook, and only its owner knows
    /// its arguments.
    fn next_action(&self, reason: Reason) -> Option<NextAction> {
        if self.is_in_runbook {
            return None;
        }
        Some(match reason {
            Reason::EtcdDown | Reason::EtcdDegraded => self.etcd_action(),
            Reason::EtcdBlocked | Reason::EtcdUnknown => NextAction::InspectEtcd,
            Reason::BackupMissing | Reason::BackupFailed => NextAction::TakeBackup,
            Reason::BackupIncomplete | Reason::RecordingBehind => NextAction::ListBackups,
            Reason::Paused => NextAction::Unpause,
            Reason::ApiDown | Reason::TaskFailed | Reason::WatchStale => NextAction::RunDoctor,
            Reason::Unavailable
            | Reason::OperatorDown
            | Reason::Rollout
            | Reason::NodePool
            | Reason::Condition
            | Reason::SlowDeletion
            | Reason::InvalidObject => NextAction::CollectDump,
        })
    }

    fn etcd_action(&self) -> NextAction {
        let Some(EtcdStatus { plan: Some(plan), repairs, state, .. }) = &self.status.etcd else {
            return NextAction::InspectEtcd;
        };
        let has_backup = self.status.backups.as_ref().map(|backups| !backups.list.is_empty());
        match (&plan.action, has_backup) {
            // No member is replaced without a quorum, and the last one may be newer than any backup.
            (Action::NeedsRestore | Action::WaitUntil(_), _)
                if *state == ClusterState::QuorumLost =>
            {
                NextAction::Salvage
            }
            (Action::NeedsRestore, Some(true)) => NextAction::Restore,
            (Action::NeedsRestore, Some(false)) => NextAction::Salvage,
            (Action::NeedsRestore, None) => NextAction::ListBackups,
            // Without repairs, nothing happens when the waiting time is over.
            (Action::WaitUntil(_) | Action::Restart(_) | Action::Replace(_), _) if !repairs => {
                NextAction::RepairEtcd
            }
            _ => NextAction::InspectEtcd,
        }
    }
}
