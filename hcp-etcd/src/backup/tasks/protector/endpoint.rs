//! [`MetricsEndpoint`]: the metrics and the probes of a protector or a recorder, over HTTP.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::future::{pending, ready};
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt as _};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper::{Response, StatusCode};
use hyper_util::rt::TokioIo;
use prometheus_client::encoding::text::encode;
use prometheus_client::registry::Registry;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch::Receiver;
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::Protection;

/// The number of connections that are served at the same time, and the time that each one gets.
const CONNECTIONS: usize = 32;
const PATIENCE: Duration = Duration::from_secs(10);
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// Serves `/metrics`, `/readyz` and `/livez` without TLS, as a [`Protector`](super::Protector) does.
#[derive(Debug)]
pub struct MetricsEndpoint {
    /// `None` if the host serves the metrics.
    pub(super) registry: Option<Registry>,
    pub(super) state: Receiver<Protection>,
}

impl MetricsEndpoint {
    /// Creates an endpoint for the metrics of `registry`. `state` decides the answer of `/readyz`.
    #[must_use]
    pub const fn new(registry: Registry, state: Receiver<Protection>) -> Self {
        Self { registry: Some(registry), state }
    }

    /// Answers requests until the future is dropped. Without a listener, it only waits.
    pub async fn serve(&self, listener: Option<TcpListener>) -> Infallible {
        let Some(listener) = listener else { return pending().await };
        let mut connections = FuturesUnordered::new();
        loop {
            tokio::select! {
                Some(()) = connections.next() => {}
                accepted = listener.accept(), if connections.len() < CONNECTIONS => match accepted {
                    Ok((stream, _)) => connections.push(self.answer(stream)),
                    Err(error) => {
                        warn!(%error, "a connection for metrics was not accepted");
                        sleep(Duration::from_secs(1)).await;
                    }
                },
            }
        }
    }

    async fn answer(&self, stream: TcpStream) {
        let service =
            service_fn(|request| ready(Ok::<_, Infallible>(self.respond(request.uri().path()))));
        let connection =
            Builder::new().keep_alive(false).serve_connection(TokioIo::new(stream), service);
        // Only the client suffers from a broken connection.
        let _ = timeout(PATIENCE, connection).await;
    }

    fn respond(&self, path: &str) -> Response<String> {
        let state = self.state.borrow().clone();
        // The texts of problems have addresses and paths, and stay in the log.
        let reasons: BTreeSet<_> =
            state.problems.iter().map(|problem| problem.reason.id() + "\n").collect();
        let reasons: String = reasons.into_iter().collect();
        let (status, body) = match path {
            "/metrics" => self.exposition(),
            "/livez" => (StatusCode::OK, "ok\n".to_owned()),
            "/readyz" if state.is_ready => (StatusCode::OK, "ready\n".to_owned() + &reasons),
            "/readyz" => (StatusCode::SERVICE_UNAVAILABLE, "not recording\n".to_owned() + &reasons),
            _ => (StatusCode::NOT_FOUND, "the paths are /metrics, /readyz and /livez\n".to_owned()),
        };
        let mut response = Response::new(body);
        *response.status_mut() = status;
        let kind = if path == "/metrics" { OPEN_METRICS } else { "text/plain" };
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
        response
    }

    fn exposition(&self) -> (StatusCode, String) {
        let Some(registry) = &self.registry else {
            return (
                StatusCode::NOT_FOUND,
                "this program serves its metrics elsewhere\n".to_owned(),
            );
        };
        let mut text = String::new();
        // Writing to a `String` cannot fail.
        let _ = encode(&mut text, registry);
        (StatusCode::OK, text)
    }
}
