//! [`Problem`]: one thing that needs attention.

use std::fmt;

use hcp_core::conditions::Condition;

/// A problem of a cluster, or of the process.
#[derive(Debug)]
pub(super) struct Problem {
    pub(super) scope: Scope,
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
        Self { scope, kind: ProblemKind::Condition(condition.kind.clone()), text: text.into() }
    }

    pub(super) fn finding(scope: Scope, text: impl Into<String>) -> Self {
        Self { scope, kind: ProblemKind::Finding, text: text.into() }
    }

    pub(super) fn failure(scope: Scope, text: impl Into<String>) -> Self {
        Self { scope, kind: ProblemKind::Failure, text: text.into() }
    }

    /// Returns `true` if the problem shows this condition of the hosted cluster.
    pub(super) fn shows(&self, condition: &Condition) -> bool {
        matches!(self.scope, Scope::Whole | Scope::Rollout)
            && matches!(&self.kind, ProblemKind::Condition(kind) if *kind == condition.kind)
    }

    /// Returns `true` if the other problem would only print the same words again.
    pub(super) fn includes(&self, other: &Self) -> bool {
        self.scope == other.scope && self.text.contains(&other.text)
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
            Self::ClusterWatch => f.write_str("hosted clusters"),
            Self::Object { kind, name } => write!(f, "{kind} {name}"),
            Self::Task(name) => f.write_str(name),
        }
    }
}
