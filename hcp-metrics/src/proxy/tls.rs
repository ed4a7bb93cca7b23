//! The TLS settings for targets and scrapers.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hcp_core::{Reloading, ServerVerifier};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::PrivateKeyDer;
use rustls::server::WebPkiClientVerifier;
use rustls::{ClientConfig, ServerConfig};

use super::pem::{CA, CERTIFICATE, KEY, Pem, TlsError};

/// The TLS settings for connections to targets: the CA of the targets and, if they need one, a client certificate.
/// The CA may also be the target's own certificate: see [`ServerVerifier`].
///
/// Each new connection uses the present files, or else the last good ones. Your program must install a crypto provider (`rustls::crypto::CryptoProvider::install_default`), unless you
/// use [`Self::from_config`].
#[derive(Clone)]
pub struct TargetTls(Arc<Shared<ClientConfig>>);

/// The TLS settings for connections from scrapers: the certificate of the proxy and, for mutual TLS, the CA of the scrapers.
///
/// Each new connection uses the present files, or else the last good ones. Your program must install a crypto provider, as for [`TargetTls`].
#[derive(Clone)]
pub struct ServerTls(Arc<Shared<ServerConfig>>);

/// The treatment of scrapers without a client certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ClientAuth {
    /// Scrapers need no certificate. To require one for metrics, but not for `/healthz`, also use
    /// [`ProxyConfig::with_client_certificate_required`](super::ProxyConfig::with_client_certificate_required).
    Optional,
    /// The TLS handshake fails without a certificate, for `/healthz` as well.
    Required,
}

/// The state that all clones share.
struct Shared<C> {
    files: Option<Files>,
    config: Reloading<Arc<C>, TlsError>,
}

#[derive(Clone, Debug)]
struct Files {
    ca: Option<PathBuf>,
    identity: Option<(PathBuf, PathBuf)>,
    auth: Option<ClientAuth>,
}

struct Pems {
    ca: Option<Pem>,
    identity: Option<(Pem, Pem)>,
}

/// The configuration of one side of a connection.
trait Side: Sized + 'static {
    /// The name of the files in the log.
    const SUBJECT: &'static str;

    fn build(pems: &Pems, auth: Option<ClientAuth>) -> Result<Self, TlsError>;
}

impl TargetTls {
    /// Uses the CA in a PEM file, without a client certificate.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be read or used.
    pub fn from_ca_file(ca: impl AsRef<Path>) -> Result<Self, TlsError> {
        let files = Files { ca: Some(ca.as_ref().to_owned()), identity: None, auth: None };
        Shared::read(files).map(Self)
    }

    /// Uses the CA, the client certificate (with its chain) and the key in these PEM files.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be read or used.
    pub fn from_files(
        ca: impl AsRef<Path>,
        certificate: impl AsRef<Path>,
        key: impl AsRef<Path>,
    ) -> Result<Self, TlsError> {
        let identity = Some((certificate.as_ref().to_owned(), key.as_ref().to_owned()));
        let files = Files { ca: Some(ca.as_ref().to_owned()), identity, auth: None };
        Shared::read(files).map(Self)
    }

    /// Uses a CA and, if there is one, a client certificate and its key. Each is a name for errors,
    /// and a text in PEM.
    ///
    /// # Errors
    ///
    /// Returns an error if a text cannot be used.
    pub fn from_pem(
        ca: (&str, &[u8]),
        identity: Option<[(&str, &[u8]); 2]>,
    ) -> Result<Self, TlsError> {
        let identity = identity
            .map(|[certificate, key]| (Pem::new(CERTIFICATE, certificate), Pem::new(KEY, key)));
        let pems = Pems { ca: Some(Pem::new(CA, ca)), identity };
        ClientConfig::build(&pems, None).map(Self::from_config)
    }

    /// Uses your own configuration.
    #[must_use]
    pub fn from_config(config: impl Into<Arc<ClientConfig>>) -> Self {
        Self(Shared::fixed(config.into()))
    }

    /// Checks the files now. Returns `true` if they have changed since the last call.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be read or used.
    pub fn reload(&self) -> Result<bool, TlsError> {
        self.0.config.reload()
    }

    pub(super) fn config(&self) -> Arc<ClientConfig> {
        self.0.config.current()
    }

