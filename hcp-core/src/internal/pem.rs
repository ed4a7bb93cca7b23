//! Reads certificates and keys in PEM. The parser's errors quote the input, which may be a key, so
//! they are not passed on.

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// A problem of a text, and its remedy.
pub type PemProblem = (&'static str, &'static str);

const GIVE_CERTIFICATES: &str = "give PEM with BEGIN CERTIFICATE lines";
const SWAPPED: &str = "the certificate and the key may be swapped; check both paths";

/// Returns at least one certificate.
pub fn certificates(text: &[u8]) -> Result<Vec<CertificateDer<'static>>, PemProblem> {
    match CertificateDer::pem_slice_iter(text).collect::<Result<Vec<_>, _>>() {
        Err(_) => Err(("is not valid PEM", GIVE_CERTIFICATES)),
        Ok(found) if !found.is_empty() => Ok(found),
        Ok(_) if PrivateKeyDer::from_pem_slice(text).is_ok() => {
            Err(("holds a private key and no certificate", SWAPPED))
        }
        Ok(_) => Err(("holds no certificate", GIVE_CERTIFICATES)),
    }
}

pub fn key(text: &[u8]) -> Result<PrivateKeyDer<'static>, PemProblem> {
    PrivateKeyDer::from_pem_slice(text).map_err(|_| {
        if CertificateDer::from_pem_slice(text).is_ok() {
            ("holds a certificate and no private key", SWAPPED)
        } else {
            ("holds no private key", "give an unencrypted PKCS#8, PKCS#1 or SEC1 key in PEM")
        }
    })
}
