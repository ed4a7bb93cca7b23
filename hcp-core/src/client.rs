//! Requests to a management cluster.

mod edit_times;
pub(crate) mod fleet;
pub(crate) mod list;
pub(crate) mod pause;
mod retry;

use std::time::Duration;

use ::kube::Client;
use ::kube::client::Body;
use bytes::Bytes;
use http::{Request, Response};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full, Limited};
use tokio::time::timeout;
use tower::{BoxError, service_fn};

use self::list::PageLimit;

/// The time limit for the requests of this crate. The API server gives up a request at this time itself.
const ANSWER: Duration = Duration::from_secs(60);

/// Returns a client whose requests fail if the answer is not complete in time. A `kube::Client` waits for ever.
///
/// Watches, logs and `/metrics` only have to begin in time. The client also does what [`with_readable_times`] does.
#[must_use]
pub fn with_time_limit(client: &Client, limit: Duration) -> Client {
    let server = client.clone();
    let service = service_fn(move |request| {
        let answer = send(server.clone(), request);
        async move {
            let late = || BoxError::from(format!("the API server did not answer within {limit:?}"));
            timeout(limit, answer).await.unwrap_or_else(|_| Err(late()))
        }
    });
    Client::new(service, client.default_namespace())
}

/// Returns a client that drops the times in `managedFields` which `kube` cannot parse, and logs their objects.
///
/// Whoever may edit an object can give it such a time, for example the last day of the year 9999. Each list and
/// watch with that object then fails, even with `DeserializeGuard`.
#[must_use]
pub fn with_readable_times(client: &Client) -> Client {
    let server = client.clone();
    Client::new(
        service_fn(move |request| send(server.clone(), request)),
        client.default_namespace(),
    )
}

async fn send(
    server: Client,
    request: Request<Body>,
) -> Result<Response<UnsyncBoxBody<Bytes, BoxError>>, BoxError> {
    let is_watch = request.uri().query().is_some_and(|query| query.contains("watch=true"));
    let is_text = request.uri().path().ends_with("/log") || request.uri().path() == "/metrics";
    let limit = request.extensions().get().map_or(usize::MAX, |PageLimit(bytes)| *bytes);
    let (head, body) = server.send(request).await?.into_parts();
    let body = if is_watch {
        edit_times::of_watch(body).boxed_unsync()
    } else if is_text {
        body.map_err(BoxError::from).boxed_unsync()
    } else {
        let answer = Limited::new(body, limit).collect().await?.to_bytes();
        Full::new(edit_times::of_answer(answer)).map_err(BoxError::from).boxed_unsync()
    };
    Ok(Response::from_parts(head, body))
}

#[cfg(test)]
mod tests {
    use std::pin::Pin;
    use std::task::{Context, Poll};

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
    async fn only_streams_may_last() {
        let server =
            service_fn(|_: Request<Body>| async { Ok::<_, BoxError>(Response::new(Endless)) });
        let server = Client::new(server, "default");
        let fleet = timeout(Duration::from_secs(3600), Fleet::read(&server)).await;
        assert!(fleet.expect("an end").unwrap_err().is_retryable());

        let limited = with_time_limit(&server, ANSWER);
        for (url, lasts) in [
            ("/api/v1/pods", false),
            ("/metrics", true),
            ("/api/v1/pods?watch=true", true),
            ("/api/v1/namespaces/clusters/pods/etcd-0/log?follow=true", true),
        ] {
            let request = Request::get(url).body(Body::empty()).unwrap();
            assert_eq!(limited.send(request).await.is_ok(), lasts, "{url}");
        }
    }
}
