//! The address for people and probes.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use http::{Request, Response};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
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
    let connection = |stream| {
        let routes = Arc::clone(&routes);
        async move {
            let routes = &*routes;
            let answer =
                |request: Request<Incoming>| async move { routes.answer(request.uri()).await };
            converse(stream, answer).await;
        }
    };
    accept(listener, stop, connection).await;
}

/// Answers the requests of one connection.
pub(super) async fn converse<F: Future<Output = Response<String>>>(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    answer: impl Fn(Request<Incoming>) -> F,
) {
    let service = service_fn(|request| answer(request).map(Ok::<_, Infallible>));
    let _ = http1::Builder::new().serve_connection(TokioIo::new(stream), service).await;
}

/// Runs `connection` for each client, until `stop` is cancelled.
pub(super) async fn accept<F: Future<Output = ()> + Send + 'static>(
    listener: TcpListener,
    stop: CancellationToken,
    connection: impl Fn(TcpStream) -> F,
) {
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
        let serving = connection(stream);
        oldest.push_back(connections.spawn(async { drop(timeout(LIFE, serving).await) }));
        if oldest.len() > CONNECTIONS {
            oldest.pop_front().iter().for_each(AbortHandle::abort);
        }
    }
}
