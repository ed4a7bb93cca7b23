//! [`Keys`]: reads aescbc keys, and decrypts stored values.

use std::borrow::Cow;
use std::fmt;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use aes::cipher::{Array, BlockCipherDecrypt, BlockModeDecrypt as _, KeyInit, KeyIvInit as _};
use aes::{Aes128, Aes192, Aes256};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use hcp_core::input::Input;
use hcp_etcd::snapshot::EncryptionKey;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::error::{KeyError, Unreadable};
use super::protobuf::MAGIC;

const BLOCK: usize = 16;
/// The greatest size of a key file in bytes. A larger one is probably the snapshot, given by mistake.
const MAX_FILE: u64 = 4 << 20;

/// The aescbc keys of a cluster. Each is tried, so their names do not matter.
#[derive(Clone, Default)]
pub struct Keys(pub(super) Vec<Vec<u8>>);

impl Keys {
    /// Reads a file in one of the forms of [`parse`](Self::parse).
    ///
    /// # Errors
    /// [`KeyError`] if the file cannot be read, or has no usable key.
    pub fn from_file(path: impl AsRef<Path>) -> Result<Self, KeyError> {
        let (path, mut bytes) = (path.as_ref(), Vec::new());
        let size = File::open(path)
            .and_then(|file| file.take(MAX_FILE + 1).read_to_end(&mut bytes))
            .map_err(|source| KeyError::Io { path: without_key(path), source })?;
        if size as u64 > MAX_FILE {
            return Err(KeyError::UnknownForm);
        }
        Self::parse(&bytes)
    }

    /// Reads a key (raw or base64), or objects in YAML or JSON: HyperShift's key Secret, an `EncryptionConfiguration`,
    /// or a Secret that contains one.
    ///
    /// # Errors
    /// [`KeyError`] if the input has no usable key.
    pub fn parse(input: &[u8]) -> Result<Self, KeyError> {
        let text = input.strip_prefix("\u{feff}".as_bytes()).unwrap_or(input);
        let mut keys = Self::default();
        let objects = objects(input);
        if objects.is_empty() {
            // 32 characters may be a raw key, or a shorter key in base64. Keep all meanings.
            let raw = [Some(input), text.strip_suffix(b"\n"), text.strip_suffix(b"\r\n")];
            keys.0.extend(raw.into_iter().flatten().map(<[u8]>::to_vec));
            keys.0.extend(BASE64_STANDARD.decode(text.trim_ascii()));
            keys.0.retain(|key| is_key(key));
        }
        objects.iter().try_for_each(|object| keys.add_object(object))?;
        match (keys.0.is_empty(), objects.is_empty()) {
            (false, _) => Ok(keys),
            (true, true) => Err(bad_line(input).map_or(KeyError::UnknownForm, KeyError::Syntax)),
            (true, false) => Err(KeyError::NoKey),
        }
    }

    fn add_object(&mut self, object: &Value) -> Result<(), KeyError> {
        let providers = items(&object["resources"]).flat_map(|rule| items(&rule["providers"]));
        for key in providers.flat_map(|provider| items(&provider["aescbc"]["keys"])) {
            self.add(key["name"].as_str().unwrap_or("secret"), from_base64(&key["secret"]))?;
        }
        let entries = |field| object.get(field).and_then(Value::as_object).into_iter().flatten();
        let encoded = entries("data").map(|(name, value)| (name, from_base64(value)));
        let plain =
            entries("stringData").map(|(name, value)| (name, value.as_str().map(Vec::from)));
        for (name, value) in encoded.chain(plain) {
            if name == "key" {
                self.add(name, value)?;
            } else {
                let inner = objects(&value.unwrap_or_default());
                inner.iter().try_for_each(|object| self.add_object(object))?;
            }
        }
        Ok(())
    }

    fn add(&mut self, name: &str, key: Option<Vec<u8>>) -> Result<(), KeyError> {
        self.0
            .push(key.filter(|key| is_key(key)).ok_or_else(|| KeyError::BadKey(name.to_owned()))?);
        Ok(())
    }

