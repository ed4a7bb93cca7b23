//! [`Problem`]: one thing that needs attention.

use std::fmt;

use hcp_core::conditions::Condition;

use super::reason::Reason;
use super::status::ProblemStatus;
use crate::NextAction;
use crate::dump::redact;

/// A problem of a cluster, or of the process.
#[derive(Debug)]
pub(super) struct Problem {
    pub(super) scope: Scope,
    pub(super) reason: Reason,
    kind: ProblemKind,
    text: String,
}

/// The part of a cluster, or of the process, that has a problem.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    /// The cluster or the process as a whole.
    Whole,
    Rollout,
    NodePool(String),
    Etcd,
    Backup,
    ControlPlaneOperator,
    /// The task that takes the backups of a cluster.
    BackupScheduler,
    /// The task that rolls out the node pools of a cluster.
    PoolController,
    /// The API server of the management cluster.
    Api,
    HyperShiftOperator,
    /// The watch of all hosted clusters.
    ClusterWatch,
    /// The watch of all node pools.
    PoolWatch,
    /// An object that a watch has sent. The name includes the namespace.
    Object {
        kind: String,
        name: String,
    },
    /// A task of the process, by its name.
    Task(String),
}

/// The source of a problem.
#[derive(Debug, PartialEq, Eq)]
enum ProblemKind {
    /// The text quotes the condition of this type.
    Condition(String),
    /// A rule has found it in the objects or in a report.
    Finding,
    /// The work of this process has failed.
    Failure,
}

impl Problem {
    pub(super) fn condition(scope: Scope, condition: &Condition, text: impl Into<String>) -> Self {
        Self { kind: ProblemKind::Condition(condition.kind.clone()), ..Self::finding(scope, text) }
    }

    pub(super) fn finding(scope: Scope, text: impl Into<String>) -> Self {
        Self { reason: scope.usual_reason(), scope, kind: ProblemKind::Finding, text: text.into() }
    }

    pub(super) fn failure(scope: Scope, text: impl Into<String>) -> Self {
        Self { kind: ProblemKind::Failure, ..Self::finding(scope, text) }
    }

    /// Sets another reason than the usual one of the scope.
    pub(super) const fn because(mut self, reason: Reason) -> Self {
        self.reason = reason;
        self
    }

    pub(super) fn is_failure(&self) -> bool {
        self.kind == ProblemKind::Failure
    }

    /// Returns the public form, which has no secrets, and no command yet.
    pub(super) fn status(&self, next_action: Option<NextAction>) -> ProblemStatus {
        let message = redact::text(self.to_string().trim_end()).into_owned();
        let node_pool = match &self.scope {
            Scope::NodePool(pool) => Some(pool.clone()),
            _ => None,
        };
        ProblemStatus {
            reason: self.reason,
            severity: self.reason.severity(),
            message,
            command: None,
            next_action,
            node_pool,
            pause_owner: None,
        }
    }

    /// Returns `true` if the problem shows this condition of the hosted cluster.
    pub(super) fn shows(&self, condition: &Condition) -> bool {
        matches!(self.scope, Scope::Whole | Scope::Rollout) && self.quotes(&condition.kind)
    }

    /// Returns `true` if the problem shows a condition of this type, of any object.
    pub(super) fn quotes(&self, condition: &str) -> bool {
        matches!(&self.kind, ProblemKind::Condition(kind) if kind == condition)
    }

    /// Returns `true` if the other problem would only print the same words again.
    pub(super) fn includes(&self, other: &Self) -> bool {
        self.scope == other.scope && self.text.contains(&other.text)
    }
}

impl Scope {
    const fn usual_reason(&self) -> Reason {
        match self {
            Self::Whole => Reason::Condition,
            Self::Rollout => Reason::Rollout,
            Self::NodePool(_) => Reason::NodePool,
            Self::Etcd => Reason::EtcdBlocked,
            Self::Backup | Self::BackupScheduler => Reason::BackupFailed,
            Self::ControlPlaneOperator | Self::HyperShiftOperator => Reason::OperatorDown,
            Self::Api => Reason::ApiDown,
            Self::ClusterWatch | Self::PoolWatch => Reason::WatchStale,
            Self::Object { .. } => Reason::InvalidObject,
            Self::PoolController | Self::Task(_) => Reason::TaskFailed,
        }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.scope {
            Scope::Whole => f.write_str(&self.text),
            scope => write!(f, "{scope}: {}", self.text),
        }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Whole => Ok(()),
            Self::Rollout => f.write_str("rollout"),
            Self::NodePool(name) => write!(f, "node pool {name}"),
            Self::Etcd => f.write_str("etcd"),
            Self::Backup => f.write_str("backup"),
            Self::ControlPlaneOperator => f.write_str("control-plane operator"),
            Self::BackupScheduler => f.write_str("backups"),
            Self::PoolController | Self::PoolWatch => f.write_str("node pools"),
            Self::Api => f.write_str("Kubernetes API"),
            Self::HyperShiftOperator => f.write_str("HyperShift operator"),
            Self::ClusterWatch => f.write_str("hosted clusters"),
            Self::Object { kind, name } => write!(f, "{kind} {name}"),
            Self::Task(name) => f.write_str(name),
        }
    }
}
