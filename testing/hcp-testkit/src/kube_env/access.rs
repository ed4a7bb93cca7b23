//! Access to the servers: client certificates, kubeconfig files and clients.

use std::future::poll_fn;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use http::{Method, Request, Response, StatusCode, Uri};
use hyper_util::client::legacy::Client as HyperClient;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use kube::client::retry::RetryPolicy;
use kube::client::{Body, ConfigExt};
use kube::{Client, Config};
use rustls::ClientConfig;
use rustls::RootCertStore;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::json;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tower::retry::Policy;
use tower::{BoxError, ServiceBuilder};

use crate::{Certificate, Pki, TestkitError};

/// The group to which RBAC allows everything.
const ADMINS: &str = "system:masters";

/// The administrator's certificate, and a TLS configuration that uses it.
#[derive(Debug, Clone)]
pub(crate) struct Access {
    certificate: Certificate,
    tls: Arc<ClientConfig>,
}

impl Access {
    /// Issues a certificate for the group [`ADMINS`].
    pub(crate) fn new(pki: &Pki) -> Result<Self, TestkitError> {
        let certificate = pki.client_cert_in_group("admin", ADMINS)?;
        let tls = Arc::new(tls_config(pki.ca(), &certificate)?);
        Ok(Self { certificate, tls })
    }

    /// Returns a kubeconfig. It refers to the files of the certificate and the key.
    pub(crate) fn kubeconfig(&self, ca: &Path, server: &Uri) -> String {
        json!({
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{
                "name": "kube-env",
                "cluster": { "server": server.to_string(), "certificate-authority": ca },
            }],
            "users": [{
                "name": "admin",
                "user": {
                    "client-certificate": self.certificate.cert,
                    "client-key": self.certificate.key,
                },
            }],
            "contexts": [{
                "name": "kube-env",
                "context": { "cluster": "kube-env", "user": "admin" },
            }],
            "current-context": "kube-env",
        })
        .to_string()
    }

    /// Returns a client of the server at `uri`.
    pub(crate) fn client(&self, uri: Uri) -> Result<Client, TestkitError> {
        self.build(Config::new(uri))
    }

    /// Returns a client that sends every request as another user.
    pub(crate) fn client_as(
        &self,
        uri: Uri,
        user: &str,
        groups: &[&str],
    ) -> Result<Client, TestkitError> {
        let mut config = Config::new(uri);
        config.auth_info.impersonate = Some(user.to_owned());
        config.auth_info.impersonate_groups =
            Some(groups.iter().map(ToString::to_string).collect());
        self.build(config)
    }

    /// Creates a client like `Client::try_from`, but without setting a crypto provider for the whole process.
    fn build(&self, config: Config) -> Result<Client, TestkitError> {
        let Ok(runtime) = Handle::try_current() else {
            return Err(TestkitError::Unexpected(
                "create the client inside a Tokio runtime".into(),
            ));
        };
        let mut http = HttpConnector::new();
        http.enforce_http(false);
        http.set_nodelay(true);
        let https = hyper_rustls::HttpsConnector::from((http, Arc::clone(&self.tls)));
        let headers = config.extra_headers_layer();
        let service = ServiceBuilder::new()
            .layer(config.base_uri_layer())
            .layer(headers.map_err(TestkitError::kube("set the headers of a client"))?)
            .retry(BusyReads(RetryPolicy::server_retry()))
            .map_err(BoxError::from)
            .map_future(move |response| in_runtime(runtime.clone(), response))
            .service(HyperClient::builder(TokioExecutor::new()).build(https));
        Ok(Client::new(service, config.default_namespace))
    }
}

/// Polls a request in the context of the client's runtime, so that a new connection belongs to that runtime.
///
/// Otherwise the connection would belong to the caller's runtime, and would close at the end of the caller's test, while
/// another test has taken the connection from the pool.
async fn in_runtime<F: Future>(runtime: Handle, request: F) -> F::Output {
    let mut request = pin!(request);
    poll_fn(|context| {
        let _entered = runtime.enter();
        request.as_mut().poll(context)
    })
    .await
}

/// Repeats reads that get 429, as the default client of kube does. The server gives that answer while it fills the cache of a kind.
///
/// Tests see all other answers, such as the 429 of a refused eviction.
#[derive(Clone)]
struct BusyReads(RetryPolicy);

impl<B> Policy<Request<Body>, Response<B>, BoxError> for BusyReads {
    type Future = BoxFuture<'static, ()>;

    fn retry(
        &mut self,
        request: &mut Request<Body>,
        answer: &mut Result<Response<B>, BoxError>,
    ) -> Option<Self::Future> {
        let is_busy = answer.as_ref().is_ok_and(|it| it.status() == StatusCode::TOO_MANY_REQUESTS);
        if !is_busy || request.method() != Method::GET {
            return None;
        }
        // The policy counts the attempts. Its delay would never end in a test that has frozen the clock of Tokio.
        drop(self.0.retry(request, answer)?);
        Some(spawn_blocking(|| std::thread::sleep(Duration::from_secs(1))).map(drop).boxed())
    }

    fn clone_request(&mut self, request: &Request<Body>) -> Option<Request<Body>> {
        Policy::<_, Response<B>, _>::clone_request(&mut self.0, request)
    }
}

fn tls_config(ca: &Path, client: &Certificate) -> Result<ClientConfig, TestkitError> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(ca)? {
        roots.add(certificate).map_err(TestkitError::tls(ca))?;
    }
    let key = PrivateKeyDer::from_pem_file(&client.key).map_err(TestkitError::tls(&client.key))?;
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(TestkitError::tls(ca))?
        .with_root_certificates(roots)
        .with_client_auth_cert(certificates(&client.cert)?, key)
        .map_err(TestkitError::tls(&client.cert))
}

fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, TestkitError> {
    let all = CertificateDer::pem_file_iter(file).map_err(TestkitError::tls(file))?;
    all.collect::<Result<_, _>>().map_err(TestkitError::tls(file))
}
