//! [`ControllerError`].

use hcp_core::kube_error;

/// The reason why a pass of the controller has ended early. The next pass continues.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ControllerError {
    /// The API server has refused a request, or has not answered.
    #[error("cannot {action}")]
    Api {
        /// The action, such as `cordon node a`.
        action: String,
        /// The cause.
        #[source]
        source: ::kube::Error,
    },
    /// The objects of a pool do not allow a rollout. A person has to change one of them.
    #[error("{0}")]
    Refused(String),
    /// The API servers answer so slowly that a pass does not end.
    #[error(
        "the API servers take too long to answer, so this attempt has timed out; if this \
        lasts, check their load and the connection to them"
    )]
    Slow,
    /// Somebody else rolls out the pool, and the controller has nothing to do.
    #[error(
        "HyperShift itself updates the nodes of this pool, so this controller leaves the pool \
        alone"
    )]
    NotOurs,
}

impl ControllerError {
    /// Returns a function that wraps the error of an API request.
    pub fn api(action: impl Into<String>) -> impl FnOnce(::kube::Error) -> Self {
        |source| Self::Api { action: action.into(), source: kube_error::redacted(source) }
    }

    /// Returns `true` if a later pass can succeed without the help of a person.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Api { source, .. } => kube_error::is_retryable(source),
            Self::Slow => true,
            Self::Refused(_) | Self::NotOurs => false,
        }
    }

    /// Returns `true` if a permission is missing.
    #[must_use]
    pub fn is_forbidden(&self) -> bool {
        matches!(self, Self::Api { source, .. } if kube_error::is_forbidden(source))
    }

    /// Returns `true` if an object has changed since it was read. The next pass sees the change.
    #[must_use]
    pub fn is_conflict(&self) -> bool {
        matches!(self, Self::Api { source: ::kube::Error::Api(status), .. } if status.code == 409)
    }
}

/// Accepts that somebody has deleted the object of a write meanwhile.
pub(super) fn unless_gone<T>(answer: ::kube::Result<T>) -> ::kube::Result<()> {
    match answer {
        Err(::kube::Error::Api(status)) if status.code == 404 => Ok(()),
        answer => answer.map(drop),
    }
}
