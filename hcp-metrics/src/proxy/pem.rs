//! PEM files with certificates and keys.

use std::fs;
use std::io;
use std::path::Path;

use hcp_core::internal::pem;
use hcp_core::redact;
use rustls::RootCertStore;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// An error of a certificate or key.
///
/// Messages name the file and end with the remedy. They never contain keys.
#[non_exhaustive]
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// The file cannot be read.
    #[error("cannot read the {what} file {path}; check the path and that this process may read it")]
    Read {
        /// `CA`, `certificate` or `key`.
        what: &'static str,
        /// The file.
        path: String,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The file has the wrong content.
    #[error("the {what} file {path} {problem}; {remedy}")]
    Pem {
        /// `CA`, `certificate` or `key`.
        what: &'static str,
        /// The file.
        path: String,
        /// The problem.
        problem: &'static str,
        /// The remedy.
        remedy: &'static str,
    },
    /// The key does not belong to the certificate.
    #[error(
        "the key in {key} does not belong to the certificate in {certificate}; use the key for which the certificate was issued"
    )]
    KeyMismatch {
        /// The file of the certificate.
        certificate: String,
        /// The file of the key.
        key: String,
    },
    /// The program has not installed a crypto provider.
    #[error(
        "rustls has no crypto provider; install one when your program starts, for example with \
         `CryptoProvider::install_default`, or build the configuration yourself"
    )]
    NoCryptoProvider,
    /// rustls does not support the certificate or the key.
    #[error(
        "rustls cannot use the file {path}; use an RSA, ECDSA or Ed25519 key and certificates of X.509 version 3"
    )]
    Unusable {
        /// The file of the certificate, key or CA.
        path: String,
        /// The error of rustls.
        source: rustls::Error,
    },
}

/// The content of a PEM file, with its description for errors.
pub(super) struct Pem {
    what: &'static str,
    pub(super) path: String,
    pub(super) text: Vec<u8>,
}

pub(super) const CA: &str = "CA";
pub(super) const CERTIFICATE: &str = "certificate";
pub(super) const KEY: &str = "key";

impl Pem {
    pub(super) fn read(what: &'static str, path: &Path) -> Result<Self, TlsError> {
        let shown = path.display().to_string();
        match fs::read(path) {
            Ok(text) => Ok(Self { what, path: shown, text }),
            // People pass the key itself by mistake.
            Err(source) => {
                Err(TlsError::Read { what, path: redact::text(&shown).into_owned(), source })
            }
        }
    }

    pub(super) fn new(what: &'static str, (name, text): (&str, &[u8])) -> Self {
        Self { what, path: name.to_owned(), text: text.to_owned() }
    }

    fn error(&self, problem: &'static str, remedy: &'static str) -> TlsError {
        TlsError::Pem { what: self.what, path: self.path.clone(), problem, remedy }
    }

    pub(super) fn unusable(&self, source: rustls::Error) -> TlsError {
        TlsError::Unusable { path: self.path.clone(), source }
    }

    pub(super) fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, TlsError> {
        pem::certificates(&self.text).map_err(|(problem, remedy)| self.error(problem, remedy))
    }

    pub(super) fn roots(&self) -> Result<RootCertStore, TlsError> {
        let mut roots = RootCertStore::empty();
        for certificate in self.certificates()? {
            roots.add(certificate).map_err(|_| {
                self.error("holds a broken certificate", "give the CA's own certificate")
            })?;
        }
        Ok(roots)
    }

    pub(super) fn key(&self) -> Result<PrivateKeyDer<'static>, TlsError> {
        pem::key(&self.text).map_err(|(problem, remedy)| self.error(problem, remedy))
    }
}
