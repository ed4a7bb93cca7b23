//! [`ProbeServer`]: the small HTTP server behind `/livez`, `/readyz` and `/metrics`.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use rustls::ServerConfig;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;

/// The longest life of a connection.
const LIFE: Duration = Duration::from_secs(60);
/// The highest number of connections at the same time.
const CONNECTIONS: usize = 64;

/// An HTTP server for probes and metrics, which slow or idle clients cannot block.
///
/// Each connection has its own task, and lasts at most a minute. The 65th one ends the oldest.
pub struct ProbeServer {
    listener: TcpListener,
    tls: Option<Arc<dyn Fn() -> Arc<ServerConfig> + Send + Sync>>,
}

impl ProbeServer {
    /// Creates a server without TLS.
    #[must_use]
    pub const fn new(listener: TcpListener) -> Self {
        Self { listener, tls: None }
    }

    /// Serves HTTPS. `config` is called for each connection, so it can follow a rotation.
    #[must_use]
    pub fn with_tls(
        mut self,
        config: impl Fn() -> Arc<ServerConfig> + Send + Sync + 'static,
    ) -> Self {
        self.tls = Some(Arc::new(config));
        self
    }

    /// Calls `answer` with the head of each request, until the future is dropped.
    pub async fn serve<F: Future<Output = Response<String>> + Send + 'static>(
        self,
        answer: impl Fn(Request<()>) -> F + Send + Sync + 'static,
    ) -> Infallible {
        let answer = Arc::new(answer);
        let (mut connections, mut oldest) = (JoinSet::new(), VecDeque::new());
        loop {
            let accepted = tokio::select! {
                Some(_) = connections.join_next() => continue,
                accepted = self.listener.accept() => accepted,
            };
            let Ok((stream, _)) = accepted else {
                // The process may lack file descriptors.
                sleep(Duration::from_millis(100)).await;
                continue;
            };
            let (tls, answer) = (self.tls.clone(), Arc::clone(&answer));
            let serving = async move {
                let Some(config) = tls else { return converse(stream, answer).await };
                match TlsAcceptor::from(config()).accept(stream).await {
                    Ok(stream) => converse(stream, answer).await,
                    Err(error) => tracing::debug!(%error, "a TLS handshake for metrics has failed"),
                }
            };
            oldest.push_back(connections.spawn(timeout(LIFE, serving)));
            if oldest.len() > CONNECTIONS {
                oldest.pop_front().iter().for_each(AbortHandle::abort);
            }
        }
    }
}

/// Answers the requests of one connection.
async fn converse<F: Future<Output = Response<String>>>(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    answer: Arc<impl Fn(Request<()>) -> F>,
) {
    let respond =
        move |request: Request<Incoming>| answer(request.map(drop)).map(Ok::<_, Infallible>);
    // Only the client suffers from a broken connection.
    let _ = http1::Builder::new().serve_connection(TokioIo::new(stream), service_fn(respond)).await;
}

impl fmt::Debug for ProbeServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProbeServer").field("listener", &self.listener).finish_non_exhaustive()
    }
}
