//! Classifies the errors of requests to an API server.

use ::kube::Error;

/// Returns `true` if the same request can succeed later. After a conflict (409), read the
/// object again first.
#[must_use]
pub fn is_retryable(error: &Error) -> bool {
    match error {
        Error::Api(status) => matches!(status.code, 408 | 409 | 429 | 500..),
        Error::Service(cause) => !cause.is::<crate::ListError>(),
        Error::HyperError(_) | Error::ReadEvents(_) => true,
        _ => false,
    }
}

/// Returns `true` if a permission is missing.
#[must_use]
pub fn is_forbidden(error: &Error) -> bool {
    matches!(error, Error::Api(status) if status.code == 403)
}
