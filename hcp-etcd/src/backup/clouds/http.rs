//! The HTTP client of all stores. It uses the TLS configuration or the crypto provider of the host.

use std::error::Error;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{fmt, io, iter};

use async_trait::async_trait;
use hcp_core::ServerVerifier;
use hyper::header::{HeaderValue, USER_AGENT};
use hyper::{Method, StatusCode, Uri};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse,
    HttpResponseBody, HttpService,
};
use object_store::signer::Url;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::{self, PemObject};
use rustls::{CertificateError, ClientConfig, RootCertStore};
use tokio::sync::watch;
use tracing::warn;

use super::crypto::HostCrypto;
use super::environment::Environment;
use super::followed::Followed;
use super::progress::{Receiving, Sending, silence, silent};
use super::proxy::Route;
use super::retries::Outage;
use crate::backup::BackupError;

/// The time without progress after which a request fails.
const LONGEST_SILENCE: Duration = Duration::from_secs(120);
/// The same for each attempt. The first soon replaces a dead connection; the last suits a slow server.
const SILENCES: [Duration; 3] = [Duration::from_secs(4), Duration::from_secs(16), LONGEST_SILENCE];
/// Every request may be sent again. If something must happen only once, the request is conditional, and its result is checked.
const RETRY: HttpErrorKind = HttpErrorKind::Request;

/// Sends the requests of the store.
#[derive(Clone)]
pub(in crate::backup) struct Http {
    connections: Arc<Followed<Arc<Connections>>>,
    route: Route,
    pub(in crate::backup) crypto: Arc<HostCrypto>,
}

/// The connections that trust one set of authorities.
struct Connections {
    client: Mutex<Client<HttpsConnector<Route>, Sending>>,
    connector: HttpsConnector<Route>,
    provider: Arc<CryptoProvider>,
}

impl Http {
    /// Creates a client. Without `tls`, it trusts the authorities in the file `bundle`, or else those of the system.
    pub(in crate::backup) fn new(
        tls: Option<&ClientConfig>,
        bundle: Option<&str>,
        environment: &Environment,
    ) -> Result<Self, BackupError> {
        let route = Route::of(environment)?;
        let connections = if let Some(tls) = tls {
            Followed::fixed(Arc::new(Connections::new(tls.clone(), route.clone())))
        } else {
            let file = bundle.or_else(|| environment.get("SSL_CERT_FILE"));
            let bundle = bundle.map(str::to_owned);
            let route = route.clone();
            let load = move || match trusting(bundle.as_deref()) {
                Ok(tls) => Ok(Arc::new(Connections::new(tls, route.clone()))),
                Err(problem) => Err(BackupError::Config(format!(
                    "{problem}, or set `tls` in the backup store's configuration"
                ))),
            };
            Followed::load("the CA of the store", file, load)?
        };
        let crypto = Arc::new(HostCrypto(Arc::clone(&connections.last().provider)));
        Ok(Self { connections: Arc::new(connections), route, crypto })
    }

    /// Sends a request, and repeats it with more patience if the connection is silent.
    async fn send(&self, request: &HttpRequest) -> Result<HttpResponse, HttpError> {
        let connections = self.connections.current().await;
        let client = || connections.client.lock().unwrap_or_else(PoisonError::into_inner);
        let server = request.uri();
        // A server may need minutes to join the parts of an upload.
        let joins = request.method() == Method::POST && continues_upload(request);
        for &patience in if joins { &[LONGEST_SILENCE][..] } else { &SILENCES } {
            let sent = watch::Sender::new(0);
            let answering =
                client().request(request.clone().map(|body| Sending::new(body, sent.clone())));
            tokio::select! {
                biased;
                answer = answering => {
                    let answer = answer.map_err(|error| self.explain(server, &error))?;
                    let receiving = |body| Receiving::new(body, patience * 2);
                    return Ok(answer.map(receiving).map(HttpResponseBody::new));
                }
                () = silence(&sent, patience) => {}
            }
            warn!(
                host = server.host(),
                ?patience,
                "a connection to the backup store has transferred no data for the time shown, and \
                 is dropped; the request is retried automatically a few times"
            );
            // A firewall that has forgotten this connection has forgotten the idle ones, too.
            *client() = pool(&connections.connector);
        }
        Err(self.explain(server, &silent(LONGEST_SILENCE)))
    }

