//! A client of an API server whose own certificate is given as the CA.
//!
//! `kube::Config` takes no verifier, so the client is put together from the public parts of kube.
//! All other servers get the client that kube makes itself.

use std::sync::Arc;

use hcp_core::ServerVerifier;
use http::Uri;
use hyper_rustls::{FixedServerNameResolver, HttpsConnectorBuilder};
use hyper_timeout::TimeoutConnector;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::proxy::{SocksV5, Tunnel};
use hyper_util::client::proxy::matcher::Matcher;
use hyper_util::rt::{TokioExecutor, TokioIo};
use kube::client::retry::RetryPolicy;
use kube::client::{Body, ConfigExt as _};
use kube::{Client, Config};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{ServerName, UnixTime};
use tokio::net::TcpStream;
use tower::retry::RetryLayer;
use tower::util::BoxCloneSyncService;
use tower::{BoxError, ServiceBuilder, ServiceExt as _};

/// A connection to the server, which may lead through a proxy with TLS.
type Stream = hyper_rustls::MaybeHttpsStream<TokioIo<TcpStream>>;

/// Returns `None` if kube's own client can verify the server, or explains better why it cannot.
pub(crate) fn client(config: &Config) -> Option<kube::Result<Client>> {
    let trusted = config.root_cert.as_ref().filter(|_| !config.accept_invalid_certs)?;
    let trusted = trusted.iter().cloned().map(Into::into).collect();
    let host = config.tls_server_name.as_deref().or_else(|| config.cluster_url.host())?;
    let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).ok()?;
    let provider = match CryptoProvider::get_default() {
        Some(installed) => Arc::clone(installed),
        None => Arc::clone(config.rustls_client_config().ok()?.crypto_provider()),
    };
    let verifier = ServerVerifier::new(trusted, provider).ok()?;
    verifier.is_needed_for(&name, UnixTime::now()).then(|| build(config, name, verifier))
}

fn build(
    config: &Config,
    name: ServerName<'static>,
    verifier: ServerVerifier,
) -> kube::Result<Client> {
    let mut tls = config.rustls_client_config()?;
    tls.dangerous().set_certificate_verifier(Arc::new(verifier));
    let https = HttpsConnectorBuilder::new()
        .with_tls_config(tls)
        .https_or_http()
        .with_server_name_resolver(FixedServerNameResolver::new(name))
        .enable_http1()
        .wrap_connector(route(config)?);
    let mut connector = TimeoutConnector::new(https);
    connector.set_connect_timeout(config.connect_timeout);
    connector.set_read_timeout(config.read_timeout);
    connector.set_write_timeout(config.write_timeout);
    connector.set_reset_reader_on_write(config.reset_reader_on_write);
    let http = hyper_util::client::legacy::Builder::new(TokioExecutor::new());
    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .option_layer(config.default_retry.then(|| RetryLayer::new(RetryPolicy::server_retry())))
        .option_layer(config.auth_layer()?)
        .layer(config.extra_headers_layer()?)
        .map_err(BoxError::from)
        .service(http.build::<_, Body>(connector));
    Ok(Client::new(service, &config.default_namespace))
}

/// Returns a connector that follows the proxy of `config`.
fn route(config: &Config) -> kube::Result<BoxCloneSyncService<Uri, Stream, BoxError>> {
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    let Some(proxy) = config.proxy_url.clone() else {
        return Ok(BoxCloneSyncService::new(
            tcp.map_response(Stream::Http).map_err(BoxError::from),
        ));
    };
    match proxy.scheme_str() {
        Some("socks5") => {
            let socks = SocksV5::new(proxy, tcp).map_response(Stream::Http);
            Ok(BoxCloneSyncService::new(socks.map_err(BoxError::from)))
        }
        Some("http" | "https") => {
            let parsed = Matcher::builder().all(proxy.to_string()).build();
            let login =
                parsed.intercept(&config.cluster_url).and_then(|proxy| proxy.basic_auth().cloned());
            let tunnel = Tunnel::new(proxy, config.rustls_https_connector_with_connector(tcp)?);
            let tunnel = login.into_iter().fold(tunnel, Tunnel::with_auth);
            Ok(BoxCloneSyncService::new(tunnel.map_err(BoxError::from)))
        }
        _ => Err(kube::Error::ProxyProtocolUnsupported { proxy_url: proxy.into() }),
    }
}
