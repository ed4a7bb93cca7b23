//! Reads the certificates that a server presents. The handshake ends there, so nothing is sent.

use std::sync::{Arc, OnceLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, SignatureScheme};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::TlsConnector;

use crate::readers::Error;

/// The certificate of the server, and then those of its issuers.
pub(super) type Presented = (CertificateDer<'static>, Vec<CertificateDer<'static>>);

/// Keeps the certificates, and trusts none.
#[derive(Debug)]
struct Collector {
    presented: OnceLock<Presented>,
    schemes: Vec<SignatureScheme>,
}

pub(super) fn provider() -> Result<Arc<CryptoProvider>, Error> {
    let installed = CryptoProvider::get_default().cloned();
    Ok(installed.ok_or("rustls has no crypto provider; install one when your program starts")?)
}

/// Works with a server that asks for a client certificate, and with a certificate that has ended.
pub(super) async fn presented(
    provider: Arc<CryptoProvider>,
    stream: impl AsyncRead + AsyncWrite + Unpin,
    name: ServerName<'static>,
) -> Result<Presented, Error> {
    let schemes = provider.signature_verification_algorithms.supported_schemes();
    let collector = Arc::new(Collector { presented: OnceLock::new(), schemes });
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(collector.clone())
        .with_no_client_auth();
    let ended = Box::pin(TlsConnector::from(Arc::new(config)).connect(name, stream)).await.err();
    let no_certificate = || ended.map_or_else(|| "no certificate was sent".into(), Error::from);
    collector.presented.get().cloned().ok_or_else(no_certificate)
}

fn enough<T>() -> Result<T, rustls::Error> {
    Err(rustls::Error::General("only the certificate was wanted".to_owned()))
}

impl ServerCertVerifier for Collector {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        issuers: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let keep = |certificate: &CertificateDer<'_>| certificate.clone().into_owned();
        self.presented.get_or_init(|| (keep(own), issuers.iter().map(keep).collect()));
        enough()
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        enough()
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        enough()
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.schemes.clone()
    }
}
