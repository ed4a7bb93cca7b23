//! Requests to a management cluster.

pub(crate) mod fleet;
pub(crate) mod pause;
mod retry;

use std::time::Duration;

use ::kube::Client;
use ::kube::client::Body;
use http::{Request, Response};
use tokio::time::timeout;
use tower::{BoxError, service_fn};

/// The time limit for the requests of this crate. The API server gives up a request at this time itself.
const ANSWER: Duration = Duration::from_secs(60);

/// Returns a client whose requests fail if the answer is not complete in time. A `kube::Client` waits for ever.
///
/// Watches and logs only have to begin in time.
#[must_use]
pub fn with_time_limit(client: &Client, limit: Duration) -> Client {
    let server = client.clone();
    let service = service_fn(move |request: Request<Body>| {
        let server = server.clone();
        let is_watch = request.uri().query().is_some_and(|query| query.contains("watch=true"));
        let lasts = is_watch || request.uri().path().ends_with("/log");
        let answer = async move {
            let (head, body) = server.send(request).await?.into_parts();
            let body = if lasts { body } else { body.collect_bytes().await?.into() };
            Ok::<_, BoxError>(Response::from_parts(head, body))
        };
        async move {
            let late = || BoxError::from(format!("the API server did not answer within {limit:?}"));
            timeout(limit, answer).await.unwrap_or_else(|_| Err(late()))
        }
    });
    Client::new(service, client.default_namespace())
}

#[cfg(test)]
mod tests {
    use std::pin::Pin;
    use std::task::{Context, Poll};

    use bytes::Bytes;
    use http_body::Frame;

    use super::*;
    use crate::upgrade::Fleet;

    /// An answer that begins and never ends.
    struct Endless;

    impl http_body::Body for Endless {
        type Data = Bytes;
        type Error = BoxError;

        fn poll_frame(
            self: Pin<&mut Self>,
            _: &mut Context<'_>,
        ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
            Poll::Pending
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_watches_and_logs_may_last() {
        let server =
            service_fn(|_: Request<Body>| async { Ok::<_, BoxError>(Response::new(Endless)) });
        let server = Client::new(server, "default");
        let fleet = timeout(Duration::from_secs(3600), Fleet::read(&server)).await;
        assert!(fleet.expect("an end").unwrap_err().is_retryable());

        let limited = with_time_limit(&server, ANSWER);
        for (url, lasts) in [
            ("/api/v1/pods", false),
            ("/api/v1/pods?watch=true", true),
            ("/api/v1/namespaces/clusters/pods/etcd-0/log?follow=true", true),
        ] {
            let request = Request::get(url).body(Body::empty()).unwrap();
            assert_eq!(limited.send(request).await.is_ok(), lasts, "{url}");
        }
    }
}