    /// Puts the causes into the text. Alone, it would be "client error (Connect)".
    fn explain(&self, server: &Uri, error: &(dyn Error + 'static)) -> HttpError {
        let mut texts: Vec<_> = causes(error).map(ToString::to_string).collect();
        texts.dedup();
        let proxy = self
            .route
            .proxy_for(server)
            .map(|proxy| format!(", through the proxy {} of HTTPS_PROXY", proxy.uri()));
        // Another attempt would get the same certificate.
        let (kind, remedy) = match causes(error).find_map(|cause| cause.downcast_ref()) {
            Some(rustls::Error::InvalidCertificate(
                CertificateError::UnknownIssuer
                | CertificateError::BadSignature
                | CertificateError::Other(_),
            )) => (
                HttpErrorKind::Unknown,
                "; the server's CA is not trusted: name its file in AWS_CA_BUNDLE (S3) or \
                 SSL_CERT_FILE, or add the CA to `tls` in the backup store's configuration",
            ),
            Some(rustls::Error::InvalidCertificate(_)) => (
                HttpErrorKind::Unknown,
                "; check the server's certificate, the endpoint and the clock",
            ),
            _ => (RETRY, ""),
        };
        HttpError::new_boxed(
            kind,
            format!("{}{}{remedy}", texts.join(": "), proxy.unwrap_or_default()).into(),
        )
    }
}

impl Connections {
    fn new(mut tls: ClientConfig, route: Route) -> Self {
        // The connector sets the protocols, and panics if they are already set.
        tls.alpn_protocols.clear();
        let provider = Arc::clone(tls.crypto_provider());
        // Machines and pods get their credentials from an address without TLS.
        let connector = HttpsConnectorBuilder::new()
            .with_tls_config(tls)
            .https_or_http()
            .enable_http1()
            .wrap_connector(route);
        Self { client: Mutex::new(pool(&connector)), connector, provider }
    }
}

fn pool(connector: &HttpsConnector<Route>) -> Client<HttpsConnector<Route>, Sending> {
    Client::builder(TokioExecutor::new()).build(connector.clone())
}

/// Refuses a URL to which no request can be sent. The error does not repeat the URL.
pub(in crate::backup) fn check_endpoint(url: &str) -> Result<(), BackupError> {
    let problem = if url.contains('@') {
        "the backup store's endpoint has a user or a password; write https://HOST, \
         and give the credentials in the variables of the cloud, such as AWS_ACCESS_KEY_ID"
    } else if !url.contains("://") {
        "the backup store's endpoint is malformed, because the scheme is missing; \
         write https://HOST"
    } else if url.parse::<Uri>().is_err() || url.parse::<Url>().is_err() {
        // `object_store` uses both parsers, and panics if one fails.
        "the backup store's endpoint is malformed; write https://HOST, and check its host and port"
    } else {
        return Ok(());
    };
    Err(BackupError::Config(problem.to_owned()))
}

fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    iter::successors(Some(error), |&error| match error.downcast_ref::<io::Error>() {
        // Its `source` skips the error that it wraps.
        Some(error) => error.get_ref().map(|inner| inner as _),
        None => error.source(),
    })
}

fn trusting(bundle: Option<&str>) -> Result<ClientConfig, String> {
    let provider =
        CryptoProvider::get_default().ok_or("no crypto provider is installed; install a default rustls `CryptoProvider` before you open the backup store")?;
    let trusted = match bundle {
        None => {
            let found = rustls_native_certs::load_native_certs();
            usable(found.certs).map_err(|_| {
                let cause = found.errors.first().map(|error| format!(" ({error})"));
                format!(
                    "the operating system's trust store has no usable CA certificate{}; install \
                     CA certificates",
                    cause.unwrap_or_default()
                )
            })?
        }
        Some(path) => CertificateDer::pem_file_iter(path)
            .and_then(Iterator::collect)
            .and_then(usable)
            .map_err(|error| {
                format!(
                    "the CA bundle {path} cannot be used ({error}); name a file of PEM certificates"
                )
            })?,
    };
    let builder = ServerVerifier::new(trusted, Arc::clone(provider))
        .and_then(ServerVerifier::into_builder)
        .map_err(|error| format!("{error}; install another crypto provider"))?;
    Ok(builder.with_no_client_auth())
}

/// Large bundles often have a few old certificates that cannot be parsed.
fn usable(
    mut bundle: Vec<CertificateDer<'static>>,
) -> Result<Vec<CertificateDer<'static>>, pem::Error> {
    bundle.retain(|certificate| RootCertStore::empty().add(certificate.clone()).is_ok());
    if bundle.is_empty() { Err(pem::Error::NoItemsFound) } else { Ok(bundle) }
}

impl HttpConnector for Http {
    fn connect(&self, _: &object_store::ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait]
impl HttpService for Http {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        request.headers_mut().insert(USER_AGENT, HeaderValue::from_static(hcp_core::user_agent!()));
        let mut outage = Outage::default();
        loop {
            let answer = match self.send(&request).await {
                // `object_store` would repeat this request for half a minute.
                Ok(answer) if answer.status() == StatusCode::NOT_IMPLEMENTED => {
                    let body = answer.into_body().bytes().await.unwrap_or_default();
                    let problem = format!(
                        "the server does not implement this request; status code: 501 {}",
                        String::from_utf8_lossy(&body)
                    );
                    return Err(HttpError::new_boxed(HttpErrorKind::Unknown, problem.into()));
                }
                Ok(answer) if matches!(answer.status().as_u16(), 400 | 409) => {
                    let (head, body) = answer.into_parts();
                    let body = body.bytes().await?;
                    if is_transient_refusal(&body) && outage.pause().await {
                        continue;
                    }
                    return Ok(HttpResponse::from_parts(head, body.into()));
                }
                answer => answer,
            };
            let may_pass = match &answer {
                Ok(answer) => matches!(answer.status().as_u16(), 429 | 500 | 502..=504),
                Err(error) => error.kind() == RETRY,
            };
            if !(may_pass && continues_upload(&request) && outage.pause().await) {
                return answer;
            }
        }
    }
}

/// Returns `true` if S3 asks for the same request again, although its status blames the client.
fn is_transient_refusal(body: &[u8]) -> bool {
    let body = String::from_utf8_lossy(body);
    ["RequestTimeout", "ConditionalRequestConflict", "OperationAborted"]
        .iter()
        .any(|code| body.contains(&format!("<Code>{code}<")))
}

/// Returns `true` if the request sends a part of a backup, or ends an upload.
fn continues_upload(request: &HttpRequest) -> bool {
    match *request.method() {
        // A machine asks for its credentials with an empty request. `is_empty` of this body has the opposite result.
        Method::PUT => request.body().content_length() > 0,
        Method::POST => request.uri().query().is_some_and(|query| query.contains("uploadId=")),
        _ => false,
    }
}

impl fmt::Debug for Http {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Http")
    }
}
