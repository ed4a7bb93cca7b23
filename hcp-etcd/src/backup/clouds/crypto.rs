//! Signs the requests to a store with the host's crypto provider, so that this crate needs no provider of its own.

use std::sync::Arc;

use hmac::{Hmac, KeyInit as _, Mac as _};
use object_store::client::{
    CryptoProvider, DigestAlgorithm, DigestContext, HmacContext, Signer, SigningAlgorithm,
};
use object_store::{Error, Result};
use rustls::SignatureScheme;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject as _;
use sha2::Sha256;

use crate::snapshot::Hasher;

/// The provider of the store's TLS configuration. rustls offers no general HMAC, so the crate `hmac` computes those.
#[derive(Debug)]
pub(in crate::backup) struct HostCrypto(pub(in crate::backup) Arc<rustls::crypto::CryptoProvider>);

/// A computation, and the place for its result, which `object_store` borrows.
struct Running<T> {
    state: T,
    result: [u8; 32],
}

struct RsaKey(Box<dyn rustls::sign::Signer>);

impl CryptoProvider for HostCrypto {
    fn digest(&self, algorithm: DigestAlgorithm) -> Result<Box<dyn DigestContext>> {
        supported(algorithm == DigestAlgorithm::Sha256)?;
        Ok(Box::new(Running { state: Hasher::of_provider(&self.0), result: [0; 32] }))
    }

    fn hmac(&self, algorithm: DigestAlgorithm, secret: &[u8]) -> Result<Box<dyn HmacContext>> {
        supported(algorithm == DigestAlgorithm::Sha256)?;
        let state = Hmac::<Sha256>::new_from_slice(secret).map_err(failed)?;
        Ok(Box::new(Running { state, result: [0; 32] }))
    }

    fn sign(&self, algorithm: SigningAlgorithm, pem: &[u8]) -> Result<Box<dyn Signer>> {
        supported(algorithm == SigningAlgorithm::RS256)?;
        // The parser's own error could quote a line of the key.
        let key = PrivateKeyDer::from_pem_slice(pem).ok();
        let key = key.and_then(|key| self.0.key_provider.load_private_key(key).ok());
        let signer = key.and_then(|key| key.choose_scheme(&[SignatureScheme::RSA_PKCS1_SHA256]));
        let unusable =
            "the service account's `private_key` is not an RSA key in PEM format; create a new key";
        Ok(Box::new(RsaKey(signer.ok_or_else(|| failed(unusable))?)))
    }
}

impl DigestContext for Running<Hasher> {
    fn update(&mut self, data: &[u8]) {
        self.state.update(data);
    }

    fn finish(&mut self) -> Result<&[u8]> {
        self.result = self.state.bytes();
        Ok(&self.result)
    }
}

impl HmacContext for Running<Hmac<Sha256>> {
    fn update(&mut self, data: &[u8]) {
        self.state.update(data);
    }

    fn finish(&mut self) -> Result<&[u8]> {
        self.result = self.state.clone().finalize().into_bytes().into();
        Ok(&self.result)
    }
}

impl Signer for RsaKey {
    fn sign(&self, text: &[u8]) -> Result<Vec<u8>> {
        self.0.sign(text).map_err(failed)
    }
}

fn supported(is_known: bool) -> Result<()> {
    let unknown =
        "`object_store` asks for an algorithm other than SHA-256 or RS256; update `hcp-etcd`";
    if is_known { Ok(()) } else { Err(failed(unknown)) }
}

fn failed(cause: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Error {
    Error::Generic { store: "signing", source: cause.into() }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    fn host() -> HostCrypto {
        HostCrypto(Arc::new(rustls::crypto::ring::default_provider()))
    }

    #[test]
    fn a_provider_without_sha_256_still_gives_the_right_digest() {
        let mut restricted = rustls::crypto::ring::default_provider();
        restricted.cipher_suites.clear();
        for crypto in [host(), HostCrypto(Arc::new(restricted))] {
            let mut digest = crypto.digest(DigestAlgorithm::Sha256).unwrap();
            digest.update(b"a");
            digest.update(b"bc");
            assert_eq!(digest.finish().unwrap()[..6], [0xba, 0x78, 0x16, 0xbf, 0x8f, 0x01]);
        }
    }

    #[test]
    fn an_rsa_signature_equals_that_of_openssl() {
        let folder = tempfile::tempdir().unwrap();
        let openssl = |words: &str| {
            let run = Command::new("openssl").args(words.split(' ')).current_dir(&folder).output();
            run.expect("openssl is installed").stdout
        };
        let key = openssl("genrsa 2048");
        std::fs::write(folder.path().join("key"), &key).unwrap();
        std::fs::write(folder.path().join("text"), "request").unwrap();
        let signer = host().sign(SigningAlgorithm::RS256, &key).unwrap();
        assert_eq!(signer.sign(b"request").unwrap(), openssl("dgst -sha256 -sign key text"));

        let error = host().sign(SigningAlgorithm::RS256, b"-----BEGIN hunter2").err().unwrap();
        assert!(!error.to_string().contains("hunter2"), "{error}");
    }
}
