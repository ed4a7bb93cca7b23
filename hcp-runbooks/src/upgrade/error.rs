//! The reasons for which a run stops.

use std::error::Error;
use std::fmt::Display;
use std::time::Duration;

use hcp_core::kube_error;
use hcp_core::upgrade::{FleetError, GraphError};
use hcp_etcd::backup::BackupError;
use hcp_etcd::kube::KubeError;
use hcp_nodepool::diagnosis::Diagnosis;

use super::gitops::GitPatch;
use super::plan::{ClusterPlan, Standing};
use super::planner::PlanError;
use crate::runbooks::Stopped;

/// An upgrade cannot go on. Rollouts that have begun continue, and so does the next run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum UpgradeError {
    /// A rollout has failed.
    #[error(
        "{cluster}: {standing}{}\nNo further upgrade step is started on any cluster. Fix the \
         cause of this failure, and run the upgrade again.",
        lines(diagnosis)
    )]
    Failed {
        /// `NAMESPACE/NAME`.
        cluster: String,
        /// The rollout and its state.
        standing: Box<Standing>,
        /// The machines that hold a node pool up.
        diagnosis: Option<Box<Diagnosis>>,
    },
    /// These clusters allow no step, and all others are finished or wait for them.
    #[error("the upgrade cannot go on:{}\nFix these problems, or leave these clusters out of the \
        upgrade. Then run the upgrade again.", lines(.0))]
    Blocked(Vec<ClusterPlan>),
    /// The next steps belong into Git.
    #[error("the next upgrade steps must be made through Git; commit these changes to your \
        manifests, and run the upgrade again:{}", lines(.0.iter().map(|patch| format!("---\n{patch}"))))]
    NeedsCommit(Vec<GitPatch>),
    /// The target or the waves do not fit the clusters.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// An update graph is malformed.
    #[error(transparent)]
    Graph(#[from] GraphError),
    /// The update service gave no graph.
    #[error(
        "cannot get the update graph from {place}; check the URL and the network, or download \
         the graph as JSON on another host, and give that file in the option `graph`"
    )]
    Service {
        /// The URL, without credentials.
        place: String,
        /// The cause.
        #[source]
        cause: Box<dyn Error + Send + Sync>,
    },
    /// The clusters cannot be read.
    #[error(transparent)]
    Fleet(#[from] FleetError),
    /// The backup before a step has failed.
    #[error("cannot back up {cluster}, so its next upgrade step was not started")]
    Backup {
        /// `NAMESPACE/NAME`.
        cluster: String,
        /// The cause.
        #[source]
        cause: Box<dyn Error + Send + Sync>,
    },
    /// The API server did not take a patch.
    #[error("cannot patch {object}")]
    Write {
        /// The kind, the namespace and the name.
        object: String,
        /// The cause.
        #[source]
        cause: Box<kube::Error>,
    },
    /// The requests of a turn have not ended within this time.
    #[error(
        "the management cluster has not answered all requests within {0:.1?}; if this timeout recurs, \
         check its API server, or pass a longer `time` to `Upgrader::turn`"
    )]
    TooSlow(Duration),
}

impl UpgradeError {
    /// Returns `true` if the same call can succeed later, without anybody's help.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Failed { .. } | Self::NeedsCommit(_) | Self::Plan(_) | Self::Graph(_) => false,
            Self::Blocked(clusters) => clusters.iter().all(ClusterPlan::block_ends_by_itself),
            Self::Service { cause, .. } => {
                let can_pass = |status: http::StatusCode| {
                    status.is_server_error() || matches!(status.as_u16(), 408 | 429)
                };
                cause.downcast_ref::<reqwest::Error>().is_some_and(|request| {
                    !request.is_builder() && request.status().is_none_or(can_pass)
                })
            }
            Self::Fleet(error) => error.is_retryable(),
            Self::Backup { cause, .. } => {
                cause.downcast_ref().is_some_and(BackupError::is_retryable)
                    || cause.downcast_ref().is_some_and(KubeError::is_retryable)
                    || cause.downcast_ref().is_some_and(Stopped::is_retryable)
            }
            // The next plan lacks an object that was deleted.
            Self::Write { cause, .. } => {
                kube_error::is_retryable(cause)
                    || matches!(&**cause, kube::Error::Api(status) if matches!(status.code, 404 | 409))
            }
            Self::TooSlow(_) => true,
        }
    }

    /// Returns `true` if a permission on the management cluster or on the store is missing.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        if let Self::Backup { cause, .. } = self {
            return cause.downcast_ref().is_some_and(BackupError::is_forbidden)
                || cause.downcast_ref().is_some_and(KubeError::is_forbidden)
                || cause.downcast_ref().is_some_and(Stopped::is_forbidden);
        }
        self.request().is_some_and(kube_error::is_forbidden)
    }

    /// Returns `true` if the state of a cluster stops the run, and not a fault of the run itself.
    #[must_use]
    pub const fn needs_attention(&self) -> bool {
        matches!(self, Self::Failed { .. } | Self::Blocked(_) | Self::NeedsCommit(_))
    }

    /// Returns `true` if an object has changed since its check.
    pub(super) fn is_conflict(&self) -> bool {
        matches!(self.request(), Some(kube::Error::Api(status)) if status.code == 409)
    }

    /// Returns the failed request to the API server, if that is the cause.
    fn request(&self) -> Option<&kube::Error> {
        std::iter::successors(self.source(), |&error| error.source()).find_map(|error| {
            let boxed = error.downcast_ref::<Box<kube::Error>>().map(AsRef::as_ref);
            boxed.or_else(|| error.downcast_ref())
        })
    }
}

/// Begins a new line for each item.
fn lines(items: impl IntoIterator<Item = impl Display>) -> String {
    items.into_iter().fold(String::new(), |text, item| text + "\n" + item.to_string().trim_end())
}
