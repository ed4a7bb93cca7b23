//! [`Tls`]: the certificates for connections to members. PEM files are checked at once, and read again when they
//! change.

use std::fmt;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hcp_core::internal::pem;
use hcp_core::{Reloading, ServerVerifier, redact};
use jiff::Timestamp;
use rustls::ClientConfig;
use rustls::client::Resumption;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// The TLS configuration of connections: a trusted CA and, usually, a client certificate with its key.
///
/// The CA may also be the server's own certificate: see [`ServerVerifier`].
///
/// Cryptography comes from the provider that your program has installed
/// (`rustls::crypto::CryptoProvider::install_default`), or from a configuration that you built ([`Tls::from_config`]).
#[derive(Clone)]
pub struct Tls {
    config: Arc<ClientConfig>,
    files: Option<Arc<Files>>,
    /// The lives of the CA and of the client certificate, unless the host has built the configuration.
    lives: [Option<Life>; 2],
}

/// The begin and the end of a certificate.
pub(super) type Life = (Timestamp, Timestamp);

/// The files of a [`Tls`], and their last good content.
struct Files {
    ca: PathBuf,
    identity: Option<(PathBuf, PathBuf)>,
    latest: Reloading<Tls, TlsError>,
}

/// An error in TLS material. Each message names the place, and ends with the remedy. No message contains key material.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file could not be read.
    #[error("cannot read the {what} file {path}; check the path and that this process may read it")]
    Read {
        /// `CA`, `client certificate` or `client key`.
        what: &'static str,
        /// The file.
        path: String,
        /// The operating system's error.
        source: io::Error,
    },
    /// The text is not the expected PEM.
    #[error("the {what} {place} {problem}; {remedy}")]
    Pem {
        /// `CA`, `client certificate` or `client key`.
        what: &'static str,
        /// The file, or "given as text".
        place: String,
        /// The problem.
        problem: &'static str,
        /// The remedy.
        remedy: &'static str,
    },
    /// The key does not belong to the certificate.
    #[error(
        "the client key {key} does not belong to the client certificate {certificate}; use the private key for which that certificate was issued"
    )]
    KeyMismatch {
        /// The certificate's file, or "given as text".
        certificate: String,
        /// The key's file, or "given as text".
        key: String,
    },
    /// The program has not installed a crypto provider.
    #[error(
        "rustls has no crypto provider; install one when your program starts, with \
         `CryptoProvider::install_default`, or build the configuration yourself"
    )]
    NoCryptoProvider,
    /// rustls cannot use the certificate or the key.
    #[error(
        "TLS with {place} cannot be set up; use an RSA, ECDSA or Ed25519 key and certificates of X.509 version 3"
    )]
    Unusable {
        /// The files, or "given as text".
        place: String,
        /// The error of rustls.
        source: rustls::Error,
    },
}

/// A PEM text, and its name for error messages.
struct Pem {
    what: &'static str,
    place: String,
    text: Vec<u8>,
}

const CA: &str = "CA";
const CERTIFICATE: &str = "client certificate";
const KEY: &str = "client key";

impl Tls {
    /// Trusts the CA in `ca`, and presents the certificate chain in `certificate` with the key in `key`.
    ///
    /// All three are PEM files. They are checked now, and read again when they change. If the new files do not fit
    /// together, for example in the middle of a rotation, the old ones stay in use.
    ///
    /// # Errors
    /// [`TlsError`] with the file and the remedy.
    pub fn from_files(
        ca: impl AsRef<Path>,
        certificate: impl AsRef<Path>,
        key: impl AsRef<Path>,
    ) -> Result<Self, TlsError> {
        let identity = (certificate.as_ref().to_owned(), key.as_ref().to_owned());
        Self::read(ca.as_ref().to_owned(), Some(identity))
    }

    /// Trusts the CA in the PEM file `ca`, and presents no certificate. Use this for members without
    /// `--client-cert-auth`.
    ///
    /// # Errors
    /// [`TlsError`] with the file and the remedy.
    pub fn from_ca_file(ca: impl AsRef<Path>) -> Result<Self, TlsError> {
        Self::read(ca.as_ref().to_owned(), None)
    }

