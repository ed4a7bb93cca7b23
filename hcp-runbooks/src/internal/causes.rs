//! Errors as one line for people.

use std::error::Error;

use hcp_core::redact;
use kube::client::UpgradeConnectionError;

/// Returns the message of an error and of its causes, without repetitions and secrets.
pub fn causes(error: &(dyn Error + 'static)) -> String {
    causes_with(error, |status| status.message.clone())
}

/// Does the same as [`causes`], with other words for the answer of an API server.
pub fn causes_with(
    error: &(dyn Error + 'static),
    words: impl Fn(&kube::core::Status) -> String,
) -> String {
    let mut texts: Vec<String> = Vec::new();
    for error in std::iter::successors(Some(error), |&error| error.source()) {
        // The text of such an error is the whole answer of the server.
        let boxed = error.downcast_ref::<Box<kube::Error>>().map(|error| &**error);
        let answer = match boxed.or_else(|| error.downcast_ref()) {
            Some(kube::Error::Api(status)) => Some(words(status)),
            _ => None,
        };
        let is_last = answer.is_some();
        let text = answer.unwrap_or_else(|| error.to_string());
        if !texts.iter().any(|earlier| earlier.contains(&text)) {
            texts.push(text);
        }
        if is_last {
            break;
        }
    }
    redact::text(&texts.join(": ")).into_owned()
}

/// Returns `true` if an API server has refused a request for a missing permission.
pub fn is_refusal(error: &(dyn Error + 'static)) -> bool {
    std::iter::successors(Some(error), |&error| error.source()).any(|error| {
        let boxed = error.downcast_ref::<Box<kube::Error>>().map(|error| &**error);
        match boxed.or_else(|| error.downcast_ref()) {
            Some(kube::Error::UpgradeConnection(UpgradeConnectionError::ProtocolSwitch(code))) => {
                *code == http::StatusCode::FORBIDDEN
            }
            other => other.is_some_and(hcp_core::kube_error::is_forbidden),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_that_its_error_quotes_is_not_repeated() {
        let error = kube::Error::Service("connection refused".into());
        assert_eq!(causes(&error), "ServiceError: connection refused");
    }
}
