//! Computes SHA-256 with the host's crypto provider, or else with the crate `sha2`.
//!
//! On processors without instructions for SHA, the usual providers are faster than `sha2`.

use std::fmt;
#[cfg(feature = "grpc")]
use std::panic::AssertUnwindSafe;

#[cfg(feature = "grpc")]
use rustls::crypto::{CryptoProvider, hash};
use sha2::{Digest as _, Sha256};

pub(crate) enum Hasher {
    Portable(Sha256),
    /// The wrapper keeps the public types that contain a hasher `UnwindSafe`.
    #[cfg(feature = "grpc")]
    Provided(AssertUnwindSafe<Box<dyn hash::Context>>),
}

impl Hasher {
    /// A provider offers its hash functions only as parts of its cipher suites.
    #[cfg(feature = "grpc")]
    pub(crate) fn of_provider(provider: &CryptoProvider) -> Self {
        let suites = provider.cipher_suites.iter().filter_map(rustls::SupportedCipherSuite::tls13);
        let mut functions = suites.map(|suite| suite.common.hash_provider);
        match functions.find(|function| function.algorithm() == hash::HashAlgorithm::SHA256) {
            Some(function) => Self::Provided(AssertUnwindSafe(function.start())),
            None => Self::Portable(Sha256::new()),
        }
    }

    pub(crate) fn update(&mut self, bytes: &[u8]) {
        match self {
            Self::Portable(state) => state.update(bytes),
            #[cfg(feature = "grpc")]
            Self::Provided(state) => state.0.update(bytes),
        }
    }

    /// Returns the raw digest of the input so far.
    pub(crate) fn bytes(&self) -> [u8; 32] {
        match self {
            Self::Portable(state) => state.clone().finalize().into(),
            #[cfg(feature = "grpc")]
            Self::Provided(state) => {
                let mut bytes = [0; 32];
                bytes.copy_from_slice(state.fork_finish().as_ref());
                bytes
            }
        }
    }
}

impl Default for Hasher {
    fn default() -> Self {
        #[cfg(feature = "grpc")]
        if let Some(provider) = CryptoProvider::get_default() {
            return Self::of_provider(provider);
        }
        Self::Portable(Sha256::new())
    }
}

impl Clone for Hasher {
    fn clone(&self) -> Self {
        match self {
            Self::Portable(state) => Self::Portable(state.clone()),
            #[cfg(feature = "grpc")]
            Self::Provided(state) => Self::Provided(AssertUnwindSafe(state.fork())),
        }
    }
}

impl fmt::Debug for Hasher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Hasher")
    }
}
