//! The providers with which Kubernetes encrypts stored values, apart from KMS.

use aes::cipher::consts::U12;
use aes::cipher::{Array, BlockCipherDecrypt, BlockModeDecrypt as _, KeyInit, KeyIvInit as _};
use aes::{Aes128, Aes192, Aes256};
use aes_gcm::AesGcm;
use aes_gcm::aead::{Aead, Payload};
use crypto_secretbox::XSalsa20Poly1305;
use serde::de::IgnoredAny;

use super::{cbor, protobuf};

const BLOCK: usize = 16;
const GCM_NONCE: usize = 12;
const SECRETBOX_NONCE: usize = 24;

/// A provider of an `EncryptionConfiguration`.
#[derive(Clone, Copy)]
pub(super) enum Cipher {
    AesCbc,
    AesGcm,
    Secretbox,
}

impl Cipher {
    pub(super) const ALL: [(&str, Self); 3] =
        [("aescbc", Self::AesCbc), ("aesgcm", Self::AesGcm), ("secretbox", Self::Secretbox)];

    /// Returns `false` if no key could have made this ciphertext.
    pub(super) const fn fits(self, sealed: &[u8]) -> bool {
        match self {
            Self::AesCbc => sealed.len() > BLOCK && sealed.len().is_multiple_of(BLOCK),
            Self::AesGcm => sealed.len() >= GCM_NONCE + BLOCK,
            Self::Secretbox => sealed.len() >= SECRETBOX_NONCE + BLOCK,
        }
    }

    /// Returns the plain text, or `None` if the key is wrong. `path` is the object's key in etcd, which GCM authenticates.
    pub(super) fn open(self, key: &[u8], sealed: &[u8], path: &[u8]) -> Option<Vec<u8>> {
        match (self, key.len()) {
            (Self::AesCbc, 16) => cbc::<Aes128>(key, sealed),
            (Self::AesCbc, 24) => cbc::<Aes192>(key, sealed),
            (Self::AesCbc, _) => cbc::<Aes256>(key, sealed),
            (Self::AesGcm, 16) => gcm::<AesGcm<Aes128, U12>>(key, sealed, path),
            (Self::AesGcm, 24) => gcm::<AesGcm<Aes192, U12>>(key, sealed, path),
            (Self::AesGcm, _) => gcm::<AesGcm<Aes256, U12>>(key, sealed, path),
            (Self::Secretbox, _) => secretbox(key, sealed),
        }
    }
}

fn cbc<C: BlockCipherDecrypt + KeyInit>(key: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
    let (iv, blocks) = sealed.split_at_checked(BLOCK)?;
    let mut plain = blocks.to_vec();
    cbc::Decryptor::<C>::new_from_slices(key, iv)
        .ok()?
        .decrypt_blocks(Array::slice_as_chunks_mut(&mut plain).0);
    let length = *plain.last()?;
    let padding = plain.split_off(plain.len().checked_sub(length.into())?);
    let is_padded =
        (1..=BLOCK).contains(&padding.len()) && padding.iter().all(|byte| *byte == length);
    // CBC has no checksum, and one wrong key in 256 gives a valid padding.
    let is_object = || {
        [protobuf::MAGIC, cbor::MAGIC].iter().any(|magic| plain.starts_with(magic))
            || serde_json::from_slice::<IgnoredAny>(&plain).is_ok()
    };
    (is_padded && is_object()).then_some(plain)
}

fn gcm<C: Aead + KeyInit>(key: &[u8], sealed: &[u8], path: &[u8]) -> Option<Vec<u8>> {
    let (nonce, msg) = sealed.split_at_checked(GCM_NONCE)?;
    C::new_from_slice(key).ok()?.decrypt(nonce.try_into().ok()?, Payload { msg, aad: path }).ok()
}

fn secretbox(key: &[u8], sealed: &[u8]) -> Option<Vec<u8>> {
    use crypto_secretbox::aead::{Aead as _, KeyInit as _};

    let (nonce, sealed) = sealed.split_first_chunk::<SECRETBOX_NONCE>()?;
    XSalsa20Poly1305::new_from_slice(key).ok()?.decrypt(nonce.into(), sealed).ok()
}