    /// Does the same as [`from_files`](Self::from_files), with PEM text.
    ///
    /// # Errors
    /// [`TlsError`] with the wrong part and the remedy.
    pub fn from_pem(
        ca: impl AsRef<[u8]>,
        certificate: impl AsRef<[u8]>,
        key: impl AsRef<[u8]>,
    ) -> Result<Self, TlsError> {
        let identity = (Pem::text(CERTIFICATE, certificate.as_ref()), Pem::text(KEY, key.as_ref()));
        Self::of(&Pem::text(CA, ca.as_ref()), Some(&identity))
    }

    /// Trusts the CA in a PEM text, and presents no certificate.
    ///
    /// # Errors
    /// [`TlsError`] with the remedy.
    pub fn from_ca_pem(ca: impl AsRef<[u8]>) -> Result<Self, TlsError> {
        Self::of(&Pem::text(CA, ca.as_ref()), None)
    }

    /// Uses a configuration that you have built, for example with your own verifier, provider or hardware key.
    ///
    /// Only the application protocol is changed, to `h2`, because gRPC needs it.
    #[must_use]
    pub fn from_config(config: impl Into<Arc<ClientConfig>>) -> Self {
        let mut config = Arc::unwrap_or_clone(config.into());
        config.alpn_protocols = vec![b"h2".to_vec()];
        Self { config: Arc::new(config), files: None, lives: [None; 2] }
    }

    fn of(ca: &Pem, identity: Option<&(Pem, Pem)>) -> Result<Self, TlsError> {
        let mut tls = Self::from_config(build(ca, identity)?);
        // A rotation leaves the old CAs in a bundle.
        let authority =
            ca.certificates()?.iter().filter_map(|der| life_of(der)).max_by_key(|life| life.1);
        let own = identity.and_then(|(chain, _)| life_of(chain.certificates().ok()?.first()?));
        tls.lives = [authority, own];
        Ok(tls)
    }

    /// Returns `true` only if both PEM texts can be read, and no CA in `ca` has signed the client certificate.
    #[cfg(feature = "kube")]
    pub(crate) fn has_other_signer(ca: &[u8], certificate: &[u8]) -> bool {
        use rustls::CertificateError::{BadSignature, UnknownIssuer};
        use rustls::pki_types::UnixTime;
        use rustls::server::WebPkiClientVerifier;

        let verdict = || {
            let chain = Pem::text(CERTIFICATE, certificate).certificates().ok()?;
            let (own, others) = chain.split_first()?;
            let mut roots = rustls::RootCertStore::empty();
            roots.add_parsable_certificates(Pem::text(CA, ca).certificates().ok()?);
            let verifier = WebPkiClientVerifier::builder_with_provider(
                roots.into(),
                Arc::clone(CryptoProvider::get_default()?),
            );
            let issued = UnixTime::since_unix_epoch(life_of(own)?.0.as_duration().unsigned_abs());
            verifier.build().ok()?.verify_client_cert(own, others, issued).err()
        };
        matches!(verdict(), Some(rustls::Error::InvalidCertificate(BadSignature | UnknownIssuer)))
    }

    pub(super) fn lives(&self) -> impl Iterator<Item = (&'static str, Life)> {
        ["the CA", "the client certificate"]
            .into_iter()
            .zip(self.lives)
            .filter_map(|(what, life)| Some((what, life?)))
    }

    fn read(ca: PathBuf, identity: Option<(PathBuf, PathBuf)>) -> Result<Self, TlsError> {
        let mut paths = vec![ca.clone()];
        paths.extend(identity.iter().flat_map(|(chain, key)| [chain.clone(), key.clone()]));
        let sources = (ca.clone(), identity.clone());
        let load = move || Self::of_paths(&sources.0, sources.1.as_ref());
        let latest = Reloading::load("the certificates for etcd", paths, load)?;
        let tls = latest.current();
        Ok(Self { files: Some(Arc::new(Files { ca, identity, latest })), ..tls })
    }