    /// Decrypts a stored value, if it is encrypted.
    pub(super) fn decrypt<'a>(&self, value: &'a [u8]) -> Result<Cow<'a, [u8]>, Unreadable> {
        let Some(EncryptionKey { provider, name, .. }) = EncryptionKey::of(value) else {
            return Ok(Cow::Borrowed(value));
        };
        match provider.as_str() {
            "aescbc" if self.0.is_empty() => return Err(Unreadable::KeyMissing { name }),
            "aescbc" => {}
            "kms" => return Err(Unreadable::Kms { name }),
            _ => return Err(Unreadable::UnsupportedProvider { provider }),
        }
        let (iv, blocks) = value
            .strip_prefix(format!("k8s:enc:aescbc:v1:{name}:").as_bytes())
            .and_then(|rest| rest.split_at_checked(BLOCK))
            .filter(|(_, blocks)| !blocks.is_empty() && blocks.len() % BLOCK == 0)
            .ok_or_else(|| {
                Unreadable::malformed("the ciphertext does not consist of whole blocks")
            })?;
        let mut attempts = self.0.iter().filter_map(|key| match key.len() {
            16 => decrypt::<Aes128>(key, iv, blocks),
            24 => decrypt::<Aes192>(key, iv, blocks),
            _ => decrypt::<Aes256>(key, iv, blocks),
        });
        // CBC has no checksum, and one wrong key in 256 gives a valid padding.
        let is_object = |plain: &Vec<u8>| {
            plain.starts_with(MAGIC) || serde_json::from_slice::<IgnoredAny>(plain).is_ok()
        };
        attempts.find(is_object).map(Cow::Owned).ok_or(Unreadable::WrongKey { name })
    }
}

impl fmt::Debug for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Keys").finish_non_exhaustive()
    }
}

/// Returns the plain text, or `None` if its PKCS #7 padding is wrong.
fn decrypt<C: BlockCipherDecrypt + KeyInit>(
    key: &[u8],
    iv: &[u8],
    blocks: &[u8],
) -> Option<Vec<u8>> {
    let mut plain = blocks.to_vec();
    cbc::Decryptor::<C>::new_from_slices(key, iv)
        .ok()?
        .decrypt_blocks(Array::slice_as_chunks_mut(&mut plain).0);
    let length = *plain.last()?;
    let padding = plain.split_off(plain.len().checked_sub(length.into())?);
    ((1..=BLOCK).contains(&padding.len()) && padding.iter().all(|byte| *byte == length))
        .then_some(plain)
}

/// Returns the path for an error. A person may have given the key itself in the place of its file.
fn without_key(path: &Path) -> PathBuf {
    let text = path.as_os_str().as_encoded_bytes();
    let is_raw_key = text.len() == 32 && !text.contains(&b'/') && !text.contains(&b'.');
    if is_raw_key || BASE64_STANDARD.decode(text).is_ok_and(|key| is_key(&key)) {
        return "a file whose name looks like a key".into();
    }
    path.to_owned()
}

fn is_key(bytes: &[u8]) -> bool {
    matches!(bytes.len(), 16 | 24 | 32)
}

/// Returns the objects in YAML or JSON. The errors of the parser are dropped, because they can quote a key.
fn objects(bytes: &[u8]) -> Vec<Value> {
    let Ok(input) = Input::from_bytes("", bytes) else { return Vec::new() };
    let all: Result<Vec<_>, _> = input.objects().map(|object| object?.to_json()).collect();
    all.into_iter().flatten().filter(|object| object["kind"].is_string()).collect()
}

/// Returns the line of the first error in YAML or JSON.
fn bad_line(bytes: &[u8]) -> Option<usize> {
    let input = Input::from_bytes("", bytes).ok()?;
    let error = input.objects().find_map(|object| object.and_then(|object| object.to_json()).err());
    error.map(|error| error.place.line)
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn from_base64(value: &Value) -> Option<Vec<u8>> {
    BASE64_STANDARD.decode(value.as_str()?.replace(['\r', '\n'], "")).ok()
}
