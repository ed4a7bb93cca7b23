//! The address for people and probes.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use http::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::routes::Routes;

/// The longest life of a connection.
const LIFE: Duration = Duration::from_secs(60);
/// The highest number of connections at the same time. One more ends the oldest, so that idle clients cannot keep probes out.
const CONNECTIONS: usize = 64;

/// Answers requests until `stop` is cancelled.
pub(crate) async fn serve(listener: TcpListener, routes: Arc<Routes>, stop: CancellationToken) {
    let (mut connections, mut oldest) = (JoinSet::new(), VecDeque::new());
    loop {
        let stream = tokio::select! {
            () = stop.cancelled() => return,
            _ = connections.join_next(), if !connections.is_empty() => continue,
            accepted = listener.accept() => accepted,
        };
        let Ok((stream, _)) = stream else {
            // For want of file descriptors.
            sleep(Duration::from_millis(100)).await;
            continue;
        };
        let routes = Arc::clone(&routes);
        let answer = service_fn(move |request: Request<Incoming>| {
            let routes = Arc::clone(&routes);
            async move { Ok::<_, Infallible>(routes.answer(request.uri()).await) }
        });
        let serving = http1::Builder::new().serve_connection(TokioIo::new(stream), answer);
        oldest.push_back(connections.spawn(async { drop(timeout(LIFE, serving).await) }));
        if oldest.len() > CONNECTIONS {
            oldest.pop_front().iter().for_each(AbortHandle::abort);
        }
    }
}