    pub(super) fn is_same_as(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl ServerTls {
    /// Uses the certificate (with its chain) and the key in these PEM files, without client certificates.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be read or used.
    pub fn from_files(
        certificate: impl AsRef<Path>,
        key: impl AsRef<Path>,
    ) -> Result<Self, TlsError> {
        let identity = Some((certificate.as_ref().to_owned(), key.as_ref().to_owned()));
        Shared::read(Files { ca: None, identity, auth: None }).map(Self)
    }

    /// Uses mutual TLS. The CA in `client_ca` must have issued the client certificates.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be read or used.
    pub fn from_files_with_client_ca(
        certificate: impl AsRef<Path>,
        key: impl AsRef<Path>,
        client_ca: impl AsRef<Path>,
        auth: ClientAuth,
    ) -> Result<Self, TlsError> {
        let identity = Some((certificate.as_ref().to_owned(), key.as_ref().to_owned()));
        let ca = Some(client_ca.as_ref().to_owned());
        Shared::read(Files { ca, identity, auth: Some(auth) }).map(Self)
    }

    /// Uses your own configuration. The proxy supports only HTTP/1.1, so do not offer other protocols by ALPN.
    #[must_use]
    pub fn from_config(config: impl Into<Arc<ServerConfig>>) -> Self {
        Self(Shared::fixed(config.into()))
    }

    /// Checks the files now. Returns `true` if they have changed since the last call.
    ///
    /// # Errors
    ///
    /// Returns an error if a file cannot be read or used.
    pub fn reload(&self) -> Result<bool, TlsError> {
        self.0.config.reload()
    }

    /// Returns the settings for the next connection, with the present certificate.
    #[must_use]
    pub fn config(&self) -> Arc<ServerConfig> {
        self.0.config.current()
    }
}

impl<C: Side> Shared<C> {
    fn fixed(config: Arc<C>) -> Arc<Self> {
        Arc::new(Self { files: None, config: Reloading::fixed(config) })
    }

    fn read(files: Files) -> Result<Arc<Self>, TlsError> {
        let identity = files.identity.iter().flat_map(|(certificate, key)| [certificate, key]);
        let source = files.clone();
        let load = move || C::build(&Pems::read(&source)?, source.auth).map(Arc::new);
        let config = Reloading::load(C::SUBJECT, files.ca.iter().chain(identity), load)?;
        Ok(Arc::new(Self { files: Some(files), config }))
    }
}

impl Pems {
    fn read(files: &Files) -> Result<Self, TlsError> {
        let ca = files.ca.as_deref().map(|path| Pem::read(CA, path)).transpose()?;
        let identity = match &files.identity {
            Some((certificate, key)) => {
                Some((Pem::read(CERTIFICATE, certificate)?, Pem::read(KEY, key)?))
            }
            None => None,
        };
        Ok(Self { ca, identity })
    }
}

impl Side for ClientConfig {
    const SUBJECT: &'static str = "the certificates for the target";

    fn build(pems: &Pems, _: Option<ClientAuth>) -> Result<Self, TlsError> {
        let Some(ca) = &pems.ca else {
            return Err(unusable(None, rustls::Error::NoCertificatesPresented));
        };
        // This names a broken certificate with its remedy.
        ca.roots()?;
        let builder = ServerVerifier::new(ca.certificates()?, provider()?)
            .and_then(ServerVerifier::into_builder)
            .map_err(|source| ca.unusable(source))?;
        let mut config = match &pems.identity {
            None => builder.with_no_client_auth(),
            Some((certificate, key)) => builder
                .with_client_auth_cert(certificate.certificates()?, signing_key(key)?)
                .map_err(|source| mismatch(certificate, key, source))?,
        };
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(config)
    }
}

impl Side for ServerConfig {
    const SUBJECT: &'static str = "the certificate for scrapers";

    fn build(pems: &Pems, auth: Option<ClientAuth>) -> Result<Self, TlsError> {
        let builder = Self::builder_with_provider(provider()?)
            .with_safe_default_protocol_versions()
            .map_err(|source| unusable(pems.ca.as_ref(), source))?;
        let builder = match (&pems.ca, auth) {
            (Some(ca), Some(auth)) => {
                let roots = Arc::new(ca.roots()?);
                let verifier = WebPkiClientVerifier::builder_with_provider(roots, provider()?);
                let verifier = match auth {
                    ClientAuth::Optional => verifier.allow_unauthenticated(),
                    ClientAuth::Required => verifier,
                };
                let verifier = verifier
                    .build()
                    .map_err(|error| ca.unusable(rustls::Error::General(error.to_string())))?;
                builder.with_client_cert_verifier(verifier)
            }
            _ => builder.with_no_client_auth(),
        };
        let Some((certificate, key)) = &pems.identity else {
            let missing = rustls::Error::NoCertificatesPresented;
            return Err(unusable(pems.ca.as_ref(), missing));
        };
        let mut config = builder
            .with_single_cert(certificate.certificates()?, signing_key(key)?)
            .map_err(|source| mismatch(certificate, key, source))?;
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(config)
    }
}

/// Returns the crypto provider that the program has installed.
fn provider() -> Result<Arc<CryptoProvider>, TlsError> {
    CryptoProvider::get_default().cloned().ok_or(TlsError::NoCryptoProvider)
}

/// Returns the key, after checking that rustls supports it.
fn signing_key(pem: &Pem) -> Result<PrivateKeyDer<'static>, TlsError> {
    let key = pem.key()?;
    let loaded = provider()?.key_provider.load_private_key(key.clone_key());
    loaded.map(|_| key).map_err(|source| pem.unusable(source))
}

fn unusable(place: Option<&Pem>, source: rustls::Error) -> TlsError {
    let path = place.map_or_else(String::new, |pem| pem.path.clone());
    TlsError::Unusable { path, source }
}

fn mismatch(certificate: &Pem, key: &Pem, source: rustls::Error) -> TlsError {
    match source {
        rustls::Error::InconsistentKeys(_) => {
            TlsError::KeyMismatch { certificate: certificate.path.clone(), key: key.path.clone() }
        }
        source => certificate.unusable(source),
    }
}

impl fmt::Debug for TargetTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TargetTls").field("files", &self.0.files).finish_non_exhaustive()
    }
}

impl fmt::Debug for ServerTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServerTls").field("files", &self.0.files).finish_non_exhaustive()
    }
}
