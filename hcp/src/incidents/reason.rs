//! [`Reason`] and [`Severity`]: the kinds of problems, in one table.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::NextAction;

/// The urgency of a problem, or of the worst problem of a cluster. The worst is the greatest.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// Fresh data show no problem.
    Ok,
    /// Data are missing or stale.
    Unknown,
    /// A person should look soon.
    Warning,
    /// Users are affected now, or will be before the next working day.
    Critical,
}

/// The kind of a problem, as in JSON and in the labels of metrics. [`Reason::ALL`] has their order
/// of urgency.
#[non_exhaustive]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// The API server of the management cluster fails.
    ApiDown,
    /// etcd has lost its quorum or its history, is split, or refuses writes.
    EtcdDown,
    /// An installed cluster is not available.
    Unavailable,
    /// A member of etcd is not healthy.
    EtcdDegraded,
    /// A runbook or a person has paused the cluster with these crates.
    Paused,
    /// An operator has no ready pod, so its conditions are out of date.
    OperatorDown,
    /// The work on etcd cannot begin or go on.
    EtcdBlocked,
    /// The rollout of the cluster is refused, stuck or has failed.
    Rollout,
    /// A node pool lacks nodes, or its rollout needs a person.
    NodePool,
    /// A condition of the cluster has been bad for ten minutes.
    Condition,
    /// The last attempt to take or to list backups has failed.
    BackupFailed,
    /// There is no backup, or one is overdue.
    BackupMissing,
    /// The newest backup is not enough to restore the cluster.
    BackupIncomplete,
    /// The deletion of the cluster has taken more than an hour, or makes no progress.
    SlowDeletion,
    /// An object cannot be read, or names an unknown cluster.
    InvalidObject,
    /// A task of this process fails.
    TaskFailed,
    /// A watch fails, or has missed a change.
    WatchStale,
    /// The members cannot be reached from here, a check of them has failed, or their last probe is old.
    EtcdUnknown,
    /// The changes of the last minutes are not recorded.
    RecordingBehind,
    /// A member of etcd uses 75 % of its quota or of its claim.
    EtcdFilling,
    /// A member of etcd uses 90 % of its quota or of its claim.
    EtcdNearlyFull,
    /// Too many members of etcd are on one node, or in one zone.
    EtcdPlacement,
    /// A certificate should have been renewed by now.
    CertificateEnding,
    /// A certificate has expired, or expires within three days.
    CertificateCritical,
    /// A pod serves an older certificate than its Secret has.
    CertificateOutdated,
    /// A pod of the control plane is killed, loops, is not ready, or cannot be scheduled, pulled or started.
    PodFailing,
    /// A cluster operator is down, degraded, or holds up an upgrade.
    ClusterOperator,
    /// The certificate request of a node is not approved.
    PendingCsr,
    /// A webhook refuses requests, because its Service has no endpoints.
    Webhook,
    /// The published address of the API does not answer.
    AddressDown,
    /// A check has failed, so the cluster may have a problem that is not shown.
    NotChecked,
    /// A cluster of the store could not be recovered at this standby site.
    NotRecoverable,
    /// A member of etcd has a slow disk, or leader elections are frequent.
    EtcdSlow,
    /// A readiness check of the hosted API server fails.
    ApiNotReady,
    /// The hosted API server rejects requests with 429, or fails them with 5xx.
    RequestsFailing,
    /// An aggregated API, such as that of routes, is unavailable.
    ApiService,
    /// The API server cannot reach the nodes, so logs and exec fail.
    TunnelDown,
    /// The controller manager or the scheduler has no leader, so no new pod starts.
    ControllerStalled,
    /// Most keys of etcd were deleted before the newest backup.
    MassDeletion,
}

/// A row of the table: the name, the severity, the usual next action, and the alert.
type Row = (&'static str, Severity, NextAction, Option<&'static str>);

impl Severity {
    #[cfg(feature = "runtime")]
    pub(crate) const WORST_FIRST: [Self; 4] =
        [Self::Critical, Self::Warning, Self::Unknown, Self::Ok];

    /// Returns the name, such as `warning`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Unknown => "unknown",
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}

impl Reason {
    /// All reasons, the most urgent first. Causes come before their usual effects.
    pub const ALL: &[Self] = &[
        Self::ApiDown,
        Self::EtcdDown,
        Self::Unavailable,
        Self::EtcdNearlyFull,
        Self::CertificateCritical,
        Self::EtcdDegraded,
        Self::CertificateEnding,
        Self::Paused,
        Self::PodFailing,
        Self::OperatorDown,
        Self::EtcdBlocked,
        Self::EtcdFilling,
        Self::CertificateOutdated,
        Self::AddressDown,
        Self::EtcdSlow,
        Self::ApiNotReady,
        Self::TunnelDown,
        Self::ControllerStalled,
        Self::Webhook,
        Self::PendingCsr,
        Self::ClusterOperator,
        Self::Rollout,
        Self::NodePool,
        Self::ApiService,
        Self::RequestsFailing,
        Self::Condition,
        Self::MassDeletion,
        Self::BackupFailed,
        Self::BackupMissing,
        Self::BackupIncomplete,
        Self::RecordingBehind,
        Self::EtcdPlacement,
        Self::SlowDeletion,
        Self::InvalidObject,
        Self::TaskFailed,
        Self::NotRecoverable,
        Self::WatchStale,
        Self::EtcdUnknown,
        Self::NotChecked,
    ];

