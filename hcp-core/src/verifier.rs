//! [`ServerVerifier`]: trusts a server whose own certificate is given as the CA.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{WantsClientCert, WebPkiServerVerifier, verify_server_name};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, ConfigBuilder, DigitallySignedStruct, Error, RootCertStore,
    SignatureScheme,
};

/// Verifies servers as rustls does, and also accepts one that presents a trusted certificate
/// itself, as `etcdctl` and `kubectl` do.
///
/// `openssl req -x509` marks a self-signed certificate as a CA, and rustls refuses such a server.
/// Here, it must equal a trusted certificate byte for byte. Its names, dates, extended key usage
/// and critical extensions are still checked, and so is the signature of the handshake.
#[derive(Debug)]
pub struct ServerVerifier {
    trusted: Vec<CertificateDer<'static>>,
    chains: Arc<WebPkiServerVerifier>,
    provider: Arc<CryptoProvider>,
}

impl ServerVerifier {
    /// Trusts these certificates, and those that they have signed.
    ///
    /// # Errors
    /// [`Error`] if the list is empty, or a certificate cannot be parsed.
    pub fn new(
        trusted: Vec<CertificateDer<'static>>,
        provider: Arc<CryptoProvider>,
    ) -> Result<Self, Error> {
        let mut roots = RootCertStore::empty();
        trusted.iter().try_for_each(|certificate| roots.add(certificate.clone()))?;
        let chains =
            WebPkiServerVerifier::builder_with_provider(roots.into(), Arc::clone(&provider));
        let chains = chains.build().map_err(|error| Error::General(error.to_string()))?;
        Ok(Self { trusted, chains, provider })
    }

    /// Begins the configuration of a client that uses this verifier.
    ///
    /// # Errors
    /// If the provider supports no safe version of TLS.
    pub fn into_builder(self) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, Error> {
        Ok(ClientConfig::builder_with_provider(Arc::clone(&self.provider))
            .with_safe_default_protocol_versions()?
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(self)))
    }

    /// Returns `true` if a trusted certificate is for this server, but rustls alone would refuse it.
    #[must_use]
    pub fn is_needed_for(&self, server: &ServerName<'_>, now: UnixTime) -> bool {
        self.trusted.iter().any(|certificate| {
            verify_name(certificate, server).is_ok()
                && self.chains.verify_server_cert(certificate, &[], server, &[], now).is_err()
        })
    }
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        server: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        match self.chains.verify_server_cert(own, issuers, server, ocsp, now) {
            Err(_) if self.trusted.iter().any(|trusted| trusted == own) => {
                verify_dates_and_usage(own, now)?;
                verify_name(own, server)?;
                Ok(ServerCertVerified::assertion())
            }
            verdict => verdict,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chains.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chains.supported_verify_schemes()
    }
}

/// The parser also refuses critical extensions that it does not know.
fn verify_name(certificate: &CertificateDer<'_>, server: &ServerName<'_>) -> Result<(), Error> {
    verify_server_name(&ParsedCertificate::try_from(certificate)?, server)
}

fn verify_dates_and_usage(der: &[u8], now: UnixTime) -> Result<(), CertificateError> {
    let (_, parsed) =
        x509_parser::parse_x509_certificate(der).map_err(|_| CertificateError::BadEncoding)?;
    let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
    if now < parsed.validity().not_before.timestamp() {
        return Err(CertificateError::NotValidYet);
    }
    if now > parsed.validity().not_after.timestamp() {
        return Err(CertificateError::Expired);
    }
    match parsed.extended_key_usage().map_err(|_| CertificateError::BadEncoding)? {
        Some(usage) if !usage.value.server_auth && !usage.value.any => {
            Err(CertificateError::InvalidPurpose)
        }
        _ => Ok(()),
    }
}
