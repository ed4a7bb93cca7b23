//! [`MetricsListener`]: the address for Prometheus and the kubelet, without the status page.

use std::net::SocketAddr;
use std::sync::Arc;

use http::{Request, Response, StatusCode};
use hyper::body::Incoming;
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;

use super::admin;
use super::routes::{Routes, TEXT, response};
use crate::runtime::status::problem::Scope;
use crate::runtime::tasks::supervisor::Work;
use crate::runtime::{Error, MetricsConfig};

#[derive(Clone)]
pub(crate) struct MetricsListener {
    address: SocketAddr,
}

impl MetricsListener {
    pub(crate) fn open(config: &MetricsConfig) -> Self {
        Self { address: config.listen }
    }

    pub(crate) fn task(self, routes: Arc<Routes>) -> (Scope, Work) {
        let work: Work =
            Arc::new(move |stop| Box::pin(self.clone().serve(Arc::clone(&routes), stop)));
        (Scope::Task("metrics listener".to_owned()), work)
    }

    async fn serve(self, routes: Arc<Routes>, stop: CancellationToken) -> Result<(), Error> {
        let listener = TcpListener::bind(self.address).await.map_err(|error| {
            format!("cannot listen on {}: {error}; change metrics.listen", self.address)
        })?;
        admin::accept(listener, stop, |stream| self.clone().converse(stream, Arc::clone(&routes)))
            .await;
        Ok(())
    }

    async fn converse(self, stream: TcpStream, routes: Arc<Routes>) {
        let answer = |request| self.answer(request, &routes);
        admin::converse(stream, answer).await;
    }

    async fn answer(&self, request: Request<Incoming>, routes: &Routes) -> Response<String> {
        match request.uri().path() {
            "/metrics" | "/livez" | "/readyz" => routes.answer(request.uri()).await,
            _ => response(StatusCode::NOT_FOUND, TEXT, "try /metrics, /livez or /readyz\n"),
        }
    }
}
