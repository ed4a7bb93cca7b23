//! The errors of pausing.

use std::time::Duration;

use crate::NameError;
use crate::kube_error::{is_forbidden, is_retryable};
use crate::pause::{NotProven, PauseGap, PauseRefusal, PausedKind, ShapeError};

/// An object that cannot be read, paused or unpaused.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PauseError {
    /// The object does not exist.
    #[error("{object} does not exist; check the namespace, the name and the kubeconfig")]
    NotFound {
        /// The object.
        object: String,
    },
    /// Another object has the name.
    #[error(
        "{object} has UID {found}, not {expected}: somebody has deleted and recreated the object; check the new object, and try again"
    )]
    Replaced {
        /// The object.
        object: String,
        /// The expected UID.
        expected: String,
        /// The present UID.
        found: String,
    },
    /// The object cannot be paused or unpaused.
    #[error(transparent)]
    Refused(#[from] PauseRefusal),
    /// A field has the wrong type.
    #[error(transparent)]
    Shape(#[from] ShapeError),
    /// The name of the hosted cluster is not valid.
    #[error(transparent)]
    Name(#[from] NameError),
    /// The API server refuses the request, or is unreachable.
    #[error("cannot {action}")]
    Api {
        /// The failed action.
        action: String,
        /// The cause.
        #[source]
        cause: Box<::kube::Error>,
    },
    /// Somebody else changed the object during every attempt.
    #[error(
        "somebody else changed {object} during each of {attempts} attempts to update it; look in \
         its metadata.managedFields for the controller or user that keeps writing, then try again"
    )]
    Contended {
        /// The object.
        object: String,
        /// The number of attempts.
        attempts: u32,
    },
    /// Some objects were changed before the error. Call the function again to resume.
    #[error("stopped partway, after changing {}; run the same operation again to change the \
        remaining objects", written.join(", "))]
    Interrupted {
        /// The changed objects. The last one ends with "(perhaps)" if the answer to its change was lost.
        written: Vec<String>,
        /// The cause.
        #[source]
        cause: Box<Self>,
    },
}

/// The reasons why [`wait_paused`](super::wait_paused) returns no proof, or [`wait_unpaused`](super::wait_unpaused) fails.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum WaitError {
    /// The pause was not complete in time.
    #[error("the hosted cluster is not completely paused after {waited:?}")]
    TimedOut {
        /// The waiting time.
        waited: Duration,
        /// The missing parts.
        #[source]
        missing: NotProven,
    },
    /// A part of the hosted cluster has stayed paused.
    #[error("after {waited:?}, {problem}")]
    StillPaused {
        /// The waiting time.
        waited: Duration,
        /// The part, and the remedy.
        problem: String,
    },
    /// The API server did not answer in time.
    #[error("the API server did not return the hosted cluster within {waited:?}")]
    NoAnswer {
        /// The waiting time.
        waited: Duration,
    },
    /// The hosted cluster was replaced, deleted or unpaused.
    #[error("{}", why_hopeless(missing))]
    Hopeless {
        /// The missing parts.
        #[source]
        missing: NotProven,
    },
    /// An object cannot be read.
    #[error(transparent)]
    Read(#[from] PauseError),
}

/// Says what has happened to the hosted cluster during the wait.
fn why_hopeless(missing: &NotProven) -> &'static str {
    let of_cluster = PausedKind::HostedCluster.name();
    let gaps = missing.gaps.iter().filter(|gap| gap.object.starts_with(of_cluster));
    if gaps.clone().any(|gap| matches!(gap.rule, PauseGap::Deleting)) {
        "the hosted cluster is being deleted, so another attempt to pause it will not help"
    } else if gaps.clone().any(|gap| matches!(gap.rule, PauseGap::Replaced { .. })) {
        "somebody has deleted and recreated the hosted cluster; check the new one before you \
         pause it"
    } else if gaps.clone().any(|gap| matches!(gap.rule, PauseGap::Meaningless { .. })) {
        "somebody has overwritten spec.pausedUntil during the wait, so the hosted cluster is no \
         longer paused"
    } else {
        "the pause of the hosted cluster was removed during the wait, or ends too soon; check \
         spec.pausedUntil before you pause it again"
    }
}

impl WaitError {
    /// Returns `true` if the same call can succeed later.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::TimedOut { .. } | Self::StillPaused { .. } | Self::NoAnswer { .. } => true,
            Self::Hopeless { .. } => false,
            Self::Read(error) => error.is_retryable(),
        }
    }

    /// Returns `true` if a permission is missing.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        matches!(self, Self::Read(error) if error.is_forbidden())
    }
}

impl PauseError {
    pub(super) fn api(action: impl Into<String>, cause: ::kube::Error) -> Self {
        Self::Api { action: action.into(), cause: Box::new(crate::kube_error::redacted(cause)) }
    }

    /// Adds the objects that were changed before the error.
    pub(super) fn after(self, written: Vec<String>) -> Self {
        if written.is_empty() {
            return self;
        }
        Self::Interrupted { written, cause: Box::new(self) }
    }

    /// Returns `true` if the same call can succeed later, for example after a lost connection.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Api { cause, .. } => is_retryable(cause),
            Self::Contended { .. } => true,
            Self::Interrupted { cause, .. } => cause.is_retryable(),
            _ => false,
        }
    }

    /// Returns `true` if a permission is missing.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        match self {
            Self::Api { cause, .. } => is_forbidden(cause),
            Self::Interrupted { cause, .. } => cause.is_forbidden(),
            _ => false,
        }
    }
}