    /// The table. A reason without an alert is only found when one cluster is looked at.
    #[rustfmt::skip]
    const fn row(self) -> Row {
        use NextAction as Do;
        use Severity::{Critical, Unknown, Warning};
        match self {
            Self::ApiDown             => ("api-down",             Critical, Do::RunDoctor,     Some("HcpManagementApiDown")),
            Self::EtcdDown            => ("etcd-down",            Critical, Do::InspectEtcd,   Some("HcpEtcdDown")),
            Self::Unavailable         => ("unavailable",          Critical, Do::CollectDump,   Some("HcpClusterUnavailable")),
            Self::EtcdNearlyFull      => ("etcd-nearly-full",     Critical, Do::MeasureEtcd,   Some("HcpEtcdNearlyFull")),
            Self::CertificateCritical => ("certificate-critical", Critical, Do::ReadRenewalLog,Some("HcpCertificateCritical")),
            Self::EtcdDegraded        => ("etcd-degraded",        Warning,  Do::InspectEtcd,   Some("HcpEtcdDegraded")),
            Self::CertificateEnding   => ("certificate-ending",   Warning,  Do::ReadRenewalLog,Some("HcpCertificateEnding")),
            Self::Paused              => ("paused",               Warning,  Do::Unpause,       Some("HcpClusterPaused")),
            Self::PodFailing          => ("pod-failing",          Warning,  Do::InspectObject, Some("HcpPodFailing")),
            Self::OperatorDown        => ("operator-down",        Warning,  Do::CollectDump,   Some("HcpClusterNeedsAttention")),
            Self::EtcdBlocked         => ("etcd-blocked",         Warning,  Do::InspectEtcd,   Some("HcpEtcdUnguarded")),
            Self::EtcdFilling         => ("etcd-filling",         Warning,  Do::MeasureEtcd,   Some("HcpEtcdFilling")),
            Self::CertificateOutdated => ("certificate-outdated", Warning,  Do::RestartPod,    None),
            Self::AddressDown         => ("address-down",         Warning,  Do::InspectObject, None),
            Self::EtcdSlow            => ("etcd-slow",            Warning,  Do::InspectEtcd,   Some("HcpEtcdSlow")),
            Self::ApiNotReady         => ("api-not-ready",        Warning,  Do::ReadLog,       Some("HcpUsersAffected")),
            Self::TunnelDown          => ("tunnel-down",          Warning,  Do::ReadLog,       Some("HcpUsersAffected")),
            Self::ApiService          => ("api-service",          Warning,  Do::InspectObject, Some("HcpUsersAffected")),
            Self::RequestsFailing     => ("requests-failing",     Warning,  Do::ReadLog,       Some("HcpUsersAffected")),
            Self::ControllerStalled   => ("controller-stalled",   Warning,  Do::ReadLog,       Some("HcpUsersAffected")),
            Self::Webhook             => ("webhook",              Warning,  Do::InspectObject, None),
            Self::PendingCsr          => ("pending-csr",          Warning,  Do::InspectObject, None),
            Self::ClusterOperator     => ("cluster-operator",     Warning,  Do::InspectObject, None),
            Self::Rollout             => ("rollout",              Warning,  Do::CollectDump,   Some("HcpClusterNeedsAttention")),
            Self::NodePool            => ("node-pool",            Warning,  Do::InspectPool,   Some("HcpClusterNeedsAttention")),
            Self::Condition           => ("condition",            Warning,  Do::CollectDump,   Some("HcpClusterNeedsAttention")),
            Self::BackupFailed        => ("backup-failed",        Warning,  Do::TakeBackup,    Some("HcpBackupFailing")),
            Self::BackupMissing       => ("backup-missing",       Warning,  Do::TakeBackup,    Some("HcpBackupFailing")),
            Self::BackupIncomplete    => ("backup-incomplete",    Warning,  Do::ListBackups,   Some("HcpBackupIncomplete")),
            Self::MassDeletion        => ("mass-deletion",        Warning,  Do::ListBackups,   Some("HcpMassDeletion")),
            Self::RecordingBehind     => ("recording-behind",     Warning,  Do::ListBackups,   Some("HcpRecordingBehind")),
            Self::EtcdPlacement       => ("etcd-placement",       Warning,  Do::InspectObject, Some("HcpEtcdPlacement")),
            Self::SlowDeletion        => ("slow-deletion",        Warning,  Do::InspectCluster,Some("HcpClusterNeedsAttention")),
            Self::InvalidObject       => ("invalid-object",       Warning,  Do::CollectDump,   Some("HcpTaskFailing")),
            Self::TaskFailed          => ("task-failed",          Warning,  Do::RunDoctor,     Some("HcpTaskFailing")),
            Self::NotRecoverable      => ("not-recoverable",      Warning,  Do::ListBackups,   Some("HcpClusterNotRecoverable")),
            Self::WatchStale          => ("watch-stale",          Unknown,  Do::RunDoctor,     Some("HcpDataStale")),
            Self::EtcdUnknown         => ("etcd-unknown",         Unknown,  Do::InspectEtcd,   Some("HcpEtcdUnguarded")),
            Self::NotChecked          => ("not-checked",          Unknown,  Do::RunDoctor,     Some("HcpCheckFailing")),
        }
    }

    /// Returns the name, such as `etcd-down`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.row().0
    }

    /// Returns the severity of a problem with this reason.
    #[must_use]
    pub const fn severity(self) -> Severity {
        self.row().1
    }

    /// Returns the usual next action. A problem may have a better one.
    #[must_use]
    pub const fn next_action(self) -> NextAction {
        self.row().2
    }

    /// Returns the name of the alert in `deploy/`, or `None` if no metric has this reason.
    #[must_use]
    pub const fn alert(self) -> Option<&'static str> {
        self.row().3
    }
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}
