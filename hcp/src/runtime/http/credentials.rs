//! The token and the certificate of the address for metrics. The types of the metrics proxy check
//! the files, so both addresses accept the same files, and give the same errors.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use hcp_core::Reloading;
use hcp_metrics::proxy::{BearerToken, ServerTls};
use http::HeaderMap;
use http::header::AUTHORIZATION;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use subtle::ConstantTimeEq as _;

use crate::causes::causes;
use crate::runtime::{ConfigError, Error};

/// The text of the file, with one token on each line.
pub(super) type TokenFile = Reloading<String, String>;
pub(super) type CertificateFiles = Reloading<Arc<ServerConfig>, String>;

pub(super) fn token(file: &Path) -> Result<TokenFile, ConfigError> {
    let path = file.to_owned();
    let load = move || read_token(&path).map_err(|error| format!("{}: {error}", path.display()));
    Reloading::load("the token for metrics", [file], load)
        .map_err(|problem| ConfigError::File { key: "metrics.token_file", problem })
}

pub(super) fn certificate(certificate: &Path, key: &Path) -> Result<CertificateFiles, ConfigError> {
    let paths = (certificate.to_owned(), key.to_owned());
    let load = move || read_certificate(&paths.0, &paths.1).map_err(|error| causes(&*error));
    Reloading::load("the certificate for metrics", [certificate, key], load)
        .map_err(|problem| ConfigError::File { key: "metrics.certificate_file", problem })
}

pub(super) fn has_token(headers: &HeaderMap, file: &TokenFile) -> bool {
    let value = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok());
    let Some((scheme, sent)) = value.and_then(|value| value.split_once(' ')) else { return false };
    let text = file.current();
    let mut tokens = text.split_whitespace();
    scheme.eq_ignore_ascii_case("bearer")
        && tokens.any(|token| token.as_bytes().ct_eq(sent.as_bytes()).into())
}

fn read_token(file: &Path) -> Result<String, Error> {
    let text = fs::read_to_string(file)?;
    BearerToken::new(&text)?;
    Ok(text)
}

fn read_certificate(certificate: &Path, key: &Path) -> Result<Arc<ServerConfig>, Error> {
    // This also fails without a crypto provider, for which the builder would panic.
    ServerTls::from_files(certificate, key)?;
    let chain =
        CertificateDer::pem_slice_iter(&fs::read(certificate)?).collect::<Result<_, _>>()?;
    let key = PrivateKeyDer::from_pem_slice(&fs::read(key)?).map_err(|_| "the key has changed")?;
    Ok(Arc::new(ServerConfig::builder().with_no_client_auth().with_single_cert(chain, key)?))
}
