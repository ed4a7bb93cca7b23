//! [`Keys`]: reads the encryption keys of Kubernetes, and decrypts stored values.

use std::borrow::Cow;
use std::fmt;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use hcp_core::input::Input;
use hcp_etcd::snapshot::EncryptionKey;
use serde_json::Value;

use super::ciphers::Cipher;
use super::error::{KeyError, Unreadable};

/// The greatest size of a key file in bytes. A larger one is probably the snapshot, given by mistake.
const MAX_FILE: u64 = 4 << 20;

/// The aescbc, aesgcm or secretbox keys of a cluster. Each is tried, so their names do not matter.
#[derive(Clone, Default)]
pub struct Keys(pub(crate) Vec<Vec<u8>>);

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
        let lists =
            providers.flat_map(|provider| Cipher::ALL.map(|(name, _)| &provider[name]["keys"]));
        for key in lists.flat_map(items) {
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

    /// Decrypts the value that etcd has at `path`, if it is encrypted.
    pub(super) fn decrypt<'a>(
        &self,
        path: &str,
        value: &'a [u8],
    ) -> Result<Cow<'a, [u8]>, Unreadable> {
        let Some(EncryptionKey { provider, name, .. }) = EncryptionKey::of(value) else {
            return Ok(Cow::Borrowed(value));
        };
        let cipher = match Cipher::ALL.iter().find(|(known, _)| *known == provider) {
            Some(_) if self.0.is_empty() => return Err(Unreadable::KeyMissing { name }),
            Some((_, cipher)) => cipher,
            None if provider == "kms" => return Err(Unreadable::Kms { name }),
            None => return Err(Unreadable::UnsupportedProvider { provider }),
        };
        let sealed = value
            .strip_prefix(format!("k8s:enc:{provider}:v1:{name}:").as_bytes())
            .filter(|sealed| cipher.fits(sealed))
            .ok_or_else(|| {
                Unreadable::malformed("the ciphertext is too short, or lacks whole blocks")
            })?;
        let plain = self.0.iter().find_map(|key| cipher.open(key, sealed, path.as_bytes()));
        plain.map(Cow::Owned).ok_or(Unreadable::WrongKey { name })
    }
}

impl fmt::Debug for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Keys").finish_non_exhaustive()
    }
}

/// Returns the path for an error. A person may have given the key itself in the place of its file.
fn without_key(path: &Path) -> PathBuf {
    let text = path.as_os_str().as_encoded_bytes();
    let is_raw_key = text.len() == 32 && !text.contains(&b'/') && !text.contains(&b'.');
    if is_raw_key || BASE64_STANDARD.decode(text).is_ok_and(|key| is_key(&key)) {
        return "the given path (hidden, because it looks like a key instead of a file name)"
            .into();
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