    fn of_paths(ca: &Path, identity: Option<&(PathBuf, PathBuf)>) -> Result<Self, TlsError> {
        let ca = Pem::file(CA, ca)?;
        let identity = match identity {
            Some((certificate, key)) => {
                Some((Pem::file(CERTIFICATE, certificate)?, Pem::file(KEY, key)?))
            }
            None => None,
        };
        Self::of(&ca, identity.as_ref())
    }

    /// Returns the successor of this value, if the files have another valid content.
    pub(super) fn renewed(&self) -> Option<Self> {
        let latest = self.files.as_ref()?.latest.current();
        if Arc::ptr_eq(&latest.config, &self.config) {
            return None;
        }
        Some(Self { files: self.files.clone(), ..latest })
    }

    pub(super) fn config(&self) -> Arc<ClientConfig> {
        Arc::clone(&self.config)
    }
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Tls");
        if let Some(files) = &self.files {
            shown.field("ca", &files.ca);
            if let Some((certificate, key)) = &files.identity {
                shown.field("certificate", certificate).field("key", key);
            }
        }
        shown.finish_non_exhaustive()
    }
}

impl Pem {
    fn file(what: &'static str, path: &Path) -> Result<Self, TlsError> {
        let text = fs::read(path).map_err(|source| TlsError::Read {
            what,
            // People pass the key itself by mistake.
            path: redact::text(&path.to_string_lossy()).into_owned(),
            source,
        })?;
        Ok(Self { what, place: format!("file {}", path.display()), text })
    }

    fn text(what: &'static str, text: &[u8]) -> Self {
        Self { what, place: "given as text".to_owned(), text: text.to_vec() }
    }

    fn error(&self, problem: &'static str, remedy: &'static str) -> TlsError {
        TlsError::Pem { what: self.what, place: self.place.clone(), problem, remedy }
    }

    fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, TlsError> {
        pem::certificates(&self.text).map_err(|(problem, remedy)| self.error(problem, remedy))
    }

    fn key(&self) -> Result<PrivateKeyDer<'static>, TlsError> {
        pem::key(&self.text).map_err(|(problem, remedy)| self.error(problem, remedy))
    }
}

fn build(ca: &Pem, identity: Option<&(Pem, Pem)>) -> Result<ClientConfig, TlsError> {
    let trusted = ca.certificates()?;
    let unusable = |place: &str| {
        let place = place.to_owned();
        move |source| TlsError::Unusable { place, source }
    };
    let provider = CryptoProvider::get_default().ok_or(TlsError::NoCryptoProvider)?;
    let builder = ServerVerifier::new(trusted, Arc::clone(provider))
        .map_err(|_| ca.error("holds a broken certificate", "give the CA's own certificate"))?
        .into_builder()
        .map_err(unusable(&ca.place))?;
    // The cache of sessions would be one of the largest parts of an idle client.
    let without_cache = |mut config: ClientConfig| {
        config.resumption = Resumption::disabled();
        config
    };
    let Some((certificate, key)) = identity else {
        return Ok(without_cache(builder.with_no_client_auth()));
    };
    builder
        .with_client_auth_cert(certificate.certificates()?, key.key()?)
        .map(without_cache)
        .map_err(|source| match source {
            rustls::Error::InconsistentKeys(_) => TlsError::KeyMismatch {
                certificate: certificate.place.clone(),
                key: key.place.clone(),
            },
            source => unusable(&certificate.place)(source),
        })
}

pub(super) fn life_of(der: &[u8]) -> Option<Life> {
    let (_, certificate) = x509_parser::parse_x509_certificate(der).ok()?;
    let validity = certificate.validity();
    let begins = Timestamp::from_second(validity.not_before.timestamp()).ok()?;
    // The last day of the year 9999 means "no end", and is out of range.
    Some((begins, Timestamp::from_second(validity.not_after.timestamp()).unwrap_or(Timestamp::MAX)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_in_place_of_a_path_is_not_repeated() {
        let key = "-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n-----END PRIVATE KEY-----";
        let Err(error) = Pem::file("client key", Path::new(key)) else { panic!("no such file") };
        assert!(!format!("{error} {error:?}").contains("c2VjcmV0"), "{error}");
    }
}
