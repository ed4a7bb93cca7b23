//! [`MetricsListener`]: the address for Prometheus and the kubelet, without the status page.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use hcp_etcd::ProbeServer;
use hcp_metrics::proxy::{BearerToken, ServerTls};
use http::header::WWW_AUTHENTICATE;
use http::{HeaderValue, Request, Response, StatusCode};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

use super::routes::{Routes, TEXT, response};
use crate::causes::causes;
use crate::readers::Error;
use crate::runtime::tasks::supervisor::Work;
use crate::runtime::{ConfigError, MetricsConfig};
use crate::status::problem::Scope;

#[derive(Clone)]
pub(crate) struct MetricsListener {
    address: SocketAddr,
    token: Option<BearerToken>,
    certificate: Option<ServerTls>,
}

impl MetricsListener {
    pub(crate) fn open(config: &MetricsConfig) -> Result<Self, ConfigError> {
        let read_token = |file: &Path| {
            BearerToken::from_file(file).map_err(|error| ConfigError::File {
                key: "metrics.token_file",
                problem: format!("{}: {error}", file.display()),
            })
        };
        let token = config.token_file.as_deref().map(read_token).transpose()?;
        let certificate = match (&config.certificate_file, &config.key_file) {
            (Some(certificate), Some(key)) => {
                Some(ServerTls::from_files(certificate, key).map_err(|error| {
                    ConfigError::File { key: "metrics.certificate_file", problem: causes(&error) }
                })?)
            }
            _ => None,
        };
        Ok(Self { address: config.listen, token, certificate })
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
        let mut server = ProbeServer::new(listener);
        if let Some(certificate) = self.certificate.clone() {
            server = server.with_tls(move || certificate.config());
        }
        let answer = move |request| self.clone().answer(request, Arc::clone(&routes));
        stop.run_until_cancelled(server.serve(answer)).await;
        Ok(())
    }

    fn admits(&self, request: &Request<()>) -> bool {
        self.token.as_ref().is_none_or(|token| token.is_in(request.headers()))
    }

    async fn answer(self, request: Request<()>, routes: Arc<Routes>) -> Response<String> {
        match request.uri().path() {
            // The kubelet sends no token, so the probes need none.
            "/metrics" if !self.admits(&request) => {
                let text = "send the token of metrics.token_file as Authorization: Bearer TOKEN\n";
                let mut refusal = response(StatusCode::UNAUTHORIZED, TEXT, text);
                refusal.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
                refusal
            }
            "/metrics" | "/livez" | "/readyz" => routes.answer(request.uri()).await,
            _ => response(StatusCode::NOT_FOUND, TEXT, "try /metrics, /livez or /readyz\n"),
        }
    }
}
