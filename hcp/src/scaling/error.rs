//! The reasons for which pools cannot be scaled.

use hcp_core::ClusterName;
use hcp_nodepool::scale::BeforeZeroError;

/// The annotation that records the drain timeout which a pool had before it went to zero.
pub(super) const ANNOTATION: &str = "hcp/drain-timeout-before-zero";

/// Pools cannot be scaled. Those that have their new size keep it, and the next run continues.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ScaleError {
    /// No pool names this cluster.
    #[error("no NodePool belongs to {0}; check the name and the namespace")]
    NoPools(ClusterName),
    /// The recorded size cannot be read.
    #[error(transparent)]
    Size(#[from] BeforeZeroError),
    /// The recorded drain timeout cannot be read.
    #[error(
        "NodePool {pool}: the annotation {}, which saves the original drain timeout, is damaged or \
         has an unknown format; set nodeDrainTimeout by hand, and remove the annotation",
        ANNOTATION
    )]
    DrainTimeout {
        /// `NAMESPACE/NAME`.
        pool: String,
    },
    /// A pool does not fit the API.
    #[error("NodePool {pool} cannot be read; correct it")]
    Unreadable {
        /// `NAMESPACE/NAME`.
        pool: String,
        /// The cause.
        #[source]
        cause: serde_json::Error,
    },
    /// Another pool has taken the name of a planned one.
    #[error(
        "NodePool {pool} was deleted and created again after the scaling was planned, so the \
        new pool was not changed; check that you want to scale the new pool, and then start the \
        scaling again"
    )]
    Replaced {
        /// `NAMESPACE/NAME`.
        pool: String,
    },
    /// A request has failed.
    #[error("cannot {action}")]
    Request {
        /// The verb and its object.
        action: String,
        /// The cause.
        #[source]
        cause: Box<kube::Error>,
    },
}

impl ScaleError {
    pub(super) fn request(action: String) -> impl FnOnce(kube::Error) -> Self {
        move |cause| Self::Request { action, cause: hcp_core::kube_error::redacted(cause).into() }
    }
}
