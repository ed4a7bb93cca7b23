//! Classifies and redacts the errors of requests to an API server.

use ::kube::Error;

use crate::redact;

/// Returns `true` if the same request can succeed later. After a conflict (409), read the
/// object again first.
#[must_use]
pub fn is_retryable(error: &Error) -> bool {
    match error {
        Error::Api(status) => matches!(status.code, 408 | 409 | 429 | 500..),
        #[cfg(feature = "kube")]
        Error::Service(cause) if cause.is::<crate::ListError>() => false,
        Error::Service(_) | Error::HyperError(_) | Error::ReadEvents(_) => true,
        _ => false,
    }
}

/// Returns `true` if a permission is missing.
#[must_use]
pub fn is_forbidden(error: &Error) -> bool {
    matches!(error, Error::Api(status) if status.code == 403)
}

/// Removes secrets from the answer of an API server, which can quote a webhook or a rejected value.
#[must_use]
pub fn redacted(mut error: Error) -> Error {
    if let Error::Api(status) = &mut error {
        status.message = redact::text(&status.message).into_owned();
        for cause in status.details.iter_mut().flat_map(|details| &mut details.causes) {
            cause.message = redact::text(&cause.message).into_owned();
        }
    }
    error
}
